"""The argument that names an earlier release's program."""

import argparse
import os
import re
import shutil
import subprocess


def version(path: str) -> str:
    """Empty if this is not Aviary."""
    try:
        run = subprocess.run([path, "--version"], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60)
    except (OSError, subprocess.TimeoutExpired):
        return ""
    return run.stdout.strip() if re.match(r"(aviary )?\d+\.\d+\.\d+", run.stdout) else ""


def program(name: str) -> str:
    if (path := shutil.which(name)) and version(path):
        return os.path.abspath(path)
    raise argparse.ArgumentTypeError(f"{name} is not Aviary's program")


def add_argument(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("earlier", type=program, metavar="PROGRAM", help="the `aviary` of an earlier release")
