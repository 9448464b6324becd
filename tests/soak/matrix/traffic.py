"""Records the destination of every packet at the router and at each NAT, and finds those that belong to no node."""
import json
import socket
import subprocess
from collections.abc import Iterator

from matrix.internet import ROUTER, Internet, enter, nft
from matrix.oracle import Oracle

MDNS_PORT = 5353
RULES = """table inet traffic {
    set ipv4 { type ipv4_addr . inet_proto . inet_service; flags dynamic; }
    set ipv6 { type ipv6_addr . inet_proto . inet_service; flags dynamic; }
    chain record {
        type filter hook prerouting priority -300;
        meta l4proto { 1, 58, 2 } accept comment "ICMP, ICMPv6, IGMP; a minimal system has no /etc/protocols"
        add @ipv4 { ip daddr . meta l4proto . th dport }
        add @ipv6 { ip6 daddr . meta l4proto . th dport }
    }
}"""


def routers(internet: Internet) -> list[str]:
    return [ROUTER] + [nat.namespace for nat in internet.nats.values()]


def start_recording(internet: Internet) -> None:
    for namespace in routers(internet):
        nft(namespace, RULES)


def destinations(namespace: str) -> Iterator[tuple[str, int, int]]:
    # -p prints protocols as numbers.
    listing = subprocess.check_output([*enter(namespace), "nft", "-j", "-p", "list", "table", "inet", "traffic"])
    for item in json.loads(listing)["nftables"]:
        for element in item.get("set", {}).get("elem", []):
            address, protocol, port = element["concat"]
            yield address, protocol, port


def violations(internet: Internet) -> list[str]:
    seen = {destination for namespace in routers(internet) for destination in destinations(namespace)}
    oracle = Oracle(internet.cell, False)
    if not seen and any(map(oracle.reaches_named_peer, internet.cell.hosts)):
        return ["no packet was recorded"]
    return [f"a packet went to {address} port {port} (protocol {protocol}), which is no node"
            for address, protocol, port in sorted(seen)
            if address not in internet.addresses or protocol != socket.IPPROTO_UDP or port < 1024 or port == MDNS_PORT]
