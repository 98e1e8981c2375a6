"""A client that stops sending loses its session on time, whatever the server still has to send it."""

import contextlib
import ctypes
import itertools
import socket
import struct
import time
import unittest

import harness
from harness import bulk, ensembles, operations, rawclient
from harness.ensembles import KEPT_MILLISECONDS, LONGEST_WAIT_SECONDS
from harness.marks import FULL, only_aviary, timed
from harness.operations import children, create, get, set_data

TICK_SECONDS = ensembles.TICK_MILLISECONDS / 1000
SESSION_MILLISECONDS = 10_000 if FULL else 4000
VALUE = b"x" * 900_000
# Each backlog is larger than the kernel's buffers.
REPLIES = 50 if FULL else 8
# A long path makes a large event.
WATCHED = "/" + "w" * 100_000
BACKLOGS = {
    "nothing": [],
    "replies": [get("/large")] * REPLIES,
    "replies-behind-a-write": [set_data("/", b""), *[get("/large")] * REPLIES],
    "events": [],
}
SO_ATTACH_FILTER = 26
DROP_EVERY_PACKET = ctypes.create_string_buffer(struct.pack("HBBI", 6, 0, 0, 0))


def freeze(client):
    """The kernel of a stopped process goes on acknowledging packets."""


def kill(client):
    client.abandon()


def cut_off(client):
    """From now on the socket's kernel ignores the server, without an acknowledgement or a reset."""
    program = struct.pack("HP", 1, ctypes.addressof(DROP_EVERY_PACKET))
    client.socket.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, program)


def mute(client):
    """It goes on reading, which must not count as a sign of life."""
    client.socket.setblocking(False)


@timed
class Expiry(unittest.TestCase):
    def setUp(self):
        self.ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3, observers=(3,))
        self.addCleanup(self.ensemble.stop)
        self.ensemble.start()
        self.bystander = self.client(self.ensemble.leader(), KEPT_MILLISECONDS)
        bulk.complete(self.bystander, [create("/large", VALUE), create(WATCHED), create("/held")])

    def client(self, member, timeout_milliseconds):
        client = member.client(timeout_milliseconds=timeout_milliseconds, limit=LONGEST_WAIT_SECONDS)
        self.addCleanup(client.abandon)
        return client

    def holder(self, member, name):
        client = self.client(member, SESSION_MILLISECONDS)
        bulk.complete(client, [create(f"/held/{name}", flags=rawclient.EPHEMERAL)])
        return client

    def held(self):
        self.bystander.call(*operations.barrier())
        return sorted(operations.names(self.bystander.call(*children("/held")).body))

    def assert_all_expire(self, fault):
        """The measure is a witness: an idle session with the same timeout, opened more than a tick after the
        others fell silent. Unlike a clock, it makes allowance for a busy machine."""
        victims = {}
        for member, backlog in itertools.product(self.ensemble.members, BACKLOGS):
            name = f"{backlog}-at-{member.mode()}"
            victims[name] = client = self.holder(member, name)
            if backlog == "events":
                bulk.complete(client, [operations.add_watch(WATCHED)])
        self.assertEqual(sorted(victims), self.held())
        for _ in range(REPLIES):
            bulk.complete(self.bystander, [operations.multi([set_data(WATCHED, b"")] * (len(VALUE) // len(WATCHED)))])
            for client in victims.values():
                client.socket.sendall(operations.PING_FRAME)
        for name, client in victims.items():
            requests = BACKLOGS[name.partition("-at-")[0]]
            client.socket.sendall(operations.PING_FRAME + b"".join(client.encode(*each) for each in requests))
            fault(client)
        silent_since = time.monotonic()
        self.ensemble.wait_until_in_step(quiet=False)
        # Learners report their sessions to the leader with the next ping.
        time.sleep(2 * TICK_SECONDS)
        self.holder(self.ensemble.leader(), "witness")
        last_seen = silent_since

        def witness_has_expired():
            nonlocal last_seen
            for client in victims.values() if fault is mute else ():
                with contextlib.suppress(OSError):
                    client.socket.recv(20_000)
            time.sleep(0.02)
            if (held := self.held()) not in ([], ["witness"]):
                last_seen = time.monotonic()
            return "witness" not in held

        harness.wait_until(witness_has_expired, LONGEST_WAIT_SECONDS, "that the witness expires")
        self.assertEqual([], self.held())
        if FULL:
            print(f"  the last session ended after {last_seen - silent_since:.2f} s; "
                  f"timeout {SESSION_MILLISECONDS / 1000} s, tick {TICK_SECONDS} s")

    def test_frozen_clients_expire(self):
        self.assert_all_expire(freeze)

    def test_killed_clients_expire(self):
        self.assert_all_expire(kill)

    def test_clients_that_are_cut_off_expire(self):
        self.assert_all_expire(cut_off)

    def test_clients_that_read_but_send_nothing_expire(self):
        self.assert_all_expire(mute)

    @only_aviary
    def test_a_member_without_a_quorum_resets_connections_with_a_backlog(self):
        leader = self.ensemble.leader()
        clients = [self.client(member, ensembles.BRIEFLY_HELD_MILLISECONDS)
                   for member in self.ensemble.members if member is not leader]
        for client in clients:
            # Autotuning would grow the buffer to several replies, which may be all that the server has sent so far.
            client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 64 << 10)
            client.socket.sendall(b"".join(client.encode(*each) for each in BACKLOGS["replies"] * 2))
            self.assertEqual(rawclient.OK, client.receive().error)
            # The second reply has begun to arrive and does not fit, so the server has a backlog.
            self.assertTrue(client.socket.recv(1, socket.MSG_PEEK))
        leader.kill()
        for client in clients:
            harness.wait_until(lambda client=client: client.socket.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR),
                               LONGEST_WAIT_SECONDS, "a reset")
