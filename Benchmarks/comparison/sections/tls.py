"""What TLS costs a server: CPU for sessions and for reads, with TLS and without, and memory of idle sessions.

The servers run at the same time, each on a port with TLS and on one without, with the keys of
Tests/Fixtures/security. `aviary bench` loads the ports in turn. Apache is 3.9. If its jars come with Netty 4.2,
that of Debian's package libnetty-java is used, which is 4.1 as in ZooKeeper's releases.
"""
import contextlib
import json
import os
import pathlib
import subprocess
import time

import harness
from harness import rawclient
from harness.tls import KEYS, LOOPBACK, tls

from ..load import in_turn
from ..servers import Failed, apache_command

PASSWORD = 'aviary-test'
DEBIAN_JARS = pathlib.Path('/usr/share/java')
NETTY = ('buffer', 'codec', 'common', 'handler', 'resolver', 'transport', 'transport-native-epoll',
         'transport-native-unix-common')
# Otherwise Java keeps what it no longer needs, and idle sessions seem to weigh more than they do.
COMPACT = '-XX:+UseSerialGC -XX:MinHeapFreeRatio=5 -XX:MaxHeapFreeRatio=10'
WORKLOADS = {
    'open and close a session': ('connect', '--connections', '8', '--depth', '1'),
    'get': ('get', '--connections', '16', '--depth', '32'),
}
SHORT_SECONDS = 0.2
SETTLE_SECONDS = 1.0
KEPT_MILLISECONDS = 40_000
# Java loads classes and fills caches with the first.
FIRST_SESSIONS = 50


def class_path(directory):
    jars = sorted(directory.glob('*.jar'))
    if any(jar.name.startswith('netty-common-4.2') for jar in jars):
        jars = [jar for jar in jars if not jar.name.startswith('netty-')]
        jars += [DEBIAN_JARS / f'netty-{part}.jar' for part in NETTY]
    return ':'.join(map(str, jars))


class Server:
    """One server with a port for TLS besides the other."""

    def __init__(self, bench, name, command, folder):
        self.name, key_store = name, bench.options.key_store.resolve()
        self.secure_port, = bench.ports.take(1)
        self.member, = bench.ensemble(name, command, 1, folder, settings=[
            f'secureClientPort={self.secure_port}', f'secureClientPortAddress={LOOPBACK}',
            f'ssl.keyStore.location={key_store}', f'ssl.trustStore.location={KEYS}/ca.pem',
            # Apache cannot read a PEM file without a password where one is set.
            *([] if key_store.suffix == '.pem' else [f'ssl.keyStore.password={PASSWORD}']),
            harness.NETTY_FACTORY]).members
        self.process = self.member.process

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.member.stop()

    def cpu_seconds(self):
        fields = pathlib.Path(f'/proc/{self.process.pid}/stat').read_text().rpartition(')')[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf('SC_CLK_TCK')

    def cost(self, program, workload, with_tls, seconds):
        """The microseconds of CPU that an operation takes, without those of a run's beginning and end."""
        short_cpu, short_count = self.load(program, workload, with_tls, SHORT_SECONDS)
        cpu, count = self.load(program, workload, with_tls, seconds)
        if count <= short_count:
            raise Failed(f'{workload} on {self.name}: {count} were done in {seconds} s; is the machine busy?')
        return (cpu - short_cpu) * 1e6 / (count - short_count)

    def load(self, program, workload, with_tls, seconds):
        """The seconds of CPU that a run of `aviary bench` takes, and how many operations it has done."""
        port = self.secure_port if with_tls else self.member.port
        name, *options = WORKLOADS[workload]
        keys = ['--ca', KEYS / 'ca.pem', '--cert', KEYS / 'client.pem'] if with_tls else []
        command = [program, 'bench', f'127.0.0.1:{port}', '--workload', name, *options, *keys, '--nodes', 100,
                   '--connect-timeout', 30, '--seconds', seconds, '--warm-up', 0, '--json']
        before = self.cpu_seconds()
        run = subprocess.run([str(word) for word in command], capture_output=True, text=True,
                             timeout=seconds * 5 + 60)
        if run.returncode:
            raise Failed(f'{workload} on {self.name}: {run.stderr.strip() or run.stdout.strip()}')
        return self.cpu_seconds() - before, json.loads(run.stdout)['completed']

    def settled_kib(self):
        if 'java' in self.process.args[0]:
            subprocess.run(['jcmd', str(self.process.pid), 'GC.run'], capture_output=True, check=True)
        time.sleep(SETTLE_SECONDS)
        return self.member.memory() * 1024

    def session_kib(self, count):
        """What an idle session with TLS takes."""
        context = tls()
        with contextlib.ExitStack() as sockets:
            def kib_with(more):
                for _ in range(more):
                    client = rawclient.RawClient((LOOPBACK, self.secure_port), KEPT_MILLISECONDS, tls=context)
                    sockets.enter_context(client.socket)
                return self.settled_kib()
            before = kib_with(FIRST_SESSIONS)
            return (kib_with(count) - before) / count


def measure_cpu(bench, servers):
    cases = {f'{workload}, {"TLS" if with_tls else "plain"}': (workload, with_tls)
             for workload in WORKLOADS for with_tls in (True, False)}
    found = {title: {server.name: [] for server in servers} for title in cases}
    for number in range(bench.rounds + 1):  # round 0 warms up
        for title, case in cases.items():
            for server in in_turn(servers, number):
                if number:
                    cost = server.cost(bench.options.program, *case, bench.seconds)
                    found[title][server.name].append({'cpu_us_per_op': round(cost, 2)})
                else:
                    server.load(bench.options.program, *case, bench.warm_up_seconds)
        bench.say('tls: ' + (f'round {number} of {bench.rounds} done' if number else 'warmed up'))
    return found


def commands(bench):
    with_netty = apache_command(class_path(bench.options.apache))
    return {name: with_netty if command == bench.options.default_peer else command
            for name, command in bench.servers.items()}


def measure_cpu_on_new_servers(bench):
    with bench.folder('tls') as folder, contextlib.ExitStack() as stack:
        servers = [stack.enter_context(Server(bench, name, command, folder))
                   for name, command in commands(bench).items()]
        return measure_cpu(bench, servers)


def measure(bench, _topology):
    """CPU time of every round by case and server, and the KiB of an idle session by server."""
    found = {'cpu': measure_cpu_on_new_servers(bench), 'idle': {}}
    for name, command in commands(bench).items():
        with bench.folder('tls') as folder, \
                Server(bench, name, command.replace('java ', f'java {COMPACT} ', 1), folder) as server:
            found['idle'][name] = [{'kib': round(server.session_kib(bench.options.sessions), 1)}]
    return found
