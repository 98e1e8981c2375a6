"""The harness's preloaded libraries, with /dev/shm mounted as in a Docker container."""
import os
import pathlib
import subprocess
import sys
import time
import unittest

from harness import preloads

YEAR = 365 * 86400
MOUNT = 'mount -t tmpfs -o noexec shm /dev/shm && exec "$@"'
SHOW_WRONG_CLOCK = f"""
import atexit, subprocess
from harness import doctor, process_faults
clock = process_faults.Conditions(doctor.directory_in_memory(atexit.register) / 'faults', process_faults.library())
clock.become(clock_seconds={2 * YEAR})
subprocess.run(['/bin/date', '+%s'], env=clock.environment, check=True)
"""


@unittest.skipUnless(preloads.compiler(), 'there is no C compiler')
class NoExecutableMemory(unittest.TestCase):

    def show_wrong_clock(self, **variables):
        if subprocess.run(['unshare', '--mount', 'true'], capture_output=True, check=False).returncode:
            self.skipTest('a mount namespace needs root')
        command = ['unshare', '--mount', 'sh', '-c', MOUNT, 'sh', sys.executable, '-B', '-c', SHOW_WRONG_CLOCK]
        return subprocess.run(command, cwd=pathlib.Path(__file__).parents[2], env=os.environ | variables,
                              capture_output=True, text=True, check=False)

    def test_a_fault_reaches_a_process_whose_files_are_in_memory(self):
        run = self.show_wrong_clock()
        self.assertEqual(0, run.returncode, run.stderr)
        self.assertGreater(int(run.stdout), time.time() + YEAR)

    def test_a_library_that_cannot_be_loaded_is_an_error(self):
        self.assertIn('set TMPDIR', self.show_wrong_clock(TMPDIR='/dev/shm').stderr)
