"""Committed membership against configuration files that are stale, regenerated or copied."""

import re
import subprocess

import harness
from harness import rawclient
from harness.deployment import DeploymentCase
from harness.marks import timed
from harness.secured import members, reconfigure

SETTINGS = ("reconfigEnabled=true", "standaloneEnabled=false", "skipACL=yes")
BAD_ARGUMENTS = -8


@timed
class Membership(DeploymentCase):
    def grow(self):
        """Grows from one voter to three, stops all, and gives the first its original zoo.cfg back."""
        first = self.hosts[0]
        first.configure([first], *SETTINGS)
        self.start(first)
        for count, host in enumerate(self.hosts[1:], 2):
            host.configure(self.hosts[:count], *SETTINGS)
            self.start(host)
            self.assertEqual(rawclient.OK, reconfigure(first, host.line))
        written = first.write_to_log()
        for host in self.hosts:
            host.kill()
        first.configure([first], *SETTINGS)
        return written

    def assert_waits_for_the_others(self, written):
        first, *others = self.hosts
        first.spawn()
        first.wait_for_log("using the members stored with the data")
        self.start(*others)
        self.assertEqual(["leader", "follower", "follower"], [host.mode() for host in self.serving()])
        self.assertEqual(written | others[0].write(), first.nodes())

    def test_an_old_zoo_cfg_does_not_undo_a_reconfiguration(self):
        self.assert_waits_for_the_others(self.grow())

    def test_members_are_read_from_the_log_if_the_membership_file_is_missing(self):
        written = self.grow()
        (self.hosts[0].data / "version-2/membership").unlink()
        self.assert_waits_for_the_others(written)

    def test_an_old_zoo_cfg_does_not_make_a_member_standalone(self):
        self.grow()
        first = self.hosts[0]
        first.configure([first], "reconfigEnabled=true")
        with self.assertRaises(subprocess.CalledProcessError) as check:
            self.aviary("config", "check", first.configuration)
        self.assertEqual(2, check.exception.returncode)
        self.assertIn(b"set standaloneEnabled=false", check.exception.stderr)
        first.spawn()
        first.wait_for_log("set standaloneEnabled=false")
        self.assertIsNone(first.mode())

    def test_an_operator_can_discard_the_stored_members(self):
        written, first = self.grow(), self.hosts[0]
        version = re.search(r"version=(\w+)", (first.data / "version-2/membership").read_text())[1]
        for settings in ([f"discardMembership={version}"], []):
            first.configure([first], *SETTINGS, *settings)
            self.start(first)
            self.assertEqual(written, first.nodes())
            first.kill()

    def test_a_copy_starts_at_other_addresses(self):
        written, first = self.grow(), self.hosts[0]
        first.line = first.line.replace("2888:3888", "2999:3999")
        first.configure([first], *SETTINGS)
        self.start(first)
        self.assertEqual(written, first.nodes())

    def test_a_removed_member_restarts_and_is_added_again(self):
        leader, removed, _ = self.deploy(*SETTINGS)
        self.assertEqual(rawclient.OK, reconfigure(leader, leaving=f"{removed.number} "))
        removed.write()
        removed.kill()
        self.start(removed)
        self.assertEqual(2, len(members(removed)))
        self.assertEqual(rawclient.OK, reconfigure(leader, removed.line.replace("=", " = ")))
        self.assertEqual(3, len(members(removed)))

    def test_a_change_that_a_start_would_refuse_is_refused(self):
        leader, *_ = self.deploy(*SETTINGS, "extendedTypesEnabled=true")
        for line in ("4=127.0.0.1:1:2|127.0.0.2:1:2", "257=127.0.0.1:1:2", "300=127.0.0.1:1:2", "-4=127.0.0.1:1:2",
                     f"4={leader.ip}:2888:3888"):
            self.assertEqual(BAD_ARGUMENTS, reconfigure(leader, f"server.{line}:observer;2181"), line)

    def test_the_client_address_moves_on_the_same_port(self):
        leader, moved, _ = self.deploy(*SETTINGS)
        self.assertEqual(rawclient.OK, reconfigure(leader, moved.line.replace(";", ";127.0.0.1:")))
        moved.wait_for_log("the client port is now bound to 127.0.0.1:2181")
        self.assertIsNone(moved.mode())
        self.assertEqual(rawclient.OK, reconfigure(leader, moved.line))
        self.serving()

    def test_a_wildcard_in_the_leaders_own_line_is_not_dialled(self):
        for host in self.hosts:
            host.configure(self.hosts, *SETTINGS, host.line.replace(host.ip, "0.0.0.0"))
        for host in reversed(self.start(*self.hosts)):
            self.serving()[0].write()
            host.kill()
            self.start(host)

    def test_join_only_members_do_not_bootstrap_an_ensemble(self):
        first, *others = self.hosts
        first.configure([], "clientPort=2181")
        written = self.start(first)[0].write()
        for host in others:
            host.configure(self.hosts, "joinOnly=true", "initLimit=1")
            host.spawn()
        for host in others:
            host.wait_for_log("joinOnly is set; waiting for a voter with data")
        with self.assertRaises(harness.TooLong):
            harness.wait_until(others[0].mode, 3)
        first.kill()
        first.configure(self.hosts)
        self.start(first)
        self.assertEqual([written] * 3, [host.nodes() for host in self.serving()])

    def test_an_ensemble_founded_without_one_voter_has_zxids_that_fit_a_double(self):
        for host in self.hosts:
            host.configure(self.hosts, "foundingWait=500")
        leader, _ = self.start(*self.hosts[:2])
        self.assertIn(leader.epoch(), range(1000, 1 << 21))
