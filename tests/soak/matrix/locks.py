"""The lock workload, with the relays as lock servers.

All hosts compete for one lock. A second lock is held throughout, and a third passes to a waiting client at the event.
"""
import time

from matrix.flows import CommandFlow, Flow, Operation
from matrix.nodes import Nodes, Process, exit_status, read_line
from matrix.oracle import Oracle, Verdict
from testbed import TIMEOUT, require

LEASE = 10      # seconds
GRACE = 1       # seconds
LOCK = ["mosaik-group", "lock", "--grace", str(GRACE)]
UNDER_LOCK = 'flock -n held sh -c "echo $MOSAIK_LOCK_TOKEN >>tokens; sleep 0.05" || echo overlap >>tokens'


def hold(nodes: Nodes, host: str, lock: str) -> Process:
    """The command prints a line when it has the lock, and holds it until its input ends."""
    return nodes.spawn(host, lock, [*LOCK, lock, "--", "sh", "-c", "echo held; cat"], is_command=True)


def await_grant(process: Process, operation: Operation) -> None:
    assert process.stdout
    if process.stdout.readline():
        operation.done = time.monotonic()


class Contender(CommandFlow):
    def __init__(self, nodes: Nodes, host: str) -> None:
        super().__init__(nodes, host, "lock", lambda oracle: oracle.for_lock(host))

    def command(self, number: int) -> list[str]:
        return [*LOCK, "shared", "--", "sh", "-c", f"{UNDER_LOCK}; echo {number} >>{self.host}.runs"]

    def lines(self, name: str) -> list[str]:
        path = self.nodes.directory / name
        return path.read_text().split() if path.exists() else []

    def verify(self) -> None:
        granted = {str(number) for number, operation in enumerate(self.operations, 1) if operation.done}
        tokens = self.lines("tokens")
        if not granted <= set(self.lines(f"{self.host}.runs")):
            self.violations.append("lock reported success without running the command")
        if "overlap" in tokens:
            self.violations.append("two commands ran under the lock at once")
        elif any(int(earlier) >= int(later) for earlier, later in zip(tokens, tokens[1:])):
            self.violations.append("a fencing token did not grow")


class Holder(Flow):
    """Its two operations are the acquisition before the event and the release after it."""

    def __init__(self, nodes: Nodes, host: str) -> None:
        super().__init__(nodes, f"holder on {host}", lambda oracle: oracle.for_lock(host))
        self.host = host
        self.is_continuous = False
        self.process = hold(nodes, host, "long")

    def run(self) -> None:
        await_grant(self.process, self.begin())
        self.stopping.wait()
        if self.after is Verdict.PATH:
            release = self.begin()
            self.process.communicate()
            release.done = time.monotonic()

    def verify(self) -> None:
        if self.after is Verdict.PATH and (status := exit_status(self.process, 0)) != 0:
            self.violations.append(f"exit status {status}: {self.nodes.last_log_line(self.host, 'long')}")


class Handover(Flow):
    """Right after the event, a releases a lock for which b has been waiting. Both have a connection from before the event."""

    def __init__(self, nodes: Nodes) -> None:
        super().__init__(nodes, "handover from a to b", self.verdict)
        self.is_continuous = False

    @staticmethod
    def verdict(oracle: Oracle) -> Verdict:
        verdicts = {oracle.for_lock("a"), oracle.for_lock("b")}
        return verdicts.pop() if len(verdicts) == 1 else Verdict.EITHER

    def run(self) -> None:
        holder = hold(self.nodes, "a", "passed")
        assert holder.stdin
        await_grant(holder, self.begin())
        waiter = hold(self.nodes, "b", "passed")
        self.event_applied.wait()
        if holder.poll() is None and self.operations[0].done and read_line(waiter, 0):
            self.violations.append("b got the lock while a held it")
        holder.stdin.close()
        await_grant(waiter, self.begin())


def start(nodes: Nodes) -> list[Flow]:
    cell = nodes.cell
    first = nodes.spawn("r1", "lock", [*LOCK, "-W", str(TIMEOUT), "first", "--", "true"], is_command=True)
    require(first.wait() == 0, f"the lock servers do not start: {nodes.last_log_line('r1', 'lock')}")
    contenders = [Contender(nodes, host) for host in cell.hosts]
    if any(flow.before is Verdict.PATH and flow.after is not Verdict.PATH for flow in contenders):
        for flow in contenders:     # a client that is cut off may hold the lock, which then must not be granted
            flow.stall_seconds_max += LEASE + GRACE
    return [*contenders, Handover(nodes), Holder(nodes, cell.target if cell.target in cell.hosts else "a")]
