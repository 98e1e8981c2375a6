"""Memory and start time with ten million nodes: one round, one server at a time."""

from __future__ import annotations

import re
import signal
from typing import TYPE_CHECKING, Any

from ..servers import Failed, Member
from .memory import settled
from .storage import Stored, fill

if TYPE_CHECKING:
    from ..bench import Bench

STEPS, NODES_PER_STEP = 10, 1_000_000
HEAP = "8g"


def is_out_of_memory(member: Member) -> bool:
    """Java logs it; the kernel's OOM killer sends SIGKILL."""
    is_killed = member.process is not None and member.process.poll() == -signal.SIGKILL
    return is_killed or "OutOfMemoryError" in member.log_text()


def restart(server: Stored, nodes: int) -> float:
    """The seconds to the first answer after a crash, with every transaction replayed from the log."""
    server.ensemble.kill()
    seconds: float = server.start()
    count = re.search(r"Node count: (\d+)", server.member.words("srvr"))
    if not count or int(count[1]) < nodes:
        raise Failed(f"{server.name} did not report its {nodes} nodes after a restart")
    return round(seconds, 2)


def measure_one(bench: Bench, server: Stored, step: int) -> dict[str, Any]:
    server.start()
    bench.note_version(server.ensemble)
    row = {"empty_mb": settled(server.ensemble), "held": 0}
    try:
        for _ in range(STEPS):
            fill(bench, server.ensemble, step)
            row["held"] += step
            bench.say(f"ten-million: {server.name} has {row['held']:,} nodes")
    except Failed as error:
        return row | ({"out_of_memory": True} if is_out_of_memory(server.member) else {"failed": str(error)})
    row["rss_mb"] = settled(server.ensemble)
    try:
        return row | {"start_seconds": restart(server, row["held"])}
    except Failed as error:
        return row | {"failed": str(error)}


def measure(bench: Bench, _topology: str) -> dict[str, Any]:
    """A row for each server. Running out of memory is a result, not a failed run."""
    step = bench.pick(NODES_PER_STEP, 2_000)
    rows = {}
    for name in bench.servers:
        with bench.folder("ten-million") as folder:
            server = Stored(bench, name, folder, HEAP)
            with server.ensemble:
                rows[name] = measure_one(bench, server, step)
    return {"nodes": STEPS * step, "heap": HEAP, "servers": rows}
