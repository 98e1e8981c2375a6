"""The figures of a run, and the rule for what counts as worse."""

import statistics
from collections.abc import Callable, Sequence
from typing import NamedTuple


class Figures(NamedTuple):
    longest_wait: float
    errors: float
    disconnects: float
    lost_sessions: float
    peak_mebibytes: float
    refused_sessions: float
    cpu_seconds: float
    requests_per_second: float


class Column(NamedTuple):
    """A figure is worse if it is beyond the earlier release's worst round by the factor, plus the slack."""

    title: str
    decimals: int = 0
    factor: float = 1
    slack: float = 0
    is_more_better: bool = False
    # Reduces the rounds to one figure.
    typical: Callable[[Sequence[float]], float] = statistics.median_high

    def is_worse(self, earlier: Sequence[float], current: Sequence[float]) -> bool:
        if self.is_more_better:
            return self.typical(current) * self.factor + self.slack < min(earlier)
        return self.typical(current) > max(earlier) * self.factor + self.slack


# In the order of `Figures`.
COLUMNS = (
    Column("longest wait, s", decimals=2, factor=1.25, slack=0.25),
    Column("errors", factor=1.25, slack=1),
    Column("disconnects"),
    Column("lost sessions", typical=max),
    Column("peak MiB", factor=1.25),
    Column("refused sessions"),
    Column("CPU, s", decimals=1, factor=1.25, slack=0.25),
    Column("requests/s", factor=1.25, is_more_better=True, typical=statistics.median_low),
)
TITLES = tuple(column.title for column in COLUMNS)


def worse(earlier: list[Figures], current: list[Figures]) -> list[str]:
    """The titles of the figures that got worse."""
    columns = zip(COLUMNS, zip(*earlier, strict=True), zip(*current, strict=True), strict=True)
    return [column.title for column, before, now in columns if column.is_worse(before, now)]


class Comparison(NamedTuple):
    """The rounds of one scenario. None is a round that failed or was skipped."""

    scenario: str
    earlier: list[Figures | None]
    current: list[Figures | None]

    def finding(self) -> str:
        """Empty if all rounds finished, and nothing got worse."""
        if None in self.current:
            return "this build did not finish"
        if None in self.earlier:
            return "the earlier release did not finish"
        titles = worse(finished(self.earlier), finished(self.current))
        return f"worse: {'; '.join(titles)}" if titles else ""

    def row(self) -> list[str]:
        pairs = zip(cells(self.earlier), cells(self.current), strict=True)
        return [self.scenario, *(" → ".join(pair) for pair in pairs), self.finding()]


def finished(rounds: list[Figures | None]) -> list[Figures]:
    return [each for each in rounds if each]


def cells(rounds: list[Figures | None]) -> list[str]:
    if None in rounds:
        return ["-"] * len(TITLES)
    columns = zip(COLUMNS, zip(*finished(rounds), strict=True), strict=True)
    return [f"{column.typical(values):.{column.decimals}f}" for column, values in columns]


def table(comparisons: list[Comparison]) -> str:
    head = ["scenario", *TITLES, "finding"]
    return "\n".join(f"| {' | '.join(row)} |" for row in (head, ["---"] * len(head), *map(Comparison.row, comparisons)))
