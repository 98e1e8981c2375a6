"""The tools for a server's files: what they exit with, and backups of a server at work."""
import base64
import json
import os
import pathlib
import random
import subprocess
import tempfile
import threading
import time
import unittest

import harness
from harness import rawclient
from harness.background_writer import BackgroundWriter
from harness.tools import LONGEST_RUN_SECONDS, ToolCase, binary

WRITERS = 16
STORAGE = harness.FIXTURES / 'storage'


class Status(ToolCase):

    def status(self, code, *words):
        return self.lines('status', *words, code=code)

    def test_a_server_of_any_make_says_whether_it_serves(self):
        server = harness.Server().start()
        self.addCleanup(server.stop)
        client = server.client()
        client.create('/a')
        answer, = self.status(0, server.hosts)
        self.assertEqual((server.hosts, True, 'standalone', 1), tuple(
            answer[key] for key in ('server', 'serves', 'mode', 'clients')))
        self.assertGreater(int(answer['zxid'], 16), 0)
        self.assertIn('3.', answer['version'])
        self.assertIn('standalone', self.ends(0, 'status', server.hosts))
        absent = f'127.0.0.1:{harness.free_port()}'
        both = self.status(1, f'{server.hosts},{absent}')
        self.assertEqual([True, False], [each['serves'] for each in both])
        self.assertIn('refuses connections', both[1]['reason'])

    def test_a_member_without_a_quorum_does_not_serve(self):
        ports = [harness.free_port() for _ in range(4)]
        directory = self.folder / 'member'
        (directory / 'data').mkdir(parents=True)
        (directory / 'data' / 'myid').write_text('1\n')
        lines = (f'server.1=127.0.0.1:{ports[0]}:{ports[1]}', f'server.2=127.0.0.1:{ports[2]}:{ports[3]}',
                 'initLimit=10', 'syncLimit=5')
        server = harness.Server(lines, directory=directory)
        self.addCleanup(server.stop)
        server.spawn()
        answer = harness.wait_until(
            lambda: next((each for each in self.status(1, server.hosts) if 'quorum' in each['reason']), None))
        self.assertFalse(answer['serves'])

    def test_wrong_use_is_told_apart(self):
        self.ends(2, 'status', 'zk://a')


@unittest.skipIf(harness.is_apache(), 'these are about the tools of Aviary')
class ExitCodes(ToolCase):

    def test_help_teaches_and_ends_well(self):
        for words in (['log'], ['snapshot'], ['data', 'verify'], ['backup'], ['restore']):
            text = self.ends(0, *words, '--help')
            self.assertIn('Examples:', text)
            self.assertIn('Exit status:', text.replace('\n', ' '))
            self.assertIn('--json', text)

    def test_wrong_use_and_missing_files_end_with_2(self):
        data = STORAGE / '01-history-quorum1' / 'data'
        for words in (['log'], ['log', 'none'], ['log', data, '--no-such'],
                      ['log', data, '--follow', '--verify'], ['log', data, '--since', 'soon'],
                      ['log', data, '--path', 'x'], ['log', STORAGE / '..' / '..' / 'README.md'],
                      ['log', self.folder], ['snapshot'], ['snapshot', 'none'],
                      ['snapshot', self.folder], ['snapshot', data, '--largest', '0'],
                      ['snapshot', data, '--verify', '--diff', data], ['data'],
                      ['data', 'verify', 'none'], ['backup', 'out'],
                      ['backup', '--data-dir', 'none', 'out'],
                      ['restore', data], ['restore', 'none', 'new'],
                      ['restore', data, 'new', '--to-zxid', '1', '--to-time', '1'],
                      ['restore', data, 'new', '--as', '/x'],
                      ['restore', data, 'new', '--subtree', '/zookeeper'],
                      ['log', data, '--from-zxid', '0x'],
                      ['restore', data, 'new', '--to-zxid', '12g'],
                      ['backup', data, '--data-dir', data, 'out'],
                      ['restore', data, data], ['backup', '--data-dir', data, data]):
            if words == ['data']:
                self.run_tool(*words)
                continue
            self.ends(2, *words)
        self.assertEqual([], os.listdir(self.folder))

    def test_damage_and_differences_end_with_1(self):
        for name, codes in {
                '01-history-quorum1': (0, 0, 0), '02-after-restart': (0, 0, 0),
                '03-torn-tail': (1, 0, 0), '03c-record-terminator-zeroed-midfile': (1, 1, 1),
                '04-corrupt-byte-midfile': (1, 1, 1), '05-snapshot-bad-checksum': (0, 0, 0),
                '11-gap-between-logs': (1, 1, 1), '12-empty-last-log': (1, 0, 0),
                '13-logs-without-snapshots': (0, 1, 1)}.items():
            data = STORAGE / name / 'data'
            before = self.contents(data)
            self.ends(codes[0], 'log', '--verify', data)
            self.ends(codes[1], 'data', 'verify', data)
            self.ends(codes[2], 'backup', '--data-dir', data, self.folder / name)
            self.assertEqual(codes[2] == 0, (self.folder / name).exists())
            self.assertEqual(before, self.contents(data), name)
        self.assertEqual([], [name for name in os.listdir(self.folder) if 'unfinished' in name])
        bad = STORAGE / '05-snapshot-bad-checksum' / 'data'
        self.ends(1, 'snapshot', '--verify', bad)
        self.ends(1, 'snapshot', bad / 'version-2' / 'snapshot.100000052')
        data = STORAGE / '01-history-quorum1' / 'data'
        self.ends(0, 'snapshot', data, '--diff', data)
        self.ends(1, 'snapshot', data / 'version-2' / 'snapshot.0', '--diff', data)
        self.ends(1, 'snapshot', data, '--path', '/none')
        self.ends(1, 'restore', data, 'new', '--to-zxid', '0x10000005b')
        self.ends(1, 'restore', data, 'new', '--to-time', '2001-01-01')
        self.assertFalse((self.folder / 'new').exists())

    def test_what_a_leader_has_replaced_can_be_read_by_its_path(self):
        data = STORAGE / '01-history-quorum1' / 'data' / 'version-2'
        for name in ('log.100000024', 'snapshot.100000052'):
            (self.folder / f'replaced.1.{name}').write_bytes((data / name).read_bytes())
            tool = name.partition('.')[0]
            self.assertEqual(self.ends(0, tool, data / name), self.ends(0, tool, f'replaced.1.{name}'))
        self.ends(0, 'log', '--verify', 'replaced.1.log.100000024')
        self.ends(2, 'log', '.')

    def contents(self, folder):
        return {path: path.read_bytes() for path in sorted(folder.rglob('*')) if path.is_file()}

    def test_a_verdict_names_file_and_offset(self):
        answer = self.value('data', 'verify', STORAGE / '04-corrupt-byte-midfile' / 'data', code=1)
        self.assertFalse(answer['starts'])
        self.assertEqual(('log.100000054', 126), (answer['file'], answer['offset']))
        logs = self.lines('log', '--verify', STORAGE / '03-torn-tail' / 'data', code=1)
        self.assertEqual(['torn'], [finding['kind'] for log in logs for finding in log['findings']])

    def test_a_recovered_tree_is_what_apache_served(self):
        for name in ('01-history-quorum1', '01b-history-standalone', '02-after-restart',
                     '03-torn-tail', '05-snapshot-bad-checksum', '09-history-written-by-3.8.0',
                     '10-history-no-digest-no-close-body'):
            expected = json.loads((STORAGE / name / 'expected.json').read_text())['tree']
            nodes = self.lines('snapshot', STORAGE / name / 'data', '--replay', '--data')
            self.assertEqual(sorted(expected), sorted(node['path'] for node in nodes))
            for node in nodes:
                self.assertEqual(expected[node['path']], self.as_expected(node, expected), name)

    @staticmethod
    def as_expected(node, expected):
        data = node['base64']
        stat = {key: node[key] for key in ('version', 'cversion', 'aversion', 'ctime', 'mtime',
                                           'dataLength', 'numChildren')}
        stat |= {key: int(node[key], 16) for key in ('czxid', 'mzxid', 'pzxid', 'ephemeralOwner')}
        return {'acl': [[entry['permissions'], entry['scheme'], entry['id']] for entry in node['acl']],
                'children': expected[node['path']]['children'],
                'data': None if data is None else base64.b64decode(data).hex(), 'stat': stat}

    def test_filters_choose_transactions(self):
        data = STORAGE / '01-history-quorum1' / 'data'
        everything = self.lines('log', data)
        self.assertEqual(0x5a, len(everything))
        chosen = self.lines('log', data, '--from-zxid', '0x100000010', '--to-zxid', '0x100000012')
        self.assertEqual(['0x100000010', '0x100000011', '0x100000012'],
                         [entry['zxid'] for entry in chosen])
        time_of = everything[40]['time']
        since = self.lines('log', data, '--since', time_of)
        until = self.lines('log', data, '--until', everything[40]['timeMilliseconds'])
        at = [entry for entry in everything if entry['time'] == time_of]
        self.assertEqual(len(everything) + len(at), len(since) + len(until))
        refused = [entry['refused'] for entry in self.lines('log', data, '--path', '/m')]
        self.assertEqual([False, False, True], refused)
        self.assertEqual([], self.lines('log', data, '--path', '/app/bi'))
        session = everything[0]['session']
        self.assertEqual([entry for entry in everything if entry['session'] == session],
                         self.lines('log', data, '--session', session))

    def test_zxids_are_read_as_files_and_tools_show_them(self):
        data = STORAGE / '01-history-quorum1' / 'data'
        marked = self.lines('log', data, '--from-zxid', '0x10000005a')
        self.assertEqual(1, len(marked))
        for text in ('10000005a', 'log.10000005a', str(0x10000005a)):
            self.assertEqual(marked, self.lines('log', data, '--from-zxid', text))
        session = marked[0]['session']
        self.assertEqual(self.lines('log', data, '--session', session),
                         self.lines('log', data, '--session', int(session, 16)))
        self.assertIn('0x100000050', self.ends(0, 'restore', data, 'new', '--to-zxid', 0x100000050))
        # Digits are decimal, but may have been copied from a file's name.
        run = self.run_tool('log', data, '--from-zxid', '100000010')
        self.assertIn('0x100000010', run.stderr)
        self.assertIn('0x5f5e10a', run.stderr)

    def test_times_are_read_as_all_tools_print_them(self):
        data = STORAGE / '01-history-quorum1' / 'data'
        moment = self.lines('log', data)[40]['timeMilliseconds'] // 1000 + 1
        wanted = self.lines('log', data, '--since', moment * 1000)
        self.assertNotIn(len(wanted), (0, 0x5a))
        for form in ('%s', '%Y-%m-%dT%H:%M:%SZ', '%a, %d %b %Y %H:%M:%S +0000',
                     '%a %b %d %H:%M:%S UTC %Y', '%Y-%m-%d %H:%M:%S,000'):
            text = str(moment) if form == '%s' else time.strftime(form, time.gmtime(moment))
            self.assertEqual(wanted, self.lines('log', data, '--since', text), text)

    def test_a_zone_is_asked_for_where_clocks_show_another_time(self):
        data = STORAGE / '01-history-quorum1' / 'data'
        last = self.lines('log', data)[-1]['time'].rstrip('Z')
        for zone, hint in (('UTC', ''), ('Asia/Tokyo', 'add +09:00')):
            run = subprocess.run(
                [binary(), 'restore', data, 'new', '--dry-run', '--to-time', last], text=True,
                capture_output=True, timeout=LONGEST_RUN_SECONDS, cwd=self.folder,
                env=dict(os.environ, TZ=zone))
            self.assertEqual(0, run.returncode, run.stderr)
            self.assertIn(hint, run.stderr)
            self.assertEqual(hint == '', run.stderr == '')
            self.assertIn(f'last zxid  0x10000005a\n  written    {last}Z\n  asked for  {last}Z', run.stdout)

    def test_a_zoo_cfg_stands_for_its_directories(self):
        data = STORAGE / '01-history-quorum1' / 'data'
        file = self.folder / 'zoo.cfg'
        file.write_text(f'dataDir={data}\nclientPort=2181\n')
        verdict = self.value('data', 'verify', file)
        self.assertEqual(self.value('data', 'verify', data) | {'directory': str(file)}, verdict)
        self.assertEqual(verdict['lastZxid'], self.value('backup', file, 'one')['lastZxid'])
        self.assertEqual(verdict['lastZxid'], self.value('backup', data, 'two')['lastZxid'])
        file.write_text('dataDir\n')
        self.ends(2, 'data', 'verify', file)

    def test_text_for_people_has_no_colour_in_a_pipe(self):
        data = STORAGE / '01-history-quorum1' / 'data'
        for words in (['log', data, '--data'], ['log', '--verify', data], ['snapshot', data],
                      ['data', 'verify', data], ['snapshot', data, '--largest', 3]):
            text = self.ends(0, *words)
            self.assertNotIn('\x1b', text)
            self.assertGreater(len(text.splitlines()), 3)


class Writer(BackgroundWriter):
    """Changes nodes below a path of its own, and keeps what was acknowledged, with its zxid."""

    def __init__(self, server, number):
        super().__init__()
        self.client = server.client()
        self.random = random.Random(number)
        self.top = f'/w{number}'
        self.done = []
        self.known = []
        self.note(self.client.create(self.top), self.top, b'')
        path = f'{self.top}/ephemeral'
        self.note(self.client.create(path, b'e', rawclient.EPHEMERAL), path, b'e')

    def write(self):
        known = self.known
        data = self.random.randbytes(self.random.randrange(60))
        kind = self.random.randrange(5)
        if kind < 2 or not known:
            path = f'{self.top}/n{len(self.done)}'
            self.note(self.client.create(path, data), path, data)
            known.append(path)
        elif kind < 4:
            path = self.random.choice(known)
            self.note(self.client.call(rawclient.SET_DATA, rawclient.set_record(path, data)), path,
                      data)
        else:
            path = known.pop(self.random.randrange(len(known)))
            self.note(self.client.call(rawclient.DELETE, rawclient.version_record(path)), path, None)

    def note(self, reply, path, data):
        if reply.error:
            raise AssertionError(f'{path}: {reply.error}')
        self.done.append((reply.zxid, path, data))


@unittest.skipIf(harness.is_apache(), 'these are about the tools of Aviary')
class Backups(ToolCase):

    def working(self, *settings, template=None):
        server = harness.Server(('preAllocSize=64', *settings), template)
        self.addCleanup(server.stop)
        server.start()
        writers = [Writer(server, number) for number in range(WRITERS)]
        for writer in writers:
            writer.start()
        return server, writers

    @staticmethod
    def acknowledged(writers):
        return max((writer.done[-1][0] for writer in writers if writer.done), default=0)

    def stop(self, writers):
        """Ends the writers; returns all that they changed, by zxid."""
        for writer in writers:
            writer.stop()
            self.assertIsNone(writer.fault)
        return sorted(change for writer in writers for change in writer.done)

    @staticmethod
    def model(changes, zxid):
        nodes = {}
        for at, path, data in changes:
            if at <= zxid:
                nodes[path] = data
        return {path: data for path, data in nodes.items() if data is not None}

    def tree(self, *words):
        nodes = self.lines('snapshot', *words, '--data')
        return {node['path']: base64.b64decode(node['base64']) for node in nodes
                if node['path'].startswith('/w')}

    def test_a_backup_fails_unless_it_finds_the_log(self):
        logs = self.folder / 'logs'
        server = harness.Server((f'dataLogDir={logs}',))
        self.addCleanup(server.stop)
        server.start()
        self.ends(0, 'backup', server.configuration, 'before-any-write')
        server.client().create('/w', b'acknowledged')
        for words in ([], ['--json'], ['--all'], ['--log-dir', self.folder]):
            self.ends(2, 'backup', server.data, 'out', *words)
            self.assertEqual(['before-any-write', 'logs'], sorted(os.listdir(self.folder)))
        self.assertIn('--log-dir', self.run_tool('restore', server.data, 'new', '--dry-run').stderr)
        self.ends(0, 'backup', server.data, 'by-option', '--log-dir', logs)
        self.ends(0, 'backup', server.configuration, 'by-file')
        for backup in ('by-option', 'by-file'):
            self.assertEqual({'/w': b'acknowledged'}, self.tree(backup, '--replay'))

    def test_a_backup_of_a_server_at_work_goes_back_to_any_transaction(self):
        self.goes_back()

    @unittest.skipUnless(harness.has_apache(), "Apache's server is not installed")
    def test_a_backup_of_apache_at_work_goes_back_past_its_fuzzy_snapshots(self):
        self.goes_back(template='apache')

    def goes_back(self, template=None):
        server, writers = self.working('snapCount=400', 'autopurge.purgeInterval=0',
                                       template=template)
        harness.wait_until(lambda: self.acknowledged(writers) > 1500, what='1500 writes')
        floor = self.acknowledged(writers)
        backup = self.value('backup', '--data-dir', server.data, '--all', 'all')
        last = int(backup['lastZxid'], 16)
        self.assertGreaterEqual(last, floor)
        harness.wait_until(lambda: self.acknowledged(writers) > last + 200, what='more writes')
        changes = self.stop(writers)
        self.assertGreater(len(backup['logs']), 2)
        self.assertTrue(self.value('data', 'verify', 'all')['starts'])
        self.assertEqual(self.model(changes, last), self.tree('all', '--replay'))
        chosen = random.Random(1)
        targets = [chosen.randrange(WRITERS + 1, last) for _ in range(3)]
        # Right behind where snapshots are named, the fuzzy ones hold more.
        names = [int(file['name'].split('.')[1], 16) for file in backup['snapshots']]
        near = [name + step for name in names for step in (0, 1, 5) if 0 < name + step <= last]
        for target in sorted({*targets, *near}):
            with self.subTest(zxid=target):
                restored = self.value('restore', 'all', f'at-{target}', '--to-zxid', hex(target),
                                      '--no-drop-ephemerals')
                self.assertEqual(hex(target), restored['lastZxid'])
                self.assertEqual([], [note for note in restored['notes'] if 'differs' in note])
                self.assertEqual(self.model(changes, target), self.tree(f'at-{target}'))
        self.ends(1, 'restore', 'all', 'late', '--to-zxid', hex(last + 1))
        self.moves(last, changes)
        self.serves(f'at-{targets[0]}', self.model(changes, targets[0]))
        self.ends(0, 'restore', 'all', 'latest', '--no-drop-ephemerals')
        self.serves('latest', self.model(changes, last))
        if harness.has_apache():
            self.serves(f'at-{targets[1]}', self.model(changes, targets[1]), 'apache')

    def moves(self, last, changes):
        """A subtree, without its ephemerals, at another path."""
        answer = self.value('restore', 'all', 'part', '--subtree', '/w3', '--as', '/w/old/3')
        self.assertEqual(hex(last), answer['lastZxid'])
        self.assertGreaterEqual(answer['droppedEphemerals'], 1)
        wanted = {path.replace('/w3', '/w/old/3', 1): data
                  for path, data in self.model(changes, last).items()
                  if (path + '/').startswith('/w3/') and not path.endswith('/ephemeral')}
        self.assertEqual(wanted | {'/w': b'', '/w/old': b''}, self.tree('part'))

    def test_logs_may_have_a_directory_of_their_own(self):
        with tempfile.TemporaryDirectory(prefix='aviary-tools-log-') as logs:
            server, writers = self.working(f'dataLogDir={logs}', 'snapCount=300')
            harness.wait_until(lambda: self.acknowledged(writers) > 800, what='800 writes')
            changes = self.stop(writers)
            where = ['--log-dir', logs]
            backup = self.value('backup', '--data-dir', server.data, *where, 'out')
            last = int(backup['lastZxid'], 16)
            self.assertEqual(changes[-1][0], last)
            verdict = self.value('data', 'verify', server.data, *where)
            self.assertEqual((hex(last), []), (verdict['lastZxid'], verdict['notes']))
            self.ends(2, 'data', 'verify', server.data)
            self.ends(2, 'backup', '--data-dir', server.data, 'blind')
            self.assertFalse((self.folder / 'blind').exists())
            wanted = self.model(changes, last)
            self.assertEqual(wanted, self.tree(server.data, '--replay', *where))
            self.assertEqual(wanted, self.tree('out', '--replay'))
            # Times go from transaction to transaction, of which many can have one.
            entries = self.lines('log', logs)
            middle = entries[len(entries) // 2]['timeMilliseconds']
            until = [entry for entry in entries if entry['timeMilliseconds'] <= middle][-1]['zxid']
            words = ['restore', server.data, *where, 'then', '--to-time', middle]
            self.assertEqual(until, self.value(*words, '--dry-run')['lastZxid'])
            self.assertFalse((self.folder / 'then').exists())
            answer = self.value(*words, '--drop-ephemerals')
            self.assertEqual((until, 0, 0),
                             (answer['lastZxid'], answer['ephemerals'], answer['sessions']))
            kept = {path: data for path, data in self.model(changes, int(until, 16)).items()
                    if not path.endswith('/ephemeral')}
            self.assertEqual(kept, self.tree('then'))

    def serves(self, name, expected, template=None):
        """Starts a server on the directory, and reads all of it through a client."""
        folder = pathlib.Path(tempfile.mkdtemp(dir=self.folder))
        os.rename(self.folder / name, folder / 'data')
        server = harness.Server(template=template, directory=folder)
        self.addCleanup(server.stop)
        server.start()
        client = server.client()
        for path, value in expected.items():
            reply = client.call(rawclient.GET_DATA, rawclient.watch_record(path))
            self.assertEqual((0, value), (reply.error, reply.body.buffer()), path)
        self.assertEqual(0, client.create('/after').error)
        server.stop()

    def test_backups_of_a_server_that_purges_are_whole(self):
        server, writers = self.working('snapCount=100', 'autopurge.purgeInterval=1',
                                       'autopurge.snapRetainCount=3')
        harness.wait_until(lambda: self.acknowledged(writers) > 500, what='500 writes')
        taken = []
        for number in range(25):
            floor = self.acknowledged(writers)
            words = ['--all'] if number % 3 == 0 else []
            backup = self.value('backup', '--data-dir', server.data, f'b{number}', *words)
            self.assertGreaterEqual(int(backup['lastZxid'], 16), floor)
            self.assertEqual([], backup['notes'])
            taken.append(int(backup['lastZxid'], 16))
        changes = self.stop(writers)
        for number, last in enumerate(taken):
            self.assertEqual(self.model(changes, last), self.tree(f'b{number}', '--replay'))
        self.assertEqual([], [name for name in os.listdir(self.folder) if 'unfinished' in name])

    def test_who_follows_a_log_sees_every_transaction_once(self):
        # What is purged before it was read cannot be followed.
        server, writers = self.working('snapCount=300', 'autopurge.purgeInterval=0')
        process = subprocess.Popen([binary(), 'log', str(server.data), '--follow', '--json'],
                                   stdout=subprocess.PIPE, text=True)
        try:
            seen = []
            reader = threading.Thread(daemon=True, target=lambda: seen.extend(
                int(json.loads(line)['zxid'], 16) for line in process.stdout))
            reader.start()
            harness.wait_until(lambda: self.acknowledged(writers) > 1500, what='1500 writes')
            last = self.stop(writers)[-1][0]
            harness.wait_until(lambda: seen and seen[-1] >= last, what='the last one')
            self.assertEqual(list(range(1, seen[-1] + 1)), seen)
        finally:
            process.kill()
            process.wait()
            process.stdout.close()
