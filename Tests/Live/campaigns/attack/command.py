"""Attacks a server in every way a hostile client can, and checks that it minds none of it.

One attack runs after the other, each with a line: what was done, how long it took, the server's
memory before, at its highest, and after, and the longest reply that a normal client had to wait for
meanwhile. That client is a process of its own with a session, an ephemeral node and a watch, and
goes on all the time. At the end

  - it still has its session, and every reply came in time (--longest)
  - a new client can create, read, watch, write, delete and do a multi
  - the tree is what it was before (what the attacks created by right is deleted first)
  - memory is within a margin of where it began, and so are file descriptors; and no attack
    made it grow by more than --highest for a while
  - the process is the same, its log shows no crash, and a restart finds the same tree

examples:
  Scripts/campaign attack                              all of it, on the release build: a few minutes
  Scripts/campaign attack --quick                      less of each, under 45 s
  Scripts/campaign attack --only watches --rounds 5    one attack, again and again: does memory grow?
  Scripts/campaign attack --server '/tmp/aviary server {cfg}'
  Scripts/campaign attack --server apache              its memory is the JVM's, and not checked
"""
import argparse
import hashlib
import json
import random
import re
import resource
import shutil
import signal
import struct
import sys
import time

import harness
from campaigns.attack import attacking, bystander, connections, requests  # noqa: F401  (they register attacks)
from harness import rawclient

# A session of an attack ends within 3 s, and the log is rolled every few thousand writes.
SETTINGS = ('tickTime=1000', 'minSessionTimeout=2000', 'maxSessionTimeout=20000', 'snapCount=5000',
            'preAllocSize=1024', 'extendedTypesEnabled=true', harness.SUPER_DIGEST)
CHILDREN = 100_000
READ_ONLY = [(1, 'world', 'anyone')]
BIG_BYTES = 0x100000 - 200
SETTLE_SECONDS = 20.0
WANTED_DESCRIPTORS = 200_000
LAST_LINES = 6
CRASH = re.compile(r'Fatal error|precondition|crashed|Illegal instruction| error  ', re.IGNORECASE)
APACHE_CRASH = re.compile(r'OutOfMemoryError|StackOverflowError|SIGSEGV|[Uu]nrecoverable')


def raise_descriptors():
    """The new limit, which the server inherits."""
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    for wanted in (WANTED_DESCRIPTORS, hard):
        try:
            resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, max(wanted, hard)))
            return wanted
        except (ValueError, OSError):
            continue
    return resource.getrlimit(resource.RLIMIT_NOFILE)[0]


class Run:
    def __init__(self, options):
        self.options = options
        self.limit = raise_descriptors()
        self.faults = []
        self.rows = []

    def say(self, line):
        if not self.options.json:
            print(line, flush=True)

    def run(self):
        """Whether the server minded nothing."""
        self.say(f'seed {self.options.seed}; file descriptors: {self.limit} for each of us and the server')
        self.begin()
        self.say(f'{"attack":27}{"seconds":>8}{"MB before":>10}{"highest":>8}{"after":>7}'
                 f'{"longest reply":>15}')
        for number in range(self.options.rounds):
            for name in self.options.names:
                if not self.attack(name):
                    self.end_early()
            if self.options.rounds > 1:
                self.settle()
                self.say(f'round {number + 1}: {self.process.megabytes():.0f} MB')
        self.check()
        return not self.faults

    def fault(self, text):
        self.faults.append(text)
        self.say(f'    FAULT {text}')

    # MARK: Before

    def begin(self):
        """A new server, which holds what attacks expect."""
        self.server = harness.Server(SETTINGS, self.options.server)
        self.server.start()
        self.process = bystander.Process(self.server)
        self.prepare()
        self.target = attacking.Target(
            self.server, self.options.quick, self.options.seed, self.normal.identity.value)

    def end_early(self):
        """The server or the normal client is no more: the attacks that are left get another."""
        self.say(self.server.log_tail(LAST_LINES))
        self.normal.stop()
        self.server.owned = False
        self.server.stop()
        self.say(f'its directory is {self.server.directory}; the next attacks get a new server')
        self.begin()

    def super_client(self):
        client = self.server.client(timeout_milliseconds=20000, limit=60.0)
        client.authenticate('digest', harness.SUPER_USER)
        return client

    def prepare(self):
        """Nodes that only the super user may write, a place to play in, and some warming up."""
        client = self.super_client()
        client.create('/target', b'', 0, READ_ONLY)
        client.create(attacking.BIG_VALUE, b'v' * BIG_BYTES, 0, READ_ONLY)
        client.create(attacking.CROWD, b'', 0, READ_ONLY)
        client.create(attacking.SCRATCH)
        for at in range(0, self.children, 1000):
            client.socket.sendall(b''.join(
                client.encode(rawclient.CREATE, rawclient.create_record(
                    f'{attacking.CROWD}/child{number:06}', b'', 0, READ_ONLY))
                for number in range(at, at + 1000)))
            for _ in range(1000):
                client.receive()
        for _ in range(200):
            client.call(rawclient.GET_DATA, rawclient.watch_record('/target'))
        client.close_session()
        self.normal = bystander.Bystander(self.server.address)
        self.normal.start()
        if self.normal.fault:
            raise AssertionError(self.normal.fault)
        self.new_client()
        self.tree = self.whole_tree()
        time.sleep(1)
        self.began_megabytes = self.process.megabytes()
        self.began_descriptors = self.process.descriptors()
        self.normal.take_longest()

    @property
    def children(self):
        return CHILDREN // 10 if self.options.quick else CHILDREN

    def whole_tree(self):
        """Each node's value, list and version by path; of very many children only the names."""
        client = self.super_client()
        found, left = {}, ['/']
        while left:
            path = left.pop()
            body = client.call(rawclient.GET_CHILDREN2, rawclient.watch_record(path)).body
            names = sorted(body.text() for _ in range(body.unpack('>i')))
            if len(names) <= 1000 and path != '/bystander':
                left += [path.rstrip('/') + '/' + name for name in names]
            found[path] = self.node(client, path) + (hashlib.sha1('/'.join(names).encode()).hexdigest(),)
        client.close_session()
        # Anyone may write these.
        found['/'] = found['/'][-1:]
        del found['/scratch'], found['/bystander']
        return found

    @staticmethod
    def node(client, path):
        reply = client.call(rawclient.GET_DATA, rawclient.watch_record(path))
        if reply.error:
            return (reply.error,)
        data, stat = reply.body.buffer() or b'', reply.body.stat()
        acl = client.call(attacking.GET_ACL, rawclient.text(path)).body.data[16:]
        return (hashlib.sha1(data).hexdigest(), stat['version'], stat['aversion'], stat['numChildren'],
                hashlib.sha1(acl[:-68]).hexdigest())

    # MARK: During

    def attack(self, name):
        """Carries out one attack; false if the server or the normal client is no more."""
        self.target.note = ''
        self.target.random.seed(f'{self.options.seed} {name}')
        before = self.process.megabytes()
        self.process.forget_peak()
        began = time.monotonic()
        trouble = None
        try:
            attacking.attacks[name](self.target)
        except Exception as fault:
            trouble = f'{type(fault).__name__}: {fault}'
        taken = time.monotonic() - began
        if self.alive():
            time.sleep(0.2)
            self.wait_for_answer()
        alive = self.alive()
        row = {'attack': name, 'seconds': round(taken, 2), 'before': round(before, 1),
               'highest': round(self.process.megabytes('VmHWM'), 1) if alive else None,
               'after': round(self.process.megabytes(), 1) if alive else None,
               'longestReply': round(self.normal.take_longest(), 3), 'note': self.target.note}
        self.rows.append(row)
        self.say(f'{name:27}{taken:8.1f}{before:10.0f}{row["highest"] or 0:8.0f}{row["after"] or 0:7.0f}'
                 f'{row["longestReply"] * 1000:12.0f} ms  {self.target.note}')
        if trouble:
            self.fault(f'{name}: {trouble}')
        if row['longestReply'] > self.options.longest:
            self.fault(f'{name}: the normal client waited {row["longestReply"]:.2f} s for a reply')
        if alive and row['highest'] - before > self.options.highest:
            self.fault(f'{name}: the server took {row["highest"] - before:.0f} MB')
        if not alive:
            self.fault(f'{name}: the server is gone, with code {self.server.process.returncode}')
        elif self.normal.fault:
            self.fault(f'{name}: the normal client: {self.normal.fault}')
        return alive and not self.normal.fault

    def alive(self):
        return self.server.process.poll() is None

    def wait_for_answer(self):
        """Until the normal client is served again; its time counts for the attack that is over."""
        served, end = self.normal.served.value, time.monotonic() + bystander.LIMIT_SECONDS
        while (self.normal.served.value < served + 2 and not self.normal.fault and self.alive()
               and time.monotonic() < end):
            time.sleep(0.01)

    # MARK: After

    def settle(self):
        """Waits for sessions to expire and memory to come back."""
        self.clean_up()
        end = time.monotonic() + SETTLE_SECONDS
        while time.monotonic() < end and (self.too_much_memory() or self.too_many_descriptors()):
            time.sleep(0.25)

    def too_much_memory(self):
        margin = self.process.megabytes() - self.began_megabytes
        return margin > self.options.margin and not harness.is_apache(self.server.template)

    def too_many_descriptors(self):
        return self.process.descriptors() > self.began_descriptors + 3

    def clean_up(self):
        """Deletes what attacks created."""
        client = self.super_client()
        known = set(self.tree) | {'/scratch', '/bystander'}
        left, order = ['/'], []
        while left:
            path = left.pop()
            if path not in known:
                order.append(path)
            if path in (attacking.CROWD, '/bystander', '/zookeeper/config'):
                continue
            reply = client.call(rawclient.GET_CHILDREN2, rawclient.watch_record(path))
            if reply.error == 0:
                names = [reply.body.text() for _ in range(reply.body.unpack('>i'))]
                left += [path.rstrip('/') + '/' + name for name in names]
        for path in reversed(order):
            client.call(rawclient.DELETE, rawclient.version_record(path))
        client.call(rawclient.SET_DATA, rawclient.set_record('/scratch', b''))
        client.call(attacking.SET_ACL, rawclient.text('/scratch') + rawclient.acl_list(rawclient.ANYONE)
                    + struct.pack('>i', -1))
        client.close_session()
        return len(order)

    def check(self):
        self.settle()
        if self.too_much_memory():
            self.fault(f'memory is {self.process.megabytes():.0f} MB, and was {self.began_megabytes:.0f} MB')
        if self.too_many_descriptors():
            self.fault(f'{self.process.descriptors()} file descriptors are open, and '
                       f'{self.began_descriptors} were')
        self.compare('after the attacks')
        try:
            self.new_client()
        except Exception as fault:
            self.fault(f'a new client: {type(fault).__name__}: {fault}')
        self.normal.stop()
        if self.normal.fault:
            self.fault(f'the normal client: {self.normal.fault}')
        if not self.alive() or self.server.process.pid != self.process.identity:
            self.fault('the process is not the same')
        crash = APACHE_CRASH if harness.is_apache(self.server.template) else CRASH
        for line in self.server.log_text().splitlines():
            if crash.search(line):
                self.fault(f'the log: {line[:200]}')
                break
        self.report_end()
        self.restart()

    def report_end(self):
        if self.alive():
            self.say(f'memory {self.began_megabytes:.0f} MB before, {self.process.megabytes():.0f} MB after; '
                     f'descriptors {self.began_descriptors} before, {self.process.descriptors()} after; '
                     f'the normal client was served {self.normal.served.value} times')

    def restart(self):
        """What was logged under attack must be readable."""
        try:
            self.server.restart()
            self.compare('after a restart')
        except Exception as fault:
            self.fault(f'the restart: {type(fault).__name__}: {fault}')

    def compare(self, when):
        found = self.whole_tree()
        for path in sorted(found.keys() | self.tree.keys()):
            if found.get(path) != self.tree.get(path):
                self.fault(f'{when} {path[:80]} is {found.get(path)}, not {self.tree.get(path)}')
                return

    def new_client(self):
        """One of each kind of request, by a client that comes anew."""
        client = self.server.client()
        path = '/scratch/new'
        expect(client.create(path, b'1').error == 0, 'create')
        reply = client.call(rawclient.GET_DATA, rawclient.watch_record(path, True))
        expect(reply.body.buffer() == b'1', 'get')
        client.send(rawclient.SET_DATA, rawclient.set_record(path, b'2', 0))
        event, reply = rawclient.Reply(client.frame()), rawclient.Reply(client.frame())
        expect(event.xid == -1 and reply.error == 0, 'set, and its event')
        parts = rawclient.multi_record([(rawclient.CREATE, rawclient.create_record(path + '/m', b'')),
                                        (rawclient.DELETE, rawclient.version_record(path + '/m'))])
        reply = client.call(rawclient.MULTI, parts)
        expect(reply.error == 0 and reply.body.unpack('>ibi') == (1, 0, 0), 'multi')
        reply = client.call(rawclient.DELETE, rawclient.version_record(path, 1))
        expect(reply.error == 0, 'delete')
        client.close_session()


def expect(claim, what):
    if not claim:
        raise AssertionError(f'{what} went wrong')


def options_given():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--server', help='the command of the server with {cfg} for its configuration '
                        'file, or `apache`; the release build is the default')
    parser.add_argument('--only', action='append', metavar='NAME', help='this attack, or those whose name '
                        'begins so when it ends in `*`; may be given again')
    parser.add_argument('--skip', action='append', default=[], metavar='NAME',
                        help='all but this one; likewise')
    parser.add_argument('--list', action='store_true', help='names the attacks')
    parser.add_argument('--quick', action='store_true', help='less of each')
    parser.add_argument('--rounds', type=int, default=1, help='how often to go through all attacks')
    parser.add_argument('--seed', type=int, default=None, help='of all that is chosen at random')
    parser.add_argument('--longest', type=float, default=2.0, metavar='SECONDS',
                        help='that the normal client may wait for a reply (2)')
    parser.add_argument('--margin', type=float, default=20.0, metavar='MB', help='of memory (20)')
    parser.add_argument('--highest', type=float, default=1000.0, metavar='MB',
                        help='that one attack may add to the memory, for a while (1000)')
    parser.add_argument('--json', action='store_true', help='prints one JSON object and nothing else')
    parser.add_argument('--keep', action='store_true',
                        help='keep the directory of the server even if all is well')
    options = parser.parse_args()
    options.seed = random.randrange(1 << 32) if options.seed is None else options.seed

    def chosen(name, words):
        return any(name == word or word.endswith('*') and name.startswith(word[:-1]) for word in words)
    options.names = [name for name in attacking.attacks
                     if (not options.only or chosen(name, options.only)) and not chosen(name, options.skip)]
    if not options.names:
        parser.error('no such attack; --list names them')
    return options


def main():
    options = options_given()
    if options.list:
        for name in options.names:
            print(f'{name:27} {attacking.attacks[name].__doc__}')
        return
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    began = time.monotonic()
    run = Run(options)
    well = run.run()
    run.server.owned = False
    run.server.stop()
    taken = time.monotonic() - began
    if options.json:
        print(json.dumps({'well': well, 'seconds': round(taken, 1), 'seed': options.seed,
                          'faults': run.faults, 'descriptors': run.limit,
                          'megabytesBefore': round(run.began_megabytes, 1),
                          'directory': None if well else str(run.server.directory),
                          'attacks': run.rows}, indent=1))
    run.say(f'{len(run.rows)} attacks in {taken:.0f} s, {len(run.faults)} faults')
    if options.keep or not well:
        run.say(f'the data directory is {run.server.directory}')
    else:
        shutil.rmtree(run.server.directory, ignore_errors=True)
    sys.exit(0 if well else 1)
