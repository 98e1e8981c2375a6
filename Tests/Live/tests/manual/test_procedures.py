"""The manual's procedures, run out of order, twice and from a stale copy of the directory, while an application
writes. Each step is refused or harmless."""

import json
import re
import shutil

from harness import manual
from harness.deployment import wait
from harness.installed import ADMIN, DATA, LOG, InstalledCase
from harness.marks import only_in_full, timed

APP = "--client-dir orders/clients/app"
REPLACE = ("operate.md", "A machine with another name")
SHRINK = ("security.md", "Replace or remove a server")
RESTORE = ("backup.md", "Restore a server or an ensemble")


@timed
class Procedures(InstalledCase):
    def setUp(self):
        super().setUp()
        self.initialize()
        self.start_writer()
        self.workstation.run("cp -a orders stale")

    def assert_unharmed(self):
        self.wait_until_serving()
        self.assert_nothing_lost()
        view = json.loads(self.workstation.run(f"aviary ensemble status --json {ADMIN}"))
        self.assertEqual([(host.number, True, "in-sync") for host in self.hosts],
                         [(member["id"], member["voter"], member["state"]) for member in view["members"]])

    def refused(self, machine, command):
        done = machine.attempt(command)
        self.assertIn(done.returncode, (1, 2), f"{command}\n{done.stdout}{done.stderr}")
        return done.stderr

    def twice(self, command):
        self.workstation.run(command)
        self.assertRegex(self.workstation.run(command), "nothing to do|already as listed")

    def set_members(self, hosts):
        self.hosts = sorted(hosts, key=lambda host: host.number)
        self.writer.client.set_hosts(self.connect_string())

    def test_repeated_or_misordered_membership_changes_are_refused_or_harmless(self):
        run = self.workstation.run
        ((replace, revoke),) = manual.blocks(*REPLACE)
        ((shrink, revoke_others),) = manual.blocks(*SHRINK)
        ((_, grow),) = manual.blocks("security.md", "Add a server or client")
        printed = run(grow)
        self.assertIn("is not changed", run(grow))
        added = self.follow(printed, commands=False)
        for command in re.findall(r"(?m)^  (aviary ensemble .*)$", printed):
            self.twice(command)
        self.set_members(self.hosts + added)

        # The stale copy gives the next server a number that is taken.
        init = manual.inline(*REPLACE, "aviary init")
        (add,) = re.findall(r"(?m)^  (aviary ensemble .*)$", run(init.replace("orders", "stale")))
        self.assertIn("needs an id of its own", self.refused(self.workstation, add))

        # Each revocation comes before the change that should precede it, and again afterwards.
        added = self.follow(run(init), commands=False)
        for change, revocation, leaving in ((replace, revoke, [2]), (shrink, revoke_others, [3, 5])):
            self.follow(run(revocation))
            self.twice(change)
            self.follow(run(revocation))
            for number in leaving:
                self.machine(f"zk{number}.example").run("systemctl stop aviary")
            self.set_members({host for host in self.hosts + added if host.number not in leaving})
            self.assert_unharmed()

        # Earlier commands, from the shell's history.
        self.assertIn("nothing to do", run(replace))
        for host in self.hosts:
            self.twice(f"aviary ensemble transfer {host.number} {ADMIN}")
            self.assertIs(host, self.leader())
        self.assert_unharmed()
        run(f"aviary doctor {ADMIN} --seconds 0 --only elections")
        self.assertEqual(2, run("aviary status --client-dir stale/clients/admin", code=1).count("it is not a member"))

    def test_unneeded_recoveries_are_refused_or_harmless(self):
        run, member = self.workstation.run, self.hosts[0]
        run(f"aviary shell {APP} create /app/config old")
        ((backup,),) = manual.blocks("backup.md", "Over the network")
        run(f"mkdir /backup; {backup}")
        self.refused(self.workstation, backup)
        run(f"aviary shell {APP} set /app/config new")
        for _ in range(2):
            self.assertIn("1 kept", run(f"aviary data restore-subtree /backup/today /app/config {ADMIN}"))
        self.assertEqual("new\n", run(f"aviary shell -q {APP} get /app/config"))

        # The server has not been stopped.
        shutil.copytree(self.workstation.path("/backup/today"), member.path("/backup/today"))
        (stop,), (set_aside, _), (restore,), *_ = manual.blocks(*RESTORE)
        ((*_, recover, start),) = manual.blocks("operate.md", "A majority is lost for good")
        for command in (restore, set_aside, recover):
            self.refused(member, command)
        # It has, but the others run, and its data is still there.
        member.run(stop)
        for command in (restore, recover, f"{recover} --salvage"):
            self.refused(member, command)
        member.run(start)
        self.assert_unharmed()

        # One member is restored alone. It stays out until that is undone.
        member.run(stop)
        for command in (set_aside, set_aside, restore):
            member.run(command)
        self.refused(member, restore)
        member.run(start)
        member.wait_for_log("will not follow the leader")
        self.assertIsNone(self.mode(member))
        for command in (stop, set_aside, start):
            member.run(command)
        self.assert_unharmed()

        # The runbook for a disk, with either disk and with none.
        for disk in (DATA, LOG):
            self.follow_the_runbook_for_a_disk(member, disk)
        for command in manual.blocks("operate.md", "Replace a disk or a machine")[0]:
            member.run(command)
        self.assert_unharmed()

    @only_in_full
    def test_a_change_to_unreachable_members_is_refused(self):
        """Each refusal first waits for the server to start."""
        ((replace, _),) = manual.blocks(*REPLACE)
        ((shrink, _),) = manual.blocks(*SHRINK)
        self.workstation.run(manual.inline(*REPLACE, "aviary init"))
        for command in (replace, shrink):
            self.assertIn("cannot be reached", self.refused(self.workstation, command))
        self.assert_unharmed()

    def deliver(self, printed):
        """Copies the files that a command lists, and waits until the servers have them."""
        self.follow(printed)

        def is_loaded():
            servers = json.loads(self.workstation.run("aviary certificates list orders --json"))["servers"]
            return all(server.get("pending") == [] for server in servers)
        wait(is_loaded, "that the servers load the files")

    @only_in_full
    def test_repeated_or_misordered_certificate_steps_are_refused_or_harmless(self):
        """Servers look at their files every ten seconds."""
        run = self.workstation.run
        (steps,) = manual.blocks("security.md", "Rotate the CAs")
        for index, step in enumerate(steps):
            for later in steps[index + 1:]:
                self.refused(self.workstation, later)
            printed = run(step)
            # Its files have not been copied yet.
            for later in steps[index + 1:]:
                self.refused(self.workstation, later)
            again = self.workstation.attempt(step)
            self.assertTrue(again.returncode == 0 or "no rotation is under way" in again.stderr, again.stderr)
            self.deliver(printed)
            self.assert_unharmed()
            if index > 0:
                self.refused(self.workstation, steps[0].replace("orders", "stale"))

        run("rm -r stale; cp -a orders stale")
        self.follow(run("aviary init orders --clients jobs"))
        ((revoke,),) = manual.blocks("security.md", "Revoke")
        ((_, renew),) = manual.blocks("security.md", "Renew")
        for command in (revoke, revoke, renew, renew):
            self.deliver(run(command))
        self.assertIn("is revoked", run("aviary init orders --clients jobs"))
        # The stale copy's list lacks that revocation.
        run("aviary init stale --clients other")
        self.follow(run("aviary certificates revoke stale other"))
        for host in self.hosts:
            host.wait_for_log("lacks 1 of the earlier")
            self.assertRaises(OSError, self.connect, host, self.deployed / "jobs/jobs.pem")
        self.assert_unharmed()
