"""Activities that stop, slow down or replace a daemon."""
import random
import signal
from functools import partial

from .clients import write_widely
from .cluster import Daemon
from .plan import MIB
from .session import WAIT
from .world import World

FLOOD_SIZE = 6 * MIB    # for each stream; more than its own backlog may hold
FLOOD_RECORD_SIZE = 250_000


def stop_one(world: World, draw: random.Random) -> Daemon:
    daemon = draw.choice(world.cluster.daemons)
    daemon.stop(draw.choice([signal.SIGTERM, signal.SIGKILL]))
    return daemon


def restart(world: World, draw: random.Random) -> None:
    daemon = stop_one(world, draw)
    daemon.start()
    daemon.await_health()


def catch_up(world: World, draw: random.Random) -> None:
    """A daemon misses writes to every stream and to many other stores."""
    daemon = stop_one(world, draw)
    write_widely(world, draw, 10, len(world.streams))
    daemon.start()
    daemon.await_health()
    world.cluster.await_voters()


def new_host(world: World, draw: random.Random) -> None:
    """Follow "Replace a dead host" in mosaik-operations(7). The new daemon has a new key, and fetches every store."""
    cluster = world.cluster
    cluster.await_voters()
    old = stop_one(world, draw)
    new = cluster.replace(old)
    new.start()
    if world.plan.placed:       # the pool would otherwise wait for the old daemon's return
        world.session.insist("mosaik-node", "remove", old.name, *WAIT)
    new.await_health()
    cluster.await_voters()
    # These commands fail harmlessly if the replacement has already made the cluster forget the old daemon.
    world.session.run("mosaik-node", "remove", old.name, allowed=(69, 75, 124))
    world.session.run("mosaik-node", "dismiss", old.name, allowed=(1, 69, 124))


def slow_disk(world: World, draw: random.Random) -> None:
    session, counter = world.session, world.session.directory / "delayed-syncs"
    links = [daemon.disk_delay for daemon in draw.sample(world.cluster.daemons, draw.choice([1, 1, 2, 3]))]
    # One slow follower falls far behind. A slow quorum makes the writes queue up.
    delay = draw.choice([100, 500, 2000] if len(links) == 1 else [30, 150])

    def has_delayed() -> bool:
        if not counter.stat().st_size:
            session.insist("mosaik-map", "del", world.maps[0].name, "absent", *WAIT)
        return counter.stat().st_size > 0

    with world.slowing:
        counter.write_bytes(b"")
        for link in links:
            link.symlink_to(str(delay))
        session.note(f"syncs take {delay} ms longer: {[link.name for link in links]}")
        writer = session.thread(world.write, draw.choice(world.maps), random.Random(draw.random()), 8 * MIB)
        session.pause(draw.uniform(3, 8))
        session.eventually("a sync is delayed", has_delayed)
        for link in links:
            link.unlink()
        session.count("delayed syncs", counter.stat().st_size)
    writer.join()


def gather_leaders(world: World, target: Daemon) -> None:
    """Restart the other daemons in turn. Each hands its stores over, and they return only when they are idle."""
    cluster = world.cluster
    for daemon in [daemon for daemon in cluster.daemons if daemon is not target] * 2:
        cluster.await_voters()
        if cluster.streams_led_by(target) >= 0.8 * len(world.streams):
            return
        daemon.stop(signal.SIGTERM)
        daemon.start()
    cluster.await_voters()


def slow_leader(world: World, draw: random.Random) -> None:
    """The smallest daemon leads most streams on a slow disk. Its followers commit without it, and every stream is busy."""
    session, daemon = world.session, min(world.cluster.daemons, key=lambda daemon: daemon.limit)
    # Only the first flood is exempt from the rations, which keep the disk use of a seed low.
    batches = [world.stream_batch(stream, draw, FLOOD_SIZE) if session.counts["floods"]
               else world.batches.add(FLOOD_SIZE // FLOOD_RECORD_SIZE, FLOOD_RECORD_SIZE, False) for stream in world.streams]
    tasks = [partial(stream.publish, batch) for stream, batch in zip(world.streams, batches)]
    with world.slowing:
        gather_leaders(world, daemon)
        session.count("streams led on a slow disk", world.cluster.streams_led_by(daemon))
        daemon.disk_delay.symlink_to("400")
        publishers = session.thread(session.parallel, tasks, len(tasks))
        publishers.join(15)
        daemon.disk_delay.unlink()
    publishers.join()
    session.count("floods")
