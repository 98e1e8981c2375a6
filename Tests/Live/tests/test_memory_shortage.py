"""A member that is short of memory frees its own, and the ensemble goes on. All clients use TLS."""

import json
import socket
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor

import harness
from harness import bulk, doctor, ensembles
from harness.marks import only_aviary
from harness.operations import create, exists, get, multi_read, set_data
from harness.rawclient import EPHEMERAL, OK

LIMIT = 128 << 20
WAIT_SECONDS = 120


@only_aviary
class Shortage(harness.options.OverTLS, unittest.TestCase):
    def serve(self, *settings, limit=LIMIT):
        bulk.allow_many_connections()
        server = harness.Server([f"memoryLimit={limit}", f"maxSessionTimeout={ensembles.KEPT_MILLISECONDS}", *settings])
        self.addCleanup(server.stop)
        return server.start()

    def client(self, server, **options):
        client = server.client(timeout_milliseconds=ensembles.KEPT_MILLISECONDS, limit=WAIT_SECONDS, **options)
        self.addCleanup(client.abandon)
        return client

    def test_an_idle_connection_keeps_nothing_of_its_bursts(self):
        server, value, count = self.serve(limit=8 * LIMIT), bytes(1_000_000), 150
        bulk.complete(self.client(server), [create("/large", value), create("/small", bytes(300))])

        def add_clients(count):
            for _ in range(count):
                client = self.client(server)
                requests = [set_data("/missing", value), *[get("/small")] * 600, get("/large")]
                client.socket.sendall(b"".join(client.encode(*request) for request in requests))
                *_, last = (client.receive() for _ in requests)
                self.assertTrue(last.body.buffer() == value)
            return bulk.anonymous_bytes(server)

        before = add_clients(20)
        add_clients(count)
        harness.wait_until(
            lambda: bulk.anonymous_bytes(server) - before <= count * (96 << 10), 60, "96 KiB for each connection"
        )

    def test_a_watch_leak_at_a_follower_costs_only_that_connection(self):
        ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3, settings=[f"memoryLimit={LIMIT}"])
        self.addCleanup(ensemble.stop)
        follower = ensemble.start()[1]
        bystander, leaker = self.client(follower), self.client(follower)
        bystander.call(*exists("/awaited", watch=True))
        for attempt in range(3):
            with self.assertRaises(OSError):
                bulk.complete(leaker, bulk.leaked_watches(LIMIT // 200))
            self.assertLess(bulk.anonymous_bytes(follower), LIMIT)
            bulk.complete(bystander, [create(f"/node-{attempt}"), create(f"/lock-{attempt}", flags=EPHEMERAL)])
            leaker = self.client(follower, session=leaker.session)
        bulk.complete(leaker, [create("/awaited")])
        self.assertEqual("/awaited", bystander.notification()[1])
        self.assertIn("memory is short, and its watches take", follower.log_text())

    def test_the_metrics_top_and_the_doctor_name_the_largest_holder(self):
        server = self.serve()
        leaker = self.client(server)
        bulk.complete(leaker, bulk.leaked_watches(370_000))
        share = bulk.monitored(server, "memory_watch_bytes") / bulk.anonymous_bytes(server)
        self.assertAlmostEqual(1, share, delta=0.3)
        phrase = rf"{leaker.session[0]:#x} .*holds \d+ MiB, mostly in watches"
        self.assertRegex("".join(doctor.findings(server.hosts, "memory")), f"largest part is watches.*{phrase}")
        command = [doctor.PROGRAM, "top", server.hosts]
        top = subprocess.run(command, capture_output=True, text=True, timeout=WAIT_SECONDS, check=True)
        self.assertRegex(top.stdout, phrase)

    def test_new_sessions_are_refused_before_resuming_ones_and_words(self):
        server = self.serve(limit=32 << 20)
        first = self.client(server)
        with self.assertRaises(OSError):
            for _ in range(1000):
                self.client(server)
        self.assertEqual(OK, self.client(server, session=first.session).create("/lock", flags=EPHEMERAL).error)
        self.assertEqual(1, bulk.monitored(server, "memory_refused_sessions_total"))

    def test_stalled_listings_lose_their_old_trees(self):
        server = self.serve("feed.all.identity=world:anyone", "feed.all.path=/", limit=2 * LIMIT)
        writer, paths = self.client(server), [f"/{number}" for number in range(1900)]
        bulk.complete(writer, (create(path, bytes(50_000)) for path in paths))
        readers = []
        for value in (b"a", b"b"):
            reader = self.enterContext(socket.create_connection(server.address, WAIT_SECONDS))
            reader.sendall(b'feed {"path": "/"}\n')
            readers.append(self.enterContext(reader.makefile("rb")))
            readers[-1].readline()
            bulk.complete(writer, (set_data(path, value * 50_000) for path in paths))
        self.assertLess(bulk.anonymous_bytes(server), 2 * LIMIT)
        bulk.complete(writer, [create("/more")])
        for reader in readers:
            self.assertEqual("behind", json.loads(reader.readlines()[-1])["error"])
        self.assertEqual(0, bulk.monitored(server, "memory_old_tree_bytes"))

    def test_stalled_readers_that_leave_together_free_their_replies_at_once(self):
        server = self.serve()
        quiet, *stalled = (self.client(server) for _ in range(300))
        bulk.complete(quiet, [create("/large", bytes(1_000_000))])
        for client in stalled:
            client.socket.sendall(b"".join(client.encode(*get("/large")) for _ in range(10)))
        bulk.complete(quiet, [get("/large")])
        for client in stalled:
            client.abandon()
        harness.wait_until(lambda: bulk.monitored(server, "memory_buffer_bytes") == 0, WAIT_SECONDS, "free buffers")
        self.assertLess(bulk.peak_resident_bytes(server), LIMIT)

    def test_replies_that_each_need_most_of_the_buffers_take_turns(self):
        server, paths = self.serve(limit=2 * LIMIT), [f"/{number}" for number in range(1000)]
        clients = [self.client(server) for _ in range(4)]
        bulk.complete(clients[0], (create(path, bytes(50_000)) for path in paths))

        def reply_length(client):
            client.send(*multi_read(list(map(get, paths))))
            with client.socket.makefile("rb") as stream:
                return len(stream.read(int.from_bytes(stream.read(4))))

        with ThreadPoolExecutor(len(clients)) as pool:
            self.assertGreater(min(pool.map(reply_length, clients)), 50_000_000)
        self.assertLess(bulk.peak_resident_bytes(server), 2 * LIMIT)
