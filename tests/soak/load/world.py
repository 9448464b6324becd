"""All stores of a seed, and the bounds on what is written to them."""
import random
import threading

from .batches import Batch, Batches
from .cluster import Cluster
from .plan import MIB
from .session import WAIT
from .stores import Collection, Log, Register, Store
from .streams import Stream

STORE_CLASSES = {"cell": Register, "once": Register, "group": Log}
STREAM_DISK_MAX = 130 * MIB     # for all streams of one daemon


class World:
    def __init__(self, cluster: Cluster, seconds: int) -> None:
        self.cluster = cluster
        self.session = session = cluster.session
        self.plan = plan = cluster.plan
        self.seconds = seconds
        self.batches = batches = Batches(plan)
        self.stores: list[Store] = [STORE_CLASSES.get(kind, Collection)(session, batches, kind, name)
                                    for kind, name in plan.stores if kind != "stream"]
        self.collections = [store for store in self.stores if isinstance(store, Collection)]
        self.maps = [store for store in self.collections if store.kind == "map"]
        self.streams = [Stream(session, batches, name) for kind, name in plan.stores if kind == "stream"]
        self.ordered_stream = self.streams[0]
        self.restored = Collection(session, batches, "map", "restored")
        self.replayed = Stream(session, batches, "replayed")
        self.split = Collection(session, batches, "map", "split")
        self.is_filling = False
        self.slowing = threading.Lock()     # held while a disk is slow
        self.shrinking = threading.Lock()

    def set_marker(self, store: Collection, number: int) -> bytes:
        """The value has a fixed size, so a full map accepts the overwrite."""
        value = f"marker-{number:012}"
        self.session.insist("mosaik-map", "put", store.name, "marker", value, *WAIT)
        return value.encode()

    def write(self, store: Store, draw: random.Random, total: int) -> None:
        store.write(draw, total)
        if not self.is_filling:
            self.shrink()

    def shrink(self) -> None:
        with self.shrinking:
            target = self.plan.budget_share * self.cluster.budget()
            for _ in range(len(self.collections) * 4):
                if sum(store.content_size() for store in self.collections) <= target:
                    return
                max(self.collections, key=Collection.content_size).shrink()

    def stream_batch(self, stream: Stream, draw: random.Random, total: int) -> Batch:
        """Draw a batch. Every record is retained and read again at the end, so bytes and records are rationed over time."""
        elapsed = min(self.session.elapsed(), self.seconds)
        size = self.batches.draw_size(draw)
        with self.session.lock:
            offered = [batch for other in self.streams for batch in other.offered]
            byte_room = int((200 + 3 * elapsed) * MIB) - sum(batch.total for batch in offered)
            disk_room = int(STREAM_DISK_MAX * (0.3 + 0.7 * elapsed / self.seconds)) - sum(batch.disk_size for batch in offered)
            if stream is self.ordered_stream:   # each record of a key takes a round trip
                count_room = int(4000 + 40 * elapsed) - sum(batch.count for batch in stream.offered)
            else:
                count_room = int(60_000 + 1000 * elapsed) - sum(batch.count for batch in offered)
            total = min(total, byte_room // 2)
            is_compressible = draw.random() < self.plan.compressible_share or total > disk_room // 2
            count = max(1, min(total // size, count_room // 4))
            batch = self.batches.add(count, size, is_compressible, draw.choice([1, 1, 7, 1000]))
            stream.offered.append(batch)
        return batch

    def publish(self, stream: Stream, draw: random.Random, total: int) -> None:
        stream.publish(self.stream_batch(stream, draw, total))

    def publish_backlog(self, draw: random.Random) -> None:
        """Publish records of one key that take little disk space, but more than the smallest limit once decompressed."""
        size = draw.choice([50_000, 200_000, 1_000_000])
        batch = self.batches.add(140 * MIB // size, size, True)
        self.ordered_stream.offered.append(batch)
        self.ordered_stream.publish(batch)
