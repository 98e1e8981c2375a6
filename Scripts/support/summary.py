"""Prints the summary of a run of Scripts/test, and decides its exit status.

usage: summary.py FOLDER

FOLDER has the file `steps`, with a line "status, seconds, log, title" for each step, separated by tabs.
In a log, a runner reports its totals as "N passed, N failed" and each skip as "SKIPPED name (reason)".
Swift Testing's and unittest's own lines are understood too.
"""

import dataclasses
import fnmatch
import os
import pathlib
import re
import sys

EXPECTED_SKIPS = pathlib.Path(__file__).resolve().parents[2] / "Tests/expected-skips.txt"
NAMES_SHOWN = 5

SKIP = re.compile(r"^SKIPPED:? (.*?)(?: \((.*)\))?$", re.MULTILINE)
SWIFT_SKIP = re.compile(r'^\S+ +Test (.*) (?:skipped|was cancelled after [\d.]+ seconds)(?:: "(.*)"|\.)$', re.MULTILINE)
SWIFT_TOTAL = re.compile(r"^\S+ +Test run with (\d+) tests? ", re.MULTILINE)
SWIFT_FAILURE = re.compile(r"^\S+ +Test (?!run with )(.*) failed after ", re.MULTILINE)
TOTAL = re.compile(r"^(\d+) passed, (\d+) failed(?:, \d+ skipped)?$", re.MULTILINE)
UNITTEST_TOTAL = re.compile(r"^Ran (\d+) tests? in .*\n\nOK$", re.MULTILINE)
FAILURE = re.compile(r"^FAIL:? (.*)$", re.MULTILINE)


@dataclasses.dataclass(frozen=True)
class Skip:
    name: str
    reason: str


@dataclasses.dataclass
class Step:
    title: str
    seconds: int
    passed: int
    failed: int
    failures: list[str]
    skips: list[Skip]


def parse_step(title: str, status: int, seconds: int, log: str) -> Step:
    log = re.sub(r"\x1b\[[0-9;]*m", "", log)
    swift_skips, swift_failures = SWIFT_SKIP.findall(log), SWIFT_FAILURE.findall(log)
    skips = [Skip(name, reason or "no reason given") for name, reason in SKIP.findall(log) + swift_skips]
    totals = [(int(passed), int(failed)) for passed, failed in TOTAL.findall(log)]
    totals += [(int(count), 0) for count in UNITTEST_TOTAL.findall(log)]
    if counts := SWIFT_TOTAL.findall(log):
        totals.append((sum(map(int, counts)) - len(swift_skips) - len(swift_failures), len(swift_failures)))
    passed, failed = sum(each[0] for each in totals), sum(each[1] for each in totals)
    failures = FAILURE.findall(log) + swift_failures
    if status != 0:
        return Step(title, seconds, passed, max(failed, 1), failures or [f"exit status {status}"], skips)
    if totals and not passed and not failed and not skips:
        return Step(title, seconds, 0, 1, ["no test ran"], skips)
    return Step(title, seconds, passed, failed, failures if failed else [], skips)


def is_expected(skip: Skip, listing: str) -> bool:
    rows = (line.partition(" | ") for line in listing.splitlines() if line and not line.startswith("#"))
    return any(fnmatch.fnmatchcase(skip.name, name.strip()) and skip.reason == why.strip() for name, _, why in rows)


def summarize(steps: list[Step], listing: str, is_ci: bool) -> tuple[list[str], bool]:
    """Returns the summary's lines, and whether the run succeeded."""
    lines = [f"{'':44} passed failed skipped seconds"]
    groups: dict[tuple[bool, str], list[str]] = {}
    for step in steps:
        passed = step.passed or ("" if step.failed or step.skips else "ok")
        lines.append(f"{step.title:44} {passed:>6} {step.failed or '':>6} {len(step.skips) or '':>7} {step.seconds:>7}")
        for skip in step.skips:
            groups.setdefault((not is_expected(skip, listing), skip.reason), []).append(skip.name)
    lines.append("")
    unexpected = 0
    for (is_unexpected, reason), names in sorted(groups.items()):
        lines.append(f"{len(names)} {'NOT TESTED' if is_unexpected else 'skipped as expected'}: {reason}")
        if is_unexpected:
            unexpected += len(names)
            lines += [f"    {name}" for name in names[:NAMES_SHOWN]] + ["    ..."] * (len(names) > NAMES_SHOWN)
    lines += [f"FAILED {step.title}: {failure}" for step in steps for failure in step.failures]
    failed, skipped = sum(step.failed for step in steps), sum(len(step.skips) for step in steps)
    if is_ci and unexpected:
        lines.append("FAILED: in CI, a skip is a failure unless Tests/expected-skips.txt lists it")
        failed, skipped = failed + unexpected, skipped - unexpected
    lines.append(f"{sum(step.passed for step in steps)} passed, {failed} failed, {skipped} skipped")
    return lines, failed == 0


def main() -> None:
    folder = pathlib.Path(sys.argv[1])
    steps = []
    for row in (folder / "steps").read_text().splitlines():
        status, seconds, log, title = row.split("\t")
        steps.append(parse_step(title, int(status), int(seconds), (folder / log).read_text(errors="replace")))
    lines, succeeded = summarize(steps, EXPECTED_SKIPS.read_text(), is_ci=bool(os.environ.get("CI")))
    print("\n".join(lines))
    sys.exit(0 if succeeded else 1)


if __name__ == "__main__":
    main()
