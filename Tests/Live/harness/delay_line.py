"""A network device that returns each packet to the kernel after a delay. It needs only TUN, and no netem."""

import collections
import fcntl
import os
import pathlib
import select
import struct
import subprocess
import threading
import time

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000
MAXIMUM_PACKET_BYTES = 1 << 16
POLL_SECONDS = 0.05


class DelayLine:
    """Use it in a private network. At the end of its block, the packets under way arrive at once."""

    def __init__(self, seconds):
        self.seconds = seconds
        self.packet_count = 0
        self.under_way = collections.deque()
        self.is_open = True
        self.thread = threading.Thread(target=self.carry, daemon=True)

    def __enter__(self):
        self.device = os.open("/dev/net/tun", os.O_RDWR)
        answer = fcntl.ioctl(self.device, TUNSETIFF, struct.pack("16sH22x", b"delay%d", IFF_TUN | IFF_NO_PI))
        self.name = answer[:16].rstrip(b"\0").decode()
        # Packets return on another device than their source address has, which may be this machine's own.
        settings = pathlib.Path("/proc/sys/net/ipv4/conf")
        (settings / self.name / "accept_local").write_text("1")
        for file in settings.glob("*/rp_filter"):
            file.write_text("0")
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.is_open = False
        self.thread.join()
        for _, packet in self.under_way:
            os.write(self.device, self.returned(packet))
        os.close(self.device)

    def returned(self, packet):
        return packet

    def carry(self):
        while self.is_open:
            wait = self.under_way[0][0] - time.monotonic() if self.under_way else POLL_SECONDS
            if wait <= 0:
                os.write(self.device, self.returned(self.under_way.popleft()[1]))
            elif select.select([self.device], [], [], min(wait, POLL_SECONDS))[0]:
                self.under_way.append((time.monotonic() + self.seconds, os.read(self.device, MAXIMUM_PACKET_BYTES)))
                self.packet_count += 1


class Mirror(DelayLine):
    """Gives this machine a second address, at a round trip of twice the delay."""

    address = "198.18.0.2"

    def __enter__(self):
        super().__enter__()
        for words in (f"address add 198.18.0.1/24 dev {self.name}", f"link set {self.name} addrgenmode none",
                      f"link set {self.name} txqueuelen 30000 up"):
            subprocess.run(["ip", *words.split()], check=True)
        return self

    def returned(self, packet):
        """Swapping the addresses keeps the checksums valid."""
        return packet[:12] + packet[16:20] + packet[12:16] + packet[20:]
