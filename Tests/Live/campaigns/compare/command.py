"""Compares an earlier release with this build: what clients see under faults and loads, and what the tools say on
healthy sites. Needs root.

Each run of a scenario starts three members with TLS, several event loops and the default timeouts, 10 ms of round trip
apart. Each member has two clients that hold a lock, write continuously, and move on when they are disconnected: kazoo
with TLS and a session of 40 s, and the C client with one of 10 s. Use an idle machine for these.

Their table has the medians of the rounds, as earlier → this build. The wait is the longest time between two writes of
one client. Lost sessions are those of the worst round. Memory is the largest member's anonymous resident memory.
CPU time is that of all members. The throughput counts those clients' writes, and a flood's.

`swift_holder` runs the RecipePeer beside each program, to compare the Swift clients too. If the earlier release has
none, both sides run this build's, which is built if it is missing.

Each healthy site is built three times: for the earlier release alone, for this build's tools on the earlier release's
servers, and for this build alone. A finding is a status other than 0 where the earlier release gave 0.
A command that fails with the earlier release is listed with its three statuses.

The exit status is 1 if a figure got worse, a site has a finding, or a run did not finish.
AVIARY_BIN names another directory than .build/release for this build.

examples:
  Scripts/campaign compare /usr/bin/aviary
  Scripts/campaign compare /usr/bin/aviary leader_kill herd --rounds 9 --json rounds.json
  Scripts/campaign compare /usr/bin/aviary sites
  Scripts/campaign compare old/aviary rolling_upgrade --current new/aviary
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
from campaigns.compare import large_clients, report, site_report
from campaigns.compare.scenarios import SCENARIOS, Run
from campaigns.compare.site import Site
from campaigns.compare.sites import SITES

RUN_SECONDS = 300
GROUPS = {"scenarios": list(SCENARIOS), "sites": list(SITES)}


def parse() -> argparse.Namespace:
    epilog = "\n\n".join(textwrap.fill(f"{group}: {', '.join(names)}") for group, names in GROUPS.items())
    parser = argparse.ArgumentParser(description=__doc__, epilog=epilog,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    earlier_release.add_argument(parser)
    parser.add_argument("names", nargs="*", default=[], metavar="NAME",
                        help="only these scenarios and sites; `scenarios` and `sites` stand for all of that kind")
    parser.add_argument("--current", type=earlier_release.program, metavar="PROGRAM",
                        help="another `aviary` to compare instead of this build")
    parser.add_argument("--rounds", type=int, default=3, help="runs of each scenario on each program (3)")
    parser.add_argument("--json", type=pathlib.Path, metavar="FILE", help="write the figures of the scenarios' rounds")
    options = parser.parse_intermixed_args()

    names = dict.fromkeys(name for given in options.names or GROUPS for name in GROUPS.get(given, [given]))
    if unknown := names.keys() - SCENARIOS.keys() - SITES.keys():
        parser.error(f"there is no scenario or site named {', '.join(sorted(unknown))}")
    options.scenarios = [name for name in names if name in SCENARIOS]
    options.sites = [name for name in names if name in SITES]

    if options.json and (options.json.is_dir() or not os.access(options.json.parent, os.W_OK)):
        parser.error(f"cannot write {options.json}")
    if options.rounds < 1:
        parser.error("--rounds must be at least 1")

    options.current = options.current or str(harness.BIN / "aviary")
    if not shutil.which(options.current):
        parser.error(f"there is no {options.current}; build it with Scripts/build")
    peer = large_clients.swift_client(options.current)
    if "swift_holder" in options.scenarios and not peer.exists():
        subprocess.run([harness.ROOT / "Scripts/build", "--product", "RecipePeer"], stdout=sys.stderr)
        if not peer.exists():
            parser.error(f"could not build {peer}")
    return options


def plan_sites(names: list[str], earlier: str, current: str) -> dict[str, list[Site]]:
    """The three runs of each site."""
    pairs = ((earlier, earlier), (earlier, current), (current, current))
    return {name: [Site(SITES[name], servers, tools) for servers, tools in pairs] for name in names}


def compare_site(name: str, runs: list[Site]) -> site_report.Comparison:
    earlier, mixed, current = (run.outcomes for run in runs)
    return site_report.Comparison(name, earlier, {"the earlier servers": mixed, "its own servers": current})


def main() -> None:
    options = parse()
    programs = {"earlier": options.earlier, "current": options.current}
    sites = plan_sites(options.sites, options.earlier, options.current)
    runs = {name: {side: [Run(path, name) for _ in range(options.rounds)] for side, path in programs.items()}
            for name in options.scenarios}

    suite = unittest.TestSuite(run for each in sites.values() for run in each)
    # The programs take turns to go first.
    suite.addTests(sides[side][number] for sides in runs.values() for number in range(options.rounds)
                   for side in sorted(programs, reverse=number % 2 == 0))
    passed = cases.run(suite, RUN_SECONDS)

    comparisons = [report.Comparison(name, *([run.figures for run in rounds] for rounds in sides.values()))
                   for name, sides in runs.items()]
    site_comparisons = [compare_site(name, each) for name, each in sites.items()]
    for side, path in programs.items():
        print(f"{side}: {path}, {earlier_release.version(path)}")
        if "swift_holder" in runs:
            print(f"  Swift client: {large_clients.swift_client(path)}")
    if comparisons:
        print(report.table(comparisons))
    if site_comparisons:
        print("", site_report.table(site_comparisons), "", site_report.details(site_comparisons), sep="\n")

    if options.json:
        with options.json.open("w") as file:
            json.dump({name: {side: [run.figures and run.figures._asdict() for run in rounds]
                              for side, rounds in sides.items()} for name, sides in runs.items()}, file, indent=1)
    is_worse = any(each.finding() for each in comparisons) or any(each.findings() for each in site_comparisons)
    sys.exit(0 if passed and not is_worse else 1)
