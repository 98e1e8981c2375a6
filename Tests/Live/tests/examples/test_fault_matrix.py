"""A few cells of the fault matrix; `Scripts/campaign fault-matrix` runs all."""
import os
import random
import unittest

import harness
from campaigns.matrix.faults import FAULTS
from campaigns.matrix.run import MatrixRun
from campaigns.matrix.systems import SYSTEMS
from harness import process_faults
from harness.marks import timed

# What takes a machine of its own, or minutes.
FOR_THE_WHOLE_MATRIX = ('slow disks', 'late packets', 'wrong clocks')
NOT_BUILT = 'not built: Scripts/build --package-path Examples'


def seed() -> int:
    """The same choice each time, unless AVIARY_SEED makes another."""
    return int(os.environ.get('AVIARY_SEED') or 1)


@timed
@unittest.skipIf(harness.is_apache(), 'the examples are to bear what happens to Aviary')
@unittest.skipUnless(process_faults.compiler(), 'there is no C compiler')
@unittest.skipUnless(all((harness.EXAMPLES / name).exists() for name in SYSTEMS), NOT_BUILT)
class FaultMatrix(unittest.TestCase):

    def test_systems_bear_a_fault_of_programs_and_one_of_servers(self) -> None:
        number = seed()
        choice = random.Random(number)
        befall_programs = [name for name in FAULTS if name.startswith('client')]
        others = [name for name in FAULTS
                  if name not in befall_programs and name not in FOR_THE_WHOLE_MATRIX]
        faults = [choice.choice(befall_programs), choice.choice(others)]
        systems = choice.sample(list(SYSTEMS), 3)
        run = MatrixRun(systems, number, print)
        self.addCleanup(run.stop)
        run.start()
        run.until_well()
        for fault in faults:
            with self.subTest(seed=number, fault=fault, systems=systems):
                self.assertEqual({system: [] for system in systems}, run.bear(fault))
