"""One transaction fires millions of watch events over TLS, and the leader still keeps in touch with its followers."""

import struct
import unittest

import harness
from harness import bulk, ensembles, operations, rawclient
from harness.marks import only_aviary

WATCHERS, NODES = 3000, 1000
NODE_DELETED, CONNECTED = 2, 3


def deletion_event(zxid, path):
    header = struct.pack(">iqiii", operations.EVENT_XID, zxid, rawclient.OK, NODE_DELETED, CONNECTED)
    return rawclient.buffer(header + rawclient.text(path))


@only_aviary
class HerdOverTLS(unittest.TestCase):
    has_real_timeouts = True

    def test_the_leader_stays_and_every_event_arrives_with_four_loops(self):
        self.assert_herd_is_served(loops=4)

    def test_the_leader_stays_and_every_event_arrives_with_one_loop(self):
        self.assert_herd_is_served(loops=1)

    def connect(self, member):
        client = member.client(timeout_milliseconds=ensembles.KEPT_MILLISECONDS, limit=ensembles.LONGEST_WAIT_SECONDS)
        self.addCleanup(client.abandon)
        return client

    def assert_herd_is_served(self, loops):
        bulk.allow_many_connections()
        self.enterContext(harness.options.applied(tls=True, loops=loops))
        ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3)
        self.addCleanup(ensemble.stop)
        leader = ensemble.start().leader()
        owner = self.connect(leader)
        epoch = owner.create("/services").zxid >> 32
        paths = [f"/services/instance-{number:06}" for number in range(NODES)]
        bulk.complete(owner, [operations.multi([operations.create(path, flags=rawclient.EPHEMERAL) for path in paths])])
        watchers = [self.connect(leader) for _ in range(WATCHERS)]
        for watcher in watchers:
            bulk.complete(watcher, [operations.add_watch("/services")])

        zxid = owner.call(rawclient.CLOSE_SESSION).zxid

        expected = [deletion_event(zxid, path) for path in paths]
        for watcher in watchers:
            # Each event is a TLS record of its own, and a read returns one record.
            self.assertEqual(expected, sorted(watcher.socket.read() for _ in paths))
        self.assertEqual(epoch, ensemble.write_nothing() >> 32, "the epoch")
