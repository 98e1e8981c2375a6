"""Queues, locks and elections that the shell exports and imports go on where they stood."""
import json
import os
import random
import re
import subprocess
import time

import harness
from harness import rawclient
from harness.marks import needs_kazoo, only_in_full

if harness.optional('kazoo'):
    from kazoo.client import KazooClient

SEQUENTIAL = rawclient.SEQUENCE
LARGEST_REQUEST = 0xfffff
STREAMED_MEGABYTES = 300
SHELL = [harness.command_line(harness.DEFAULT, '{cfg}')[0], 'shell', '--quiet', '-server']


class TransferCase(harness.ServerCase):
    settings = ('extendedTypesEnabled=true', 'enforceQuota=true')

    def setUp(self):
        super().setUp()
        self.client = self.server.client()
        self.file = self.server.directory / (self.path[1:] + '.jsonl')

    def shell(self, *words, code=0, chroot=''):
        run = subprocess.run([*SHELL, self.server.hosts + chroot, *map(str, words)], text=True,
                             capture_output=True, timeout=100)
        self.assertEqual(code, run.returncode, f'{words}\n{run.stdout}\n{run.stderr}')
        return run

    def add(self, parent):
        """The number that the next sequential node gets."""
        reply = self.client.create(f'{parent}/item-', b'', SEQUENTIAL)
        self.assertEqual(0, reply.error)
        return int(reply.body.text()[-10:])


class ACLs(TransferCase):

    def write(self, acl, key='acl'):
        lines = ({'path': '/', 'data': ''}, {'path': '/a', 'data': '', key: acl})
        self.file.write_text(''.join(json.dumps(line) + '\n' for line in lines))

    def assert_refused(self, reason):
        self.assertRegex(self.shell('import', self.path, self.file, code=1).stderr, f'line 2.*{reason}')
        self.shell('stat', self.path, code=1)

    def test_permissions_that_are_not_a_set_of_letters_are_refused_before_the_first_write(self):
        for word in ('read', 'add', 'R', '31'):
            self.write([[word, 'world', 'anyone']])
            self.assert_refused(f'"{word}" is not a set of permissions')

    def test_a_misspelled_key_does_not_open_the_node(self):
        self.write([['r', 'world', 'anyone']], key='acls')
        self.assert_refused('must be written "acl"')

    def test_letters_in_any_order_or_none_are_imported(self):
        self.write([['awrdc', 'world', 'anyone'], ['', 'ip', '::1'], ['r', 'digest', 'x:hash']])
        self.shell('import', self.path, self.file)
        self.assertEqual([['cdrwa', 'world', 'anyone'], ['', 'ip', '::1'], ['r', 'digest', 'x:hash']],
                         json.loads(self.shell('export', self.path + '/a').stdout)['acl'])

    def test_an_export_without_password_hashes_fails_and_cannot_lock_the_owner_out(self):
        owner = ('--auth', 'digest:app:secret')
        self.shell(*owner, 'create', self.path, 'value', 'auth::cdrwa,world:anyone:r')

        self.assertIn('lacks the password hashes of 1 ACL', self.shell('export', self.path, self.file, code=1).stderr)
        for words in (('import', self.path + '-copy'), ('import', '--overwrite', self.path)):
            self.assertRegex(self.shell(*owner, *words, self.file, code=1).stderr, 'line 1.*digest:app:x')

        self.assertNotIn('lacks', self.shell(*owner, 'export', self.path, self.file).stderr)
        self.shell('import', self.path + '-copy', self.file)
        for path in (self.path, self.path + '-copy'):
            self.shell(*owner, 'set', path, 'written')


class Values(TransferCase):

    def write(self, *lines):
        self.file.write_text(''.join(json.dumps(line) + '\n' for line in lines))

    def value(self, path):
        return self.client.call(rawclient.GET_DATA, rawclient.watch_record(path)).body.buffer()

    def test_only_an_explicit_null_erases_a_value(self):
        self.client.create(self.path, b'kept')
        for keys in ({}, {'value': 'new'}, {'acl': [['cdrwa', 'world', 'anyone']]}):
            self.write({'path': '/first', 'data': ''}, {'path': '/', **keys})
            self.assertIn('line 2: "data" is missing',
                          self.shell('import', '--overwrite', self.path, self.file, code=1).stderr)
            self.assertEqual(b'kept', self.value(self.path))
            self.shell('stat', f'{self.path}/first', code=1)

        for keys, value in (({'data': 'new', 'note': 'x'}, b'new'), ({'base64': 'AA=='}, b'\0'), ({'data': None}, None)):
            self.write({'path': '/', **keys})
            self.shell('import', '--overwrite', self.path, self.file)
            self.assertEqual(value, self.value(self.path))

    def test_an_export_that_lacks_unreadable_nodes_is_refused(self):
        self.write({'path': '/', 'data': '', 'omitted': {'unreadable': 1, 'ephemeral': 2}})
        self.assertIn('remove "omitted"', self.shell('import', self.path, self.file, code=1).stderr)
        self.write({'path': '/', 'data': '', 'omitted': {'ephemeral': 2}})
        self.shell('import', self.path, self.file)


class Inheritance(TransferCase):
    settings = (harness.SUPER_DIGEST, 'acl.inherit=/private,/long')
    OWNER = ('--auth', 'digest:app:secret')
    SUPER = ('--auth', f'digest:{harness.SUPER_USER}')

    def tool(self, *words):
        return subprocess.run([SHELL[0], *map(str, words)], text=True, capture_output=True, check=True)

    def test_overwriting_reopens_only_nodes_that_inherit_nothing(self):
        backup = self.server.directory / 'backup'
        for top in ('/private', '/plain'):
            for path in (top, f'{top}/password'):
                self.client.create(path, b'old')
        self.shell('export', '/private', self.file)
        self.tool('backup', self.server.configuration, backup)

        def by_restore(top):
            return self.tool('data', 'restore-subtree', backup, top, '--overwrite', '--server', self.server.hosts,
                             *self.SUPER)

        def by_import(top):
            return self.shell(*self.OWNER, 'import', '--overwrite', '/', self.file, chroot=top)

        for undo in (by_restore, by_import):
            for top, status, note in (('/private', 1, 'keeps its ACL'), ('/plain', 0, 'is opened')):
                self.shell(*self.OWNER, 'setAcl', '-R', top, 'auth::cdrwa')
                self.shell(*self.OWNER, 'set', f'{top}/password', 'new')
                self.assertIn(f'/password {note}', undo(top).stderr)
                self.assertEqual('old\n', self.shell(*self.OWNER, 'get', f'{top}/password').stdout)
                self.shell('get', f'{top}/password', code=status)

    def test_a_node_behind_a_multi_that_is_too_long_waits_for_its_parent(self):
        self.client.create('/long', acl=rawclient.ANYONE + [(1, 'ip', f'10.0.{n}.0/24') for n in range(150)])
        lines = [{'path': '/', 'data': ''}, *({'path': f'/n{n}', 'data': 'x'} for n in range(800)),
                 {'path': '/n799/large', 'data': 'x' * 950_000}]
        self.file.write_text(''.join(json.dumps(line) + '\n' for line in lines))
        self.assertIn('Created 802 nodes', self.shell('import', '/long/app', self.file).stdout)


class Counts(TransferCase):

    def make_queue(self, count, taken):
        self.client.create(self.path)
        for _ in range(count):
            self.add(self.path)
        for number in range(taken):
            self.shell('delete', f'{self.path}/item-{number:010}')

    def forget_counts(self):
        """As exports were before they had them."""
        lines = [json.loads(line) for line in self.file.read_text().splitlines()]
        for line in lines:
            line.pop('createdChildren', None)
        self.file.write_text(''.join(json.dumps(line) + '\n' for line in lines))

    def test_a_queue_is_numbered_on_behind_its_last_item(self):
        self.make_queue(6, taken=3)
        self.shell('export', self.path, self.file)
        self.shell('import', self.path + '-copy', self.file)
        self.assertEqual(6, self.add(self.path + '-copy'))
        self.forget_counts()
        self.shell('import', self.path + '-old', self.file)
        self.assertEqual(6, self.add(self.path + '-old'))

    def test_the_preview_of_a_random_tree_counts_the_writes_of_the_import(self):
        for seed in range(5):
            draw, paths, copy = random.Random(seed), [''], f'{self.path}-{seed}'
            for _ in range(12):
                paths.append(f'{draw.choice(paths)}/{draw.choice(("n", "item-"))}{draw.randrange(99):010}')
            self.file.write_text(''.join(json.dumps({'path': path or '/', 'data': ''}) + '\n'
                                         for path in dict.fromkeys(paths)))
            preview = self.shell('import', '--dry-run', copy, self.file)
            self.assertEqual(preview.stderr, self.shell('import', copy, self.file).stderr, seed)
            promised = re.findall(r'(?:Would create|deletes) (\d+)', preview.stdout + preview.stderr)
            self.assertEqual(sum(map(int, promised)), 1 + sum(self.add(copy + path) for path in set(paths)), seed)

    def test_counters_can_be_skipped(self):
        self.make_queue(5, taken=4)
        self.shell('export', self.path, self.file)
        self.assertEqual('', self.shell('import', '--skip-counters', self.path + '-copy', self.file).stderr)
        self.assertEqual(1, self.add(self.path + '-copy'))

    def test_counters_beyond_the_limit_are_refused_before_the_first_write(self):
        counts = {'/': 2, '/a': 6000001, '/a/log-0006000000': 0, '/b': 5000001, '/b/log-0005000000': 0}
        self.file.write_text(''.join(json.dumps({'path': path, 'data': '', 'createdChildren': count}) + '\n'
                                     for path, count in counts.items()))
        for options in (['--dry-run'], []):
            refusal = self.shell('import', *options, self.path, self.file, code=1).stderr
            self.assertRegex(refusal, f'11000000 steps, 6000000 of them for {self.path}/a.*--skip-counters')
            self.shell('stat', self.path, code=1)
        self.shell('import', '--skip-counters', self.path, self.file)
        self.assertEqual(1, self.add(self.path + '/a'))

    def test_a_unix_time_in_a_name_is_not_a_sequence_number(self):
        self.client.create(self.path)
        self.client.create(self.path + '/backup-1700000000')
        self.client.create(self.path + '/4b1e-9c0953593390')
        self.shell('export', self.path, self.file)
        self.shell('import', self.path + '-copy', self.file)
        self.assertEqual(2, self.add(self.path + '-copy'))

    def test_a_container_with_a_child_keeps_its_counter(self):
        lines = ({'path': '/', 'data': '', 'kind': 'container', 'createdChildren': 7}, {'path': '/keep', 'data': ''})
        self.file.write_text(''.join(json.dumps(line) + '\n' for line in lines))
        self.shell('import', self.path, self.file)
        self.assertEqual(7, self.add(self.path))

    def test_a_file_that_would_fail_halfway_changes_nothing(self):
        for paths, reason in ((['/', '/a/b'], 'does not create it before'), (['/', '/a/b', '/a'], 'does not exist'),
                              (['/', '/a', '/a'], 'twice')):
            self.file.write_text(''.join(json.dumps({'path': path, 'data': ''}) + '\n' for path in paths))
            for options in (['--dry-run'], []):
                self.assertIn(reason, self.shell('import', *options, self.path, self.file, code=1).stderr)
            self.shell('stat', self.path, code=1)

    def test_a_queue_that_is_empty_keeps_its_count(self):
        self.make_queue(5, taken=5)
        self.shell('export', self.path, self.file)
        self.shell('import', self.path + '-copy', self.file)
        self.assertEqual(5, self.add(self.path + '-copy'))

    def test_what_is_overwritten_never_counts_back(self):
        self.make_queue(4, taken=0)
        self.shell('export', self.path, self.file)
        later, earlier = self.path + '-later', self.path + '-earlier'
        self.client.create(later)
        self.client.create(earlier)
        for _ in range(9):
            self.add(later)
        for path in (later, earlier):
            self.shell('import', '--overwrite', path, self.file)
        self.assertEqual(9, self.add(later))
        self.assertEqual(4, self.add(earlier))

    def test_overwriting_stops_at_the_first_refusal(self):
        for name in ('', '/a', '/b'):
            self.client.create(self.path + name, b'old')
        self.shell('setquota', '-B', 100, self.path)
        # The quota refuses the second line, which a rehearsal cannot foresee.
        lines = [{'path': '/', 'data': 'new'}, {'path': '/a', 'data': 'x' * 200, 'acl': [['r', 'world', 'anyone']]},
                 {'path': '/b', 'data': 'new'}]
        self.file.write_text(''.join(json.dumps({'format': 2, **line}) + '\n' for line in lines))
        self.shell('import', '--overwrite', self.path, self.file, code=1)
        values = [self.shell('get', self.path + name).stdout.strip() for name in ('', '/a', '/b')]
        self.assertEqual(['new', 'old', 'old'], values)
        self.assertIn('cdrwa', self.shell('getAcl', self.path + '/a').stdout)

    def test_an_import_creates_its_chroot(self):
        self.make_queue(4, taken=2)
        self.shell('export', self.path, self.file)
        chroot = self.path + '-new'
        refused = self.shell('import', '--dry-run', '/', self.file, chroot=chroot + '/below', code=1)
        self.assertIn('the parent of the chroot does not exist', refused.stderr)
        self.shell('import', '/', self.file, chroot=chroot)
        self.assertEqual('[item-0000000002, item-0000000003]', self.shell('ls', chroot).stdout.strip())
        self.assertEqual(4, self.add(chroot))

    def test_one_item_moves_into_a_queue_that_is_there(self):
        self.make_queue(8, taken=7)
        other = self.path + '-other'
        self.client.create(other)
        item = f'{self.path}/item-0000000007'
        self.shell('export', item, self.file)
        self.shell('import', f'{other}/item-0000000007', self.file)
        self.assertEqual(8, self.add(other))

    def test_many_steps_take_many_requests(self):
        self.client.create(self.path)
        for _ in range(20_000):
            self.client.send(rawclient.CREATE, rawclient.create_record(f'{self.path}/item-', b'', 3))
        for _ in range(20_000):
            self.assertEqual(0, self.client.receive().error)
        self.shell('export', self.path, self.file)
        self.shell('import', self.path + '-copy', self.file)
        # The session of the client before may have expired: it sends no pings.
        self.client = self.server.client()
        self.assertEqual(20_000, self.add(self.path + '-copy'))

    def test_numbers_that_are_too_far_away_are_skipped_with_a_warning(self):
        line = {'path': '/', 'kind': 'persistent', 'data': None, 'acl': [['cdrwa', 'world', 'anyone']]}
        names = ('/', '/1797500000', '/x-12345678901', '/y-123456789')
        self.file.write_text(''.join(json.dumps(dict(line, path=name)) + '\n' for name in names))
        self.assertRegex(self.shell('import', self.path, self.file).stderr, 'warning: .*1797500000.*skipped')
        self.assertEqual(3, self.add(self.path))

    def test_an_impossible_counter_is_refused(self):
        for count in (-1, 2**63 - 1):
            self.file.write_text(json.dumps({'path': '/', 'data': '', 'createdChildren': count}))
            self.assertIn('createdChildren', self.shell('import', self.path, self.file, code=1).stderr)

    def test_a_parent_that_may_not_be_counted_on_is_named(self):
        acl = [['cdrwa', 'world', 'anyone']]
        lines = [{'path': '/', 'kind': 'persistent', 'data': None, 'createdChildren': 7,
                  'acl': [['crwa', 'world', 'anyone']]},
                 {'path': '/a', 'kind': 'persistent', 'data': None, 'acl': acl}]
        self.file.write_text(''.join(json.dumps(line) + '\n' for line in lines))
        run = self.shell('import', self.path, self.file, code=1)
        self.assertIn(f'cannot advance the sequence counter of {self.path}:', run.stderr)
        self.shell('stat', self.path, code=1)
        self.shell('import', '--skip-counters', self.path, self.file)

    def test_a_node_with_the_name_of_the_temporary_one_stays(self):
        self.file.write_text('{"path":"/","data":null,"createdChildren":7}\n{"path":"/~","data":"mine"}\n')
        self.shell('import', self.path, self.file)
        self.assertEqual(('mine\n', 7), (self.shell('get', f'{self.path}/~').stdout, self.add(self.path)))


class Sizes(TransferCase):

    def test_the_largest_request_is_imported_and_a_byte_more_changes_nothing(self):
        empty = len(self.client.encode(rawclient.CREATE, rawclient.create_record(f'{self.path}/b', b''))) - 4
        for excess in (1, 0):
            lines = ({'path': '/', 'data': None},
                     {'path': '/b', 'data': 'x' * (LARGEST_REQUEST - empty + excess)})
            self.file.write_text(''.join(json.dumps(line) + '\n' for line in lines))
            for options in (['--dry-run'], []):
                run = self.shell('import', *options, self.path, self.file, code=excess)
                self.assertEqual(bool(excess), f'line 2: {self.path}/b needs a request' in run.stderr)
            self.shell('stat', self.path, code=excess)

    def test_a_pipe_is_imported(self):
        subprocess.run([*SHELL, self.server.hosts, 'import', self.path, '/dev/stdin'], check=True, timeout=100,
                       input=b'{"path":"/","data":"piped"}', capture_output=True)
        self.assertEqual('piped\n', self.shell('get', self.path).stdout)

    @only_in_full
    def test_a_pipe_is_imported_without_keeping_its_values_in_memory(self):
        with subprocess.Popen([*SHELL, self.server.hosts, 'import', self.path, '/dev/stdin'],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as shell:
            for path in ('/', *(f'/{number}' for number in range(STREAMED_MEGABYTES))):
                shell.stdin.write(json.dumps({'format': 2, 'path': path, 'data': 'x' * 1_000_000}).encode() + b'\n')
            shell.stdin.close()
            self.assertIn(b'Created %d nodes' % (STREAMED_MEGABYTES + 1), shell.stdout.read())
            self.assertLess(os.wait4(shell.pid, 0)[2].ru_maxrss, STREAMED_MEGABYTES * 1000)

    @only_in_full
    def test_the_session_outlives_a_slow_file(self):
        command = [*SHELL, self.server.hosts, '--session-timeout', '4s', 'import', self.path, '/dev/stdin']
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as shell:
            time.sleep(7)
            self.assertIn(b'Created 1 node', shell.communicate(b'{"path":"/","data":null}')[0])

    def test_a_file_without_line_ends_is_refused_early(self):
        with self.file.open('wb') as file:
            file.write(b'{"path":')
            file.truncate(4 << 30)
        self.assertIn('line 1: this is longer than', self.shell('import', self.path, self.file, code=1).stderr)


class LowLimit(TransferCase):
    settings = ('jute.maxbuffer=4000',)

    def test_a_counter_is_advanced_in_requests_that_the_server_accepts(self):
        self.file.write_text('{"path":"/","data":null,"createdChildren":1500}\n')
        self.shell('import', self.path, self.file)
        self.assertEqual(1500, self.add(self.path))


@needs_kazoo
class Recipes(TransferCase):
    """What kazoo's recipes make of a copy."""

    def setUp(self):
        super().setUp()
        self.kazoo = KazooClient(self.server.hosts, timeout=30.0)
        self.kazoo.start(15)
        self.addCleanup(self.kazoo.close)
        self.addCleanup(self.kazoo.stop)

    def copy(self):
        self.shell('export', self.path, self.file)
        self.shell('import', self.path + '-copy', self.file)
        return self.path + '-copy'

    def test_a_queue_gives_its_items_in_order(self):
        queue = self.kazoo.Queue(self.path)
        for number in range(6):
            queue.put(b'%d' % number)
        self.assertEqual([b'0', b'1', b'2'], [queue.get() for _ in range(3)])
        copy = self.kazoo.Queue(self.copy())
        copy.put(b'6')
        self.assertEqual([b'3', b'4', b'5', b'6'], [copy.get() for _ in range(4)])

    def test_a_lock_can_be_had_and_its_numbers_go_on(self):
        for _ in range(3):
            with self.kazoo.Lock(self.path):
                pass
        lock = self.kazoo.Lock(self.copy())
        with lock:
            self.assertEqual('0000000003', lock.node[-10:])

    def test_an_election_is_won_and_its_numbers_go_on(self):
        won = []
        for _ in range(2):
            self.kazoo.Election(self.path).run(lambda: won.append(self.path))
        copy = self.copy()
        self.kazoo.Election(copy).run(lambda: won.extend(self.kazoo.get_children(copy)))
        self.assertEqual('0000000002', won[-1][-10:])
