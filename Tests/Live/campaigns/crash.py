"""Kills a server under load again and again, and checks that no acknowledged write is lost.

Each writer has a connection and a subtree of its own and keeps a few requests in flight. Its
requests are executed in order, so after a kill the subtree must look exactly as after all the
acknowledged requests and some first part of those in flight: values, versions, owners, zxids,
the number of changes, and every multi whole or absent. The session must have survived too.

A kill ends the process and not the machine: what the kernel has been given is not lost, so this
tests the order of writing and answering and the start on what was left, not fsync.
"""
import argparse
import collections
import random
import shutil
import sys
import time

import harness
from harness import rawclient
from harness.background_writer import BackgroundWriter

DEPTH = 8
MOST_NODES = 200
SETTINGS = ('snapCount=2000', 'preAllocSize=256')
SESSION_MILLISECONDS = 40000

Create = collections.namedtuple('Create', 'name data flags')
Set = collections.namedtuple('Set', 'name data version')
Delete = collections.namedtuple('Delete', 'name version')
Check = collections.namedtuple('Check', 'name version')
Multi = collections.namedtuple('Multi', 'parts error')


class Node:
    """What is known of a node; a zxid of None belongs to a request that was never answered."""
    __slots__ = ('data', 'version', 'owner', 'czxid', 'mzxid')

    def __init__(self, data, version, owner, czxid, mzxid):
        self.data = data
        self.version = version
        self.owner = owner
        self.czxid = czxid
        self.mzxid = mzxid

    def difference(self, found):
        """What the node on the server has that it should not have, or nothing."""
        for name in self.__slots__:
            expected, other = getattr(self, name), getattr(found, name)
            if expected != other and not (expected is None and name in ('czxid', 'mzxid')):
                return f'{name} is {str(other)[:60]}, not {str(expected)[:60]}'
        return None


class Subtree:
    """The nodes of one writer, and how many there were ever created and deleted."""

    def __init__(self):
        self.nodes = {}
        self.changes = 0

    def copy(self):
        other = Subtree()
        other.nodes = dict(self.nodes)
        other.changes = self.changes
        return other

    def apply(self, operation, session, zxid):
        """Changes the nodes as a request that succeeds does."""
        if isinstance(operation, Create):
            owner = session if operation.flags else 0
            self.nodes[operation.name] = Node(operation.data, 0, owner, zxid, zxid)
            self.changes += 1
        elif isinstance(operation, Set):
            old = self.nodes[operation.name]
            self.nodes[operation.name] = Node(operation.data, old.version + 1, old.owner, old.czxid, zxid)
        elif isinstance(operation, Delete):
            del self.nodes[operation.name]
            self.changes += 1
        elif isinstance(operation, Multi) and operation.error is None:
            for part in operation.parts:
                self.apply(part, session, zxid)

    def differences(self, found):
        """A line for each node that is not as on the server."""
        lines = []
        for name in self.nodes.keys() | found.nodes.keys():
            if name not in found.nodes:
                lines.append(f'{name} is missing')
            elif name not in self.nodes:
                lines.append(f'{name} should not be there')
            elif line := self.nodes[name].difference(found.nodes[name]):
                lines.append(f'{name}: {line}')
        if self.changes != found.changes:
            lines.append(f'{found.changes} children came and went, not {self.changes}')
        return lines


class Writer(BackgroundWriter):
    """Writes until its connection breaks."""

    ends_on = (OSError,)

    def __init__(self, server, number, seed):
        super().__init__()
        self.server = server
        self.path = f'/crash/{number}'
        self.random = random.Random(f'{seed} {number}')
        self.client = None
        self.session = None
        self.acknowledged = Subtree()
        self.expected = Subtree()
        self.in_flight = collections.deque()
        self.created = 0
        self.answers = 0
        self.last_zxid = 0

    def write(self):
        if len(self.in_flight) <= DEPTH // 2:
            self.fill()
        self.acknowledge(self.client.receive())

    def fill(self):
        requests = b''
        while len(self.in_flight) < DEPTH:
            operation = self.choose()
            self.expected.apply(operation, self.session[0], None)
            requests += self.client.encode(*self.encode(operation))
            self.in_flight.append((self.client.xid, operation))
        self.client.socket.sendall(requests)

    def acknowledge(self, reply):
        xid, operation = self.in_flight.popleft()
        wanted = operation.error if isinstance(operation, Multi) else None
        if reply.xid != xid or reply.error != 0:
            raise AssertionError(f'{operation!r:.200} was answered with error {reply.error} to xid {reply.xid}')
        if isinstance(operation, Multi) and reply.body.multi_errors() != (wanted or [0]):
            raise AssertionError(f'{operation!r:.200} was answered otherwise than {wanted}')
        if reply.zxid <= self.last_zxid:
            raise AssertionError(f'zxid {reply.zxid:#x} came after {self.last_zxid:#x}')
        self.last_zxid = reply.zxid
        self.answers += 1
        self.acknowledged.apply(operation, self.session[0], reply.zxid)

    def encode(self, operation):
        """The code and the record of a request."""
        if isinstance(operation, Multi):
            return rawclient.MULTI, rawclient.multi_record([self.encode(part) for part in operation.parts])
        path = f'{self.path}/{operation.name}'
        if isinstance(operation, Create):
            return rawclient.CREATE, rawclient.create_record(path, operation.data, operation.flags)
        if isinstance(operation, Set):
            return rawclient.SET_DATA, rawclient.set_record(path, operation.data, operation.version)
        code = rawclient.DELETE if isinstance(operation, Delete) else rawclient.CHECK
        return code, rawclient.version_record(path, operation.version)

    def choose(self):
        """A request that must succeed after all those in flight, or a multi that must fail."""
        nodes = self.expected.nodes
        if len(nodes) < 8 or self.random.random() < 0.3 and len(nodes) < MOST_NODES:
            return self.create()
        kind = self.random.random()
        if kind < 0.5:
            return self.set(*self.pick(1))
        if kind < 0.7 or len(nodes) >= MOST_NODES:
            name, = self.pick(1)
            return Delete(name, nodes[name].version)
        first, second, third = self.pick(3)
        parts = [Check(first, nodes[first].version), self.create(), self.set(second),
                 Delete(third, nodes[third].version), self.set(first)]
        if kind < 0.95:
            return Multi(parts, None)
        # The wrong version undoes the parts before it, and those after it are not tried.
        parts[3] = Delete(third, nodes[third].version + 1)
        return Multi(parts, [0, 0, 0, rawclient.BAD_VERSION, -2])

    def pick(self, count):
        return self.random.sample(list(self.expected.nodes), count)

    def create(self):
        self.created += 1
        flags = rawclient.EPHEMERAL if self.random.random() < 0.1 else 0
        return Create(f'n{self.created}', self.value(), flags)

    def set(self, name):
        version = self.expected.nodes[name].version
        return Set(name, self.value(), self.random.choice((version, -1)))

    def value(self):
        """Small values mostly, some that take several disk blocks; no two are alike."""
        size = self.random.choice((0, 10, 10, 50, 50, 100, 200, 5000 if self.random.random() < 0.2 else 20))
        return self.random.randbytes(4) + self.random.randbytes(8) * (size // 8)

    def found(self):
        """The subtree as the server has it now."""
        reply = self.client.call(rawclient.GET_CHILDREN2, rawclient.watch_record(self.path))
        if reply.error:
            return Subtree()
        body = reply.body
        names = [body.text() for _ in range(body.unpack('>i'))]
        subtree = Subtree()
        subtree.changes = body.stat()['cversion']
        for name in names:
            self.client.send(rawclient.GET_DATA, rawclient.watch_record(f'{self.path}/{name}'))
        for name in names:
            body = self.client.receive().body
            data, stat = body.buffer(), body.stat()
            subtree.nodes[name] = Node(data, stat['version'], stat['ephemeralOwner'],
                                       stat['czxid'], stat['mzxid'])
        return subtree

    def lost(self):
        """What the server lost of the acknowledged writes. Then takes over what the server shows."""
        found = self.found()
        candidate = self.acknowledged.copy()
        lines = candidate.differences(found)
        for _, operation in self.in_flight:
            if not lines:
                break
            candidate.apply(operation, self.session[0], None)
            more = candidate.differences(found)
            lines = more if len(more) < len(lines) else lines
        self.acknowledged = found
        self.expected = found.copy()
        self.in_flight.clear()
        return lines


class CrashTest:
    def __init__(self, options):
        self.options = options
        self.random = random.Random(options.seed)
        self.server = harness.Server(SETTINGS, options.server)
        self.writers = []
        self.acknowledged = 0
        self.checked = 0
        self.lost = []
        self.refused = 0
        self.highest_zxid = 0

    def run(self):
        """Whether all went well."""
        self.server.start()
        self.prepare()
        for number in range(1, self.options.kills + 1):
            if not self.kill_once(number):
                break
        kills = self.options.kills if not (self.lost or self.refused) else number
        print(f'{kills} kills, {self.options.writers} writers, {self.acknowledged} acknowledged writes, '
              f'{len(self.lost)} lost, {self.refused} refused starts', flush=True)
        return not self.lost and not self.refused

    def prepare(self):
        first = self.server.client()
        first.create('/crash')
        for number in range(self.options.writers):
            writer = Writer(self.server, number, self.options.seed)
            first.create(writer.path)
            writer.client = self.server.client(timeout_milliseconds=SESSION_MILLISECONDS)
            writer.session = writer.client.session
            self.writers.append(writer)
        first.close_session()

    def kill_once(self, number):
        """Loads, kills and checks the server; false when the test is over."""
        load = self.random.uniform(0.05, 1.0)
        for writer in self.writers:
            writer.answers = 0
            writer.start()
        at_snapshot = number % 3 == 0
        began = time.monotonic()
        if at_snapshot:
            self.wait_for_snapshot()
        else:
            time.sleep(load)
        self.note_early_ends()
        self.server.kill()
        load = time.monotonic() - began
        for writer in self.writers:
            writer.thread.join(30)
            writer.client.abandon()
        answers = sum(writer.answers for writer in self.writers)
        self.acknowledged += answers
        self.highest_zxid = max([self.highest_zxid, *(writer.last_zxid for writer in self.writers)])
        began = time.monotonic()
        try:
            self.server.start()
        except harness.StartRefused as refusal:
            self.refused += 1
            print(f'kill {number}: the start was refused: {refusal}')
            return False
        start = time.monotonic() - began
        self.check()
        print(f'kill {number}: {load:.2f} s of load{" up to a snapshot" if at_snapshot else ""}, '
              f'{answers} acknowledged, started in {start:.2f} s, {self.checked} nodes checked', flush=True)
        for line in self.lost[:20]:
            print(f'    {line}')
        return not self.lost

    def note_early_ends(self):
        """Before a kill nothing may have ended by itself."""
        if self.server.process.poll() is not None:
            self.lost.append(f'the server ended by itself with code {self.server.process.returncode}\n'
                             + self.server.log_tail())
        self.lost += [f'{writer.path}: its connection ended before the kill' for writer in self.writers
                      if not writer.thread.is_alive() and not writer.fault]

    def wait_for_snapshot(self):
        """Waits until the server begins a snapshot, and then for a moment at random."""
        folder = self.server.data / 'version-2'

        def snapshots():
            return {path.name for path in folder.glob('snapshot.*')}
        before = snapshots()
        try:
            harness.wait_until(lambda: snapshots() - before, 5)
        except harness.TooLong:
            return
        time.sleep(self.random.uniform(0, 0.03))

    def check(self):
        """Compares every subtree with the server, and gets the writers ready to go on."""
        self.checked = 0
        for writer in self.writers:
            if writer.fault:
                self.lost.append(f'{writer.path}: {writer.fault}')
            if not self.reattach(writer):
                continue
            self.lost += [f'{writer.path}: {line}' for line in writer.lost()]
            self.checked += len(writer.expected.nodes)
        self.check_zxid()

    def reattach(self, writer):
        """Whether the server still knows the writer's session. A server that has lost the last
        acknowledged zxid closes the connection, as if the client had come from another server."""
        options = {'timeout_milliseconds': SESSION_MILLISECONDS, 'session': writer.session}
        try:
            writer.client = self.server.client(**options, last_zxid=writer.last_zxid)
            return True
        except rawclient.Refused:
            self.lost.append(f'{writer.path}: its session {writer.session[0]:#x} is lost')
            return False
        except OSError as error:
            self.lost.append(f'{writer.path}: no session after zxid {writer.last_zxid:#x}: {error}')
        writer.client = self.server.client(**options)
        return True

    def check_zxid(self):
        client = self.server.client()
        zxid = client.call(rawclient.SET_DATA, rawclient.set_record('/crash', b'')).zxid
        client.close_session()
        if zxid <= self.highest_zxid:
            self.lost.append(f'zxid {zxid:#x} was given out after {self.highest_zxid:#x}')
        self.highest_zxid = max(zxid, self.highest_zxid)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--kills', type=int, default=30, help='how often to kill the server')
    parser.add_argument('--writers', type=int, default=16, help='how many connections write')
    parser.add_argument('--server', help='the command of the server with {cfg} for its '
                        'configuration file, or `apache`; the release build is the default')
    parser.add_argument('--seed', type=int, default=None, help='of all that is chosen at random')
    parser.add_argument('--keep', action='store_true', help='keep the data directory even if all is well')
    options = parser.parse_args()
    if min(options.kills, options.writers) < 1:
        parser.error('--kills and --writers must be at least 1')
    options.seed = random.randrange(1 << 32) if options.seed is None else options.seed
    print(f'seed {options.seed}', flush=True)
    test = CrashTest(options)
    well = test.run()
    test.server.owned = False
    test.server.stop()
    if options.keep or not well:
        print(f'the data directory is {test.server.directory}')
    else:
        shutil.rmtree(test.server.directory, ignore_errors=True)
    sys.exit(0 if well else 1)
