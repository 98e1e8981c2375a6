"""Whatever may drop committed writes ends all sessions, so that no lock has two holders. Nothing else ends any."""

import subprocess
import unittest

import harness
from harness import ensembles, marks, rawclient

if harness.optional("kazoo"):
    from kazoo.client import KazooClient


def aviary(*arguments):
    subprocess.run([harness.BIN / "aviary", *map(str, arguments)], check=True, capture_output=True, timeout=60)


@marks.needs_kazoo
class Case(unittest.TestCase):
    def ensemble(self, *settings):
        ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3, settings=settings)
        self.addCleanup(ensemble.stop)
        return ensemble

    def connect(self, hosts):
        """A client whose session outlasts the test, and that lists the states that it has been in."""
        client = KazooClient(hosts, timeout=120)
        client.states = []
        client.add_listener(client.states.append)
        client.start()
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        return client

    def list_voters(self, member, lines):
        written = member.configuration.read_text().splitlines()
        kept = [line for line in written if not line.startswith(("server.", "dynamicConfigFile"))]
        member.configuration.write_text("\n".join([*kept, *lines, ""]))

    def voter_lines(self, member):
        return [line for line in member.configuration.read_text().splitlines() if line.startswith("server.")]

    def serve(self, *members):
        for member in members:
            member.spawn()
        harness.wait_until(lambda: all(member.mode() for member in members), 60, "that the members serve")

    def assert_session_continues(self, client, session):
        harness.wait_until(lambda: client.connected, 60, "that the client is back")
        client.retry(client.sync, "/")
        self.assertEqual(session, client.client_id[0])
        self.assertNotIn("LOST", client.states)


class Loss(Case):
    """`holder` has taken a lock that `behind` has not heard of, and all members have been killed."""

    def setUp(self):
        self.members = self.ensemble()
        self.members.start()
        self.behind, *self.others = self.members.members
        self.holder = self.connect(self.members.hosts)
        self.holder.create("/early", ephemeral=True)
        self.members.wait_until_in_step()
        self.behind.kill()
        self.holder.retry(self.holder.Lock("/lock").acquire)
        for member in self.others:
            member.kill()

    def assert_one_holder(self):
        second = self.connect(self.behind.hosts)
        self.assertIsNone(second.exists("/early"), "a client was served before the old sessions had ended")
        self.assertTrue(second.Lock("/lock").acquire(blocking=False))
        harness.wait_until(lambda: "LOST" in self.holder.states, 60, "that the first holder learns of its loss")

        # The rule has done its work, and ends no later session.
        session = second.client_id[0]
        running = self.members.running
        for member in running:
            member.kill()
        self.serve(*running)
        self.assert_session_continues(second, session)

    def test_a_best_survivor_ends_the_sessions(self):
        for member in self.others:
            member.lose_data()
        self.serve(*self.members.members)
        self.assert_one_holder()

    def test_a_recovered_quorum_ends_the_sessions(self):
        aviary("data", "recover-quorum", self.behind.configuration, "--lost", "2,3")
        self.serve(self.behind)
        self.assert_one_holder()

    def test_a_member_whose_file_is_cut_down_to_itself_ends_the_sessions(self):
        self.list_voters(self.behind, ["standaloneEnabled=false", self.voter_lines(self.behind)[0]])
        self.serve(self.behind)
        self.assert_one_holder()

    def test_a_member_that_runs_standalone_ends_the_sessions(self):
        self.list_voters(self.behind, [])
        self.serve(self.behind)
        self.assert_one_holder()

    def test_one_replaced_disk_ends_no_session(self):
        session = self.holder._session_id
        self.others[0].lose_data()
        self.serve(*self.members.members)
        self.assert_session_continues(self.holder, session)


class Crowd(Case):
    def test_sessions_with_more_nodes_than_one_slice_all_end_before_a_follower_serves_a_client(self):
        members = self.ensemble()
        members.start()
        survivor, *others = members.members
        survivor.write_many("/jobs", 0)
        for owner in range(4):
            client = survivor.client(timeout_milliseconds=120_000)
            for n in range(1500):
                client.send(rawclient.CREATE, rawclient.create_record(f"/jobs/{owner}-{n}", b"", flags=1))
            self.assertEqual({rawclient.OK}, {client.receive().error for _ in range(1500)})
        members.kill_all()

        for member in others:
            member.lose_data()
        self.serve(*members.members)
        self.assertEqual([], self.connect(others[0].hosts).get_children("/jobs"))


class Growth(Case):
    """A single server gets two empty voters."""

    def alone(self, *settings, is_standalone):
        self.members = self.ensemble(*settings)
        self.first = self.members[1]
        self.lines = self.voter_lines(self.first)
        self.list_voters(self.first, [] if is_standalone else self.lines[:1])

    def assert_grows_without_a_loss(self):
        self.first.start()
        client = self.connect(self.first.hosts)
        client.create("/kept", ephemeral=True)
        session = client.client_id[0]
        self.first.terminate()

        # What the server was must also survive a restart before the others come.
        self.list_voters(self.first, self.lines)
        self.first.spawn()
        harness.wait_until(lambda: self.first.try_words("srvr"), what="that the server answers")
        self.first.kill()
        self.serve(*self.members.members)
        self.assert_session_continues(client, session)
        self.assertEqual(0, self.first.monitored("possible_data_loss"))

        # From now on the others can have writes that it lacks.
        self.members.kill_all()
        for member in self.members.members[1:]:
            member.lose_data()
        self.serve(*self.members.members)
        self.assertEqual(1, self.first.monitored("possible_data_loss"))

    def test_a_standalone_server(self):
        self.alone(is_standalone=True)
        self.assert_grows_without_a_loss()

    def test_a_restored_standalone_server(self):
        self.alone(is_standalone=True)
        self.first.start()
        self.first.write_many("/data", 3)
        backup = self.members.directory / "backup"
        aviary("backup", self.first.configuration, backup)
        self.first.terminate()
        aviary("data", "set-aside", self.first.configuration)
        aviary("restore", backup, self.first.configuration)
        self.assert_grows_without_a_loss()
        self.assertNotIn("former ensemble", self.first.log_text())

    def test_a_standalone_server_on_the_logs_of_an_ensemble(self):
        self.alone(is_standalone=True)
        self.list_voters(self.first, self.lines)
        self.members.start()
        self.first.write_many("/data", 3)
        self.members.kill_all()
        for member in self.members.members[1:]:
            member.lose_data()
        for file in (self.first.data / "version-2").iterdir():
            if not file.name.startswith(("log.", "snapshot.")):
                file.unlink()
        self.list_voters(self.first, [])
        self.assert_grows_without_a_loss()

    def test_the_only_voter(self):
        self.alone("standaloneEnabled=false", is_standalone=False)
        self.assert_grows_without_a_loss()

    def test_the_only_voter_with_reconfiguration(self):
        self.alone("standaloneEnabled=false", "reconfigEnabled=true", is_standalone=False)
        self.assert_grows_without_a_loss()
