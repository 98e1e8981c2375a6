"""Loads three members with TLS with a seeded mix of nodes, idle clients, watches and slow readers, and stops one.

A member's use is its anonymous memory and its sockets, as the kernel reports them. A seed fails if that passes the
limit, or if a member closes or refuses a client while it is below three quarters of the limit.
"""

import argparse
import collections
import contextlib
import os
import random
import socket
import sys
import threading
import time

import harness
from harness import bulk, ensembles, operations

VALUE_BYTES = 100_000
# Rough costs, which only scale the mix to the limit.
CLIENT_BYTES, WATCH_BYTES, READER_BYTES = 30_000, 210, 400_000
SOCKET_BYTES = 4096
# A member acts on its last measurement, and a busy client notices later still.
RECENT_SECONDS = 3


class Gauge(threading.Thread):
    """Samples a member's use, and judges each client that it turns away by the samples before."""

    def __init__(self, member, limit):
        super().__init__(daemon=True)
        self.member, self.limit = member, limit
        self.samples, self.failures = [], []
        self.is_over = threading.Event()
        self.start()

    def run(self):
        while not self.is_over.is_set():
            with contextlib.suppress(FileNotFoundError):
                count = len(os.listdir(f"/proc/{self.member.process.pid}/fd"))
                sockets = count * SOCKET_BYTES + bulk.socket_bytes(self.member.tls_port)
                for _ in range(20):
                    self.samples.append((time.monotonic(), bulk.anonymous_bytes(self.member) + sockets))
                    time.sleep(0.01)

    def peak(self, since=0):
        return max(used for moment, used in [*self.samples, (since, 0)] if moment >= since) / self.limit

    def judge(self, what, since):
        if (share := self.peak(since - RECENT_SECONDS)) < 0.75:
            self.failures.append(f"member {self.member.identity} {what} at {share:.0%} of its limit")

    def end(self):
        self.is_over.set()
        self.join()


class Client:
    """Tries each member once when it has no connection, and sets its watches again."""

    def __init__(self, run, watches=0):
        self.run, self.watches = run, watches
        self.connection = self.session = self.gauge = None
        self.served_at = 0

    def attempt(self, action, *arguments):
        if not self.connection:
            return
        began = time.monotonic()
        try:
            action(self.connection, *arguments)
            self.served_at = began
        except OSError as error:
            self.disconnect()
            self.run.counts["closed"] += 1
            self.gauge.judge(f"closed a client ({error})", self.served_at)

    def connect(self):
        for gauge in self.run.random.sample(self.run.serving, len(self.run.serving)):
            if self.connection:
                return
            self.gauge, self.served_at = gauge, time.monotonic()
            try:
                self.connection = gauge.member.client(
                    timeout_milliseconds=ensembles.KEPT_MILLISECONDS, session=self.session, limit=120)
            except OSError:
                self.run.counts["refused"] += 1
                # Watches that a member has already proved too small for count as part of its use.
                gauge.judge("refused a client", 0 if self.watches else self.served_at)
                continue
            self.session = self.connection.session
            self.attempt(bulk.complete, bulk.leaked_watches(self.watches) if self.watches else [])

    def disconnect(self):
        if self.connection:
            self.connection.abandon()
        self.connection = None


class Run:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.limit = self.random.choice([48, 64, 96]) << 20
        self.nodes = 1 + self.draw(0.2) // VALUE_BYTES
        self.idle = [Client(self) for _ in range(2 * self.draw(0.5) // CLIENT_BYTES)]
        self.watchers = [Client(self, self.draw(0.6) // WATCH_BYTES) for _ in range(self.random.randrange(4))]
        self.readers = [Client(self) for _ in range(2 * self.draw(0.4) // READER_BYTES)]
        self.clients = [*self.idle, *self.watchers, *self.readers]
        self.random.shuffle(self.clients)
        self.counts, self.serving = collections.Counter(), []

    def draw(self, share):
        return int(self.random.uniform(0, share) * self.limit)

    def read_slowly(self, reader):
        def request(connection):
            # A large receive buffer would take the whole backlog, and hide slow progress from the server.
            connection.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 128 << 10)
            connection.socket.sendall(b"".join(connection.encode(*operations.get("/0")) for _ in range(30)))

        reader.attempt(request)
        for number in range(30):
            time.sleep(0.5 if number < 12 else 0)
            reader.attempt(lambda connection: connection.receive())

    def serve_everyone(self):
        for client in self.clients:
            client.connect()
        threads = [threading.Thread(target=self.read_slowly, args=[reader]) for reader in self.readers]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        for client in self.clients:
            client.attempt(bulk.complete, [operations.exists("/0")])

    def play(self, ensemble, cleanup):
        gauges = [Gauge(member, self.limit) for member in ensemble.start().members]
        for end in [*(gauge.end for gauge in gauges), *(client.disconnect for client in self.clients)]:
            cleanup.callback(end)
        self.serving = list(gauges)
        writer = ensemble.leader().client()
        bulk.complete(writer, (operations.create(f"/{number}", bytes(VALUE_BYTES)) for number in range(self.nodes)))
        writer.close_session()
        self.serve_everyone()
        stopped = self.serving.pop(self.random.randrange(3))
        stopped.end()
        stopped.member.terminate()
        ensemble.wait_until_serving([gauge.member for gauge in self.serving])
        for client in self.clients:
            if client.gauge is stopped:
                client.disconnect()
        self.serve_everyone()
        peak = max(gauge.peak() for gauge in gauges)
        print(f"{self.limit >> 20} MiB, {self.nodes} nodes, {len(self.idle)} idle, {len(self.readers)} readers,",
              f"watches {[each.watches for each in self.watchers]}: peak {peak:.0%},", dict(self.counts), flush=True)
        failures = [failure for gauge in gauges for failure in gauge.failures[:3]]
        failures += [f"member {gauge.member.identity} is dead" for gauge in self.serving if not gauge.member.is_running]
        return failures + [f"the use reached {peak:.0%} of the limit"] * (peak > 1)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument("--count", type=int, default=20)
    options = parser.parse_args()
    bulk.allow_many_connections()
    failed = 0
    for seed in range(options.seed, options.seed + options.count):
        print(f"seed {seed}: ", end="", flush=True)
        with harness.options.applied(tls=True), contextlib.ExitStack() as cleanup:
            run = Run(seed)
            ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3, settings=[f"memoryLimit={run.limit}"])
            cleanup.callback(ensemble.stop)
            if failures := run.play(ensemble, cleanup):
                failed += 1
                print(*(member.log_tail(8) for member in ensemble.members), sep="\n")
                print(*(f"FAILED {failure}" for failure in failures), sep="\n")
    print(f"{options.count - failed} passed, {failed} failed")
    sys.exit(failed > 0)
