"""Activities of command-line clients."""
import contextlib
import random
from functools import partial

from testbed import Violation, require

from .plan import MIB, SMALLEST_LIMIT
from .session import RETRYABLE, WAIT, Command
from .stores import ENTRIES_MAX, Collection
from .world import World

SLOW_READ_MAX = 12 * MIB    # after this, a slow reader exits


def write_widely(world: World, draw: random.Random, store_count: int, stream_count: int) -> None:
    stores = draw.sample(world.stores, min(store_count, len(world.stores)))
    streams = draw.sample(world.streams, min(stream_count, len(world.streams)))
    tasks = [partial(world.write, store, random.Random(draw.random()), draw.choice([1, 2, 8]) * MIB) for store in stores]
    tasks += [partial(world.publish, stream, random.Random(draw.random()), draw.choice([1, 5, 16]) * MIB) for stream in streams]
    draw.shuffle(tasks)
    world.session.parallel(tasks, draw.choice([2, 4, 12]))


def bulk(world: World, draw: random.Random) -> None:
    write_widely(world, draw, draw.randint(2, 8), draw.choice([1, 3, len(world.streams)]))


def fill(world: World, draw: random.Random) -> None:
    """Write to maps until the budget refuses a write, and leave them full for a while."""
    world.is_filling = True
    for _ in range(500):
        batch = world.batches.draw(draw, 8 * MIB, ENTRIES_MAX)
        if draw.choice(world.maps).load(batch).error_word == "no-capacity":
            break
        require(sum(store.content_size() for store in world.maps) < SMALLEST_LIMIT, "the maps exceed the smallest memory limit")
    else:
        raise Violation("the maps cannot be filled to the budget")
    world.session.pause(draw.uniform(0.05, 0.15) * min(world.seconds, 180))
    world.is_filling = False
    world.shrink()


def ordered(world: World, draw: random.Random) -> None:
    stream = world.ordered_stream
    group = stream.group(draw.choice(["by-key", "by-key", "total"]))
    members = [partial(group.consume, "--for", draw.randint(3, 8), delay=draw.choice([0.01, 0.1]))
               for _ in range(draw.randint(1, 2))]
    world.session.parallel([*members, partial(world.publish, stream, draw, 4 * MIB)], 3)


def prefetch(world: World, draw: random.Random) -> None:
    stream = draw.choice(world.streams[:4])
    members = [partial(stream.group("prefetch").consume, "--for", draw.randint(3, 8), "-P", draw.choice([1, 2]),
                       "--prefetch", draw.choice([16, 512, 4096]), delay=draw.choice([0.001, 0.05]))
               for _ in range(draw.randint(1, 3))]
    world.session.parallel([*members, partial(world.publish, stream, draw, 8 * MIB)], 4)


def idle(world: World, draw: random.Random) -> None:
    """A member leaves its group with a backlog, which then grows."""
    stream = draw.choice([world.ordered_stream, *world.streams[:6]])
    world.publish(stream, draw, 2 * MIB)
    stream.group("idle-by-key" if stream is world.ordered_stream else "idle").consume("--for", 1, delay=0.1)
    world.publish(stream, draw, 8 * MIB)
    world.session.pause(2)


def trickle(world: World, readers: list[Command], seconds: int) -> list[bytes]:
    """Read one line a second from every other reader, and none from the rest."""
    lines = []
    for _ in range(seconds):
        lines += [line for reader in readers[::2] if (line := next(reader.lines(), None))]
        world.session.pause(1)
    return lines


def slow_readers(world: World, draw: random.Random) -> None:
    choices = [["mosaik-consume", "--from", "begin", "--to", "end", stream.name] for stream in world.streams[:3]]
    choices += [[store.program, "ls", store.name] for store in sorted(world.collections, key=Collection.content_size)[-3:]]
    with contextlib.ExitStack() as stack:
        readers = [stack.enter_context(Command(world.session, [*words, *WAIT]))
                   for words in draw.choices(choices, k=draw.choice([3, 6, 12]))]
        for line in trickle(world, readers, draw.randint(3, 8)):
            check_line(world, line, "a slow reader")
        for reader in readers:
            size = 0
            for line in reader.lines():
                check_line(world, line, str(reader))
                size += len(line) + 500     # also bounds the number of short lines
                if size > SLOW_READ_MAX:
                    break
            else:
                reader.finish(*RETRYABLE)


def check_line(world: World, line: bytes, source: str) -> None:
    record = line.rpartition(b"\t")[2]
    if record and not record.startswith(b"marker-"):
        world.batches.identify(record, source)
        world.session.count("lines of slow readers and watchers")


def watchers(world: World, draw: random.Random) -> None:
    """Watchers stall during writes, and must then reach a later write."""
    store = draw.choice(world.maps[:3])
    with contextlib.ExitStack() as stack:
        readers = [stack.enter_context(Command(world.session, ["mosaik-map", "watch", store.name, "--initial", *WAIT]))
                   for _ in range(draw.choice([2, 5, 12]))]
        for reader in readers:
            check_line(world, next(reader.lines(), b""), str(reader))
        for _ in range(draw.randint(1, 3)):
            world.write(store, draw, 4 * MIB)
            world.session.pause(1)
        marker = world.set_marker(store, draw.randrange(10 ** 12))
        for reader in readers:
            for line in reader.lines():
                if line.endswith(marker):
                    break
                check_line(world, line, str(reader))
            else:
                reader.finish()
                raise Violation(f"{reader} exits early")
