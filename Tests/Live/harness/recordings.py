"""The archives of what each release stored. Tests/Fixtures/releases/README.md describes them."""

import atexit
import functools
import pathlib
import shutil
import subprocess
import tempfile

import harness

ARCHIVES = harness.FIXTURES / "releases"
# The releases whose charts are recorded, and upgrade in place.
CHART_VERSIONS = ("1.0.0", "1.1.0", "2.0.0", "2.1.0")


def archive(version: str) -> pathlib.Path:
    return ARCHIVES / f"{version}.tar.gz"


def pack(folder: pathlib.Path, target: pathlib.Path) -> None:
    """The archive depends only on the files' names, modes and bytes."""
    subprocess.run(["tar", "--create", "--file", target, "--use-compress-program=gzip --best --no-name",
                    "--format=ustar", "--sort=name", "--mtime=@0", "--owner=0", "--group=0", "--numeric-owner",
                    "--directory", folder, *sorted(entry.name for entry in folder.iterdir())], check=True)


@functools.cache
def unpacked(version: str) -> pathlib.Path:
    """A release's files. All tests of a process share them, so copy a file before anything changes it."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix=f"aviary-{version}-"))
    atexit.register(shutil.rmtree, folder)
    # The archive has no times, and a file from 1970 would count as an old one.
    subprocess.run(["tar", "--extract", "--file", archive(version), "--touch", "--no-same-owner",
                    "--directory", folder], check=True)
    return folder


def chart(version: str) -> pathlib.Path:
    return unpacked(version) / "chart/chart.tgz"
