"""Measures rows on all builds, by turns."""

import contextlib
import http.client
import itertools
from collections.abc import Generator, Sequence
from typing import Any

from harness import rawclient

from ..bench import Bench
from ..load import in_turn
from ..servers import Failed
from .rig import TINY_SIZE, Build, Sample, Trial
from .rows import Row

ByBuild = dict[str, list[Sample]]


def measure(bench: Bench, rows: Sequence[Row], seed: int) -> dict[str, Any]:
    """The samples by row, size and build."""
    found: dict[str, Any] = {}
    with contextlib.ExitStack() as stack:
        builds = [Build(bench, name, stack.enter_context(bench.folder("features"))) for name in bench.servers]
        # The servers end before their folders are removed.
        stack.push(bench)

        # A row follows its baseline, since a shared machine's speed drifts within minutes.
        names = [row.name for row in rows]
        for row in sorted(rows, key=lambda row: names.index(row.baseline or row.name)):
            takers = [build for build in builds if row.has_counterpart or not build.is_apache]
            # The large size goes first, since it warms Java up sooner.
            samples = {size: compare(takers, row, size, seed, bench.few_rounds) for size in reversed(row.sizes)}
            if row.is_process:
                tiny = compare(takers, row, TINY_SIZE, seed, bench.few_rounds)
                samples = {size: without_fixed_cost(each, size, tiny) for size, each in samples.items()}
            found[row.name] = {str(size): samples[size] for size in row.sizes}
            bench.say(f"features: {row.name} done")
    return found


def without_fixed_cost(found: ByBuild, size: int, tiny: ByBuild) -> ByBuild:
    """Otherwise the start of Java would be most of Apache's time. A sample that is lost in its noise has no time."""

    def reduced(samples: list[Sample], starts: list[Sample]) -> list[Sample]:
        if failures := [each for each in samples + starts if "failed" in each]:
            return failures[:1]
        fixed = min(each["cpu_us_per_op"] for each in starts) * TINY_SIZE
        costs = [(each["cpu_us_per_op"] * size - fixed) / (size - TINY_SIZE) for each in samples]
        return [
            each | {"cpu_us_per_op": round(cost, 4) if cost > 0 else None, "fixed_us": round(fixed)}
            for each, cost in zip(samples, costs, strict=True)
        ]

    return {name: reduced(samples, tiny[name]) for name, samples in found.items()}


def compare(builds: Sequence[Build], row: Row, size: int, seed: int, rounds: int) -> ByBuild:
    sources = {build.name: attempt(build, row, size, seed, rounds) for build in builds}
    found: ByBuild = {name: [] for name in sources}
    # In one more round each trial cleans up, which fails if the row has left the server other than expected.
    for number in range(rounds + 1):
        for name in in_turn(list(sources), number):
            found[name] += itertools.islice(sources[name], 1)
    return found


def attempt(build: Build, row: Row, size: int, seed: int, rounds: int) -> Generator[Sample, None, None]:
    """The samples of one trial, the last of which says why if it failed."""
    try:
        with Trial(build, row.place, size, f"{seed} {row.name} {size}") as trial:
            yield from itertools.islice(row.samples(trial), rounds)
    except (Failed, OSError, rawclient.Refused, http.client.HTTPException) as error:
        # A failed trial often fails to clean up as well, and the first error is the cause.
        cause: BaseException = error
        while cause.__context__ and not cause.__cause__:
            cause = cause.__context__
        yield {"failed": str(cause) or type(cause).__name__}
