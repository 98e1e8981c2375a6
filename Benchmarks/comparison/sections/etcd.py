"""Aviary beside etcd, on the operations that both have."""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import pathlib
import shutil
import subprocess
from typing import TYPE_CHECKING, Any

import harness

from ..load import SIZES, Tools, by_turns, zkload
from ..servers import LONGEST_START_SECONDS, Failed, Ports

if TYPE_CHECKING:
    from ..bench import Bench

# zkload and etcdload take the same options.
CASES = {f"{workload}{suffix}": ["-w", workload, *words]
         for suffix, words in (("", ["-c", "16", "-d", "32"]), ("-latency", ["-c", "1", "-d", "1"]))
         for workload in ("get", "sync-get", "set")}


def fetch(port: int, path: str) -> str:
    """The body of an HTTP reply, or nothing if the member does not answer."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=5)) as connection:
        try:
            connection.request("GET", path)
            return connection.getresponse().read().decode()
        except (OSError, http.client.HTTPException):
            return ""


class Cluster:
    """`size` etcd members with default settings."""

    name = "etcd"

    def __init__(self, program: str, size: int, folder: pathlib.Path, ports: Ports) -> None:
        self.program, self.folder = program, folder
        self.ports: list[int] = ports.take(size)
        self.peers = {f"etcd-{port}": f"http://127.0.0.1:{port}" for port in ports.take(size)}
        self.log = folder / "etcd.log"
        self.processes: list[subprocess.Popen[bytes]] = []

    def start(self) -> None:
        cluster = ",".join(f"{name}={url}" for name, url in self.peers.items())
        environment = {key: value for key, value in os.environ.items() if not key.startswith("ETCD_")}
        for port, (name, peer_url) in zip(self.ports, self.peers.items(), strict=True):
            url = f"http://127.0.0.1:{port}"
            command = [self.program, "--name", name, "--data-dir", str(self.folder / name),
                       "--listen-client-urls", url, "--advertise-client-urls", url, "--listen-peer-urls", peer_url,
                       "--initial-advertise-peer-urls", peer_url, "--initial-cluster", cluster]
            with self.log.open("ab") as log:
                self.processes.append(subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                                       env=environment, start_new_session=True))
        try:
            harness.wait_until(self.is_healthy, LONGEST_START_SECONDS, "etcd's health check")
        except harness.TooLong as error:
            raise Failed(str(error)) from error

    def is_healthy(self) -> bool:
        if any(process.poll() is not None for process in self.processes):
            raise Failed("etcd exited: " + "\n".join(self.log.read_text(errors="replace").splitlines()[-5:]))
        return all('"health":"true"' in fetch(port, "/health") for port in self.ports)

    @property
    def target(self) -> str:
        """Followers first, so that a single connection goes to one."""
        ports = sorted(self.ports, key=lambda port: "\netcd_server_is_leader 1" in fetch(port, "/metrics"))
        return ",".join(f"127.0.0.1:{port}" for port in ports)

    @property
    def pids(self) -> str:
        return ",".join(str(process.pid) for process in self.processes)

    def version(self) -> str | None:
        version: str | None = json.loads(fetch(self.ports[0], "/version") or "{}").get("etcdserver")
        return version

    def kill(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()


def load(tools: Tools, servers: Any, words: list[str], seconds: float) -> Any:
    return zkload(tools, servers, words, seconds, program="etcdload" if isinstance(servers, Cluster) else "zkload")


def measure(bench: Bench, topology: str) -> Any:
    """Rows by case and server, for the first of the servers and etcd."""
    program = shutil.which(bench.options.etcd)
    if not program:
        raise Failed(f"{bench.options.etcd} cannot be found; apt-get install etcd-server, or give --etcd")
    try:
        bench.tools.path("etcdload")
    except subprocess.CalledProcessError as error:
        raise Failed("etcdload.c does not compile; apt-get install libnghttp2-dev") from error
    name, command = next(iter(bench.servers.items()))
    with bench.folder("etcd") as folder, bench.ensemble(name, command, SIZES[topology], folder) as ensemble:
        ensemble.members.sort(key=lambda member: member.is_leader())
        cluster = Cluster(program, SIZES[topology], pathlib.Path(folder), bench.ports)
        try:
            cluster.start()
            bench.note_version(cluster)
            return by_turns(bench.tools, [ensemble, cluster], CASES, bench.rounds, bench.seconds, bench.progress,
                            f"etcd, {topology}", load)
        finally:
            cluster.kill()
