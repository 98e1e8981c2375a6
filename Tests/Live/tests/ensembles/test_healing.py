"""An ensemble goes on by itself where that is safe, and an operator can end the other waits."""

import json
import re
import subprocess

from harness import damage, loads, rawclient
from harness.deployment import WAIT_SECONDS, wait
from harness.marks import timed
from harness.secured import DEFAULT_TIMEOUTS, SecuredCase, kill, members, reconfigure, stored, wipe

STATIC = "reconfigEnabled=false"
# With TLS, a member admits only the servers in its file.
PLAINTEXT = "sslQuorum=false"


class Case(SecuredCase):
    def refusal(self, status, *words):
        with self.assertRaises(subprocess.CalledProcessError) as failure:
            self.aviary(*words)
        self.assertEqual(status, failure.exception.returncode, failure.exception.stderr)
        return (failure.exception.stdout + failure.exception.stderr).decode()


@timed
class FourVoters(Case):
    host_count = 4

    def start_three(self, *settings):
        self.configure(self.hosts[:3], self.hosts[:3], *DEFAULT_TIMEOUTS, STATIC, *settings)
        serving = self.start(*self.hosts[:3])
        self.configure(self.hosts, self.hosts, *DEFAULT_TIMEOUTS, STATIC, *settings)
        return serving

    def test_a_voter_is_added_to_the_files_while_another_is_dead(self):
        leader, follower, dead = self.start_three()
        written = leader.write(5)
        dead.kill()
        self.spawn(self.hosts[3])
        for host in (follower, leader):
            host.terminate()
            self.spawn(host)
        self.assert_all_have(written, leader, follower, self.hosts[3])

    def test_without_tls_the_ensemble_serves_after_each_step_of_that_edit(self):
        leader, follower, dead = self.start_three(PLAINTEXT)
        written = leader.write(5)
        dead.kill()
        self.start(self.hosts[3])
        for host in (follower, leader):
            host.terminate()
            self.start(host)
            self.assert_all_have(written, leader, follower, self.hosts[3])

    def test_a_disk_that_is_lost_while_the_files_are_edited_makes_the_ensemble_wait(self):
        leader, follower, behind = self.start_three(PLAINTEXT)
        newcomer, = self.start(self.hosts[3])
        written = self.write_to_all()
        kill(behind, newcomer)
        written |= leader.write(5)
        kill(leader, follower)
        wipe(follower)
        self.spawn(follower, behind, newcomer)
        self.assert_none_serves(follower, behind, newcomer)
        self.assert_explain([follower, behind], f"waiting for server {leader.number},")
        leader.spawn()
        self.assert_all_have(written)

    def test_an_emptied_voter_completes_the_quorum_while_another_is_dead(self):
        leader, follower, emptied, dead = self.found()
        written = self.write_to_all()
        kill(emptied, dead)
        wipe(emptied)
        self.start(emptied)
        self.assert_all_have(written, leader, follower, emptied)
        self.assertNotIn("are lost", leader.log_text() + follower.log_text())


@timed
class AcceptedLoss(Case):
    def test_the_ensemble_goes_on_with_all_its_members_and_waits_again_the_next_time(self):
        dead, emptied, survivor = self.found()
        kept = self.write_to_all()
        self.assert_all_have(kept)
        survivor.kill()
        dead.write(5)
        command = ("data", "accept-loss", survivor.configuration, "--lost")
        self.assertIn("is running", self.refusal(2, *command, str(dead.number)))
        dead.terminate()
        emptied.kill()
        wipe(emptied)
        self.spawn(emptied)
        self.assertIn("not a quorum", self.refusal(2, *command, f"{dead.number},{emptied.number}"))
        self.assertIn("other voters", self.refusal(2, *command, "9"))

        result = json.loads(self.aviary(*command, str(dead.number), "--json").stdout)
        self.assertEqual((True, [dead.number]), (result["changed"], result["lost"]))
        self.start(survivor)
        self.assert_all_have(kept, survivor, emptied)
        self.assertEqual(["1", "2", "3"], members(survivor))
        self.assertEqual(1, survivor.monitored("possible_data_loss"))

        files = stored(dead)
        self.spawn(dead)
        dead.wait_for_log("will not follow the leader")
        self.assertEqual(files, stored(dead))
        kill(*self.hosts)
        wipe(emptied)
        self.spawn(emptied, survivor)
        self.assert_explain([survivor], f"waiting for server {dead.number},", "aviary data accept-loss")


@timed
class TornBatch(Case):
    """The power fails after a burst of writes, and two members have a hole in it."""

    def setUp(self):
        super().setUp()
        self.configure(self.hosts, self.hosts, *DEFAULT_TIMEOUTS)
        self.start(*self.hosts)
        self.intact, *self.torn = self.hosts
        self.early = self.write_to_all()
        self.assert_all_have(self.early)
        client = loads.connect(self.intact)
        self.addCleanup(client.abandon)
        logs = {host: max(host.logs.glob("version-2/log.*")) for host in self.hosts}
        lineages = [host.data / "version-2/lineage" for host in self.torn]
        notes = {lineage: lineage.read_bytes() for lineage in lineages}
        for number in range(20):
            client.send(rawclient.CREATE, rawclient.create_record(f"/late{number}", b"x" * 200))
        self.late = {client.receive().body.text()[1:] for _ in range(20)}
        wait(lambda: all(b"/late19" in log.read_bytes() for log in logs.values()), "that all have logged the burst")
        kill(*self.hosts)
        for lineage, note in notes.items():
            lineage.write_bytes(note)
        for host in self.torn:
            damage.zero_sector(logs[host], after=logs[host].read_bytes().index(b"/late0"))

    def test_torn_voters_do_not_outvote_one_that_starts_later_and_has_the_batch(self):
        self.spawn(*self.torn)
        self.assert_explain(self.torn, "waiting for server 1,", "power failure")
        self.start(self.intact)
        self.assert_all_have(self.early | self.late)

    def test_only_the_whole_log_is_restored_as_the_latest_state(self):
        torn, restored = self.torn[0], self.intact.directory / "restored"
        for source in (torn.configuration,), (torn.data, "--log-dir", torn.logs):
            self.assertIn("--to-zxid", self.refusal(1, "restore", *source, restored))
            self.assertFalse(restored.exists())

        self.aviary("restore", self.intact.configuration, restored)
        self.assertIn(b"/late19", next(restored.glob("version-2/snapshot.*")).read_bytes())

    def test_torn_voters_go_on_if_the_other_stays_away(self):
        self.assertLessEqual(self.early, self.start(*self.torn)[0].nodes())


@timed
class Split(Case):
    host_count = 5

    def setUp(self):
        super().setUp()
        self.old, self.new = self.hosts[:3], self.hosts[3:]
        self.leader, *_ = self.found(*self.old)
        self.configure(self.new, self.hosts, "joinOnly=true")
        self.start(*self.new)

    def copy_and_remove(self, role):
        """The new servers are removed while they are down, and get a file that lists only them."""
        lines = ",".join(host.line.replace(";", f":{role};") for host in self.new)
        self.assertEqual(rawclient.OK, reconfigure(self.leader, joining=lines))
        mode = "observer" if role == "observer" else "follower"
        wait(lambda: all(host.mode() == mode for host in self.new), "the new roles")
        self.shared = self.write_to_all()
        self.assert_all_have(self.shared)
        for host in self.new:
            host.terminate()
        self.assertEqual(rawclient.OK, reconfigure(self.leader, leaving="4,5"))
        self.configure(self.new, self.new)

    def assert_refuse_and_then_split(self):
        for host in self.new:
            host.spawn()
            self.assertEqual(1, host.process.wait(WAIT_SECONDS))
            self.assertIn("list its members in zoo.cfg", host.log_text())
            message = self.refusal(2, "config", "check", host.configuration)
            self.configure([host], self.new, re.search(r"discardMembership=\w+", message)[0])
        written = self.start(*self.new)[0].write()
        kill(*self.new)
        self.configure(self.new, self.new)
        self.assert_all_have(self.shared | written, *self.start(*self.new))
        self.assert_all_have(self.shared, *self.old)

    def test_former_observers_refuse_to_start_until_they_discard_their_members(self):
        self.copy_and_remove("observer")
        self.assert_refuse_and_then_split()

    def test_former_voters_stop_when_they_learn_of_their_removal(self):
        self.copy_and_remove("participant")
        # The harness repeats some keys, which gives warnings.
        report = self.refusal(1, "config", "check", self.new[0].configuration)
        self.assertIn("server 4, a voter in an ensemble, with 1, 2, 3, 5", report)
        self.assert_refuse_and_then_split()
