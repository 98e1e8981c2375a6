"""A member that is short of memory frees its own, and the ensemble goes on. All clients use TLS."""

import contextlib
import json
import socket
import subprocess
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import harness
from harness import bulk, doctor, ensembles, rawclient
from harness.marks import not_in_ci, only_aviary
from harness.operations import create, delete, exists, get, multi_read, set_data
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
            self.client(ensemble[2], session=leaker.session)
            leaker = self.client(follower)
        bulk.complete(leaker, [create("/awaited")])
        self.assertEqual("/awaited", bystander.notification()[1])
        self.assertIn("memory is short, and its watches take", follower.log_text())

    def resumed(self, server, session, watches):
        """Comes back as Java's client does; None if the server closes the connection."""
        with contextlib.suppress(OSError):
            client = server.client(session=session)
            self.addCleanup(client.abandon)
            bulk.complete(client, bulk.leaked_watches(watches))
            return client
        return None

    @not_in_ci
    def test_a_standby_takes_over_from_a_client_whose_watches_fit_nowhere(self):
        server = self.serve(limit=32 << 20)
        standby, holder = self.client(server), server.client()
        self.addCleanup(holder.abandon)
        bulk.complete(holder, [create("/lock", flags=EPHEMERAL)])
        with self.assertRaises(rawclient.Refused):
            harness.wait_until(lambda: self.resumed(server, holder.session, 200_000), WAIT_SECONDS, "an expiry")
        bulk.complete(standby, [create("/lock", flags=EPHEMERAL)])
        self.assertIn("it will expire unless they fit", server.log_text())

    def test_the_client_of_a_standalone_server_survives_a_brief_shortage(self):
        server, watches = self.serve(limit=64 << 20), 210_000
        standby, holder = self.client(server), self.client(server)
        bulk.complete(holder, [create("/lock", flags=EPHEMERAL), *bulk.leaked_watches(watches)])
        paths = []
        while not bulk.monitored(server, "memory_dropped_connections_total"):
            paths.append(f"/{len(paths)}")
            bulk.complete(standby, [create(paths[-1], bytes(200_000))])
        bulk.complete(standby, map(delete, paths))
        harness.wait_until(lambda: self.resumed(server, holder.session, watches), WAIT_SECONDS, "a resume")
        self.assertEqual(rawclient.NODE_EXISTS, standby.create("/lock").error)

    def test_watches_may_take_more_than_three_quarters_of_the_limit(self):
        server = self.serve(limit=64 << 20)
        controller, requests = self.client(server), bulk.leaked_watches(1_000_000)
        while bulk.anonymous_bytes(server) < 54 << 20:
            bulk.complete(controller, [next(requests)])
        self.client(server)
        self.assertEqual(0, bulk.monitored(server, "memory_dropped_connections_total"))

    def test_the_sockets_of_slow_readers_are_bounded_and_counted(self):
        server = self.serve()
        readers = [self.client(server) for _ in range(40)]
        bulk.complete(readers[0], [create("/large", bytes(100_000))])
        for reader in readers:
            reader.socket.sendall(b"".join(reader.encode(*get("/large")) for _ in range(50)))

        def is_counted():
            queued = bulk.socket_bytes(server.tls_port)
            self.assertLess(queued, LIMIT // 8)
            return 1 << 20 < queued <= bulk.monitored(server, "memory_socket_bytes")

        harness.wait_until(is_counted, WAIT_SECONDS, "counted sockets")
        self.assertEqual({OK}, {reader.receive().error for reader in readers for _ in range(50)})
        harness.wait_until(lambda: bulk.monitored(server, "memory_socket_bytes") < 1 << 20, WAIT_SECONDS, "a refund")

    def test_the_sockets_of_uploaders_are_bounded(self):
        server, peak = self.serve(), 0
        writers = [self.client(server) for _ in range(30)]
        with ThreadPoolExecutor(len(writers)) as pool:
            uploads = [pool.submit(bulk.complete, each, [set_data("/", bytes(500_000))] * 12, 12) for each in writers]
            while not all(upload.done() for upload in uploads):
                peak = max(peak, bulk.socket_bytes(server.tls_port))
                time.sleep(0.05)
        for upload in uploads:
            upload.result()
        self.assertLess(peak, LIMIT // 8)

    @not_in_ci
    def test_uploaders_pay_for_their_memory_and_a_watcher_does_not(self):
        limit = 64 << 20
        server = self.serve(limit=limit)
        controller = self.client(server)
        bulk.complete(controller, [create("/lock", flags=EPHEMERAL), *bulk.leaked_watches(60_000)])
        bulk.complete(controller, [create(f"/{number}", bytes(100_000)) for number in range(120)])
        uploaders = [self.client(server) for _ in range(200)]

        def upload_all_but_the_last_byte(client):
            with contextlib.suppress(OSError):
                client.socket.sendall(client.encode(*set_data("/", bytes(900_000)))[:-1])

        def has_closed_some():
            self.assertLess(bulk.anonymous_bytes(server) + bulk.socket_bytes(server.tls_port), limit)
            return bulk.monitored(server, "memory_dropped_connections_total") >= 20

        with ThreadPoolExecutor(len(uploaders)) as pool:
            pool.map(upload_all_but_the_last_byte, uploaders)
            try:
                harness.wait_until(has_closed_some, WAIT_SECONDS, "closed uploaders")
                self.assertNotIn("its watches take", server.log_text())
                bulk.complete(controller, [get("/lock")])
            finally:
                server.stop()

    def test_the_sockets_of_the_admin_port_are_bounded_and_counted(self):
        port = harness.free_port()
        server = self.serve("admin.enableServer=true", f"admin.serverPort={port}")
        harness.wait_until(lambda: "listens on" in server.log_text(), WAIT_SECONDS, "an open admin port")
        for _ in range(30):
            reader = self.enterContext(socket.create_connection(("127.0.0.1", port), WAIT_SECONDS))
            reader.sendall(b"GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n" * 100)

        def is_counted():
            queued = bulk.socket_bytes(port)
            self.assertLess(queued, LIMIT // 8)
            return 4 << 20 < queued <= bulk.monitored(server, "memory_socket_bytes")

        harness.wait_until(is_counted, WAIT_SECONDS, "counted sockets")

    def test_the_metrics_top_and_the_doctor_name_the_largest_holder(self):
        server = self.serve()
        leaker = self.client(server)
        bulk.complete(leaker, bulk.leaked_watches(420_000))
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
            for _ in range(2000):
                self.client(server)
        self.assertGreater(bulk.anonymous_bytes(server), 24 << 20)
        self.assertEqual(OK, self.client(server, session=first.session).create("/lock", flags=EPHEMERAL).error)
        self.assertEqual(1, bulk.monitored(server, "memory_refused_sessions_total"))

    @not_in_ci
    def test_connections_that_all_grow_do_not_pass_the_limit(self):
        server, clients, served = self.serve(limit=32 << 20), [], 0
        with self.assertRaises(OSError):
            clients.extend(self.client(server) for _ in range(2000))
        for client in clients:
            with contextlib.suppress(OSError):
                bulk.complete(client, [set_data("/", bytes(40_000)), get("/")])
                served += 1
            self.assertLess(bulk.anonymous_bytes(server), 32 << 20)
        self.assertGreater(served, len(clients) // 3)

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
