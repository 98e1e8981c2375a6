"""Whatever may drop committed writes ends all sessions, so that no lock has two holders. Nothing else ends any."""

import os
import pathlib
import re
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
    def ensemble(self, *settings, size=3, observers=()):
        ensemble = ensembles.Ensemble([ensembles.AVIARY] * size, observers, settings=settings)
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


class LossCase(Case):
    def lose(self, members, *survivors):
        """`holder` takes a lock that the survivors do not hear of, and then all members are killed."""
        self.members = members.start()
        self.behind = members[survivors[0]]
        self.others = [member for member in members.members if member.identity not in survivors]
        self.holder = self.connect(self.members.hosts)
        self.holder.create("/early", ephemeral=True)
        self.members.wait_until_in_step()
        for identity in survivors:
            members[identity].kill()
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


class Loss(LossCase):
    def setUp(self):
        self.lose(self.ensemble(), 1)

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


class Edits(LossCase):
    """The operator edits the files of the survivors, wherever those have the member lines."""

    def edit(self, member, voters):
        """Keeps only these servers, and makes them all voters."""
        dynamic = re.search(r"(?m)^dynamicConfigFile=(.*)$", member.configuration.read_text())
        file = pathlib.Path(dynamic[1]) if dynamic else member.configuration
        lines = [line.replace("observer", "participant") for line in file.read_text().splitlines()
                 if not line.startswith("server.") or int(re.match(r"server\.(\d+)", line)[1]) in voters]
        file.write_text("\n".join([*lines, ""]))

    def assert_edit_ends_sessions(self, *voters):
        for identity in voters:
            self.edit(self.members[identity], voters)
        self.serve(*(self.members[identity] for identity in voters))
        self.assertTrue(any("leaves out a quorum" in member.log_text() for member in self.members.running))
        self.assert_one_holder()

    def test_a_dynamic_file_that_is_cut_down_to_one_voter(self):
        self.lose(self.ensemble("reconfigEnabled=true", "standaloneEnabled=false"), 1)
        self.assert_edit_ends_sessions(1)

    @marks.not_in_ci
    def test_observers_that_are_made_the_voters(self):
        self.lose(self.ensemble("reconfigEnabled=true", size=5, observers=(4, 5)), 4, 5)
        self.assert_edit_ends_sessions(4, 5)

    @marks.not_in_ci
    def test_two_of_five_voters_and_an_empty_machine(self):
        self.lose(self.ensemble(size=5), 1, 2)
        self.members[3].lose_data()
        self.assert_edit_ends_sessions(1, 2, 3)

    @marks.not_in_ci
    def test_voters_that_are_removed_one_at_a_time_while_one_is_down_end_no_session(self):
        self.members = self.ensemble("reconfigEnabled=true", size=5).start()
        client = self.connect(self.members.hosts)
        client.create("/kept", ephemeral=True)
        session = client.client_id[0]
        for gone in 5, 4, 3:
            self.members[gone].kill()
            staying = self.members.running
            for member in staying:
                member.terminate()
                self.edit(member, range(1, gone))
            self.serve(*staying)
            self.assert_session_continues(client, session)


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

    def interrupt_the_first_epoch(self):
        """The server enters an epoch, and the newcomers get its snapshot, but block before they enter it too."""
        entered = self.first.data / "version-2/currentEpoch"
        before = entered.read_text()
        newcomers = self.members.members[1:]
        pipes = [member.data / "version-2/currentEpoch.new" for member in newcomers]
        for member, pipe in zip(newcomers, pipes, strict=True):
            member.spawn()
            harness.wait_until(lambda member=member: member.try_words("srvr"), what="that the newcomer answers")
            os.mkfifo(pipe)
        self.first.spawn()
        harness.wait_until(lambda: entered.read_text() != before, what="that the server enters an epoch")
        self.members.kill_all()
        for pipe in pipes:
            pipe.unlink()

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
        self.interrupt_the_first_epoch()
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
