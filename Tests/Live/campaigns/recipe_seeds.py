"""Runs RecipeSimulation on a range of seeds for each recipe, on all processors.

The exit status is 1 if a recipe violates its model, or its simulation does not finish.
"""

import argparse
import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import harness

PROGRAM = harness.BIN / "RecipeSimulation"
# A simulation abandons its suspended tasks when it ends, and only the process's exit frees their memory.
SEEDS_PER_PROCESS = 1000


def known_recipes() -> list[str]:
    usage = subprocess.run([PROGRAM, "--help"], capture_output=True, text=True, check=False).stderr
    if not (line := re.search(r"recipes: +(.+)", usage)):
        sys.exit(f"{PROGRAM} lists no recipes:\n{usage}")
    return line[1].split(", ")


def run_batch(recipe: str, seeds: range) -> bool:
    words = [recipe, "--seed", str(seeds.start), "--count", str(len(seeds))]
    if status := subprocess.run([PROGRAM, *words], check=False).returncode:
        print(f"FAILED with status {status}: {PROGRAM} {' '.join(words)}", flush=True)
    return status == 0


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("recipes", nargs="*", metavar="RECIPE", help="only these; see RecipeSimulation --help")
    parser.add_argument("--seed", type=int, default=1, help="the first seed (1)")
    parser.add_argument("--count", type=int, default=2000, help="the number of seeds for each recipe (2000)")
    options = parser.parse_args()
    if options.seed < 0 or options.count < 1:
        parser.error("--seed must be at least 0, and --count at least 1")
    if not PROGRAM.exists():
        parser.error(f"there is no {PROGRAM}; build it with Scripts/build --product RecipeSimulation")
    known = known_recipes()
    if unknown := set(options.recipes) - set(known):
        parser.error(f"there is no recipe named {', '.join(sorted(unknown))}")
    seeds = range(options.seed, options.seed + options.count)
    batches = [(recipe, seeds[at:at + SEEDS_PER_PROCESS]) for recipe in options.recipes or known
               for at in range(0, len(seeds), SEEDS_PER_PROCESS)]
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        results = list(pool.map(lambda batch: run_batch(*batch), batches))
    print(f"{sum(results)} of {len(results)} batches passed")
    sys.exit(0 if all(results) else 1)
