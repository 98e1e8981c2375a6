"""Configurations as images, operators, roles and packages write them: a server starts with each.

The keys and values are those that each of them writes; only directories, addresses and ports are the
test's own. With `--server apache` the same files start Apache's server.
"""
import pathlib
import tempfile
import unittest

import harness

LIMITS = ('initLimit=10', 'syncLimit=5')
MEMBERS = 3
SASL = 'authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider'

ALONE = {
    'the official image': (
        'tickTime=2000', 'initLimit=5', 'syncLimit=2', 'autopurge.snapRetainCount=3',
        'autopurge.purgeInterval=0', 'maxClientCnxns=60', 'standaloneEnabled=true',
        'admin.enableServer=false', 'server.1=localhost:2888:3888;{port}'),
    'the official image, started twice': (
        'tickTime=2000', 'initLimit=5', 'syncLimit=2', 'standaloneEnabled=true',
        'server.1=localhost:2888:3888;{port}', 'server.1=localhost:2888:3888;{port}'),
    "Apache's sample": ('tickTime=2000', *LIMITS),
    "Kafka's distribution": ('maxClientCnxns=0', 'admin.enableServer=false'),
    "Debian's package": ('tickTime=2000', *LIMITS, 'leaderServes=yes'),
    "Solr's example": ('tickTime=2000', *LIMITS, 'autopurge.snapRetainCount=3',
                       'autopurge.purgeInterval=1', '4lw.commands.whitelist=mntr,conf,ruok'),
    "Druid's example": ('tickTime=2000', *LIMITS, 'autopurge.snapRetainCount=5',
                        'autopurge.purgeInterval=1', 'admin.enableServer=false'),
    "HBase's quorum peer": ('tickTime=3000', *LIMITS, 'maxClientCnxns=300'),
    "NiFi's embedded server": ('tickTime=2000', *LIMITS, 'autopurge.purgeInterval=24',
                               'autopurge.snapRetainCount=30'),
    "Pulsar's distribution": (
        'tickTime=2000', *LIMITS, 'admin.enableServer=false', 'admin.serverPort=9990', 'forceSync=yes',
        'sslQuorum=false', 'portUnification=false', 'autopurge.snapRetainCount=3',
        'autopurge.purgeInterval=1'),
    'a Puppet module': ('tickTime=2000', *LIMITS, 'snapCount=10000', 'maxSessionTimeout=60000',
                        'globalOutstandingLimit=1000', 'leaderServes=yes', 'preAllocSize=65536'),
    'a role that ends lists with a blank': ('tickTime = 2000 ', 'initLimit = 10', 'syncLimit = 5',
                                            '4lw.commands.whitelist = ruok, stat, mntr, '),
    "a distribution's stack manager": ('tickTime=2000', *LIMITS, 'skipACL=yes',
                                       'autopurge.purgeInterval=1', 'autopurge.snapRetainCount=10'),
}

TOGETHER = {
    'the official image': ('tickTime=2000', 'initLimit=5', 'syncLimit=2', 'maxClientCnxns=60',
                           'standaloneEnabled=true', 'admin.enableServer=false'),
    "Bitnami's image": (
        'tickTime=2000', *LIMITS, 'maxClientCnxns=60', 'maxCnxns=0', 'preAllocSize=65536',
        'snapCount=100000', 'autopurge.purgeInterval=0', 'autopurge.snapRetainCount=3',
        'reconfigEnabled=false', 'quorumListenOnAllIPs=false', 'maxSessionTimeout=40000',
        'audit.enable=true', '4lw.commands.whitelist=srvr, mntr'),
    "Bitnami's image with SASL": ('tickTime=2000', *LIMITS, SASL, 'requireClientAuthScheme=none'),
    "Pravega's operator": (
        '4lw.commands.whitelist=cons, envi, conf, crst, srvr, stat, mntr, ruok',
        'standaloneEnabled=false', 'reconfigEnabled=true', 'skipACL=yes', 'initLimit=10', 'tickTime=2000',
        'syncLimit=2', 'globalOutstandingLimit=1000', 'preAllocSize=65536', 'snapCount=10000',
        'commitLogCount=500', 'snapSizeLimitInKb=4194304', 'maxCnxns=0', 'maxClientCnxns=60',
        'minSessionTimeout=4000', 'maxSessionTimeout=40000', 'autopurge.snapRetainCount=3',
        'autopurge.purgeInterval=1', 'quorumListenOnAllIPs=false', 'admin.serverPort=8080',
        'metricsProvider.httpPort=7000', 'metricsProvider.exportJvmInfo=true'),
    "KubeBlocks' add-on": ('tickTime=2000', 'initLimit=10', 'syncLimit=30', 'maxClientCnxns=500',
                           '4lw.commands.whitelist=srvr, mntr, ruok, conf', 'audit.enable=true'),
    "Kubernetes' tutorial": (
        'tickTime=2000', *LIMITS, 'maxClientCnxns=60', 'minSessionTimeout=4000',
        'maxSessionTimeout=40000', 'autopurge.snapRetainCount=3', 'autopurge.purgeInterval=12'),
    "Confluent's image": ('tickTime=2000', *LIMITS, 'autopurge.snapRetainCount=3',
                          'autopurge.purgeInterval=24', 'quorumListenOnAllIPs=true'),
    "ClickHouse's advice": (
        'tickTime=2000', 'initLimit=300', 'syncLimit=10', 'maxClientCnxns=2000',
        'maxSessionTimeout=60000000', 'autopurge.snapRetainCount=10', 'autopurge.purgeInterval=1',
        'preAllocSize=131072', 'snapCount=3000000', 'leaderServes=yes', '4lw.commands.whitelist=*'),
    'an Ansible role': ('tickTime=2000', 'initLimit=20', 'syncLimit=10', 'failLimit=5',
                        'leaderServes=yes', 'maxClientCnxns=100'),
    'Ambari': ('tickTime=3000', *LIMITS, 'autopurge.snapRetainCount=30', 'autopurge.purgeInterval=24',
               'admin.enableServer=false'),
    'a cloud with client ports in the list': ('tickTime=2000', *LIMITS, 'standaloneEnabled=false',
                                              'localSessionsEnabled=true'),
}


class Configurations(unittest.TestCase):

    def test_there_are_two_dozen(self):
        self.assertEqual(24, len(ALONE) + len(TOGETHER))

    def test_a_server_alone_starts_with_each(self):
        for name, lines in ALONE.items():
            with self.subTest(name):
                port = harness.free_port()
                settings = [line.replace('{port}', str(port)) for line in lines]
                server = harness.Server(settings, port=port)
                self.addCleanup(server.stop)
                server.start()
                self.assertIn('Mode: standalone', server.words('srvr'))
                server.stop()

    def test_an_ensemble_starts_with_each(self):
        for name, lines in TOGETHER.items():
            with self.subTest(name):
                self.start_together(lines)

    def start_together(self, lines):
        ports = [[harness.free_port() for _ in range(3)] for _ in range(MEMBERS)]
        list_of_members = [
            f'server.{identity}=127.0.0.1:{quorum}:{election}:participant;127.0.0.1:{client}'
            for identity, (quorum, election, client) in enumerate(ports, 1)]
        servers = []
        for identity, (_, _, client) in enumerate(ports, 1):
            folder = tempfile.TemporaryDirectory(prefix='aviary-configurations-')
            self.addCleanup(folder.cleanup)
            server = harness.Server((*lines, *list_of_members), directory=folder.name, port=client)
            (pathlib.Path(folder.name) / 'data' / 'myid').write_text(f'{identity}\n')
            self.addCleanup(server.stop)
            server.spawn()
            servers.append(server)
        for server in servers:
            harness.wait_until(lambda: server.answers() or server.process.poll() is not None,
                               harness.LONGEST_START_SECONDS, 'a member that serves')
            self.assertIsNone(server.process.poll(), server.log_tail())
        for server in servers:
            server.stop()
