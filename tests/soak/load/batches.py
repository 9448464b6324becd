"""Generated data. Every record names its batch and its index, so it can be verified without a stored copy."""
import random
import re
from collections.abc import Iterator
from dataclasses import dataclass

from testbed import Violation

from .plan import MIB, SIZE_RANGES, Plan

# These characters need no escape in JSON or in a listing. Random text of them shrinks too little to be stored compressed.
ALPHABET = bytes(code for code in range(35, 127) if code != ord("\\"))
NOISE = random.Random(0).randbytes(8 * MIB).translate((ALPHABET * 3)[:256])
REPETITION = NOISE[:61] * (len(NOISE) // 61 + 1)
RECORD_ID = re.compile(rb'\{"id":"(\d+)-(\d+)"')


@dataclass(frozen=True)
class Batch:
    number: int
    count: int
    size: int               # of one record
    is_compressible: bool
    key_count: int          # for --order-by

    @property
    def total(self) -> int:
        return self.count * self.size

    @property
    def disk_size(self) -> int:
        """An upper estimate for a stream."""
        return self.count * min(self.size, 40 + self.size // 50) if self.is_compressible else self.total

    @property
    def prefix(self) -> bytes:
        return b'{"id":"%d-' % self.number

    def name(self, index: int) -> bytes:
        return b"%d-%d" % (self.number, index)

    def record(self, index: int) -> bytes:
        head = b'%s%d","key":%d,"v":"' % (self.prefix, index, index % self.key_count)
        start = (self.number * 7919 + index * self.size) % (len(NOISE) - MIB)
        text = REPETITION if self.is_compressible else NOISE
        return head + text[start:start + max(0, self.size - len(head) - 2)] + b'"}'

    def records(self) -> Iterator[bytes]:
        return map(self.record, range(self.count))


class Batches:
    def __init__(self, plan: Plan) -> None:
        self.plan = plan
        self.by_number: dict[int, Batch] = {}
        self.numbers = iter(range(1, 1 << 30))

    def add(self, count: int, size: int, is_compressible: bool, key_count: int = 1) -> Batch:
        batch = Batch(next(self.numbers), count, size, is_compressible, key_count)
        self.by_number[batch.number] = batch
        return batch

    def draw_size(self, draw: random.Random) -> int:
        return draw.randint(*draw.choices(SIZE_RANGES, self.plan.size_weights)[0])

    def draw(self, draw: random.Random, total: int, count_max: int) -> Batch:
        """Return a batch of about `total` bytes, with at least one record."""
        size = self.draw_size(draw)
        return self.add(max(1, min(count_max, total // size)), size, draw.random() < self.plan.compressible_share)

    def identify(self, record: bytes, source: str) -> tuple[Batch, int]:
        """Return the batch and the index of a record, which must be intact."""
        if match := RECORD_ID.match(record):
            batch, index = self.by_number.get(int(match[1])), int(match[2])
            if batch and index < batch.count and record == batch.record(index):
                return batch, index
        raise Violation(f"{source} has a record of {len(record)} bytes that was never written: {record[:80]!r}")
