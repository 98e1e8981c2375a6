"""The example programs, and what must hold of them whatever fails."""
import json
import pathlib
import re
import socket
import struct

import harness
from campaigns.matrix.world import Program, View, ask, socket_to
from harness import rawclient

# How the services' programs call themselves.
MEMBER = re.compile(r'([\d.]+:\d+) \(pid (\d+)\)')


class System:
    """Several processes of a program. `never` and `well` say in words what `broken` and `missing` look for."""

    program = ''
    # What is read of the tree.
    roots: tuple[str, ...] = ()
    never = ''
    well = ''
    # For how long `broken` may be true, where a process that was paused must first hear that it is late.
    patience_seconds = 0.0
    # With which exit codes the program may end by itself.
    codes: tuple[int, ...] = ()

    def words(self) -> list[list[str]]:
        """The words on the command line of each process, besides the servers'."""
        return [[], [], []]

    def prepare(self, client: rawclient.RawClient) -> None:
        """Makes what the processes expect."""

    def holder(self, view: View) -> int:
        """The process that has what there is once; 0 if nobody has."""
        return 0

    def broken(self, view: View) -> str:
        """What must never be, and is."""
        return ''

    def missing(self, view: View) -> str:
        """What is not yet as it will be when all go on."""
        return ''

    def work(self, view: View) -> dict[str, object]:
        """What changes while the work goes on."""
        return {}


def pids(texts: list[str]) -> list[int]:
    return sorted(int(found[2]) for text in texts if (found := MEMBER.match(text)))


def create(client: rawclient.RawClient, path: str, data: str = '') -> None:
    """A node and those above it, unless they are there."""
    names = path.strip('/').split('/')
    for depth in range(1, len(names) + 1):
        client.create('/' + '/'.join(names[:depth]), data.encode() if depth == len(names) else b'')


class Line(System):
    """Its processes stand in line to lead."""

    line = ''

    def texts(self, view: View) -> list[str]:
        return [node.data for node in view.below(self.line).values()]

    def holder(self, view: View) -> int:
        return next(iter(int(found[2]) for text in self.texts(view)[:1] if (found := MEMBER.match(text))), 0)

    def missing(self, view: View) -> str:
        found = pids(self.texts(view))
        return '' if found == view.pids else f'in line are {found}, and there are {view.pids}'


class MasterWorker(Line):
    program = 'MasterWorker'
    roots = ('/primes',)
    line = '/primes/master'
    never = 'a block of numbers is counted twice, or left out'
    well = 'all are in line once, and more primes are known'

    block = 5000

    def __init__(self) -> None:
        self.counts = [0]
        self.primes = [2]
        self.next = 3

    def primes_below(self, block: int) -> int:
        while len(self.counts) <= block:
            end = len(self.counts) * self.block
            while self.next < end:
                if all(self.next % prime for prime in self.divisors()):
                    self.primes.append(self.next)
                self.next += 2
            self.counts.append(len(self.primes))
        return self.counts[block]

    def divisors(self):
        for prime in self.primes:
            if prime * prime > self.next:
                return
            yield prime

    def progress(self, view: View) -> dict[str, int]:
        return json.loads(view.data('/primes/progress') or '{"blocks": 0, "primes": 0}')

    def broken(self, view: View) -> str:
        progress = self.progress(view)
        right = self.primes_below(progress['blocks'])
        return '' if progress['primes'] == right else f'{progress}, but there are {right} primes'

    def work(self, view: View) -> dict[str, object]:
        return {'blocks': self.progress(view)['blocks']}


class MetadataServers(Line):
    program = 'MetadataServers'
    roots = ('/metadata',)
    line = '/metadata/leader'
    never = 'what was `done` is lost'
    well = 'all are in line once, the first writes, and all answer with what it wrote'

    def __init__(self) -> None:
        self.file, self.number, self.done = 0, 0, 0

    def put(self, view: View) -> str:
        """Writes the next number. When nobody knows whether it was done, that may still be: another file is next."""
        leader = next((text for text in self.texts(view) if pids([text])[0] in view.pids), '')
        self.number += 1
        answer = ask(leader, f'put report-{self.file} {self.number}')
        if answer == 'done':
            self.done = self.number
        elif not answer.startswith('only the leader'):
            self.file, self.done = self.file + 1, 0
        return answer

    def broken(self, view: View) -> str:
        stored = int(view.data(f'/metadata/files/report-{self.file}') or 0)
        wrong = f'{self.done} was stored, and now it is {stored}' if stored < self.done else ''
        self.put(view)
        return wrong

    def missing(self, view: View) -> str:
        if missing := super().missing(view):
            return missing
        answer = self.put(view)
        if answer != 'done':
            return f'the first in line answers {answer!r} to a write'
        for text in self.texts(view):
            def is_known(text: str = text) -> bool:
                return ask(text, f'get report-{self.file}') == str(self.number)
            try:
                harness.wait_until(is_known, 5, 'the new value')
            except harness.TooLong:
                return f'{text} does not know the new value'
        return ''


class PIDFile(System):
    program = 'PIDFile'
    roots = ('/run/reports.pid',)
    never = 'two run'
    well = 'one of them runs'
    # It ends when another runs.
    codes = (1,)
    patience_seconds = 5.0

    def running(self, view: View) -> list[int]:
        return [program.pid for program in view.programs if program.is_running
                and program.lines()[-1:] == [f'reports runs, with pid {program.pid}']]

    def holder(self, view: View) -> int:
        return next(iter(self.running(view)), 0)

    def broken(self, view: View) -> str:
        running = self.running(view)
        return f'{running} run' if len(running) > 1 else ''

    def missing(self, view: View) -> str:
        return '' if self.running(view) else 'none runs'


class OpenNetVM(System):
    program = 'OpenNetVM'
    roots = ('/managers', '/services', '/nf')
    never = 'a service is said to have another number of instances than there are'
    well = "each host's manager is registered once with its services, and nobody else"

    def words(self) -> list[list[str]]:
        return [[f'02:00:00:00:00:0{number}', '--service', str(number)] for number in (1, 2, 3)]

    def broken(self, view: View) -> str:
        for service in {*view.below('/services'), *view.below('/nf')}:
            functions = [node.owner for node in view.below(f'/nf/{service}').values()]
            shares = {node.owner: int(node.data) for node in view.below(f'/services/{service}').values()}
            if shares != {owner: functions.count(owner) for owner in functions}:
                return f'service {service} has {shares}, and its functions are of {functions}'
        return ''

    def missing(self, view: View) -> str:
        managers = {node.data: node.owner for node in view.below('/managers').values()}
        expected = sorted(program.words[0] for program in view.programs)
        if sorted(node.data for node in view.below('/managers').values()) != expected:
            return f'there are {sorted(managers)}, not {expected}'
        owners = {node.owner for path, node in view.nodes.items() if path.startswith('/services/') and node.owner}
        return '' if owners == set(managers.values()) else f'{len(owners)} of them have services'


class Fetcher(Line):
    program = 'Fetcher'
    roots = ('/fetcher',)
    line = '/fetcher/master'
    never = 'together they may fetch more pages than the sites allow'
    well = 'all are in line once, share the limit, and fetch pages'

    def broken(self, view: View) -> str:
        shares = {name: int(node.data or 0) for name, node in view.below('/fetcher/shares').items()
                  if MEMBER.match(name)}
        return f'the shares are {shares}' if sum(shares.values()) > 60 else ''

    def missing(self, view: View) -> str:
        if missing := super().missing(view):
            return missing
        for path in ('/fetcher/servers', '/fetcher/shares'):
            names = [name for name in view.below(path) if MEMBER.match(name)]
            if pids(names) != view.pids:
                return f'{path} has {names}, and there are {view.pids}'
        silent = [name for name in view.below('/fetcher/servers') if ask(name, '7') != '14 15']
        return f'{silent} fetch nothing' if silent else ''


class Indexer(Line):
    program = 'Indexer'
    roots = ('/indexer',)
    line = '/indexer/master'
    never = 'a shard is given to one server twice, or to more than two'
    well = 'all are in line once, each shard is on two of them, and every text is found'

    def __init__(self) -> None:
        texts = (harness.ROOT / 'docs').glob('*.md')
        self.texts_found = sorted(path.name for path in texts if has_word(path, 'observer'))

    def assignments(self, view: View) -> dict[str, list[int]]:
        return {name: [int(found[2]) for found in MEMBER.finditer(node.data)]
                for name, node in view.below('/indexer/assignments').items() if name.isdigit()}

    def broken(self, view: View) -> str:
        wrong = {shard: servers for shard, servers in self.assignments(view).items()
                 if len(servers) > 2 or len(set(servers)) < len(servers)}
        return f'shards are at {wrong}' if wrong else ''

    def missing(self, view: View) -> str:
        if missing := super().missing(view):
            return missing
        assignments = self.assignments(view)
        if len(assignments) != 8 or any(len(servers) < 2 or not set(servers) <= set(view.pids)
                                        for servers in assignments.values()):
            return f'shards are at {assignments}, and there are {view.pids}'
        found: set[str] = set()
        for name, node in view.below('/indexer/servers').items():
            for shard in node.data.split():
                found |= set(ask(name, f'{shard} observer').split())
        return '' if sorted(found) == self.texts_found else f'only {sorted(found)} are found'


def has_word(path: pathlib.Path, word: str) -> bool:
    return ' ' not in path.name and word in re.split(r'[\W\d_]+', path.read_text().lower())


class Broker(System):
    program = 'Broker'
    roots = ('/broker',)
    never = ''
    well = 'both are in line for the topic, and the first has all messages that were stored'

    def __init__(self) -> None:
        self.number = 0
        self.stored: list[str] = []

    def words(self) -> list[list[str]]:
        # Each has a copy. Of three, two may fail shortly after each other, and take all copies along.
        return [[], []]

    def prepare(self, client: rawclient.RawClient) -> None:
        create(client, '/broker/topics/news')

    def line(self, view: View) -> list[str]:
        return [node.data for node in view.below('/broker/topics/news').values()]

    def holder(self, view: View) -> int:
        return next(iter(pids(self.line(view)[:1])), 0)

    def publish(self, view: View) -> str:
        first = next((text for text in self.line(view) if pids([text])[0] in view.pids), '')
        self.number += 1
        answer = ask(first, f'publish news {self.number}')
        if answer.startswith('stored'):
            self.stored.append(str(self.number))
        return answer

    def broken(self, view: View) -> str:
        self.publish(view)
        return ''

    def missing(self, view: View) -> str:
        line = self.line(view)
        if pids(line) != view.pids:
            return f'in line are {line}, and there are {view.pids}'
        answer = self.publish(view)
        if not answer.startswith('stored'):
            return f'{line[0]} answers {answer!r} to a message'
        messages = self.messages(line[0])
        lost = [number for number in self.stored if number not in messages]
        return f'{line[0]} has lost {lost[:10]}' if lost else ''

    def messages(self, broker: str) -> set[str]:
        address = broker.split()[0].split(':')
        found: set[str] = set()
        try:
            with socket_to(address[0], int(address[1])) as connection:
                answers = connection.makefile()
                for number in range(2 * self.number + 2):
                    connection.sendall(f'read news {number}\n'.encode())
                    answer = answers.readline().strip()
                    if not answer.startswith('message '):
                        break
                    found.add(answer.removeprefix('message '))
        except OSError:
            pass
        return found


class Gateway(System):
    program = 'Gateway'
    roots = ('/gateway/services', '/gateway/calculations')
    never = 'a step of a calculation is done twice, or left out'
    well = 'each replica is up, and the calculation goes on'

    def __init__(self) -> None:
        # Who has been asked to go on with the calculation.
        self.asked = 0
        self.connection: socket.socket | None = None

    def words(self) -> list[list[str]]:
        return [['--service', 'solver', '--replica', str(number)] for number in (1, 2, 3)]

    def prepare(self, client: rawclient.RawClient) -> None:
        create(client, '/gateway/configuration/solver', '{"reads": "solver-1"}')
        create(client, '/gateway/calculations/long', '{"steps": 1000000, "done": 0, "result": 0, "workers": []}')

    def holder(self, view: View) -> int:
        return self.asked

    def broken(self, view: View) -> str:
        self.keep_asking(view)
        if not (data := view.data('/gateway/calculations/long')):
            return ''
        now = json.loads(data)
        done = now['done']
        steps = sum(worker['steps'] for worker in now['workers'])
        right = (done - 1) * done * (2 * done - 1) // 6
        return '' if steps == done and now['result'] == right else f'{now} should be {right}'

    def keep_asking(self, view: View) -> None:
        """Has a replica go on with the calculation; another if that is not there or does not want to."""
        if self.connection and self.asked in view.pids:
            try:
                if self.connection.recv(1):
                    return
            except BlockingIOError:
                return
            except OSError:
                pass
        self.connection = None
        replicas = [json.loads(node.data) for node in view.below('/gateway/services/solver').values()]
        for address in (replica['address'] for replica in replicas):
            found = MEMBER.match(address)
            if found and int(found[2]) in view.pids and int(found[2]) != self.asked:
                self.asked = int(found[2])
                host, port = found[1].split(':')
                try:
                    self.connection = socket_to(host, int(port))
                    self.connection.sendall(b'long\n')
                    self.connection.setblocking(False)
                except OSError:
                    self.connection = None
                return
        self.asked = 0

    def missing(self, view: View) -> str:
        found = pids([json.loads(node.data)['address'] for node in view.below('/gateway/services/solver').values()])
        return '' if found == view.pids else f'{found} are up, and there are {view.pids}'

    def work(self, view: View) -> dict[str, object]:
        return {'calculation': view.data('/gateway/calculations/long')}


class KeyStore(System):
    program = 'KeyStore'
    roots = ('/keys',)
    well = 'the key of each user who is there changes'

    users = ('alice', 'bob', 'carol')

    def words(self) -> list[list[str]]:
        return [['--user', user] for user in self.users]

    def work(self, view: View) -> dict[str, object]:
        return {user: view.nodes.get(f'/keys/{user}') and view.data(f'/keys/{user}/laptop')
                for user in self.users if any(program.words[-1] == user for program in view.programs)}


class NameServer(System):
    program = 'NameServer'
    roots = ('/dns',)
    never = "a name has another's address"
    well = 'the DNS server finds the hosts that are there, and no others'

    def __init__(self) -> None:
        self.hosts = {'www': '10.0.0.1', 'mail': '10.0.0.2'}
        self.port = harness.free_port()

    def words(self) -> list[list[str]]:
        return [[f'{name}.example.test', address] for name, address in self.hosts.items()] + [
            ['--port', str(self.port)]]

    def broken(self, view: View) -> str:
        wrong = {name: node.data for name, node in view.below('/dns/test/example').items()
                 if node.data != f'A {self.hosts[name]}'}
        return str(wrong) if wrong else ''

    def missing(self, view: View) -> str:
        there = {program.words[0].partition('.')[0] for program in view.programs}
        if str(self.port) not in {program.words[-1] for program in view.programs}:
            # Without the DNS server the tree tells.
            found = set(view.below('/dns/test/example'))
        else:
            found = {name for name, address in self.hosts.items() if self.look_up(name) == address}
        return '' if found == there & set(self.hosts) else f'found are {found}, and there are {there}'

    def look_up(self, name: str) -> str:
        labels = b''.join(bytes([len(label)]) + label.encode() for label in (name, 'example', 'test'))
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:
            client.settimeout(1)
            try:
                client.sendto(struct.pack('>6H', 7, 0x100, 1, 0, 0, 0) + labels + struct.pack('>xHH', 1, 1),
                              ('127.0.0.1', self.port))
                reply = client.recv(512)
            except OSError:
                return 'no answer'
        return socket.inet_ntoa(reply[-4:]) if struct.unpack_from('>H', reply, 6)[0] else ''


class Helix(System):
    program = 'Helix'
    roots = ('/helix-demo',)
    never = 'a partition has two leaders'
    well = 'one controller leads, and of the instances that are there the right one leads each partition'

    # It ends when no server answers for ten seconds.
    codes = (1,)

    instances = ('localhost_8901', 'localhost_8902', 'localhost_8903')

    def words(self) -> list[list[str]]:
        return [['--participant', name] for name in self.instances] + [
            ['--controller', name] for name in ('controller_1', 'controller_2')]

    def prepare(self, client: rawclient.RawClient) -> None:
        ideal = {f'test-db_{number}': [*self.instances[number % 3:], *self.instances[:number % 3]]
                 for number in range(6)}
        fields = {'STATE_MODEL_DEF_REF': 'LeaderStandby', 'REBALANCE_MODE': 'SEMI_AUTO', 'NUM_PARTITIONS': '6',
                  'REPLICAS': '3'}
        record = {'id': 'test-db', 'simpleFields': fields, 'listFields': ideal, 'mapFields': {}}
        for folder in ('CONFIGS/PARTICIPANT', 'EXTERNALVIEW', 'LIVEINSTANCES', 'CONTROLLER', 'INSTANCES'):
            create(client, f'/helix-demo/{folder}')
        create(client, '/helix-demo/IDEALSTATES/test-db', json.dumps(record))

    def holder(self, view: View) -> int:
        return self.process(view, 'CONTROLLER/LEADER')

    def process(self, view: View, path: str) -> int:
        data = view.data(f'/helix-demo/{path}')
        return int(json.loads(data)['simpleFields']['LIVE_INSTANCE'].partition('@')[0]) if data else 0

    def states(self, view: View) -> dict[str, dict[str, str]]:
        """By partition, what each instance that lives says that it is."""
        states: dict[str, dict[str, str]] = {}
        for instance, node in view.below('/helix-demo/LIVEINSTANCES').items():
            session = json.loads(node.data)['simpleFields']['SESSION_ID']
            data = view.data(f'/helix-demo/INSTANCES/{instance}/CURRENTSTATES/{session}/test-db')
            for partition, fields in (json.loads(data)['mapFields'] if data else {}).items():
                states.setdefault(partition, {})[instance] = fields['CURRENT_STATE']
        return states

    def broken(self, view: View) -> str:
        wrong = {partition: states for partition, states in self.states(view).items()
                 if list(states.values()).count('LEADER') > 1}
        return str(wrong) if wrong else ''

    def missing(self, view: View) -> str:
        there = [program.words[-1] for program in view.programs]
        controllers = [program.pid for program in view.programs if program.words[-2] == '--controller']
        if controllers and self.holder(view) not in controllers:
            return f'process {self.holder(view)} leads, and the controllers are {controllers}'
        ideal = json.loads(view.data('/helix-demo/IDEALSTATES/test-db'))['listFields']
        states = self.states(view)
        for partition, replicas in ideal.items():
            living = [replica for replica in replicas if replica in there]
            right = {replica: 'STANDBY' if number else 'LEADER' for number, replica in enumerate(living)}
            if states.get(partition) != right:
                return f'{partition} is {states.get(partition)}, not {right}'
        return ''


class MidoNet(System):
    """A cloud in one process, and two hosts more, each in its own."""

    program = 'MidoNet'
    roots = ('/midonet/zoom/0',)
    never = 'a container runs on two hosts'
    well = 'each host is alive, every port works, and the container runs'
    # An agent whose session is over ends, as MidoNet's do. The next gives up if its host is not free soon.
    codes = (1, 29, 30)
    patience_seconds = 15.0

    def words(self) -> list[list[str]]:
        return [['--host', 'host-4'], ['--host', 'host-5'], []]

    def hosts(self, programs: list[Program]) -> list[str]:
        hosts = []
        for program in programs:
            hosts += program.words[1:] or ['host-1', 'host-2', 'host-3']
        return sorted(hosts)

    def state(self, view: View, host: str, kind: str, name: str, key: str) -> str:
        return view.data(f'/midonet/zoom/0/state/{host}/{kind}/{name}/{key}')

    def running(self, view: View) -> list[str]:
        return [host for host in view.below('/midonet/zoom/0/state')
                if 'RUNNING' in self.state(view, host, 'ServiceContainer', 'vpn-1', 'status')]

    def broken(self, view: View) -> str:
        running = self.running(view)
        return f'it runs on {running}' if len(running) > 1 else ''

    def missing(self, view: View) -> str:
        expected = self.hosts(view.programs)
        alive = sorted(host for host in view.below('/midonet/zoom/0/state')
                       if self.state(view, host, 'Host', host, 'alive'))
        if alive != expected:
            return f'{alive} are alive, not {expected}'
        if 'host-1' not in expected:
            # Nobody moves ports and containers without the cloud.
            return ''
        ports = {name: json.loads(node.data).get('host')
                 for name, node in view.below('/midonet/zoom/0/models/Port').items()}
        down = [name for name, host in ports.items() if not self.state(view, str(host), 'Port', name, 'active')]
        if down or not ports:
            return f'ports {down} do not work'
        return '' if len(self.running(view)) == 1 else 'the container does not run'


SYSTEMS: dict[str, type[System]] = {system.program: system for system in (
    OpenNetVM, MidoNet, Helix, Gateway, KeyStore, MasterWorker, MetadataServers, NameServer, PIDFile, Broker, Fetcher,
    Indexer)}
