"""Replies after a reconnect, hard quotas, read-only mode and tenants' bytes are right in their corner cases."""

import logging
import pathlib
import subprocess
import tempfile
import unittest

import harness
from harness import bulk, ensembles, operations, process_faults, rawclient
from harness.ensembles import AVIARY, KEPT_MILLISECONDS, LONGEST_WAIT_SECONDS
from harness.marks import needs_kazoo, only_aviary
from harness.operations import QUOTA_EXCEEDED, create, delete, get, multi, multi_read, set_data
from harness.rawclient import EPHEMERAL, NODE_EXISTS, OK

SLOW_SYNC_MILLISECONDS = 700


def connect(case, server, **options):
    client = server.client(timeout_milliseconds=KEPT_MILLISECONDS, limit=LONGEST_WAIT_SECONDS, **options)
    case.addCleanup(client.abandon)
    return client


@only_aviary
class Reconnects(unittest.TestCase):
    def test_a_reply_never_belongs_to_a_request_of_an_earlier_connection(self):
        """Like kazoo, this client numbers its requests from 1 on each connection."""
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="aviary-faults-")))
        disks = process_faults.Conditions(folder / "faults", process_faults.library())
        ensemble = ensembles.Ensemble([AVIARY] * 4, observers=(4,))
        self.addCleanup(ensemble.stop)
        for member in ensemble.members:
            member.environment = disks.environment
        follower, other, leader, observer = ensemble.start().members
        bulk.complete(connect(self, leader), [create("/taken")])
        moves = [(follower, other), (follower, follower), (follower, observer), (observer, follower),
                 (leader, follower), (follower, leader), (leader, leader)]
        clients = [connect(self, source) for source, _ in moves]
        for number, (old, (source, target)) in enumerate(zip(clients, moves, strict=True)):
            with self.subTest(source=source.identity, target=target.identity):
                disks.become(sync_milliseconds=SLOW_SYNC_MILLISECONDS)
                proposals = leader.monitored("proposal_count")
                old.send(*create(f"/mine-{number}"))
                harness.wait_until(lambda count=proposals: leader.monitored("proposal_count") > count)
                old.abandon()
                new = connect(self, target, session=old.session)
                new.send(*create("/taken"))
                disks.become()
                self.assertEqual(NODE_EXISTS, new.receive().error)
                self.assertEqual(OK, new.call(*get(f"/mine-{number}")).error)


@only_aviary
class HardQuotas(unittest.TestCase):
    """A quota counts the node that it is set on, so `NODES` allows one child less."""

    NODES, BYTES = 10, 1000

    @classmethod
    def setUpClass(cls):
        cls.ensemble = ensembles.Ensemble([AVIARY] * 3, settings=("enforceQuota=true",))
        cls.addClassCleanup(cls.ensemble.stop)
        cls.ensemble.start()

    def setUp(self):
        self.root = f"/{self._testMethodName}"
        self.client = connect(self, self.ensemble[1])
        bulk.complete(self.client, [create(self.root)])

    def set_quota(self, option, limit):
        command = ["shell", "-q", "-server", self.ensemble[1].hosts, "setquota", option, str(limit), self.root]
        subprocess.run([harness.BIN / "aviary", *command], check=True, capture_output=True, timeout=60)

    def creates(self, count, data=b"", flags=0, prefix="n"):
        return [create(f"{self.root}/{prefix}{number}", data, flags) for number in range(count)]

    def errors(self, *requests):
        """Sends the requests in one piece."""
        self.client.socket.sendall(b"".join(self.client.encode(*each) for each in requests))
        return [operations.error_of(each, self.client.receive()) for each in requests]

    def child_count(self):
        self.client.call(*operations.sync())
        return len(operations.names(self.client.call(*operations.children(self.root)).body))

    def test_a_multi_may_reach_a_limit_but_not_exceed_it(self):
        self.set_quota("-N", self.NODES)
        multis = [multi(self.creates(count)) for count in (900, self.NODES, self.NODES - 1)]
        self.assertEqual([QUOTA_EXCEEDED, QUOTA_EXCEEDED, OK], self.errors(*multis))
        self.assertEqual(self.NODES - 1, self.child_count())

    def test_pipelined_creates_at_all_members_stop_at_the_limit(self):
        self.set_quota("-N", self.NODES)
        clients = [connect(self, member) for member in self.ensemble.members]
        for number, client in enumerate(clients):
            client.socket.sendall(b"".join(client.encode(*each) for each in self.creates(300, prefix=f"{number}-")))
        self.assertEqual({OK, QUOTA_EXCEEDED}, {client.receive().error for client in clients for _ in range(300)})
        self.assertEqual(self.NODES - 1, self.child_count())

    def test_a_delete_makes_room_for_the_create_behind_it(self):
        self.set_quota("-N", self.NODES)
        bulk.complete(self.client, self.creates(self.NODES - 1))
        first, second, third = self.creates(3, prefix="new")
        requests = multi([delete(f"{self.root}/n0"), first]), delete(f"{self.root}/n1"), second, third
        self.assertEqual([OK, OK, OK, QUOTA_EXCEEDED], self.errors(*requests))

    def test_a_failed_multi_neither_takes_nor_makes_room(self):
        self.set_quota("-N", self.NODES)
        bulk.complete(self.client, self.creates(self.NODES - 2))
        first, second = self.creates(2, prefix="new")
        failing = create(self.root)
        requests = multi([first, failing]), first, multi([delete(f"{self.root}/n0"), failing]), second
        self.assertEqual([NODE_EXISTS, OK, NODE_EXISTS, QUOTA_EXCEEDED], self.errors(*requests))

    def test_a_closed_session_gives_back_the_room_of_its_ephemeral_nodes(self):
        self.set_quota("-N", self.NODES)
        owner = connect(self, self.ensemble[2])
        bulk.complete(owner, self.creates(self.NODES - 1, flags=EPHEMERAL))
        owner.close_session()
        self.assertEqual([OK] * (self.NODES - 1) + [QUOTA_EXCEEDED], self.errors(*self.creates(self.NODES)))

    def test_a_lowered_limit_applies_to_the_next_request(self):
        self.set_quota("-N", self.NODES)
        self.set_quota("-N", 2)
        self.assertEqual([OK, QUOTA_EXCEEDED], self.errors(*self.creates(2)))

    def test_bytes_are_limited_through_multis_and_pipelines(self):
        self.set_quota("-B", self.BYTES)
        half, first, second = bytes(self.BYTES // 2), f"{self.root}/n0", f"{self.root}/n1"
        self.assertEqual([QUOTA_EXCEEDED], self.errors(multi(self.creates(3, half))))
        self.assertEqual([OK, OK, QUOTA_EXCEEDED], self.errors(*self.creates(3, half)))
        requests = set_data(first, b""), set_data(second, half * 2), set_data(first, b"x")
        self.assertEqual([OK, OK, QUOTA_EXCEEDED], self.errors(*requests))
        self.assertEqual([OK], self.errors(multi([set_data(second, b""), set_data(first, half * 2)])))


@needs_kazoo
class ReadOnlyMode(unittest.TestCase):
    def test_clients_that_were_running_are_served_after_the_quorum_is_lost(self):
        logging.getLogger("kazoo").setLevel(logging.CRITICAL)
        settings = ("readonlymode.enabled=true", "localSessionsEnabled=true", "localSessionsUpgradingEnabled=true")
        ensemble = ensembles.Ensemble([AVIARY] * 3, settings=settings)
        self.addCleanup(ensemble.stop)
        for member in ensemble.members:
            # Apache takes it only from the command line.
            member.template = member.template.replace("java ", "java -Dreadonlymode.enabled=true ", 1)
        survivor, lost, leader = ensemble.start().members
        bulk.complete(connect(self, survivor), [create("/setting", b"1")])
        clients = {}
        for name, order in (("stayed", (survivor, lost)), ("moved", (lost, survivor))):
            hosts = ",".join(member.hosts for member in order)
            clients[name] = client = harness.optional("kazoo.client").KazooClient(
                hosts, timeout=20, read_only=True, randomize_hosts=False,
                connection_retry={"max_tries": -1, "max_delay": 0.5},
            )
            self.addCleanup(client.close)
            self.addCleanup(client.stop)
            client.start(LONGEST_WAIT_SECONDS)
        lost.kill()
        leader.kill()
        harness.wait_until(lambda: survivor.try_words("isro") == "ro", LONGEST_WAIT_SECONDS, "read-only mode")
        for name, client in clients.items():
            with self.subTest(name):
                harness.wait_until(lambda client=client: client.client_state == "CONNECTED_RO", 20, "read-only service")
                self.assertEqual(b"1", client.get("/setting")[0])
                with self.assertRaises(harness.optional("kazoo.exceptions").NotReadOnlyCallError):
                    client.set("/setting", b"2")


@only_aviary
class TenantBytes(harness.ServerCase):
    settings = ("tenant.app.path=/app",)

    def assert_charged_what_moved(self, client, requests):
        before = bulk.monitored(self.server, "app_tenant_bytes")
        frames = b"".join(client.encode(*each) for each in requests)
        client.socket.sendall(frames)
        replies = [client.frame() for _ in requests]
        self.assertEqual({OK}, {rawclient.Reply(frame).error for frame in replies})
        moved = len(frames) + sum(4 + len(frame) for frame in replies)
        # The length prefixes of a request and its reply may or may not count.
        self.assertAlmostEqual(moved, bulk.monitored(self.server, "app_tenant_bytes") - before, delta=8 * len(requests))

    def test_a_tenant_pays_for_the_real_size_of_replies_behind_a_write(self):
        client = connect(self, self.server)
        bulk.complete(client, [create("/app"), create("/app/a", b"1"), create("/app/b", b"2")])
        cases = {
            "a small multiRead": [set_data("/app/a", b"1"), multi_read([get("/app/a"), get("/app/b")])] * 10,
            "a value that grows": [set_data("/app/a", bytes(50_000)), *[get("/app/a")] * 10],
            "a value that shrinks": [set_data("/app/a", b""), *[get("/app/a")] * 10],
            "a listing that grows": [create("/app/" + "c" * 5000), *[operations.children("/app")] * 10],
        }
        for name, requests in cases.items():
            with self.subTest(name):
                self.assert_charged_what_moved(client, requests)
