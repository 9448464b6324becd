"""The activity that saves stores, and restores a map and a stream into spare stores."""
import random

from .plan import MIB
from .session import RETRYABLE, WAIT
from .stores import Collection
from .streams import Stream
from .world import World

STREAM_SIZE_MAX = 24 * MIB      # on disk


def restore_map(world: World, source: Collection) -> bool:
    """Return False if the restore was refused."""
    session, target = world.session, world.restored
    with source.lock:
        session.insist("mosaik-backup", "save", "--force", "map.backup", source.name, *WAIT)
        saved = dict(source.confirmed)
    command = session.write("mosaik-backup", "restore", "map.backup", source.name, "--into", target.name, stdin=())
    if command.status == 0:
        target.confirmed = saved
        target.verify()
        session.count("restored maps")
    target.clear()
    return command.status == 0


def restore_smallest_map(world: World) -> bool:
    source = min(world.maps, key=Collection.content_size)
    if restore_map(world, source):
        return True
    source.shrink()
    return False


def restore_stream(world: World, source: Stream) -> None:
    """A stream can be restored only once, because it must never have had a record."""
    session, target, saved = world.session, world.replayed, list(source.confirmed)
    session.insist("mosaik-backup", "save", "--force", "stream.backup", source.name, *WAIT)
    statuses: list[int] = []

    def attempt() -> bool:
        # If the last reply was lost, the restore may be complete, and a repetition is refused with status 65.
        allowed = (*RETRYABLE, 65) if 124 in statuses else RETRYABLE
        statuses.append(session.run("mosaik-backup", "restore", "stream.backup", source.name, "--into", target.name, *WAIT,
                                    allowed=allowed).status)
        return statuses[-1] not in RETRYABLE

    session.eventually(f"{source.name} is restored", attempt)
    target.confirmed = saved
    session.count("restored streams")


def backup(world: World, draw: random.Random) -> None:
    session = world.session
    restore_map(world, draw.choice(sorted(world.maps, key=Collection.content_size)[-2:]))
    # The budget may lack room for a copy of a large map, but every seed must complete one restore.
    session.eventually("a map is restored", lambda: session.counts["restored maps"] or restore_smallest_map(world))
    small = [stream for stream in world.streams
             if stream.confirmed and sum(batch.disk_size for batch in stream.offered) < STREAM_SIZE_MAX]
    if small and not world.replayed.confirmed:
        restore_stream(world, draw.choice(small))
    names = [store.name for store in world.stores if store.kind != "group"] + [draw.choice(world.streams).name]
    session.insist("mosaik-backup", "save", "--force", "all.backup", *names, *WAIT)
    session.run("mosaik-backup", "list", "all.backup")
    for path in session.directory.glob("*.backup*"):
        path.unlink()
