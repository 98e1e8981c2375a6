"""Swift clients that hold a lock or a name, with default settings, on narrow links and through outages."""

import unittest

import harness
from harness import bulk, operations
from harness.deployment import DeploymentCase
from harness.marks import timed
from peers.recipes import Peer


@timed
class NarrowLink(DeploymentCase):
    """Each transfer takes about 7 s, and a lock is lost after 5 s without a confirmation."""

    def assert_lock_is_kept(self, kind, rate, count, size, folders=0, settings=()):
        client = self.deploy(*settings)[0].client()
        parents = [f"/jobs/{number}" for number in range(folders)]
        paths = [f"{parent}/{number}" for parent in parents or ["/jobs"] for number in range(count)]
        bulk.complete(client, map(operations.create, ["/jobs", *parents]))
        bulk.complete(client, (operations.create(path, bytes(size)) for path in paths), window=200)
        client.close_session()
        for host in self.hosts:
            host.narrow_clients(rate)
        holder = Peer("swift", ",".join(host.hosts for host in self.hosts), "transfer", "/jobs", kind)
        self.addCleanup(holder.stop)
        self.assertEqual([str(len(paths) * size), "same connection"], holder.end())

    def test_loading_a_cache_of_many_nodes_keeps_the_lock(self):
        self.assert_lock_is_kept("cache", "8mbit", 6000, 1000)

    def test_loading_a_cache_of_large_nodes_without_extensions_keeps_the_lock(self):
        self.assert_lock_is_kept("cache", "8mbit", 14, 500_000, settings=["keeperExtensions=false"])

    def test_loading_many_caches_at_once_keeps_the_lock(self):
        self.assert_lock_is_kept("caches", "8mbit", 20, 10_000, folders=35)

    def test_a_long_listing_keeps_the_lock(self):
        self.assert_lock_is_kept("listing", "8mbit", 700, 10_000)

    def test_pipelined_reads_keep_the_lock(self):
        self.assert_lock_is_kept("reads", "8mbit", 70, 100_000)

    def test_a_few_pipelined_reads_of_the_largest_values_keep_the_lock(self):
        self.assert_lock_is_kept("reads", "5mbit", 4, 1_000_000)

    def test_slow_uploads_keep_the_lock_and_the_connection(self):
        self.assert_lock_is_kept("writes", "2mbit", 3, 700_000)


@timed
class Outage(unittest.TestCase):
    def test_only_a_member_without_an_exclusive_claim_survives_an_outage(self):
        server = harness.Server()
        self.addCleanup(server.stop)
        server.start()
        members = [Peer("swift", server.hosts, "announce", "/group", kind, kind) for kind in ("exclusive", "shared")]
        for member in members:
            self.addCleanup(member.stop)
            member.wait_for("in")
        server.kill()
        members[0].wait_for("out")
        server.start().client().create("/group/end")
        self.assertEqual([["in", "out", "lost"], ["in", "out"]], [member.end() for member in members])
