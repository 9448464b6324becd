"""One seed: setup, activities, final checks and the report."""
import argparse
import random
import shutil
import signal
import tempfile
from functools import partial
from pathlib import Path

from testbed import require

from .cluster import Cluster
from .plan import MIB, Plan
from .schedule import Schedule
from .session import Session
from .streams import Stream
from .world import World

LOG_TAIL = 12   # lines


def prepare(world: World, seed: int) -> None:
    world.cluster.start()
    tasks = [partial(world.publish_backlog, random.Random(seed))]
    tasks += [partial(world.set_marker, store, 0) for store in world.maps[:3]]
    tasks += [partial(store.write, random.Random(f"{seed} {store.name}"), 50_000) for store in world.stores]
    world.session.parallel(tasks, 4)
    world.shrink()


def finish_stream(stream: Stream) -> None:
    keys = stream.verify(stream.confirmed)
    stream.session.parallel([partial(group.finish, keys) for group in stream.groups.values()], 4)


def check(world: World) -> None:
    session, cluster = world.session, world.cluster
    tasks = [partial(finish_stream, stream) for stream in [*world.streams, world.replayed]]
    session.parallel(tasks + [store.verify for store in world.stores], 4)
    require(session.counts["entries verified"] and session.counts["records verified"], "no write was confirmed")
    session.parallel([store.clear for store in world.stores], 4)
    session.eventually("mosaik status is healthy", lambda: cluster.status().get("status") == "healthy", 1)
    session.count("MiB on disk", sum(path.lstat().st_blocks for path in session.directory.rglob("*") if path.exists()) // 2048)
    for daemon in cluster.daemons:
        daemon.stop(signal.SIGTERM)
    require(all(daemon.peak for daemon in cluster.all_daemons), "a daemon was never sampled")


def run_phases(world: World, schedule: Schedule, seed: int) -> None:
    session = world.session
    session.running = ["setup"]
    prepare(world, seed)
    session.running = []
    schedule.run()
    session.running = ["final checks"]
    session.note("begin final checks")
    check(world)


def report(seed: int, cluster: Cluster, schedule: Schedule) -> None:
    session = cluster.session
    print(f"seed {seed}: {'FAILED' if session.failure else 'ok'} after {session.elapsed():.0f} s; {cluster.plan}")
    if session.failure:
        print(f"  {session.failure}")
    print(f"  runs (other activities overlapped): {schedule}")
    for daemon in cluster.all_daemons:
        print(f"  {daemon.name}: peak {daemon.peak / MIB:.1f} of {daemon.limit // MIB} MiB {daemon.peak_moment}")
    print(f"  longest run: {schedule.longest[1]}, {schedule.longest[0]:.0f} s; "
          f"longest gap between samples: {cluster.longest_gap} ms")
    print("  counts:", ", ".join(f"{what} {count}" for what, count in sorted(session.counts.items())))
    for daemon in cluster.daemons if session.failure else ():
        print(f"  {daemon.name}: last metrics and log")
        for line in daemon.metrics + daemon.log_lines()[-LOG_TAIL:]:
            print(f"    {line[:300]}")


def run_seed(seed: int, options: argparse.Namespace) -> bool:
    directory = Path(tempfile.mkdtemp(prefix=f"pressure{seed}."))
    session = Session(options.build, directory)
    signal.signal(signal.SIGTERM, lambda *_: session.fail("interrupted"))
    cluster = Cluster(session, Plan(seed, options.streams), options.limit_factor)
    world = World(cluster, options.seconds)
    schedule = Schedule(world, seed, options.only)
    session.note(f"seed {seed}: {cluster.plan}")
    phases = session.thread(run_phases, world, schedule, seed)
    while phases.is_alive() and not session.failed.is_set():
        phases.join(0.2)
    cluster.close()
    for daemon in cluster.all_daemons:
        session.guard(daemon.check_audit)
    report(seed, cluster, schedule)
    if session.failure or options.keep:
        print(f"  the logs are in {directory}")
    else:
        shutil.rmtree(directory)
    return not session.failure
