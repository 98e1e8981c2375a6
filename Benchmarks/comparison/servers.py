"""Servers and ensembles to measure: the harness's servers, with ZooKeeper's default timeouts."""
import contextlib
import os
import re
import resource
import shlex
import socket
import subprocess
import time

import harness
from harness import processors, rawclient

SETTINGS = ('initLimit=10', 'syncLimit=5')
LONGEST_START_SECONDS = 60
LONGEST_STOP_SECONDS = 30


class Failed(Exception):
    """Something could not be measured; the words say what happened."""


def apache_command(class_path):
    """Like zkServer.sh, it ends a JVM that runs out of memory."""
    return (f'java -Xmx{{heap}} -XX:+ExitOnOutOfMemoryError -cp {shlex.quote(str(class_path))} '
            'org.apache.zookeeper.server.quorum.QuorumPeerMain {cfg}')


class Ports:
    """Free ports of a range, each given once until all were.

    A range that the system gives to clients too, /proc/sys/net/ipv4/ip_local_port_range, may lose a port
    to one of them before the server has it.
    """

    def __init__(self, first, last):
        self.first, self.last, self.next = first, last, first

    def take(self, count):
        found = []
        for _ in range(self.last - self.first + 1):
            if len(found) == count:
                return found
            port, self.next = self.next, self.next + 1 if self.next < self.last else self.first
            if is_free(port):
                found.append(port)
        raise Failed(f'no {count} free ports from {self.first} to {self.last}; name others with --ports')


def is_free(port):
    with socket.socket() as listener:
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            listener.bind(('127.0.0.1', port))
            listener.listen()
        except OSError:
            return False
    return True


def raise_limits():
    """Room for many connections in what is started from here; more than the hard limit only as root."""
    most = 1 << 20
    try:
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    except (ValueError, OSError):
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    return resource.getrlimit(resource.RLIMIT_NOFILE)[0]


def patience(elapsed):
    """How long to wait for an answer while a server starts.

    Apache takes connections before it can serve them, and may forget what it was asked then: so ask
    again, soon enough not to spoil the time of a start, and late enough for a server that is slow.
    """
    return max(0.1, 0.15 * elapsed)


class Member(harness.Server):
    """One server of an ensemble, or one by itself. It is up once it has answered a getData."""

    # The time of a start is measured by it.
    poll_seconds = 0.002
    chooses_own_loops = True

    def __init__(self, command, directory, port):
        program, *words = shlex.split(command.replace('{port}', str(port)))
        os.makedirs(directory, exist_ok=True)
        super().__init__((), shlex.join([os.path.abspath(program) if '/' in program else program, *words]),
                         directory, port)

    def see_processors(self, count):
        is_java = harness.is_apache(self.template)
        self.environment = ({'JAVA_TOOL_OPTIONS': f'-XX:ActiveProcessorCount={count}'} if is_java
                            else processors.seeing(count))

    def spawn(self):
        self.began = time.monotonic()
        super().spawn(start_new_session=True)

    def answers(self):
        try:
            client = self.client(limit=patience(time.monotonic() - self.began))
            with client.socket:
                reply = client.call(rawclient.GET_DATA, rawclient.watch_record('/'))
                client.close_session()
        except (OSError, rawclient.Refused):
            return False
        return reply.error == rawclient.OK

    def memory(self, key='VmRSS'):
        """In MiB."""
        with open(f'/proc/{self.process.pid}/status') as f:
            return int(f.read().split(key + ':')[1].split()[0]) / 1024

    def is_leader(self):
        return 'Mode: leader' in rawclient.try_ask(self.address, 'srvr')

    def version(self):
        """Its own, where it tells ZooKeeper's too."""
        found = re.search(r'ersion: (?:[0-9.]+-aviary-)?([0-9]+(?:\.[0-9]+)+(?:-rc\.[0-9]+)?)',
                          rawclient.try_ask(self.address, 'srvr'))
        return found[1] if found else None


class Ensemble:
    """`size` servers of one kind."""

    def __init__(self, name, command, size, directory, ports, settings=(), heap='1g'):
        self.name, self.size = name, size
        taken = ports.take(size * 3 if size > 1 else 1)
        self.members = [Member(command.replace('{heap}', heap), os.path.join(directory, f'{name}-{i + 1}'), taken[i])
                        for i in range(size)]
        self.peers = [f'server.{i + 1}=127.0.0.1:{taken[size + i]}:{taken[2 * size + i]}'
                      for i in range(size)] if size > 1 else []
        self.configure(settings)

    def configure(self, settings, own_settings=None):
        """`own_settings` has further lines for each member."""
        for identity, member in enumerate(self.members, 1):
            own = own_settings[identity - 1] if own_settings else ()
            member.write_configuration([*SETTINGS, *settings, *own, *self.peers])
            if self.peers:
                (member.data / 'myid').write_text(f'{identity}\n')

    def start(self, limit=LONGEST_START_SECONDS):
        try:
            for member in self.members:
                member.spawn()
            for member in self.members:
                member.wait_until_up(limit)
        except harness.StartRefused as error:
            self.kill()
            raise Failed(f'{self.name} did not start: {error}') from error
        return self

    @property
    def target(self):
        return ','.join(member.hosts for member in self.members)

    @property
    def pids(self):
        return ','.join(str(member.process.pid) for member in self.members)

    def version(self):
        return self.members[0].version()

    def stop(self):
        for member in self.members:
            with contextlib.suppress(subprocess.TimeoutExpired):
                member.terminate(LONGEST_STOP_SECONDS)
        self.kill()

    def kill(self):
        for member in self.members:
            member.stop()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()
