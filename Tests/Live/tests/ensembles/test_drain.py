"""A stopping server answers every request that it has taken, and the lead goes where it is wanted."""

import contextlib
import re
import subprocess
import threading
import time

import harness
from harness import operations, rawclient
from harness.deployment import MAJORITY_START, DeploymentCase, children, routes, wait
from harness.marks import not_in_ci, timed
from harness.tools import binary

WINDOW = 50


class Pipeliner(threading.Thread):
    """Always has writes in flight, until its connection ends."""

    def __init__(self, host, prefix):
        super().__init__(daemon=True)
        self.client, self.prefix, self.acknowledged = host.client(timeout_milliseconds=40_000), prefix, 0
        self.start()

    def run(self):
        with contextlib.suppress(OSError, EOFError, rawclient.Refused), self.client.socket:
            for number in range(10**9):
                with contextlib.suppress(OSError):
                    self.client.send(*operations.create(f"/{self.prefix}-{number}"))
                if number >= WINDOW:
                    self.client.receive()
                    self.acknowledged += 1


@timed
class Draining(DeploymentCase):
    def test_every_applied_write_of_a_busy_client_is_acknowledged(self):
        hosts = self.deploy()
        for prefix, host in (("follower", hosts[1]), ("leader", hosts[0])):
            writer = Pipeliner(host, prefix)
            wait(lambda writer=writer: writer.acknowledged > WINDOW, "that the client writes")
            host.process.terminate()
            self.assertEqual(0, host.process.wait(60))
            writer.join(60)
            self.start(host)
            self.serving(*hosts)
            applied = sum(name.startswith(prefix) for name in hosts[2].nodes())
            self.assertEqual(applied, writer.acknowledged, prefix)

    def test_a_drain_waits_for_a_writer_that_pauses_but_not_for_a_reader(self):
        host = self.deploy()[1]
        reader, writer = host.client(), host.client()
        writer.send(*operations.create("/written"))
        wait(lambda: "written" in children(reader), "the write")
        host.process.terminate()
        self.assertEqual(b"", reader.socket.recv(1))

        def keep_sending(client):
            for _ in range(3):
                time.sleep(0.1)
                client.send(*operations.create("/late"))

        keep_sending(writer)
        self.assertRaises(OSError, keep_sending, reader)
        self.assertEqual(rawclient.OK, writer.receive().error)
        writer.abandon()
        self.assertEqual(0, host.process.wait(60))


@timed
@not_in_ci
class Priority(DeploymentCase):
    def test_a_priority_waits_for_a_fit_successor_and_a_spare_voter_and_says_so(self):
        preferred, *others = self.hosts
        for host in self.hosts:
            host.configure(self.hosts, f"leaderPriority={preferred.number}:10", MAJORITY_START)
        leader, other = self.start(*others)
        self.start(preferred)

        def wait_for_reason(reason):
            wait(lambda: reason in self.aviary("ensemble", "status", "--server", leader.hosts).stdout.decode(), reason)

        preferred.disk.become(sync_milliseconds=300)
        wait_for_reason("the disk of server 1 is too slow")
        preferred.disk.become(sync_milliseconds=60)
        other.kill()
        wait_for_reason(f"server {other.number} is down")
        time.sleep(35)
        self.assertNotIn("handing over", leader.log_text())
        self.start(other)
        self.new_leader(preferred)

    def test_the_lead_moves_to_the_preferred_voter_and_a_transfer_suspends_that(self):
        preferred, *others = self.hosts
        for host in self.hosts:
            host.configure(self.hosts, f"leaderPriority={preferred.number}:10", MAJORITY_START, harness.SUPER_DIGEST)
        self.start(*others)
        self.start(preferred)
        hosts = self.serving()
        clients = [host.client(timeout_milliseconds=40_000) for host in hosts]
        with self.delaying(routes(hosts[0], hosts[1:]), 0.02):
            wait(lambda: re.search(r"leader_round_trip_seconds\t0.0[4-9]", hosts[1].words("mntr")), "the distance")
            wait(lambda: [children(client) for client in clients] and preferred.mode() == "leader", "the handover")
        for number, client in enumerate(clients):
            self.assertEqual(rawclient.OK, client.create(f"/{number}").error)
        run = subprocess.run([binary(), "ensemble", "transfer", "--server", ",".join(host.hosts for host in hosts),
                              "--auth", "digest:super:secret"], text=True, capture_output=True, check=False)
        self.assertIn("leaderPriority is suspended for 60 minutes", run.stderr)
