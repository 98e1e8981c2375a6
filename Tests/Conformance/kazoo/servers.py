"""The servers that kazoo's tests start and stop.

kazoo's own module `kazoo.testing.common` finds a ZooKeeper release and its Java. This one takes its
place under the same name: it starts the server of --server or AVIARY_TEST_SERVER, as the tests with real
clients do. kazoo's harness and tests call what has no underscore here; the names are kazoo's.
"""
import os
import pathlib
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / 'Live'))
import harness  # noqa: E402  (found through the line above)

SYSTEM_PROPERTY = '-Dzookeeper.'
LOGIN_CONFIG = 'java.security.auth.login.config'
SASL_PROVIDER = 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider'
# Set, if the server is to be an ensemble of one, whose members can change.
IS_MEMBER = 'KAZOO_ENSEMBLE'


class ManagedServer:
    """One server, with a directory and ports that last from a run() to the destroy() after it."""

    def __init__(self, settings, jaas):
        self.settings = settings
        self.jaas = jaas
        self.server = None
        self.secure_client_port = None
        self.running = False

    def run(self):
        if self.running:
            return
        if self.server is None:
            self.server = self.prepared()
        self.server.start()
        self.running = True

    def prepared(self):
        """A server that has its configuration and does not run yet."""
        self.secure_client_port = harness.free_port()
        settings = [*self.settings, *harness.options.tls_settings(self.secure_client_port), harness.NETTY_FACTORY]
        template = harness.with_netty(harness.server_template())
        if self.jaas:
            login = pathlib.Path(tempfile.mkdtemp(prefix='aviary-kazoo-')) / 'jaas.conf'
            login.write_text(self.jaas)
            settings += [f'authProvider.1={SASL_PROVIDER}', f'{LOGIN_CONFIG}={login}']
            # Java reads this property before ZooKeeper reads zoo.cfg.
            if harness.is_apache(template):
                template = template.replace('java ', f'java -D{LOGIN_CONFIG}={login} ', 1)
                if 'KRB5_TEST_ENV' in os.environ:
                    template = template.replace('java ', f'java -Djava.security.krb5.conf={os.environ["KRB5_CONFIG"]} ', 1)
        if not os.environ.get(IS_MEMBER):
            return harness.Server(settings, template=template)
        port, quorum, election = (harness.free_port() for _ in range(3))
        settings += ['standaloneEnabled=false', 'initLimit=10', 'syncLimit=5',
                     f'server.1=127.0.0.1:{quorum}:{election};127.0.0.1:{port}']
        server = harness.Server(settings, template=template, port=port)
        (server.data / 'myid').write_text('1')
        (server.data / 'initialize').touch()
        return server

    def stop(self):
        """Ends the process as an operator would; the data stay."""
        if self.running:
            self.running = False
            self.server.terminate()

    def destroy(self):
        """Ends the process and forgets its data."""
        self.running = False
        if self.server is not None:
            self.server.stop()
            self.server = None

    def reset(self):
        self.destroy()

    @property
    def client_port(self):
        return self.secure_client_port if harness.options.uses_tls() else self.server.port

    @property
    def address(self):
        return f'127.0.0.1:{self.client_port}'

    @property
    def secure_address(self):
        return f'127.0.0.1:{self.secure_client_port}'

    def get_logs(self, num_lines=40):
        return self.server.log_tail(num_lines).splitlines() if self.server else []


class ZookeeperCluster:
    """The servers of a test: always one, as when the list of what passes on Apache was made."""

    def __init__(self, configuration_entries=(), java_system_properties=(), jaas_config=None, **_):
        # zoo.cfg takes ZooKeeper's system properties as well, without their first word.
        settings = [*configuration_entries,
                    *(word.removeprefix(SYSTEM_PROPERTY) for word in java_system_properties
                      if word.startswith(SYSTEM_PROPERTY))]
        self.members = [ManagedServer(settings, jaas_config)]

    def __getitem__(self, index):
        return self.members[index]

    def __iter__(self):
        return iter(self.members)

    def start(self):
        for member in self.members:
            member.run()

    def stop(self):
        for member in self.members:
            member.stop()

    def terminate(self):
        for member in self.members:
            member.destroy()

    def reset(self):
        for member in self.members:
            member.reset()

    def get_logs(self):
        return [line for member in self.members for line in member.get_logs()]

    def get_ssl_client_configuration(self):
        client, ca = ((harness.options.KEYS / name).read_bytes() for name in ('client.pem', 'ca.pem'))
        return {'client_key': client, 'client_cert': client, 'ca_cert': ca}
