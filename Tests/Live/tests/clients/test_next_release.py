"""Settings that ZooKeeper 3.10 adds: secure ports in member lines, and HTTPS for metrics."""
import ssl
import unittest

import harness
from harness import admin, rawclient, tls
from harness.ensembles import AVIARY
from harness.marks import only_aviary
from harness.reconfig import Changing
from harness.tools import ToolCase

STORES = (f'ssl.keyStore.location={tls.KEYS}/server.pem', f'ssl.trustStore.location={tls.KEYS}/ca.pem')
WITH_TLS = ('--ca', tls.KEYS / 'ca.pem', '--cert', tls.KEYS / 'client.pem')
SET_ACL = 7
LOGIN = ('--auth', f'digest:{harness.SUPER_USER}')


def serves_tls(port):
    try:
        rawclient.RawClient((tls.LOOPBACK, port), tls=tls.tls()).close_session()
    except (OSError, rawclient.Refused):
        return False
    return True


@only_aviary
class SecurePortsInLines(ToolCase):

    def start(self, is_listed):
        """Three members whose TLS ports follow no pattern."""
        ensemble = Changing([AVIARY] * 3)
        self.addCleanup(ensemble.stop)
        ports = {number: harness.free_port() for number in ensemble.lines}
        for member in ensemble.members:
            text = member.configuration.read_text() + '\n'.join(STORES) + '\n'
            if is_listed:
                for number, line in ensemble.lines.items():
                    text = text.replace(line, f'{line};127.0.0.1:{ports[number]}')
            else:
                text += f'secureClientPort={ports[member.identity]}\n'
            member.configuration.write_text(text)
        return ensemble.start(), ports

    def test_secure_ports_in_server_lines_are_opened_and_found_by_tools(self):
        ensemble, ports = self.start(is_listed=True)
        entry = f'127.0.0.1:{ports[1]}'
        members = self.value('ensemble', 'status', '--server', entry, *WITH_TLS)['members']
        self.assertEqual([(f'127.0.0.1:{port}', 'in-sync', True) for port in ports.values()],
                         [(each['secureClientAddress'], each['state'], each['voter']) for each in members])
        report = self.run_tool('doctor', entry, '--seconds', '0', '--only', 'unreachable', *WITH_TLS).stdout
        self.assertIn(f'leader 127.0.0.1:{ports[ensemble.leader().identity]}', report)
        plain = self.ends(0, 'shell', '-q', '--server', ensemble[1].hosts, 'config', '-c').split()[0]
        self.assertEqual(ensemble.hosts, plain)

        self.ends(0, 'ensemble', 'demote', 3, '--server', ensemble[1].hosts, *LOGIN)
        self.assertIn(f':observer;{ensemble[3].hosts};127.0.0.1:{ports[3]}', ensemble[1].words('conf'))

    def test_a_static_port_stays_out_of_the_list_until_a_reconfiguration_names_one(self):
        ensemble, ports = self.start(is_listed=False)
        first, original = ensemble[1], ensemble[1].configuration.read_text()
        self.ends(0, 'ensemble', 'demote', 3, '--server', first.hosts, *LOGIN)
        lines = [line for line in first.words('conf').splitlines() if line.startswith('server.')]
        self.assertEqual([1, 1, 1], [line.count(';') for line in lines])

        moved = harness.free_port()
        self.ends(0, 'shell', '--server', first.hosts, *LOGIN, 'reconfig', '-add',
                  f'server.{ensemble.line(1)};127.0.0.1:{moved}')
        harness.wait_until(lambda: serves_tls(moved) and not serves_tls(ports[1]), what='that the port has moved')
        harness.wait_until(lambda: 'secureClientPort' not in first.configuration.read_text(), what='a new zoo.cfg')
        # From the dynamic file, and then from the data alone, as where zoo.cfg is generated at each start.
        for text in (first.configuration.read_text(), original.replace(f'secureClientPort={ports[1]}\n', '')):
            first.kill()
            first.configuration.write_text(text)
            first.spawn()
            harness.wait_until(lambda: serves_tls(moved), 60, 'that the port is open after a restart')


@only_aviary
class MetricsWithTLS(unittest.TestCase):

    def configure(self, port, *settings):
        server = harness.Server([
            'metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider',
            'metricsProvider.httpHost=127.0.0.1', f'metricsProvider.httpsPort={port}',
            *(f'metricsProvider.{line}' for line in STORES), *settings])
        self.addCleanup(server.stop)
        return server

    def start(self, port, *settings):
        return self.configure(port, *settings).start()

    def scrape(self, port, context):
        status, _, body = admin.Admin(port, context).ask('/metrics')
        self.assertEqual(200, status)
        self.assertIn('znode_count', body)
        return body

    def test_by_default_only_scrapers_with_a_trusted_certificate_get_in(self):
        port = harness.free_port()
        server = self.start(port)
        self.scrape(port, tls.tls())
        for context in (None, tls.tls(None), tls.tls('client-otherca.pem')):
            with self.assertRaises((ssl.SSLError, ConnectionError)):
                self.scrape(port, context)
        harness.wait_until(lambda: 'metrics are at' in server.log_text())
        self.assertEqual([f'127.0.0.1:{port}, by HTTPS'],
                         [line.split('metrics are at ')[1] for line in server.log_text().splitlines()
                          if 'metrics are at ' in line])

    def test_http_may_share_the_port_or_have_its_own(self):
        secure, other = harness.free_port(), harness.free_port()
        for plain in (secure, other):
            server = self.start(secure, f'metricsProvider.httpPort={plain}',
                                'metricsProvider.ssl.need.client.auth=false')
            self.scrape(secure, tls.tls(None))
            self.scrape(plain, None)
            server.kill()

    def test_a_scraper_certificate_grants_no_superuser_rights(self):
        port = harness.free_port()
        probe = tls.SecureServer().start()
        self.addCleanup(probe.stop)
        name = next(each.removeprefix('x509:') for each in probe.identities() if each.startswith('x509:'))
        server = self.start(port, f'X509AuthenticationProvider.superUser={name}')
        client = server.client()
        self.addCleanup(client.abandon)
        closed = [(31, 'digest', 'some:body')]
        client.create('/orders', acl=closed)
        self.assertIn('key="orders"', self.scrape(port, tls.tls()))
        client.call(SET_ACL, rawclient.text('/') + rawclient.acl_list(closed) + bytes(4))
        self.assertNotIn('key="orders"', self.scrape(port, tls.tls()))

    def test_a_missing_key_store_stops_the_start(self):
        server = self.configure(harness.free_port(), 'metricsProvider.ssl.keyStore.location=absent.pem')
        server.spawn()
        self.assertEqual(2, server.process.wait(60))
        self.assertIn('absent.pem', server.log_text())
