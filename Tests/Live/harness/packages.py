"""Debian packages of Aviary, for the tests that install one. They are uncompressed, which saves time on both sides."""

import os
import pathlib
import re
import subprocess
import tempfile

import harness

UNCOMPRESSED = {"DPKG_DEB_COMPRESSOR_TYPE": "none"}


def build(program: str | pathlib.Path, folder: pathlib.Path, suffix: str = "+test") -> pathlib.Path:
    """Packages a program. The suffix makes it an upgrade of the release with the same version."""
    version = subprocess.check_output([program, "--version"], text=True).split()[-1]
    subprocess.run([harness.ROOT / "Scripts/release", "--program", program, "--out", folder, f"v{version}{suffix}"],
                   env=os.environ | UNCOMPRESSED, stdout=subprocess.DEVNULL, check=True)
    return next(folder.glob(f"aviary_{version}{suffix}_*.deb"))


def version(package: pathlib.Path) -> str:
    return subprocess.check_output(["dpkg-deb", "--field", package, "Version"], text=True).strip()


def successor(package: pathlib.Path, folder: pathlib.Path) -> pathlib.Path:
    """The same files with a higher version."""
    higher = f"{version(package)}.1"
    target = folder / f"aviary_{higher}.deb"
    with tempfile.TemporaryDirectory() as scratch:
        root = pathlib.Path(scratch, "root")
        subprocess.run(["dpkg-deb", "--raw-extract", package, root], check=True)
        control = root / "DEBIAN/control"
        control.write_text(re.sub(r"(?m)^Version: .*", f"Version: {higher}", control.read_text()))
        subprocess.run(["dpkg-deb", "--build", root, target], env=os.environ | UNCOMPRESSED, stdout=subprocess.DEVNULL,
                       check=True)
    return target
