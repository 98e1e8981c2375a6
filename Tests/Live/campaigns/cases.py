"""Runs a campaign that is written as unittest cases."""

import signal
import sys
import unittest

import harness


def run(suite, seconds):
    """Gives each case this much time, and returns whether all passed."""

    class Result(unittest.TextTestResult):
        def startTest(self, test):
            super().startTest(test)
            harness.limit_time(seconds)
            for number in (signal.SIGINT, signal.SIGTERM):
                signal.signal(number, self.interrupt)

        def interrupt(self, *_):
            """Fails the current case, which lets it clean up."""
            self.stop()
            raise SystemExit("interrupted")

        def addFailure(self, test, error):
            super().addFailure(test, error)
            print(harness.log_tails(), flush=True)

        addError = addFailure

        def addSkip(self, test, reason):
            super().addSkip(test, reason)
            print(f"SKIPPED {test} ({reason})", flush=True)

    return unittest.TextTestRunner(sys.stdout, verbosity=2, resultclass=Result).run(suite).wasSuccessful()
