"""CPU steal: the time during which a hypervisor ran other guests although this one was runnable."""

from collections.abc import Callable
from typing import Any

from .machine import read

# Above this share of the busy time, tail latencies say more about the host than about the servers.
NOISY_SHARE = 0.05
MAXIMUM_ATTEMPTS = 6


class StealMeter:
    """Measures from its creation."""

    def __init__(self, path: str = "/proc/stat") -> None:
        self.path = path
        self.initial = self.ticks()

    def ticks(self) -> tuple[int, int]:
        """Stolen and busy ticks, where the busy ones include the stolen; zeros if the system does not tell."""
        fields = read(self.path).split()[1:9]
        if len(fields) < 8:
            return 0, 0
        user, nice, system, _idle, _iowait, irq, softirq, steal = map(int, fields)
        return steal, user + nice + system + irq + softirq + steal

    def share(self) -> float | None:
        """Of the busy time so far; None if it is unknown."""
        stolen, busy = (now - then for now, then in zip(self.ticks(), self.initial, strict=True))
        return round(stolen / busy, 3) if busy else None


def quietest(measure: Callable[[], dict[str, Any]], meter: Callable[[], StealMeter] = StealMeter) -> dict[str, Any]:
    """Repeats a noisy round, and keeps the row with the least steal, which it records. A failure is never repeated."""
    rows: list[dict[str, Any]] = []
    for _ in range(MAXIMUM_ATTEMPTS):
        steal = meter()
        row = measure() | {"steal": steal.share()}
        if "failed" in row or (row["steal"] or 0) <= NOISY_SHARE:
            return row
        rows.append(row)
    return min(rows, key=lambda row: row["steal"])


def note(share: float | None) -> str:
    """A sentence for the caption of a table."""
    if share is None:
        return ""
    text = f"CPU steal {100 * share:.1f} %"
    return f"**{text}: latencies and throughput are unreliable.**" if share > NOISY_SHARE else f"{text}."
