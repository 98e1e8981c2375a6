"""The parts of Scripts/test and Scripts/check that decide whether a run is green."""

import contextlib
import importlib
import io
import pathlib
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "Scripts/support"))
dependencies = importlib.import_module("dependencies")
lint = importlib.import_module("lint")
summary = importlib.import_module("summary")


class Summary(unittest.TestCase):
    def verdict(self, log, status=0, is_ci=True):
        lines, succeeded = summary.summarize([summary.parse_step("step", status, 1, log)], "long.* | slow", is_ci)
        return lines[-1], succeeded

    def test_an_unlisted_skip_fails_only_in_ci(self):
        log = "SKIPPED locks (no Curator (5.9))\n2 passed, 0 failed, 1 skipped\n"
        self.assertEqual(("2 passed, 1 failed, 0 skipped", False), self.verdict(log))
        self.assertEqual(("2 passed, 0 failed, 1 skipped", True), self.verdict(log, is_ci=False))

    def test_a_listed_skip_must_match_in_name_and_reason(self):
        self.assertTrue(self.verdict("SKIPPED long.one (slow)")[1])
        self.assertFalse(self.verdict("SKIPPED long.one (no Java)")[1])
        self.assertFalse(self.verdict("SKIPPED short.one (slow)")[1])

    def test_swift_testing_is_counted(self):
        log = (
            '➜ Test "dig asks" skipped: "dig is not installed"\n➜ Test other() skipped.\n'
            '✔ Test "a damaged file is skipped" passed after 0.1 seconds.\n'
            '✘ Test "it works" failed after 0.1 seconds with 1 issue.\n'
            "✘ Test run with 9 tests in 2 suites failed after 1.0 seconds with 1 issue.\n"
        )
        self.assertEqual(("6 passed, 1 failed, 2 skipped", False), self.verdict(log, 1, is_ci=False))

    def test_a_crash_or_an_empty_run_fails(self):
        self.assertFalse(self.verdict("3 passed, 0 failed\n", status=139)[1])
        self.assertFalse(self.verdict("0 passed, 0 failed, 0 skipped\n")[1])


class Exemptions(unittest.TestCase):
    def test_an_old_file_stays_exempt_when_it_moves_and_its_old_name_does_not(self):
        with tempfile.TemporaryDirectory() as name:
            root = pathlib.Path(name)

            def commit():
                git = ["git", "-c", "user.name=test", "-c", "user.email=test@localhost", "-c", "commit.gpgsign=false"]
                for words in (["init"], ["add", "--all"], ["commit", "-m", "change"]):
                    subprocess.run([*git, *words], cwd=root, check=True, capture_output=True)

            (root / "Scripts").mkdir()
            (root / lint.EXEMPT).write_text("old.py\n")
            (root / "old.py").write_text("import os\n")
            commit()
            (root / "old.py").rename(root / "moved.py")
            self.assertEqual([lint.EXEMPT], lint.new_files(root))
            commit()
            (root / "moved.py").write_text("rewritten = True\n")
            (root / "old.py").write_text("new = True\n")
            self.assertEqual([lint.EXEMPT, "old.py"], lint.new_files(root))


class WithoutPip(unittest.TestCase):
    def setUp(self):
        cache = tempfile.TemporaryDirectory()
        self.addCleanup(cache.cleanup)
        self.install_debian = mock.Mock()
        patch = mock.patch.multiple(
            dependencies, CACHE=pathlib.Path(cache.name), PIP=("false",), install_debian=self.install_debian,
            populate=mock.Mock(),
        )
        patch.start()
        self.addCleanup(patch.stop)

    def test_a_linter_names_the_package_and_does_not_install_it(self):
        for linter in (lint.ruff, lint.mypy, lint.shellcheck, lint.deno):
            with self.assertRaisesRegex(dependencies.InstallError, "apt-get install python3-pip"):
                linter(["file"])
        self.install_debian.assert_not_called()

    def test_installing_the_test_dependencies_includes_it(self):
        with contextlib.redirect_stdout(io.StringIO()):
            dependencies.install()
        self.assertIn("python3-pip", self.install_debian.call_args.args[0])
