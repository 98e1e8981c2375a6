"""Power cuts, full disks, I/O errors and freezes on journalled file systems, with the checker of `crash-test`."""

import collections
import contextlib
import re
import socket

from campaigns import crash
from campaigns.host.case import SLOW_MEMBERS, Endpoint, GuestCase, note
from campaigns.host.disk import renames_snapshot, starts_snapshot
from campaigns.host.guest import PATIENCE_SECONDS, wait

WRITERS = 3
RETAINED_SNAPSHOTS = 3
# A snapshot and a purge after every few batches.
SETTINGS = ("snapCount=100", "preAllocSize=256", f"autopurge.snapRetainCount={RETAINED_SNAPSHOTS}")
# The range of flushes at which the power fails, and the write from which they count.
AIMS = {"writes": (3, 40, None), "a snapshot": (1, 2, starts_snapshot), "a purge": (1, 3, renames_snapshot)}
# Aviary ignores forceSync=no, so the kernel is told to skip these calls and report success.
WITHOUT_SYNC = "--property 'SystemCallFilter=~fsync:0 fdatasync:0'"


class Writer(crash.Writer):
    """Creates no ephemeral nodes, since `data repair` closes all sessions."""

    def create(self):
        return super().create()._replace(flags=0)

    def written(self):
        return self.answers

    def disconnect(self):
        """Replies that have already arrived still count."""
        if self.client:
            with contextlib.suppress(OSError):
                socket.socket.shutdown(self.client.socket, socket.SHUT_RDWR)
            if self.thread:
                self.thread.join(PATIENCE_SECONDS)
            self.client.abandon()


class Member(Endpoint):
    def __init__(self, identity, disk):
        super().__init__(identity)
        self.disk, self.device = disk, f"/dev/vd{'abcd'[identity]}"
        self.mount, self.unit = f"/srv/{identity}", f"member-{identity}"
        self.configuration = f"/etc/aviary/{identity}.cfg"


class DiskCase(GuestCase):
    def setUp(self):
        super().setUp()
        self.power, self.random = self.guest.power, self.guest.power.random
        self.random.seed(f"{self.options.seed} {self.id()}")

    def set_up(self, system, count=1):
        self.members = [Member(number, disk) for number, disk in enumerate(self.guest.disks[:count], 1)]
        self.units = " ".join(member.unit for member in self.members)
        self.writers = [Writer(None, number, self.options.seed) for number in range(WRITERS)]
        self.counts = collections.Counter()
        self.addCleanup(self.power_off)
        peers = [f"server.{number}=127.0.0.1:{2887 + number}:{3887 + number}" for number in range(1, count + 1)]
        for member in self.members:
            self.guest.write(member.configuration, f"dataDir={member.mount}", *SETTINGS, *member.settings(),
                             *([*peers, *SLOW_MEMBERS] if count > 1 else []))
        self.each("wipefs -qa {device}", f"mkfs.{system} -q {{device}}", "mount --mkdir {device} {mount}",
                  "echo {identity} > {mount}/myid", "chown -R aviary: {mount}")
        self.guest.run("sync")
        self.start()
        client = self.members[0].connect()
        for path in ("/crash", *(writer.path for writer in self.writers)):
            client.create(path)
        client.close_session()
        self.assertEqual([], self.losses())

    def each(self, *lines):
        return self.guest.run(*(line.format(**vars(member)) for member in self.members for line in lines))

    def start(self, properties=""):
        """Only a standalone server may need an operator."""
        script = (f"systemd-run --quiet --collect --unit {{unit}} --uid aviary --service-type notify {properties} "
                  "aviary server {configuration}")
        if len(self.members) > 1:
            self.each(script)
        elif not self.guest.succeeds(script.format(**vars(self.members[0]))):
            refusal = self.guest.run("journalctl --sync; journalctl -t aviary -o cat | grep ^aviary: | tail -n 1")
            note(refusal)
            self.assertIn("data repair", refusal)
            self.counts["needed `data repair`"] += 1
            self.each("runuser -u aviary aviary data repair {configuration}", script)

    def losses(self):
        """Moves each writer to a random member, one to each, and compares its subtree there."""
        lost, first = [], self.random.randrange(WRITERS)
        for number, writer in enumerate(self.writers, first):
            self.assertIsNone(writer.fault)
            writer.client = self.members[number % len(self.members)].connect()
            writer.session = writer.client.session
            lost += [f"{writer.path}: {line}" for line in writer.lost()]
        return lost

    def write(self):
        for writer in self.writers:
            writer.start()
        self.wait_for_writes()

    def wait_for_writes(self):
        for writer in self.writers:
            writer.wait_for_more(crash.DEPTH + 1, PATIENCE_SECONDS)

    def power_off(self, kills_guest=False):
        """The servers are dead before their disks answer again."""
        if kills_guest:
            self.guest.kill()
        else:
            self.guest.attempt("pkill --signal KILL --uid aviary")
        for writer in self.writers:
            writer.disconnect()
        self.power.drain()
        if kills_guest:
            wait(lambda: not any(disk.is_connected for disk in self.guest.disks), "the disks are idle")
        else:
            self.guest.attempt(f"systemctl stop {self.units}")
            self.each("umount {mount}", "blockdev --flushbufs {device}")
        self.power.restore()
        if kills_guest:
            self.guest.boot()

    def power_on(self):
        # As in a boot. Status 1 means that fsck has corrected something without asking.
        files = self.each("fsck -p {device} || [ $? = 1 ]", "mount {device} {mount}", "echo {mount}/version-2/*")
        snapshots = [len(re.findall(r"/snapshot\.\w+(?: |$)", line)) for line in files.splitlines()]
        self.counts["left an unfinished snapshot"] += "/tmp.snapshot." in files
        self.counts["left an unfinished purge"] += max(snapshots) > RETAINED_SNAPSHOTS
        self.start()

    def cut_now(self):
        with self.power.lock:
            self.power.fail()
        self.power_off()
        self.power_on()


class Disks(DiskCase):
    def cut_repeatedly(self, system, count):
        self.set_up(system, count)
        self.counts["needed `data repair`"] = 0
        for number in range(1, self.options.cuts + 1):
            aim = list(AIMS)[number % len(AIMS)]
            first, last, trigger = AIMS[aim]
            self.write()
            self.power.fail_at(self.random.choice(self.members).disk, self.random.randint(first, last), trigger)
            self.assertTrue(self.power.failed.wait(PATIENCE_SECONDS), f"the disk never saw {aim}")
            # A boot takes as long as ten cuts, so only an ensemble's last cut takes the kernel with it.
            self.power_off(kills_guest=count > 1 and number == self.options.cuts)
            self.power_on()
            self.assertEqual([], self.losses(), f"cut {number}, during {aim}")
        self.write()
        note(f"{self.options.cuts} cuts, {sum(writer.answers for writer in self.writers)} acknowledged writes, 0 lost; "
             + ", ".join(f"{times} {what}" for what, times in self.counts.items()))

    def test_power_cuts_of_one_server_on_ext4(self):
        self.cut_repeatedly("ext4", 1)

    def test_power_cuts_of_one_server_on_xfs(self):
        self.cut_repeatedly("xfs", 1)

    def test_power_cuts_of_three_members_on_ext4(self):
        self.cut_repeatedly("ext4", 3)

    def test_power_cuts_of_three_members_on_xfs(self):
        self.cut_repeatedly("xfs", 3)

    def test_control_without_sync_loses_writes(self):
        for system in ("ext4", "xfs"):
            self.set_up(system)
            # Without new snapshots, the one that is durable is not purged, and the server can start again.
            self.each("systemctl stop {unit}", "sed -i /snapCount/d {configuration}")
            self.start(WITHOUT_SYNC)
            self.assertEqual([], self.losses())
            self.guest.run("sync")
            self.write()
            self.cut_now()
            lost = self.losses()
            self.assertTrue(lost, "the check cannot see a loss")
            note(f"{system}: {len(lost)} differences, such as {lost[0]}")
            self.doCleanups()

    def endure_faults(self, system):
        self.set_up(system)
        self.write()
        for fault in (self.freeze, self.fill, self.fail_writes):
            note(fault.__name__.replace("_", " "))
            fault(self.members[0])
            self.cut_now()
            self.assertEqual([], self.losses())
            self.write()

    def freeze(self, server):
        since = self.guest.run(f"fsfreeze --freeze {server.mount}", "date +%s")
        try:
            self.guest.wait_for(f"journalctl --unit {server.unit} --since @{since} | grep 'is stalled'")
        finally:
            self.each("fsfreeze --unfreeze {mount}")
        self.wait_for_writes()

    def fill(self, server):
        def is_full():
            # The server makes room by deleting old snapshots.
            self.guest.attempt(f"cat /dev/zero >> {server.mount}/filler")
            return server.metric("log_writable") == "0"

        self.each("fallocate --length $(($(stat -fc %a*%S {mount}) - 4000000)) {mount}/filler")
        wait(is_full, "the server reports the full disk")
        self.each("rm {mount}/filler")
        self.wait_for_writes()

    def fail_writes(self, server):
        server.disk.refuses_writes = True
        try:
            wait(lambda: server.metric("log_writable") == "0", "the server reports the errors")
        finally:
            server.disk.refuses_writes = False
        # A file system that could not write its journal stays read-only until it is mounted again.
        if self.guest.succeeds(f"touch {server.mount}/probe; sync {server.mount}/probe"):
            self.wait_for_writes()

    def test_frozen_full_and_failing_ext4(self):
        self.endure_faults("ext4")

    def test_frozen_full_and_failing_xfs(self):
        self.endure_faults("xfs")
