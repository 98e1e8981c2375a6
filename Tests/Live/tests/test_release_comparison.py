"""The campaign that compares two releases: what it counts, and what it calls worse."""

import unittest

import harness
from campaigns.compare import scenarios
from campaigns.compare.report import TITLES, Comparison, Figures

USUAL = Figures(longest_wait=2, errors=2, disconnects=2, lost_sessions=0, peak_mebibytes=20, refused_sessions=0,
                cpu_seconds=4, requests_per_second=100)


class Findings(unittest.TestCase):
    def test_each_figure_can_be_worse(self):
        for field, title, value in zip(Figures._fields, TITLES, (3, 4, 3, 1, 26, 1, 5.3, 79), strict=True):
            worse = USUAL._replace(**{field: value})
            self.assertEqual(f"worse: {title}", Comparison("kill", [USUAL], [worse]).finding())
            self.assertEqual("", Comparison("kill", [worse], [USUAL]).finding())

    def test_a_quarter_more_time_for_the_same_work_is_noise(self):
        slower = USUAL._replace(cpu_seconds=5, requests_per_second=80)
        self.assertEqual("", Comparison("kill", [USUAL], [slower]).finding())

    def test_one_slow_round_of_three_is_noise(self):
        self.assertEqual("", Comparison("kill", [USUAL] * 3, [USUAL, USUAL._replace(longest_wait=9), USUAL]).finding())

    def test_a_lost_session_in_one_round_is_no_noise(self):
        current = [USUAL, USUAL._replace(lost_sessions=1), USUAL]
        self.assertEqual("worse: lost sessions", Comparison("kill", [USUAL] * 3, current).finding())

    def test_an_unfinished_round_is_a_finding_and_has_no_figures(self):
        row = Comparison("kill", [USUAL] * 2, [USUAL, None]).row()
        self.assertEqual(("2.00 → -", "this build did not finish"), (row[1], row[-1]))
        self.assertEqual("the earlier release did not finish", Comparison("kill", [None], [USUAL]).finding())


class Counts(unittest.TestCase):
    has_real_timeouts = True

    def test_the_clients_of_a_killed_leader_are_disconnected_and_keep_their_sessions(self):
        run = scenarios.Run(str(harness.BIN / "aviary"), "leader_kill")
        self.addCleanup(run.doCleanups)
        run.debug()
        self.assertGreaterEqual(run.figures.disconnects, 2)
        self.assertEqual(0, run.figures.lost_sessions)
        self.assertGreater(run.figures.peak_mebibytes, 1)
        self.assertGreater(min(run.figures.cpu_seconds, run.figures.requests_per_second), 0)
