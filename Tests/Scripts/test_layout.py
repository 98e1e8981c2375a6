"""The layout of the tests."""

import pathlib
import re
import unittest

import groups
from harness import deployment, marks, midonet_lab

LIVE = pathlib.Path(__file__).resolve().parents[1] / "Live"


class Marks(unittest.TestCase):
    def markers(self, case, test="test_it"):
        return groups.markers(LIVE / "tests/tls/test_new.py", case, getattr(case, test))[2:]

    def test_the_marks_of_a_class_and_of_its_test_add_up(self):
        @marks.timed
        class Case:
            def test_it(self): ...

            @unittest.skip("a skip replaces the function")
            @marks.not_in_ci
            def test_expensive(self): ...

        self.assertEqual(["timed", "ci"], self.markers(Case))
        self.assertEqual(["timed"], self.markers(Case, "test_expensive"))

    def test_a_class_and_its_subclass_keep_their_marks_apart(self):
        @marks.alone
        class Case:
            def test_it(self): ...

        @marks.not_in_ci
        class Marked(Case): ...

        self.assertEqual(["alone", "timed", "ci"], self.markers(Case))
        self.assertEqual([], self.markers(Marked))
        self.assertEqual(["ci"], self.markers(type("Generated", (Case,), {})))

    def test_a_harness_with_real_timeouts_needs_the_mark(self):
        for base in (deployment.DeploymentCase, midonet_lab.LabCase):
            case = type("Case", (base,), {"test_it": lambda _: None})
            with self.assertRaisesRegex(LookupError, "Case in .* has real timeouts"):
                self.markers(case)
            self.assertEqual(["timed", "ci"], self.markers(marks.timed(case)))


class Layout(unittest.TestCase):
    def test_nothing_imports_a_test(self):
        files = list(LIVE.rglob("*.py"))
        self.assertTrue(files)
        imports = re.compile(r"^ *(from|import) (tests\b|test_)", re.MULTILINE)
        self.assertEqual([], [file.name for file in files if imports.search(file.read_text())])

    def test_a_live_test_must_be_in_the_folder_of_a_group(self):
        self.assertEqual(["live", "tls", "ci"], groups.markers(LIVE / "tests/tls/test_new.py", None, lambda: None))
        for folder in (".", "tests", "tests/unknown", "tests/tls/deeper", "tests/tools/tls", "campaigns/chart"):
            with self.subTest(folder), self.assertRaisesRegex(LookupError, "into a group's folder"):
                groups.markers(LIVE / folder / "test_new.py", None, lambda: None)

    def test_the_script_and_the_workflow_know_every_group(self):
        root = LIVE.parents[1]
        accepted = re.search(r"(?m)^groups='(.*)'", (root / "Scripts/test").read_text())[1].split("|")
        jobs = re.findall(r"--group (\w+)", (root / ".github/workflows/ci.yml").read_text())
        self.assertCountEqual([*groups.GROUPS, "simulations"], accepted)
        self.assertCountEqual(accepted, jobs)

    def test_every_swift_suite_has_a_tier(self):
        files = list(LIVE.parent.glob("*Tests/**/*.swift"))
        self.assertTrue(files)
        # A top-level type with a test in it, and the line above it.
        suites = re.compile(r"(?m)^(.*)\n(?:@.* )?(?:final )?(?:struct|class|actor) .*\n(?: .*\n|\n)*? +@Test")
        above = [(file.name, line) for file in files for line in suites.findall(file.read_text())]
        tier = re.compile(r"@Suite\(\.(unit|sessions|seeded|long)\b")
        self.assertEqual([], [name for name, line in above if not tier.match(line)])
