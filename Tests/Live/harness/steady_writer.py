"""A client that keeps creating nodes, through whichever member accepts them, and records which were
acknowledged. Members may end at any time, and a new history may begin without its nodes."""
import itertools
import time

from harness import rawclient
from harness.background_writer import BackgroundWriter

SYNC = 9
BURSTS_PER_CONNECTION = 10
# Only the first write of a burst creates a node: the tree grows slowly under many writes.
WRITES_PER_BURST = 8
BETWEEN_BURSTS_SECONDS = 0.005
BETWEEN_ATTEMPTS_SECONDS = 0.02
REPLY_TIMEOUT_SECONDS = 5.0


class SteadyWriter(BackgroundWriter):

    def __init__(self, members, number=0):
        super().__init__()
        self.path = f'/steady-{number}'
        # Writers with different numbers begin at different members.
        first = number % len(members)
        self.members = itertools.cycle([*members[first:], *members[:first]])
        self.count = 0
        # By the name of the node: when the reply came, and its zxid.
        self.acknowledged = {}

    def write(self):
        try:
            self.write_through(next(self.members))
        except (OSError, rawclient.Refused):
            self.ending.wait(BETWEEN_ATTEMPTS_SECONDS)

    def write_through(self, member):
        if not member.is_running:
            raise ConnectionError(f'member {member.identity} is down')
        client = member.client(limit=REPLY_TIMEOUT_SECONDS)
        try:
            client.create(self.path)
            for _ in range(BURSTS_PER_CONNECTION):
                if self.ending.is_set() or not self.may_write.is_set():
                    break
                self.write_burst(client)
                time.sleep(BETWEEN_BURSTS_SECONDS)
            client.close_session()
        finally:
            client.abandon()

    def write_burst(self, client):
        self.count += 1
        name = str(self.count)
        record = rawclient.create_record(f'{self.path}/{name}', name.encode())
        requests = [client.encode(rawclient.CREATE, record)]
        requests += [client.encode(rawclient.SET_DATA, rawclient.set_record(self.path, name.encode()))
                     for _ in range(WRITES_PER_BURST - 1)]
        client.socket.sendall(b''.join(requests))
        creation = client.receive()
        if creation.error == rawclient.OK:
            self.acknowledged[name] = (time.monotonic(), creation.zxid)
        for _ in requests[1:]:
            client.receive()

    def missing(self, server):
        """The names of acknowledged nodes that a server doesn't have."""
        client = server.client()
        client.call(SYNC, rawclient.text(self.path))
        reply = client.call(rawclient.GET_CHILDREN2, rawclient.watch_record(self.path))
        found = set()
        if reply.error == rawclient.OK:
            found = {reply.body.text() for _ in range(reply.body.unpack('>i'))}
        client.close_session()
        return self.acknowledged.keys() - found
