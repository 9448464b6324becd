"""The map workload.

With three hosts, each has a replica and a writer. With two, a has the only replica, and b writes to it and watches it.
"""
from matrix.flows import PAYLOAD, CommandFlow, Flow
from matrix.nodes import Nodes
from matrix.oracle import Oracle, Verdict

WAIT = "60"     # seconds; longer than any cell waits, so a command has to recover by itself


class Writer(CommandFlow):
    def __init__(self, nodes: Nodes, host: str, replicas: list[str]) -> None:
        def verdict(oracle: Oracle) -> Verdict:
            return oracle.for_replica(host) if host in replicas else oracle.for_command(host, replicas[0])
        super().__init__(nodes, host, "put", verdict)
        self.replicas = replicas

    def command(self, number: int) -> list[str]:
        return ["mosaik-map", "put", "conf", f"{self.host}{number}", PAYLOAD, "-w", WAIT]

    def reader(self) -> str | None:
        """Return a host on which a linearizable read must work, preferably not the writer's."""
        oracle = Oracle(self.nodes.cell, True)
        readers = [host for host in self.replicas if len(self.replicas) == 1 or oracle.for_replica(host) is Verdict.PATH]
        return min(readers, key=lambda host: host == self.host, default=None)

    def verify(self) -> None:
        acknowledged = [f"{self.host}{number}" for number, operation in enumerate(self.operations, 1) if operation.done]
        if not acknowledged:
            return
        # Without a quorum, the union of the replicas' own copies must have every acknowledged write.
        reader = self.reader()
        stored: set[str] = set()
        for host in [reader] if reader else self.replicas:
            words = ["mosaik-map", "ls", "conf", "--prefix", self.host, "-W", "20", *([] if reader else ["--local"])]
            process = self.nodes.spawn(host, "ls", words, is_command=True)
            stored.update(process.communicate()[0].splitlines())
            if process.returncode not in (0, 1):
                self.violations.append(f"ls on {host} exits with {process.returncode}: {self.nodes.last_log_line(host, 'ls')}")
                return
        if lost := [key for key in acknowledged if f"{key}\t{PAYLOAD}" not in stored]:
            self.violations.append(f"{len(lost)} of {len(acknowledged)} acknowledged writes are lost: {lost[:5]}")


class Watcher(CommandFlow):
    """Unlike a short command, a watcher has a connection when the event comes. Each operation is a write on a that b sees."""

    def __init__(self, nodes: Nodes) -> None:
        super().__init__(nodes, "a", "watched", lambda oracle: oracle.between("a", "b"))
        self.name = "watch on b"
        words = ["mosaik-map", "watch", "conf", "--prefix", "watched", "--from", "1", "-o", "key,value", "-w", WAIT]
        self.process = nodes.spawn("b", "watch", words, is_command=True)

    def command(self, number: int) -> list[str]:
        return ["mosaik-map", "put", "conf", f"watched{number}", PAYLOAD, "-w", WAIT]

    def await_effect(self, number: int) -> bool:
        assert self.process.stdout
        line = self.process.stdout.readline()
        if line and line != f"watched{number}\t{PAYLOAD}\n":
            self.violations.append(f"'{line[:20]}' arrived in place of change {number}")
        return bool(line)

    def verify(self) -> None:
        status = self.process.poll()
        if status == 0 or (status is not None and self.after is Verdict.PATH):
            self.violations.append(f"exit status {status}: {self.nodes.last_log_line('b', 'watch')}")


def start(nodes: Nodes) -> list[Flow]:
    hosts = nodes.cell.hosts
    replicas, writers = (hosts, hosts) if len(hosts) == 3 else (["a"], ["b"])
    for host in replicas:
        nodes.start_daemon(host, "replica", ["mosaik-map", "serve", "conf", "--in-memory", "--expect", str(len(replicas))])
    flows: list[Flow] = [Writer(nodes, host, replicas) for host in writers]
    return flows if len(hosts) == 3 else [*flows, Watcher(nodes)]
