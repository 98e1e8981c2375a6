"""The campaigns that run the simulators let only the listed violations pass."""

import re
import unittest

from campaigns import recipe_seeds, seeds

SEEDS = range(1, 4)
SABOTAGE = ("--sabotage=commits-out-of-order",)


class Verdict(unittest.TestCase):
    def test_seeds_without_a_violation_pass(self):
        self.assertEqual(([], True), seeds.run_batch(SEEDS, set()))

    def test_a_violation_passes_only_if_its_seed_is_listed_with_its_check(self):
        lines, passed = seeds.run_batch(SEEDS, set(), SABOTAGE)
        self.assertFalse(passed)
        found = [re.match(r"FAILED: seed (\d+), (\w+):", line).groups() for line in lines]

        def with_rows(row):
            page = "\n".join(row.format(seed=seed, check=check) for seed, check in found)
            return seeds.run_batch(SEEDS, seeds.listed_in(page), SABOTAGE)

        reported = [line.replace("FAILED", "listed") for line in lines]
        self.assertEqual((reported, True), with_rows("| 99, {seed} | `{check}` | why |"))
        self.assertEqual((lines, False), with_rows("| 9{seed} | `{check}` | why |"))
        self.assertEqual((lines, False), with_rows("| {seed} | `AnotherCheck` | why |"))

    def test_a_simulator_that_does_not_finish_fails(self):
        (line,), passed = seeds.run_batch(SEEDS, set(), ("--no-such-option",))
        self.assertFalse(passed)
        self.assertIn("ended early with status 2", line)


@unittest.skipUnless(recipe_seeds.PROGRAM.exists(), "not built: Scripts/build --product RecipeSimulation")
class Recipes(unittest.TestCase):
    def test_a_batch_passes_only_if_its_simulation_does(self):
        first, *_, last = recipe_seeds.known_recipes()
        self.assertEqual([True, True, False], [recipe_seeds.run_batch(name, SEEDS) for name in (first, last, "none")])
