"""One server's standalone process or ensemble, and the load of a site's groups on it."""

import contextlib
import json
import re
import statistics
import subprocess
import time
from collections.abc import Sequence
from typing import Any, NamedTuple

import harness
from harness import bulk, options, rawclient

from ..bench import Bench
from ..sections import tls
from ..servers import Failed
from . import network
from .draw import Group, Site

Figures = dict[str, Any]

# Apache keeps its last 500 transactions, however large.
HEAP = "3g"
# Every path that a site can take: small and large, lone and pipelined.
WARM_UP = (Group(8, 100, 50, 1, 0, 0), Group(2, 1000, 50, 50, 0, 0), Group(1, 200_000, 50, 1, 5, 0))
WARM_UP_SECONDS, JAVA_WARM_UP_SECONDS = 0.5, 10


class Shape(NamedTuple):
    """What a site needs new servers for. Apache has no memory limit, and stays warm through all of them."""

    members: int
    has_tls: bool
    limit_mib: int

    @classmethod
    def of(cls, site: Site, command: str) -> "Shape":
        return cls(site.members, site.has_tls, 0 if harness.is_apache(command) else site.limit_mib)


class Deployment(contextlib.ExitStack):
    def __init__(self, bench: Bench, name: str, shape: Shape) -> None:
        super().__init__()
        self.bench, self.name, self.shape = bench, name, shape

    def start(self) -> None:
        bench, shape = self.bench, self.shape
        command = (tls.commands(bench) if shape.has_tls else bench.servers)[self.name]
        folder = self.enter_context(bench.folder("sites"))
        self.ensemble = self.enter_context(
            bench.ensemble(self.name, command, shape.members, folder, start=False, heap=HEAP)
        )

        # A crowd connects before the clock starts, and should not have to try twice.
        settings = [*bench.options.set, "clientPortAddress=0.0.0.0", "clientPortListenBacklog=1024"]
        settings += ["maxSessionTimeout=40000", *([f"memoryLimit={shape.limit_mib << 20}"] * bool(shape.limit_mib))]
        members = self.ensemble.members
        ports = bench.ports.take(len(members)) if shape.has_tls else [member.port for member in members]
        self.ensemble.configure(settings, [secure_settings(port) if shape.has_tls else [] for port in ports])
        self.ensemble.start()
        bench.note_version(self.ensemble)

        # The leader comes last, so that a small group has the same roles on every server.
        self.ports = [port for _, port in sorted(zip((each.is_leader() for each in members), ports, strict=True))]
        seconds = JAVA_WARM_UP_SECONDS if harness.is_apache(command) else WARM_UP_SECONDS
        self.load(WARM_UP, bench.pick(seconds, WARM_UP_SECONDS), seed=0)

    def load(self, groups: Sequence[Group], seconds: float, seed: int) -> Figures:
        """Runs a process for each group. They begin and end together."""
        with contextlib.ExitStack() as stack:
            processes = []
            for index, group in enumerate(groups):
                processes.append(stack.enter_context(self.connect(group, index, seconds, seed)))
                stack.callback(processes[-1].kill)
            await_all(processes)

            limited, cpu_seconds, began = self.limited_sockets(), self.cpu_seconds(processes), time.monotonic()
            release_all(processes)
            await_all(processes)
            cores = (self.cpu_seconds(processes) - cpu_seconds) / (time.monotonic() - began)

            outputs = [process.communicate("\n")[0] for process in processes]
        return {
            "groups": [summarize(json.loads(output)) for output in outputs],
            "cores": round(cores, 2),
            "limited_sockets": self.limited_sockets() - limited,
        }

    def connect(self, group: Group, index: int, seconds: float, seed: int) -> subprocess.Popen[str]:
        path, value = f"/group-{index}", bytes(group.value_bytes)
        client = self.ensemble.members[0].client()
        client.call(rawclient.CREATE, rawclient.create_record(path, b"", 0, rawclient.ANYONE))
        if error := client.call(rawclient.SET_DATA, rawclient.set_record(path, value)).error:
            raise Failed(f"{self.name} refused a value of {len(value)} bytes with error {error}")
        client.close_session()

        targets = ",".join(f"{network.address(group.trip_ms)}:{port}" for port in self.ports)
        words = [targets, path, group.clients, group.value_bytes, group.write_percent, group.depth, group.pause_ms]
        words += [seconds, 4 * seed + index, "tls" if self.shape.has_tls else "plain"]
        command = [self.bench.tools.path("groupload"), *map(str, words)]
        return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def cpu_seconds(self, generators: Sequence[subprocess.Popen[str]]) -> float:
        processes = [*generators, *(member.process for member in self.ensemble.members)]
        return sum(bulk.cpu_seconds(process.pid) for process in processes)

    def limited_sockets(self) -> int:
        """0 for a server without that metric."""
        text = "".join(member.words("mntr") for member in self.ensemble.members)
        return sum(map(int, re.findall(r"zk_memory_limited_sockets_total\t(\d+)", text)))


def secure_settings(port: int) -> list[str]:
    """Handshakes are not timed, so they are as cheap as can be."""
    return [
        f"secureClientPort={port}",
        f"ssl.keyStore.location={options.KEYS}/server-ec.pem",
        f"ssl.trustStore.location={options.KEYS}/ca.pem",
        "ssl.clientAuth=none",
        harness.NETTY_FACTORY,
    ]


def await_all(processes: Sequence[subprocess.Popen[str]]) -> None:
    if not all(process.stdout and process.stdout.readline() for process in processes):
        raise Failed("the load generator ended early")


def release_all(processes: Sequence[subprocess.Popen[str]]) -> None:
    for process in processes:
        print(file=process.stdin, flush=True)


def summarize(group: Figures) -> Figures:
    """Times are in milliseconds, and None if no request was answered."""
    first, later = group.pop("first_us"), sorted(group.pop("later_us"))
    return group | {
        "requests": len(later),
        "first_ms": statistics.median(first) / 1000 if first else None,
        "median_ms": statistics.median(later) / 1000 if later else None,
        "p99_ms": later[len(later) * 99 // 100] / 1000 if later else None,
    }
