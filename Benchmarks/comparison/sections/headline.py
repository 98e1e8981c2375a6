"""The figures of the summary, measured in one run, and for longer than the other sections.

The results are keyed by the unit that has the same workload, and have that unit's shape.
"""

import copy
from collections.abc import Callable
from typing import Any

from ..load import in_turn
from . import failover, memory, tls, workloads
from .storage import HEAP

MINIMUM_ROUNDS = 5
MINIMUM_SECONDS = 5.0
WARM_UP_SECONDS = 10.0
WORKLOADS = {"single": ("get", "get-1by1"), "ensemble": ("set", "set-1by1", "set-latency")}
NODES = 1_000_000
# Aviary starts its four client loops with this many processors or more.
FOUR_LOOP_PROCESSORS = 5


def lengthened(bench: Any) -> Any:
    """A copy of `bench` with at least the minimum rounds, whatever the options say, except for --quick."""
    longer = copy.copy(bench)
    if not bench.is_quick:
        longer.rounds = max(bench.rounds, MINIMUM_ROUNDS)
        longer.seconds = max(bench.seconds, MINIMUM_SECONDS)
        longer.warm_up_seconds = WARM_UP_SECONDS
    return longer


def with_four_loops(bench: Any) -> Any:
    """Like `lengthened`, but both servers start the threads of a larger machine."""
    longer = lengthened(bench)
    longer.processors = bench.processors or FOUR_LOOP_PROCESSORS
    return longer


def on_new_servers(bench: Any, label: str, size: int, one_round: Callable[[Any], Any], **more: str) -> dict[str, Any]:
    """The result of every round by server. Each round starts its own servers."""
    found: dict[str, Any] = {name: [] for name in bench.servers}
    for number in range(1, bench.rounds + 1):
        for name in in_turn(list(found), number):
            with bench.folder(label) as folder, bench.ensemble(name, bench.servers[name], size, folder, **more) as up:
                found[name].append(one_round(up))
        bench.say(f"{label}: round {number} of {bench.rounds} done")
    return found


def measure(bench: Any, _topology: str) -> dict[str, Any]:
    bench = lengthened(bench)
    found: dict[str, Any] = {"method": {"rounds": bench.rounds, "seconds": bench.seconds}}
    for topology, names in WORKLOADS.items():
        found[f"workloads-{topology}"] = bench.compare(topology, workloads.cases(names), f"workloads, {topology}")
    found["tls"] = {"cpu": tls.measure_cpu_on_new_servers(bench)}
    nodes = (bench.pick(NODES, 1_000),)
    found["memory"] = on_new_servers(
        bench, "memory", 1, lambda up: {"nodes": memory.with_nodes(bench, up, nodes)}, heap=HEAP)
    found["failover"] = {"kill": on_new_servers(bench, "failover", 3, lambda up: failover.one_round(up, "kill"))}
    return found


def measure_four_loops(bench: Any, topology: str) -> dict[str, Any]:
    return measure(with_four_loops(bench), topology)
