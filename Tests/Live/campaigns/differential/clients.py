"""A client that sends a pipeline with a habit, and writes down what comes back."""

import collections
import contextlib
import select
import socket
import ssl
import struct
import time

import harness
from campaigns.differential import transcripts
from campaigns.differential.plans import Habit
from harness import operations, rawclient

PING_SECONDS = 0.5
POLL_SECONDS = 0.1
# A pipeline counts as stuck after this long without a byte sent or a reply or event received.
STUCK_SECONDS = 40
# Fixed, or the kernel would hide a slow client behind many megabytes.
SOCKET_BUFFER_BYTES = 128 << 10
CHUNK_BYTES = 1 << 20
RECORD_BYTES = 16 << 10
# The outcomes of a TLS call that needs more of a record, or more room.
WOULD_BLOCK = (ssl.SSLWantReadError, ssl.SSLWantWriteError)
PROMPT = Habit()


class Incomplete(Exception):
    """A server dropped a client, stopped answering it, or broke the protocol."""


class Valve:
    """Applies a `Throttle`."""

    def __init__(self, throttle):
        self.throttle = throttle
        self.end = time.monotonic() + throttle.seconds
        self.pause()

    def pause(self):
        self.opens = min(self.end, time.monotonic() + self.throttle.pause_seconds)
        self.left = self.throttle.burst_bytes

    def allowance(self):
        return self.left if time.monotonic() < self.end else CHUNK_BYTES

    def count(self, size):
        self.left -= size
        if self.left <= 0:
            self.pause()


class Client:
    def __init__(self, name, member, session_seconds, separates_events=False):
        self.name, self.member = name, member
        # Apache needs pings, because its CommitProcessor can miss a wake-up. Aviary gets none while a prompt client
        # waits, so a reply that only the next ping would release shows as a stuck pipeline.
        self.may_wait_silently = not harness.is_apache(member.template) and session_seconds > 2 * STUCK_SECONDS
        # OpenSSL must be offered the same bytes again after a write that would block.
        self.offered_bytes = 0
        self.raw = member.client(timeout_milliseconds=session_seconds * 1000, limit=STUCK_SECONDS)
        self.socket = self.raw.socket
        self.port = self.socket.getsockname()[1]
        self.socket.setblocking(False)
        for option in (socket.SO_RCVBUF, socket.SO_SNDBUF):
            self.socket.setsockopt(socket.SOL_SOCKET, option, SOCKET_BUFFER_BYTES)
        self.uses_tls = isinstance(self.socket, ssl.SSLSocket)
        self.replies = transcripts.Transcript(is_keeper_dialect=bool(self.raw.feature_flags))
        self.events = transcripts.Transcript() if separates_events else self.replies
        self.unanswered = collections.deque()
        self.output, self.input = bytearray(), bytearray()
        self.last_zxid = 0
        self.is_closing = False
        self.last_sent = self.last_progress = time.monotonic()
        # The body of each reply of the last pipeline, if they are kept.
        self.bodies = None
        # See `after_sending`. The bytes are known once that request is in the output.
        self.action = self.action_xid = self.bytes_before_action = None

    def after_sending(self, index, action):
        """Calls `action` as soon as the request at this index of the next pipeline has been sent."""
        self.action, self.action_xid = action, self.raw.xid + 1 + index

    def run(self, requests, habit=PROMPT, until=lambda: True):
        """Returns when all requests are answered and `until()` holds."""
        unsent = collections.deque(requests)
        reading, sending = Valve(habit.reading), Valve(habit.sending)
        self.last_progress = time.monotonic()
        try:
            while unsent or self.unanswered or not until():
                self.fill_output(unsent, habit)
                self.transfer(reading, sending, may_read=not (habit.sends_first and (unsent or self.output)))
                if not self.unanswered:
                    self.last_progress = time.monotonic()
                elif time.monotonic() > self.last_progress + STUCK_SECONDS:
                    raise TimeoutError(f"no progress for {STUCK_SECONDS} s")
        except OSError as error:
            left = len(unsent) + len(self.unanswered)
            message = f"{self.name}: {error}, with {left} of {len(requests)} requests unanswered"
            raise Incomplete("\n    ".join([message, *self.log_lines()])) from error

    def log_lines(self):
        """The server's last words about this client."""
        marks = (f"{self.raw.session[0]:#x}", f"127.0.0.1:{self.port}")
        return [line for line in self.member.log_text().splitlines() if any(mark in line for mark in marks)][-2:]

    def ask(self, requests):
        """Runs requests at full speed, and returns the bodies of their replies."""
        self.bodies = []
        self.run(requests)
        bodies, self.bodies = self.bodies, None
        return bodies

    def fill_output(self, unsent, habit):
        while unsent and len(self.output) < CHUNK_BYTES and len(self.unanswered) != habit.window:
            code, record = unsent.popleft()
            self.output += self.raw.encode(code, record)
            self.unanswered.append((self.raw.xid, code))
            if self.raw.xid == self.action_xid:
                self.bytes_before_action = len(self.output)
            self.is_closing = code == rawclient.CLOSE_SESSION
        is_silent = self.unanswered and self.may_wait_silently and habit.name == PROMPT.name
        interval = 2 * STUCK_SECONDS if is_silent else PING_SECONDS
        if not self.output and not self.is_closing and time.monotonic() > self.last_sent + interval:
            self.output += operations.PING_FRAME

    def transfer(self, reading, sending, may_read):
        now, wanted, seconds = time.monotonic(), 0, POLL_SECONDS
        for valve, event, is_needed in ((reading, select.POLLIN, may_read), (sending, select.POLLOUT, self.output)):
            if is_needed and valve.opens <= now:
                wanted |= event
            elif is_needed:
                seconds = min(seconds, valve.opens - now)
        if not wanted:
            return time.sleep(seconds)
        poll = select.poll()
        poll.register(self.socket, wanted)
        for _, events in poll.poll(seconds * 1000):
            if events & ~select.POLLIN and wanted & select.POLLOUT:
                with contextlib.suppress(*WOULD_BLOCK):
                    self.send(sending)
            if events & ~select.POLLOUT and wanted & select.POLLIN:
                with contextlib.suppress(*WOULD_BLOCK):
                    self.receive(reading)

    def send(self, valve):
        is_ping = self.output == operations.PING_FRAME
        self.offered_bytes = self.offered_bytes or min(valve.allowance(), 2 * SOCKET_BUFFER_BYTES)
        size = self.socket.send(self.output[: self.offered_bytes])
        self.offered_bytes = 0
        if self.bytes_before_action:
            self.bytes_before_action = max(0, self.bytes_before_action - size)
            if not self.bytes_before_action:
                self.action()
        del self.output[:size]
        valve.count(size)
        self.last_sent = time.monotonic()
        if not is_ping:
            self.last_progress = self.last_sent

    def receive(self, valve):
        # Over TLS, this returns exactly one record.
        data = self.socket.recv(RECORD_BYTES if self.uses_tls else min(valve.allowance(), 2 * SOCKET_BUFFER_BYTES))
        if not data:
            raise ConnectionError("the server closed the connection")
        valve.count(len(data))
        self.input += data
        while len(self.input) >= 4 and len(self.input) >= (end := 4 + struct.unpack_from(">i", self.input)[0]):
            frame = memoryview(self.input[4:end])
            del self.input[:end]
            if self.uses_tls and self.input:
                raise Incomplete(f"{self.name}: a frame shares a TLS record with the next, which a stock client "
                                 "would read only after its next request or ping")
            self.take(*transcripts.parse(frame))

    def take(self, xid, zxid, error, body):
        if xid == rawclient.PING_XID:
            return
        self.last_progress = time.monotonic()
        if xid == operations.EVENT_XID:
            return self.events.add_event(zxid, body)
        expected, code = self.unanswered.popleft() if self.unanswered else (None, None)
        if xid != expected:
            raise Incomplete(f"{self.name}: a reply with xid {xid} instead of {expected}")
        if zxid < self.last_zxid:
            raise Incomplete(f"{self.name}: the zxid went back from {self.last_zxid:#x} to {zxid:#x} at xid {xid}")
        self.last_zxid = zxid
        if self.bodies is not None:
            self.bodies.append(rawclient.Reader(bytes(body.data)))
        self.replies.add_reply(code, zxid, error, body)
