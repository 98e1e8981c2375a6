"""The check that keeps the tools' dependencies out of the server and the libraries."""

import copy
import pathlib
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "Scripts/support"))
import footprint

X509 = {"product": ["X509", "swift-certificates", None, None]}


class Footprint(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.manifest = footprint.read_manifest()

    def problems_with(self, target, dependency):
        manifest = copy.deepcopy(self.manifest)
        next(each for each in manifest["targets"] if each["name"] == target)["dependencies"].append(dependency)
        return footprint.problems(manifest)

    def test_the_tools_may_depend_on_anything(self):
        self.assertEqual([], self.problems_with("AviaryShell", X509))

    def test_a_package_is_found_behind_a_conditional_target(self):
        self.assertIn("AviaryClient must build without swift-certificates", self.problems_with("AviaryTLS", X509))

    def test_the_server_may_not_depend_on_the_client(self):
        self.assertEqual(["aviary-server must build without AviaryClient"],
                         self.problems_with("AviaryLaunch", {"byName": ["AviaryClient", None]}))

    def test_applications_are_offered_no_program(self):
        program = {"name": "aviary", "targets": ["aviary"], "type": {"executable": None}}
        self.assertEqual(["the program aviary must not be listed among the products"],
                         footprint.problems(self.manifest | {"products": [*self.manifest["products"], program]}))

    def test_a_renamed_product_is_not_passed_over(self):
        with self.assertRaises(LookupError):
            footprint.problems(self.manifest | {"products": []})
