"""Starts the programs of a cell on its hosts, each with the build, the peers and the log file of that host."""
import contextlib
import os
import select
import signal
import subprocess
import time
from dataclasses import dataclass
from pathlib import Path

from matrix.cells import CROWDED_NODES
from matrix.internet import CROWD, Internet, enter
from testbed import SANITIZER_OPTIONS, TIMEOUT, require

Process = subprocess.Popen[str]


@dataclass(frozen=True)
class Builds:
    current: Path
    old: Path | None
    second: Path | None


class Nodes:
    def __init__(self, internet: Internet, builds: Builds, directory: Path) -> None:
        self.internet = internet
        self.cell = internet.cell
        self.builds = builds
        self.directory = directory
        self.processes: list[tuple[str, Process]] = []
        self.daemons: dict[str, Process] = {}       # by log name: the processes that must run until the cell ends
        self.secret = self.key_tool("network")
        self.relay_ids = {relay: self.key_tool("gen", f"{directory}/{relay}.key") for relay in self.cell.relays}

    def key_tool(self, *words: str) -> str:
        return subprocess.check_output([self.builds.current / "bin/mosaik-key", *words], text=True).strip()

    def note(self, text: str) -> None:
        """The second column is the clock of the nodes' -v lines."""
        with open(self.directory / "events.log", "a") as log:
            print(f"{time.strftime('%H:%M:%S', time.gmtime())} {time.monotonic():.3f} {text}", file=log)

    def build_of(self, host: str, is_command: bool) -> Path:
        """Short commands are never old: nothing can redial them, so their connections would have no upgraded end."""
        if self.builds.old and host == self.cell.old and not is_command:
            return self.builds.old
        return self.builds.second if self.builds.second and host in self.cell.second else self.builds.current

    def environment(self, host: str) -> dict[str, str]:
        order = -1 if self.cell.event == "ipv6-dies" else 1     # the family that will fail is dialled first
        peers = [f"{peer_id}@{','.join(self.internet.endpoints(relay, host)[::order])}"
                 for relay, peer_id in self.relay_ids.items() if relay != host]
        home = self.directory / host
        home.mkdir(exist_ok=True)
        return {"PATH": os.environ["PATH"], "LC_ALL": "C", "HOME": str(home), "MOSAIK_RUNTIME_DIR": f"/run/mosaik-{host}",
                "MOSAIK_HOST_CONFIG": "/dev/null",
                "MOSAIK_NAME": host, "MOSAIK_NETWORK": self.secret, "MOSAIK_PEERS": " ".join(peers)} | SANITIZER_OPTIONS

    def spawn(self, host: str, role: str, words: list[str], is_command: bool = False) -> Process:
        """Standard input and output are pipes. Standard error is appended to HOST-ROLE.log."""
        program = self.build_of(host, is_command) / "bin" / words[0]
        verbosity = os.environ.get("WORLDS_VERBOSITY", "-v")
        with open(self.directory / f"{host}-{role}.log", "a") as log:
            process = subprocess.Popen([*enter(host), str(program), verbosity, *words[1:]], env=self.environment(host),
                                       cwd=self.directory, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True)
        self.processes.append((host, process))
        return process

    def start_daemon(self, host: str, role: str, words: list[str]) -> Process:
        self.daemons[f"{host}-{role}"] = self.spawn(host, role, words)
        return self.daemons[f"{host}-{role}"]

    def log(self, host: str, role: str) -> str:
        return (self.directory / f"{host}-{role}.log").read_text(errors="replace")

    def last_log_line(self, host: str, role: str) -> str:
        return "".join(self.log(host, role).splitlines()[-1:])

    def send_signal(self, host: str, number: signal.Signals) -> None:
        for process in [process for owner, process in self.processes if owner == host]:
            with contextlib.suppress(ProcessLookupError):
                process.send_signal(number)

    def start_relays(self) -> None:
        for relay in self.cell.relays:
            is_public = self.cell.placements[relay] == "public"
            advertise = [] if is_public else ["--advertise", self.internet.endpoints(relay)[0]]
            self.start_daemon(relay, "relay", ["mosaik-bootstrap", "-i", f"{relay}.key", *advertise])
        for name, process in self.daemons.items():
            require(read_line(process, TIMEOUT), f"{name} does not start")

    def start_crowd(self) -> None:
        """The crowd fills the relays' gossip neighbourhoods, so that a host is no longer connected to every relay."""
        count = CROWDED_NODES - len(self.cell.placements)
        for number in range(count):
            self.start_daemon(CROWD, str(number), ["mosaik-consume", "--no-local", "-t", CROWD, "unused"])
        waiter = self.spawn(CROWD, "wait", ["mosaik-catalog", "wait", "-t", f"{CROWD}={count}", "-W", str(TIMEOUT)])
        require(waiter.wait() == 0, "the idle nodes do not join")

    def crashes(self) -> list[str]:
        return [f"{name} exited with status {process.returncode}"
                for name, process in self.daemons.items() if process.poll() is not None]


def read_line(process: Process, seconds: float) -> str:
    """Return the first line of the output, or "" if there is none in time."""
    assert process.stdout
    return process.stdout.readline() if select.select([process.stdout], [], [], seconds)[0] else ""


def exit_status(process: Process, seconds: float) -> int | None:
    with contextlib.suppress(subprocess.TimeoutExpired):
        process.wait(seconds)
    return process.returncode
