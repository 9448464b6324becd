"""The choices of a seed that hold for its whole run."""
import random
from collections import Counter

MIB = 1 << 20
SMALLEST_LIMIT = 128 * MIB
STORES_MAX = 60
STREAMS_MAX = 40
ULIMIT_STORES_MAX = 10      # ulimit -d also counts 3 MiB that each store hardly uses
KINDS = ["map", "stream", "set", "vec", "cell", "once", "pqueue", "group"]
SPARES = [("map", "restored"), ("stream", "replayed"), ("map", "split")]    # for the activities backup and resolve
SIZE_RANGES = [(30, 100), (100, 2000), (2000, 30_000), (30_000, 300_000), (700_000, 1_040_000)]


class Plan:
    def __init__(self, seed: int, streams_max: int) -> None:
        draw = random.Random(seed)
        # The residues make any 12 consecutive seeds cover each combination of limits, store count and filling.
        larger = [SMALLEST_LIMIT] * 2 if seed % 2 else [draw.choice([160, 256, 512]) * MIB, draw.choice([192, 256, 2048]) * MIB]
        self.limits = draw.sample([SMALLEST_LIMIT, *larger], 3)
        count = [STORES_MAX, draw.randint(14, 30), draw.randint(7, ULIMIT_STORES_MAX)][seed % 3]
        self.fills = seed % 4 in (1, 2)
        self.uses_ulimit = count <= ULIMIT_STORES_MAX and draw.random() < 0.5
        self.stores = choose_stores(draw, count - len(SPARES), streams_max)
        self.size_weights = [draw.choice([1, 1, 4]) for _ in SIZE_RANGES]
        self.compressible_share = draw.choice([0.2, 0.5, 0.8])
        self.budget_share = draw.choice([0.3, 0.5, 0.7])    # above this part of the budget, writers delete from collections
        self.lanes = draw.randint(3, 5)
        share = [0, 0.5, 0.5, 1, 1][seed % 5]
        self.placed = [store for store in self.stores if store[0] != "group" and draw.random() < share]
        self.served = [store for store in self.stores + SPARES if store not in self.placed]

    def __str__(self) -> str:
        kinds = Counter(kind for kind, _ in self.stores + SPARES)
        return (f"limits {'/'.join(str(limit // MIB) for limit in self.limits)} MiB{' with ulimit -d' * self.uses_ulimit}, "
                f"{sum(kinds.values())} stores ({', '.join(f'{count} {kind}' for kind, count in kinds.items())}), "
                f"{len(self.placed)} of them placed")


def choose_stores(draw: random.Random, count: int, streams_max: int) -> list[tuple[str, str]]:
    # These kinds are not shrunk during a run, so together they must stay well below the smallest budget, 42 MiB.
    maxima = {"stream": streams_max, "once": 2, "group": 3, "cell": 3}
    weights = {"map": 3, "stream": draw.choice([3, 30])}
    kinds = (KINDS[:2] + draw.sample(KINDS[2:], len(KINDS) - 2))[:count]
    for _ in range(count - len(kinds)):
        allowed = [kind for kind in KINDS if kinds.count(kind) < maxima.get(kind, count)]
        kinds += draw.choices(allowed, [weights.get(kind, 1) for kind in allowed])
    return [(kind, f"{kind}{number}") for kind in KINDS for number in range(kinds.count(kind))]
