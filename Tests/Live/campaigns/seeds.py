"""Runs `aviary simulate` on a range of seeds, on all processors, and reports every violation.

The exit status is 1 if a seed violates a check, unless Tests/missed-time-limits.md lists that seed with that check.
It is also 1 if the simulator does not finish a seed. With --search, the faults are aimed at the protocol's steps, and
no violation is listed.
"""

import argparse
import json
import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import harness

PAGE = harness.ROOT / "Tests/missed-time-limits.md"
BATCH_SEEDS = 250


class Violation(NamedTuple):
    seed: int
    check: str


def listed_in(page: str) -> set[Violation]:
    rows = re.findall(r"(?m)^\| *([\d, ]+)\| *`(\w+)` *\|", page)
    return {Violation(int(seed), check) for seeds, check in rows for seed in re.findall(r"\d+", seeds)}


def run_batch(seeds: range, listed: set[Violation], arguments: tuple[str, ...] = ()) -> tuple[list[str], bool]:
    """Returns the lines to print, and whether the batch passed."""
    words = ["simulate", f"--seed={seeds.start}", f"--count={len(seeds)}", "--keep-going", *arguments]
    run = subprocess.run([harness.BIN / "aviary", *words, "--json"], capture_output=True, text=True, check=False)
    result = json.loads(run.stdout) if run.returncode in (0, 1) and run.stdout else None
    if not result or result["seeds"] != len(seeds):
        return [f"FAILED: aviary {' '.join(words)} ended early with status {run.returncode}\n{run.stderr}"], False
    found = {Violation(each["seed"], each["invariant"]): each["detail"] for each in result["violations"]}
    lines = [f"{'listed' if each in listed else 'FAILED'}: seed {each.seed}, {each.check}: {detail}"
             for each, detail in found.items()]
    return lines, found.keys() <= listed


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1, help="the first seed (1)")
    parser.add_argument("--count", type=int, default=20_000, help="the number of seeds (20000)")
    parser.add_argument("--search", action="store_true", help="aim the faults at the protocol's steps")
    options = parser.parse_args()
    if options.seed < 0 or options.count < 1:
        parser.error("--seed must be at least 0, and --count at least 1")
    if not (harness.BIN / "aviary").exists():
        parser.error(f"there is no {harness.BIN / 'aviary'}; build it with Scripts/build")
    seeds = range(options.seed, options.seed + options.count)
    batches = [seeds[at:at + BATCH_SEEDS] for at in range(0, len(seeds), BATCH_SEEDS)]
    arguments = ("--search",) if options.search else ()
    listed, has_passed = set() if options.search else listed_in(PAGE.read_text()), True
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        results = pool.map(lambda batch: run_batch(batch, listed, arguments), batches)
        for done, (lines, passed) in enumerate(results, start=1):
            print(*lines, f"{min(done * BATCH_SEEDS, len(seeds))} of {len(seeds)} seeds", sep="\n", flush=True)
            has_passed &= passed
    replay = " ".join(["aviary simulate", *arguments, "--seed N --trace"])
    print("no unlisted violation" if has_passed else f"FAILED; replay a seed with {replay}")
    sys.exit(0 if has_passed else 1)
