"""The figures of a run, and the rule for what counts as worse."""

import statistics
from typing import NamedTuple


class Figures(NamedTuple):
    longest_wait: float
    errors: float
    disconnects: float
    lost_sessions: float
    peak_mebibytes: float


TITLES = ("longest wait, s", "errors", "disconnects", "lost sessions", "peak MiB")
DECIMALS = (2, 0, 0, 0, 0)
# A figure is worse if its median exceeds the earlier release's highest round by this factor, plus the slack.
FACTORS = Figures(longest_wait=1.25, errors=1.25, disconnects=1, lost_sessions=1, peak_mebibytes=1.25)
SLACK = Figures(longest_wait=0.25, errors=1, disconnects=0, lost_sessions=0, peak_mebibytes=0)


def typical(rounds: list[Figures]) -> Figures:
    """The medians, except that a lost session counts in any round."""
    medians = Figures(*map(statistics.median_high, zip(*rounds, strict=True)))
    return medians._replace(lost_sessions=max(each.lost_sessions for each in rounds))


def worse(earlier: list[Figures], current: list[Figures]) -> list[str]:
    """The titles of the figures that got worse."""
    columns = zip(TITLES, zip(*earlier, strict=True), typical(current), FACTORS, SLACK, strict=True)
    return [title for title, before, now, factor, slack in columns if now > max(before) * factor + slack]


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
    return [f"{value:.{decimals}f}" for value, decimals in zip(typical(finished(rounds)), DECIMALS, strict=True)]


def table(comparisons: list[Comparison]) -> str:
    head = ["scenario", *TITLES, "finding"]
    return "\n".join(f"| {' | '.join(row)} |" for row in (head, ["---"] * len(head), *map(Comparison.row, comparisons)))
