"""Makes kazoo's own harness start the server of --server or AVIARY_TEST_SERVER, on free ports.

kazoo writes the configuration of its three members. Only --tls and --extensions add to it.
"""
import os
import pathlib
import subprocess
import sys
import types

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / 'Live'))
import harness  # noqa: E402  (found through the line above)


def launch(args):
    """Takes the place of kazoo's command line for Java, and keeps its properties."""
    configuration = pathlib.Path(args[-1])
    properties = [word for word in args if word.startswith('-D')]
    with configuration.open('a') as file:
        if harness.options.uses_tls():
            stores = [line for line in harness.options.tls_settings(0) if line.startswith('ssl.')]
            print(*stores, 'ssl.keyStore.password=', 'ssl.trustStore.password=', sep='\n', file=file)
        if harness.options.extensions() == 'off':
            print('keeperExtensions=false', file=file)
    words = harness.command_line(harness.with_netty(harness.server_template()), configuration)
    if harness.is_apache():
        words[1:1], environment = properties, {}
    else:
        environment = {'SERVER_JVMFLAGS': ' '.join(properties), **harness.processors.for_client_loops()}
    with open(configuration.with_name('zookeeper.log'), 'ab') as log:
        return subprocess.Popen(words, env=os.environ | environment, stdout=log, stderr=log)


def install():
    from kazoo.testing import common

    server_info = common.ServerInfo
    common.ServerInfo = lambda number, *rest: server_info(number, *(harness.free_port() for _ in rest[:-1]), rest[-1])
    common.subprocess = types.SimpleNamespace(Popen=launch)
    common.ManagedZooKeeper.classpath = ''
    if harness.options.uses_tls():
        client, ca = ((harness.options.KEYS / name).read_bytes() for name in ('client.pem', 'ca.pem'))
        common.ManagedZooKeeper.client_port = common.ManagedZooKeeper.secure_client_port
        common.ZookeeperCluster.get_ssl_client_configuration = lambda _: {
            'client_key': client, 'client_cert': client, 'ca_cert': ca}
