"""A quiet site: three members with many sessions that only ping, and a few lone writes."""

from __future__ import annotations

import contextlib
import subprocess
import time
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from ..load import complaint, in_turn, outcome
from ..servers import Ensemble, Failed
from . import headline
from .site import cpu_seconds

if TYPE_CHECKING:
    from ..bench import Bench

SESSIONS, QUICK_SESSIONS = 5_000, 100
PING_SECONDS = 10
WRITES_PER_SECOND = 100
SETTLE_SECONDS = 1.0
LONGEST_LOAD_SECONDS = 3600
# One writer at each member. The depth only keeps a slow sync from skipping the next write.
WRITERS = ["-w", "set", "-c", 3, "-d", 32, "-R", WRITES_PER_SECOND]
# A hundred writes a second would take minutes to warm up Java's compiler.
WARM_UP = ["-w", "set", "-c", 6, "-d", 1]


@contextlib.contextmanager
def running(bench: Bench, ensemble: Ensemble, words: list[Any]) -> Iterator[None]:
    """Keeps a load going, and fails if it had an error or could not keep its pace."""
    command = [bench.tools.path("zkload"), "-a", ensemble.target, "-y", "-u", 0, "-t", LONGEST_LOAD_SECONDS, *words]
    with subprocess.Popen([*map(str, command)], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as load:
        try:
            if load.stderr and (said := load.stderr.readline()) != "ready\n":
                raise Failed(f"{ensemble.name}: {said.strip()}")
            yield
        finally:
            load.terminate()
            output = load.communicate()
    row = outcome(subprocess.CompletedProcess(load.args, load.returncode, *output))
    if said := complaint(row) or (row.get("skipped") and f"{row['skipped']} requests were skipped"):
        raise Failed(f"{ensemble.name}: {said}")


def cost(bench: Bench, ensemble: Ensemble) -> dict[str, float]:
    time.sleep(bench.pick(SETTLE_SECONDS, 0))
    began, before = time.monotonic(), sum(map(cpu_seconds, ensemble.members))
    time.sleep(bench.seconds)
    used = sum(map(cpu_seconds, ensemble.members)) - before
    return {"cpu_ms_per_s": round(1000 * used / (time.monotonic() - began), 2)}


def one_round(bench: Bench, ensemble: Ensemble, sessions: int) -> dict[str, dict[str, float]]:
    with running(bench, ensemble, WRITERS):
        found = {"writes": cost(bench, ensemble)}
    with running(bench, ensemble, ["-w", "idle", "-c", sessions, "-R", sessions / PING_SECONDS]):
        found["pings"] = cost(bench, ensemble)
        with running(bench, ensemble, WRITERS):
            found["both"] = cost(bench, ensemble)
    return found


def floor(bench: Bench) -> Any:
    with bench.folder("floor") as folder:
        command = [bench.tools.path("durable-floor"), folder, str(WRITES_PER_SECOND), str(bench.seconds)]
        return outcome(subprocess.run(command, capture_output=True, text=True, check=False))


def measure(bench: Bench, _topology: str) -> dict[str, Any]:
    """The CPU time of all members in every round, by load and server."""
    bench = headline.with_four_loops(bench)
    sessions = bench.pick(SESSIONS, QUICK_SESSIONS)
    rows: dict[str, Any] = {load: {name: [] for name in bench.servers} for load in ("both", "pings", "writes")}
    with bench.folder("quiet-site") as folder, contextlib.ExitStack() as stack:
        up = [stack.enter_context(bench.ensemble(name, command, 3, folder)) for name, command in bench.servers.items()]
        for ensemble in up:
            with running(bench, ensemble, WARM_UP):
                time.sleep(bench.warm_up_seconds)
        for number in range(1, bench.rounds + 1):
            for ensemble in in_turn(up, number):
                for load, row in one_round(bench, ensemble, sessions).items():
                    rows[load][ensemble.name].append(row)
            rows["writes"].setdefault("floor", []).append(floor(bench))
            bench.say(f"quiet site: round {number} of {bench.rounds} done")
    return {"method": {"rounds": bench.rounds, "seconds": bench.seconds, "processors": bench.processors},
            "sessions": sessions, "writes_per_second": WRITES_PER_SECOND, "loads": rows}
