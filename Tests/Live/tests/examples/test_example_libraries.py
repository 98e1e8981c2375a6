"""What SwiftPM plans to compile for a package that uses one of the examples' libraries. Nothing is compiled."""

import pathlib
import re
import subprocess
import tempfile
import unittest

import harness
from harness.marks import only_in_full

MANIFEST = """// swift-tools-version: 6.2
import PackageDescription
let package = Package(name: "App", {})
"""
LIBRARIES = {"HelixCluster", "MidoNetStorage", "OpenNetVMDatastore"}
TLS_MODULES = {"AviaryTLS", "CNIOBoringSSL"}
# Only the tools need swift-crypto's copy of BoringSSL.
CRYPTO_MODULES = TLS_MODULES | {"CCryptoBoringSSL"}


@only_in_full
class Libraries(unittest.TestCase):
    def linked_modules(self, traits=""):
        """The modules in the program of the README's manifest, if it uses all libraries."""
        readme = (harness.ROOT / "Examples/README.md").read_text()
        lines = re.search(r"^dependencies: .*\ntargets: .*$", readme, re.MULTILINE)[0]
        lines = re.sub(r'\.\./aviary(/[^"]*")', lambda path: f"{harness.ROOT}{path[1]}{traits}", lines)
        product = re.search(r"\.product\(.*?\)", lines)[0]
        lines = lines.replace(product, ", ".join(product.replace("OpenNetVMDatastore", name) for name in LIBRARIES))
        with tempfile.TemporaryDirectory() as folder:
            package = pathlib.Path(folder) / "App"
            (package / "Sources/App").mkdir(parents=True)
            (package / "Sources/App/main.swift").touch()
            (package / "Package.swift").write_text(MANIFEST.format(lines))
            run = subprocess.run(
                ["swift", "build", "--build-system", "native", "--print-manifest-job-graph"],
                cwd=package, capture_output=True, text=True, check=False, timeout=600)
            self.assertEqual(0, run.returncode, run.stderr)
            plan = (package / ".build/debug.yaml").read_text()
        inputs = re.search(r'^  "C\.App-[^"]*\.exe":\n.*\n(.*)', plan, re.MULTILINE)[1]
        return set(re.findall(r"/(\w+)\.build/", inputs))

    def test_tls_is_not_compiled_by_default(self):
        self.assertEqual(LIBRARIES, self.linked_modules() & (LIBRARIES | CRYPTO_MODULES))

    def test_the_trait_adds_tls(self):
        self.assertEqual(TLS_MODULES, self.linked_modules(', traits: ["TLS"]') & CRYPTO_MODULES)
