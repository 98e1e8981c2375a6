"""Checks that the server and the libraries do not depend on what only the tools need.

It reads the manifest's dependencies, since SwiftPM compiles those whether or not a file imports them.
"""

import json
import pathlib
import subprocess
import sys
import tempfile
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[2]
SECOND_BORINGSSL = frozenset({"swift-certificates", "swift-crypto"})
TOOLBOX = frozenset({
    "AviaryBulkTools", "AviaryClient", "AviaryCommandLine", "AviaryIssuing", "AviaryRecipes", "AviaryShell",
    "AviarySimulation", "AviaryTools", "hdrhistogram-swift",
})
# For each product, the targets and packages that its build must not compile.
EXCLUDED = {
    "aviary-server": SECOND_BORINGSSL | TOOLBOX,
    "AviaryClient": SECOND_BORINGSSL,
    "AviaryRecipes": SECOND_BORINGSSL,
    "AviaryTesting": SECOND_BORINGSSL,
}

Manifest = dict[str, Any]


def read_manifest() -> Manifest:
    # A build may hold the lock of the usual folder.
    with tempfile.TemporaryDirectory() as scratch:
        dump = subprocess.run(["swift", "package", "--scratch-path", scratch, "dump-package"],
                              cwd=ROOT, stdout=subprocess.PIPE, check=True)
    manifest: Manifest = json.loads(dump.stdout)
    return manifest


def name_of(dependency: dict[str, list[str]]) -> str:
    """The name of a target, or of the package that a product comes from."""
    ((kind, fields),) = dependency.items()
    return fields[1] if kind == "product" else fields[0]


def compiled_for(product: str, manifest: Manifest) -> set[str]:
    """The targets and packages that a product needs, with every trait on."""
    dependencies = {target["name"]: target["dependencies"] for target in manifest["targets"]}
    pending = [name for each in manifest["products"] if each["name"] == product for name in each["targets"]]
    # SwiftPM makes a product of each executable target.
    if any(each["name"] == product and each["type"] == "executable" for each in manifest["targets"]):
        pending.append(product)
    if not pending:
        raise LookupError(f"Package.swift has no product {product}")

    found: set[str] = set()
    while pending:
        name = pending.pop()
        if name not in found:
            found.add(name)
            pending += map(name_of, dependencies.get(name, []))
    return found


def problems(manifest: Manifest) -> list[str]:
    found = [f"{product} must build without {name}"
             for product, excluded in EXCLUDED.items() for name in sorted(compiled_for(product, manifest) & excluded)]
    # An application's `swift build` may build any listed program, also with the traits off that the program needs.
    return found + [f"the program {each['name']} must not be listed among the products"
                    for each in manifest["products"] if "executable" in each["type"]]


def main() -> None:
    found = problems(read_manifest())
    for problem in found:
        print(f"Package.swift: {problem}; see Design/0004-dependencies.md", file=sys.stderr)
    sys.exit(bool(found))


if __name__ == "__main__":
    main()
