"""Tests the package, the image, the chart and durability on a real kernel, in a Debian guest under QEMU.

It needs root, installs QEMU, and builds the guest once. Without KVM the processor is emulated, so the cases raise
timeouts, and judge no speed. The guest's network ends in a private namespace.
"""

import argparse
import contextlib
import os
import pathlib
import random
import signal
import subprocess
import sys
import tempfile
import time
import unittest

import harness
from campaigns import earlier_release
from campaigns.host import containers, guest, image, kubernetes, limits, package, playbook, storage
from campaigns.host.case import GuestCase, fill_share
from harness import packages

MODULES = (package, playbook, storage, limits, containers, kubernetes)


def name_of(test):
    return test.id().removeprefix(f"{__package__}.").replace(".test_", ".")


class Verdicts(unittest.TestResult):
    def startTest(self, test):
        super().startTest(test)
        self.began, self.earlier_failures = time.monotonic(), len(self.failures)
        print(name_of(test), flush=True)

    def stopTest(self, test):
        if len(self.failures) > self.earlier_failures:
            test.guest.kill()

    def report(self, verdict, test):
        print(f"{verdict} {name_of(test)} ({time.monotonic() - self.began:.0f} s)", flush=True)

    def addSuccess(self, test):
        self.report("PASSED", test)

    def addSkip(self, test, reason):
        super().addSkip(test, reason)
        self.report(f"NOT TESTED ({reason})", test)

    def addFailure(self, test, error):
        super().addFailure(test, error)
        print(self.failures[-1][1], flush=True)
        if not self.shouldStop:
            with contextlib.suppress(OSError):
                print(test.evidence())
        self.report("FAILED", test)

    addError = addFailure

    def interrupt(self, *_):
        """Fails the current case, which lets it clean up."""
        self.stop()
        raise RuntimeError("interrupted")


def make_package(folder):
    program = harness.BIN / "aviary"
    if not earlier_release.version(str(program)):
        sys.exit(f"{program} is missing: run Scripts/build, or pass --package")
    return packages.build(program, pathlib.Path(folder))


def existing_file(name):
    if not os.path.isfile(name):
        raise argparse.ArgumentTypeError(f"{name} is not a file")
    return pathlib.Path(name).absolute()


def parse():
    """The options, and the cases that they select."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cases", nargs="*", metavar="CASE", help="run only the cases whose names contain this")
    parser.add_argument("--list", action="store_true", help="print the names of the cases")
    parser.add_argument("--package", type=existing_file, metavar="DEB", help="test this instead of the release build")
    parser.add_argument("--earlier", type=existing_file, metavar="DEB", help="the package to upgrade from")
    parser.add_argument("--ansible", metavar="PROGRAM", help="use this ansible-playbook instead of the tests' own")
    parser.add_argument("--emulate", action="store_true", help="do without KVM, which may hang in a virtual machine")
    parser.add_argument("--cuts", type=int, default=30, help="the power cuts of each case (30)")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32), help="for the writes and the cuts")
    options = parser.parse_args()
    tests = [test for module in MODULES for suite in unittest.defaultTestLoader.loadTestsFromModule(module)
             for test in suite]
    for word in options.cases:
        if not any(word in name_of(test) for test in tests):
            parser.error(f"no case has {word} in its name; see --list")
    if options.cuts < 1:
        parser.error("--cuts must be at least 1")
    return options, [test for test in tests if any(word in name_of(test) for word in options.cases or [""])]


def main():
    options, tests = parse()
    if options.list:
        print(*map(name_of, tests), sep="\n")
        return
    if os.geteuid() != 0:
        sys.exit("root is needed to build the guest, and for its network")
    # The guest's users read the files that the cases share with it.
    os.umask(0o022)
    verdicts = Verdicts()
    with tempfile.TemporaryDirectory(prefix="aviary-package-") as folder:
        try:
            system = image.install()
            for case in {type(test) for test in tests}:
                case.download()
            options.package = options.package or make_package(folder)
        except (harness.dependencies.InstallError, subprocess.CalledProcessError) as error:
            sys.exit(f"the guest cannot be prepared: {error}")
        uses_kvm = guest.has_kvm() and not options.emulate
        print(f"seed {options.seed}, {'KVM' if uses_kvm else 'emulated processor'}", flush=True)
        GuestCase.options = options
        for number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(number, verdicts.interrupt)
        with guest.fresh(system, uses_kvm) as GuestCase.guest:
            fill_share(GuestCase.guest, options.package)
            unittest.TestSuite(tests).run(verdicts)
    print(f"{len(tests)} selected, {len(verdicts.failures)} failed, {len(verdicts.skipped)} not tested")
    sys.exit(1 if verdicts.failures or verdicts.skipped or verdicts.shouldStop else 0)
