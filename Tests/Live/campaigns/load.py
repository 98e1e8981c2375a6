"""Sends an ensemble pipelined requests of each kind, and checks that no process fails. For Scripts/sanitize."""

import subprocess
import sys

import harness
from harness import ensembles

WORKLOADS = ("get", "children", "set", "create", "ephemeral", "multi", "mixed", "watch", "connect")


def is_served(hosts: str, workload: str) -> bool:
    command = [str(harness.BIN / "aviary"), "bench", hosts, "--workload", workload, "--seconds", "2", "--warm-up", "0"]
    return subprocess.run(command, stdin=subprocess.DEVNULL, check=False).returncode == 0


def main() -> None:
    # Frequent snapshots make the snapshot thread share the tree with the writers.
    ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3, settings=("snapCount=5000",))
    try:
        ensemble.start()
        is_well = all(is_served(ensemble.hosts, workload) for workload in WORKLOADS)
        for member in ensemble.members:
            if (status := member.terminate()) != 0:
                print(f"member {member.identity} exited with status {status}:\n{member.log.read_text()[-8000:]}")
                is_well = False
    finally:
        ensemble.stop()
    sys.exit(0 if is_well else 1)


if __name__ == "__main__":
    main()
