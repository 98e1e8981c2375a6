"""Alert rules and dashboard of the manual, in a Prometheus that reads a live ensemble."""
import json
import re
import shutil
import subprocess
import time
import unittest

import harness
from campaigns.alerts import table
from harness import admin, certificates, manual, prometheus, rawclient
from harness.rawclient import GET_DATA, SET_DATA

RULES = harness.ROOT / 'docs' / 'alerts.yml'
DASHBOARD = harness.ROOT / 'docs' / 'grafana.json'
RECORDED = harness.FIXTURES / 'operations'
# What else there is in a query besides names of metrics.
WORDS = {'and', 'avg', 'by', 'changes', 'count', 'dir', 'floor', 'increase', 'instance', 'job', 'key', 'max',
         'max_over_time', 'min', 'group_left', 'time', 'on', 'or', 'rate', 'sum', 'timestamp', 'unless', 'up',
         'avg_over_time', 'min_over_time', 'vector'}
# Alerts that a busy machine may deserve.
SLOWNESS = 'ZooKeeperSlowDisk|ZooKeeperOverload'


def names(query):
    """The metrics that a query reads."""
    plain = re.sub(r'\{.*?\}|\[.*?\]|job:\w+:\w+', '', query)
    return set(re.findall(r'\b[a-z]\w+', plain)) - WORDS


def queries_of_rules():
    return re.findall(r'^ +expr: (.*)$', RULES.read_text(encoding='utf-8'), re.MULTILINE)


def panels():
    """The queries of each panel by its title, as for an ensemble called zookeeper."""
    board = json.loads(DASHBOARD.read_text(encoding='utf-8'))
    return {panel['title']: [target['expr'].replace('$job', 'zookeeper').replace('$__rate_interval', '1m')
                             for target in panel['targets']] for panel in board['panels']}


@unittest.skipIf(harness.is_apache(), "Debian's Apache has no metrics for Prometheus")
@unittest.skipUnless(shutil.which('promtool') and shutil.which('prometheus'),
                     'prometheus is not installed (Debian package prometheus)')
class Prometheus(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.ensemble, admins = admin.ensemble(3)
        for member in cls.ensemble.members:
            with open(member.configuration, 'a', encoding='utf-8') as file:
                file.write('tenant.app.path=/app\n')
        cls.addClassCleanup(cls.ensemble.stop)
        cls.ensemble.start()
        cls.admins = list(admins.values())
        targets = [f'127.0.0.1:{server.port}' for server in cls.admins]
        cls.prometheus = prometheus.Prometheus(cls.ensemble.directory, targets, RULES.read_text(encoding='utf-8'))
        cls.addClassCleanup(cls.prometheus.stop)

    def promtool(self, *arguments):
        run = subprocess.run(['promtool', *map(str, arguments)], capture_output=True, text=True,
                             check=False)
        self.assertEqual(0, run.returncode, run.stdout + run.stderr)

    def test_every_alert_has_a_fault_in_the_campaign_or_a_reason(self):
        rules = {rule.split()[0]: rule for file in (harness.ROOT / 'Packaging/helm').rglob('*.y*ml')
                 for rule in file.read_text().split('- alert:')[1:]}
        self.assertEqual(set(rules), {alert for row in table.ROWS for alert in row.alerts} | set(table.WITHOUT_ROW))
        for row in table.ROWS:
            for alert in row.alerts[:1]:
                self.assertIn(f'docs/{row.runbook}\n', rules[alert])

    def test_rules_are_valid_and_fire_when_they_should(self):
        self.promtool('check', 'rules', RULES)
        self.promtool('test', 'rules', RECORDED / 'alerts-test.yml')

    def test_findings_of_rules_are_those_of_the_doctor(self):
        listed = subprocess.run([*harness.command_line(harness.server_template(), '')[:1], 'doctor', '--list'],
                                capture_output=True, text=True, timeout=30, check=True).stdout.split()
        found = re.findall(r'^ +finding: (\S+)$', RULES.read_text(encoding='utf-8'), re.MULTILINE)
        self.assertGreater(len(found), 10)
        self.assertEqual(set(), set(found) - set(listed))

    def test_every_metric_asked_for_is_served(self):
        # Only a server that speaks TLS to clients says when its certificate ends.
        port, keys = harness.free_port(), certificates.Folder()
        self.addCleanup(shutil.rmtree, keys.path)
        keys.issue('ca', ext=certificates.CA)
        keys.issue('server', 'ca', certificates.HOST)
        # Likewise for a client's certificate, which counts only near its end.
        keys.issue('client', 'ca', valid=(-89 * certificates.DAY, certificates.DAY))
        secure, own = admin.standalone(f'secureClientPort={port}', 'secureClientPortAddress=127.0.0.1', *keys.stores(),
                                       'audit.enable=true')
        self.addCleanup(secure.stop)
        secure.start()
        self.addCleanup(rawclient.RawClient(('127.0.0.1', port), tls=keys.context('client')).abandon)
        served = {name for server in (own, *self.admins) for name in server.metrics().samples}
        recorded = set(admin.Metrics((RECORDED / 'leader/metrics.txt').read_text(encoding='utf-8')).samples)
        queries = [*queries_of_rules(), *(query for panel in panels().values() for query in panel)]
        self.assertGreater(len(queries), 20)
        for query in queries:
            with self.subTest(query):
                self.assertEqual(set(), names(query) - served)
                self.assertEqual(set(), {name for name in names(query) if not name.startswith('aviary_')} - recorded)
        self.assert_manual_names_are_served(served)

    def assert_manual_names_are_served(self, served):
        text = manual.section('monitor.md', 'Alerts')
        own = re.findall(r'`(\w+)`', re.search(r'(?s)^- (`.*?)begin with `aviary_`', text, re.MULTILINE)[1])
        keys = re.findall(r'`zk_(\w+)`', text[text.index('| key |'):])
        self.assertGreater(len(keys), 4)
        expected = {f'aviary_{key}' if key in own else key.removeprefix('p99_') for key in keys + own}
        self.assertEqual(set(), {*expected, 'fsynctime_sum', 'fsynctime_count'} - served)

    def test_every_panel_has_data_and_no_rule_fires(self):
        clients = [member.client() for member in self.ensemble.members]
        clients[0].create('/node')

        def without_data():
            for client in clients:
                client.call(SET_DATA, rawclient.set_record('/node', b'data'))
                client.call(GET_DATA, rawclient.watch_record('/node', watch=True))
            return [query for panel in panels().values() for query in panel if not self.prometheus.query(query)]
        end = time.monotonic() + 30
        while missing := without_data():
            self.assertLess(time.monotonic(), end, f'without data: {missing}')
            time.sleep(0.5)
        self.assertEqual([], self.prometheus.query(f'ALERTS{{alertname!~"{SLOWNESS}"}}'))
