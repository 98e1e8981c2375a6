"""Three members and two clients survive the loss of the leader.

The clients are `aviary shell`, so this file needs nothing but the program and Python's standard library.
"""

import re
import unittest

import harness
from harness import ensembles, rawclient
from harness.shell import Shell

WRITES = 200
WRITES_BEFORE_THE_KILL = 20
WAIT_SECONDS = ensembles.LONGEST_WAIT_SECONDS


class Client:
    """A session with the node /NAME, the ephemeral node /NAME-alive, and the names of its acknowledged writes."""

    def __init__(self, case, name, members):
        self.name = name
        self.acknowledged = set()
        hosts = ",".join(member.hosts for member in members)
        self.shell = Shell(case, [harness.BIN / "aviary", "shell", "--quiet", "-server", hosts, "-timeout", "60000"])
        self.shell.type(f"create /{name}\ncreate -e /{name}-alive\nstat /{name}-alive")
        self.session = int(self.expect(r"ephemeralOwner = 0x(\w+)\n")[1], 16)

    def expect(self, pattern):
        found = self.shell.expect(pattern, WAIT_SECONDS)
        self.acknowledged.update(re.findall(rf"Created /{self.name}/(\S+)\n", found.string))
        return found

    def start_writing(self, prefix, count):
        for number in range(count):
            self.shell.type(f"create /{self.name}/{prefix}-{number} {prefix}-{number}")

    def wait_for(self, node):
        self.expect(rf"Created /{self.name}/{node}\n")

    def own_ephemerals(self):
        """Repeats the request until the client has reconnected."""
        def answer():
            self.shell.type(f"getEphemerals /\ncreate -s /{self.name}-probe")
            return re.search(r"(?m)^\[(.*)\]$", self.expect(r"(?i)Created /\S+-probe\d+\n|\S+-probe\n").string)

        return harness.wait_until(answer, WAIT_SECONDS, f"that {self.name} reconnects")[1]


class LeaderKill(unittest.TestCase):
    def test_clients_keep_their_sessions_ephemeral_nodes_and_acknowledged_writes(self):
        self.assert_clients_survive()

    def test_they_also_do_with_the_single_event_loop_of_a_small_machine(self):
        with harness.options.applied(loops=1):
            self.assert_clients_survive()

    def assert_clients_survive(self):
        ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3)
        self.addCleanup(ensemble.stop)
        late = ensemble[2]
        ensemble.start_some(1, 3)
        leader = ensemble.wait_for_leader()
        (follower,) = ensemble.followers()
        # While one member is down, each client has only one server to choose.
        clients = [Client(self, "at-leader", [leader, late]), Client(self, "at-follower", [follower, late])]
        ensemble.start_some(late.identity)

        for client in clients:
            client.start_writing("during", WRITES)
        clients[0].wait_for(f"during-{WRITES_BEFORE_THE_KILL}")
        leader.kill()
        ensemble.wait_for_leader(other_than=leader)
        for client in clients:
            self.assertEqual(f"/{client.name}-alive", client.own_ephemerals())
            client.start_writing("after", 1)
            client.wait_for("after-0")
        self.assertGreater(len(clients[0].acknowledged), WRITES_BEFORE_THE_KILL)

        leader.spawn()
        ensemble.wait_until_in_step()
        for member in ensemble.members:
            for client in clients:
                self.assert_has_the_nodes_of(client, member)

    def assert_has_the_nodes_of(self, client, member):
        reader = member.client()
        alive = reader.call(rawclient.EXISTS, rawclient.watch_record(f"/{client.name}-alive"))
        self.assertEqual(rawclient.OK, alive.error)
        self.assertEqual(client.session, alive.body.stat()["ephemeralOwner"])
        for node in sorted(client.acknowledged):
            reply = reader.call(rawclient.GET_DATA, rawclient.watch_record(f"/{client.name}/{node}"))
            self.assertEqual(rawclient.OK, reply.error, f"{node} of {client.name} at member {member.identity}")
            self.assertEqual(node, reply.body.text())
        reader.close_session()
