"""Hosts in network namespaces, for the soaks that need several hosts.

Each host has its own address, host name and disk. Its daemon gets the configuration of mosaik-operations(7), and the
environment of the packaged service.
"""
import contextlib
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

TIME_FACTOR = int(os.environ.get("TEST_TIME_FACTOR", "1"))
SANITIZER_OPTIONS = {name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")}
TIMEOUT = 60 * TIME_FACTOR      # seconds for any command or event that has no limit of its own
POLL_INTERVAL = 0.25            # seconds
HOST_NAMES = "a b c d e f g h i app1 app2 j".split()
LOCK_GROUP = "locks"
SKIPPED = 77

Result = subprocess.CompletedProcess[str]


class Violation(Exception):
    pass


def require(condition: object, text: str) -> None:
    if not condition:
        raise Violation(text)


def eventually(what: str, condition: Callable[[], object], seconds: float = TIMEOUT) -> None:
    end = time.monotonic() + seconds
    while not condition():
        require(time.monotonic() < end, f"not within {seconds} s: {what}")
        time.sleep(POLL_INTERVAL)


def system(*words: object) -> None:
    subprocess.run([str(word) for word in words], check=True)


def address_of(name: str) -> str:
    return f"10.97.0.{HOST_NAMES.index(name) + 1}"


def run_isolated(test: Callable[[Path], bool]) -> int:
    """Run the script again in new namespaces, and call `test` there with an empty directory. Return the exit status.

    The test cannot reach this machine's networks. Its processes and mounts end with it, even if it is killed.
    """
    if "TESTBED_DIRECTORY" in os.environ:
        directory = Path(os.environ["TESTBED_DIRECTORY"])
        (directory / "hosts").write_text("".join(f"{address_of(name)} {name}.test\n" for name in HOST_NAMES))
        system("mount", "--bind", directory / "hosts", "/etc/hosts")
        system("mount", "-t", "tmpfs", "run", "/run")
        return 0 if test(directory) else 1
    unshare = ["unshare", "--net", "--pid", "--mount-proc", "--kill-child"]
    if os.geteuid() != 0 or not shutil.which("nft") or subprocess.run(unshare + ["ip", "-V"], capture_output=True).returncode:
        print("skipped: needs root, namespaces, ip and nft")
        return SKIPPED
    path = tempfile.mkdtemp(prefix="mosaik-testbed.")
    # The shell is process 1 of the namespace, and reaps orphans.
    command = unshare + ["sh", "-c", '"$@"; exit', "sh", sys.executable] + sys.argv
    status = subprocess.run(command, env={**os.environ, "TESTBED_DIRECTORY": path}, stdin=subprocess.DEVNULL).returncode
    if status == 0:
        shutil.rmtree(path)
    else:
        print(f"the logs are in {path}")
    return status


class Status:
    """One run of `mosaik status -j`."""

    def __init__(self, result: Result) -> None:
        report = json.loads(result.stdout) if result.stdout else {}
        self.exit_status = result.returncode
        self.error = result.stderr.strip()
        self.daemons = {node["host"]: node for node in report.get("nodes", []) if "daemon" in node["role"]}
        self.stores = {LOCK_GROUP if store["kind"] == "locks" else store["store"]: store for store in report.get("stores", [])}
        self.problems = [(problem["problem"], problem["text"]) for problem in report.get("problems", [])]

    def survives(self, store: str) -> int:
        return self.stores.get(store, {}).get("survives") or 0

    def __str__(self) -> str:
        lines = [f"exit status {self.exit_status} {self.error}"]
        lines += [f"{host}: {node['state']}, version {node['version']}" for host, node in sorted(self.daemons.items())]
        lines += [f"{name}: {store['health']}, {store['up']} of {store['voters']} voters up, survives {store['survives']}"
                  for name, store in self.stores.items()]
        return "\n    ".join(lines + [f"{word}: {text}" for word, text in self.problems])


class Host:
    def __init__(self, network: "Network", name: str, build: Path, disk_size: str = "64m") -> None:
        self.network = network
        self.name = name
        self.build = build      # the installed version
        self.settings: list[str] = []       # more lines of its configuration
        self.address = address_of(name)
        self.directory = network.directory / name
        self.disk = self.directory / "disk"
        self.daemon: subprocess.Popen[bytes] | None = None
        self.enter = ["nsenter", f"--net={self.directory}/net", f"--uts={self.directory}/uts"]
        self.disk.mkdir(parents=True)
        (self.directory / "service").mkdir(mode=0o750)
        (self.directory / "net").touch()
        (self.directory / "uts").touch()
        system("mount", "-t", "tmpfs", "-o", f"size={disk_size},mode=750", "disk", self.disk)
        system("unshare", *self.enter[1:], "hostname", name)
        system(*self.enter, "ip", "link", "add", "eth0", "type", "veth", "peer", "name", f"to-{name}", "netns", network.switch)
        system(*self.enter, "sh", "-ec", f"ip addr add {self.address}/24 dev eth0; ip link set eth0 up; ip link set lo up")
        system("nsenter", f"--net={network.switch}", "ip", "link", "set", "dev", f"to-{name}", "master", "br0", "up")

    # ---- commands ----

    def environment(self) -> dict[str, str]:
        """A host with a daemon needs no settings. Other hosts get the secret and the addresses of the daemons."""
        variables = {"PATH": f"{self.build}/bin:{os.environ['PATH']}", "HOME": str(self.directory), "LC_ALL": "C",
                     "MOSAIK_HOST_CONFIG": "/dev/null",
                     "MOSAIK_RUNTIME_DIR": f"{self.directory}/run", "MOSAIK_SERVICE_DIR": f"{self.directory}/service"}
        if self.daemon is None:
            variables |= {"MOSAIK_NETWORK_FILE": str(self.network.secret), "MOSAIK_PEERS": " ".join(self.network.peers())}
        return variables | SANITIZER_OPTIONS

    def run(self, *words: str, stdin: str = "") -> Result:
        try:
            result = subprocess.run(self.enter + list(words), env=self.environment(), cwd=self.network.directory.parent,
                                    input=stdin, capture_output=True, text=True, timeout=2 * TIMEOUT)
        except subprocess.TimeoutExpired:
            raise Violation(f"{self.name}: '{' '.join(words)}' hangs") from None
        if result.returncode != 0 or result.stderr:
            self.network.note(f"{self.name}: {' '.join(words)}: exit status {result.returncode} {result.stderr.strip()}")
        return result

    def must(self, *words: str, stdin: str = "") -> str:
        """Return the output of a command that has to succeed."""
        result = self.run(*words, stdin=stdin)
        require(result.returncode == 0, f"{self.name}: '{' '.join(words)}' exits with {result.returncode}: {result.stderr}")
        return result.stdout

    def spawn(self, log_name: str, *words: str, **variables: str) -> subprocess.Popen[bytes]:
        with open(self.directory / log_name, "a") as log:
            return subprocess.Popen(self.enter + list(words), env=self.environment() | variables, stdout=log, stderr=log,
                                    cwd=self.network.directory.parent, start_new_session=True)

    def status(self, *stores: str) -> Status:
        return Status(self.run(f"{self.network.newest_build}/bin/mosaik-status", "-j", *stores))

    def members(self, store: str) -> list[dict[str, Any]]:
        return [json.loads(line) for line in self.run("mosaik-map", "members", store, "-j").stdout.splitlines()]

    # ---- the daemon ----

    def start(self) -> None:
        lines = [f"network-file {self.network.secret}", "bind *:6677", *(f"peer {peer}" for peer in self.network.peers()),
                 "metrics 9464", *self.settings, *(f"serve {store}" for store in self.network.serve_lines)]
        (self.directory / "mosaik.conf").write_text("\n".join(lines) + "\n")
        self.network.note(f"{self.name}: start")
        self.daemon = self.spawn("daemon.log", "mosaik-bootstrap", "--config", f"{self.directory}/mosaik.conf",
                                 MOSAIK_PEERS="", XDG_STATE_HOME=str(self.disk), RUNTIME_DIRECTORY=f"{self.directory}/service",
                                 MOSAIK_RUNTIME_DIR=f"{self.directory}/daemon-run")

    def send_signal(self, number: signal.Signals) -> None:
        assert self.daemon
        require(self.daemon.poll() is None, f"the daemon of {self.name} has exited with status {self.daemon.returncode}")
        self.network.note(f"{self.name}: {number.name}")
        self.daemon.send_signal(number)

    def stop(self, number: signal.Signals = signal.SIGTERM) -> None:
        daemon = self.daemon
        assert daemon
        self.send_signal(number)
        eventually(f"the daemon of {self.name} exits", lambda: daemon.poll() is not None)
        require(number == signal.SIGKILL or daemon.returncode == 0, f"{self.name} stopped with status {daemon.returncode}")

    # ---- faults ----

    def power_off(self) -> None:
        """Unlike a host whose daemon was killed, this host does not even answer that the port is closed."""
        system(*self.enter, "ip", "link", "set", "eth0", "down")
        self.stop(signal.SIGKILL)

    def drop_packets_from(self, senders: Iterable["Host"]) -> None:
        addresses = ", ".join(sender.address for sender in senders)
        system(*self.enter, "nft", "add table ip cut; add chain ip cut in { type filter hook input priority 0; }; "
               f"add rule ip cut in ip saddr {{ {addresses} }} drop")

    def accept_packets(self) -> None:
        system(*self.enter, "nft", "delete table ip cut")

    def fill_disk(self, client: "Host", store: str) -> None:
        """Fill the disk, and write more to the map than the replica can have allocated in advance."""
        for _ in range(4):
            with open(self.disk / "filler", "ab", buffering=0) as filler, contextlib.suppress(OSError):
                while filler.write(bytes(1 << 20)):
                    pass
            client.run("mosaik-map", "put", store, "large", "-", "-W", "1", stdin="x" * 900_000)

    def free_disk(self) -> None:
        (self.disk / "filler").unlink()


class Network:
    """One LAN and one network secret. Several networks can exist at once; they cannot reach each other."""

    def __init__(self, directory: Path, newest_build: Path, serve_lines: list[str]) -> None:
        self.directory = directory
        self.newest_build = newest_build
        self.serve_lines = serve_lines
        self.servers: list[Host] = []       # the hosts in the `peer` lines and in MOSAIK_PEERS
        self.secret = directory / "secret"
        self.switch = directory / "switch"
        directory.mkdir()
        self.switch.touch()
        system("unshare", f"--net={self.switch}", "ip", "link", "add", "br0", "up", "type", "bridge")
        self.secret.touch(mode=0o600)
        self.secret.write_bytes(subprocess.check_output([newest_build / "bin/mosaik-key", "network"]))

    def peers(self) -> list[str]:
        return [f"{host.name}.test:6677" for host in self.servers]

    def deploy(self, names: Iterable[str], build: Path) -> None:
        self.servers = [Host(self, name, build) for name in names]
        for host in self.servers:
            host.start()

    def leader(self, status: Status, store: str) -> Host:
        return next(host for host in self.servers if host.name == status.stores[store]["leader"])

    def note(self, text: str) -> None:
        with open(self.directory / "events.log", "a") as log:
            print(time.strftime("%H:%M:%S", time.gmtime()), text, file=log)
