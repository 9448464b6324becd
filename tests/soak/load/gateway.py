"""The activity of HTTP clients, through mosaik-gateway."""
import contextlib
import http.client
import json
import random
import socket
from functools import partial

from testbed import require

from .plan import MIB
from .session import DEADLINE, PATIENCE, Command
from .stores import Collection
from .streams import Stream
from .world import World

UNAVAILABLE = (503, 504)
REQUEST_SIZE = 900_000      # a write has at most 1 MiB


class Connection(http.client.HTTPConnection):
    def __init__(self, world: World) -> None:
        super().__init__("localhost")
        self.session = world.session

    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(DEADLINE)
        self.sock.connect(str(self.session.directory / "gateway"))

    def post(self, path: str, **members: object) -> http.client.HTTPResponse | None:
        """Return the response, or None after a refusal or an outage."""
        self.request("POST", f"/v1/{path}", json.dumps(members).encode())
        response = self.getresponse()
        if response.status == 200:
            self.session.count("gateway responses")
            return response
        problem = json.loads(response.read())
        self.session.note(f"gateway: {path}: {problem}")
        require(response.status in UNAVAILABLE, f"the gateway answers {path} with {problem}")
        self.session.count(f"unconfirmed (gateway: {problem['error']})")
        return None

    def commit(self, path: str, **members: object) -> bool:
        response = self.post(path, **members)
        if response:
            response.read()
        return response is not None


def put(world: World, store: Collection, draw: random.Random) -> None:
    for _ in range(3):
        batch = world.batches.draw(draw, REQUEST_SIZE, 500)
        steps = [{"op": "put", "key": batch.name(index).decode(), "value": record.decode()}
                 for index, record in enumerate(batch.records())]
        # The wait for the lock can exceed the 60 s after which the gateway closes an idle connection.
        with store.lock, contextlib.closing(Connection(world)) as connection:
            store.confirm(batch, batch.count if connection.commit(f"map/{store.name}/txn", steps=steps) else 0)


def append(world: World, stream: Stream, draw: random.Random) -> None:
    with contextlib.closing(Connection(world)) as connection:
        for _ in range(3):
            batch = world.stream_batch(stream, draw, REQUEST_SIZE // 2)
            if connection.commit(f"stream/{stream.name}/append", records=[record.decode() for record in batch.records()]):
                stream.confirmed.append(batch)


def read_slowly(world: World, path: str, member: str, seconds: float) -> None:
    with contextlib.closing(Connection(world)) as connection:
        response = connection.post(path)
        world.session.pause(seconds)
        size = 0
        # The gateway aborts a response if its replica fails.
        with contextlib.suppress(http.client.IncompleteRead, ConnectionResetError):
            for line in response or ():
                size += len(line) + 1000
                if size > 8 * MIB or not line.endswith(b"\n"):
                    break
                row = json.loads(line)
                if member in row and row.get("key") != "marker":
                    world.batches.identify(row[member].encode(), f"the gateway's {path}")


def gateway(world: World, draw: random.Random) -> None:
    session = world.session
    with Command(session, ["mosaik-gateway", "--listen", "./gateway", "-W", PATIENCE]) as server:
        require(next(server.lines(), None), "the gateway does not start")
        tasks = []
        for _ in range(draw.randint(1, 3)):
            store, stream = draw.choice(world.maps), draw.choice(world.streams)
            tasks += [partial(put, world, store, random.Random(draw.random())),
                      partial(append, world, stream, random.Random(draw.random())),
                      partial(read_slowly, world, f"map/{store.name}/ls", "value", draw.uniform(0, 4)),
                      partial(read_slowly, world, f"stream/{stream.name}/read", "data", draw.uniform(0, 4))]
        session.parallel(tasks, len(tasks))
        server.process.terminate()
        server.finish(-15)
