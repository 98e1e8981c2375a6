"""A base class for tests of what `aviary init` generates."""

import re
import subprocess

import harness
from harness import rawclient
from harness.tools import ToolCase

if harness.optional('kazoo'):
    from kazoo.client import KazooClient

PORTS = re.compile(r'\b(?:218|228|28[89]|38[89]|808)\d\b')
NETTY = 'org.apache.zookeeper.ClientCnxnSocketNetty'


class InitCase(ToolCase):

    def init(self, *words, name='orders'):
        """Makes an ensemble on free ports, and returns its directory."""
        self.ends(0, 'init', name, *words)
        folder = self.folder / name
        ports = {}
        for file in [*folder.rglob('zoo.cfg'), *folder.rglob('servers.txt')]:
            text = PORTS.sub(lambda match: str(ports.setdefault(match[0], harness.free_port())), file.read_text())
            file.write_text(text)
        return folder

    def serve(self, configuration, template=None, folder=None):
        """Starts a server as a user would, by default from another directory than its own."""
        log = self.folder / f'{configuration.parent.name}.log'
        server = harness.launch(template or harness.DEFAULT, configuration, log, folder or self.folder)
        self.addCleanup(server.wait, 30)
        self.addCleanup(server.kill)
        return server

    def setting(self, configuration, key):
        # A member moves its client port to the dynamic file, and keeps the original beside it.
        text = ''.join(file.read_text() for file in (configuration, configuration.with_suffix('.cfg.bak'))
                       if file.exists())
        return re.search(rf'^{re.escape(key)}=(.*)$', text, re.MULTILINE)[1]

    def plain_port(self, configuration):
        return int(self.setting(configuration, 'clientPort'))

    def says(self, configuration, word):
        return rawclient.try_ask(('127.0.0.1', self.plain_port(configuration)), word)

    def wait_until_serving(self, *configurations, seconds=60):
        for configuration in configurations:
            harness.wait_until(lambda each=configuration: 'Mode: ' in self.says(each, 'srvr'), seconds,
                               f'{configuration} serves')

    def kazoo(self, folder, client, hosts=None, **options):
        own = folder / 'clients' / client
        certificate = str(own / f'{client}.pem')
        connection = KazooClient(
            hosts or (folder / 'clients' / 'servers.txt').read_text().strip(), timeout=20, use_ssl=True,
            ca=str(own / 'ca.pem'), certfile=certificate, keyfile=certificate, **options)
        self.addCleanup(connection.stop)
        connection.start(30)
        return connection

    def issue(self, target, subject, *extensions, days='30', issuer='clients'):
        """A certificate as an administrator makes it with openssl."""
        authority = self.folder / 'orders' / 'authority'
        request, extra = self.folder / 'own.csr', self.folder / 'own.ext'
        extra.write_text('\n'.join(extensions) + '\n')
        self.openssl('req', '-new', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-subj', subject,
                     '-keyout', self.folder / 'own.key', '-out', request)
        self.openssl('x509', '-req', '-in', request, '-CA', authority / f'{issuer}-ca.pem', '-CAkey',
                     authority / f'{issuer}-ca-key.pem', '-CAcreateserial', '-days', days, '-extfile', extra, '-out',
                     self.folder / 'own.crt')
        target.write_text((self.folder / 'own.crt').read_text() + (self.folder / 'own.key').read_text())

    def openssl(self, *words):
        run = subprocess.run(['openssl', *map(str, words)], text=True, capture_output=True, timeout=60)
        self.assertEqual(0, run.returncode, run.stderr)

    def findings(self, *words, code):
        report = self.value('certificates', 'check', *words, code=code)
        self.assertEqual(code == 0, report['ok'])
        return [finding for section in report['sections'] for finding in section['findings']]

    def assert_found(self, pattern, *words, weight='wrong', code=1):
        found = self.findings(*words, code=code)
        texts = [finding['text'] for finding in found if finding['weight'] == weight]
        self.assertTrue(any(re.search(pattern, text) for text in texts), f'no {pattern} in {found}')
