"""What a site is, and how a seed gives one."""

import math
import random
from typing import NamedTuple

MAXIMUM_CLIENTS = 1000
MAXIMUM_VALUE_BYTES = 1_000_000
MAXIMUM_DEPTH = 200
MAXIMUM_BURST_BYTES = 10_000_000
MAXIMUM_PAUSE_MILLISECONDS = 5000
MAXIMUM_TRIP_MILLISECONDS = 80

# About what Apache and the load generator take together, in microseconds of CPU.
READ_MICROSECONDS, WRITE_MICROSECONDS, PIPELINED_SHARE = 150, 300, 0.2
READ_KILOBYTE_MICROSECONDS, WRITE_KILOBYTE_MICROSECONDS, TLS_KILOBYTE_MICROSECONDS = 3, 10, 4
# The aim is to leave half of two cores idle. It is an estimate, so the page shows what was used.
MAXIMUM_CORES = 0.7


class Group(NamedTuple):
    """Clients that each send `depth` requests at once, and pause after the replies for half of the pause or more."""

    clients: int
    value_bytes: int
    write_percent: int
    depth: int
    pause_ms: int
    trip_ms: int

    def cores(self, members: int, has_tls: bool) -> float:
        writes, reads = self.write_percent / 100 * members, 1 - self.write_percent / 100
        fixed = (reads * READ_MICROSECONDS + writes * WRITE_MICROSECONDS) * (1 + PIPELINED_SHARE * (self.depth - 1))
        kilobyte = reads * READ_KILOBYTE_MICROSECONDS + writes * WRITE_KILOBYTE_MICROSECONDS
        kilobyte += has_tls * TLS_KILOBYTE_MICROSECONDS

        burst_microseconds = fixed + kilobyte * self.depth * self.value_bytes / 1000
        return self.clients * burst_microseconds / (750 * self.pause_ms + 1000 * self.trip_ms)

    def __str__(self) -> str:
        return (
            f"{self.clients:,} × {self.value_bytes:,} B, {self.write_percent}% writes, depth {self.depth}, "
            f"pause {self.pause_ms:,} ms, trip {self.trip_ms} ms"
        )


class Site(NamedTuple):
    seed: int
    members: int
    has_tls: bool
    # 0 for none.
    limit_mib: int
    receive_buffer_mib: int
    mtu: int
    groups: tuple[Group, ...]

    def __str__(self) -> str:
        return (
            f"{'three members' if self.members > 1 else 'standalone'}, {'TLS' if self.has_tls else 'plain'}, "
            f"{f'{self.limit_mib:,} MiB' if self.limit_mib else 'no limit'}, tcp_rmem {self.receive_buffer_mib} MiB, "
            f"MTU {self.mtu:,}"
        )


def draw(seed: int) -> Site:
    source = random.Random(seed)
    members, has_tls, count = source.choice((1, 3)), source.choice((False, True)), source.choice((2, 3))
    limit, receive_buffer = source.choice((256, 1024, 0)), source.choice((6, 32))
    mtu = source.choice((1500, 9001, 65536))
    groups = tuple(draw_group(source, members, has_tls, MAXIMUM_CORES / count) for _ in range(count))
    return Site(seed, members, has_tls, limit, receive_buffer, mtu, groups)


def draw_group(source: random.Random, members: int, has_tls: bool, cores: float) -> Group:
    """The size is drawn once and the rest until it fits, or few groups would have large values."""

    def scale(least: int, most: int) -> int:
        return round(math.exp(source.uniform(math.log(least), math.log(most))))

    value_bytes = scale(100, MAXIMUM_VALUE_BYTES)
    while True:
        group = Group(
            clients=scale(1, MAXIMUM_CLIENTS),
            value_bytes=value_bytes,
            write_percent=source.choice((0, 10, 30, 70, 100, 100)),
            depth=source.choice((1, scale(1, min(MAXIMUM_DEPTH, MAXIMUM_BURST_BYTES // value_bytes)))),
            pause_ms=source.choice((scale(10, 1000), source.randint(1000, MAXIMUM_PAUSE_MILLISECONDS))),
            trip_ms=source.choice((0, scale(1, MAXIMUM_TRIP_MILLISECONDS))),
        )
        if group.cores(members, has_tls) <= cores:
            return group
