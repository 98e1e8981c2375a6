"""Feeds one script to zkCli.sh against Apache's server and against the server under test, and
compares what the shell prints, line by line.

Both servers are fresh and have one client, so that versions, counters and zxids are compared as
they are. Masked is only what cannot be the same in two runs:
  - the value of `ctime` and `mtime`, if it is a date;
  - session ids, by the order of their first appearance;
  - the server's port;
  - that a deleteall failed, which the client forgets now and then (it lets go of the semaphore
    before it notes the failure in ZKUtil.deleteInBatch); what it left is looked at instead.
getEphemerals and whoami are sorted, since Apache keeps paths and identities in hash sets, and so are
the events of removewatches: the client has them in a hash map (WatchDeregistration.unregister), whose
keys hash differently in each JVM. Nothing else is reordered; the shell itself sorts children.
"""
import difflib
import threading
import unittest

import harness
from harness.marks import not_in_ci
from harness.zkcli import play, shoot
from harness.zkcli_script import ONE_SHOTS, RECONFIG_SCRIPT, RECONFIG_SETTINGS, SCRIPT, SETTINGS


def event(kind, path):
    """What the shell prints for a watch."""
    return ('out: ', 'out: WATCHER::', 'out: ',
            f'out: WatchedEvent state:SyncConnected type:{kind} path:{path}')


# Where Aviary, which follows 3.9.5, answers differently from Debian's 3.8.0: section and command,
# the reason, and what the command prints then. Anything else that differs fails, and so does a line
# here that is no longer true.
EXISTS_NEEDS_READ = '3.8.0 does not ask for READ on exists'
ONE_MODE_A_PATH = '3.8.0 keeps one mode of persistent watch a path, 3.9 keeps each that was added'
DIFFERENT = {
    ('acl', 'stat /nobody'): (EXISTS_NEEDS_READ, ('err: Insufficient permission : /nobody',)),
    ('acl', 'stat /a/b'): (EXISTS_NEEDS_READ, ('err: Insufficient permission : /a/b',)),
    ('acl', 'stat /wo'): (EXISTS_NEEDS_READ, ('err: Insufficient permission : /wo',)),
    ('add_watch', 'create /aw/c'): (ONE_MODE_A_PATH, (
        *event('NodeCreated', '/aw/c'), *event('NodeChildrenChanged', '/aw'),
        'err: Created /aw/c')),
    ('add_watch', 'set /aw/c y'): (ONE_MODE_A_PATH, event('NodeDataChanged', '/aw/c')),
    ('add_watch', 'set /aw kept'): (
        '3.8.0 drops a persistent watch when data watches are removed',
        event('NodeDataChanged', '/aw')),
}


def on_both(work):
    """Does the work for both servers at the same time; returns Apache's result and the other's."""
    results, errors = {}, {}

    def run(which, template):
        try:
            results[which] = work(template)
        except BaseException as error:  # is raised again below
            errors[which] = error

    threads = [threading.Thread(target=run, args=pair)
               for pair in (('apache', 'apache'), ('tested', harness.server_template()))]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    for which, error in errors.items():
        raise AssertionError(f'{which}: {error!r}') from error
    return results['apache'], results['tested']


def whole_run(template):
    """Everything that is compared, from one fresh server and one more with reconfig enabled."""
    server = harness.Server(SETTINGS, template).start()
    try:
        result = play(server, SCRIPT)
        client = server.client()
        client.create('/shot')
        client.create('/shot/x', b'data')
        client.close_session()
        result['one_shots'] = [(' '.join(words), shoot(server, words)) for words, _ in ONE_SHOTS]
    finally:
        server.stop()
    server = harness.Server(RECONFIG_SETTINGS, template).start()
    try:
        result |= play(server, RECONFIG_SCRIPT)
    finally:
        server.stop()
    return result


@not_in_ci
@unittest.skipUnless(
    harness.has_apache(), "java or Apache's jars are not installed (Debian package zookeeper)")
class ZkcliComparison(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.apache, cls.tested = on_both(whole_run)

    def compare(self, section):
        apache, tested = self.apache[section], self.tested[section]
        self.assertEqual([line for line, _ in apache], [line for line, _ in tested])
        wrong = []
        for (line, expected), (_, printed) in zip(apache, tested):
            if (section, line) in DIFFERENT and not harness.is_apache():
                _, expected = DIFFERENT[section, line]
            if printed != expected:
                lines = difflib.ndiff(expected, printed)
                wrong.append('\n'.join((line, *('    ' + each.rstrip() for each in lines))))
        if wrong:
            self.fail(f'{len(wrong)} commands print something else\n' + '\n'.join(wrong))

    def test_one_shots(self):
        self.compare('one_shots')
        for (line, printed), (_, code) in zip(self.tested['one_shots'], ONE_SHOTS):
            self.assertEqual(printed[0], f'exit code {code}', line)

    def test_named_differences_are_in_the_script(self):
        known = {(section, line) for section, lines in self.apache.items() for line, _ in lines}
        self.assertEqual(set(DIFFERENT) - known, set())


def section_test(section):
    return lambda case: case.compare(section)


for name in (*SCRIPT, *RECONFIG_SCRIPT):
    setattr(ZkcliComparison, 'test_' + name, section_test(name))
