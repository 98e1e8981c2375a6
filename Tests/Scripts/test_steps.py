"""Scripts/test lists the steps of --full, and runs each alone. Its programs only record their calls here."""

import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
RECORDER = """#!/bin/sh
echo "${0##*/} $* tiers=$AVIARY_TIERS size=$AVIARY_ENSEMBLES" >> "$CALLS"
[ "${0##*/}" != "$FAILING" ]
"""


class Steps(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        programs = re.findall(r"(?:Scripts|\.build/release)/[\w-]+(?=[ )\n])", (ROOT / "Scripts/test").read_text())
        programs += [f".build/release/{name}PackageTests.xctest" for name in ("aviary", "examples", "traits")]
        for name in (*programs, "Tests/Live/run", "bin/python3"):
            path = self.root / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(RECORDER)
            path.chmod(0o755)
        shutil.copy(ROOT / "Scripts/test", self.root / "Scripts/test")

    def run_script(self, *words, failing=""):
        calls = self.root / "calls"
        calls.write_text("")
        variables = {"PATH": f"{self.root}/bin:{os.environ['PATH']}", "CALLS": str(calls), "FAILING": failing}
        run = subprocess.run([self.root / "Scripts/test", *words], env=variables, capture_output=True, text=True)
        lines = re.sub(r"\.build/test-logs/\S+", "", calls.read_text()).splitlines()
        return run, [line for line in lines if not line.startswith(("build ", "python3 "))]

    def test_the_steps_together_are_the_full_run(self):
        listing, calls = self.run_script("--list")
        self.assertEqual((0, []), (listing.returncode, calls))
        alone = [self.run_script("--step", line.split()[0])[1] for line in listing.stdout.splitlines()]
        self.assertGreater(len(alone), 30)
        self.assertEqual([[call] for call in self.run_script("--full")[1]], alone)

    def test_a_step_records_its_failure_and_keeps_the_logs_of_others(self):
        self.run_script("--step", "torture", failing="campaign")
        self.run_script("--step", "model")
        self.run_script()
        self.assertRegex((self.root / ".build/test-logs/full/torture/steps").read_text(), r"\n1\t.*torture\n$")

    def test_a_step_that_was_skipped_does_not_pass(self):
        (self.root / "bin/python3").unlink()
        for name in ("Scripts/support/summary.py", "Tests/expected-skips.txt"):
            (self.root / name).parent.mkdir(exist_ok=True)
            shutil.copy(ROOT / name, self.root / name)
        (self.root / "Scripts/campaign").write_text("#!/bin/sh\necho 'SKIPPED torture (needs root)'\n")
        for name, status in (("torture", 1), ("model", 0)):
            self.assertEqual(status, self.run_script("--step", name, "--no-install")[0].returncode, name)

    def test_an_unknown_step_runs_nothing(self):
        for name in ("tortur", "smoke", "t.*", "", "../torture", "--list"):
            run, calls = self.run_script("--step", name)
            self.assertEqual((2, []), (run.returncode, calls), name)
