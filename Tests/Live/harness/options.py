"""Options that apply to every server and client of a run. They are environment variables, so peers inherit them.

--server TEMPLATE      AVIARY_TEST_SERVER: the server's command, with {cfg} for its zoo.cfg, or `apache`
--tls                  AVIARY_TEST_TLS: clients use a TLS-only port, with a certificate, as after `aviary init`
--extensions MODE      AVIARY_TEST_EXTENSIONS: Keeper's extensions are `off`, `on` (the default), or `requested`
                       by every raw client in its first request, as ClickHouse does
--loops COUNT          AVIARY_TEST_LOOPS: the client event loops of each Aviary server
"""

import contextlib
import functools
import os
import pathlib
import ssl
import sys
from unittest import mock

KEYS = pathlib.Path(__file__).resolve().parents[2] / "Fixtures/security"
EXTENSION_MODES = ("off", "on", "requested")
# What a server starts on five or more processors. The tests use it on smaller machines too.
CLIENT_LOOPS = 4
MAXIMUM_CLIENT_LOOPS = 64
LOOPS_HELP = f"the client event loops of each Aviary server ({CLIENT_LOOPS})"
STORE_PASSWORD = "aviary-test"
# What users give Java's client for TLS; everything else keeps its default.
JAVA_TLS_FLAGS = (
    "-Dzookeeper.client.secure=true",
    "-Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty",
    f"-Dzookeeper.ssl.keyStore.location={KEYS}/client.jks",
    f"-Dzookeeper.ssl.keyStore.password={STORE_PASSWORD}",
    f"-Dzookeeper.ssl.trustStore.location={KEYS}/trust.p12",
    f"-Dzookeeper.ssl.trustStore.password={STORE_PASSWORD}",
)


def uses_tls():
    return bool(os.environ.get("AVIARY_TEST_TLS"))


def extensions():
    return os.environ.get("AVIARY_TEST_EXTENSIONS", "on")


def client_loops():
    return int(os.environ.get("AVIARY_TEST_LOOPS") or CLIENT_LOOPS)


def loops_setting():
    """The line of zoo.cfg. A server whose zoo.cfg is under test gets `processors.for_client_loops` instead."""
    return f"clientEventLoops={client_loops()}"


def variables(server=None, tls=False, extensions=None, loops=None):
    """The environment for these options."""
    if extensions not in (None, *EXTENSION_MODES):
        sys.exit(f"--extensions takes one of {', '.join(EXTENSION_MODES)}")
    if loops is not None and str(loops) not in map(str, range(1, MAXIMUM_CLIENT_LOOPS + 1)):
        sys.exit(f"--loops takes 1 to {MAXIMUM_CLIENT_LOOPS}")
    chosen = {"AVIARY_TEST_SERVER": server, "AVIARY_TEST_EXTENSIONS": extensions, "AVIARY_TEST_LOOPS": loops}
    if tls:
        # Aviary's commands and RecipePeer read the last two.
        chosen |= {"AVIARY_TEST_TLS": "1", "AVIARY_CA": f"{KEYS}/ca.pem", "AVIARY_CERT": f"{KEYS}/client.pem"}
        # Otherwise kazoo parses all of the system's CAs for each connection.
        chosen["SSL_CERT_FILE"] = f"{KEYS}/ca.pem"
    return {name: str(value) for name, value in chosen.items() if value}


def take_from_command_line(names=("server", "extensions", "loops", "tls")):
    """Moves the options from `sys.argv` to the environment."""
    given = {}
    for name in names:
        word_count = 1 if name == "tls" else 2
        if f"--{name}" in sys.argv:
            at = sys.argv.index(f"--{name}")
            given[name] = sys.argv[at : at + word_count][-1]
            del sys.argv[at : at + word_count]
    os.environ.update(variables(**given))


@contextlib.contextmanager
def applied(**chosen):
    with mock.patch.dict(os.environ, variables(**chosen)):
        yield


class OverTLS:
    """Runs the tests of a class again over TLS: `class WatchesOverTLS(OverTLS, Watches)`."""

    @classmethod
    def setUpClass(cls):
        cls.enterClassContext(applied(tls=True))
        super().setUpClass()


def tls_settings(port):
    """The lines of zoo.cfg for a TLS port on loopback."""
    return (
        f"secureClientPort={port}",
        "secureClientPortAddress=127.0.0.1",
        f"ssl.keyStore.location={KEYS}/server.pem",
        f"ssl.trustStore.location={KEYS}/ca.pem",
    )


def tls_context(certificate="client.pem", version=None):
    """A client's context, which trusts the fixtures' CA and verifies the host name."""
    context = ssl.create_default_context(cafile=KEYS / "ca.pem")
    if certificate:
        context.load_cert_chain(KEYS / certificate)
    if version:
        context.minimum_version = context.maximum_version = version
    return context


@functools.cache
def shared_tls_context():
    """The default context, for clients that do not change it. Loading its key costs more than a handshake."""
    return tls_context()


def java_flags():
    return JAVA_TLS_FLAGS if uses_tls() else ()


@functools.cache
def configure_kazoo():
    """Makes TLS the default of each KazooClient that is created while the option is on, also in kazoo's own tests."""
    from kazoo.client import KazooClient
    from kazoo.handlers import utils

    initialize, connect = KazooClient.__init__, utils.create_tcp_connection
    files = {"ca": f"{KEYS}/ca.pem", "certfile": f"{KEYS}/client.pem", "keyfile": f"{KEYS}/client.pem"}

    @functools.wraps(initialize)
    def with_defaults(client, *arguments, **named):
        defaults = {"use_ssl": True, **files} if uses_tls() else {}
        initialize(client, *arguments, **(defaults | named))

    def with_host_name(module, address, hostname=None, **named):
        """kazoo 2.11 passes the port as the host name of a four letter word, which fails over TLS with any server."""
        return connect(module, address, address[0] if isinstance(hostname, int) else hostname, **named)

    KazooClient.__init__, utils.create_tcp_connection = with_defaults, with_host_name
