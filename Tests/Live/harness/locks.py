"""A base class for tests of `aviary lock` and its relatives."""

import pathlib
import shutil
import signal
import subprocess
import tempfile

import harness

AVIARY = harness.BIN / 'aviary'
SESSION_SECONDS = 4.0


class LockCase(harness.ServerCase):
    settings = ('tickTime=500', 'minSessionTimeout=1000')

    def setUp(self):
        super().setUp()
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix='aviary-locks-'))
        self.addCleanup(shutil.rmtree, self.folder, ignore_errors=True)
        self.hosts = self.server.hosts

    def aviary(self, *words, command='lock', hosts=None, **options):
        """A command of aviary's that ends with the test."""
        process = subprocess.Popen(
            [AVIARY, command, '-server', hosts or self.hosts, '--session-timeout', str(SESSION_SECONDS),
             *map(str, words)], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, **options)
        self.addCleanup(self.end, process)
        return process

    def run_aviary(self, *words, **options):
        process = self.aviary(*words, **options)
        output, errors = process.communicate(timeout=60)
        return process.returncode, output, errors

    @staticmethod
    def end(process):
        if process.poll() is None:
            process.send_signal(signal.SIGCONT)
            process.kill()
        process.communicate()

    def lines(self, name):
        path = self.folder / name
        return path.read_text().splitlines() if path.exists() else []

    def tokens(self, name):
        return [int(line.split()[0]) for line in self.lines(name)]
