"""No load takes a server above its memory limit: paused watchers, rewritten values, a tree that fills it.

The limit is set with `memoryLimit`, and compared with the peak resident size. If AVIARY_TEST_CGROUP names a cgroup
with the memory controller in which the tests may create cgroups, the kernel enforces the limit instead, and the server
has to find it.
"""

import concurrent.futures
import itertools
import json
import os
import pathlib
import shlex
import socket
import subprocess
import tempfile
import unittest

import harness
from harness import bulk, doctor, ensembles, operations, process_faults
from harness.bulk import BATCH, STAMP, stamped
from harness.marks import FULL, only_aviary
from harness.operations import SYSTEM_ERROR, create, delete, get, multi, set_data
from harness.rawclient import EPHEMERAL, OK

LIMIT = 1 << 30 if FULL else 128 << 20
PAUSED_WATCHERS = 500 if FULL else 40
# What each watcher is sent.
EVENT_BYTES = 40_000_000 if FULL else 12_000_000
CGROUP = os.environ.get("AVIARY_TEST_CGROUP")
WAIT_SECONDS = 120
WRITERS = 4
LARGE = b"x" * 500_000
# A server that refuses growth while its tree is smaller than this share of the limit wastes its memory.
MINIMUM_USABLE_SHARE = 1 / 8


class Growth:
    """Numbered subtrees, each created and deleted by one request."""

    def __init__(self, count, value):
        paths = [f"/tree/{STAMP}", *(f"/tree/{STAMP}/{number}" for number in range(count - 1))]
        self.creates = multi([create(path, value) for path in paths])
        self.deletes = multi(list(map(delete, reversed(paths))))
        self.value = value
        # No server stores a node in less than its value and its stat.
        self.minimum_bytes = count * (len(value) + 68)
        self.numbers = itertools.count()
        self.accepted = []


@only_aviary
class BudgetCase(unittest.TestCase):
    def limit(self, server):
        """Applies from the server's next start."""
        if not CGROUP:
            with open(server.configuration, "a") as file:
                file.write(f"memoryLimit={LIMIT}\n")
            return
        group = pathlib.Path(tempfile.mkdtemp(prefix="aviary-", dir=CGROUP))
        self.addCleanup(group.rmdir)
        self.addCleanup(server.stop)
        is_v2 = (group / "memory.max").exists()
        (group / ("memory.max" if is_v2 else "memory.limit_in_bytes")).write_text(str(LIMIT))
        if (swap := group / ("memory.swap.max" if is_v2 else "memory.swappiness")).exists():
            swap.write_text("0")
        script = f'echo $$ > {shlex.quote(str(group))}/cgroup.procs && exec "$@"'
        server.template = f"sh -c {shlex.quote(script)} sh {server.template}"

    def client(self, server, **options):
        client = server.client(timeout_milliseconds=ensembles.KEPT_MILLISECONDS, limit=WAIT_SECONDS, **options)
        self.addCleanup(client.abandon)
        return client

    def assert_within_limit(self, server):
        peak = bulk.peak_resident_bytes(server)
        # A cgroup does not count pages of the program that others have loaded, and would have killed the server.
        if not CGROUP:
            self.assertLessEqual(peak >> 20, LIMIT >> 20, "the server's peak in MiB exceeds its limit")

    def fill(self, growth, servers, limited):
        """Writes through `servers` until a whole round of requests is refused."""
        writers = [self.client(server) for server in itertools.islice(itertools.cycle(servers), WRITERS)]
        while True:
            before = len(growth.accepted)
            sent = [(writer, next(growth.numbers)) for writer in writers for _ in range(2)]
            for writer, number in sent:
                writer.send(*stamped(growth.creates, number))
            for writer, number in sent:
                error = operations.error_of(growth.creates, writer.receive())
                self.assertIn(error, (OK, SYSTEM_ERROR))
                growth.accepted += [number] * (error == OK)
            self.assert_within_limit(limited)
            self.assertLess(len(growth.accepted) * growth.minimum_bytes, LIMIT, "growth was never refused")
            if len(growth.accepted) == before:
                break
        self.assertGreater(len(growth.accepted) * growth.minimum_bytes, LIMIT * MINIMUM_USABLE_SHARE)

    def assert_serves(self, growth, server):
        """What a full server still does. Exactly the acknowledged writes are there."""
        client = self.client(server)
        self.assertEqual(OK, client.call(*operations.sync()).error)
        names = operations.names(client.call(*operations.children("/tree")).body)
        self.assertEqual(sorted(growth.accepted), sorted(map(int, names)))
        self.assertTrue(client.call(*get(f"/tree/{names[0]}")).body.buffer() == growth.value)
        bulk.complete(client, [create(f"/lock-{number}", b"owner", EPHEMERAL) for number in range(20)])
        client.close_session()

    def assert_deleting_makes_room(self, growth, server):
        client = self.client(server)
        bulk.complete(client, (stamped(growth.deletes, number) for number in growth.accepted[::2]))
        del growth.accepted[::2]
        numbers = list(itertools.islice(growth.numbers, len(growth.accepted) // 2))
        bulk.complete(client, (stamped(growth.creates, number) for number in numbers))
        growth.accepted += numbers


class OneServer(BudgetCase):
    def setUp(self):
        bulk.allow_many_connections()
        self.server = harness.Server([f"maxSessionTimeout={ensembles.KEPT_MILLISECONDS}"])
        self.addCleanup(self.server.stop)
        self.limit(self.server)
        self.quiet = self.client(self.server.start())
        bulk.complete(self.quiet, [create("/tree")])

    def paused_client(self):
        client = self.client(self.server)
        client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 64 << 10)
        return client

    def pause_watchers_during_writes(self):
        paths = [f"/watched/{number:02000d}" for number in range(400)]
        writer, reader = self.client(self.server), self.client(self.server)
        bulk.complete(writer, [create("/watched"), multi(list(map(create, paths)))])
        paused = [self.paused_client() for _ in range(PAUSED_WATCHERS)]
        for watcher in (*paused, reader):
            bulk.complete(watcher, [operations.add_watch("/watched")])
        sets = multi([set_data(path, b"") for path in paths])
        for _ in range(EVENT_BYTES // len(sets[1])):
            bulk.complete(writer, [sets])
            self.assertTrue([reader.notification()[1] for _ in paths] == paths)
            self.assertEqual(OK, self.quiet.call(*get("/tree")).error)
            self.assert_within_limit(self.server)
        return paused

    def test_paused_watchers_harm_nobody_else_and_keep_their_sessions(self):
        for watcher in self.pause_watchers_during_writes():
            self.assertEqual(watcher.session, self.client(self.server, session=watcher.session).session)

    def test_clients_that_never_read_their_replies_harm_nobody_else(self):
        bulk.complete(self.quiet, [create("/large", LARGE)])
        requests = [set_data("/", b""), *[get("/large")] * 40]
        for _ in range(PAUSED_WATCHERS * (1 if FULL else 4)):
            client = self.paused_client()
            client.socket.sendall(b"".join(client.encode(*each) for each in requests))
            self.assertTrue(self.quiet.call(*get("/large")).body.buffer() == LARGE)
            self.assert_within_limit(self.server)

    def test_replies_count_until_the_kernel_has_taken_their_last_byte(self):
        # On loopback, the kernel's buffers take all but the end of four such replies.
        bulk.complete(self.quiet, [create("/large", b"x" * 1_000_000)])
        for client in [self.client(self.server) for _ in range(LIMIT >> 20)]:
            client.socket.sendall(b"".join(client.encode(*get("/large")) for _ in range(50)))
        for _ in range(100):
            self.assertEqual(OK, self.quiet.call(*set_data("/tree", b"x" * 100_000)).error)
        self.assert_within_limit(self.server)

    def survive_a_full_tree(self, growth):
        self.fill(growth, [self.server], self.server)
        self.assertEqual(OK, self.quiet.call(*get("/tree")).error)
        self.assert_serves(growth, self.server)
        self.server.kill()
        self.server.start(WAIT_SECONDS)
        self.assert_serves(growth, self.server)
        self.fill(growth, [self.server], self.server)
        self.assert_deleting_makes_room(growth, self.server)
        self.assert_serves(growth, self.server)
        self.assert_within_limit(self.server)

    def test_a_server_full_of_large_values_serves_restarts_and_can_be_emptied(self):
        self.survive_a_full_tree(Growth(1, LARGE))

    def test_a_server_full_of_small_nodes_serves_restarts_and_can_be_emptied(self):
        self.survive_a_full_tree(Growth(BATCH, b"x" * 100))

    def test_a_full_server_refuses_every_kind_of_growth_and_survives_paused_watchers(self):
        small = [f"/small-{number}" for number in range(20)]
        bulk.complete(self.quiet, map(create, small))
        growth = Growth(1, LARGE)
        self.fill(growth, [self.server], self.server)
        # Each list asks for far more than the room that a refused round of `fill` can have left.
        for requests in (
            [set_data(path, LARGE) for path in small],
            [create(f"{path}/ephemeral", LARGE, EPHEMERAL) for path in small],
        ):
            self.assertEqual({SYSTEM_ERROR}, set(bulk.errors(self.quiet, requests)) - {OK})
        shrinks = [set_data(f"/tree/{number:0{len(STAMP)}d}", b"") for number in growth.accepted[:10]]
        bulk.complete(self.quiet, shrinks)
        self.pause_watchers_during_writes()


class Messages(BudgetCase):
    def test_the_shell_and_a_lock_point_to_the_full_tree(self):
        server = harness.Server([f"memoryLimit={32 << 20}"])
        self.addCleanup(server.stop)
        client = self.client(server.start())
        for size in (len(LARGE), 10_000, 200, 0):
            creates = (create(f"/{size}-{number}", bytes(size)) for number in range(60))
            self.assertIn(SYSTEM_ERROR, set(bulk.errors(client, creates)))

        def run(tool, *arguments):
            return subprocess.run([doctor.PROGRAM, tool, "-server", server.hosts, *arguments], capture_output=True,
                                  text=True, timeout=WAIT_SECONDS, check=False)
        path = "/" + "x" * 100
        shell = run("shell", "-q", "create", path)
        self.assertEqual((1, ""), (shell.returncode, shell.stdout))
        self.assertRegex(shell.stderr, f"^KeeperErrorCode = SystemError for {path}\nHint: .*memory limit")
        self.assertEqual(-1, json.loads(run("shell", "-q", "--json", "create", path).stderr)["code"])
        self.assertRegex(run("lock", path, "--", "true").stderr, r"systemError \(-1\); .*memory limit")
        self.assertIn("memory limit of this server,", server.log_text())


class RefusalTurnedOff(BudgetCase):
    def test_the_tree_may_outgrow_the_limit_and_is_reported_once_refusal_is_on(self):
        limit = 64 << 20
        server = harness.Server([f"memoryLimit={limit}", "refuseGrowthWhenFull=false"])
        self.addCleanup(server.stop)
        creates = (create(f"/{number}", LARGE) for number in range(limit // len(LARGE) + 1))
        self.assertEqual({OK}, set(bulk.errors(self.client(server.start()), creates)))
        server.kill()
        server.configuration.write_text(server.configuration.read_text().replace("refuseGrowthWhenFull=false", ""))
        requests = [create("/more"), create("/lock", b"", EPHEMERAL)]
        self.assertEqual([SYSTEM_ERROR, OK], list(bulk.errors(self.client(server.start()), requests)))
        self.assertIn("the tree is larger than its share", server.log_text())


class DataLimit(BudgetCase):
    def capped(self, server):
        server.template = f"prlimit --data={256 << 20} {server.template}"
        self.addCleanup(server.stop)
        return server

    def test_large_writes_that_do_not_fit_at_once_are_all_answered(self):
        server = self.capped(harness.Server(["maxClientCnxns=0"])).start()
        clients = [self.client(server) for _ in range(300)]
        frame = clients[0].encode(*set_data("/", bytes(900_000)))
        for part in (frame[:600_000], frame[600_000:]):
            with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
                list(pool.map(lambda client, part=part: client.socket.sendall(part), clients))
        self.assertEqual({OK}, {client.receive().error for client in clients})

    def test_a_fragmented_heap_leads_to_refusals_and_its_holes_stay_usable(self):
        client = self.client(self.capped(harness.Server([])).start())
        for size in (4000, 50_000, 900_000):
            paths = [f"/{size}-{number}" for number in range(80_000_000 // size)]
            errors = set(bulk.errors(client, (create(path, bytes(size)) for path in paths), window=64))
            deletes = (delete(path) for number, path in enumerate(paths) if number % 10)
            list(bulk.errors(client, deletes, window=64))
        self.assertIn(SYSTEM_ERROR, errors)
        bulk.complete(client, [create("/lock", b"", EPHEMERAL), *(delete(f"/4000-{10 * n}") for n in range(2000))])
        harness.wait_until(lambda: client.call(*create("/again", bytes(4000))).error == OK, WAIT_SECONDS, "room")

    def test_a_follower_takes_a_snapshot_that_does_not_fit_beside_its_tree(self):
        ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3)
        self.addCleanup(ensemble.stop)
        follower, _, leader = ensemble.members
        self.capped(follower)
        ensemble.start()
        writer, paths = self.client(leader), [f"/{number}" for number in range(1000)]
        bulk.complete(writer, (create(path, bytes(95_000)) for path in paths))
        ensemble.wait_until_in_step(quiet=False)
        follower.kill()
        bulk.complete(writer, (set_data(path, b"y" * 95_000) for path in paths))
        ensemble.restart(follower)
        self.assertIn("replaced all data with the leader's snapshot", follower.log_text())
        self.assertTrue(self.client(follower).call(*get(paths[-1])).body.buffer() == b"y" * 95_000)

    def test_a_server_under_ulimit_d_refuses_growth_and_restarts(self):
        # Thread stacks count against this limit, so it is higher than the others.
        limit = 400 << 20
        server = harness.Server([], f"prlimit --data={limit} {harness.server_template()}").start()
        self.addCleanup(server.stop)
        creates = (create(f"/{number}", LARGE) for number in range(limit // len(LARGE) + 1))
        self.assertEqual({OK, SYSTEM_ERROR}, set(bulk.errors(self.client(server), creates)))
        server.kill()
        bulk.complete(self.client(server.start()), [delete("/0")])


@unittest.skipUnless(process_faults.compiler(), "there is no C compiler")
class StalledDisk(BudgetCase):
    def test_a_follower_with_a_stalled_disk_fills_neither_its_own_memory_nor_its_leaders(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="aviary-faults-")))
        disk = process_faults.Conditions(folder / "faults", process_faults.library())
        ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3)
        self.addCleanup(ensemble.stop)
        stalled, _, leader = ensemble.members
        stalled.environment = disk.environment
        for member in ensemble.members:
            self.limit(member)
        ensemble.start()
        writer, value = self.client(leader), bytes(1_000_000)
        bulk.complete(writer, [create("/node")])
        disk.become(sync_milliseconds=process_faults.FROZEN)
        for _ in range(LIMIT * 5 // 4 // (10 * len(value))):
            bulk.complete(writer, [set_data("/node", value)] * 10)
        disk.become()
        bulk.complete(writer, [create("/last")])
        nodes = bulk.monitored(leader, "znode_count")
        harness.wait_until(lambda: f"Node count: {nodes}\n" in stalled.words("srvr"), WAIT_SECONDS, "it catches up")
        for member in ensemble.members:
            self.assert_within_limit(member)


class SmallestFollower(BudgetCase):
    def setUp(self):
        self.ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3)
        self.addCleanup(self.ensemble.stop)
        self.small, self.other, self.leader = self.ensemble.members
        self.limit(self.small)
        self.ensemble.start()
        self.bystanders = [self.client(member) for member in self.ensemble.members]
        bulk.complete(self.bystanders[0], [create("/tree")])

    def assert_undisturbed(self):
        for client in self.bystanders:
            self.assertEqual(OK, client.call(*operations.sync()).error)
        self.assert_within_limit(self.small)

    def assert_operators_are_told(self):
        self.assertRegex("".join(doctor.findings(self.leader.hosts, "tree-full")), r"is full: .* of server 1\b")
        self.assertIn("memory limit of server 1,", self.ensemble.wait_for_leader().log_text())
        self.assertRegex(self.small.log_text(), "synchronizing with the leader from a (diff|snapshot)")

    def test_every_leader_keeps_to_the_limit_of_the_smallest_voter(self):
        growth = Growth(1, LARGE)
        self.fill(growth, [self.leader, self.other], self.small)
        self.assert_undisturbed()
        self.assert_operators_are_told()
        self.ensemble.restart(self.small)
        self.assert_serves(growth, self.small)
        self.leader.kill()
        self.ensemble.wait_for_leader(other_than=self.leader)
        self.fill(growth, [self.other], self.small)
        self.assert_deleting_makes_room(growth, self.other)
        self.assert_serves(growth, self.small)
        self.assert_within_limit(self.small)

    def test_rewriting_one_large_value_does_not_fill_the_history(self):
        value = bytes(1_000_000)
        for _ in range(LIMIT * 5 // 4 // (10 * len(value))):
            bulk.complete(self.bystanders[-1], [set_data("/tree", value)] * 10)
            self.assert_within_limit(self.small)
        self.assert_undisturbed()
