"""A release is built by the compiler, and on the architectures, that the nightly run has tested."""

import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
WORKFLOWS = ROOT / ".github/workflows"


def found(pattern, file):
    return set(re.findall(pattern, file.read_text()))


class Compiler(unittest.TestCase):
    def test_every_image_has_the_exact_version_that_the_manual_calls_tested(self):
        (version,) = found(r"with Swift (\d+\.\d+\.\d+) \|", ROOT / "docs/support.md")
        tested = {f"{version}-bookworm"}
        expected = {
            ROOT / "Packaging/Containerfile": tested,
            WORKFLOWS / "ci.yml": tested,
            WORKFLOWS / "release.yml": tested,
            # One job follows the README on the newest compiler.
            WORKFLOWS / "nightly.yml": tested | {"latest"},
        }
        self.assertEqual(expected, {file: found(r" swift:(\S+)", file) for file in expected})
        self.assertEqual({version}, found(r"exact version of Swift, ([\d.]+),", ROOT / "Packaging/README.md"))

    def test_the_nightly_run_builds_on_the_runners_of_a_release(self):
        release, nightly = (found(r"runner: \[(.*)\]", WORKFLOWS / name) for name in ("release.yml", "nightly.yml"))
        self.assertTrue(release)
        self.assertEqual(release, nightly)
