"""The dimensions of the matrix, and the names of its cells.

A name is WORKLOAD/HOSTS/RELAYS/EVENT[:NODE][/crowd][/old:NODE][/second:NODES], as in
`stream/cone,symmetric/public/nat-address:a`. The hosts are called a, b and c, and the relays r1, r2 and r3.
"""
from dataclasses import dataclass

WORKLOADS = ["stream", "map", "lock"]

HOST_PLACEMENTS = [
    "public",       # IPv4 and IPv6
    "firewall",     # IPv4 and IPv6, behind a stateful firewall
    "cone",         # behind a port-restricted cone NAT
    "symmetric",    # behind a NAT that picks a random port for each destination
    "one-to-one",   # behind a 1:1 NAT, without --advertise
    "lan",          # in the LAN of r1, which must be `home`
    "ipv4",
    "ipv6",
]
RELAY_PLACEMENTS = [
    "public",
    "floating",     # public, but named and advertised by the second of its IPv4 addresses
    "cloud",        # behind a 1:1 NAT, with --advertise
    "home",         # behind a cone NAT with a forwarded port, with --advertise
]
BEHIND_NAT = ["cone", "symmetric", "one-to-one", "lan", "cloud", "home"]

MTU_EVENTS = {"mtu-1400": 1400, "mtu-1280": 1280, "black-hole-1400": 1400, "black-hole-1280": 1280}
EVENTS = ["none", "host-address", "nat-address", *MTU_EVENTS, "ipv4-dies", "ipv6-dies", "relay-dies"]
CONTROLS = ["cpu-load", "sigstop", "bufferbloat", "lossy"]      # these leave every path intact
CROWDED_NODES = 30


@dataclass(frozen=True)
class Cell:
    workload: str
    host_placements: tuple[str, ...]
    relay_placements: tuple[str, ...]
    event: str
    target: str = ""                # the node that the event affects, if it affects only one
    is_crowded: bool = False
    old: str = ""                   # the node that runs the previous version
    second: tuple[str, ...] = ()    # the nodes that run the second build

    @property
    def hosts(self) -> list[str]:
        return list("abc"[:len(self.host_placements)])

    @property
    def relays(self) -> list[str]:
        return ["r1", "r2", "r3"][:len(self.relay_placements)]

    @property
    def placements(self) -> dict[str, str]:
        return dict(zip(self.relays + self.hosts, self.relay_placements + self.host_placements))

    @property
    def is_control(self) -> bool:
        return self.event in CONTROLS

    def possible_targets(self) -> list[str]:
        if self.event == "relay-dies":
            return self.relays
        if self.event == "nat-address":     # the address of a relay's NAT is in every node's -p
            return [host for host in self.hosts if self.placements[host] in ("cone", "symmetric", "one-to-one")]
        if self.event == "host-address":    # a 1:1 NAT maps one fixed private address
            return [host for host in self.hosts if self.placements[host] != "one-to-one"]
        return self.hosts if self.event in ("sigstop", "bufferbloat") else [""]

    def __str__(self) -> str:
        parts = [self.workload, ",".join(self.host_placements), ",".join(self.relay_placements),
                 self.event + (f":{self.target}" if self.target else "")]
        parts += ["crowd"] if self.is_crowded else []
        parts += [f"old:{self.old}"] if self.old else []
        parts += [f"second:{','.join(self.second)}"] if self.second else []
        return "/".join(parts)


def parse(name: str) -> Cell:
    """Raise ValueError if `name` is not the name of a cell."""
    if name.count("/") < 3:
        raise ValueError(f"{name}: expected WORKLOAD/HOSTS/RELAYS/EVENT")
    workload, hosts, relays, event, *rest = name.split("/")
    event, _, target = event.partition(":")
    extras = dict(part.partition(":")[::2] for part in rest)
    cell = Cell(workload, tuple(hosts.split(",")), tuple(relays.split(",")), event, target, "crowd" in extras,
                extras.get("old", ""), tuple(extras["second"].split(",")) if "second" in extras else ())
    for words, allowed in [([workload], WORKLOADS), (cell.host_placements, HOST_PLACEMENTS),
                           (cell.relay_placements, RELAY_PLACEMENTS), ([event], EVENTS + CONTROLS),
                           (extras, ["crowd", "old", "second"]), (cell.second, list(cell.placements)),
                           ([cell.old], ["", *cell.placements]), ([target], cell.possible_targets())]:
        for word in words:
            if word not in allowed:
                raise ValueError(f"{name}: '{word}' is not one of {allowed}")
    if len(cell.host_placements) not in (2, 3) or len(cell.relay_placements) not in (1, 3):
        raise ValueError(f"{name}: a cell has two or three hosts, and one or three relays")
    if "lan" in cell.host_placements and cell.relay_placements[0] != "home":
        raise ValueError(f"{name}: with a host in `lan`, the first relay must be `home`")
    return cell
