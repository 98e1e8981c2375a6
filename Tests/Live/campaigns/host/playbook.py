"""The Ansible playbook under systemd.

The guest is one of three members, and also keeps the backup, so both units run under systemd. The other two members
are machines in namespaces, which cost far less than two more guests.
"""

import contextlib
import subprocess

from campaigns.host.case import SLOW_MEMBERS, note
from campaigns.host.guest import OUTSIDE, PATIENCE_SECONDS, Guest
from campaigns.host.package import PackageCase
from harness import dependencies
from harness.deployment import ip
from harness.installed import HOSTS
from harness.playbook import SERVERS, PlaybookCase


class GuestMachine:
    """The guest, with as much of a `ManagedMachine` as the playbook's checks use."""

    def __init__(self, guest: Guest, number: int, name: str, address: str) -> None:
        self.guest, self.number, self.name, self.ip = guest, number, name, address
        self.run = guest.run

    def is_running(self) -> bool:
        return True

    def attempt(self, line: str) -> subprocess.CompletedProcess[str]:
        return subprocess.CompletedProcess(line, *self.guest.attempt(line))


class Playbook(PackageCase, PlaybookCase):
    # The machines join the guest's network.
    network = staticmethod(contextlib.nullcontext)
    ssh_seconds = PATIENCE_SECONDS

    @classmethod
    def download(cls) -> None:
        dependencies.install_ansible()

    def setUp(self) -> None:
        PackageCase.setUp(self)
        PlaybookCase.setUp(self)
        self.ansible = self.options.ansible
        self.settings = dict(line.split("=") for line in SLOW_MEMBERS)
        self.keepers = self.members[:1]

        self.member = member = GuestMachine(self.guest, *SERVERS[self.members[0]])
        self.machines[member.name] = member
        ip(f"route replace {member.ip} dev guest")
        self.guest.write("/etc/hosts", "127.0.1.1 guest", *HOSTS.splitlines())
        self.guest.run(f"ip address replace {member.ip}/32 dev eth0",
                       f"ip route replace 10.0.0.0/24 via {OUTSIDE} src {member.ip}",
                       self.admission, "rm -f /var/cache/aviary.deb", "systemctl start ssh")
        self.addCleanup(self.guest.write, "/etc/hosts", "127.0.0.1 localhost", "127.0.1.1 guest", "::1 localhost")

    def state(self) -> dict[str, object]:
        return super().state() | {unit: self.guest.unit("MainPID", unit) for unit in ("aviary", "aviary-backup")}

    def stops(self) -> int:
        return self.journal("info").count("Stopping aviary.service")

    def test_first_run(self) -> None:
        self.package = self.options.package
        note(f"{self.converge().changes} changes")
        self.start_applications()
        self.assert_nothing_lost()

        # A standalone server that the package had started would have been stopped again.
        self.assertEqual((0, "0"), (self.stops(), self.guest.unit("NRestarts")))

    def test_upgrade(self) -> None:
        if not self.options.earlier:
            self.skipTest("pass --earlier")
        self.package = self.options.earlier
        self.deploy_inventory()
        self.start_applications()

        self.package = self.options.package
        note(f"{self.converge().changes} changes")
        self.assertEqual(1, self.stops())
