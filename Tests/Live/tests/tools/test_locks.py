"""Locks that Swift, Python and Java share, and the commands that hold them.

CURATOR_JARS names a directory with the jars of Apache Curator 5 and what it needs.
"""
import json
import os
import pathlib
import signal
import subprocess
import sys
import time

import harness
import peers
from harness import ensembles, proxied, rawclient, wait_until
from harness.locks import AVIARY, SESSION_SECONDS, LockCase
from harness.marks import CURATOR_JARS, needs_aviary, needs_curator, needs_kazoo, not_in_ci, timed

WORKER = [sys.executable, '-S', '-E', str(peers.FOLDER / 'lock_worker.py')]
ROUNDS = 60


@not_in_ci
@needs_aviary
class Contention(LockCase):
    """Each takes the lock many times, and all note who was inside."""

    def swift(self, layout):
        section = ' '.join([*WORKER, 'section', str(self.folder), '$AVIARY_TOKEN'])
        loop = (f'for round in $(seq {ROUNDS // 3}); do "$0" lock -server {self.hosts} --layout {layout} '
                f'{self.path} -- sh -c \'{section}\' || exit; done; echo done')
        return ['sh', '-c', loop, str(AVIARY)]

    def kazoo(self, kind):
        return [sys.executable, *WORKER[3:], kind, self.hosts, self.path, str(self.folder), str(ROUNDS)]

    def curator(self):
        return ['java', '-Xmx256m', *harness.QUICK_JVM, '-Dorg.slf4j.simpleLogger.defaultLogLevel=off',
                *peers.java_class('LockWorker', CURATOR_JARS), self.hosts, self.path, str(self.folder), str(ROUNDS)]

    def contend(self, *commands):
        processes = [subprocess.Popen(command, stdout=subprocess.PIPE, text=True) for command in commands]
        for process in processes:
            self.addCleanup(self.end, process)
        for process in processes:
            output, _ = process.communicate(timeout=120)
            self.assertEqual(output.splitlines()[-1:], ['done'])
        self.assertEqual(self.lines('clashes'), [])
        tokens = self.tokens('tokens')
        self.assertEqual(tokens, sorted(set(tokens)))
        return len(tokens)

    @needs_kazoo
    @needs_curator
    def test_swift_java_and_python_exclude_each_other(self):
        count = self.contend(self.swift('curator'), self.kazoo('curator'), self.curator())
        self.assertEqual(count, ROUNDS // 3 + 2 * ROUNDS)

    @needs_kazoo
    def test_a_lock_of_both_layouts_excludes_kazoo_as_it_is(self):
        self.contend(self.swift('both'), self.kazoo('kazoo'), self.swift('kazoo'))

    @needs_curator
    def test_a_lock_of_both_layouts_excludes_curator(self):
        self.contend(self.swift('both'), self.curator(), self.swift('curator'))


@timed
@needs_aviary
class Failures(LockCase):
    """A holder fails while it writes to something that refuses old tokens."""

    def writer(self, **options):
        command = ' '.join(['exec', *WORKER, 'write', str(self.folder), '$AVIARY_TOKEN'])
        return self.aviary(self.path, '--', 'sh', '-c', command, start_new_session=True, **options)

    def wait_for_writer(self, count):
        wait_until(lambda: len(self.lines('began')) >= count, 60, f'that {count} have written')
        return self.tokens('began')[-1]

    def assert_written_in_order(self):
        written = self.tokens('written')
        self.assertEqual(written, sorted(written))

    def test_a_killed_holder_takes_its_command_along_and_another_takes_over(self):
        first = self.writer()
        token = self.wait_for_writer(1)
        watcher = self.server.client(limit=60, ping_seconds=1)
        self.addCleanup(watcher.abandon)
        children = watcher.call(rawclient.GET_CHILDREN2, rawclient.watch_record(self.path)).body
        self.assertEqual(children.unpack('>i'), 2)
        node = f'{self.path}/{children.text()}'
        self.assertEqual(watcher.call(rawclient.EXISTS, rawclient.watch_record(node, True)).error, rawclient.OK)
        second = self.writer()
        # The lock is free before a session with twice the timeout expires, if that falls silent at the same time.
        witness = self.server.client(timeout_milliseconds=int(2000 * SESSION_SECONDS))
        self.assertEqual(witness.create('/witness', flags=rawclient.EPHEMERAL).error, rawclient.OK)
        watcher.call(rawclient.EXISTS, rawclient.watch_record('/witness', True))
        first.kill()
        first.wait(30)
        witness.call(rawclient.EXISTS, rawclient.watch_record('/'))
        witness.abandon()
        self.assertEqual(watcher.notification()[1], node)
        self.assertGreater(self.wait_for_writer(2), token)
        self.assertIsNone(second.poll())
        self.assert_written_in_order()
        self.assertEqual(self.lines('refused'), [])

    def test_a_holder_that_sleeps_through_its_end_does_no_harm(self):
        first = self.writer()
        token = self.wait_for_writer(1)
        second = self.writer()
        os.killpg(first.pid, signal.SIGSTOP)
        time.sleep(2 * SESSION_SECONDS)
        self.assertGreater(self.wait_for_writer(2), token)
        os.killpg(first.pid, signal.SIGCONT)
        self.assertEqual(first.wait(20), 125)
        self.assertIn('terminated the command', first.stderr.read())
        self.assertIsNone(second.poll())
        self.assert_written_in_order()

    def test_a_follower_that_lost_its_leader_keeps_no_holder(self):
        kind = ensembles.APACHE_39 if harness.is_apache() else ensembles.AVIARY
        if harness.is_apache() and not harness.has_other_jars():
            self.skipTest('ZOOKEEPER_JARS does not name a directory with the jars of ZooKeeper 3.9')
        ensemble = proxied.TorturedEnsemble([kind] * 3, settings=('syncLimit=20',))
        self.addCleanup(ensemble.stop)
        ensemble.start()
        leader = ensemble.wait_for_leader()
        cut, other = [member for member in ensemble.members if member is not leader]
        first = self.writer(hosts=cut.hosts)
        token = self.wait_for_writer(1)
        second = self.writer(hosts=f'{leader.hosts},{other.hosts}')
        time.sleep(1)
        # Nobody is told that the link is dead: it says nothing any more.
        flows = ensemble.flows([(cut.identity, leader.identity), (cut.identity, other.identity)])
        ensemble.proxy.order('hold', flows)
        self.assertGreater(self.wait_for_writer(2), token)

        def times(is_first):
            return [float(line.split()[1]) for line in self.lines('written')
                    if (line.split()[0] == str(token)) == is_first]
        harness.wait_until(lambda: times(False), 30, 'the second holder wrote')
        self.assertLess(max(times(True)), min(times(False)))
        self.assertEqual(self.lines('refused'), [])
        ensemble.proxy.order('heal')
        self.assertEqual(first.wait(60), 125)
        self.assertIsNone(second.poll())


@timed
@needs_aviary
class Commands(LockCase):
    """What scripts rely on."""

    def test_the_command_gets_token_and_node_and_its_status_is_passed_on(self):
        script = 'echo "$AVIARY_TOKEN $AVIARY_NODE"; exit 7'
        code, output, errors = self.run_aviary(self.path, '--', 'sh', '-c', script)
        self.assertEqual((code, errors), (7, ''))
        token, node = output.split()
        self.assertGreater(int(token), 0)
        self.assertRegex(node, rf'^{self.path}/_c_[0-9a-f-]{{36}}-lock-0000000000$')
        self.assertEqual(self.run_aviary(self.path, '--', 'sh', '-c', 'kill -9 $$')[0], 128 + 9)
        self.assertEqual(self.run_aviary(self.path, '--', 'no-such-program')[0], 127)
        self.assertEqual(self.run_aviary(self.path, '--', '/')[0], 126)
        # Text stays text: nothing expands it.
        words = ['$HOME', '*', 'a b', '', '-x', '--', "'"]
        _, output, _ = self.run_aviary(self.path, '--', 'printf', '%s\\n', *words)
        self.assertEqual(output.split('\n')[:-1], words)

    def test_wrong_use_is_said_and_nothing_is_run(self):
        for words in ([self.path], [self.path, '--'], ['path', '--', 'true'], ['--', 'true'],
                      ['--read', '--write', self.path, '--', 'true'], ['--timeout', 'x', self.path, '--', 'true']):
            code, output, errors = self.run_aviary(*words)
            self.assertEqual((code, output), (2, ''), words)
            self.assertIn('Error: ', errors)

    def holder(self, *words, command='lock'):
        process = self.aviary(*words, '--', 'sh', '-c', 'echo in; read line', command=command,
                              stdin=subprocess.PIPE)
        self.assertEqual(process.stdout.readline(), 'in\n')
        return process

    def test_who_waits_too_long_gives_up(self):
        self.holder(self.path)
        for seconds in ('0', '0.3'):
            self.assertEqual(self.run_aviary('--timeout', seconds, self.path, '--', 'true')[0], 124)

    def test_readers_share_and_writers_do_not(self):
        reader = self.holder('--read', self.path)
        self.assertEqual(self.run_aviary('--read', '--timeout', '0', self.path, '--', 'true')[0], 0)
        self.assertEqual(self.run_aviary('--write', '--timeout', '0', self.path, '--', 'true')[0], 124)
        self.assertEqual(self.run_aviary('--timeout', '0', self.path, '--', 'true')[0], 124)
        reader.communicate('\n', timeout=20)
        self.assertEqual(self.run_aviary('--write', '--timeout', '0', self.path, '--', 'true')[0], 0)

    @needs_kazoo
    def test_every_mode_excludes_kazoo_by_default(self):
        from kazoo.client import KazooClient
        client = KazooClient(self.hosts)
        client.start()
        self.addCleanup(client.close)
        self.addCleanup(client.stop)

        def is_granted(lock):
            return lock.acquire(blocking=False) and lock.release()

        for mode, expected in (((), [False, False]), (('--write',), [False, False]), (('--read',), [True, False])):
            holder = self.holder(*mode, self.path)
            granted = [is_granted(kind(self.path)) for kind in (client.ReadLock, client.WriteLock)]
            self.assertEqual(expected, granted, mode)
            holder.communicate('\n', timeout=20)
            with client.Lock(self.path):
                self.assertEqual(self.run_aviary(*mode, '--timeout', '0', self.path, '--', 'true')[0], 124)

    def test_an_operator_breaks_a_lock_and_all_that_the_command_started_ends(self):
        # It outlives SIGTERM, and is killed before it has run for another session timeout.
        script = (f"trap '' TERM; sleep 600 & trap 'echo terminated; sleep {SESSION_SECONDS} && echo survived' TERM; "
                  'echo $! $AVIARY_NODE; wait; wait; sleep 600')
        process = self.aviary(self.path, '--', 'sh', '-c', script)
        child, node = process.stdout.readline().split()
        self.assertEqual(self.delete(node), 0)
        self.assertEqual(process.wait(20), 125)
        self.assertFalse(pathlib.Path(f'/proc/{child}').exists())
        self.assertEqual(process.stdout.read(), 'terminated\n')
        self.assertIn('there is no such node', process.stderr.read())

    def delete(self, node):
        return subprocess.run([AVIARY, 'shell', '--quiet', '-server', self.hosts, 'delete', node],
                              check=False).returncode

    def test_a_signal_while_waiting_leaves_no_node(self):
        self.holder(self.path)
        waiter = self.aviary(self.path, '--', 'true')
        wait_until(lambda: len(self.members(self.path)) == 2, what='that the second waits')
        waiter.send_signal(signal.SIGTERM)
        self.assertEqual(waiter.wait(20), 128 + signal.SIGTERM)
        self.assertEqual(len(self.members(self.path)), 1)

    def members(self, path):
        code, output, errors = self.run_aviary('--json', path, command='members')
        self.assertEqual((code, errors), (0 if output else 1, ''))
        return [json.loads(line) for line in output.splitlines()]

    def test_holders_and_waiters_are_shown_in_every_layout(self):
        client = self.server.client(ping_seconds=1)
        self.addCleanup(client.abandon)
        for path in ['', '/curator', '/curator/leases', '/curator/locks', '/kazoo', '/kazoo-__lock__', '/blocks',
                     '/blocks/7', '/blocks/8', '/group']:
            self.assertEqual(client.create('/layouts' + path).error, rawclient.OK)
        nodes = {
            'curator/leases/_c_a-lease-0000000000': 'first', 'curator/leases/_c_b-lease-0000000001': 'second',
            'curator/locks/_c_c-lock-0000000002': 'third', 'curator/leases/_c_c-lease-0000000002': 'third',
            'curator/locks/_c_d-lock-0000000003': 'fourth', 'kazoo/0123abcd': 'first',
            'kazoo-__lock__/4567__lock__0000000001': 'second', 'blocks/7/taken': 'first', 'claim': 'first',
            'group/a': 'first'}
        for path, text in nodes.items():
            self.assertEqual(client.create(f'/layouts/{path}', text.encode(), rawclient.EPHEMERAL).error, rawclient.OK)
        semaphore = ['holds first', 'holds second', 'waits third', 'waits fourth']
        expected = {'curator': semaphore, 'curator/leases': semaphore, 'kazoo': ['holds first', 'waits second'],
                    'blocks': ['holds first'], 'blocks/8': [], 'claim': ['holds first'], 'group': ['member first']}
        shown = {name: [f"{each['state']} {each['data']}" for each in self.members(f'/layouts/{name}')]
                 for name in expected}
        self.assertEqual(shown, expected)

    def test_who_leads_and_who_waits_is_shown(self):
        self.assertEqual(self.members(self.path), [])
        first = self.holder('--id', 'first', self.path, command='elect')
        second = self.aviary('--id', 'second', self.path, '--', 'sh', '-c', 'echo $AVIARY_TOKEN', command='elect')
        wait_until(lambda: len(self.members(self.path)) == 2, what='that the second waits')
        leader, waiter = self.members(self.path)
        self.assertEqual([leader['state'], leader['data']], ['holds', 'first'])
        self.assertEqual([waiter['state'], waiter['data']], ['waits', 'second'])
        _, table, _ = self.run_aviary(self.path, command='members')
        self.assertEqual([line.split()[0] for line in table.splitlines()], ['STATE', 'holds', 'waits'])
        first.communicate('\n', timeout=20)
        output, _ = second.communicate(timeout=20)
        self.assertEqual(int(output), waiter['token'])
        self.assertGreater(waiter['token'], leader['token'])

    @needs_kazoo
    def test_kazoo_wins_no_election_while_the_command_leads(self):
        client = harness.optional('kazoo.client').KazooClient(self.hosts)
        self.addCleanup(client.stop)
        client.start()
        election = client.Election(self.path, 'kazoo').lock

        leader = self.holder('--id', 'first', self.path, command='elect')
        self.assertFalse(election.acquire(blocking=False))
        self.assertEqual(['first'], election.contenders())
        leader.communicate('\n', timeout=20)

        self.assertTrue(election.acquire(timeout=20))
        self.assertEqual(124, self.run_aviary('--timeout', 0, self.path, '--', 'true', command='elect')[0])

    @needs_curator
    def test_a_latch_of_curator_waits_for_the_command_and_lists_it_twice(self):
        leader = self.holder('--id', 'first', self.path, command='elect')
        latch = subprocess.Popen(['java', *harness.QUICK_JVM, '-Dlog4j2.level=OFF',
                                  *peers.java_class('LatchCandidate', CURATOR_JARS), self.hosts, self.path],
                                 stdout=subprocess.PIPE, text=True)
        self.addCleanup(self.end, latch)
        self.assertEqual('first leads among first curator first\n', latch.stdout.readline())
        leader.communicate('\n', timeout=20)
        self.assertEqual('curator leads among curator\n', latch.stdout.readline())


@needs_aviary
class Parents(LockCase):
    settings = (*LockCase.settings, f'{ensembles.REAPER}=500')

    def test_only_the_layout_of_kazoo_creates_parents_that_stay(self):
        client = self.server.client(ping_seconds=1)
        self.addCleanup(client.abandon)
        for command in ('lock', 'elect'):
            for layout in ('kazoo', 'both', 'curator'):
                path = f'{self.path}-{command}-{layout}'
                self.assertEqual(0, self.run_aviary('--layout', layout, path, '--', 'true', command=command)[0])
            wait_until(lambda command=command: all(
                client.call(rawclient.EXISTS, rawclient.watch_record(f'{self.path}-{command}-{layout}')).error
                for layout in ('both', 'curator')), what='that the idle containers are removed')
            kept = client.call(rawclient.EXISTS, rawclient.watch_record(f'{self.path}-{command}-kazoo'))
            self.assertEqual(rawclient.OK, kept.error)


class ContentionOverTLS(harness.options.OverTLS, Contention):
    pass
