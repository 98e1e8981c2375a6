"""The parts of Scripts/test and Scripts/check that decide whether a run is green."""

import contextlib
import importlib
import io
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

SCRIPTS = pathlib.Path(__file__).resolve().parents[2] / "Scripts"
sys.path.insert(0, str(SCRIPTS / "support"))
dependencies = importlib.import_module("dependencies")
lint = importlib.import_module("lint")
summary = importlib.import_module("summary")


def junit(*bodies, suite="short"):
    cases = "".join(f'<testcase classname="{suite}" name="one">{body}</testcase>' for body in bodies)
    return f"<testsuites><testsuite>{cases}</testsuite></testsuites>"


class Summary(unittest.TestCase):
    def verdict(self, results, log="", status=0, is_ci=True):
        step = summary.parse_step("step", status, 1, log, results)
        lines, succeeded = summary.summarize([step], "long.* | slow", is_ci)
        return lines[-1], succeeded

    def test_an_unlisted_skip_fails_only_in_ci(self):
        results = junit("", "", '<skipped message="no Curator"/>')
        self.assertEqual(("2 passed, 1 failed, 0 skipped", False), self.verdict(results))
        self.assertEqual(("2 passed, 0 failed, 1 skipped", True), self.verdict(results, is_ci=False))
        self.assertFalse(self.verdict(None, "SKIPPED locks (no Curator (5.9))")[1])

    def test_a_listed_skip_must_match_in_name_and_reason(self):
        self.assertTrue(self.verdict(junit('<skipped message="slow"/>', suite="long"))[1])
        self.assertFalse(self.verdict(junit('<skipped message="no Java"/>', suite="long"))[1])
        self.assertFalse(self.verdict(junit('<skipped message="slow"/>'))[1])

    def test_swift_testing_is_counted(self):
        other_tier = "<skipped>long is not in AVIARY_TIERS</skipped>"
        results = junit("", "<skipped>dig is not installed</skipped>", "<skipped/>", "<failure/>", other_tier)
        self.assertEqual(("1 passed, 1 failed, 2 skipped", False), self.verdict(results, status=1, is_ci=False))

    def test_a_crash_or_an_empty_run_fails(self):
        self.assertFalse(self.verdict(junit(""), status=139)[1])
        self.assertFalse(self.verdict(junit("<error/>"))[1])
        self.assertFalse(self.verdict("<testsuites>")[1])
        self.assertFalse(self.verdict(junit())[1])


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
            self.assertEqual(([lint.EXEMPT], ["moved.py"]), lint.new_and_exempt_files(root))
            commit()
            (root / "moved.py").write_text("rewritten = True\n")
            (root / "old.py").write_text("new = True\n")
            self.assertEqual(([lint.EXEMPT, "old.py"], ["moved.py"]), lint.new_and_exempt_files(root))


class Build(unittest.TestCase):
    def test_it_names_the_build_system_that_its_precompiled_header_fits(self):
        with tempfile.TemporaryDirectory() as folder:
            for name in ("swift", "swiftc"):
                program = pathlib.Path(folder, name)
                program.write_text('#!/bin/sh\necho "$@"\n')
                program.chmod(0o755)
            variables = {"PATH": f"{folder}:{os.environ['PATH']}", "CC": "true", "AVIARY_BUILD": folder}
            arguments = subprocess.check_output([SCRIPTS / "build"], env=variables, text=True)
        self.assertIn("-include-pch", arguments)
        self.assertIn("--build-system native", arguments)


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
        for linter in (lint.ruff, lint.mypy, lint.shellcheck, lint.deno, lint.ansible_lint):
            with self.assertRaisesRegex(dependencies.InstallError, "apt-get install python3-pip"):
                linter(["file"])
        self.install_debian.assert_not_called()

    def test_installing_the_test_dependencies_includes_it(self):
        with contextlib.redirect_stdout(io.StringIO()):
            dependencies.install()
        self.assertIn("python3-pip", self.install_debian.call_args.args[0])
