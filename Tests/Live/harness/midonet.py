"""The MidoNet example on three hosts, each with a server, and a real Redis."""

import re
import shlex
import shutil
import subprocess
import threading
import unittest

import harness
from harness.deployment import WAIT_SECONDS, DeploymentCase, wait
from harness.private_network import ADDRESS

PROGRAM = harness.EXAMPLES / "MidoNet"
REDIS = shutil.which("redis-server") or shutil.which("valkey-server")


class Console:
    """A process whose output is collected in `lines`, however much there is."""

    def __init__(self, case, *words):
        self.process = subprocess.Popen(
            words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.lines = []
        reader = threading.Thread(target=self.read, daemon=True)
        reader.start()
        for cleanup in (self.process.stdout.close, self.process.stdin.close, reader.join, self.kill):
            case.addCleanup(cleanup)

    def read(self):
        for line in self.process.stdout:
            self.lines.append(line.rstrip())

    def type(self, *lines):
        print(*lines, sep="\n", file=self.process.stdin, flush=True)

    def find(self, pattern, start=0):
        return re.search(pattern, "\n".join(self.lines[start:]))

    def wait_for(self, pattern, start=0):
        return wait(lambda: self.find(pattern, start), f"{pattern!r} from {self.process.args}")

    def kill(self):
        self.process.kill()
        self.process.wait()


@unittest.skipUnless(PROGRAM.exists(), "not built: Scripts/build --package-path Examples")
@unittest.skipUnless(REDIS, "redis-server is not installed")
class CloudCase(DeploymentCase):
    """The servers have no TTL nodes, so flow state can only be in Redis."""

    def setUp(self):
        super().setUp()
        self.deploy()
        self.servers = ",".join(host.hosts for host in self.hosts)
        self.redis = self.start_redis()

    def start_redis(self):
        redis = Console(self, REDIS, "--bind", ADDRESS, "--protected-mode", "no", "--save", "", "--dir", self.folder)
        redis.wait_for("Ready to accept connections")
        return redis

    def run_on(self, index, *words):
        host = self.hosts[index]
        return Console(self, *host.enter_network, PROGRAM, *words, "--server", self.servers, "--listen", host.ip)

    def agent(self, index):
        agent = self.run_on(
            index, "--host", f"h{index}", "--interactive", "--flow-store", f"redis://{ADDRESS}",
            "--fail-fast-timeout", "30")
        agent.wait_for("stores flow state in redis")
        return agent

    def api(self, *commands):
        """Returns the output of the last command."""
        for command in commands:
            run = subprocess.run(
                [PROGRAM, *shlex.split(command), "--server", self.servers],
                capture_output=True, text=True, check=False, timeout=WAIT_SECONDS)
            self.assertEqual(0, run.returncode, f"{command}: {run.stderr}")
        return run.stdout

    def wait_for_status(self, pattern):
        return wait(lambda: re.search(pattern, self.api("status")), f"{pattern!r} in the status")

    def carry(self, sender, command, receiver, pattern):
        """Retransmits a packet until it arrives."""
        start = len(receiver.lines)
        return wait(lambda: sender.type(command) or receiver.find(pattern, start), pattern)
