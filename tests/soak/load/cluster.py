"""Three daemons on a loopback address of their own, and the checks of their memory."""
import http.client
import json
import os
import shutil
import signal
import subprocess
import sys
from functools import partial
from pathlib import Path
from typing import Any

from testbed import require

from .plan import MIB, SPARES, Plan
from .session import WAIT, Session

SERVE_OPTIONS = {"stream": "--keep all", "group": "--keep 1M"}
AUDIT_FAILURE = "memory audit failed"
HERE = Path(__file__).resolve().parent


class Daemon:
    def __init__(self, cluster: "Cluster", name: str, slot: int) -> None:
        self.cluster = cluster
        self.session = cluster.session
        self.name = name
        self.slot = slot        # selects the ports and the limit; a replacement takes over the slot
        self.limit = cluster.plan.limits[slot]
        self.threshold = int(self.limit * cluster.limit_factor)
        self.data = self.session.directory / name
        self.log = self.session.directory / f"{name}.log"
        self.disk_delay = self.session.directory / f"disk-delay{slot}"
        self.process: subprocess.Popen[bytes] | None = None     # None while an exit is expected
        self.peak = 0
        self.peak_moment = ""
        self.metrics: list[str] = []

    def start(self) -> None:
        cluster = self.cluster
        words = ["prlimit", f"--data={self.threshold}"] if cluster.plan.uses_ulimit else []
        words += ["mosaik-bootstrap", "--name", self.name, "--data", self.name, "--bind", cluster.peers[self.slot],
                  "--metrics", f"{cluster.address}:{9701 + self.slot}", "--memory-limit", f"{self.limit // MIB}M",
                  "--expect", "3"] + ["--pool"] * bool(cluster.plan.placed)
        for kind, name in cluster.plan.served:
            words += ["--serve", f"{kind} {name} {SERVE_OPTIONS.get(kind, '')}"]
        variables = {"MOSAIK_TEST_AUDIT": "1", "LD_PRELOAD": str(cluster.library), "SLOW_DISK": str(self.disk_delay),
                     "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}
        self.session.note(f"{self.name}: start")
        with open(self.log, "a") as log:
            self.process = self.session.spawn(words, variables, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        cluster.sample(self, self.process)

    def stop(self, number: signal.Signals) -> None:
        process, self.process = self.process, None
        assert process
        require(process.poll() is None, f"{self.name} has exited with status {process.returncode}")
        self.session.note(f"{self.name}: {number.name}")
        process.send_signal(number)
        self.session.eventually(f"{self.name} exits", lambda: process.poll() is not None, 0.1)
        self.check_audit()
        require(process.returncode == (-number if number == signal.SIGKILL else 0),
                f"{self.name} stops with status {process.returncode}")

    def check_audit(self) -> None:
        for line in self.log_lines():
            require(AUDIT_FAILURE not in line, f"{self.name}: {line}")

    def log_lines(self) -> list[str]:
        return self.log.read_text(errors="replace").splitlines() if self.log.exists() else []

    def get(self, path: str) -> str | None:
        connection = http.client.HTTPConnection(self.cluster.address, 9701 + self.slot, timeout=10)
        try:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.read().decode() if response.status == 200 else None
        except (OSError, http.client.HTTPException):
            return None
        finally:
            connection.close()

    def await_health(self) -> None:
        self.session.eventually(f"/health of {self.name} succeeds", lambda: self.get("/health") is not None)


class Cluster:
    def __init__(self, session: Session, plan: Plan, limit_factor: float) -> None:
        self.session = session
        self.plan = plan
        self.limit_factor = limit_factor
        pid = os.getpid()       # makes the address unique among the seeds that run at once
        self.address = f"127.{64 + (pid >> 16)}.{pid >> 8 & 255}.{pid & 255}"
        self.peers = [f"{self.address}:{7701 + slot}" for slot in range(3)]
        self.library = session.directory / "slow_disk.so"
        self.daemons = [Daemon(self, f"h{slot + 1}", slot) for slot in range(3)]
        self.all_daemons = list(self.daemons)       # includes those that were replaced
        self.processes: dict[int, tuple[Daemon, subprocess.Popen[bytes]]] = {}
        self.longest_gap = 0    # milliseconds
        self.sampler = subprocess.Popen([sys.executable, "-IS", HERE / "sampler.py"], bufsize=0,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.is_closing = False
        self.peak_reader = session.thread(self.read_peaks)

    def start(self) -> None:
        session, secret = self.session, self.session.directory / "secret"
        subprocess.run([os.environ.get("CC", "cc"), "-shared", "-fPIC", "-o", self.library, HERE / "slow_disk.c"], check=True)
        secret.touch(mode=0o600)
        secret.write_bytes(session.run("mosaik-key", "network").output)
        session.environment |= {"MOSAIK_NETWORK_FILE": str(secret), "MOSAIK_PEERS": " ".join(self.peers)}
        for daemon in self.daemons:
            daemon.start()
        session.thread(self.supervise)
        session.thread(self.scrape)
        session.parallel([partial(self.create, *store) for store in self.plan.placed], 4)
        self.await_voters()

    def create(self, kind: str, name: str) -> None:
        self.session.insist(f"mosaik-{kind}", "create", name, *SERVE_OPTIONS.get(kind, "").split(), *WAIT)

    def replace(self, old: Daemon) -> Daemon:
        shutil.rmtree(old.data)
        new = self.daemons[old.slot] = Daemon(self, f"h{len(self.all_daemons) + 1}", old.slot)
        self.all_daemons.append(new)
        return new

    def close(self) -> None:
        self.is_closing = True
        for _, process in list(self.processes.values()):
            process.kill()
            process.wait()
        assert self.sampler.stdin
        self.sampler.stdin.close()
        self.peak_reader.join()
        self.sampler.wait()

    # ---- health ----

    def status(self) -> dict[str, Any]:
        output = self.session.run("mosaik-status", "-j", allowed=(1, 69, 124)).output
        report = json.loads(output) if output else {}
        for problem in report.get("problems", [])[:3]:
            self.session.note(f"status: {problem['problem']}: {problem['text']}")
        return report

    def budget(self) -> float:
        """Return the smallest memory budget of a daemon."""
        lines = [line for daemon in self.daemons for line in daemon.metrics if line.startswith("mosaik_memory_budget_bytes ")]
        return min((float(line.split()[1]) for line in lines), default=42 * MIB)

    def streams_led_by(self, daemon: Daemon) -> int:
        return sum(store["kind"] == "stream" and store["leader"] == daemon.name for store in self.status().get("stores", []))

    def await_voters(self) -> None:
        """Wait until every store, the lock group and any registry survive the loss of a daemon."""
        def is_complete() -> bool:
            stores = self.status().get("stores", [])
            return len(stores) > len(self.plan.stores + SPARES) + bool(self.plan.placed) and all(
                store["voters"] == store["up"] == 3 and store["survives"] for store in stores)

        self.session.eventually("every store has three voters that are up", is_complete, 1)

    # ---- supervision ----

    def sample(self, daemon: Daemon, process: subprocess.Popen[bytes]) -> None:
        assert self.sampler.stdin
        self.processes[process.pid] = daemon, process
        self.sampler.stdin.write(b"%d\n" % process.pid)

    def read_peaks(self) -> None:
        assert self.sampler.stdout
        for subject, figure in map(bytes.split, self.sampler.stdout):
            if subject == b"gap":
                self.longest_gap = int(figure)
                continue
            daemon, size = self.processes[int(subject)][0], int(figure)
            if size <= daemon.peak:
                continue
            if size // (8 * MIB) > daemon.peak // (8 * MIB):
                self.session.note(f"{daemon.name}: RssAnon reaches {size // MIB} MiB {self.session.moment()}")
            daemon.peak, daemon.peak_moment = size, self.session.moment()
            if size > daemon.threshold:
                self.session.fail(f"{daemon.name} has {size / MIB:.1f} MiB of RssAnon, above {daemon.threshold // MIB} MiB")
        require(self.is_closing, "the sampler has exited")

    def supervise(self) -> None:
        while not self.is_closing:
            for daemon in self.daemons:
                process = daemon.process
                if process and process.poll() is not None and process is daemon.process and not self.is_closing:
                    daemon.check_audit()
                    self.session.fail(f"{daemon.name} has exited with status {process.returncode}")
            self.session.check_deadlines()
            self.session.pause(0.2)

    def scrape(self) -> None:
        while not self.is_closing:
            for daemon in self.daemons:
                if text := daemon.get("/metrics"):
                    daemon.metrics = [line for line in text.splitlines() if line.startswith("mosaik_memory_")]
            self.session.pause(1)
