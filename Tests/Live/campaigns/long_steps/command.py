"""Measures how long a quiet client waits while a server does work that grows with its data.

Each row has the longest wait, and the most CPU time that the server spent during one wait. That includes the
server's other threads, so run this on an idle machine. Servers have their default timeouts.

The exit status is 1 if there was an election, a client was dropped, or work was left undone. Times do not count.

examples:
  Scripts/campaign long-steps                            one server with a million nodes or watches
  Scripts/campaign long-steps --members 3 --factor 10    no election at ten times that size
"""

import argparse
import signal
import sys

import harness
from campaigns.long_steps import scenarios
from campaigns.long_steps.stage import Stage
from harness import bulk, rawclient

ROW = "{:>9} {:>11}  {}"


def options_given():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--factor", type=float, default=1, help="the size, in millions of nodes or watches (1)")
    parser.add_argument("--members", type=int, choices=(1, 3, 5), default=1, help="how many servers (1)")
    parser.add_argument("--only", action="append", choices=scenarios.ALL, help="only this scenario; may be repeated")
    # Importing `ensembles` has already taken this option from the command line.
    parser.add_argument("--server", help="the command of the server, with {cfg} for its configuration file")
    options = parser.parse_args()
    if options.factor * scenarios.MILLION < bulk.BATCH:
        parser.error(f"--factor must be at least {bulk.BATCH / scenarios.MILLION}")
    return options


def show(measurement):
    times = (f"{seconds * 1000:.0f} ms" for seconds in (measurement.seconds, measurement.cpu_seconds))
    print(ROW.format(*times, measurement.name), flush=True)


def main():
    options = options_given()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    print(ROW.format("wait", "server CPU", "while"), flush=True)
    names, failed = options.only or scenarios.ALL, 0
    for name in names:
        with Stage(options.members, report=show) as stage:
            try:
                scenarios.ALL[name](stage, round(options.factor * scenarios.MILLION))
            except (AssertionError, OSError, harness.TooLong, rawclient.Refused) as error:
                failed += 1
                logs = (server.log_tail(10) for server in harness.servers)
                print(f"FAIL {name}: {error}", *logs, sep="\n", flush=True)
    print(f"{len(names) - failed} passed, {failed} failed")
    sys.exit(1 if failed else 0)
