"""Writes to collections and plain groups, and the record of those that were confirmed."""
import json
import random
import re
import threading
from collections import Counter
from collections.abc import Iterator

from testbed import require

from .batches import Batch, Batches
from .session import RETRYABLE, WAIT, Command, Session

ENTRY_OVERHEAD = 96     # bytes that the budget counts for each entry
ENTRIES_MAX = 20_000    # in one batch
MARKER = b"marker"      # the key of a map that the watchers wait for


class Store:
    def __init__(self, session: Session, batches: Batches, kind: str, name: str) -> None:
        self.session = session
        self.batches = batches
        self.kind = kind
        self.name = name
        self.program = f"mosaik-{kind}"
        self.lock = threading.RLock()   # excludes deletions during a write or a check

    def write(self, draw: random.Random, total: int) -> None:
        raise NotImplementedError

    def verify(self) -> None:
        raise NotImplementedError

    def clear(self) -> None:
        """Delete the content, if the kind allows that."""

    def content_size(self) -> int:
        """Estimate the part of the budget that `clear` would free."""
        return 0


class Collection(Store):
    """A map, set, vec or pqueue."""

    def __init__(self, session: Session, batches: Batches, kind: str, name: str) -> None:
        super().__init__(session, batches, kind, name)
        self.confirmed: dict[Batch, int] = {}   # how many of a batch's first entries are confirmed

    def content_size(self) -> int:
        return sum(count * (batch.size + ENTRY_OVERHEAD) for batch, count in list(self.confirmed.items()))

    def rows(self, batch: Batch) -> Iterator[bytes]:
        for index, record in enumerate(batch.records()):
            columns = {"map": (batch.name(index),), "pqueue": (b"%d" % (index % 7), batch.name(index))}.get(self.kind, ())
            yield b"\t".join((*columns, record)) + b"\n"

    def confirm(self, batch: Batch, count: int) -> None:
        self.confirmed[batch] = max(count, self.confirmed.get(batch, 0))

    def load(self, batch: Batch) -> Command:
        with self.lock:
            command = self.session.write(self.program, "load", self.name, "--format", "ls", stdin=self.rows(batch))
            self.confirm(batch, batch.count if command.status == 0 else stored_lines(command.errors))
        return command

    def write(self, draw: random.Random, total: int) -> None:
        with self.lock:
            # Overwrites fill the log and the history of changes, but not the budget.
            overwrites = self.kind == "map" and self.confirmed and draw.random() < 0.3
            self.load(draw.choice(list(self.confirmed)) if overwrites else self.batches.draw(draw, total, ENTRIES_MAX))

    def check_rows(self, rows: Iterator[bytes], source: str) -> set[tuple[int, int]]:
        found = set()
        for row in rows:
            *columns, record = row.split(b"\t")
            if columns != [MARKER]:
                batch, index = self.batches.identify(record, source)
                require(columns[-1:] in ([], [batch.name(index)]), f"{source} has the wrong value for {columns}")
                require((batch.number, index) not in found, f"{source} has {batch.name(index)!r} twice")
                found.add((batch.number, index))
        return found

    def check_complete(self, found: set[tuple[int, int]], source: str) -> None:
        lost = Counter(batch.number for batch, count in self.confirmed.items() for index in range(count)
                       if (batch.number, index) not in found)
        require(not lost, f"{source} has lost confirmed entries; their number by batch: {dict(lost)}")
        self.session.count("entries verified", sum(self.confirmed.values()))

    def verify(self) -> None:
        def attempt() -> bool:
            with Command(self.session, [self.program, "ls", self.name, *WAIT]) as command:
                found = self.check_rows(command.lines(), self.name)
                if command.finish(*RETRYABLE):
                    return False
            self.check_complete(found, self.name)
            return True

        with self.lock:
            self.session.eventually(f"{self.name} can be listed", attempt)

    def clear(self) -> None:
        with self.lock:
            self.session.insist(self.program, "clear", self.name, *WAIT)
            self.confirmed = {}

    def shrink(self) -> None:
        """Verify the content, and delete some of it."""
        with self.lock:
            self.verify()
            if self.kind not in ("map", "set"):
                self.clear()
            for batch in sorted(self.confirmed, key=lambda batch: -batch.total)[:3]:
                prefix = f"{batch.number}-" if self.kind == "map" else batch.prefix.decode()
                self.session.insist(self.program, "rm", self.name, "--prefix", prefix, *WAIT)
                del self.confirmed[batch]


def stored_lines(errors: str) -> int:
    """Return how many lines a failed load reports as stored."""
    match = re.search(r"lines 1 to (\d+) are in ", errors)
    return int(match[1]) if match else 0


class Register(Store):
    """A cell or a once."""

    def __init__(self, session: Session, batches: Batches, kind: str, name: str) -> None:
        super().__init__(session, batches, kind, name)
        self.confirmed = b""
        self.uncertain: list[Batch] = []

    def write(self, draw: random.Random, total: int) -> None:
        batch = self.batches.draw(draw, total, 1)
        with self.lock:
            command = self.session.write(self.program, "set", self.name, "-", stdin=batch.records(),
                                         allowed=(1,) if self.kind == "once" else ())
            if command.status == 0:
                require(self.kind == "cell" or not self.confirmed, f"{self.name} was set twice")
                self.confirmed = batch.record(0)
            elif command.status == 124:
                self.uncertain.append(batch)

    def verify(self) -> None:
        with self.lock:
            # With -w, a once would wait for a value.
            value = self.session.insist(self.program, "get", self.name, allowed=(1,)).output
            require(value == self.confirmed or any(value == batch.record(0) for batch in self.uncertain),
                    f"{self.name} has {value[:40]!r} instead of {self.confirmed[:40]!r}")
            self.session.count("entries verified", bool(self.confirmed))

    def clear(self) -> None:
        if self.kind == "cell":
            self.session.insist(self.program, "clear", self.name, *WAIT)
            self.confirmed = b""


class Log(Store):
    """A plain group, which retains only its last commands."""

    def __init__(self, session: Session, batches: Batches, kind: str, name: str) -> None:
        super().__init__(session, batches, kind, name)
        self.confirmed: dict[int, tuple[Batch, int]] = {}   # by index in the log

    def write(self, draw: random.Random, total: int) -> None:
        batch = self.batches.draw(draw, total, 2000)
        with self.lock:
            command = self.session.write(self.program, "propose", self.name, "-",
                                         stdin=(record + b"\n" for record in batch.records()))
            self.confirmed |= {int(position): (batch, index) for index, position in enumerate(command.output.split())}
            self.verify()

    def read(self) -> bytes:
        """The leader drops old commands some time after a write. That ends a reader with error[gap], as documented."""
        for _ in range(5):
            command = self.session.insist(self.program, "log", self.name, "-j", *WAIT, allowed=(65,))
            if command.error_word != "gap":
                break
        require(command.status == 0, f"{command} fails: {command.errors[-600:]}")
        return command.output

    def verify(self) -> None:
        with self.lock:
            rows = map(json.loads, self.read().splitlines())
            retained = {row["index"]: self.batches.identify(row["data"].encode(), self.name) for row in rows}
            first = min(retained, default=0)
            self.confirmed = {position: command for position, command in self.confirmed.items() if position >= first}
            lost = [position for position, command in self.confirmed.items() if retained.get(position) != command]
            require(not lost, f"{self.name} has lost {len(lost)} confirmed commands: {lost[:10]}")
            self.session.count("commands verified", len(self.confirmed))
