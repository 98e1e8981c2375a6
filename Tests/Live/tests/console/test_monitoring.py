"""Monitoring by HTTP: what is made for Apache ZooKeeper finds the same names, types and answers here.

Compared with recordings of Apache ZooKeeper 3.9.5 in Tests/Fixtures/operations.
"""
import csv
import json
import re
import shutil
import subprocess
import unittest

import harness
from harness import admin, ensembles, operations, rawclient
from harness.rawclient import ANYONE, EPHEMERAL, GET_DATA

RECORDED = harness.FIXTURES / 'operations'
PROMTOOL = shutil.which('promtool')
LETTERS = {'standalone': 's', 'leader': 'l', 'follower': 'f', 'observer': 'o'}
# promtool asks for names that Apache's families do not have, and these must have Apache's.
NAMING = ('should have "_total" suffix', 'should not have "_count" suffix', 'should not contain abbreviated units')
KEYED_ON = {
    'standalone': ('read_per_namespace', 'write_per_namespace', 'quota_count_limit_per_namespace'),
    'leader': ('ack_latency', 'learner_handler_qp_size', 'learner_handler_qp_time_ms'),
}
QUOTA = b'count=100,bytes=-1'
SET_ACL = 7

NOT_THIS_TREE = 'It is about the nodes that there were while it was recorded.'
NO_JAVA = 'There is no Java in Aviary, and its settings are those of zoo.cfg.'
# Where answers differ from the recordings on purpose: a pattern of `command key: how`, and the reason.
DIFFERENCES = (
    (r'monitor ((log|\w+_dir)_writable|disk_(free|size)_bytes|sequence_numbers_used_percent): added', "They are Aviary's own."),
    (r'monitor (memory_\w+|\w*election_\w+_total|leader_(id|losses|round_trip_seconds)|possible_data_loss): added',
     "They are Aviary's own."),
    (r'monitor (slow_requests_total|standard_response_max_bytes): added',
     "They are Aviary's own, for aviary doctor."),
    (r'monitor (root_(open|locked)|large_(responses|proposals)_total): added', "They are Aviary's own, for aviary doctor."),
    (r'monitor (keeper_extensions|backup_\w+|snapshot_failed|jute_maxbuffer_bytes): added', "They are Aviary's own."),
    (r'monitor (followers|fsync_threshold_exceed_count): added', 'Collectors ask for them; Apache had them once.'),
    (r'monitor \w+_per_namespace: (added|missing)', NOT_THIS_TREE),
    (r'monitor \w*\d+_(ack_latency|learner_handler_qp_\w+): (added|missing)', NOT_THIS_TREE),
    (r'monitor (op_count_\w+|ttl_node_\w+_count): added', 'Apache has them since 3.10.'),
    (r'environment jvm\.memory\.\w+: added', 'Apache 3.10 has renamed `os.memory`, and Aviary has both names.'),
    (r'environment java\..*: missing', NO_JAVA),
    (r'system_properties .*: (added|missing)', NO_JAVA),
)

# Recorded requests, some by the scheme they log in with, that are answered otherwise on purpose: the status, and the
# reason.
STRANGERS = 'Only administrators copy or replace the tree.'
OTHER_ANSWERS = {
    ('POST', '/commands/ruok'): (405, 'Apache fails with a null pointer.'),
    ('GET', '/'): (200, 'The console is there.'),
    ('GET', '/commands/monitor'): (200, 'Apache fails with a null pointer while there is no quorum.'),
    ('GET', '/commands/zabstate'): (200, 'A member without a quorum says who it is, and that it looks for a leader.'),
    ('GET', '/commands/snapshot', 'digest'): (403, STRANGERS),
    ('GET', '/commands/snapshot?streaming=false', 'digest'): (403, STRANGERS),
    ('POST', '/commands/restore', 'digest'): (403, STRANGERS),
}


def families(role):
    """Apache's families on a role: their rows by name, without those of the Java machine."""
    with open(RECORDED / 'families.tsv', encoding='utf-8') as file:
        rows = [row for row in csv.DictReader(file, delimiter='\t') if LETTERS[role] in row['on']]
    return {row['family']: row for row in rows
            if not row['family'].startswith('jvm_') or row['family'] == 'jvm_pause_time_ms'}


def use(server):
    """Writes, reads and a session that lasts, so that everything has something to say."""
    client = server.client()
    for path, data in (('/app', b'data'), ('/zookeeper/quota/app', b''),
                       ('/zookeeper/quota/app/zookeeper_limits', QUOTA),
                       ('/zookeeper/quota/app/zookeeper_stats', b'count=1,bytes=4')):
        client.create(path, data)
    client.create('/app/e', b'', EPHEMERAL)
    client.call(GET_DATA, rawclient.watch_record('/app', watch=True))
    return client


def requests():
    """The recorded requests and answers: the state, the method, the path, headers, the status and the body."""
    state = ''
    for part in (RECORDED / 'http.txt').read_text(encoding='utf-8').split('\n\n'):
        lines = part.strip('\n').splitlines()
        if lines and lines[0].startswith('# '):
            state = 'no quorum' if 'no quorum' in lines[0] else 'standalone'
        asked = [line[2:] for line in lines if line.startswith('> ')]
        answered = [line[2:] for line in lines if line.startswith('< ')]
        if asked:
            method, path = asked[0].split()
            headers = dict(line.split(': ', 1) for line in asked[1:])
            body = '\n'.join(line for line in lines if not line.startswith(('> ', '< ')))
            yield state, method, path, headers, int(answered[0].split()[0]), body


@unittest.skipIf(harness.is_apache(), 'the recordings are of another release of Apache')
class Monitoring(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        server, own = admin.standalone()
        cls.addClassCleanup(server.stop)
        server.start()
        members, admins = admin.ensemble(4, observers=(4,))
        cls.addClassCleanup(members.stop)
        members.start()
        roles = {member.mode(): member for member in members.members}
        cls.servers = {'standalone': server, **roles}
        cls.admins = {'standalone': own, **{role: admins[roles[role].identity] for role in roles}}
        cls.clients = [use(server), use(roles['leader'])]
        members.wait_until_in_step()
        cls.pages = {role: server.metrics() for role, server in cls.admins.items()}

    @unittest.skipUnless(PROMTOOL, 'promtool is not installed (Debian package prometheus)')
    def test_prometheus_reads_every_page(self):
        for role, page in self.pages.items():
            with self.subTest(role):
                run = subprocess.run([PROMTOOL, 'check', 'metrics'], input=page.text,
                                     capture_output=True, text=True, timeout=30, check=False)
                known = families(role)
                complaints = [line for line in (run.stdout + run.stderr).splitlines()
                              if not (line.split()[0] in known and line.endswith(NAMING))]
                self.assertEqual([], complaints)
                self.assertIn(run.returncode, (0, 3))

    def test_every_family_of_apache_is_served_with_its_type(self):
        for role, page in self.pages.items():
            with self.subTest(role):
                faults = [f'{name}: {page.types.get(name)}, not {row["type"]}'
                          for name, row in families(role).items() if page.types.get(name) != row['type']]
                self.assertEqual([], faults)

    def test_every_family_has_the_samples_that_dashboards_ask_for(self):
        for role, page in self.pages.items():
            with self.subTest(role):
                faults = []
                for name, row in families(role).items():
                    if row['labels'] and name not in KEYED_ON.get(role, ()):
                        continue
                    is_summary = row['type'] == 'summary'
                    names = (f'{name}_sum', f'{name}_count') if is_summary else (name,)
                    faults += [f'{sample} is missing' for sample in names if sample not in page.samples]
                    quantiles = re.findall(r'quantile="([\d.]+)"', ' '.join(page.samples.get(name, ())))
                    recorded = set(row['quantiles'].split(','))
                    # Apache 3.10 has 0.95 in the place of 0.9.
                    if is_summary and set(quantiles) != recorded | ({'0.95'} if '0.9' in recorded else set()):
                        faults.append(f'{name} has the quantiles {quantiles}')
                self.assertEqual([], faults)

    def test_every_counter_also_has_its_name_of_3_10(self):
        for role, page in self.pages.items():
            with self.subTest(role):
                names = [name.removesuffix('_total') for name, row in families(role).items()
                         if row['type'] == 'counter']
                names += ['op_count_create', 'ttl_node_created_count']
                self.assertEqual([], [name for name in names if page.types.get(f'{name}_total') != 'counter'])

    def test_a_reset_takes_no_sample_from_prometheus(self):
        for role, server in self.admins.items():
            before = server.metrics()
            server.command('stat_reset')
            with self.subTest(role):
                self.assertEqual(set(), before.samples.keys() - server.metrics().samples.keys())

    def test_commands_have_the_keys_and_types_of_apache(self):
        used = set()
        faults = []
        for role, server in self.admins.items():
            for file in sorted((RECORDED / role).glob('*.json')):
                command = file.stem
                if command in ('snapshot', 'restore', 'monitor-with-prometheus'):
                    continue
                recorded = json.loads(file.read_text(encoding='utf-8'))
                for line in admin.differences(recorded, server.command(command)):
                    reason = next((pattern for pattern, _ in DIFFERENCES if re.fullmatch(pattern, f'{command} {line}')),
                                  None)
                    used.add(reason)
                    if reason is None:
                        faults.append(f'{role}: {command} {line}')
        self.assertEqual([], sorted(faults))
        self.assertEqual(set(), {pattern for pattern, _ in DIFFERENCES} - used, 'differences that are none')

    def test_recorded_requests_are_answered_as_apache_answers_them(self):
        server, own = admin.standalone()
        self.addCleanup(server.stop)
        server.start()
        alone, admins = admin.ensemble(3)
        self.addCleanup(alone.stop)
        alone[1].spawn()
        harness.wait_until(lambda: alone[1].try_words('srvr').strip() == ensembles.NOT_SERVING,
                           what='that a member without a quorum answers')
        asked = {'standalone': own, 'no quorum': admins[1]}
        count = 0
        for state, method, path, headers, status, body in requests():
            count += 1
            with self.subTest(f'{state}: {method} {path}'):
                answer = asked[state].ask(path, method, headers)
                scheme = headers.get('Authorization', '').split(' ')[0]
                expected, reason = OTHER_ANSWERS.get((method, path, scheme) if scheme else (method, path), (status, None))
                self.assertEqual(expected, answer[0], answer[2])
                if not reason and body.startswith('{'):
                    self.assertEqual(json.loads(body), json.loads(answer[2]))
        self.assertGreater(count, 20)


@unittest.skipIf(harness.is_apache(), 'Apache lets everybody copy the tree')
class Snapshots(unittest.TestCase):

    def start(self, *settings):
        server, self.admin = admin.standalone(harness.SUPER_DIGEST, 'admin.rateLimiterIntervalInMS=0', *settings)
        self.addCleanup(server.stop)
        server.start()
        return server

    def ask(self, user=harness.SUPER_USER, query='', method='GET', command='snapshot'):
        return self.admin.exchange(f'/commands/{command}{query}', method, {'Authorization': f'digest {user}'})

    def check_that_it_starts(self, snapshot, zxid, template=None):
        """Whether a server that has nothing but the snapshot has the tree."""
        server = harness.Server(template=template)
        self.addCleanup(server.stop)
        files = server.data / 'version-2'
        files.mkdir()
        (files / f'snapshot.{zxid:x}').write_bytes(snapshot)
        server.start()
        client = server.client()
        self.assertEqual(b'kept', client.call(GET_DATA, rawclient.watch_record('/large')).body.buffer()[:4])
        self.assertEqual(rawclient.OK, client.call(GET_DATA, rawclient.watch_record('/small/99')).error)

    def test_the_superuser_copies_the_tree(self):
        client = self.start().client()
        client.create('/large', b'kept' + bytes(500_000))
        client.create('/small')
        for number in range(100):
            client.create(f'/small/{number}', b'x' * number, acl=((31, 'ip', f'127.0.0.{number + 1}'), *ANYONE))
        status, headers, snapshot = self.ask()
        self.assertEqual(200, status)
        self.assertEqual(str(len(snapshot)), headers['snapshot_size'])
        # A session and 102 nodes.
        self.assertEqual(103, int(headers['last_zxid'], 16))
        self.check_that_it_starts(snapshot, 103)
        if harness.has_other_jars():
            self.check_that_it_starts(snapshot, 103, ensembles.APACHE_39_COMMAND)

    def test_a_snapshot_can_stay_on_the_server(self):
        server = self.start()
        server.client().create('/app')
        status, headers, body = self.ask(query='?streaming=false')
        self.assertEqual((200, None), (status, json.loads(body)['error']))
        file = server.data / 'version-2' / f'snapshot.{int(headers["last_zxid"], 16):x}'
        self.assertEqual(str(file.stat().st_size), headers['snapshot_size'])

    def test_the_configuration_makes_administrators_and_the_acl_of_the_root_does_not(self):
        client = self.start(f'administrators=digest:{operations.digest_id("ops", "secret")}').client()
        client.authenticate('digest', 'bob:secret')
        acl = (*ANYONE, (31, 'auth', ''))
        self.assertEqual(rawclient.OK, client.call(SET_ACL, rawclient.text('/') + rawclient.acl_list(acl)
                                                   + (-1).to_bytes(4, 'big', signed=True)).error)
        for user in ('bob:secret', 'ops:guessed'):
            self.assertEqual([403, 403], [self.ask(user)[0], self.ask(user, method='POST', command='restore')[0]])
        self.assertEqual(200, self.ask('ops:secret')[0])
        # The restore is permitted, but has no snapshot.
        self.assertEqual(400, self.ask('ops:secret', method='POST', command='restore')[0])

    def test_snapshots_can_be_refused(self):
        self.start('admin.snapshot.enabled=false')
        self.assertEqual(503, self.ask()[0])

    def test_a_second_snapshot_waits(self):
        self.start('admin.rateLimiterIntervalInMS=3600000')
        self.assertEqual([200, 429], [self.ask()[0], self.ask()[0]])
