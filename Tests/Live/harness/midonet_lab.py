"""The lab of MidoNet or openNetVM, driven through a shell inside it."""

import os
import shutil
import subprocess
import unittest

import harness
from harness.midonet import PROGRAM

END = "--- exit status "
VTEP_CTL = "vtep-ctl --timeout=30"
REMOTE_MACS = f"{VTEP_CTL} list-remote-macs midonet-5000"


@unittest.skipUnless(PROGRAM.exists(), "not built: Scripts/build --package-path Examples")
@unittest.skipUnless(os.geteuid() == 0 and os.path.exists("/dev/net/tun"), "TAP devices need root and /dev/net/tun")
@unittest.skipUnless(all(map(shutil.which, ("/usr/sbin/haproxy", "redis-server", "curl", "ping", "pgrep"))),
                     "haproxy, redis-server, curl, ping or pgrep is not installed")
class LabCase(unittest.TestCase):
    system, logs = "MidoNet", "agent-*.log"

    @classmethod
    def setUpClass(cls):
        programs = {"AVIARY": str(harness.BIN / "aviary"), cls.system.upper(): str(PROGRAM.with_name(cls.system))}
        cls.shell = subprocess.Popen(
            [harness.ROOT / f"Examples/{cls.system}/lab", "run", "bash"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            text=True, env=os.environ | programs)
        cls.addClassCleanup(cls.shell.communicate)
        cls.addClassCleanup(cls.shell.kill)

    def tearDown(self):
        print(self.attempt(f"tail -n 25 /run/lab/{self.logs}")[1])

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

    def download(self, client, server, address, faults):
        """The client reads one part after each fault. A part is larger than all socket buffers together."""
        self.sh(f"lab on {client} sh -c 'echo 4096 131072 1048576 > /proc/sys/net/ipv4/tcp_rmem'")
        self.sh(f"cd /run/lab; head -c {8 * (len(faults) + 1)}M /dev/urandom > {server}/www/big")
        self.sh(f"exec 4< <(lab on {client} curl -sS -m 280 {address}/big); head -c 8M <&4 > copy")
        for fault in faults:
            fault() if callable(fault) else self.sh(fault)
            self.sh("head -c 8M <&4 >> copy")
        self.assertEqual(self.sh(f"sha256sum < {server}/www/big"), self.sh("sha256sum < copy"))

    def capture(self, namespace, device, options=""):
        """Starts tcpdump, and returns the file with its text."""
        # An earlier test's tcpdump may still be running, and would overwrite a file with the same name.
        file = self.sh(f"mktemp /run/lab/capture-{namespace}-{device}.XXXXXX")
        self.sh(f"lab on {namespace} tcpdump -Z root -nl -i {device} {options} > {file} 2> {file}.errors &")
        self.eventually(f"grep listening {file}.errors")
        return file

    def python(self, namespace, code):
        return self.sh(f"lab on {namespace} python3 - << 'END'\nimport random, time\nfrom socket import *\n{code}\nEND")


@unittest.skipUnless(all(map(shutil.which, ("vtep-ctl", "tcpdump"))), "openvswitch-vtep or tcpdump is not installed")
class SwitchCase(LabCase):
    logs = "{agent,node}-*.log"

    def setUp(self):
        self.sh("[ -d /run/lab/rack ] || lab vtep")

    def elected(self, row):
        self.eventually(f"host=$(lab api status | grep '^{row}' | grep -o ' h[123]')")
        return self.sh("echo $host")

    def proxy(self):
        return self.elected("VTEPs")

    def controller(self):
        return self.elected("controller")
