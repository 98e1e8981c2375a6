"""Runs three members with TLS beside a watch leak, slow feed readers, overwrites and rolling restarts.

A member is killed if its anonymous memory exceeds the limit. Exits with 1 if a member dies, a write is refused,
a client other than the leaking one is closed for memory or loses its session, or nobody gets the lock for half a
session timeout.
"""

import argparse
import collections
import contextlib
import itertools
import random
import socket
import sys
import threading
import time

import harness
from harness import bulk, ensembles, operations, rawclient

SESSION_MILLISECONDS = 40_000
# A node's value, and what the node then counts for.
VALUE, NODE_BYTES = bytes(100), 223
METRICS = ("memory_dropped_connections_total", "memory_refused_sessions_total", "memory_refused_writes_total")


class Session:
    """Moves to another member when its connection breaks, and reads a large value after each move."""

    def __init__(self, members):
        self.members, self.client, self.credentials = members, None, None

    def run(self, requests):
        """The requests' errors; None if the connection broke."""
        try:
            if not self.client:
                member = random.choice(self.members)
                self.client = member.client(timeout_milliseconds=SESSION_MILLISECONDS, session=self.credentials)
                self.credentials = self.client.session
                self.client.call(*operations.get("/state", watch=True))
            return set(bulk.errors(self.client, requests))
        except OSError:
            if self.client:
                self.client.abandon()
            self.client = None
            return None

    def complete(self, *requests):
        while (errors := self.run(requests)) is None:
            time.sleep(0.01)
        if errors - {rawclient.OK, rawclient.NODE_EXISTS}:
            raise AssertionError(f"requests failed with {errors}")


class Campaign:
    def __init__(self, ensemble, options):
        self.ensemble, self.options = ensemble, options
        self.parents = (options.tree << 20) // NODE_BYTES // bulk.BATCH
        self.counts = collections.Counter()
        self.peak = self.longest_lock_wait = 0
        self.leaking_client = None
        self.failures, self.threads = [], []
        self.is_over = threading.Event()
        self.restart_order = itertools.cycle(ensemble.members)

    def every(self, seconds, action, *arguments):
        def repeat():
            try:
                while not self.is_over.wait(seconds):
                    action(*arguments)
            except (AssertionError, OSError, rawclient.Refused) as error:
                self.failures.append(f"{action.__name__}: {error}")
            finally:
                self.is_over.set()

        self.threads.append(threading.Thread(target=repeat, daemon=True))
        self.threads[-1].start()

    def enforce_limit(self):
        for member in self.ensemble.running:
            self.peak = max(self.peak, bulk.anonymous_bytes(member))
            if self.peak > self.options.limit << 20:
                member.kill()
                raise AssertionError(f"member {member.identity} exceeded its limit")

    def keep_alive(self, sessions):
        for session in sessions:
            session.complete(operations.exists("/state"))

    def lock(self, session):
        began = time.monotonic()
        session.complete(operations.create("/lock", flags=rawclient.EPHEMERAL), operations.delete("/lock"))
        session.complete(operations.create("/node"), operations.delete("/node"))
        self.counts["locks"] += 1
        self.longest_lock_wait = max(self.longest_lock_wait, time.monotonic() - began)
        if self.longest_lock_wait > SESSION_MILLISECONDS / 2000:
            raise AssertionError("no lock in time")

    def leak(self, session):
        try:
            session.complete(operations.exists("/state"))
        except rawclient.Refused:
            # Its watches fit on no member.
            self.counts["expiries of the leaking client"] += 1
            session.credentials = None
            return
        if session.client is not self.leaking_client:
            self.leaking_client = session.client
            session.run(bulk.leaked_watches(self.options.watches))

    def overwrite(self, session):
        paths = (f"/tree/{random.randrange(self.parents):07}/{random.randrange(bulk.BATCH)}" for _ in range(1000))
        session.complete(operations.multi([operations.set_data(path, VALUE) for path in paths]))

    def read_slowly(self, member):
        with (contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", member.tls_port), 10) as plain,
              harness.options.shared_tls_context().wrap_socket(plain, server_hostname="127.0.0.1") as reader):
            reader.sendall(b'feed {"path": "/tree"}\n')
            while reader.recv(16_000) and not self.is_over.wait(0.1):
                pass

    def count_remedies(self, member):
        self.ensemble.wait_until_serving([member])
        self.counts.update({name: bulk.monitored(member, name) for name in METRICS})

    def restart_next(self):
        member = next(self.restart_order)
        self.count_remedies(member)
        if status := member.terminate():
            raise AssertionError(f"member {member.identity} ended with status {status}")
        time.sleep(10)
        member.spawn()
        self.ensemble.wait_until_serving([member])
        self.counts["restarts"] += 1
        self.report()

    def report(self):
        print(f"peak {self.peak >> 20} MiB, slowest lock {self.longest_lock_wait:.1f} s,", dict(self.counts),
              flush=True)

    def run(self):
        members = self.ensemble.members
        writer, parent = Session(members), f"/tree/{bulk.STAMP}"
        paths = [parent, *(f"{parent}/{number}" for number in range(bulk.BATCH))]
        creates = operations.multi([operations.create(path, VALUE) for path in paths])
        writer.complete(operations.create("/state", bytes(600_000)), operations.create("/tree"))
        writer.complete(*(bulk.stamped(creates, number) for number in range(self.parents)))
        self.every(0.01, self.enforce_limit)
        sessions = [Session(members) for _ in range(self.options.clients)]
        for first in range(0, len(sessions), 100):
            self.every(5, self.keep_alive, sessions[first : first + 100])
        self.every(0.2, self.lock, Session(members))
        self.every(10, self.leak, Session(members))
        self.every(0.3, self.overwrite, writer)
        for member, pause in itertools.product(members, (1, 20)):
            self.every(pause, self.read_slowly, member)
        self.every(40, self.restart_next)
        if self.is_over.wait(60 * self.options.minutes):
            self.failures.append("the run ended early")
        self.is_over.set()
        for thread in self.threads:
            thread.join(30)
        self.failures += [f"member {member.identity} is dead" for member in members if not member.is_running]
        for member in self.ensemble.running:
            self.count_remedies(member)
            if "it is among the largest" in member.log_text():
                self.failures.append(f"member {member.identity} closed innocent clients")
            for ended in ("feed listings", "snapshot"):
                self.counts[f"ended {ended}"] += member.log_text().count(f"ended the {ended}")
        self.report()
        return self.failures


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--minutes", type=float, default=20)
    parser.add_argument("--limit", type=int, default=256, help="each member's memory, in MiB")
    parser.add_argument("--tree", type=int, default=64, help="the tree's size, in MiB")
    parser.add_argument("--clients", type=int, default=900)
    parser.add_argument("--watches", type=int, default=10_000_000, help="where the leak stops")
    options = parser.parse_args()
    bulk.allow_many_connections()
    # A snapshot about every half minute, so that overwrites meet many of them.
    settings = [f"memoryLimit={options.limit << 20}", "snapSizeLimitInKb=16384"]
    settings += ["feed.all.identity=world:anyone", "feed.all.path=/"]
    with harness.options.applied(tls=True):
        ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3, settings=settings)
        try:
            if failures := Campaign(ensemble.start(), options).run():
                sys.exit("\n".join([harness.log_tails(), *(f"FAILED {failure}" for failure in failures)]))
        finally:
            ensemble.stop()
