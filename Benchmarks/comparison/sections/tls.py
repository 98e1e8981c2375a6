#!/usr/bin/env python3
"""What TLS costs a server: CPU for sessions and for reads, with TLS and without, and memory of idle sessions.

  Benchmarks/tls.py [--aviary .build/release/aviary] [--apache DIRECTORY] [--key-store FILE] [--rounds 3] [--seconds 3]

Aviary and Apache ZooKeeper serve at the same time, each on a port with TLS and on one without, with the keys of
Tests/Fixtures/security. `aviary bench` loads the ports in turn. The figures are medians; the ratio is Aviary's
share of what Apache takes.

DIRECTORY has the jars of Apache ZooKeeper 3.9, such as `lib` of a binary release; the default is that of
ZOOKEEPER_JARS. If it comes with Netty 4.2, that of Debian's package libnetty-java is used, which is 4.1 as in
ZooKeeper's releases. --key-store shows what a format costs: Apache opens the file for every connection.
"""
import argparse
import json
import os
import pathlib
import ssl
import statistics
import subprocess
import sys
import tempfile
import time

from comparison.servers import Ensemble, Failed, Ports, raise_limits
from comparison.wire import Client

ROOT = pathlib.Path(__file__).resolve().parents[1]
KEYS = ROOT / 'Tests' / 'Fixtures' / 'security'
PASSWORD = 'aviary-test'
DEBIAN_JARS = pathlib.Path('/usr/share/java')
NETTY = ('buffer', 'codec', 'common', 'handler', 'resolver', 'transport', 'transport-native-epoll',
         'transport-native-unix-common')
APACHE = 'java -Xmx{heap} %s -cp %s org.apache.zookeeper.server.quorum.QuorumPeerMain {cfg}'
# Otherwise Java keeps what it no longer needs, and idle sessions seem to weigh more than they do.
COMPACT = '-XX:+UseSerialGC -XX:MinHeapFreeRatio=5 -XX:MaxHeapFreeRatio=10'
WORKLOADS = {
    'connect and close': ('connect', '--connections', '8', '--depth', '1'),
    'get': ('get', '--connections', '16', '--depth', '32'),
}
WARM_UP_SECONDS = 2
SHORT_SECONDS = 0.2
SETTLE_SECONDS = 1.0
KEPT_MILLISECONDS = 40_000
# Java loads classes and fills caches with the first.
FIRST_SESSIONS = 50


def parse():
    ap = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    ap.add_argument('--aviary', default=str(ROOT / '.build' / 'release' / 'aviary'))
    ap.add_argument('--apache', type=pathlib.Path, default=os.environ.get('ZOOKEEPER_JARS'))
    ap.add_argument('--key-store', type=pathlib.Path, default=KEYS / 'server-ec.pem')
    ap.add_argument('--rounds', type=int, default=3)
    ap.add_argument('--seconds', type=float, default=3)
    ap.add_argument('--sessions', type=int, default=500, help='idle ones, to weigh')
    args = ap.parse_args()
    if not args.apache or not list(args.apache.glob('zookeeper-3*.jar')):
        ap.error('--apache names no directory with the jars of Apache ZooKeeper')
    return args


def class_path(directory):
    jars = sorted(directory.glob('*.jar'))
    if any(jar.name.startswith('netty-common-4.2') for jar in jars):
        jars = [jar for jar in jars if not jar.name.startswith('netty-')]
        jars += [DEBIAN_JARS / f'netty-{part}.jar' for part in NETTY]
    return ':'.join(map(str, jars))


class Server(Ensemble):
    """One server with a port for TLS besides the other."""

    def __init__(self, name, command, directory, ports, key_store):
        self.secure_port, = ports.take(1)
        super().__init__(name, command, 1, directory, [
            f'secureClientPort={self.secure_port}', 'secureClientPortAddress=127.0.0.1',
            f'ssl.keyStore.location={key_store}', f'ssl.trustStore.location={KEYS}/ca.pem',
            # Apache cannot read a PEM file without a password where one is set.
            *([] if key_store.suffix == '.pem' else [f'ssl.keyStore.password={PASSWORD}']),
            'serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory'], ports)

    @property
    def process(self):
        return self.members[0].process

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
        port = self.secure_port if with_tls else self.ports[0]
        name, *options = WORKLOADS[workload]
        tls = ['--ca', KEYS / 'ca.pem', '--cert', KEYS / 'client.pem'] if with_tls else []
        command = [program, 'bench', f'127.0.0.1:{port}', '--workload', name, *options, *tls, '--nodes', 100,
                   '--connect-timeout', 30, '--seconds', seconds, '--warm-up', 0, '--json']
        before = self.cpu_seconds()
        run = subprocess.run([str(word) for word in command], capture_output=True, text=True,
                             timeout=seconds * 5 + 60)
        if run.returncode:
            raise Failed(f'{workload} on {self.name}: {run.stderr.strip() or run.stdout.strip()}')
        return self.cpu_seconds() - before, json.loads(run.stdout)['completed']

    def settled_kib(self):
        if 'java' in self.members[0].words[0]:
            subprocess.run(['jcmd', str(self.process.pid), 'GC.run'], capture_output=True, check=True)
        time.sleep(SETTLE_SECONDS)
        return self.members[0].memory() * 1024

    def session_kib(self, count):
        """What an idle session with TLS takes."""
        tls = ssl.create_default_context(cafile=KEYS / 'ca.pem')
        tls.load_cert_chain(KEYS / 'client.pem')
        clients = [Client([self.secure_port], KEPT_MILLISECONDS, patience=10, tls=tls)
                   for _ in range(FIRST_SESSIONS + count)]
        try:
            for client in clients[:FIRST_SESSIONS]:
                client.connect()
            before = self.settled_kib()
            for client in clients[FIRST_SESSIONS:]:
                client.connect()
            return (self.settled_kib() - before) / count
        finally:
            for client in clients:
                client.drop()


def line(name, aviary, apache, unit):
    print(f'{name:28}{aviary:>10.1f} {unit}{apache:>10.1f} {unit}{aviary / apache:>8.2f}', flush=True)


def measure_cpu(args, servers):
    """Medians by workload, with TLS or without, and server."""
    found = {(workload, with_tls): {server.name: [] for server in servers}
             for workload in WORKLOADS for with_tls in (True, False)}
    for number in range(args.rounds + 1):  # round 0 warms up
        for (workload, with_tls), rows in found.items():
            for server in servers[::1 if number % 2 else -1]:
                value = server.cost(args.aviary, workload, with_tls, args.seconds if number else WARM_UP_SECONDS)
                print(f'round {number}: {workload}, {"TLS" if with_tls else "plain"}, {server.name}: {value:.1f} us',
                      file=sys.stderr, flush=True)
                if number:
                    rows[server.name].append(value)
    for (workload, with_tls), rows in found.items():
        medians = [statistics.median(rows[name]) for name in ('aviary', 'apache')]
        line(f'{workload}, {"TLS" if with_tls else "plain"}', *medians, 'us ')


def main():
    args = parse()
    raise_limits()
    ports = Ports()

    def server(name, folder, flags=''):
        command = f'{args.aviary} server {{cfg}}' if name == 'aviary' else APACHE % (flags, class_path(args.apache))
        return Server(name, command, folder, ports, args.key_store.resolve())

    print(f'{"":28}{"aviary":>10}{"apache":>14}{"ratio":>12}')
    with tempfile.TemporaryDirectory(prefix='tls-') as folder, \
            server('aviary', folder) as aviary, server('apache', folder) as apache:
        measure_cpu(args, (aviary, apache))
    weights = []
    for name in ('aviary', 'apache'):
        with tempfile.TemporaryDirectory(prefix='tls-') as folder, server(name, folder, COMPACT) as alone:
            weights.append(alone.session_kib(args.sessions))
    line('an idle session, TLS', *weights, 'KiB')


if __name__ == '__main__':
    try:
        main()
    except Failed as error:
        sys.exit(f'{error}')
