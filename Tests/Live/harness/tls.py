"""A server with a TLS port, and clients with the keys of Tests/Fixtures/security."""

import socket

import harness
from harness import options, rawclient
from harness.options import tls_context as tls

KEYS = options.KEYS
LOOPBACK = '127.0.0.1'
LONGEST_RUN_SECONDS = 120
# A server looks for changed files every 10 seconds.
LONGEST_RELOAD_SECONDS = 15

JAVA = ('java', '-Xmx128m', *harness.QUICK_JVM, '-Dfile.encoding=UTF-8', '-Dlog4j2.level=OFF')
DEBIAN_JARS = f'/usr/share/java/slf4j-nop.jar:{harness.JARS.split(":")[1]}:{harness.NETTY_JARS}'


class SecureServer(harness.Server):
    """A server with a second port, for TLS, and the fixtures' keys unless `settings` name others."""

    def __init__(self, settings=(), template=None, directory=None):
        self.secure_port = harness.free_port()
        self.secure_hosts = f'{LOOPBACK}:{self.secure_port}'
        given = {line.partition('=')[0] for line in settings}
        own = (*options.tls_settings(self.secure_port), harness.NETTY_FACTORY)
        super().__init__((*settings, *(line for line in own if line.partition('=')[0] not in given)),
                         harness.with_netty(template or harness.server_template()), directory)

    def answers(self):
        """Whether both ports are open. The one for TLS costs Apache much more, and is asked last."""
        if not super().answers():
            return False
        try:
            socket.create_connection((LOOPBACK, self.secure_port), 1).close()
        except OSError:
            return False
        return True

    def open(self):
        """A connection with TLS on which nothing has been said."""
        plain = socket.create_connection((LOOPBACK, self.secure_port), 10)
        return tls().wrap_socket(plain, server_hostname=LOOPBACK)

    def connect(self, certificate='client.pem', port=None, version=None):
        """A client that shows the certificate; nil: none."""
        return rawclient.RawClient((LOOPBACK, port or self.secure_port), tls=tls(certificate, version))

    def identities(self, certificate='client.pem', port=None):
        """What it takes the owner of a certificate for."""
        client = self.connect(certificate, port)
        try:
            return client.identities()
        finally:
            client.close_session()
