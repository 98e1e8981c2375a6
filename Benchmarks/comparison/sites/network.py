"""A network namespace in which this machine has every round trip to itself."""

import contextlib
import pathlib
import subprocess
import unittest
from collections.abc import Iterator

from harness.private_network import private_network

from ..servers import Failed
from .draw import Site

DEVICE = "distant"
# A range that is reserved for benchmarks.
PREFIX = "198.18"


def address(trip_milliseconds: int) -> str:
    return f"{PREFIX}.{trip_milliseconds}.2" if trip_milliseconds else "127.0.0.1"


def ip(words: str) -> None:
    subprocess.run(["ip", *words.split()], check=True)


def set_tcp(name: str, value: str) -> None:
    pathlib.Path(f"/proc/sys/net/ipv4/tcp_{name}").write_text(value)


@contextlib.contextmanager
def distances(delay_program: str) -> Iterator[None]:
    """Processes that are started meanwhile are in the namespace too."""
    with contextlib.ExitStack() as stack:
        try:
            stack.enter_context(private_network())
        except unittest.SkipTest as reason:
            raise Failed(str(reason)) from None

        delay = stack.enter_context(
            subprocess.Popen([delay_program, DEVICE], stdout=subprocess.PIPE, start_new_session=True)
        )
        stack.callback(delay.kill)
        if not delay.stdout or not delay.stdout.readline():
            raise Failed("there is no TUN device")
        ip(f"address add {PREFIX}.0.1/16 dev {DEVICE}")
        ip(f"link set {DEVICE} up txqueuelen 30000")

        # The usual algorithm, and no server gains from what TCP has learnt with the one before.
        ip(f"route replace {PREFIX}.0.0/16 dev {DEVICE} congctl cubic")
        ip("route replace local 127.0.0.1 dev lo table local congctl cubic")
        set_tcp("no_metrics_save", "1")
        yield


def configure(site: Site) -> None:
    set_tcp("rmem", f"4096 131072 {site.receive_buffer_mib << 20}")
    ip(f"link set lo mtu {site.mtu}")
    # TUN's largest is a byte less than loopback's.
    ip(f"link set {DEVICE} mtu {min(site.mtu, 65535)}")
