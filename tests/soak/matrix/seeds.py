"""Picks the cell of a seed, and lists the controls."""
import random
from dataclasses import replace

from matrix.cells import HOST_PLACEMENTS, Cell, parse
from matrix.oracle import Oracle, may_be_old

WORKLOAD_WEIGHTS = {"stream": 3, "map": 3, "lock": 2}
EVENT_WEIGHTS = {"none": 1, "host-address": 4, "nat-address": 6, "mtu-1400": 1, "mtu-1280": 1, "black-hole-1400": 1,
                 "black-hole-1280": 1, "ipv4-dies": 2, "ipv6-dies": 2, "relay-dies": 4}
RELAY_WEIGHTS = {"public": 6, "floating": 1, "cloud": 2, "home": 1}
CROWDED_SHARE = 0.12
OLD_SHARE = 0.5         # of the cells that allow an old node
SECOND_SHARE = 0.4      # of the nodes
CUT_OFF_SHARE = 0.3     # of the drawn cells in which a host reaches no relay; such cells test little

CONTROL_CELLS = [parse(name) for name in [
    "stream/cone,symmetric,public/public/cpu-load",
    "map/cone,symmetric,public/public/cpu-load",
    "stream/cone,symmetric,public/public/sigstop:a",
    "stream/public,public/public/sigstop:b",
    "map/public,cone/public/sigstop:a",
    "stream/cone,symmetric,public/public/bufferbloat:a",
    "map/cone,symmetric,public/public/bufferbloat:a",
    "lock/cone,public/public,public,public/bufferbloat:a",
    "map/public,cone/public/bufferbloat:b",
    "stream/cone,symmetric,public/public/lossy",
    "map/cone,public,public/public/lossy",
    "lock/cone,public/public/lossy",
]]


def weighted(chance: random.Random, weights: dict[str, int], count: int) -> list[str]:
    return chance.choices(list(weights), list(weights.values()), k=count)


def draw_topology(chance: random.Random) -> Cell:
    while True:
        hosts = chance.choices(HOST_PLACEMENTS, k=chance.choice([2, 3]))
        relays = weighted(chance, RELAY_WEIGHTS, chance.choice([1, 3]))
        if "lan" in hosts:
            relays[0] = "home"
        workload, event = weighted(chance, WORKLOAD_WEIGHTS, 1)[0], weighted(chance, EVENT_WEIGHTS, 1)[0]
        cell = Cell(workload, tuple(hosts), tuple(relays), event)
        if not cell.possible_targets():
            continue
        cell = replace(cell, target=chance.choice(cell.possible_targets()))
        if all(map(Oracle(cell, True).reaches_named_peer, cell.hosts)) or chance.random() < CUT_OFF_SHARE:
            return cell


def cell_of(seed: int) -> Cell:
    chance = random.Random(seed)
    cell = draw_topology(chance)
    candidates = [node for node in cell.placements if may_be_old(cell, node)]
    old = chance.choice(candidates) if candidates and chance.random() < OLD_SHARE else ""
    second = tuple(node for node in cell.placements if node != old and chance.random() < SECOND_SHARE)
    return replace(cell, is_crowded=chance.random() < CROWDED_SHARE, old=old, second=second)
