"""The activity that gives a map a second history, and discards that of the daemons with `resolve`."""
import json
import random
import shutil
import signal
from typing import Any

from testbed import require

from .plan import MIB
from .session import DEADLINE, PATIENCE, RETRYABLE, WAIT, Command
from .stores import ENTRIES_MAX
from .world import World


def serve_outside(world: World, peers: str) -> Command:
    return Command(world.session, ["mosaik-map", "serve", world.split.name, "--data", "outsider", "--name", "outsider", "-q",
                                   "--expect", 1, "--leave", "--bind", f"{world.cluster.address}:7710"],
                   4 * DEADLINE, MOSAIK_PEERS=peers)


def stop(replica: Command) -> None:
    replica.process.terminate()
    replica.finish(-signal.SIGTERM)


def status(world: World) -> dict[str, Any]:
    output = world.session.run("mosaik-map", "status", world.split.name, "-j", allowed=(1, *RETRYABLE)).output
    return json.loads(output) if output else {}


def check_archives(world: World) -> None:
    """A replica that lagged may lack writes, but the archives together have all that were confirmed."""
    store, found = world.split, set()
    for daemon in world.cluster.daemons:
        for path in daemon.data.rglob("archive-*"):
            rows = map(json.loads, world.session.run("mosaik-map", "dump", "--archive", path).output.splitlines())
            found |= store.check_rows((f"{row['key']}\t{row['value']}".encode() for row in rows), path.name)
            world.session.count("archives")
            path.unlink()
    store.check_complete(found, f"the archive of {store.name}")


def resolve(world: World, draw: random.Random) -> None:
    session, store = world.session, world.split
    session.insist("mosaik-map", "del", store.name, "absent", *WAIT)    # a history without commands would give way by itself
    store.load(world.batches.draw(draw, draw.choice([2, 8, 16]) * MIB, ENTRIES_MAX))
    world.cluster.await_voters()
    answer = session.insist("mosaik-map", "status", store.name, "-o", "lineage", *WAIT, allowed=(1,))    # 1: during an election
    history = answer.output.decode().strip()
    batch = world.batches.draw(draw, MIB, 2000)
    with serve_outside(world, "") as replica:
        session.run("mosaik-map", "load", store.name, "--format", "ls", *WAIT, stdin=store.rows(batch),
                    MOSAIK_PEERS=f"{world.cluster.address}:7710")
        stop(replica)

    def is_resolved() -> bool:
        session.run("mosaik-map", "resolve", store.name, "--discard", history, "-W", PATIENCE, allowed=RETRYABLE)
        view = status(world)
        return bool(view) and not view["is_split"] and view["lineage"] != history

    def has_joined() -> bool:
        output = session.run("mosaik-map", "members", store.name, "-j", allowed=RETRYABLE).output
        return sum(member["is_up"] for member in map(json.loads, output.splitlines())) == 4 and status(world).get("voters") == 3

    with serve_outside(world, session.environment["MOSAIK_PEERS"]) as replica:
        session.eventually("the two histories meet", lambda: len(status(world).get("conflicts", [])) > 1)
        session.eventually("the conflict is resolved", is_resolved)
        session.eventually("the daemons join the remaining history", has_joined)
        check_archives(world)
        require(replica.process.poll() is None, f"{replica} has exited")
        stop(replica)
    world.cluster.await_voters()
    shutil.rmtree(session.directory / "outsider")
    session.run("mosaik-node", "dismiss", "outsider", allowed=(1, 69, 124))
    store.confirmed = {batch: batch.count}
    store.verify()
    store.clear()
