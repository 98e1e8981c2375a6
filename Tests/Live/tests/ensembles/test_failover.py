"""What stock clients notice of a change of leader, with TLS and the default timeouts."""

import contextlib
import time
import unittest

from harness import QUICK_JVM, TooLong, rawclient
from harness.cshell import needs_cli
from harness.deployment import DeploymentCase, routes, wait
from harness.failover import FailoverCase
from harness.marks import needs_apache_39, needs_curator, needs_kazoo, only_in_full, timed
from harness.witnesses import KINDS, Witness
from peers.recipes import PEER

TIME_LIMIT_SECONDS = 3600
CAMPAIGN = {"kill": 100, "pause": 30, "blackout": 30, "transfer": 30}


@needs_kazoo
@needs_curator
@needs_cli
@unittest.skipUnless(PEER.exists(), "not built: Scripts/build --product RecipePeer")
class WitnessCase(FailoverCase):
    def disturbed_by(self, faults):
        """Runs the faults, and returns what the clients of surviving members noticed."""
        self.hide_client_ports()
        self.deploy()[0].client().create("/beacon")
        self.witnesses = []
        for host in self.hosts:
            for kind in KINDS:
                self.witnesses.append(Witness(kind, host, self.folder / "orders/clients/admin"))
                self.addCleanup(self.witnesses[-1].stop)
        self.wait_for_witnesses(0)
        noticed = []
        for fault, count in faults.items():
            survivors = [each for _ in range(count) for each in self.survivors_of(getattr(self, fault))]
            disturbed = [(fault, path, lines) for path, lines in survivors if lines]
            print(f"{count} x {fault}: {len(disturbed)} of {len(survivors)} clients disconnected", flush=True)
            noticed += disturbed
        self.assertEqual([], [text for witness in self.witnesses for text in witness.wrong])
        print(f"{sum(witness.created for witness in self.witnesses)} creates, each once and with its event", flush=True)
        return noticed

    def survivors_of(self, fault):
        leader, follower, _ = self.serving()
        locks = wait(lambda: self.locks(follower), "that every witness has its lock")
        for witness in self.witnesses:
            witness.disturbances = []
        with fault(leader) as ended:
            version = wait(lambda: self.set_beacon(follower), "a write after the fault")
        self.wait_for_witnesses(version)
        after = wait(lambda: self.locks(follower), "that every witness has its lock")
        return [(each.path, each.disturbances + ["lost its lock"] * (locks[each] != after[each]))
                for each in self.witnesses if each.host not in ended]

    def locks(self, host):
        """The name of each witness's lock node; None if one has none."""
        client = host.client()
        replies = {each: client.call(rawclient.GET_CHILDREN2, rawclient.watch_record(f"{each.path}/lock")).body
                   for each in self.witnesses}
        client.close_session()
        names = {each: body.text() for each, body in replies.items() if body.unpack(">i") == 1}
        return names if len(names) == len(replies) else None

    @staticmethod
    def set_beacon(host):
        with contextlib.suppress(OSError):
            client = host.client()
            version = client.call(rawclient.SET_DATA, rawclient.set_record("/beacon", b"")).body.unpack(">32xi")
            client.close_session()
            return version

    def wait_for_witnesses(self, version):
        for each in self.witnesses:
            try:
                wait(lambda each=each: each.beacon >= version, f"that {each.path} sees the beacon")
            except TooLong as error:
                self.fail(f"{error}; its exit status is {each.process.poll()}, and it noticed {each.disturbances[-5:]}")
        for each, number in [(each, each.created) for each in self.witnesses]:
            wait(lambda each=each, number=number: each.created > number + 1, f"that {each.path} writes")


@timed
class StockClients(WitnessCase):
    def test_no_client_of_a_surviving_member_is_disconnected(self):
        self.assertEqual([], self.disturbed_by(dict.fromkeys([*CAMPAIGN, "terminate", "reconfiguration"], 1)))


@timed
@only_in_full
class Campaign(WitnessCase):
    def test_aviary_disconnects_nobody(self):
        self.assertEqual([], self.disturbed_by(CAMPAIGN))

    @needs_apache_39
    def test_an_election_in_apache_disconnects_the_clients(self):
        for host in self.hosts:
            host.run_apache(*QUICK_JVM)
        noticed = self.disturbed_by(CAMPAIGN)
        self.assertEqual(2 * len(KINDS) * CAMPAIGN["kill"], sum(fault == "kill" for fault, _, _ in noticed))


@timed
class Minority(FailoverCase):
    def test_an_idle_client_of_an_isolated_member_has_time_to_move(self):
        self.deploy()
        for position in (0, 1):
            isolated = self.serving()[position]
            client = isolated.client(timeout_milliseconds=4000)
            # Its next ping would be due now.
            time.sleep(4 / 3)
            with self.dropping(routes(isolated, self.others(isolated))):
                self.assertRaises(ConnectionError, client.create, "/cut-off")
                moved = self.new_leader(*self.others(isolated)).client(session=client.session)
                self.assertEqual(client.session, moved.session)


@timed
class LongSessions(DeploymentCase):
    host_count = 4

    def test_a_member_that_is_cut_off_lets_go_when_no_leader_is_likely(self):
        observer = self.hosts[3]
        observer.line = observer.line.replace(";", ":observer;")
        self.deploy("maxSessionTimeout=120000")
        for mode in ("observer", "follower", "leader"):
            isolated = next(host for host in self.serving() if host.mode() == mode)
            others = [host for host in self.hosts if host is not isolated]
            client = isolated.client(timeout_milliseconds=120_000, limit=20)
            with self.dropping(routes(isolated, others)):
                self.assertRaises(ConnectionError, client.create, "/cut-off")
                self.assertEqual(client.session, self.new_leader(*others).client(session=client.session).session)
            self.serving()
            self.assertEqual(1, isolated.monitored("no_leader_election_disconnects_total"))
            self.assertIn("no leader was found in time", isolated.log_text())


@timed
class Closing(FailoverCase):
    def test_a_close_survives_the_election_although_its_client_has_gone(self):
        leader, *followers = self.deploy("maxSessionTimeout=600000")
        # One of these members becomes the leader, and the other follows it.
        clients = [host.client(timeout_milliseconds=600_000) for host in followers]
        for client in clients:
            client.create("/lock", flags=rawclient.EPHEMERAL | rawclient.SEQUENCE)
        with self.dropping(routes(leader, followers)):
            for client in clients:
                client.send(rawclient.CLOSE_SESSION)
                client.socket.close()
            successor = self.new_leader(*followers)
            wait(lambda: not successor.nodes(), "that the locks are released")


@timed
class Settings(FailoverCase):
    def test_held_connections_are_counted(self):
        leader, follower, _ = self.deploy()
        client = follower.client()
        with self.kill(leader):
            self.assertEqual(rawclient.OK, client.create("/after").error)
        self.assertEqual((1, 0), self.held_and_closed(follower))

    def test_connections_close_at_once_with_hold_connections_off(self):
        leader, follower, _ = self.deploy("holdConnections=false")
        client = follower.client()
        with self.kill(leader), self.assertRaises(ConnectionError):
            client.create("/after")
        self.assertEqual((0, 1), self.held_and_closed(follower))

    def held_and_closed(self, host):
        self.serving()
        return tuple(host.monitored(f"election_{kind}_connections_total") for kind in ("held", "closed"))
