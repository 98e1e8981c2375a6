"""No acknowledged write is given up while a copy may exist.

These are the rules of Sources/Zab/protocol.md, with TLS between members.
"""

import re
import shutil
import subprocess
import unittest
import urllib.request

import harness
from harness import damage, rawclient
from harness.deployment import WAIT_SECONDS, DeploymentCase, wait
from harness.marks import timed
from harness.secured import ADMIN_PORT, SecuredCase, kill, members, reason, reconfigure, stored, wipe

REMEDY = "aviary data recover-quorum"
# The file `lineage` keeps 64 epochs.
MORE_EPOCHS_THAN_ARE_KEPT = 66


@timed
class Outage(SecuredCase):
    """All three members have stopped. `behind` has missed the last writes, which `leader` and `follower` have."""

    def setUp(self):
        super().setUp()
        self.leader, self.follower, self.behind = self.found()
        self.early = self.leader.write()
        self.assert_all_have(self.early)
        self.behind.wait_until_logged(self.early)
        self.behind.kill()
        lineage = self.follower.data / "version-2/lineage"
        note = lineage.read_bytes()
        self.written = self.early | self.leader.write(50)
        kill(self.leader, self.follower)
        # A power failure loses the latest notes of what is committed, which are not synced.
        lineage.write_bytes(note)

    def assert_wait_for_the_leader(self):
        pair = (self.follower, self.behind)
        self.spawn(*pair)
        self.assert_none_serves(*pair)
        self.assert_explain(pair, f"waiting for server {self.leader.number},", REMEDY)

    def assert_nothing_is_lost(self):
        self.leader.spawn()
        self.assert_all_have(self.written)

    def test_a_voter_with_a_corrupt_snapshot_keeps_its_log_and_waits(self):
        for snapshot in self.follower.data.glob("version-2/snapshot.*"):
            damage.flip_bit(snapshot)
        files = stored(self.follower)
        self.assert_wait_for_the_leader()
        self.assertEqual(files, stored(self.follower))
        self.assert_nothing_is_lost()

    def test_a_voter_without_its_lineage_and_the_end_of_its_log_waits(self):
        damage.truncate(max(self.follower.logs.glob("version-2/log.*")))
        damage.delete(self.follower.data / "version-2/lineage")
        self.assert_wait_for_the_leader()
        self.assert_nothing_is_lost()

    def test_an_emptied_voter_waits_also_after_a_restart(self):
        wipe(self.follower)
        self.assert_wait_for_the_leader()
        kill(self.follower, self.behind)
        self.assert_wait_for_the_leader()
        self.assert_nothing_is_lost()

    def test_a_voter_that_has_a_snapshot_but_has_not_entered_the_epoch_waits(self):
        wipe(self.follower)
        self.start(self.leader, self.behind)
        with self.stopped_before_the_epoch(self.follower):
            self.follower.wait_for_log("replaced all data")
        kill(self.leader, self.behind)
        self.assert_wait_for_the_leader()
        self.assert_nothing_is_lost()
        self.assertFalse((self.follower.data / "version-2/recovering").exists())
        self.leader.kill()
        self.assertEqual(self.written, self.new_leader(self.follower, self.behind).nodes())

    def test_emptied_voters_take_the_best_log_that_is_left_and_say_so(self):
        wipe(self.leader, self.follower)
        self.start(*self.hosts)
        self.assert_all_have(self.early)
        self.behind.wait_for_log("acknowledged writes after it are lost")
        self.assertGreater(self.behind.epoch(), 1000)

        last = re.search(r"are lost last=(\w+)", self.behind.log_text())[1]
        doctor = ("doctor", self.leader.hosts, "--seconds", "0", "--only", "lost-writes")
        with self.assertRaises(subprocess.CalledProcessError) as finding:
            self.aviary(*doctor)
        self.assertIn(f"writes after {last} are lost", finding.exception.stdout.decode())

        def get(path, **headers):
            request = urllib.request.Request(f"http://{self.behind.ip}:{ADMIN_PORT}{path}", headers=headers)
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as page:
                return page.read().decode()

        self.assertEqual("Server stats reset.\n", self.behind.words("srst"))
        get("/commands/stat_reset")
        self.assertRegex(get("/metrics"), r"(?m)^aviary_possible_data_loss 1")
        password = (self.folder / "orders/clients/admin/password.txt").read_text().strip()
        get("/commands/stat_reset", Authorization=f"digest super:{password}")
        self.assertIn("zk_possible_data_loss\t0\n", self.behind.words("mntr"))
        self.aviary(*doctor)

    def test_voters_that_have_lost_only_their_lineage_are_not_called_empty(self):
        for host in (self.leader, self.follower):
            damage.delete(host.data / "version-2/lineage")
        leader, *_ = self.start(*self.hosts)
        self.assert_all_have(self.written)
        leader.wait_for_log("a quorum of the voters has missing or possibly incomplete data")

    def test_corrupt_history_and_membership_files_are_reported(self):
        names = ("history", "membership")
        for name in names:
            (self.follower.data / "version-2" / name).write_text("junk\n")
        self.start(*self.hosts)
        self.assert_all_have(self.written)
        for name in names:
            self.follower.wait_for_log(f"ignoring the corrupt file {name};")
        self.assertNotIn("corrupt", self.leader.log_text())

    def test_after_an_accepted_loss_the_only_copy_outlasts_many_elections(self):
        self.aviary("data", "recover-quorum", self.behind.configuration,
                    "--lost", f"{self.leader.number},{self.follower.number}")
        files = stored(self.leader)
        for _ in range(MORE_EPOCHS_THAN_ARE_KEPT):
            self.start(self.behind)
            self.behind.kill()
        self.start(self.behind)
        self.assertEqual(self.early, self.behind.nodes())
        self.spawn(self.leader)
        self.leader.wait_for_log("will not follow the leader")
        self.assertIsNone(self.leader.mode())
        self.assertEqual(files, stored(self.leader))


@timed
class AllDamaged(SecuredCase):
    def test_all_members_say_that_no_leader_can_repair_them(self):
        self.assert_all_have(self.found()[0].write(20))
        for host in self.hosts:
            host.terminate()
            damage.flip_bit(max(host.logs.glob("version-2/log.*")))
        files = [stored(host) for host in self.hosts]
        self.spawn(*self.hosts)
        self.assert_none_serves(*self.hosts)
        self.assert_explain(self.hosts, "the data of servers 1, 2, 3 is corrupt", REMEDY)
        self.assertEqual(files, [stored(host) for host in self.hosts])

    def test_logs_lost_after_an_orderly_stop_are_detected_even_right_after_a_write(self):
        leader, *_ = self.found()
        # The followers commit the write while it still waits behind the session for the leader's disk.
        leader.disk.become(sync_milliseconds=300)
        reply = leader.client().create("/kept")
        for host in self.hosts:
            host.process.terminate()
        for host in self.hosts:
            self.assertEqual(0, host.process.wait(WAIT_SECONDS))
            shutil.rmtree(host.logs)
        self.assertIn(f"{reply.zxid:016x}", (leader.data / "version-2/lineage").read_text())
        self.spawn(*self.hosts)
        self.assert_none_serves(*self.hosts)
        self.assert_explain(self.hosts, "so no leader can repair it", REMEDY)


@timed
class OtherHistories(SecuredCase):
    host_count = 4

    def restart_the_leader(self, *hosts):
        leader = self.serving(*hosts)[0]
        leader.kill()
        leader.spawn()
        return self.serving(*hosts)

    def test_a_server_of_an_earlier_ensemble_does_not_impose_its_member_list(self):
        *new, old = self.hosts
        self.found()
        # Its member list gets a later version than the new ensemble will reach.
        for _ in range(4):
            self.restart_the_leader(*self.hosts)
        self.assertEqual(rawclient.OK, reconfigure(old, leaving="1"))
        wait(lambda: "server.1=" not in (old.data / "version-2/membership").read_text(), "the stored members")
        kill(*self.hosts)
        wipe(*new)
        for file in self.folder.glob("host[123]/*.dynamic.*"):
            file.unlink()
        leader, *_ = self.found(*new)
        written = leader.write(5)
        self.assertEqual(rawclient.OK, reconfigure(leader, leader.line))

        self.spawn(old)
        old.wait_for_log("will not follow the leader")
        for _ in range(3):
            self.restart_the_leader(*new)
            self.assertEqual([["1", "2", "3"]] * 3, [members(host) for host in new])
        self.assertIsNone(old.mode())
        kill(*self.hosts)
        self.configure(new, new)
        self.start(*new)
        self.assert_all_have(written, *new)

    def test_a_member_restarted_as_the_only_voter_does_not_affect_the_others(self):
        listed = self.hosts[:3]
        leader, other, lone = self.found(*listed)
        written = leader.write(5)
        self.assert_all_have(written, *listed)
        lone.kill()
        self.configure([lone], [lone])
        self.start(lone)
        lone.write(20)
        written |= leader.write(5)
        self.restart_the_leader(leader, other)
        self.assert_all_have(written, leader, other)
        self.assertEqual([["1", "2", "3"]] * 2, [members(leader), members(other)])
        self.assertIn("begins a new history", lone.log_text())

        lone.kill()
        self.configure([lone], listed)
        self.spawn(lone)
        lone.wait_for_log("will not follow the leader")
        self.restart_the_leader(leader, other)
        self.assert_all_have(written, leader, other)
        self.assertIsNone(lone.mode())


@timed
class OldMemberList(SecuredCase):
    """One member is left of the first three. It loses its disk, and its zoo.cfg names only retired servers."""

    host_count = 5

    def assert_rejoins(self, hosts):
        wiped, retired, added = hosts[0], hosts[1:3], hosts[3:]
        self.found(wiped, *retired)
        self.configure(added, hosts)
        for host in added:
            self.start(host)
            self.assertEqual(rawclient.OK, reconfigure(wiped, host.line))
        self.assertEqual(rawclient.OK, reconfigure(wiped, leaving=",".join(str(host.number) for host in retired)))
        written = self.serving(wiped, *added)[0].write(5)
        kill(wiped, *retired)
        self.serving(*added)
        wipe(wiped)
        self.configure([wiped], [wiped, *retired])
        self.start(wiped)
        self.assertEqual(written, wiped.nodes())
        self.assertEqual(sorted(str(host.number) for host in (wiped, *added)), members(wiped))

    # Of two members, the one with the higher id opens the election link.

    def test_the_leader_reaches_a_wiped_voter_with_a_lower_id(self):
        self.assert_rejoins(self.hosts)

    def test_the_leader_reaches_a_wiped_voter_with_a_higher_id(self):
        self.assert_rejoins(self.hosts[::-1])


@timed
class Founding(SecuredCase):
    def test_a_majority_waits_for_founding_wait_however_long_init_limit_is(self):
        pair = self.hosts[:2]
        self.configure(pair, self.hosts, "initLimit=30000", "foundWithAllVoters=false")
        self.spawn(*pair)
        self.assert_explain(pair, "waiting for server 3 before bootstrapping", "foundingWait")
        self.assertLessEqual(int(re.search(r"In (\d+) s", pair[0].log_text())[1]), 10)
        kill(*pair)
        self.configure(pair, self.hosts, "initLimit=30000", "foundingWait=500")
        leader, _ = self.start(*pair)
        leader.wait_for_log("bootstrapping an ensemble without having heard from all voters")
        written = leader.write()
        self.configure(self.hosts[2:], self.hosts)
        self.start(self.hosts[2])
        self.assert_all_have(written)

    def test_a_majority_does_not_bootstrap_an_ensemble_that_needs_all_voters(self):
        *pair, last = self.hosts
        self.configure(self.hosts, self.hosts, "foundWithAllVoters=true", "foundingWait=0")
        self.spawn(*pair)
        self.assert_none_serves(*pair)
        self.assert_explain(pair, "no reachable voter has data; waiting for server 3,", "needs all its voters once")
        self.assertEqual(1, self.start(last)[0].epoch())

    def test_two_blank_disks_wait_for_the_voter_that_is_down(self):
        *blank, survivor = self.hosts
        self.configure(self.hosts, self.hosts)
        self.start(*self.hosts)
        written = self.write_to_all()
        kill(*self.hosts)
        wipe(*blank)
        self.spawn(*blank)
        self.assert_none_serves(*blank)
        self.assert_explain(blank, "waiting for server 3,", "foundWithAllVoters=false")
        self.start(survivor)
        self.assert_all_have(written)

    def assert_resumes(self, *hosts):
        """The last of them is elected and enters the epoch, but the others do not."""
        *followers, leader = hosts
        with self.stopped_before_the_epoch(*followers):
            leader.spawn()
            entered = leader.data / "version-2/currentEpoch"
            wait(lambda: entered.exists() and entered.read_text() != "0", "that the leader enters the epoch")
        leader.kill()
        self.spawn(*hosts)
        self.assert_all_have(self.serving(*hosts)[0].write(), *hosts)
        self.assertEqual([], [host.number for host in hosts if "are lost" in host.log_text()])

    def test_an_interrupted_bootstrap_by_all_voters_resumes(self):
        self.configure(self.hosts, self.hosts, "foundWithAllVoters=true")
        self.assert_resumes(*self.hosts)

    def test_an_interrupted_bootstrap_by_a_majority_resumes(self):
        self.configure(self.hosts, self.hosts, "foundingWait=200")
        self.assert_resumes(*self.hosts[:2])

    def test_empty_voters_that_have_seen_data_do_not_bootstrap_an_ensemble(self):
        survivor, *emptied = self.found()
        written = survivor.write_to_log()
        kill(*self.hosts)
        wipe(*emptied)
        self.configure(self.hosts, self.hosts)
        self.spawn(survivor, emptied[0])
        wait(lambda: "only copy" in reason(emptied[0]), "that the empty voter hears the one with data")
        survivor.kill()
        self.spawn(emptied[1])
        self.assert_none_serves(*emptied)
        survivor.spawn()
        self.assert_all_have(written)


@timed
class DuplicateID(DeploymentCase):
    def test_the_leader_reports_two_servers_with_one_id_but_not_a_restart(self):
        leader, first, second = self.hosts
        for host in (first, second):
            host.line = f"server.2={host.ip}:2888:3888:observer;2181"
            (host.data / "myid").write_text("2")
            host.configure([leader, host], "standaloneEnabled=false")
        leader.configure([leader, first], "standaloneEnabled=false")
        self.start(leader, first)
        for _ in range(3):
            first.kill()
            self.start(first)
        self.assertNotIn("the same id", leader.log_text())
        second.spawn()
        leader.wait_for_log("two running servers have the same id")
        self.assertRegex(leader.log_text(), r"error .*the same id.* peer=2")


@unittest.skipIf(harness.is_apache(), "Apache ZooKeeper starts with an empty tree")
class MisplacedFiles(unittest.TestCase):
    def stopped_server(self):
        server = harness.Server()
        self.addCleanup(server.stop)
        server.start().client().create("/kept")
        server.terminate()
        return server

    def assert_refuses(self, server, advice):
        refusal = subprocess.run(harness.command_line(server.template, server.configuration), text=True,
                                 capture_output=True, timeout=20, check=False)
        self.assertEqual(1, refusal.returncode)
        self.assertIn(advice, refusal.stderr)

    def test_a_server_refuses_to_start_with_its_files_outside_version_2(self):
        server = self.stopped_server()
        files = server.data / "version-2"
        shutil.copytree(files, server.data, dirs_exist_ok=True)
        shutil.rmtree(files)
        self.assert_refuses(server, f"move snapshots and logs to {files}")

    def test_a_server_refuses_to_start_with_its_files_in_a_nested_version_2(self):
        server = self.stopped_server()
        files = server.data / "version-2"
        moved = files.rename(server.data / "moved")
        files.mkdir()
        moved.rename(files / "version-2")
        self.assert_refuses(server, f"move all files in {files}/version-2 to {files},")

    def test_a_server_does_not_start_from_a_snapshot_beside_its_logs(self):
        server = self.stopped_server()
        restored, logs = server.directory / "restored", server.directory / "logs"
        subprocess.run([harness.BIN / "aviary", "restore", server.configuration, restored], check=True,
                       capture_output=True)
        logs.mkdir()
        for log in server.data.glob("version-2/log.*"):
            log.rename(logs / log.name)
        for snapshot in restored.glob("version-2/snapshot.*"):
            shutil.copy(snapshot, server.data / "version-2")
        server.configuration.write_text(f"{server.configuration.read_text()}\ndataLogDir={logs}\n")
        self.assert_refuses(server, f"no other log; move snapshots and logs to {logs}/version-2")


@timed
class LoweredRequestLimit(SecuredCase):
    def test_an_emptied_member_joins_with_values_above_the_limit(self):
        self.configure(self.hosts, self.hosts, "jute.maxbuffer=8000000")
        leader, *_ = self.start(*self.hosts)
        client = leader.client()
        self.assertEqual(rawclient.OK, client.create("/large", bytes(5_000_000)).error)
        client.abandon()
        written = leader.write() | {"large"}
        self.assert_all_have(written)
        kill(*self.hosts)
        wipe(leader)
        self.configure(self.hosts, self.hosts, "forceSnapshotSync=true")
        self.start(*self.hosts)
        self.assert_all_have(written)
