"""The layout of the tests."""

import pathlib
import re
import unittest

LIVE = pathlib.Path(__file__).resolve().parents[1] / "Live"


class Layout(unittest.TestCase):
    def test_nothing_imports_a_test(self):
        files = list(LIVE.rglob("*.py"))
        self.assertTrue(files)
        imports = re.compile(r"^ *(from|import) (tests\b|test_)", re.MULTILINE)
        self.assertEqual([], [file.name for file in files if imports.search(file.read_text())])

    def test_every_swift_suite_has_a_tier(self):
        files = list(LIVE.parent.glob("*Tests/**/*.swift"))
        self.assertTrue(files)
        # A top-level type with a test in it, and the line above it.
        suites = re.compile(r"(?m)^(.*)\n(?:@.* )?(?:final )?(?:struct|class|actor) .*\n(?: .*\n|\n)*? +@Test")
        above = [(file.name, line) for file in files for line in suites.findall(file.read_text())]
        tier = re.compile(r"@Suite\(\.(unit|sessions|seeded|long)\b")
        self.assertEqual([], [name for name, line in above if not tier.match(line)])
