"""Settings and metrics with which Aviary behaves like ZooKeeper 3.10. TLS has test_separate_stores.py."""

import os
import random
import socket
import unittest
from unittest import mock

import harness
from harness import bulk, ensembles, operations
from harness.marks import only_aviary
from harness.rawclient import OK

BAD_ARGUMENTS = -8
SEED = int(os.environ.get("AVIARY_SEED", "1"))
IPV4_FLAG = "-Djava.net.preferIPv4Stack="
# Apache's check for Nagios reads no more of mntr.
NAGIOS_BYTES = 2048
# Apache prints these before its counters and summaries.
GAUGES = ("version", "server_state", "peer_state", "learners", "synced_followers", "synced_non_voting_followers",
          "synced_observers", "pending_syncs", "quorum_size", "leader_uptime", "last_proposal_size",
          "min_proposal_size", "max_proposal_size", "min_latency", "avg_latency", "max_latency", "packets_received",
          "packets_sent", "num_alive_connections", "outstanding_requests", "znode_count", "watch_count",
          "ephemerals_count", "approximate_data_size", "global_sessions", "local_sessions", "uptime",
          "open_file_descriptor_count", "max_file_descriptor_count", "last_client_response_size",
          "min_client_response_size", "max_client_response_size", "connection_drop_probability", "auth_failed_count",
          "outstanding_tls_handshake", "non_mtls_local_conn_count", "non_mtls_remote_conn_count")


class OneServer(unittest.TestCase):
    def start(self, *settings, flags=""):
        server = harness.Server(settings)
        self.addCleanup(server.stop)
        server.environment = {"JDK_JAVA_OPTIONS" if harness.is_apache() else "SERVER_JVMFLAGS": flags}
        return server.start()

    def client(self, server):
        client = server.client()
        self.addCleanup(client.abandon)
        return client


class MultiReadLimits(OneServer):
    def error(self, client, requests):
        return client.call(*operations.multi_read(requests)).error

    def test_the_operations_are_limited_by_a_key_or_a_flag(self):
        limit = random.Random(SEED).randint(1, 50)
        setting = f"multiRead.maxOps={limit}"
        for server in (self.start(setting), self.start(flags=f"-Dzookeeper.{setting}")):
            client = self.client(server)
            errors = [self.error(client, [operations.get("/")] * count) for count in (limit, limit + 1, 1)]
            self.assertEqual([OK, BAD_ARGUMENTS, OK], errors, f"seed {SEED}")
            self.assertEqual(OK, client.call(*operations.multi([operations.check("/")] * (limit + 1))).error)

    def test_values_and_names_count_towards_the_limit_of_bytes(self):
        limit, draw = 1000, random.Random(SEED)
        client = self.client(self.start(f"multiRead.maxResponseBytes={limit}"))
        bulk.complete(client, [operations.create(path) for path in ("/value", "/parent", "/parent/ab", "/parent/cd")])
        # A name costs four bytes more than its length.
        listing_bytes = 12
        for _ in range(20):
            listings, failures = draw.randint(0, 80), draw.randint(0, 50)
            requests = [operations.children("/parent")] * listings + [operations.get("/missing")] * failures
            requests.insert(draw.randint(0, len(requests)), operations.get("/value"))
            for excess, error in ((0, OK), (1, BAD_ARGUMENTS)):
                client.call(*operations.set_data("/value", bytes(limit - listings * listing_bytes + excess)))
                self.assertEqual(error, self.error(client, requests), f"seed {SEED}: {listings}, {failures}")

    def test_zero_lifts_each_limit(self):
        client = self.client(self.start("multiRead.maxOps=0", "multiRead.maxResponseBytes=0"))
        client.create("/value", b"x")
        self.assertEqual(OK, self.error(client, [operations.get("/value")] * 5000))

    @only_aviary
    def test_by_default_the_operations_are_not_limited(self):
        self.assertEqual(OK, self.error(self.client(self.start()), [operations.get("/")] * 5000))


class IPv4Only(OneServer):
    def is_open_on_ipv6(self, *settings, flags=""):
        server = self.start("clientPortAddress=0.0.0.0", *settings, flags=flags)
        with socket.socket(socket.AF_INET6) as connection:
            return connection.connect_ex(("::1", server.port)) == 0

    def test_the_flag_closes_ipv6(self):
        self.assertEqual([True, True, False],
                         [self.is_open_on_ipv6(flags=flags) for flags in ("", f"{IPV4_FLAG}false", f"{IPV4_FLAG}true")])

    def test_the_flag_may_be_in_java_tool_options(self):
        with mock.patch.dict(os.environ, JAVA_TOOL_OPTIONS=f"{IPV4_FLAG}true"):
            self.assertFalse(self.is_open_on_ipv6())

    @only_aviary
    def test_the_file_wins_over_the_flag(self):
        self.assertTrue(self.is_open_on_ipv6("listenOnIPv4Only=false", flags=f"{IPV4_FLAG}true"))


class Monitors(OneServer):
    def test_requests_are_counted_by_their_kind(self):
        server, draw = self.start("extendedTypesEnabled=true"), random.Random(SEED)
        client = self.client(server)
        kinds = {"get_data": operations.get("/"), "exists": operations.exists("/"), "sync": operations.sync(),
                 "get_children": operations.children("/"), "set_data": operations.set_data("/", b""),
                 "multi": operations.multi([operations.check("/")]), "add_watch": operations.add_watch("/unused"),
                 "multi_read": operations.multi_read([operations.get("/")])}
        sent = draw.choices(list(kinds), k=100)
        bulk.complete(client, [kinds[kind] for kind in sent])
        self.assertEqual({kind: sent.count(kind) for kind in kinds},
                         {kind: bulk.monitored(server, f"op_count_{kind}") for kind in kinds}, f"seed {SEED}")

        bulk.complete(client, [operations.create_with_ttl(path, 600_000) for path in ("/a", "/b")])
        bulk.complete(client, [operations.delete("/a")])
        self.assertEqual([2, 1], [bulk.monitored(server, f"ttl_node_{verb}_count") for verb in ("created", "deleted")])

    def test_the_start_of_a_leaders_mntr_has_apaches_gauges(self):
        ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3)
        self.addCleanup(ensemble.stop)
        start = ensemble.start().leader().words("mntr")[:NAGIOS_BYTES].rpartition("\n")[0]
        self.assertEqual([], [name for name in GAUGES if f"zk_{name}\t" not in start])
