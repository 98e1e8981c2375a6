"""The layout of Tests/Live."""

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
