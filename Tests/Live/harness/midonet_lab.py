"""MidoNet's lab, driven through a shell inside it."""

import os
import shutil
import subprocess
import unittest

import harness
from harness.midonet import PROGRAM

END = "--- exit status "


@unittest.skipUnless(PROGRAM.exists(), "not built: Scripts/build --package-path Examples")
@unittest.skipUnless(os.geteuid() == 0 and os.path.exists("/dev/net/tun"), "TAP devices need root and /dev/net/tun")
@unittest.skipUnless(all(map(shutil.which, ("/usr/sbin/haproxy", "redis-server", "curl", "ping", "pgrep"))),
                     "haproxy, redis-server, curl, ping or pgrep is not installed")
class LabCase(unittest.TestCase):
    has_real_timeouts = True

    @classmethod
    def setUpClass(cls):
        cls.shell = subprocess.Popen(
            [harness.ROOT / "Examples/MidoNet/lab", "run", "bash"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            text=True, env=os.environ | {"AVIARY": str(harness.BIN / "aviary"), "MIDONET": str(PROGRAM)})
        cls.addClassCleanup(cls.shell.communicate)
        cls.addClassCleanup(cls.shell.kill)

    def tearDown(self):
        print(self.attempt("tail -n 25 /run/lab/agent-*.log")[1])

    def attempt(self, command):
        print(f"{{ {command}\n}} < /dev/null 2>&1; printf '\\n{END}%d\\n' $?", file=self.shell.stdin, flush=True)
        lines = []
        for line in self.shell.stdout:
            if line.startswith(END):
                return int(line.removeprefix(END)), "".join(lines).strip()
            lines.append(line)
        raise AssertionError("the lab has ended")

    def sh(self, command):
        status, output = self.attempt(command)
        self.assertEqual(0, status, f"{command}: {output}")
        return output

    def eventually(self, command):
        """Repeats a command until it succeeds."""
        self.sh(f"end=$((SECONDS + 120)); until {command}; do ((SECONDS < end)) || break; sleep 0.2; done;"
                " ((SECONDS < end))")

    def curl(self, machine, target):
        return self.sh(f"lab on {machine} curl -sS -m 30 {target}")

    def python(self, namespace, code):
        return self.sh(f"lab on {namespace} python3 - << 'END'\nimport random, time\nfrom socket import *\n{code}\nEND")
