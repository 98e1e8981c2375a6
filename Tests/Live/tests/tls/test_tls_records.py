"""Each frame ends a TLS record, because kazoo and the C client read only one frame when their socket is readable."""

import ssl
import struct
import unittest

from harness import operations, rawclient
from harness.tls import SecureServer

RECORD_BYTES = 16 << 10


class Records(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = SecureServer(["client.portUnification=true"])
        cls.addClassCleanup(cls.server.stop)
        cls.server.start()

    def assert_frames_end_records(self, requests, events=0, **options):
        client = self.server.connect(**options)
        self.addCleanup(client.abandon)
        requests = [*requests, (rawclient.CLOSE_SESSION, b"")]
        client.socket.sendall(b"".join(client.encode(*request) for request in requests))
        for number in range(len(requests) + events):
            # Each call returns one record.
            received = client.socket.recv(RECORD_BYTES)
            end = 4 + struct.unpack_from(">i", received)[0]
            while len(received) < end:
                received += client.socket.recv(RECORD_BYTES) or self.fail("the server closed the connection")
            self.assertEqual(end, len(received), f"frame {number}")

    def test_pipelined_replies_and_pings_end_records_on_both_kinds_of_port(self):
        for port in (self.server.secure_port, self.server.port):
            for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
                requests = [operations.exists("/"), (rawclient.PING, b"")] * 100
                self.assert_frames_end_records(requests, port=port, version=version)

    def test_an_event_and_the_reply_of_its_write_have_separate_records(self):
        rounds = [operations.get("/watched", watch=True), operations.set_data("/watched", b"x")] * 20
        self.assert_frames_end_records([operations.create("/watched"), *rounds], events=20)

    def test_large_replies_between_writes_end_records(self):
        reads = [operations.get("/large"), operations.exists("/")] * 30
        self.assert_frames_end_records([operations.create("/large", bytes(100_000)), *reads, operations.barrier()])
