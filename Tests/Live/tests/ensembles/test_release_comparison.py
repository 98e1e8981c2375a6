"""The campaign that compares two releases: what it counts, and what it calls worse."""

import pathlib
import re
import subprocess
import tempfile
import unittest

import harness
from campaigns.compare import scenarios, site_report
from campaigns.compare.report import TITLES, Comparison, Figures
from campaigns.compare.site_report import Command, Outcome
from harness.marks import not_in_ci, timed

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


class SiteFindings(unittest.TestCase):
    def findings(self, title, earlier, current):
        command = Command("", title)
        comparison = site_report.Comparison("site", {command: earlier}, {"new servers": {command: current}})
        return [finding.text for finding in comparison.findings()]

    def test_any_status_but_0_is_a_finding_where_the_earlier_release_gave_0(self):
        for status in (1, 2, 3, -11):
            self.assertEqual([f"`doctor` exits with {status}, on new servers"],
                             self.findings("doctor", Outcome(0), Outcome(status)))

    def test_no_result_is_a_finding_where_the_earlier_release_failed(self):
        for current in (Outcome(0), Outcome(1), Outcome(3), Outcome(0, "{}")):
            self.assertEqual([], self.findings("backup --json", Outcome(1), current))

    def test_new_json_text_or_warnings_are_no_findings(self):
        self.assertEqual([], self.findings("doctor --json", Outcome(0, errors="a warning"), Outcome(0, "{}")))
        self.assertEqual([], self.findings("doctor --json", Outcome(0, "{}"), Outcome(0, '{"new": 1}\n{}')))
        self.assertEqual([], self.findings("doctor --json", Outcome(0), Outcome(0, errors="a warning")))
        self.assertEqual([], self.findings("doctor", Outcome(0), Outcome(0, "info")))

    def test_a_run_that_did_not_finish_or_left_out_a_command_is_a_finding(self):
        whole = {Command("", "doctor"): Outcome(0), Command("", "top"): Outcome(0)}
        part = {Command("", "doctor"): Outcome(0)}
        for earlier, current, text in ((None, whole, "the earlier release did not finish"),
                                       ({}, {}, "the earlier release did not finish"),
                                       (whole, None, "this build did not finish, on new servers"),
                                       (whole, part, "this build did not finish, on new servers")):
            comparison = site_report.Comparison("site", earlier, {"new servers": current})
            self.assertEqual([text], [finding.text for finding in comparison.findings()])
            self.assertEqual("1", comparison.rows()[-1][-1])

    def test_the_table_has_each_step_and_shows_which_commands_could_not_be_compared(self):
        first, second = Command("first", "doctor"), Command("second", "doctor")
        runs = [{first: Outcome(a), second: Outcome(b)} for a, b in ((0, 1), (3, 1), (0, 0))]
        comparison = site_report.Comparison("site", runs[0], {"old servers": runs[1], "new servers": runs[2]})
        self.assertEqual([["site: first", "1", "", "1"], ["site: second", "0", "`doctor` 1 → 1, 0", ""]],
                         comparison.rows())


@not_in_ci
class Sites(unittest.TestCase):
    def test_the_campaign_reports_a_command_that_got_worse(self):
        program = harness.BIN / "aviary"
        with tempfile.TemporaryDirectory() as name:
            worse = pathlib.Path(name, "aviary")
            worse.write_text(f'#!/bin/sh\n[ "$1 $#" != "config 3" ] || exit 2\nexec "{program}" "$@"\n')
            worse.chmod(0o755)
            command = [harness.ROOT / "Scripts/campaign", "compare", program, "no_admin_port", "--current", worse]
            run = subprocess.run(command, capture_output=True, text=True, check=False)
        if skipped := re.search(r"(?m)^SKIPPED (.*)", run.stdout):
            self.skipTest(skipped[1])

        found = re.findall(r"(?m)^FINDING no_admin_port: (`config.*|.*did not finish.*)", run.stdout)
        self.assertEqual([f"`config check` exits with 2, on {servers}"
                          for servers in ("the earlier servers", "its own servers")], found, run.stdout + run.stderr)
        self.assertEqual(1, run.returncode)


@timed
class Counts(unittest.TestCase):
    def test_the_clients_of_a_killed_leader_are_disconnected_and_keep_their_sessions(self):
        run = scenarios.Run(str(harness.BIN / "aviary"), "leader_kill")
        self.addCleanup(run.doCleanups)
        run.debug()
        self.assertGreaterEqual(run.figures.disconnects, 2)
        self.assertEqual(0, run.figures.lost_sessions)
        self.assertGreater(run.figures.peak_mebibytes, 1)
        self.assertGreater(min(run.figures.cpu_seconds, run.figures.requests_per_second), 0)
