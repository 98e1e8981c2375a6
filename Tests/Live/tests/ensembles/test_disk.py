"""Disks that do less than they should: full ones, bad sectors, file systems that refuse a call, and
files of another user."""
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import tempfile
import threading
import time
import unittest

import harness
from harness import ensembles, operations, rawclient
from harness.admin import ADMIN_SETTINGS, Admin
from harness.marks import needs_apache, not_in_ci

ROOM = 12 << 20
NOBODY = '65534'
SNAPSHOT_CHECK = ('doctor', '--seconds', '0', '--only', 'snapshots')


def value(client, path):
    return client.call(rawclient.GET_DATA, rawclient.watch_record(path)).body.buffer()


def below(*words):
    """The template of a server that another command starts."""
    own = harness.command_line(harness.server_template(), '{cfg}')
    return shlex.join([*map(str, words), *own])


def can_trace():
    if not shutil.which('strace'):
        return False
    return subprocess.run(['strace', '-qq', '-o', '/dev/null', 'true'], capture_output=True).returncode == 0


@unittest.skipIf(harness.is_apache(), 'Apache ends when its log cannot be written')
class FullDisk(unittest.TestCase):
    """On a file system of its own in memory, which takes the rights to mount one."""

    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix='aviary-disk-')
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name) / 'small'
        self.folder.mkdir()
        command = ['mount', '-t', 'tmpfs', '-o', f'size={ROOM}', 'tmpfs', str(self.folder)]
        if os.geteuid() != 0 or subprocess.run(command, capture_output=True).returncode != 0:
            self.skipTest('no file system can be mounted here')
        self.addCleanup(subprocess.run, ['umount', '-l', str(self.folder)], check=True)

    def mntr(self, key):
        lines = dict(line.split('\t', 1) for line in self.server.words('mntr').splitlines())
        return lines[f'zk_{key}']

    def serve(self, *settings):
        self.server = harness.Server(('preAllocSize=64', *settings), directory=self.folder)
        self.server.log = self.folder.parent / 'server.log'
        self.addCleanup(self.server.stop)
        self.server.start()

    def health(self, code, *words):
        run = subprocess.run([harness.BIN / 'aviary', *words, self.server.hosts], capture_output=True, text=True,
                             timeout=60)
        self.assertEqual(code, run.returncode, run.stdout + run.stderr)
        return run.stdout

    def fill(self):
        """The name of a file that takes all the room that is left."""
        filler = self.folder / 'filler'
        # A buffer could keep the rest of a short write, and fail again when the file is closed.
        with open(filler, 'wb', buffering=0) as file:
            try:
                while True:
                    file.write(bytes(1 << 16))
            except OSError:
                return filler

    def test_what_a_leader_has_replaced_gives_way_to_writes(self):
        self.serve()
        replaced = self.server.data / 'version-2' / 'replaced.1.log.1'
        replaced.write_bytes(bytes(4 << 20))
        self.fill()
        writer = self.server.client()
        for number in range(200):
            self.assertEqual(0, writer.create(f'/n{number}', bytes(2000)).error)
        self.assertFalse(replaced.exists())
        self.assertIn('the disk was full', self.server.log_text())
        self.assertNotIn('the log cannot be written', self.server.log_text())

    def write(self, count):
        writer = self.server.client(limit=60)
        for _ in range(count):
            self.assertEqual(0, writer.call(rawclient.SET_DATA, rawclient.set_record('/', bytes(10_000))).error)

    def snapshots(self):
        return sorted((self.server.data / 'version-2').glob('snapshot.*'))

    def test_the_oldest_snapshots_give_way_to_writes(self):
        self.serve('autopurge.snapRetainCount=30')
        self.write(3 * ROOM // 10_000)
        self.assertGreater(len(self.snapshots()), 2)
        self.assertIn('the oldest snapshots and logs were deleted early', self.server.log_text())

    def overwrite_a_tree(self, byte_count, *settings):
        """Writes three times the size of the disk, slowly enough for each snapshot to end first."""
        admin = Admin(harness.free_port())
        self.serve(*ADMIN_SETTINGS, f'admin.serverPort={admin.port}', *settings)
        writer, count, known_files = self.server.client(), byte_count // 10_080, set()

        def has_snapshot_ended():
            """The files do not show a snapshot whose thread has yet to run, or its purge."""
            return json.loads(admin.ask('/api/storage')[2]).get('isWriting') is False

        for number in range(3 * ROOM // 10_000):
            request = operations.create if number < count else operations.set_data
            self.assertEqual(0, writer.call(*request(f'/{number % count}', os.urandom(10_000))).error)
            # Each snapshot rolls the log.
            if (files := set(os.listdir(self.server.data / 'version-2'))) != known_files:
                known_files = files
                harness.wait_until(has_snapshot_ended, what='a snapshot')
        self.assertNotIn('snapshot failed', self.server.log_text())
        self.assertEqual(10_000, len(value(self.server.restart().client(), '/1')))

    def test_a_disk_with_room_for_three_snapshots_never_fills(self):
        self.overwrite_a_tree(ROOM * 22 // 100)

    @not_in_ci
    def test_room_is_made_for_compressed_snapshots(self):
        self.overwrite_a_tree(ROOM * 22 // 100, 'snapshot.compression.method=gz')

    @not_in_ci
    def test_nothing_goes_early_while_the_next_snapshot_and_its_log_fit(self):
        self.overwrite_a_tree(ROOM // 9)
        self.assertNotIn('deleted early', self.server.log_text())

    @not_in_ci
    def test_a_failed_snapshot_is_reported_until_a_retry_succeeds(self):
        self.serve('snapCount=300', f'dataLogDir={self.folder.parent}/logs')
        filler = self.fill()
        os.truncate(filler, filler.stat().st_size - (1 << 20))
        writer = self.server.client()
        for number in range(300):
            self.assertEqual(0, writer.create(f'/{number}', bytes(10_000)).error)
        # A snapshot is due once the writes outnumber the nodes.
        self.write(20)
        harness.wait_until(lambda: 'snapshot failed' in self.server.log_text(), 60)

        self.server.words('srst')
        self.assertEqual('1', self.mntr('snapshot_failed'))
        self.assertIn('could not write its last snapshot', self.health(1, *SNAPSHOT_CHECK))

        # No further write makes a snapshot due.
        filler.unlink()
        harness.wait_until(lambda: self.mntr('snapshot_failed') == '0', 120)
        self.assertGreater(self.snapshots()[-1].stat().st_size, 3_000_000)
        self.health(0, *SNAPSHOT_CHECK)

    def test_a_failed_purge_is_not_a_failed_snapshot(self):
        self.serve('snapCount=20')
        # A mount point cannot be deleted.
        (oldest,) = self.snapshots()
        subprocess.run(['mount', '--bind', oldest, oldest], check=True)

        def purge_has_failed():
            self.write(20)
            return 'Device or resource busy' in self.server.log_text()
        harness.wait_until(purge_has_failed, 60)

        self.assertEqual('0', self.mntr('snapshot_error_count'))
        self.assertIn('could not delete old snapshots and logs', self.server.log_text())
        self.health(0, *SNAPSHOT_CHECK)

    def test_a_server_starts_on_a_full_disk_with_a_torn_log(self):
        self.serve('snapCount=100', 'autopurge.snapRetainCount=30')
        self.write(800)
        self.server.restart().client().create('/torn', b'x' * 20_000)
        self.server.kill()
        log = max((self.server.data / 'version-2').glob('log.*'), key=lambda file: int(file.suffix[1:], 16))
        os.truncate(log, 10_000)
        self.fill()
        self.server.start()
        self.write(200)
        self.assertIn('the disk has no room for a copy', self.server.log_text())

    def test_a_member_without_purging_deletes_nothing_and_starts_when_there_is_room(self):
        self.serve('snapCount=100', 'autopurge.purgeInterval=0')
        self.write(500)
        self.server.terminate()
        (self.server.data / 'myid').write_text('1')
        with open(self.server.configuration, 'a') as file:
            file.write('standaloneEnabled=false\ninitLimit=10\nsyncLimit=5\n')
            file.write(f'server.1=127.0.0.1:{harness.free_port()}:{harness.free_port()}\n')
        self.server.start().terminate()
        before, filler = self.snapshots(), self.fill()
        self.server.spawn()
        harness.wait_until(lambda: 'No space left' in self.server.log_text(), 60, 'that it finds the disk full')
        filler.unlink()
        self.server.wait_until_up()
        self.write(1)
        self.assertLessEqual(set(before), set(self.snapshots()))

    def test_a_preallocation_in_bytes_is_capped(self):
        self.serve('preAllocSize=67108864')
        self.write(1)
        self.assertLess((self.server.data / 'version-2/log.1').stat().st_size, ROOM // 8)
        self.assertIn('preAllocSize is in KiB', self.server.log_text())

    def test_writes_wait_and_reads_go_on_until_there_is_room(self):
        self.serve()
        writer, reader = self.server.client(limit=60), self.server.client()
        self.assertEqual(0, writer.create('/before', b'kept').error)
        filler = self.fill()

        answers = []

        def write():
            for number in range(200):
                answers.append(writer.create(f'/n{number}', bytes(2000)).error)

        thread = threading.Thread(target=write)
        thread.start()
        harness.wait_until(lambda: self.mntr('log_writable') == '0', 30, 'the disk was full')
        written = len(answers)
        for _ in range(20):
            self.assertEqual(b'kept', value(reader, '/before'))
        time.sleep(1.5)
        self.assertEqual(written, len(answers), 'a write was answered that could not be durable')
        self.assertIn('the log cannot be written', self.server.log_text())
        self.assertNotEqual('0', self.mntr('unrecoverable_error_count'))
        self.assertIn('No space left on device', self.health(1, 'status'))
        found = self.health(1, 'doctor', '--seconds', '0', '--only', 'stalled-writes,disk-space')
        self.assertRegex(found, r'cannot write its log(?s:.*)has 0 of 12 MiB free')

        filler.unlink()
        thread.join(30)
        self.health(0, 'status')
        self.assertEqual([0] * 200, answers)
        self.assertEqual('1', self.mntr('log_writable'))
        self.assertIn('the log can be written again', self.server.log_text())
        writer.abandon()
        self.server.restart()
        after = self.server.client()
        self.assertEqual(b'kept', value(after, '/before'))
        self.assertEqual(bytes(2000), value(after, '/n199'))


class OwnDirectory(unittest.TestCase):
    """Servers on one directory, one after the other."""

    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix='aviary-disk-')
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def serve(self, *settings, template=None):
        server = harness.Server(settings, template=template, directory=self.folder)
        self.addCleanup(server.stop)
        return server.start()

    def leave(self, *settings, starts=1):
        """Directories as a server leaves them that is killed after some writes; each start that reads a
        log writes a snapshot."""
        for start in range(starts):
            server = self.serve(*settings)
            client = server.client()
            for number in range(5):
                self.assertEqual(0, client.create(f'/{start}-{number}', b'kept').error)
            client.abandon()
            harness.wait_until(lambda: len(self.files('snapshot')) == start + 1, what='a snapshot')
            server.kill()

    def files(self, kind):
        return sorted((self.folder / 'data' / 'version-2').glob(f'{kind}.*'),
                      key=lambda path: int(path.suffix[1:], 16))


@unittest.skipIf(harness.is_apache(), 'these are about the system calls of Aviary')
@unittest.skipUnless(can_trace(), 'strace is not installed, or may not trace')
class RefusedCalls(OwnDirectory):

    def traced(self, *options):
        """The template of a server whose calls are seen, and may be answered otherwise."""
        self.trace = self.folder / 'trace'
        return below('strace', '-D', '-f', '-qq', '-y', '-o', self.trace, *options)

    def test_room_is_not_made_by_writing_to_each_block(self):
        server = self.serve('preAllocSize=4096', template=self.traced(
            '-e', 'trace=fallocate,pwrite64', '-e', 'inject=fallocate:error=EOPNOTSUPP'))
        self.assertEqual(0, server.client().create('/a', b'1').error)
        self.assertEqual(0, server.terminate())
        calls = self.trace.read_text()
        self.assertIn('(INJECTED)', calls)
        self.assertEqual([], re.findall(r'pwrite64\(.*, "\\0", 1, .*', calls))

    def test_a_snapshot_on_a_bad_sector_is_passed_over(self):
        self.leave(starts=2)
        newest = self.files('snapshot')[-1]
        server = self.serve(template=self.traced(
            '-P', newest, '-e', 'trace=pread64', '-e', 'inject=pread64:error=EIO'))
        self.assertEqual(b'kept', value(server.client(), '/1-4'))
        self.assertIn(f'skipped a snapshot: cannot read {newest}', server.log_text())

    def test_directories_that_cannot_be_synced_are_warned_about_once(self):
        self.leave()
        server = self.serve(template=self.traced('-e', 'trace=fsync', '-e', 'inject=fsync:error=EINVAL'))
        self.assertEqual(0, server.client().create('/a', b'1').error)
        self.assertEqual(1, server.log_text().count('cannot fsync directories'))

    def test_what_a_killed_server_wrote_is_synced_before_it_counts(self):
        self.leave('preAllocSize=0')
        log = self.files('log')[-1]
        self.serve('preAllocSize=0', template=self.traced('-e', 'trace=fdatasync'))
        self.assertRegex(self.trace.read_text(), rf'fdatasync\(\d+<{log}>')

    @needs_apache
    def test_apache_starts_where_a_member_had_not_saved_its_new_epoch(self):
        ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3)
        self.addCleanup(ensemble.stop)
        late = ensemble.start()[1]
        late.terminate()
        ensemble.restart(ensemble.leader())
        ensemble.leader().write_many('/missed', 10)
        epochs = late.data / 'version-2'
        late.template = self.traced('-P', epochs / 'currentEpoch.new', '-e', 'trace=/^rename',
                                    '-e', 'inject=/^rename:signal=KILL')
        late.spawn()
        late.process.wait(ensembles.LONGEST_WAIT_SECONDS)
        last = max(int(name[4:], 16) for name in late.files('log'))
        self.assertLess(int((epochs / 'currentEpoch').read_text()), last >> 32)
        late.become(ensembles.APACHE)
        late.spawn()
        ensemble.wait_until_in_step()


@unittest.skipIf(harness.is_apache(), 'Apache begins a log of its own at each start')
@unittest.skipUnless(os.geteuid() == 0 and shutil.which('setpriv'), 'only root can be another user')
class AnotherUser(OwnDirectory):

    def test_a_server_goes_on_beside_files_that_it_may_only_read(self):
        self.leave(starts=2)
        for folder in (self.folder, self.folder / 'data', self.folder / 'data' / 'version-2'):
            folder.chmod(0o777)
        server = self.serve(template=below(
            'setpriv', f'--reuid={NOBODY}', f'--regid={NOBODY}', '--clear-groups'))
        client = server.client()
        self.assertEqual(b'kept', value(client, '/1-4'))
        self.assertEqual(0, client.create('/mine', b'new').error)
        client.abandon()
        server.restart()
        self.assertEqual(b'new', value(server.client(), '/mine'))

    def test_a_log_that_may_not_be_created_is_reported_as_a_permission_error(self):
        self.leave()
        files = self.folder / 'data' / 'version-2'
        for folder in (self.folder, files.parent, files):
            folder.chmod(0o777)
        server = self.serve(template=below('setpriv', f'--reuid={NOBODY}', f'--regid={NOBODY}', '--clear-groups'))
        files.chmod(0o555)
        # A new session is the first write.
        connecting = threading.Thread(target=lambda: server.client(limit=60).abandon())
        connecting.start()
        harness.wait_until(lambda: 'the log cannot be written' in server.log_text(), what='the error')
        files.chmod(0o777)
        connecting.join()
        self.assertRegex(server.log_text(), r'cannot create \S+/log\.\w+: Permission denied')
