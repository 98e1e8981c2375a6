"""A crowd of writers waits for its leases: all are answered, and the server stays within its memory limit."""

import contextlib
import signal
import socket
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import harness
from harness import bulk, ensembles, tcp
from harness.marks import not_in_ci, only_aviary
from harness.operations import create, get, set_data

WAIT_SECONDS = 120
NODE_BYTES = 100_000


@only_aviary
class Crowd(unittest.TestCase):
    limit, tree_bytes = 64 << 20, 10 << 20

    def setUp(self):
        bulk.allow_many_connections()
        self.server = self.serve([f"memoryLimit={self.limit}", f"maxSessionTimeout={ensembles.KEPT_MILLISECONDS}"])
        self.port = self.server.tls_port if harness.options.uses_tls() else self.server.port
        nodes = range(self.tree_bytes // NODE_BYTES)
        bulk.complete(self.client(), (create(f"/{number}", bytes(NODE_BYTES)) for number in nodes))

    def serve(self, settings):
        server = harness.Server(settings)
        self.addCleanup(server.stop)
        return server.start()

    def client(self):
        client = self.server.client(timeout_milliseconds=ensembles.KEPT_MILLISECONDS, limit=WAIT_SECONDS)
        self.addCleanup(client.abandon)
        # Otherwise the clients' own sockets would take gigabytes of this machine.
        client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 128 << 10)
        return client

    def write_at_once(self, writers, requests, stopped_seconds=0):
        """Returns each writer's errors, or None if it was closed, and the highest share of the limit."""
        start, peak = threading.Barrier(len(writers)), 0

        def write(client):
            start.wait()
            with contextlib.suppress(OSError):
                client.socket.sendall(b"".join(client.encode(*request) for request in requests))
                return {client.receive().error for _ in requests}

        with ThreadPoolExecutor(len(writers)) as pool:
            results = [pool.submit(write, writer) for writer in writers]
            if stopped_seconds:
                self.server.process.send_signal(signal.SIGSTOP)
                time.sleep(stopped_seconds)
                self.server.process.send_signal(signal.SIGCONT)
            while not all(result.done() for result in results):
                # Bytes move from the sockets to the heap meanwhile, and must not count in both.
                before, queued = bulk.anonymous_bytes(self.server), bulk.socket_bytes(self.port)
                peak = max(peak, min(before, bulk.anonymous_bytes(self.server)) + queued)
                time.sleep(0.05)
        print(f"{len(writers)} writers reached {peak / self.limit:.0%} of the limit")
        return [result.result() for result in results], peak / self.limit

    def assert_all_are_answered(self, count, requests):
        self.assert_writers_are_answered([self.client() for _ in range(count)], requests)

    def assert_a_second_wave_is_answered(self, count):
        """The crowd has written before, a few at a time, so each socket has had its chance to grow."""
        writers = [self.client() for _ in range(count)]
        for first in range(0, count, 70):
            for writer in writers[first : first + 70]:
                bulk.complete(writer, [set_data("/", bytes(100_000))])
            time.sleep(1.5)
        self.assert_writers_are_answered(writers, [set_data("/", bytes(200_000))], stopped_seconds=2)

    def assert_writers_are_answered(self, writers, requests, stopped_seconds=0):
        errors, share = self.write_at_once(writers, requests, stopped_seconds)
        self.assertEqual(len(writers), errors.count({0}))
        self.assertLess(share, 0.95)
        self.assertEqual(0, bulk.monitored(self.server, "memory_dropped_connections_total"))


class SmallMember(Crowd):
    def test_each_writes_one_large_value(self):
        self.assert_all_are_answered(300, [set_data("/", bytes(500_000))])

    def test_an_idle_connection_has_a_small_receive_buffer(self):
        client = self.client()
        bulk.complete(client, [get("/")])
        self.assertLessEqual(tcp.window(client), 16 << 10)


@not_in_ci
class LargeCrowds(Crowd):
    limit, tree_bytes = 256 << 20, 64 << 20
    count = 2000

    def test_each_writes_one_large_value(self):
        self.assert_all_are_answered(self.count, [set_data("/", bytes(200_000))])

    def test_a_second_wave_closes_nobody(self):
        self.assert_a_second_wave_is_answered(self.count)

    def test_each_pipelines_small_values(self):
        self.assert_all_are_answered(self.count, [set_data("/", bytes(1000))] * 200)


@not_in_ci
class LargeCrowdsOverTLS(harness.options.OverTLS, LargeCrowds):
    count = 1000


@not_in_ci
class LargeCrowdsAtAFollower(LargeCrowds):
    def serve(self, settings):
        ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3, settings=settings)
        self.addCleanup(ensemble.stop)
        ensemble.start()
        return ensemble.followers()[0]
