"""Decides from a cell's topology alone which nodes have a path to each other, before or after the event."""
import itertools
from enum import Enum

from matrix.cells import BEHIND_NAT, MTU_EVENTS, Cell

ACCEPTS_DIALS = ["public", "ipv4", "ipv6", "floating", "cloud", "home"]     # at an address that the node lists


class Verdict(Enum):
    PATH = "path"           # operations must succeed
    NO_PATH = "no path"     # operations must not succeed
    EITHER = "either"       # the topology does not decide; only safety is checked


def families_of(placement: str) -> set[int]:
    if placement in BEHIND_NAT or placement == "ipv4":
        return {4}
    return {6} if placement == "ipv6" else {4, 6}


class Oracle:
    def __init__(self, cell: Cell, after_event: bool) -> None:
        event = cell.event if after_event else "none"
        self.cell = cell
        self.placements = cell.placements
        self.routed = {"ipv4-dies": {6}, "ipv6-dies": {4}}.get(event, {4, 6})
        self.live_relays = [relay for relay in cell.relays if (event, cell.target) != ("relay-dies", relay)]
        self.before = Oracle(cell, False) if after_event else self

    def share_lan(self, one: str, other: str) -> bool:
        return "lan" in self.cell.host_placements and all(
            node == "r1" or self.placements[node] == "lan" for node in (one, other))

    def share_family(self, one: str, other: str) -> bool:
        return bool(families_of(self.placements[one]) & families_of(self.placements[other]) & self.routed)

    def can_dial(self, dialler: str, acceptor: str) -> bool:
        if any(node not in self.cell.hosts + self.live_relays for node in (dialler, acceptor)):
            return False
        return self.share_lan(dialler, acceptor) or (
            self.share_family(dialler, acceptor) and self.placements[acceptor] in ACCEPTS_DIALS)

    def reaches_named_peer(self, node: str) -> bool:
        return any(self.can_dial(node, relay) for relay in self.live_relays)

    def can_relay(self, one: str, other: str) -> bool:
        return any(self.can_dial(one, relay) and self.can_dial(other, relay) for relay in self.live_relays)

    def can_punch(self, one: str, other: str) -> bool:
        """A symmetric NAT's port is unpredictable, so the other side must accept packets from any port."""
        pair = {self.placements[one], self.placements[other]}
        return self.share_family(one, other) and ("symmetric" not in pair or bool(pair & {"one-to-one", *ACCEPTS_DIALS}))

    def between(self, one: str, other: str) -> Verdict:
        """For two hosts' nodes that run from the start of the cell."""
        if not (self.before.reaches_named_peer(one) and self.before.reaches_named_peer(other)):
            return Verdict.NO_PATH
        if self.can_dial(one, other) or self.can_dial(other, one) or self.can_relay(one, other):
            return Verdict.PATH
        if self.can_punch(one, other):      # the hole was punched while the relay was alive
            return Verdict.PATH
        return Verdict.NO_PATH

    def for_command(self, host: str, server: str) -> Verdict:
        """For a new process, which knows only the addresses of the relays."""
        if self.reaches_named_peer(host) and (self.can_dial(host, server) or self.can_relay(host, server)):
            return Verdict.PATH if self.before.reaches_named_peer(server) or server in self.live_relays else Verdict.NO_PATH
        return Verdict.NO_PATH

    def for_replica(self, host: str) -> Verdict:
        """For writes at one of three replicas, which bootstrap only when all three have met."""
        hosts = self.cell.hosts
        if not all(map(self.before.reaches_named_peer, hosts)):
            return Verdict.NO_PATH
        links = [pair for pair in itertools.combinations(hosts, 2) if self.between(*pair) is Verdict.PATH]
        own_links = sum(host in pair for pair in links)
        if own_links == 0:
            return Verdict.NO_PATH
        # At either end of a chain of three, the outcome depends on whether the other end is the leader.
        return Verdict.EITHER if len(links) == 2 and own_links == 1 else Verdict.PATH

    def for_lock(self, host: str) -> Verdict:
        """The relays are the lock servers, and a client needs a quorum of them."""
        reached = sum(self.for_command(host, relay) is Verdict.PATH for relay in self.live_relays)
        return Verdict.PATH if 2 * reached > len(self.cell.relays) else Verdict.NO_PATH

    def needs_relay_on_demand(self) -> bool:
        """Whether some node can be reached only through a relay that it does not list."""
        unlisted = [node for node in self.cell.hosts + self.live_relays if self.placements[node] in ["lan", *ACCEPTS_DIALS]]
        return any(not self.can_dial(dialler, node) and self.can_relay(dialler, node)
                   for dialler in self.cell.hosts for node in unlisted if dialler != node)


def may_be_old(cell: Cell, node: str) -> bool:
    """Whether the cell must still pass if `node` runs the previous version.

    A redial needs one upgraded end, a smaller MTU an upgraded sender, and relaying on demand an upgraded dialler and relay.
    """
    only_receives = cell.workload == "stream" and node == "b" and len(cell.hosts) == 3
    only_writes = cell.workload == "map" and node == "b" and len(cell.hosts) == 2
    runs_only_commands = only_writes or (cell.workload == "lock" and node in cell.hosts)
    if runs_only_commands or (cell.event in MTU_EVENTS and not only_receives):
        return False
    if any(placement != "public" for placement in cell.relay_placements):
        return False
    return not any(Oracle(cell, after_event).needs_relay_on_demand() for after_event in (False, True))
