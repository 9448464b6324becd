"""Replicated streams and their consumer groups, and the record of what was confirmed."""
import json
import sys
from collections import defaultdict
from pathlib import Path

from testbed import require

from .batches import Batch, Batches
from .session import RETRYABLE, WAIT, Command, Session

WORKER = Path(__file__).resolve().with_name("worker.py")
BY_KEY = ["--order-by", "key", "-P", "4"]
ORDERS = {"by-key": BY_KEY, "idle-by-key": BY_KEY, "total": ["--ordered"], "prefetch": [], "idle": []}     # by group name


class Stream:
    def __init__(self, session: Session, batches: Batches, name: str) -> None:
        self.session = session
        self.batches = batches
        self.name = name
        self.offered: list[Batch] = []
        self.confirmed: list[Batch] = []
        self.groups: dict[str, Group] = {}

    def publish(self, batch: Batch) -> None:
        records = (record + b"\n" for record in batch.records())
        if self.session.write("mosaik-produce", "--replicated", self.name, stdin=records).status == 0:
            self.confirmed.append(batch)

    def group(self, name: str) -> "Group":
        return self.groups.setdefault(name, Group(self, name))

    def verify(self, confirmed: list[Batch]) -> list[int]:
        """Check that the stream has these batches, in order and without duplicates. Return the key at each offset."""
        keys: list[int] = []
        counts: dict[Batch, int] = defaultdict(int)

        def attempt() -> bool:
            keys.clear()
            counts.clear()
            with Command(self.session, ["mosaik-consume", "--from", "begin", "--to", "end", self.name, *WAIT]) as command:
                for record in command.lines():
                    batch, index = self.batches.identify(record, self.name)
                    require(index == counts[batch], f"{self.name} has {batch.name(index)!r} out of order at {len(keys)}")
                    counts[batch] += 1
                    keys.append(index % batch.key_count)
                return command.finish(*RETRYABLE) == 0

        self.session.eventually(f"{self.name} can be read", attempt)
        for batch in confirmed:
            require(counts[batch] == batch.count,
                    f"{self.name} has {counts[batch]} of the {batch.count} confirmed records of batch {batch.number}")
            self.session.count("records verified", batch.count)
            self.session.count("record bytes verified", batch.total)
        return keys


class Group:
    def __init__(self, stream: Stream, name: str) -> None:
        self.stream = stream
        self.session = stream.session
        self.name = name
        self.order = ORDERS[name]
        self.log = self.session.directory / f"{stream.name}.{name}.offsets"

    def consume(self, *options: object, delay: float = 0) -> None:
        """Run one member until its options end it."""
        self.session.run("mosaik-consume", self.stream.name, "--as", self.name, *self.order, *options, "--attempts", "inf",
                         "--persistent", "--", sys.executable, "-IS", WORKER, self.log, delay, allowed=(1, 69, 75))

    def has_finished(self) -> bool:
        output = self.session.insist("mosaik-stream", "groups", self.stream.name, "-j", *WAIT).output
        rows = [row for row in map(json.loads, output.splitlines()) if row["group"] == self.name]
        require(not any(row["failed"] or row["lost"] for row in rows), f"{self.stream.name} has failed or lost records: {rows}")
        return bool(rows) and rows[0]["backlog"] == 0

    def finish(self, keys: list[int]) -> None:
        def attempt() -> bool:
            self.consume("--idle", "0.5", *([] if self.order else ["--prefetch", 1024]))
            return self.has_finished()

        source = f"group {self.name} of {self.stream.name}"
        self.session.eventually(f"{source} finishes", attempt)
        offsets = list(map(int, self.log.read_bytes().split())) if self.log.exists() else []
        wrong = sorted(set(offsets) ^ set(range(len(keys))))
        require(not wrong, f"{source} has skipped or invented {len(wrong)} records: {wrong[:10]}")
        if self.order:
            check_order(offsets, [0] * len(keys) if self.name == "total" else keys, source)
        self.session.count("ordered deliveries" if self.order else "unordered deliveries", len(offsets))


def check_order(offsets: list[int], keys: list[int], source: str) -> None:
    """A key may go back after a failover, but must then continue in order."""
    predecessors, last = [], {}
    for offset, key in enumerate(keys):
        predecessors.append(last.get(key, -1))
        last[key] = offset
    last = {}
    for offset in offsets:
        require(predecessors[offset] <= last.get(keys[offset], -1), f"{source} ran {offset} before {predecessors[offset]}")
        last[keys[offset]] = offset
