"""Scripts/campaign hands its arguments to the campaign that it names."""

import pathlib
import subprocess
import unittest

SCRIPT = pathlib.Path(__file__).resolve().parents[2] / "Scripts/campaign"


def run(*words):
    return subprocess.run([SCRIPT, *words], capture_output=True, text=True, check=False)


class Campaign(unittest.TestCase):
    def test_options_reach_the_campaign(self):
        self.assertIn("--writers", run("crash-test", "--help").stdout)

    def test_a_missing_or_unknown_name_is_a_usage_error(self):
        self.assertEqual([2, 2], [run().returncode, run("none").returncode])
