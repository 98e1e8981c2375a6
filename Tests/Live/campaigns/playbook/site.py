"""A site under the playbook, with the checks that every change of its inventory must pass."""

import itertools
import pathlib
import random
import re
import time

from harness.managed import ManagedMachine
from harness.playbook import SERVERS, PlaybookCase


def note(text: str) -> None:
    print(f"    {text}", flush=True)


class Site(PlaybookCase):
    """Cases share a site, since installing one takes several runs of the playbook."""

    # The command sets the earlier release's package, if it has one.
    earlier: pathlib.Path | None = None
    maxDiff = None
    # How long a dead machine delays a run.
    ssh_seconds = 10

    def setUp(self) -> None:
        super().setUp()
        self.random = random.Random()
        self.numbers = itertools.count(1)

    def ensure_installed(self) -> None:
        if not self.writers:
            self.deploy_inventory()
            self.start_applications()

    def unused_name(self) -> str:
        """A name for a fresh machine. Once each has been used, those of former members return."""
        unused = [name for name in SERVERS if name not in self.members and not (self.orders / name).exists()]
        name = (unused or self.retired)[0]
        if name in self.retired:
            self.retired.remove(name)
            self.discard(name)
        return name

    def retire(self, name: str) -> None:
        self.members.remove(name)
        self.retired.append(name)

    def restarts(self, since: float) -> list[ManagedMachine]:
        """The members whose servers were stopped after that time, in order."""
        stops = {seconds: machine for machine in map(self.machine, self.members)
                 for seconds, *event in machine.events() if seconds > since and event == ["stopping", "aviary"]}
        return [stops[seconds] for seconds in sorted(stops)]

    def apply(self, restarts: bool) -> None:
        """Takes a change of the inventory through --check, a run, and a second run."""
        self.preview()
        began, leader = time.time(), self.leader()
        run = self.converge()
        self.assertGreater(run.changes, 0, run.summary())

        order = self.restarts(began)
        note(f"{run.changes} changes in {len(run.tasks)} tasks, restarts: {[each.number for each in order]}")
        self.assertCountEqual(self.members if restarts else [], [each.name for each in order], "the restarts")
        if restarts:
            self.assertIs(leader, order[-1], "the leader is last")
        for earlier, later in itertools.pairwise(order):
            self.assertLess(earlier.rejoined(), later.last("stopping"), "one at a time")

    def assert_configured(self, machine: ManagedMachine) -> None:
        super().assert_configured(machine)
        # `conf` does not have this key, but each reload logs it.
        *_, level = re.findall(r"aviary reload: .* level=(\w+)", machine.log_text())
        self.assertEqual(self.settings.get("minimumLogLevel", "info"), level)

    def assert_stops(self, task: str) -> None:
        """A run fails at a task with these words in its name."""
        run = self.play()
        self.assertNotEqual(0, run.status, run.summary())
        self.assertIn(task, run.tasks[-1], run.summary())
