"""Applies a cell's event or control."""
import os
import signal
import subprocess
import time

from matrix.cells import MTU_EVENTS
from matrix.delay import DelayLine
from matrix.internet import ROUTER, ip, nft
from matrix.nodes import Nodes

STOP_SECONDS = 20
CONTROL_SECONDS = 12
BUSY_PROCESSES = 16
BUFFERBLOAT_SECONDS = 1.3
LOSSY_ROUND_TRIP_SECONDS = 0.6
LOSS = 0.03     # in each direction


def drop_in_router(match: str) -> None:
    nft(ROUTER, f"table inet fault {{ chain forward {{ type filter hook forward priority 0; {match} drop; }}; }}")


def lower_mtu(sites: list[int], mtu: int) -> None:
    """The router answers larger packets with ICMP."""
    ip(ROUTER, *(f"route add {half} dev site{site} mtu lock {mtu}"
                 for site in sites for half in (f"198.18.{site}.0/25", f"2001:db8:{site}::/65")))


def power_off(nodes: Nodes, relay: str) -> None:
    ip(relay, "link set eth0 down")
    nodes.daemons.pop(f"{relay}-relay").kill()


def load_cpu() -> None:
    """The busy processes inherit the one core to which `prepare` has confined the cell."""
    busy = [subprocess.Popen(["sh", "-c", "while :; do :; done"]) for _ in range(BUSY_PROCESSES)]
    time.sleep(CONTROL_SECONDS)
    for process in busy:
        process.kill()
        process.wait()


def prepare(nodes: Nodes) -> None:
    """Call before the first node starts."""
    if nodes.cell.event == "cpu-load":
        os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    elif nodes.cell.event == "lossy":
        DelayLine(nodes.internet.sites, LOSSY_ROUND_TRIP_SECONDS / 2, LOSS)


def apply(nodes: Nodes) -> None:
    """An event is permanent, and the call returns at once. For a control, it returns when the disturbance is over."""
    internet, event, target = nodes.internet, nodes.cell.event, nodes.cell.target
    if event == "host-address":
        internet.renumber(internet.hosts[target])
    elif event == "nat-address":
        internet.renumber(internet.nats[target])
    elif event.startswith("mtu"):
        lower_mtu(internet.sites, MTU_EVENTS[event])
    elif event.startswith("black-hole"):
        drop_in_router(f"meta length > {MTU_EVENTS[event]}")
    elif event in ("ipv4-dies", "ipv6-dies"):
        drop_in_router(f"meta nfproto {event.removesuffix('-dies')}")
    elif event == "relay-dies":
        power_off(nodes, target)
    elif event == "cpu-load":
        load_cpu()
    elif event == "sigstop":
        nodes.send_signal(target, signal.SIGSTOP)
        time.sleep(STOP_SECONDS)
        nodes.send_signal(target, signal.SIGCONT)
    elif event == "bufferbloat":
        line = DelayLine([internet.hosts[target].site], BUFFERBLOAT_SECONDS)
        time.sleep(CONTROL_SECONDS)
        line.seconds = 0
    elif event == "lossy":
        time.sleep(2 * CONTROL_SECONDS)
