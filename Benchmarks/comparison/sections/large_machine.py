"""The workloads and floods of one server, with the threads that it starts on a large machine."""

from typing import Any

from . import headline, neighbours, workloads
from .storage import HEAP

UNIT = "large-machine"
PROCESSORS = 16


def measure(bench: Any, topology: str) -> dict[str, Any]:
    bench = headline.lengthened(bench)
    bench.warm_up_seconds = bench.seconds
    bench.processors = bench.processors or PROCESSORS
    return {
        "method": {"rounds": bench.rounds, "seconds": bench.seconds, "processors": bench.processors},
        "workloads": bench.compare(topology, workloads.cases(), "workloads, large machine", heap=HEAP),
        "floods": neighbours.measure_floods(bench, topology, neighbours.FLOODS),
    }
