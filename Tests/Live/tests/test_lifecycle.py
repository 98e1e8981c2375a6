"""An ensemble of `aviary init` on separate hosts goes through every change of certificates, by the commands that the
tools print, while a client writes and keeps its session."""
import re
import shlex
import shutil
import socket
import ssl
import subprocess
import threading

import harness
from harness import deployment, process_faults, rawclient
from harness.deployment import wait
from harness.marks import needs_kazoo

if harness.optional('kazoo'):
    from kazoo.client import KazooClient
    from kazoo.exceptions import ConnectionLoss

NOBODY = 65534
RELOADED = 'reloaded the certificates'


class Writer(threading.Thread):
    """Keeps one session with an ephemeral node, and creates nodes."""

    def __init__(self, hosts, folder):
        super().__init__(daemon=True)
        key = str(folder / 'app.pem')
        self.client = KazooClient(','.join(f'{host.ip}:2281' for host in hosts), timeout=30, use_ssl=True,
                                  ca=str(folder / 'ca.pem'), certfile=key, keyfile=key)
        self.client.start(deployment.WAIT_SECONDS)
        self.client.create('/app/alive', ephemeral=True, makepath=True)
        self.session = self.client.client_id[0]
        self.acknowledged = []
        self.ending = threading.Event()

    def run(self):
        while not self.ending.wait(0.05):
            try:
                self.acknowledged.append(self.client.create('/app/n', sequence=True).removeprefix('/app/'))
            except ConnectionLoss:
                continue

    def stop(self):
        self.ending.set()
        self.client.stop()


@needs_kazoo
class Lifecycle(deployment.DeploymentCase):

    def setUp(self):
        super().setUp()
        self.folder.chmod(0o755)
        self.machine = self.folder / 'machine'
        self.machine.mkdir()
        self.orders = self.folder / 'orders'
        # A clone may be in a directory that only its owner can enter.
        self.program = self.folder / 'aviary'
        self.program.touch()
        self.deployed = self.folder / 'deployed'
        self.protection = f'mount --bind --read-only {self.machine}/etc {self.machine}/etc'

    def tool(self, *words):
        run = subprocess.run([harness.BIN / 'aviary', *map(str, words)], cwd=self.folder, text=True,
                             capture_output=True, timeout=deployment.WAIT_SECONDS)
        self.assertEqual(0, run.returncode, run.stdout + run.stderr)
        return run.stdout

    def on(self, host, path):
        """Where the test sees a path of a host; `orders` is a folder in the home directory."""
        return path.replace(str(self.machine), str(host.directory)) if path.startswith('/') else host.directory / 'etc'

    def follow(self, printed):
        """Copies the files that a command lists, and prepares the servers that it says to start."""
        hosts = {}
        for sources, ip, target in re.findall(r'(?m)^  scp -pr? (.*) ([\d.]+):(.*)$', printed):
            hosts[ip] = host = next(host for host in self.hosts if host.ip == ip)
            subprocess.run(['cp', '-r', *shlex.split(sources), self.on(host, target)], cwd=self.folder, check=True)
        for host in hosts.values():
            for line in re.findall(r'(?m)^  ((?:mkdir|install) .*)$', printed):
                subprocess.run(shlex.split(line.replace(str(self.machine), str(host.directory))), check=True)
        for name in re.findall(r'(?m)^  orders/clients/(\S+\.pem)$', printed):
            shutil.copy(self.orders / 'clients' / name, self.deployed / name)
        return printed

    def launch(self, *hosts):
        """As the packaged unit: no root, and a read-only configuration. Each host has its own files at one path."""
        for host in hosts:
            subprocess.run(['chown', '-R', f'{NOBODY}:{NOBODY}', host.directory], check=True)
            script = (f'mount --bind {harness.BIN}/aviary {self.program}; '
                      f'mount --bind {host.directory} {self.machine}; {self.protection}; cd {self.folder}; '
                      f'exec setpriv --reuid {NOBODY} --regid {NOBODY} --clear-groups {self.program} server '
                      f'{self.machine}/etc/zoo.cfg')
            host.template = f'nsenter --net --target {host.keeper.pid} unshare --mount sh -ec {shlex.quote(script)}'
            host.environment = {}
            host.spawn()
        wait(lambda: all(self.mode(host) for host in hosts), 'that the members serve')

    def context(self, certificate):
        context = ssl.create_default_context(cafile=self.deployed / 'admin/ca.pem')
        context.load_cert_chain(certificate)
        return context

    def connect(self, host, certificate):
        return rawclient.RawClient((host.ip, 2281), timeout_milliseconds=40000, tls=self.context(certificate))

    def mode(self, host):
        context = self.context(self.deployed / 'admin/admin.pem')
        try:
            with context.wrap_socket(socket.create_connection((host.ip, 2281), 5), server_hostname=host.ip) as link:
                link.sendall(b'srvr')
                found = re.search(r'Mode: (\w+)', link.makefile().read())
        except OSError:
            return None
        return found and found[1]

    def reloading(self, count, *commands):
        """Runs commands of `aviary certificates`, and waits until each server has reloaded `count` sets of files."""
        before = {host: host.log_text().count(RELOADED) for host in self.hosts}
        for command in commands:
            self.follow(self.tool('certificates', *command.split()))
        wait(lambda: all(host.log_text().count(RELOADED) >= before[host] + count for host in self.hosts), 'a reload')

    def restart_in_turn(self, hosts):
        for host in sorted(hosts, key=lambda host: self.mode(host) == 'leader'):
            host.terminate()
            self.launch(host)
            wait(lambda: all(map(self.mode, hosts)), 'that all members serve')

    def write(self):
        writer = Writer(self.hosts, self.deployed / 'app')
        self.addCleanup(writer.stop)
        writer.start()
        return writer

    def assert_nothing_lost(self, writer):
        """At every member, on a new connection."""
        count = len(writer.acknowledged)
        wait(lambda: len(writer.acknowledged) > count, 'another write')
        self.assertEqual(writer.session, writer.client.client_id[0])
        acknowledged = {'alive', *writer.acknowledged}
        for host in self.hosts:
            client = self.connect(host, self.deployed / 'app/app.pem')
            client.call(deployment.SYNC, rawclient.text('/app'))
            body = client.call(rawclient.GET_CHILDREN2, rawclient.watch_record('/app')).body
            self.assertEqual(set(), acknowledged - {body.text() for _ in range(body.unpack('>i'))})
            client.close_session()

    def assert_refused(self, certificate):
        for host in self.hosts:
            self.assertRaises(OSError, self.connect, host, certificate)

    def add_server(self):
        host = deployment.Host(4, self.folder, process_faults.build(self.folder))
        self.addCleanup(host.stop)
        self.hosts.append(host)
        return host, self.follow(self.tool('init', 'orders', '--servers', host.ip))

    def run_printed(self, command, printed):
        self.tool(*shlex.split(re.search(rf'(?m)^  aviary ({command} .*)$', printed)[1]))

    def test_servers_and_certificates_change_under_a_client_that_writes(self):
        self.follow(self.tool(
            'init', 'orders', '--servers', ','.join(host.ip for host in self.hosts), '--clients', 'app,jobs',
            '--closed-root',
            '--at', self.machine / 'etc', '--data-dir', self.machine / 'lib', '--log-dir', self.machine / 'log'))
        shutil.copytree(self.orders / 'clients', self.deployed)
        self.launch(*self.hosts)
        wait(lambda: any('closed the root' in host.log_text() for host in self.hosts), 'the closed root')
        writer = self.write()
        self.assertEqual('CN=app,O=orders', writer.client.get_acls('/app')[0][0].id.id)
        self.assertTrue(list((self.hosts[0].directory / 'log/version-2').glob('log.*')))

        fourth, printed = self.add_server()
        self.launch(fourth)
        self.run_printed('ensemble add', printed)
        self.assertIn(b'server.4=198.51.100.14:2888:3888:participant', writer.client.get('/zookeeper/config')[0])
        self.run_printed('shell', self.tool('init', 'orders', '--clients', 'late'))
        late = self.connect(fourth, self.orders / 'clients/late/late.pem')
        late.call(deployment.SYNC, rawclient.text('/'))
        self.assertEqual(rawclient.OK, late.create('/late/a').error)
        self.assert_nothing_lost(writer)

        self.renew_and_revoke(writer)
        old = shutil.copy(self.deployed / 'app/app.pem', self.folder / 'old-app.pem')
        (self.deployed / 'late').mkdir()
        for step in ('add', 'reissue', 'retire'):
            self.reloading(2, f'rotate-ca orders {step}')
            self.assert_nothing_lost(writer)
        self.assert_refused(old)
        self.restart_in_turn(self.hosts)
        self.assert_nothing_lost(writer)

    def renew_and_revoke(self, writer):
        leaked = self.deployed / 'jobs/jobs.pem'
        self.tool('ensemble', 'remove', '3', '--server', f'{self.hosts[0].ip}:2281', '--ca', 'deployed/admin/ca.pem',
                  '--cert', 'deployed/admin/admin.pem')
        removed = self.hosts[2]
        wait(lambda: self.mode(removed), 'that the removed member follows')
        self.hosts = [host for host in self.hosts if host is not removed]
        thieves = [self.connect(host, leaked) for host in self.hosts]
        innocent = self.connect(self.hosts[0], self.deployed / 'app/app.pem')
        self.follow(self.tool('certificates', 'renew', 'orders', 'app', self.hosts[1].ip))
        self.reloading(2, f'revoke orders jobs {removed.ip}')
        for thief in thieves:
            self.assertEqual(b'', thief.socket.recv(1))
        self.assertEqual(rawclient.OK, innocent.create('/app/innocent').error)
        self.assert_refused(leaked)
        wait(lambda: not self.mode(removed), 'that the revoked member loses its leader')
        removed.terminate()
        self.assert_nothing_lost(writer)

    def test_a_directory_of_a_release_is_told_what_it_lacks(self):
        shutil.copytree(harness.FIXTURES / 'releases/a2b7526/init/orders', self.orders)
        # It keeps its data beside the zoo.cfg.
        self.protection = 'true'
        # Its certificates will expire one day.
        self.tool('certificates', 'renew', 'orders', '--all')
        for step in ('add', 'reissue', 'retire'):
            self.tool('certificates', 'rotate-ca', 'orders', step)
        self.tool('init', 'orders', '--clients', 'jobs')
        shutil.copytree(self.orders / 'clients', self.deployed)
        for host in self.hosts:
            shutil.copytree(self.orders / host.ip, host.directory / 'etc')
        self.launch(*self.hosts)
        writer = self.write()
        members = list(self.hosts)
        printed = self.follow(self.tool('certificates', 'revoke', 'orders', 'jobs'))
        fourth, joining = self.add_server()
        lines = re.findall(r'(?m)^  ([\w.]+=\S+)$', printed + joining)
        self.assertEqual(['ssl.crlFile=clients-crl.pem', 'reconfigEnabled=true', 'standaloneEnabled=false'], lines)
        for host in members:
            with open(host.directory / 'etc/zoo.cfg', 'a', encoding='utf-8') as file:
                file.write('\n'.join(lines) + '\n')
        self.restart_in_turn(members)
        self.launch(fourth)
        self.run_printed('ensemble add', joining)
        self.assert_refused(self.deployed / 'jobs/jobs.pem')
        self.assert_nothing_lost(writer)


if __name__ == '__main__':
    harness.main()
