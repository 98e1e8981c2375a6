"""The server finds its cgroup's memory limit, and warns before it is reached."""
import pathlib
import re
import shlex
import subprocess
import tempfile
import unittest

import harness
from harness import admin, doctor
from harness.marks import only_aviary

CGROUPS = '/sys/fs/cgroup'
PRIVATE_MOUNTS = ('unshare', '--map-root-user', '--mount')
WARNING = 'memory use is approaching the limit'


def has_private_mounts():
    return subprocess.run([*PRIVATE_MOUNTS, 'true'], capture_output=True, check=False).returncode == 0


@only_aviary
@unittest.skipUnless(has_private_mounts(), 'there are no mount namespaces here')
class MemoryLimit(unittest.TestCase):
    """The server sees the test's files in place of the machine's cgroups, which stay as they are."""

    def set_limit(self, limit):
        for mount in re.findall(rf'(?m)^\S+ {CGROUPS}/?(\S*) cgroup2? ', pathlib.Path('/proc/mounts').read_text()):
            (self.groups / mount).mkdir(exist_ok=True)
            for name in ('memory.max', 'memory.limit_in_bytes'):
                (self.groups / mount / name).write_text(f'{limit}\n')

    def test_log_metrics_and_doctor_warn_when_the_limit_is_lowered(self):
        self.groups = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix='aviary-cgroups-')))
        self.set_limit(1 << 30)
        script = shlex.quote(f'mount --bind {self.groups} {CGROUPS} && exec "$@"')
        port = harness.free_port()
        server = harness.Server(['admin.enableServer=true', f'admin.serverPort={port}', '4lw.commands.whitelist=*'],
                                f'{" ".join(PRIVATE_MOUNTS)} sh -c {script} sh {harness.server_template()}').start()
        self.addCleanup(server.stop)
        values = dict(line.split('\t') for line in server.words('mntr').splitlines())
        self.assertEqual(1 << 30, int(values['zk_memory_limit_bytes']))
        self.assertIn('os.memory.max=1024MB', server.words('envi'))
        self.assertEqual([], doctor.findings(server.hosts, 'memory'))
        self.assertNotIn(WARNING, server.log_text())

        limit = int(values['zk_memory_used_bytes']) * 4 // 3
        self.set_limit(limit)
        page = admin.Admin(port).ask('/metrics')[2]
        self.assertEqual(limit, float(re.search(r'(?m)^aviary_memory_limit_bytes (\S+)$', page)[1]))
        mebibytes = (limit + 2**19) // 2**20
        self.assertRegex(''.join(doctor.findings(server.hosts, 'memory')), rf'uses \d+ of {mebibytes} MiB')
        harness.wait_until(lambda: WARNING in server.log_text(), 60, 'a warning')
