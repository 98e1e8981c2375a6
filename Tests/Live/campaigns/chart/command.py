"""Changes a release of the Helm chart at random while pods, volumes and images fail. Needs root.

Each run installs a release on a real API server with its controllers, while a client writes. It has several rounds of
random steps, which do not wait for each other:

  changes   helm upgrade, helm rollback, helm template | kubectl apply, and kubectl rollout restart, with 3 to 7 pods,
            other settings, another password between members, or an image whose server does not start
  faults    pods are lost, up to all of them; one volume at a time is lost; kubelets deliver ConfigMaps late

Then the faults end. Throughout,

  - no acknowledged write is lost, no two pods lead, and none serves an empty tree
  - no pod that is told to stop does so while the quorum needs it. The summary counts the exceptions as excused: the
    pod had decided to stop before a fault, or it has waited 30 s and no pod that stays is ready
  - writes succeed whenever a quorum of the voters runs with its data
  - after each round, exactly the listed pods vote and have the newest template

Runs with an odd seed have rollout.replaceBrokenPods. In the others, the campaign deletes a pod with a broken image when
a terminating pod's log asks for that, as the manual says. It also follows the manual if a change without a hook has
shrunk an ensemble that was down: it restores the number of pods, and shrinks again.

The seed determines a run's choices, but not its timing. On a violation the exit status is 1.

examples:
  Scripts/campaign chart-faults                       an hour
  Scripts/campaign chart-faults --seed 7 --minutes 0  one run
"""

import argparse
import collections
import random
import sys
import time
import unittest
from collections.abc import Iterator

from campaigns import cases
from campaigns.chart.run import Run


class Series(unittest.TestSuite):
    """Runs with successive seeds until the time is over, on one control plane."""

    _cleanup = False

    def __init__(self, seed: int, seconds: float, totals: collections.Counter[str]) -> None:
        super().__init__()
        self.seed, self.seconds, self.totals = seed, seconds, totals

    def __iter__(self) -> Iterator[Run]:
        end, seed = time.monotonic() + self.seconds, self.seed
        while seed == self.seed or time.monotonic() < end:
            yield Run(seed, self.totals)
            seed += 1


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 20),
                        help="of the first run; the following runs count up")
    parser.add_argument("--minutes", type=float, default=60, help="start new runs for this long (60)")
    options = parser.parse_args()
    totals: collections.Counter[str] = collections.Counter()
    passed = cases.run(Series(options.seed, 60 * options.minutes, totals), seconds=3600)
    print(", ".join(f"{count} {what}" for what, count in sorted(totals.items())))
    sys.exit(0 if passed else 1)
