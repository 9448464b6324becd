"""Choose a world from a seed: the producers, the collector, the readers and their options."""
import random
from dataclasses import dataclass, field

SOURCE = "source"           # the stream of the producers
COLLECTED = "collected"     # the stream of the collector
RECORD_LIMIT = "100K"       # --max-record; only records of kind "big" exceed it


@dataclass(eq=False)
class Server:
    """A producer or the collector. The settings apply to all its runs."""
    name: str
    stream: str
    data: bool = False
    keep: str = None
    retry: int = 5
    linger: str = "5s"
    undelivered: bool = False
    lossy: bool = False         # --on-slow or --max-stall may make a consumer miss records
    quiet: bool = False
    follow: bool = False
    replies: bool = False
    skips_big: bool = False
    preloaded: bool = False     # has a backlog before any consumer starts
    framing: str = "lines"
    options: list = field(default_factory=list)
    run_options: list = field(default_factory=list)     # left out when the spool is preloaded or drained


@dataclass(eq=False)
class Reader:
    """One consumer group, or all plain consumers of a stream."""
    name: str
    stream: str
    group: bool
    slots: int = 1              # consumers that run at the same time
    command: bool = False
    fails: bool = False         # the command fails on records of kind "bad" and "once"
    traps: bool = False
    parallel: int = 1
    prefetch: int = 0
    order: str = None           # "total", or "class": by that JSON member
    attempts: int = None        # replaces the server's `retry`
    persistent: bool = False
    pipe: bool = False          # the output is a pipe, not a file
    filtered: bool = False      # wants only records of class "a"
    refuses_big: bool = False
    quiet: bool = False
    late: bool = False          # starts in the middle of the round
    framing: str = "json"
    options: list = field(default_factory=list)


@dataclass
class World:
    producers: list
    collector: Server
    readers: list
    violent: bool               # kill -9, SIGSTOP and other faults may occur
    steps: int
    onlooker: Reader = field(default_factory=lambda: Reader("onlooker", SOURCE, False, options=["--json", "--tag", "model"]))

    @property
    def servers(self):
        return self.producers + ([self.collector] if self.collector else [])


def some(rng, chance, *choices):
    """Return the concatenation of a random subset of the option lists."""
    return [word for choice in choices if rng.random() < chance for word in choice]


def common_options(rng, role):
    options = ["--tag", "model"] + some(rng, 0.15, ["--no-names"], ["--name", role.name], ["--max-rtt", "10m"],
                                        ["--stats=2s"], ["--wait", "10m"])
    role.quiet = rng.random() < 0.1
    return options + (["--quiet"] if role.quiet else ["--verbose"])


def framing_options(framing):
    return {"lines": [], "null": ["--null"], "json": ["--json"], "u32": ["--framing", "u32"]}[framing]


def choose_server(rng, server, available):
    """Complete the settings of a server whose name, stream, `data` and `replies` are set."""
    is_producer = server.stream == SOURCE
    if rng.random() < 0.3 and not server.replies:
        server.keep = rng.choice(["all", "1h", "64M"]) if server.data else "64M"
    server.retry = rng.choice([1, 1, 2, 2, 3])
    server.linger = rng.choice(["500ms", "2s"] if server.keep else ["500ms", "2s", "inf", "inf"])
    server.undelivered = rng.random() < 0.6
    options = common_options(rng, server) + ["--retry", str(server.retry)]
    options += some(rng, 0.12, ["--accept-tag", "model"], ["--consumer-tag", "model"],
                    ["--max-consumers", "64", "--max-waiting", "8"])
    if is_producer:
        server.framing = rng.choice(["lines", "lines", "lines", "null", "json", "u32"])
        server.skips_big = rng.random() < 0.1
        server.preloaded = server.data and rng.random() < 0.3
        server.follow = server.data and rng.random() < 0.2 and "--follow" in available
        options += framing_options(server.framing) + some(rng, 0.15, ["--rate", "300/s"])
        options += ["--max-record", RECORD_LIMIT, "--on-long", "skip"] if server.skips_big else []
        options += ["--replies"] if server.replies else some(rng, 0.1, ["--tee"])
        server.run_options = some(rng, 0.15, ["--min-consumers", "1"]) + (["--follow"] if server.follow else [])
    server.run_options += ["--keep", server.keep] if server.keep else []
    if is_producer and not server.replies and rng.random() < 0.12:
        server.lossy = True
        server.run_options += rng.choice([["--on-slow", "drop", "--buffer", "4"], ["--on-slow", "disconnect", "--buffer", "4"],
                                          ["--max-stall", "1s"]])
    server.options = options
    return server


def choose_reader(rng, reader, replies):
    """Complete the settings of a reader whose name, stream and `group` are set."""
    reader.slots = rng.choice([1, 1, 2, 3] if reader.group else [1, 1, 1, 2])
    reader.command = replies or rng.random() < (0.55 if reader.group else 0.25)
    options = common_options(rng, reader) + some(rng, 0.12, ["--producer-tag", "model"])
    if reader.command:
        reader.framing = "lines"
        reader.fails = reader.group and rng.random() < 0.5
        reader.traps = rng.random() < 0.5
        reader.parallel = rng.choice([1, 1, 2, 4])
        options += ["--parallel", str(reader.parallel)]
    else:
        reader.framing = rng.choice(["json", "json", "json", "json", "lines", "null"])
        reader.pipe = rng.random() < 0.3
        options += framing_options(reader.framing)
    if replies:
        options += ["--reply"]
    else:
        reader.filtered = rng.random() < 0.2
        reader.refuses_big = rng.random() < 0.1
        options += rng.choice([["--prefix", '{"class":"a"'], ["--where", "class=a"]]) if reader.filtered else []
        options += ["--ack"] if reader.filtered and not reader.group else []
        options += ["--max-record", RECORD_LIMIT] if reader.refuses_big else []
        options += ["--as", reader.name] + some(rng, 0.2, ["--from", "begin"]) if reader.group else []
    reader.options = options
    return reader


def choose_readers(rng, stream, least):
    groups, plain = rng.choice([(1, 0), (1, 0), (2, 0), (2, 0), (0, 1), (0, 1), (1, 1), (1, 1), (2, 1)] if least else
                               [(0, 0), (0, 0), (1, 0), (0, 1)])
    readers = [choose_reader(rng, Reader(f"{stream[0]}group{n}", stream, True), False) for n in range(groups)]
    readers += [choose_reader(rng, Reader(f"{stream[0]}plain", stream, False), False) for _ in range(plain)]
    if len(readers) > 1 and rng.random() < 0.25:
        rng.choice(readers).late = True
    return readers


def choose_mode(rng, reader, servers):
    """Choose the order and the attempts of a reader with a command, and how the command gets its records."""
    style = rng.choice([[], [], ["--arg"], ["--persistent"]])
    reader.persistent = "--persistent" in style
    reader.options += style
    # A lost record or a blocked key would wait for an operator, which a round does not have.
    can_order = not reader.refuses_big and all(server.data or server.keep for server in servers)
    if reader.group and can_order and rng.random() < 0.5:
        reader.order = "total" if reader.parallel == 1 and rng.random() < 0.7 else "class"
        reader.options += ["--ordered"] if reader.order == "total" else ["--order-by", reader.order]
        reader.attempts = 1000
    elif reader.group:
        reader.attempts = rng.choice([None, None, None, 1, 2, 3])
        reader.prefetch = rng.choice([0, 0, 1, 8])
        reader.options += ["--prefetch", str(reader.prefetch)] if reader.prefetch else []
    reader.options += ["--attempts", str(reader.attempts)] if reader.attempts else []


def choose(seed, available):
    """Return the world of a seed. `available` is the set of options that the programs accept."""
    rng = random.Random(seed)
    replies = rng.random() < 0.08
    producers = [choose_server(rng, Server(f"p{n}", SOURCE, rng.random() < 0.7 and not replies, replies=replies), available)
                 for n in range(rng.choice([1, 1, 1, 2, 2, 3]))]
    collector = None
    if replies:
        readers = [choose_reader(rng, Reader("workers", SOURCE, True), True)]
    elif rng.random() < 0.2:
        collector = choose_server(rng, Server("collector", COLLECTED, data=True), available)
        readers = choose_readers(rng, COLLECTED, 1) + choose_readers(rng, SOURCE, 0)
    else:
        readers = choose_readers(rng, SOURCE, 1)
    world = World(producers, collector, readers, violent=rng.random() < 0.55, steps=rng.randint(6, 16))
    for reader in readers:
        if reader.command and not replies and "--ordered" in available:
            choose_mode(rng, reader, [server for server in world.servers if server.stream == reader.stream])
    return world
