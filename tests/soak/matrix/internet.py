"""Builds a cell's hosts, NATs and firewalls as network namespaces. This process's namespace is the router between them.

Site N is 198.18.N.0/24 and 2001:db8:N::/64. If it has a NAT, the LAN behind the NAT is 192.168.N.0/24.
"""
import subprocess
from dataclasses import dataclass, field
from pathlib import Path

from matrix.cells import BEHIND_NAT, Cell
from matrix.oracle import families_of

ROUTER = ""             # the name of this process's namespace
CROWD = "crowd"         # the host of the idle nodes
RELAY_PORT = 6677
FIRST, FLOATING, RENUMBERED = 2, 3, 100     # last parts of addresses; RENUMBERED is added to the former one

SYSCTLS = "cd /proc/sys/net; echo 0 >ipv6/conf/default/accept_dad; echo 0 >ipv4/conf/all/rp_filter; " \
          "echo 0 >ipv4/conf/default/rp_filter"
FORWARDING = "; echo 1 >ipv4/ip_forward; echo 1 >ipv6/conf/all/forwarding"
FIREWALL = """table inet firewall {
    chain input { type filter hook input priority 0; iifname eth0 meta l4proto udp ct state new drop; }
    chain forward { type filter hook forward priority 0; ct status dnat accept; iifname eth0 ct state new drop; }
}
"""


def enter(namespace: str) -> list[str]:
    return ["nsenter", f"--net=/run/netns/{namespace}"] if namespace else []


def ip(namespace: str, *commands: str) -> None:
    subprocess.run([*enter(namespace), "ip", "-batch", "-"], input="\n".join(commands) + "\n", text=True, check=True)


def nft(namespace: str, rules: str) -> None:
    subprocess.run([*enter(namespace), "nft", "-f", "-"], input=rules + "\n", text=True, check=True)


@dataclass
class Interface:
    """The eth0 of a host or a NAT."""
    namespace: str
    site: int
    prefixes: list[str]     # an address without its last part; the gateway's last part is 1
    number: int = FIRST

    def addresses(self) -> list[str]:
        return [f"{prefix}{self.number}" for prefix in self.prefixes]

    def commands(self, verb: str) -> list[str]:
        lines = [f"addr {verb} {address}/{64 if ':' in address else 24} dev eth0" for address in self.addresses()]
        return lines + [f"route replace default via {prefix}1" for prefix in self.prefixes if verb == "add"]


@dataclass
class Internet:
    cell: Cell
    hosts: dict[str, Interface] = field(default_factory=dict)
    nats: dict[str, Interface] = field(default_factory=dict)    # by the name of the first host behind the NAT
    addresses: set[str] = field(default_factory=set)            # all that a host or a NAT has had
    sites: list[int] = field(default_factory=list)

    def build(self) -> None:
        subprocess.run(["sh", "-ec", SYSCTLS + FORWARDING], check=True)
        ip(ROUTER, "link set lo up", "route add blackhole 0.0.0.0/0", "route add blackhole ::/0")
        for name, placement in (self.cell.placements | ({CROWD: "public"} if self.cell.is_crowded else {})).items():
            if placement == "lan":
                self.hosts[name] = self.add_to_lan(name, self.nats["r1"])
            elif placement in BEHIND_NAT:
                self.nats[name] = self.add_nat(f"nat-{name}", placement)
                self.hosts[name] = self.add_to_lan(name, self.nats[name])
            else:
                self.hosts[name] = self.add_site(name, families_of(placement), SYSCTLS)
            if placement == "firewall":
                nft(name, FIREWALL)
            if placement == "floating":
                address = f"198.18.{self.hosts[name].site}.{FLOATING}"
                ip(name, f"addr add {address}/24 dev eth0")
                self.addresses.add(address)

    def add_namespace(self, name: str, sysctls: str) -> None:
        path = Path("/run/netns") / name
        path.parent.mkdir(exist_ok=True)
        path.touch()
        subprocess.run(["unshare", f"--net={path}", "sh", "-ec", sysctls], check=True)

    def bring_up(self, interface: Interface) -> Interface:
        # Without segmentation offload, the router sees packets of the size that they would have on a wire.
        ip(interface.namespace, "link set lo up", "link set eth0 gso_max_segs 1 up", *interface.commands("add"))
        self.addresses.update(interface.addresses())
        return interface

    def add_site(self, name: str, families: set[int], sysctls: str) -> Interface:
        site = len(self.sites) + 1
        prefixes = {4: f"198.18.{site}.", 6: f"2001:db8:{site}::"}
        self.sites.append(site)
        self.add_namespace(name, sysctls)
        ip(ROUTER, f"link add site{site} up type veth peer name eth0 netns {name}",
           f"addr add {prefixes[4]}1/24 dev site{site}", f"addr add {prefixes[6]}1/64 dev site{site}")
        return self.bring_up(Interface(name, site, [prefixes[family] for family in sorted(families)]))

    def add_nat(self, name: str, placement: str) -> Interface:
        nat = self.add_site(name, {4}, SYSCTLS + FORWARDING)
        # After a renumbering, packets for the old address arrive until the router's ARP entry expires. Translating one would
        # tie its flow to that address for good.
        inside = f"fib daddr type local dnat to 192.168.{nat.site}.{FIRST}"
        inbound = {"one-to-one": inside, "cloud": inside, "home": f"udp dport {RELAY_PORT} {inside}"}.get(placement, "accept")
        ports = "fully-random" if placement == "symmetric" else ""
        ip(name, "link add lan up type bridge", f"addr add 192.168.{nat.site}.1/24 dev lan")
        nft(name, FIREWALL + f"""table ip nat {{
            chain inbound {{ type nat hook prerouting priority -100; iifname eth0 {inbound}; }}
            chain outbound {{ type nat hook postrouting priority 100; oifname eth0 masquerade {ports}; }}
        }}""")
        return nat

    def add_to_lan(self, name: str, nat: Interface) -> Interface:
        number = FIRST + sum(host.site == nat.site for host in self.hosts.values())
        self.add_namespace(name, SYSCTLS)
        ip(nat.namespace, f"link add to-{name} up master lan type veth peer name eth0 netns {name}")
        return self.bring_up(Interface(name, nat.site, [f"192.168.{nat.site}."], number))

    def renumber(self, interface: Interface) -> None:
        removals = interface.commands("del")
        interface.number += RENUMBERED
        self.addresses.update(interface.addresses())
        ip(interface.namespace, *removals, *interface.commands("add"))

    def endpoints(self, relay: str, seen_from: str = "") -> list[str]:
        """Return the HOST:PORT values by which the host `seen_from` names a relay."""
        interface = self.hosts[relay]
        if self.cell.placements[relay] == "floating":
            addresses = [f"198.18.{interface.site}.{FLOATING}", interface.addresses()[1]]
        elif relay in self.nats and not (seen_from and self.hosts[seen_from].site == interface.site):
            addresses = self.nats[relay].addresses()
        else:
            addresses = interface.addresses()
        return [f"[{address}]:{RELAY_PORT}" if ":" in address else f"{address}:{RELAY_PORT}" for address in addresses]
