"""Packaging/tested-versions.txt, beside Package.swift and the versions that this checkout resolved."""

import json
import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]


def by_name(packages):
    """The versions as numbers, by SwiftPM's name for each URL."""
    return {url.rpartition("/")[2].removesuffix(".git").lower(): tuple(map(int, version.split(".")))
            for url, version in packages}


def listed_versions():
    lines = (ROOT / "Packaging/tested-versions.txt").read_text().splitlines()
    return by_name(line.split() for line in lines if line and not line.startswith("#"))


def minimum_versions(package):
    manifest = (ROOT / package / "Package.swift").read_text()
    return by_name(re.findall(r'\.package\(url: "(.*?)", from: "(.*?)"', manifest))


def disagreements(listed, resolved):
    """The packages in which the list is wrong. A version that upstream published later is not the list's fault."""
    untested = [name for name in listed if name in resolved and listed[name] > resolved[name]]

    # Later versions can add or drop transitive packages.
    has_later_versions = any(resolved[name] > listed[name] for name in listed if name in resolved)
    on_one_side = [] if has_later_versions else listed.keys() ^ resolved.keys()
    return sorted([*untested, *on_one_side])


class List(unittest.TestCase):
    def test_it_agrees_with_the_versions_that_the_tests_use(self):
        only_in_examples = minimum_versions("Examples").keys() - minimum_versions(".").keys()
        for package, unused in (".", only_in_examples), ("Examples", ()):
            with self.subTest(package):
                file = ROOT / package / "Package.resolved"
                if not file.exists():
                    self.skipTest("SwiftPM has not resolved the packages yet")
                pins = json.loads(file.read_text())["pins"]
                resolved = by_name((pin["location"], pin["state"]["version"]) for pin in pins)
                listed = {name: version for name, version in listed_versions().items() if name not in unused}
                self.assertEqual(
                    [], disagreements(listed, resolved),
                    "correct Packaging/tested-versions.txt, or run Packaging/pin-dependencies to use its versions")

    def test_no_version_is_below_the_range_of_a_manifest(self):
        listed = listed_versions()
        for package in ".", "Examples":
            minimums = minimum_versions(package)
            self.assertIn("swift-nio", minimums.keys() & listed.keys())
            self.assertEqual([], [name for name in listed if listed[name] < minimums.get(name, ())])


class Agreement(unittest.TestCase):
    def setUp(self):
        self.listed = {"nio": (2, 9, 0), "atomics": (1, 3, 0)}

    def test_a_listed_version_that_the_tests_did_not_reach_is_wrong(self):
        self.assertEqual(["nio"], disagreements(self.listed, {"nio": (2, 8, 0), "atomics": (1, 4, 0)}))

    def test_a_missing_or_unused_package_is_wrong(self):
        self.assertEqual(["log"], disagreements(self.listed, self.listed | {"log": (1, 0, 0)}))
        self.assertEqual(["atomics"], disagreements(self.listed, {"nio": (2, 9, 0)}))

    def test_later_versions_upstream_may_bring_other_packages(self):
        self.assertEqual([], disagreements(self.listed, {"nio": (2, 10, 0), "log": (1, 0, 0)}))
