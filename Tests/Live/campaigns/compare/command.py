"""Runs the same faults and loads on an earlier release and on this build, and compares what clients saw. Needs root.

Each run starts three members with TLS, several event loops and the default timeouts, 10 ms of round trip apart.
Each member has two clients that hold a lock, write continuously, and move on when they are disconnected: kazoo with
TLS and a session of 40 s, and the C client with one of 10 s.

The table has the medians of the rounds, as earlier → this build. The wait is the longest time between two writes of
one client. Lost sessions are those of the worst round. Memory is the largest member's anonymous resident memory.
CPU time is that of all members. The throughput counts those clients' writes, and a flood's.

`swift_holder` runs the RecipePeer beside each program, to compare the Swift clients too. If the earlier release has
none, both sides run this build's, which is built if it is missing.

The exit status is 1 if a figure got worse, or a run did not finish. Use an idle machine.
AVIARY_BIN names another directory than .build/release for this build.

examples:
  Scripts/campaign compare /usr/bin/aviary
  Scripts/campaign compare /usr/bin/aviary leader_kill herd --rounds 9 --json rounds.json
"""

import argparse
import json
import os
import pathlib
import shutil
import subprocess
import sys
import textwrap
import unittest

import harness
from campaigns import cases, earlier_release
from campaigns.compare import large_clients, report
from campaigns.compare.scenarios import SCENARIOS, Run

RUN_SECONDS = 300


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, epilog=textwrap.fill(f"scenarios: {', '.join(SCENARIOS)}"),
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    earlier_release.add_argument(parser)
    parser.add_argument("scenarios", nargs="*", default=[], metavar="SCENARIO", help="only these scenarios")
    parser.add_argument("--rounds", type=int, default=3, help="runs of each scenario on each program (3)")
    parser.add_argument("--json", type=pathlib.Path, metavar="FILE", help="write every round's figures")
    options = parser.parse_intermixed_args()
    if unknown := set(options.scenarios) - set(SCENARIOS):
        parser.error(f"there is no scenario named {', '.join(sorted(unknown))}")
    if options.json and (options.json.is_dir() or not os.access(options.json.parent, os.W_OK)):
        parser.error(f"cannot write {options.json}")
    if options.rounds < 1:
        parser.error("--rounds must be at least 1")
    if not shutil.which(harness.BIN / "aviary"):
        parser.error(f"there is no {harness.BIN / 'aviary'}; build it with Scripts/build")
    peer = large_clients.swift_client(str(harness.BIN / "aviary"))
    if "swift_holder" in (options.scenarios or SCENARIOS) and not peer.exists():
        subprocess.run([harness.ROOT / "Scripts/build", "--product", "RecipePeer"], stdout=sys.stderr)
        if not peer.exists():
            parser.error(f"could not build {peer}")
    return options


def main() -> None:
    options = parse()
    programs = {"earlier": options.earlier, "current": str(harness.BIN / "aviary")}
    runs = {name: {side: [Run(path, name) for _ in range(options.rounds)] for side, path in programs.items()}
            for name in options.scenarios or SCENARIOS}
    # The programs take turns to go first.
    suite = [sides[side][number] for sides in runs.values() for number in range(options.rounds)
             for side in sorted(programs, reverse=number % 2 == 0)]
    passed = cases.run(unittest.TestSuite(suite), RUN_SECONDS)
    comparisons = [report.Comparison(name, *([run.figures for run in rounds] for rounds in sides.values()))
                   for name, sides in runs.items()]
    for side, path in programs.items():
        print(f"{side}: {path}, {earlier_release.version(path)}")
        if "swift_holder" in runs:
            print(f"  Swift client: {large_clients.swift_client(path)}")
    print(report.table(comparisons))
    if options.json:
        with options.json.open("w") as file:
            json.dump({name: {side: [run.figures and run.figures._asdict() for run in rounds]
                              for side, rounds in sides.items()} for name, sides in runs.items()}, file, indent=1)
    sys.exit(0 if passed and not any(each.finding() for each in comparisons) else 1)
