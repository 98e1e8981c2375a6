"""Sends servers pipelined requests of each kind, and checks that no process fails. For Scripts/sanitize."""

import subprocess
import sys
from typing import Any

import harness
from harness import ensembles

WORKLOADS = ("get", "children", "set", "create", "ephemeral", "multi", "mixed", "watch", "connect")


def is_served(hosts: str, workload: str) -> bool:
    command = [str(harness.BIN / "aviary"), "bench", hosts, "--workload", workload, "--seconds", "2", "--warm-up", "0"]
    return subprocess.run(command, stdin=subprocess.DEVNULL, check=False).returncode == 0


def survives(servers: list[Any]) -> bool:
    hosts = ",".join(server.hosts for server in servers)
    is_well = all(is_served(hosts, workload) for workload in WORKLOADS)
    for server in servers:
        if (status := server.terminate()) != 0:
            print(f"{server.hosts} exited with status {status}:\n{server.log.read_text()[-8000:]}")
            is_well = False
    return is_well


def main() -> None:
    # Frequent snapshots make the snapshot thread share the tree with the writers.
    settings = ("snapCount=5000",)
    ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3, settings=settings)
    # A standalone server commits on another thread than a member does.
    standalone = harness.Server(settings)
    try:
        is_well = survives(ensemble.start().members) and survives([standalone.start()])
    finally:
        ensemble.stop()
        standalone.stop()
    sys.exit(0 if is_well else 1)


if __name__ == "__main__":
    main()
