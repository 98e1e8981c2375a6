"""Measures the change feed on three members: whether a reader keeps up with half of their write capacity, and
what 16 stalled readers cost the writers. Run it on an otherwise idle machine."""

import argparse
import contextlib
import json
import socket
import statistics
import subprocess
import threading
import time
from collections.abc import Iterator

import harness
from harness import ensembles

AVIARY = str(harness.BIN / "aviary")
LOGIN = f"digest:{harness.SUPER_USER}"
STALLED_READERS = 16


def write(hosts: str, seconds: int, *options: str) -> float:
    """Pipelined sets of 100 bytes; returns how many were done in a second."""
    command = [AVIARY, "bench", hosts, "--workload", "set", "--seconds", str(seconds), "--json", *options]
    return float(json.loads(subprocess.check_output(command))["throughput"])


@contextlib.contextmanager
def stalled_readers(address: tuple[str, int]) -> Iterator[None]:
    with contextlib.ExitStack() as stack:
        for _ in range(STALLED_READERS):
            reader = stack.enter_context(socket.create_connection(address))
            reader.sendall(f"feed {json.dumps({'auth': LOGIN})}\n".encode())
            if b'"reset"' not in (line := reader.recv(100)):
                raise RuntimeError(f"a reader was refused: {line!r}")
        yield


@contextlib.contextmanager
def lags(hosts: str) -> Iterator[list[float]]:
    """Runs `aviary changes /`, and collects the age in seconds of each progress mark that it prints."""
    ages: list[float] = []
    reader = subprocess.Popen([AVIARY, "changes", "/", "--server", hosts, "--auth", LOGIN], stdout=subprocess.PIPE)
    marks = subprocess.Popen(["grep", "--line-buffered", "-F", '{"type":"progress"'], stdin=reader.stdout,
                             stdout=subprocess.PIPE)

    def collect() -> None:
        ages.extend(time.time() - json.loads(line)["timeMilliseconds"] / 1000 for line in marks.stdout or ())

    collector = threading.Thread(target=collect)
    collector.start()
    try:
        harness.wait_until(lambda: ages, what="that the reader starts")
        yield ages
        if reader.poll() is not None:
            raise RuntimeError("the reader has lost its stream")
    finally:
        reader.kill()
        reader.wait()
        marks.wait()
        collector.join()


def spread(values: list[float], form: str) -> str:
    return f"{statistics.median(values):{form}} ({min(values):{form}} to {max(values):{form}})"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=5, help="of each measurement")
    options = parser.parse_args()
    ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3, settings=("preAllocSize=65536",))
    alone, stalled, followed, lag = [], [], [], []
    try:
        ensemble.start()
        for number in range(1, options.rounds + 1):
            alone.append(write(ensemble.hosts, options.seconds))
            with stalled_readers(ensemble[3].address):
                stalled.append(write(ensemble.hosts, options.seconds))
            with lags(ensemble[1].hosts) as ages:
                followed.append(write(ensemble.hosts, options.seconds, "--rate", str(round(alone[-1] / 2))))
            lag.append(max(ages))
            print(f"round {number}: {alone[-1]:.0f}, {stalled[-1]:.0f}, {followed[-1]:.0f} writes a second; "
                  f"lag {lag[-1]:.2f} s", flush=True)
    finally:
        ensemble.stop()
    print("medians, with the lowest and highest round:")
    print(f"writes a second without readers:  {spread(alone, ',.0f')}")
    print(f"with {STALLED_READERS} stalled readers:          {spread(stalled, ',.0f')}")
    print(f"at half the rate, with a reader:  {spread(followed, ',.0f')}")
    print(f"that reader's longest lag, in s:  {spread(lag, '.2f')}")
