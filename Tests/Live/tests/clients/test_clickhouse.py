"""ClickHouse Keeper's extensions: with ClickHouse's own client, and in ensembles whose members differ."""

import json
import os
import re
import subprocess
import sys
import tempfile
import unittest

import harness
import peers
from harness import ensembles, rawclient
from harness.certificates import aviary
from harness.ensembles import APACHE, AVIARY
from harness.marks import needs_apache, needs_clickhouse, needs_kazoo, only_aviary

CREATE_IF_NOT_EXISTS, REMOVE_RECURSIVE = 502, 503
ALL_FLAGS = bytes.fromhex("fe60")
MAP = "CREATE TABLE d.map (k UInt64, v String) ENGINE = KeeperMap('/map') PRIMARY KEY k"
ROWS = ("INSERT INTO d.map SELECT number, 'v' FROM numbers(500)", "SELECT count() FROM d.map WHERE v = 'v'")
TRANSACTION = (
    "CREATE TABLE d.plain (n UInt64) ENGINE = MergeTree ORDER BY n",
    "BEGIN TRANSACTION",
    "INSERT INTO d.plain VALUES (1)",
    "COMMIT",
    "SELECT count() FROM d.plain",
)


class ClickHouse:
    """The embedded engine, in a process of its own."""

    def __init__(self, case, server):
        directory = tempfile.TemporaryDirectory(prefix="aviary-clickhouse-")
        case.addCleanup(directory.cleanup)
        self.process = subprocess.Popen(
            [sys.executable, peers.FOLDER / "clickhouse.py", directory.name, str(server.port)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
            env=dict(os.environ, PYTHONPATH=str(harness.dependencies.CLICKHOUSE_ENGINE),
                     AWS_EC2_METADATA_DISABLED="true"))
        case.addCleanup(self.process.communicate, timeout=30)
        self.run("CREATE DATABASE d")

    def run(self, *statements):
        """The result of the last statement, or the first error."""
        for statement in statements:
            print(statement, file=self.process.stdin, flush=True)
            result = json.loads(self.process.stdout.readline())
            if result.startswith("error: "):
                break
        return result

    def count_requests(self, *statements):
        """The result, and how many requests the statements took."""
        counter = "SELECT sum(value) FROM system.events WHERE event = 'ZooKeeperTransactions'"
        before = int(self.run(counter))
        return self.run(*statements), int(self.run(counter)) - before


def announced(member):
    client = member.client()
    try:
        return client.read_feature_flags()
    finally:
        client.close_session()


@only_aviary
class Extensions(unittest.TestCase):
    def start(self, server):
        self.addCleanup(server.stop)
        return server.start()

    def wait_for_flags(self, members, expected):
        harness.wait_until(lambda: all(announced(member) == expected for member in members),
                           what=f"that all members announce {expected}")

    def assert_clickhouse_uses_them(self, server):
        clickhouse = ClickHouse(self, server)
        self.assertEqual(clickhouse.run(MAP), "")
        rows, requests = clickhouse.count_requests(*ROWS)
        self.assertEqual(rows, "500")
        self.assertLessEqual(requests, 10)
        self.assertEqual(clickhouse.run("SELECT count() FROM d.map WHERE k IN (1, 2, 9999)"), "2")
        self.assertEqual(clickhouse.run(*TRANSACTION), "1")
        self.assertEqual(clickhouse.run("DROP TABLE d.map SYNC"), "")
        client = server.client()
        self.assertEqual(client.call(rawclient.EXISTS, rawclient.watch_record("/maps/map")).error, rawclient.NO_NODE)
        client.close_session()

    @needs_clickhouse
    def test_clickhouse_batches_its_reads_and_commits_a_transaction(self):
        self.assert_clickhouse_uses_them(self.start(harness.Server()))

    @needs_clickhouse
    def test_a_select_reads_tens_of_megabytes_in_one_request(self):
        clickhouse = ClickHouse(self, self.start(harness.Server()))
        inserts = (f"INSERT INTO d.map SELECT number, repeat('x', 20000) FROM numbers({first}, 40)"
                   for first in range(0, 2000, 40))
        select = "SELECT sum(length(v)) FROM d.map SETTINGS max_threads = 1"
        self.assertEqual(clickhouse.run(MAP, *inserts, select), "40000000")

    @needs_clickhouse
    def test_a_map_of_500_000_rows_is_read_with_default_settings(self):
        server = self.start(harness.Server())
        clickhouse = ClickHouse(self, server)
        inserts = (f"INSERT INTO d.map SELECT number, 'v' FROM numbers({first}, 5000)"
                   for first in range(0, 500_000, 5000))
        self.assertEqual(clickhouse.run(MAP, *inserts, "SELECT sum(length(v)) FROM d.map"), "500000")
        self.assertNotIn("Len error", server.log_text())

    @needs_clickhouse
    def test_with_the_key_off_clickhouse_works_as_on_zookeeper(self):
        clickhouse = ClickHouse(self, self.start(harness.Server(["keeperExtensions=false"])))
        rows, requests = clickhouse.count_requests(MAP, *ROWS)
        self.assertEqual(rows, "500")
        self.assertGreater(requests, 1000)
        self.assertIn("Code: 344", clickhouse.run(*TRANSACTION))

    def test_extensions_stay_on_once_the_ensemble_has_seen_every_member(self):
        ensemble = ensembles.Ensemble([AVIARY] * 4, observers=[4], has_observer_masters=True)
        self.addCleanup(ensemble.stop)
        ensemble.start_some(1, 2, 3)
        self.assertEqual([announced(member) for member in ensemble.running], [None] * 3)
        ensemble.start_some(4)
        self.wait_for_flags(ensemble.members, ALL_FLAGS)
        ensemble[4].kill()
        leader = ensemble.leader()
        leader.kill()
        ensemble.wait_for_leader(other_than=leader)
        self.assertEqual([announced(member) for member in ensemble.running], [ALL_FLAGS] * 2)
        leader.spawn()
        ensemble.wait_until_serving()
        self.assertEqual(announced(leader), ALL_FLAGS)
        self.assertEqual(leader.monitored("keeper_extensions"), 1)

    def test_the_flags_survive_a_full_restart_with_a_member_missing(self):
        ensemble = self.start(ensembles.Ensemble([AVIARY] * 3))
        files = [member.data / "version-2/keeper-extensions" for member in ensemble.members]
        harness.wait_until(lambda: all(file.exists() and file.read_text().startswith("1 2 3 ") for file in files))
        for expected in (ALL_FLAGS, None):
            ensemble.kill_all()
            for file in [] if expected else files:
                file.write_text("1 2 3 corrupt\n")
            for member in ensemble.members[:2]:
                member.spawn()
            ensemble.wait_until_serving(ensemble.running)
            self.assertEqual([announced(member) for member in ensemble.running], [expected] * 2)

    def test_log_and_doctor_name_the_member_that_keeps_the_extensions_off(self):
        for culprit in (1, 3):
            ensemble = ensembles.Ensemble([AVIARY] * 3)
            with ensemble[culprit].configuration.open("a") as file:
                file.write("keeperExtensions=false\n")
            self.start(ensemble)
            pattern = re.compile(rf"extensions are off.*server {culprit}\b")
            harness.wait_until(lambda witness=ensemble[2], pattern=pattern: pattern.search(witness.log_text()))
            doctor = aviary("doctor", ensemble.hosts, "--seconds", "0", "--only", "keeper-extensions")
            self.assertIn(f"extensions are off because of server {culprit}.", doctor.stdout)
            self.assertEqual(doctor.returncode, 0)

    @needs_apache
    @needs_clickhouse
    @needs_kazoo
    def test_an_apache_member_applies_keeper_writes_and_turns_the_extensions_off(self):
        ensemble = self.start(ensembles.Ensemble([AVIARY] * 3))
        self.wait_for_flags(ensemble.members, ALL_FLAGS)
        self.assert_clickhouse_uses_them(ensemble[1])
        promised = ensemble[2].client(timeout_milliseconds=ensembles.KEPT_MILLISECONDS)
        self.addCleanup(promised.abandon)
        self.assertEqual(promised.read_feature_flags(), ALL_FLAGS)
        ensemble.replace(ensemble[1], APACHE)
        self.wait_for_flags(ensemble.members, None)
        for path in ("/a", "/a", "/a/b", "/a/b/c"):
            self.assertEqual(promised.call(CREATE_IF_NOT_EXISTS, rawclient.create_record(path, b"")).body.text(), path)
        self.assertEqual(promised.call(REMOVE_RECURSIVE, rawclient.version_record("/a/b", 2)).error, rawclient.OK)
        self.assertEqual(ensemble.disagreements(), [])
