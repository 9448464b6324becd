"""Runs activities in parallel lanes, and records which of them overlapped."""
import random
from collections import Counter, defaultdict
from collections.abc import Callable
from functools import partial

from . import backups, clients, conflicts, gateway, hosts
from .world import World

ACTIVITIES: dict[str, Callable[[World, random.Random], None]] = {
    "bulk": clients.bulk, "fill": clients.fill, "ordered": clients.ordered, "prefetch": clients.prefetch, "idle": clients.idle,
    "slow-readers": clients.slow_readers, "watchers": clients.watchers, "gateway": gateway.gateway, "backup": backups.backup,
    "slow-disk": hosts.slow_disk, "restart": hosts.restart, "catch-up": hosts.catch_up, "new-host": hosts.new_host,
    "resolve": conflicts.resolve, "slow-leader": hosts.slow_leader}
# These share one lane, so that every store keeps its quorum.
EXCLUSIVE = ["restart", "catch-up", "new-host", "resolve", "slow-leader"]


class Schedule:
    def __init__(self, world: World, seed: int, only: list[str] | None) -> None:
        self.world = world
        self.session = world.session
        self.seed = seed
        self.names = only or [name for name in ACTIVITIES if name != "fill" or world.plan.fills]
        self.started: Counter[str] = Counter()
        self.finished: Counter[str] = Counter()
        self.partners: dict[str, set[str]] = defaultdict(set)
        self.end = 0.0
        self.longest = (0.0, "none")    # seconds and name

    def run(self) -> None:
        self.end = self.session.elapsed() + self.world.seconds
        mixed = [name for name in ACTIVITIES if name != "bulk" and name not in EXCLUSIVE]
        lanes = [["bulk"], EXCLUSIVE] + [mixed] * self.world.plan.lanes
        self.session.parallel([partial(self.run_lane, number, names) for number, names in enumerate(lanes)], len(lanes))

    def is_over(self) -> bool:
        return self.session.elapsed() > self.end and all(self.finished[name] for name in self.names)

    def run_lane(self, number: int, names: list[str]) -> None:
        draw = random.Random(f"{self.seed} lane {number}")
        while not self.is_over():
            with self.session.lock:
                free = [name for name in names if name in self.names and name not in self.session.running]
                due = [name for name in free if not self.started[name]]
                if due or (names is EXCLUSIVE and self.session.elapsed() > self.end):
                    free = due
                elif self.session.elapsed() > self.end and "fill" in free:
                    free.remove("fill")     # a backup that has yet to finish needs room for its restore
                name = draw.choice(free) if free else None
                if name:
                    self.begin(name)
            if name:
                begun = self.session.elapsed()
                ACTIVITIES[name](self.world, random.Random(f"{self.seed} {name} {self.started[name]}"))
                self.conclude(name, self.session.elapsed() - begun)
            self.session.pause(draw.uniform(0.2, 1.5))

    def begin(self, name: str) -> None:
        for other in self.session.running:
            self.partners[name].add(other)
            self.partners[other].add(name)
        self.session.running.append(name)
        self.started[name] += 1
        self.session.note(f"begin {name} {self.started[name]}")

    def conclude(self, name: str, seconds: float) -> None:
        with self.session.lock:
            self.longest = max(self.longest, (seconds, name))
            self.session.note(f"end {name} {self.started[name]}")
            self.session.running.remove(name)
            self.finished[name] += 1

    def __str__(self) -> str:
        return ", ".join(f"{name} {self.finished[name]} ({len(self.partners[name])})" for name in self.names)
