"""What a round observed: the input of the checks. Times are in seconds since the start of the round."""
import os
import re
from dataclasses import dataclass, field

TIME_FACTOR = float(os.environ.get("TEST_TIME_FACTOR", "1"))
SLACK = 2.5 * TIME_FACTOR       # seconds that a loaded machine may add to a delay that the programs promise
TOKEN = re.compile(r"@(\w+-\d+-[a-z]+)@")
PADDING = {"big": 120_000, "bulk": 60_000}


@dataclass(eq=False)
class History:
    """One sequence of offsets: all runs of a server with --data, or one run of a server without it."""
    server: object
    runs: list = field(default_factory=list)
    records: list = field(default_factory=list)


@dataclass(eq=False)
class Record:
    token: str              # unique: server, number and kind
    kind: str               # ok, slow, bad, once, big or bulk
    in_class_a: bool
    history: History
    source: object          # the process that received it as input; one source keeps its records in order
    index: int              # in that input
    offered: float
    state: str = "unread"   # or: accepted, unsure (its producer was killed), void (removed by a restored copy)

    @property
    def text(self):
        padding = "x" * PADDING.get(self.kind, 0)
        return f'{{"class":"{"a" if self.in_class_a else "b"}","id":"@{self.token}@","padding":"{padding}"}}'


@dataclass(eq=False)
class Delivery:
    """A record reached a consumer's output or command. The test notices it after it happened, never before."""
    process: object
    time: float
    marked: bool            # None: the framing has no mark
    result: str = None      # done, fail, or None if the command was interrupted
    ended: float = None


@dataclass
class Fault:
    """An event that can delay or lose acknowledgements."""
    kind: str               # pause, cut, overload, full, restore or rewind
    role: object            # the server or reader that it affects; None: all
    begin: float
    end: float = float("inf")


@dataclass
class Observations:
    histories: list = field(default_factory=list)
    records: dict = field(default_factory=dict)         # token -> Record
    deliveries: dict = field(default_factory=dict)      # reader -> Record -> [Delivery]
    processes: list = field(default_factory=list)
    faults: list = field(default_factory=list)
    retired: set = field(default_factory=set)           # groups that were deleted
    early: set = field(default_factory=set)             # readers that ran before the first producers started
    violations: list = field(default_factory=list)      # (guarantee, text)
    rotated: dict = field(default_factory=dict)         # server -> when its --undelivered file was renamed
    drained: bool = False

    def violate(self, guarantee, text):
        self.violations.append((guarantee, text))
