"""Faults of the leader, with TLS and the default timeouts."""

import contextlib
import signal
import time

from harness import rawclient
from harness.deployment import routes, wait
from harness.secured import DEFAULT_TIMEOUTS, SecuredCase, reconfigure


class FailoverCase(SecuredCase):
    """Each fault lasts while its block runs, and yields the members whose process ends."""

    def deploy(self, *settings):
        self.configure(self.hosts, self.hosts, *DEFAULT_TIMEOUTS, "admin.enableServer=false", *settings)
        return self.start(*self.hosts)

    def others(self, leader):
        return [host for host in self.hosts if host is not leader]

    @contextlib.contextmanager
    def kill(self, leader, number=signal.SIGKILL):
        leader.process.send_signal(number)
        leader.process.wait()
        yield [leader]
        leader.spawn()

    def terminate(self, leader):
        return self.kill(leader, signal.SIGTERM)

    @contextlib.contextmanager
    def pause(self, leader):
        leader.process.send_signal(signal.SIGSTOP)
        time.sleep(3)
        leader.process.send_signal(signal.SIGCONT)
        yield []

    @contextlib.contextmanager
    def blackout(self, leader):
        with self.dropping(routes(leader, self.others(leader))):
            time.sleep(1)
        yield []

    @contextlib.contextmanager
    def transfer(self, leader):
        self.aviary("ensemble", "transfer", "--server", ",".join(host.hosts for host in self.hosts))
        self.assertNotEqual("leader", leader.mode())
        yield []

    @contextlib.contextmanager
    def reconfiguration(self, leader):
        epoch, follower = leader.epoch(), self.others(leader)[0]
        leader.line = leader.line.replace(":2888:", ":2889:")
        self.assertEqual(rawclient.OK, reconfigure(follower, lines=",".join(host.line for host in self.hosts)))
        wait(lambda: int(follower.field("Zxid") or "0", 16) >> 32 > epoch, "the next epoch")
        yield []
