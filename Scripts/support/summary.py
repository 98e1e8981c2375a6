"""Prints the summary of a run of Scripts/test, and decides its exit status.

usage: summary.py FOLDER

FOLDER has the file `steps`, with a line "status, seconds, name, title" for each step, separated by tabs. A test runner
leaves its JUnit results in NAME.xml. Other programs report a skip in NAME.log, as "SKIPPED name (reason)".
"""

import dataclasses
import fnmatch
import os
import pathlib
import re
import sys
from xml.etree import ElementTree

EXPECTED_SKIPS = pathlib.Path(__file__).resolve().parents[2] / "Tests/expected-skips.txt"
NAMES_SHOWN = 5

SKIP = re.compile(r"^SKIPPED:? (.*?)(?: \((.*)\))?$", re.MULTILINE)
# Swift Testing reports the tiers that a step did not select as skipped.
OTHER_TIER = "is not in AVIARY_TIERS"


@dataclasses.dataclass(frozen=True)
class Skip:
    name: str
    reason: str


@dataclasses.dataclass
class Step:
    title: str
    seconds: int
    passed: int
    failures: list[str]
    skips: list[Skip]


def parse_step(title: str, status: int, seconds: int, log: str, junit: str | None) -> Step:
    step = Step(title, seconds, 0, [], [])
    if junit is None:
        step.skips = [Skip(name, reason or "no reason given") for name, reason in SKIP.findall(log)]
    else:
        try:
            for case in ElementTree.fromstring(junit).iter("testcase"):
                count(case, step)
        except ElementTree.ParseError:
            step.failures.append("the runner did not finish its results")
        if not (step.passed or step.failures or step.skips):
            step.failures.append("no test ran")
    if status != 0 and not step.failures:
        step.failures.append(f"exit status {status}")
    return step


def count(case: ElementTree.Element, step: Step) -> None:
    name, skipped = f"{case.get('classname')}.{case.get('name')}", case.find("skipped")
    if case.find("failure") is not None or case.find("error") is not None:
        step.failures.append(name)
    elif skipped is None:
        step.passed += 1
    elif not (reason := skipped.get("message") or skipped.text or "no reason given").endswith(OTHER_TIER):
        step.skips.append(Skip(name, reason))


def is_expected(skip: Skip, listing: str) -> bool:
    rows = (line.partition(" | ") for line in listing.splitlines() if line and not line.startswith("#"))
    return any(fnmatch.fnmatchcase(skip.name, name.strip()) and skip.reason == why.strip() for name, _, why in rows)


def summarize(steps: list[Step], listing: str, is_ci: bool) -> tuple[list[str], bool]:
    """Returns the summary's lines, and whether the run succeeded."""
    lines = [f"{'':44} passed failed skipped seconds"]
    groups: dict[tuple[bool, str], list[str]] = {}
    for step in steps:
        passed = step.passed or ("" if step.failures or step.skips else "ok")
        counts = f"{passed:>6} {len(step.failures) or '':>6} {len(step.skips) or '':>7}"
        lines.append(f"{step.title:44} {counts} {step.seconds:>7}")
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
    failed, skipped = sum(len(step.failures) for step in steps), sum(len(step.skips) for step in steps)
    if is_ci and unexpected:
        lines.append("FAILED: in CI and with --step, a skip is a failure unless Tests/expected-skips.txt lists it")
        failed, skipped = failed + unexpected, skipped - unexpected
    lines.append(f"{sum(step.passed for step in steps)} passed, {failed} failed, {skipped} skipped")
    return lines, failed == 0


def main() -> None:
    folder = pathlib.Path(sys.argv[1])
    steps = []
    for row in (folder / "steps").read_text().splitlines():
        status, seconds, name, title = row.split("\t")
        log, results = (folder / f"{name}.log").read_text(errors="replace"), folder / f"{name}.xml"
        junit = results.read_text(errors="replace") if results.exists() else None
        steps.append(parse_step(title, int(status), int(seconds), log, junit))
    lines, succeeded = summarize(steps, EXPECTED_SKIPS.read_text(), is_ci=bool(os.environ.get("CI")))
    print("\n".join(lines))
    sys.exit(0 if succeeded else 1)


if __name__ == "__main__":
    main()
