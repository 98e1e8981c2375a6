"""Clients with large replies that they read slowly, late or never."""

import socket
import struct
import time
import unittest

import harness
from harness import rawclient
from harness.marks import only_aviary
from harness.rawclient import EXISTS, GET_DATA, OK, SET_DATA, set_record, watch_record

VALUE = b"x" * 900_000
SESSION_SECONDS = 4
PING = struct.pack(">iii", 8, rawclient.PING_XID, rawclient.PING)


class Backlogs(unittest.TestCase):
    def setUp(self):
        self.server = harness.Server(("tickTime=500",))
        self.addCleanup(self.server.stop)
        self.server.start()
        self.bystander = self.client(ping_seconds=1)
        self.assertEqual(OK, self.bystander.create("/large", VALUE).error)

    def client(self, **options):
        client = self.server.client(limit=60, **options)
        self.addCleanup(client.abandon)
        return client

    def holder_with_a_backlog(self):
        client = self.client(timeout_milliseconds=SESSION_SECONDS * 1000)
        client.create("/held", flags=rawclient.EPHEMERAL)
        for _ in range(40):
            client.send(GET_DATA, watch_record("/large"))
        return client

    def is_held(self):
        return self.bystander.call(EXISTS, watch_record("/held")).error == OK

    def test_a_client_that_pings_keeps_its_session_however_slowly_it_reads(self):
        client = self.holder_with_a_backlog()
        for _ in range(3 * SESSION_SECONDS):
            client.socket.sendall(PING)
            time.sleep(0.5)
            self.assertTrue(self.is_held())
        self.assertEqual([OK] * 40, [client.receive().error for _ in range(40)])

    @only_aviary
    def test_a_silent_client_expires_and_is_reset_in_spite_of_its_backlog(self):
        client = self.holder_with_a_backlog()
        harness.wait_until(lambda: not self.is_held(), 60, "that the session expires")
        harness.wait_until(lambda: client.socket.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR), 60, "a reset")

    def test_a_client_may_send_large_writes_before_it_reads_large_replies(self):
        client = self.client()
        for code, record in [(GET_DATA, watch_record("/large"))] * 50 + [(SET_DATA, set_record("/", VALUE))] * 50:
            client.send(code, record)
        self.assertEqual([OK] * 100, [client.receive().error for _ in range(100)])

    def test_large_replies_behind_a_write_are_all_delivered(self):
        client = self.client()
        reads = [(GET_DATA, watch_record("/"))] * 100
        client.socket.sendall(b"".join(client.encode(*each) for each in [(SET_DATA, set_record("/", VALUE)), *reads]))
        self.assertEqual(OK, client.receive().error)
        self.assertTrue(all(client.receive().body.buffer() == VALUE for _ in reads))

    @only_aviary
    def test_requests_before_a_half_close_are_answered(self):
        client = self.client()
        for _ in range(20):
            client.send(GET_DATA, watch_record("/large"))
            time.sleep(0.01)
        client.socket.shutdown(socket.SHUT_WR)
        self.assertEqual([OK] * 20, [client.receive().error for _ in range(20)])
