"""Upgrades an ensemble from an earlier release and downgrades it again, one member at a time.

Clients write and hold locks meanwhile. After each member's restart, all members must have every acknowledged write,
session and lock, and the same tree and digests. The runs are:

  rolling            the earlier release, this build, and the earlier release again
  new_repair_begun   this build begins to repair a corrupt and an empty member; the earlier release finishes
  old_repair_begun   the earlier release begins those repairs, and this build finishes

The exit status is 1 if a run fails.

examples:
  Scripts/campaign upgrade /usr/bin/aviary
  Scripts/campaign upgrade /usr/bin/aviary rolling
  AVIARY_BIN=.build/debug Scripts/campaign upgrade /usr/bin/aviary
"""

import argparse
import shlex
import shutil
import sys
import unittest

import harness
from campaigns import cases, earlier_release
from harness import ensembles
from harness.ensembles import AVIARY
from harness.replacement import ReplacementCase

EARLIER = "earlier"


class Upgrade(ReplacementCase):
    def test_rolling(self):
        self.replace_and_go_back(EARLIER, AVIARY, times=1)

    def test_new_repair_begun(self):
        self.replace_during_repairs(AVIARY, (EARLIER, AVIARY))

    def test_old_repair_begun(self):
        self.replace_during_repairs(EARLIER, (AVIARY,), repairer=EARLIER)


def main():
    runs = [name.removeprefix("test_") for name in vars(Upgrade) if name.startswith("test_")]
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    earlier_release.add_argument(parser)
    parser.add_argument("runs", nargs="*", metavar="RUN", help="only these runs")
    options = parser.parse_args()
    if unknown := set(options.runs) - set(runs):
        parser.error(f"there is no run named {', '.join(sorted(unknown))}")
    current = harness.command_line(harness.server_template(), "{cfg}")[0]
    if shutil.which(current) is None:
        parser.error(f"there is no {current}; build it with Scripts/build")
    if not harness.optional("kazoo"):
        parser.error("the clients need the Python package kazoo: Tests/Live/run --only-install")
    ensembles.COMMANDS[EARLIER] = f"{shlex.quote(options.earlier)} server {{cfg}}"
    loader = unittest.TestLoader()
    loader.testNamePatterns = [f"*{name}*" for name in options.runs] or None
    sys.exit(0 if cases.run(loader.loadTestsFromModule(sys.modules[__name__]), seconds=600) else 1)
