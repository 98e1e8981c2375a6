#!/usr/bin/env python3
"""Short for `Scripts/bench --only tls`, with three rounds and without a change to docs/benchmarks.md."""

import os
import pathlib
import sys

ROOT = pathlib.Path(__file__).resolve().parents[1]
BENCH = f"{ROOT}/Scripts/bench"

if __name__ == "__main__":
    os.execv(BENCH, [BENCH, "--only", "tls", "--rounds", "3", "--out", f"{ROOT}/.build/bench", *sys.argv[1:]])
