"""Millions of watch events over TLS cost neither the leader nor a watcher."""

import os
import selectors
import struct
import unittest
from concurrent.futures import ThreadPoolExecutor

import harness
from harness import bulk, ensembles, operations, rawclient
from harness.marks import not_in_ci, only_aviary, timed

WATCHERS, NODES = 3000, 1000
NODE_DELETED, CONNECTED = 2, 3


def deletion_event(zxid, path):
    header = struct.pack(">iqiii", operations.EVENT_XID, zxid, rawclient.OK, NODE_DELETED, CONNECTED)
    return rawclient.buffer(header + rawclient.text(path))


@timed
@not_in_ci
@only_aviary
class HerdOverTLS(unittest.TestCase):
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


def count_served(clients, byte_count):
    """How many clients receive this many bytes. Decrypting them would make the clients slower than the server."""
    received = {client.socket.fileno(): 0 for client in clients}
    with selectors.DefaultSelector() as selector:
        for descriptor in received:
            selector.register(descriptor, selectors.EVENT_READ)
        while selector.get_map() and (ready := selector.select(ensembles.LONGEST_WAIT_SECONDS)):
            for key, _ in ready:
                count = len(os.read(key.fd, 1 << 20))
                received[key.fd] += count
                if not count or received[key.fd] >= byte_count:
                    selector.unregister(key.fd)
    return sum(count >= byte_count for count in received.values())


@timed
@not_in_ci
@only_aviary
class FastWriter(unittest.TestCase):
    def test_it_is_slowed_down_and_no_watcher_is_dropped_with_four_loops(self):
        self.assert_watchers_stay(loops=4)

    def test_it_is_slowed_down_and_no_watcher_is_dropped_with_one_loop(self):
        self.assert_watchers_stay(loops=1)

    def assert_watchers_stay(self, loops):
        path, writes, record_overhead = "/" + "n" * 31, 10_000, 22
        self.enterContext(harness.options.applied(tls=True, loops=loops))
        # The events add up to more than this limit.
        server = harness.Server((f"memoryLimit={128 << 20}", "maxClientCnxns=0"))
        self.addCleanup(server.stop)
        server.start()
        writer, *watchers = clients = [server.client(timeout_milliseconds=60_000, limit=60) for _ in range(301)]
        for client in clients:
            self.addCleanup(client.abandon)
        writer.create(path)
        for watcher in watchers:
            bulk.complete(watcher, [operations.add_watch(path)])

        with ThreadPoolExecutor(1) as pool:
            written = pool.submit(bulk.complete, writer, [operations.set_data(path, b"")] * writes, window=200)
            served = count_served(watchers, writes * (len(deletion_event(0, path)) + record_overhead))
            written.result()

        self.assertEqual(len(watchers), served)
