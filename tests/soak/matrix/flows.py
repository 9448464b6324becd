"""A flow is a series of operations over one path. This file measures its stalls and compares it with the oracle."""
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass

from matrix.nodes import Nodes
from matrix.oracle import Oracle, Verdict

STALL_SECONDS_MAX = 5.0
PAYLOAD = "x" * 3000    # fills packets of any path MTU


@dataclass
class Operation:
    """A record, a write or a lock. Its time runs from the first attempt, through all retries."""
    begun: float
    attempted: float    # the start of the latest attempt
    done: float | None = None

    def seconds(self) -> float:
        return (self.done or time.monotonic()) - self.begun


class Flow:
    """Subclasses implement `run`, which adds operations until `stopping` is set."""

    def __init__(self, nodes: Nodes, name: str, verdict: Callable[[Oracle], Verdict]) -> None:
        self.nodes = nodes
        self.name = name
        self.before = verdict(Oracle(nodes.cell, False))
        self.after = verdict(Oracle(nodes.cell, True))
        self.stall_seconds_max = STALL_SECONDS_MAX
        self.is_continuous = True      # whether it begins operations all the time
        self.operations: list[Operation] = []
        self.violations: list[str] = []
        self.event_applied = threading.Event()
        self.stopping = threading.Event()
        self.thread = self.in_thread(self.run)

    def in_thread(self, work: Callable[[], None]) -> threading.Thread:
        """Return a thread, not yet started, whose exception fails the cell."""
        def guarded() -> None:
            try:
                work()
            except Exception as error:
                self.violations.append(repr(error))
        return threading.Thread(target=guarded, daemon=True)

    def run(self) -> None:
        raise NotImplementedError

    def verify(self) -> None:
        """Check the results after the flow has stopped, and add to `violations`."""

    def begin(self) -> Operation:
        now = time.monotonic()
        self.operations.append(Operation(now, now))
        return self.operations[-1]

    def has_succeeded_since(self, moment: float) -> bool:
        return any(operation.done and operation.attempted > moment for operation in self.operations)

    def longest_stall(self, since: float) -> float:
        return max((operation.seconds() for operation in self.operations if operation.begun > since), default=0)


class CommandFlow(Flow):
    """Repeats a short command on one host."""
    INTERVAL = 0.4      # seconds
    RETRYABLE = (69, 75, 123, 124)

    def __init__(self, nodes: Nodes, host: str, role: str, verdict: Callable[[Oracle], Verdict]) -> None:
        super().__init__(nodes, f"{role} on {host}", verdict)
        self.host = host
        self.role = role

    def command(self, number: int) -> list[str]:
        raise NotImplementedError

    def await_effect(self, number: int) -> bool:
        """Called after the command has succeeded. Return whether the operation is complete."""
        return True

    def attempt(self, operation: Operation) -> None:
        operation.attempted = time.monotonic()
        process = self.nodes.spawn(self.host, self.role, self.command(len(self.operations)), is_command=True)
        process.communicate()
        status = process.returncode
        self.nodes.note(f"{self.name}: number {len(self.operations)} exits with {status} after {operation.seconds():.2f} s")
        if status == 0:
            operation.done = time.monotonic() if self.await_effect(len(self.operations)) else None
        elif status not in self.RETRYABLE or self.nodes.cell.is_control:
            self.violations.append(f"exit status {status}: {self.nodes.last_log_line(self.host, self.role)}")

    def run(self) -> None:
        while not self.stopping.is_set():
            operation = self.begin()
            self.attempt(operation)
            while not operation.done:
                time.sleep(self.INTERVAL)
                self.attempt(operation)
            self.stopping.wait(self.INTERVAL)
