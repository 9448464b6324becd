"""Delays and drops packets in the router. It uses a TUN device, because many kernels lack netem."""
import fcntl
import os
import queue
import random
import struct
import threading
import time

from matrix.internet import ROUTER, ip

TUNSETIFF = 0x400454CA
IFF_TUN_NO_PI = 0x1001
PACKET_BYTES_MAX = 65536


class DelayLine:
    """Affects the packets that the given sites send, and keeps their order."""

    def __init__(self, sites: list[int], seconds: float, loss: float = 0) -> None:
        self.seconds = seconds
        self.loss = loss
        self.packets: queue.SimpleQueue[tuple[float, bytes]] = queue.SimpleQueue()
        self.device = os.open("/dev/net/tun", os.O_RDWR)
        fcntl.ioctl(self.device, TUNSETIFF, struct.pack("16sH22x", b"delay", IFF_TUN_NO_PI))
        for work in (self.receive, self.deliver):
            threading.Thread(target=work, daemon=True).start()
        ip(ROUTER, "link set delay txqueuelen 10000 up")
        for everything in ("0.0.0.0/0", "::/0"):
            ip(ROUTER, f"route add {everything} dev delay table 100",
               *(f"rule add from {everything} iif site{site} table 100" for site in sites))

    def receive(self) -> None:
        while packet := os.read(self.device, PACKET_BYTES_MAX):
            if random.random() >= self.loss:
                self.packets.put((time.monotonic() + self.seconds, packet))

    def deliver(self) -> None:
        while True:
            due, packet = self.packets.get()
            time.sleep(max(0, due - time.monotonic()))
            os.write(self.device, packet)
