"""Scripts/campaign and the links to it."""

import pathlib
import re
import subprocess
import unittest

SCRIPTS = pathlib.Path(__file__).resolve().parents[2] / "Scripts"


def run(script, *words):
    return subprocess.run([SCRIPTS / script, *words], capture_output=True, text=True, check=False)


class Campaign(unittest.TestCase):
    def test_every_link_names_a_campaign(self):
        links = [path.name for path in SCRIPTS.iterdir() if path.is_symlink() and path.resolve().name == "campaign"]
        # These are released names. Later campaigns get no link.
        self.assertEqual(17, len(links))
        self.assertLessEqual(set(links), set(re.findall(r"(?m)^    ([a-z-]+)", run("campaign", "--help").stdout)))

    def test_options_reach_the_campaign_by_name_and_by_link(self):
        for words in (["campaign", "crash-test"], ["crash-test"]):
            self.assertIn("--writers", run(*words, "--help").stdout)

    def test_a_missing_or_unknown_name_is_a_usage_error(self):
        self.assertEqual([2, 2], [run("campaign").returncode, run("campaign", "none").returncode])
