"""Starts a server for the tests of real clients.

The command of the server comes from --server or from AVIARY_TEST_SERVER; {cfg} in it stands for the
configuration file. `apache` is short for Debian's Apache ZooKeeper.
"""
import atexit
import collections
import fcntl
import importlib
import os
import pathlib
import random
import re
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest

from harness import options as run_options
from harness import processors, rawclient

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path.append(str(ROOT / 'Scripts' / 'support'))
import dependencies  # noqa: E402  (found through the line above)

dependencies.activate()
# Peers import the harness too.
os.environ['PYTHONPATH'] = os.pathsep.join(filter(None, [str(ROOT / 'Tests/Live'), os.environ.get('PYTHONPATH')]))
FIXTURES = ROOT / 'Tests' / 'Fixtures'
JARS = '/usr/share/java/slf4j-simple.jar:/usr/share/java/zookeeper.jar'
# Debian's zookeeper.jar names a part of Netty only, and TLS needs these as well.
NETTY_JARS = '/usr/share/java/netty-codec.jar:/usr/share/java/netty-resolver.jar'
NETTY_FACTORY = 'serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory'
# A directory with the jars of ZooKeeper 3.9; by default those that the tests install.
OTHER_JARS = os.environ.get('ZOOKEEPER_JARS', '')
# A JVM that lives for seconds gains nothing from its optimizing compiler or a concurrent collector.
QUICK_JVM = ('-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-XX:-UsePerfData')
# Java before 18 hashes paths in the locale's charset, and the tree's digest would depend on it.
JAVA = f'java -Xmx512m {shlex.join(QUICK_JVM)} -Dfile.encoding=UTF-8 -cp {JARS}'
APACHE = f'{JAVA} org.apache.zookeeper.server.quorum.QuorumPeerMain {{cfg}}'
# Where the programs under test are: `aviary`, the examples and the recipes' peer.
BIN = ROOT / (os.environ.get('AVIARY_BIN') or '.build/release')
DEFAULT = shlex.quote(str(BIN / 'aviary')) + ' server {cfg}'
EXAMPLES = pathlib.Path(os.environ.get('AVIARY_EXAMPLES') or BIN)
SUPER_USER = 'super:secret'
SUPER_DIGEST = 'DigestAuthenticationProvider.superDigest=super:lK75jTNcA+U9vtVEw5vB51mj/w4='
LONGEST_START_SECONDS = 30.0

# The tick is that of the packaged zoo.cfg. The rest departs from the defaults because servers share a machine with each
# other and with all their clients, and tests read a server's state through four letter words.
BASIC_SETTINGS = ('tickTime=2000', 'clientPortAddress=127.0.0.1', 'admin.enableServer=false',
                  'maxClientCnxns=0', '4lw.commands.whitelist=*')

servers: list['Server'] = []
# The ends of the logs of the last servers that were stopped, for the report of a failed test.
stopped_logs: collections.deque[str] = collections.deque(maxlen=10)


class StartRefused(Exception):
    """The server ended, or did not answer a handshake, within the time given."""


class TooLong(Exception):
    """A test or a wait passed its limit."""


def server_template():
    return os.environ.get('AVIARY_TEST_SERVER') or DEFAULT


def is_apache(template=None):
    template = template or server_template()
    return template == 'apache' or 'QuorumPeerMain' in template


def with_netty(template):
    """The command of a server that serves TLS: Debian's Apache ZooKeeper needs more jars for that."""
    apache = APACHE if template == 'apache' else template
    return apache.replace(JARS, f'{JARS}:{NETTY_JARS}') if is_apache(template) else template


def has_apache():
    return shutil.which('java') is not None and all(map(os.path.exists, JARS.split(':')))


def has_other_jars():
    return shutil.which('java') is not None and any(pathlib.Path(OTHER_JARS or os.devnull).glob('zookeeper-*.jar'))


def optional(module):
    """The module, or nil when this machine does not have it."""
    try:
        return importlib.import_module(module)
    except ImportError:
        return None


if optional('kazoo'):
    run_options.configure_kazoo()

# Between a look at a port and the server that opens it, a second look may find it free as well.
given_ports = set()
# Test files run in parallel: each locks the bytes of this file at the numbers of its ports.
port_locks = os.open(f'{tempfile.gettempdir()}/aviary-port-locks-{os.getuid()}', os.O_RDWR | os.O_CREAT, 0o600)


def free_port():
    """A port for a server that may be down for a while. It is below the fixed ports of other clients'
    suites, and below ephemeral ports, one of which a connection to the server that is down could take."""
    while True:
        port = random.randrange(10000, 20000)
        if reserve_port(port):
            return port


def reserve_port(port):
    """Whether the port was free. If so, no other test gets it."""
    if port in given_ports:
        return False
    with socket.socket() as listener:
        try:
            listener.bind(('', port))
            fcntl.lockf(port_locks, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, port)
        except OSError:
            return False
    given_ports.add(port)
    return True


def release_ports(ports):
    for port in ports:
        fcntl.lockf(port_locks, fcntl.LOCK_UN, 1, port)
        given_ports.discard(port)


def wait_until(condition, seconds=15.0, what='the condition'):
    """The first true value of `condition()`; raises TooLong after `seconds`."""
    began = time.monotonic()
    while True:
        value = condition()
        if value:
            return value
        waited = time.monotonic() - began
        if waited > seconds:
            raise TooLong(f'{what} did not come true within {seconds} s')
        # Backing off leaves the CPU to the servers, and delays the result by at most a twentieth.
        time.sleep(min(max(0.01, waited / 20), 0.1))


def command_line(template, configuration):
    words = shlex.split(APACHE if template == 'apache' else template)
    words = [word.replace('{cfg}', str(configuration)) for word in words]
    if '/' in words[0]:
        words[0] = str(ROOT / words[0])
    return words


def launch(template, configuration, log, directory, **options):
    """The process of a server whose configuration file exists. `options` are those of Popen."""
    if 'env' not in options and not is_apache(template):
        options['env'] = os.environ | processors.for_client_loops()
    with open(log, 'ab') as output:
        return subprocess.Popen(command_line(template, configuration), cwd=directory,
                                stdin=subprocess.DEVNULL, stdout=output, stderr=output, **options)


class Server:
    """A server process on a directory of its own, on one port for its whole life."""

    # What it has besides the variables of the test.
    environment: dict[str, str] = {}
    poll_seconds = 0.01
    # The port that clients use with the option --tls. Four letter words still go to `port`.
    tls_port = None
    # Whether it ignores the option --loops, and goes by the processors that it sees.
    chooses_own_loops = False

    def __init__(self, settings=(), template=None, directory=None, port=None):
        """`settings` are lines of zoo.cfg; `directory` holds data of an earlier server."""
        self.template = template or server_template()
        self.owned = directory is None
        self.directory = pathlib.Path(directory or tempfile.mkdtemp(prefix='aviary-clients-'))
        self.data = self.directory / 'data'
        self.data.mkdir(exist_ok=True)
        self.port = port or free_port()
        self.address = ('127.0.0.1', self.port)
        if run_options.uses_tls() and not any(line.startswith('secureClientPort=') for line in settings):
            self.tls_port = free_port()
        self.hosts = f'127.0.0.1:{self.tls_port or self.port}'
        self.log = self.directory / f'server-{self.port}.log'
        self.configuration = self.directory / f'zoo-{self.port}.cfg'
        self.process = None
        self.write_configuration(settings)
        servers.append(self)

    def write_configuration(self, settings):
        """Writes zoo.cfg for the next start."""
        own = (f'dataDir={self.data}', f'clientPort={self.port}')
        given = {line.partition('=')[0] for line in settings}
        defaults = list(BASIC_SETTINGS)
        if not self.chooses_own_loops and not is_apache(self.template):
            defaults.append(run_options.loops_setting())
        if self.tls_port:
            defaults += [*run_options.tls_settings(self.tls_port), NETTY_FACTORY]
        if run_options.extensions() == 'off':
            defaults.append('keeperExtensions=false')
        basic = (line for line in defaults if line.partition('=')[0] not in given)
        self.configuration.write_text('\n'.join((*basic, *own, *settings)) + '\n')

    def start(self, seconds=LONGEST_START_SECONDS):
        """Starts the process and returns the server once it answers a handshake."""
        self.spawn()
        return self.wait_until_up(seconds)

    def wait_until_up(self, seconds=LONGEST_START_SECONDS):
        end = time.monotonic() + seconds
        while not self.answers():
            if self.process.poll() is not None:
                raise StartRefused(f'the server ended with code {self.process.returncode}\n'
                                   + self.log_tail())
            if time.monotonic() > end:
                raise StartRefused(f'no answer to a handshake for {seconds} s\n' + self.log_tail())
            time.sleep(self.poll_seconds)
        return self

    def spawn(self, **options):
        """Starts the process, and waits for nothing."""
        environment = dict(os.environ, LC_ALL='C.UTF-8', **self.environment)
        template = with_netty(self.template) if self.tls_port else self.template
        self.process = launch(template, self.configuration, self.log, self.directory, env=environment, **options)

    def answers(self):
        """Whether the server answers a handshake. The session is one that cannot exist, so that
        asking costs no transaction."""
        try:
            if self.tls_port:
                socket.create_connection(('127.0.0.1', self.tls_port), 1).close()
            rawclient.RawClient(self.address, session=(1, bytes(16)), limit=0.5).abandon()
        except rawclient.Refused:
            return True
        except OSError:
            return False
        return True

    def kill(self):
        self.process.kill()
        self.process.wait(30)

    def terminate(self, seconds=20.0):
        """Asks the server to stop, and returns its exit code."""
        self.process.terminate()
        return self.process.wait(seconds)

    def restart(self):
        """Ends the process without warning and starts it again on its directory."""
        self.kill()
        return self.start()

    def stop(self):
        """Ends the process, and forgets the directory if it is the server's own."""
        if self.process is not None and self.process.poll() is None:
            self.kill()
        if self in servers:
            servers.remove(self)
            stopped_logs.append(self.log_tail())
        if self.owned:
            shutil.rmtree(self.directory, ignore_errors=True)

    def words(self, word):
        """The answer to a four letter word."""
        return rawclient.ask(self.address, word)

    def client(self, **options):
        if self.tls_port:
            client = rawclient.RawClient(('127.0.0.1', self.tls_port), tls=run_options.shared_tls_context(), **options)
        else:
            client = rawclient.RawClient(self.address, **options)
        if run_options.extensions() == 'requested':
            client.read_feature_flags()
        return client

    def log_text(self):
        return self.log.read_text(errors='replace') if self.log.exists() else ''

    def log_tail(self, lines=40):
        text = '\n'.join(self.log_text().splitlines()[-lines:])
        return f'--- last lines of the log of {" ".join(command_line(self.template, "{cfg}"))}\n{text}\n---'


def stop_all():
    for server in list(servers):
        server.stop()


atexit.register(stop_all)


class ServerCase(unittest.TestCase):
    """Tests that share one server, each below a path of its own."""

    settings = ()

    @classmethod
    def setUpClass(cls):
        cls.server = Server(cls.settings)
        cls.addClassCleanup(cls.server.stop)
        cls.server.start()

    def setUp(self):
        self.path = '/' + re.sub(r'[^a-z0-9]+', '-', self.id().split('.')[-1].lower())


def log_tails():
    return '\n'.join([*stopped_logs, *(server.log_tail() for server in servers)])


def limit_time(seconds):
    """Raises TooLong in the main thread after this time."""
    def too_long(*_):
        raise TooLong(f'the test took more than {seconds} s')

    signal.signal(signal.SIGALRM, too_long)
    signal.alarm(seconds)


class ProgramCase(unittest.TestCase):
    """Tests that run one of the project's own checking programs."""

    def assert_passes(self, program, *arguments):
        # With a file instead of a pipe, a process that the program leaves behind cannot block the test.
        with tempfile.TemporaryFile('w+', errors='replace') as log:
            process = subprocess.Popen([ROOT / program, *arguments], cwd=ROOT, stdin=subprocess.DEVNULL, stdout=log,
                                       stderr=log)
            try:
                status = process.wait()
            finally:
                process.terminate()
                log.seek(0)
                print(output := log.read())
        self.assertEqual(0, status, f'the exit status of {program}')
        if skipped := re.search(r'(?m)^SKIPPED:? (.*)', output):
            self.skipTest(skipped[1])
