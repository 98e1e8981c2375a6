"""Runs the Ansible playbook on machines in namespaces, while kazoo and Curator hold locks and write.

Before each change of the inventory, --check must change nothing. After it, a second run must change nothing, no
session may have expired, and no acknowledged write may be lost. No output may have a secret.
The case `kills` kills runs at drawn tasks of drawn changes, and the next run must finish each. It needs root.
"""

import argparse
import os
import pathlib
import random
import signal
import sys
import tempfile
import time
import traceback
from collections.abc import Callable

import harness
from campaigns import earlier_release
from campaigns.playbook import changes
from campaigns.playbook.guards import GUARDS
from campaigns.playbook.site import Site, note
from harness import packages, playbook
from harness.playbook import Run

# About as many as the longest run has. If a run ends before its drawn task, another is drawn from its length.
MAXIMUM_TASKS = 64
# Most tasks take less.
TASK_SECONDS = 1.0


class Campaign:
    """Keeps a site from case to case. After a failure, the next case gets a fresh one."""

    def __init__(self, seed: int) -> None:
        self.seed = seed
        self.site: Site | None = None
        self.verdicts: list[bool] = []
        self.lengths: dict[str, int] = {}

    def fresh_site(self) -> Site:
        self.close()
        self.site = Site()
        self.site.setUp()
        return self.site

    def installed_site(self) -> Site:
        site = self.site or self.fresh_site()
        site.ensure_installed()
        site.random = self.random
        return site

    def close(self) -> None:
        if self.site:
            self.site.doCleanups()
        self.site = None

    def judge(self, name: str, case: Callable[[], None]) -> None:
        print(name, flush=True)
        began, self.random = time.monotonic(), random.Random(f"{self.seed} {name}")
        try:
            case()
            self.verdicts.append(True)
        except Exception:
            machines = self.site.managed_machines() if self.site else []
            print(traceback.format_exc(), *(machine.log_tail() for machine in machines), sep="\n")
            self.verdicts.append(False)
            self.close()
        print(f"{'PASSED' if self.verdicts[-1] else 'FAILED'} {name} ({time.monotonic() - began:.0f} s)", flush=True)

    def install(self) -> None:
        site = self.fresh_site()
        site.preview()
        site.converge()
        site.start_applications()
        site.assert_nothing_lost()
        site.assertTrue(site.secrets, "the search for secrets has none to look for")

    def change(self, change: Callable[[Site], None]) -> None:
        if change is changes.upgrade and Site.earlier:
            self.fresh_site().package = Site.earlier
        site = self.installed_site()
        change(site)
        site.apply(restarts=change in changes.NEED_RESTARTS)

    def kill(self) -> None:
        change = self.random.choice([None, *changes.CHANGES])
        while not self.is_killed(change):
            note("the run ended first")

    def is_killed(self, change: Callable[[Site], None] | None) -> bool:
        """Kills the run of a change, or the first run of a site, and lets the next finish it."""
        if change:
            change(site := self.installed_site())
        else:
            site = self.fresh_site()
        name = change.__name__ if change else "install"
        number = self.random.randint(1, self.lengths.get(name, MAXIMUM_TASKS))
        seconds = self.random.uniform(0, TASK_SECONDS)

        def kill_after(run: Run) -> float | None:
            return seconds if len(run.tasks) == number else None

        run = site.play(kill_after=kill_after)
        site.assertIn(run.status, (0, -signal.SIGKILL), run.summary())
        note(f"{name}, task {len(run.tasks)}: {run.tasks[-1]}")
        if run.status == 0:
            self.lengths[name] = len(run.tasks)

        site.converge()
        if not change:
            site.start_applications()
        return run.status != 0


def parse(names: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cases", nargs="*", metavar="CASE", help=f"run only these of: {', '.join(names)}")
    parser.add_argument("--earlier", metavar="PROGRAM_OR_DEB", help="the release to upgrade from (this build)")
    parser.add_argument("--kills", type=int, default=20, help="the number of killed runs (20)")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32), help="for the kills and the machines")
    parser.add_argument("--ansible", metavar="PROGRAM", help="use this ansible-playbook instead of the tests' own")
    parser.add_argument("--transcripts", type=pathlib.Path, metavar="DIR", help="keep the output of each run there")
    options = parser.parse_args()

    if unknown := set(options.cases) - set(names):
        parser.error(f"there is no case {', '.join(sorted(unknown))}")
    if options.earlier and not (earlier_release.version(options.earlier) or is_package(options.earlier)):
        parser.error(f"{options.earlier} is neither Aviary's program nor a package")
    return options


def is_package(name: str) -> bool:
    return name.endswith(".deb") and os.path.isfile(name)


def prepare(options: argparse.Namespace, folder: pathlib.Path) -> None:
    if os.geteuid() != 0:
        sys.exit("root is needed for the machines' namespaces")
    if not earlier_release.version(str(harness.BIN / "aviary")):
        sys.exit(f"{harness.BIN}/aviary is missing: run Scripts/build")
    if not (playbook.ANSIBLE.exists() and harness.dependencies.MACHINE_ROOT.exists() and harness.has_other_jars()):
        sys.exit("Ansible, the machines' Debian or Curator is missing: run Tests/Live/run --only-install")

    Site.package = packages.build(harness.BIN / "aviary", folder)
    if options.earlier:
        earlier = pathlib.Path(options.earlier).absolute()
        Site.earlier = earlier if is_package(options.earlier) else packages.build(earlier, folder, suffix="")
    Site.ansible, Site.transcripts = options.ansible, options.transcripts
    if options.transcripts:
        options.transcripts.mkdir(parents=True, exist_ok=True)


def main() -> None:
    steps = {each.__name__: each for each in (*changes.CHANGES, *GUARDS)}
    options = parse(["install", *steps, "kills"])
    campaign = Campaign(options.seed)
    cases: dict[str, Callable[[], None]] = {"install": campaign.install}
    cases |= {each.__name__: lambda each=each: campaign.change(each) for each in changes.CHANGES}
    cases |= {each.__name__: lambda each=each: each(campaign.installed_site()) for each in GUARDS}
    cases |= {f"kills {number}": campaign.kill for number in range(1, options.kills + 1)}

    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with tempfile.TemporaryDirectory(prefix="aviary-package-") as folder:
        prepare(options, pathlib.Path(folder))
        print(f"seed {options.seed}", flush=True)
        try:
            for name, case in cases.items():
                if name.split()[0] in options.cases or not options.cases:
                    campaign.judge(name, case)
        finally:
            campaign.close()

    print(f"{len(campaign.verdicts)} cases, {campaign.verdicts.count(False)} failed")
    sys.exit(0 if all(campaign.verdicts) else 1)
