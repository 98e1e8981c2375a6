"""The audit log has every committed change with its user and result, whichever member dies."""

import collections
import contextlib
import struct
import unittest

import harness
from harness import ensembles, rawclient
from harness.marks import FULL, needs_apache_39

AUDIT = ("audit.enable=true", "audit.file=audit.log")


def lines(server, name="audit.log*"):
    text = "".join(path.read_text() for path in server.directory.glob(name) if path.is_file())
    return [dict(field.split("=", 1) for field in line.partition("Logger: ")[2].split("\t"))
            for line in text.split("\n") if line.count("Logger: ") == 1 and line.endswith(("success", "failure"))]


def results(server, path, name="audit.log*"):
    return [(line["operation"], line["result"]) for line in lines(server, name) if line.get("znode") == path]


class Failover(unittest.TestCase):
    def start(self, kinds=(ensembles.AVIARY,) * 3):
        self.ensemble = ensembles.Ensemble(kinds, settings=AUDIT)
        self.addCleanup(self.ensemble.stop)
        self.ensemble.start().wait_until_in_step()

    def kill_under_writes(self, victim, root, members):
        """Each member's client is a user of its own. The victim stays down until the lines are complete."""
        clients = {member.identity: member.client(timeout_milliseconds=60_000, limit=60) for member in members}
        for number, client in clients.items():
            client.create(root)
            client.authenticate("digest", f"user{number}:password")
        for _ in range(15):
            for number, client in clients.items():
                record = rawclient.create_record(f"{root}/{number}-", b"", rawclient.SEQUENCE)
                client.socket.sendall(b"".join(client.encode(rawclient.CREATE, record) for _ in range(50)))
        for client in clients.values():
            client.receive()
        victim.kill()
        for client in clients.values():
            with contextlib.suppress(OSError):
                while client.receive().xid != client.xid:
                    pass
        self.ensemble.wait_for_leader()
        self.ensemble.wait_until_in_step()
        self.compare(root)

    def compare(self, root):
        body = self.ensemble.leader().client().call(rawclient.GET_CHILDREN2, rawclient.watch_record(root)).body
        names = [body.text() for _ in range(body.unpack(">i"))]
        expected = {(f"{root}/{name}", f"user{name[0]},127.0.0.1", "persistent_sequential", "success")
                    for name in names}

        def found():
            return [line for member in self.ensemble.members for line in lines(member)
                    if line.get("znode", "").startswith(f"{root}/")]

        harness.wait_until(lambda: len({line["znode"] for line in found()}) >= len(names), 60, "a line for each node")
        fields = ("znode", "user", "znode_type", "result")
        self.assertEqual(expected, {tuple(map(line.get, fields)) for line in found()})
        counts = collections.Counter(line["znode"] for line in found() if "taken_over" not in line)
        self.assertEqual({1}, set(counts.values()), "only a line that says so may be a repetition")

    def test_writes_are_audited_when_leaders_are_killed(self):
        self.start()
        for number in range(20 if FULL else 4):
            leader = self.ensemble.wait_for_leader()
            self.kill_under_writes(leader, f"/round{number}", self.ensemble.members)
            leader.spawn()
            self.ensemble.wait_until_in_step()

    def test_writes_are_audited_when_a_follower_is_killed(self):
        self.start()
        self.kill_under_writes(self.ensemble.followers()[0], "/app", self.ensemble.members)

    @needs_apache_39
    def test_apache_follows_and_reads_an_audited_log(self):
        self.start()
        self.ensemble[1].write_many("/before", 200)
        self.ensemble.replace(self.ensemble[1], ensembles.APACHE_39)
        self.kill_under_writes(self.ensemble.leader(), "/app", [self.ensemble[2]])
        self.assertEqual(1, len({member.field("Node count", r"(\d+)") for member in self.ensemble.running}))

    def test_the_leader_logs_a_line_that_a_followers_full_disk_drops(self):
        self.start()
        follower = self.ensemble.followers()[0]
        (follower.directory / "link").symlink_to("/dev/full")
        (follower.directory / "link").rename(follower.directory / "audit.log")
        follower.client().create("/app")
        harness.wait_until(lambda: results(self.ensemble.leader(), "/app"), 60)
        self.assertEqual(1, follower.monitored("audit_lines_dropped"))
        self.assertIn("the audit log cannot be written", follower.log_text())

    def test_lines_for_a_deleted_file_count_as_dropped(self):
        self.start()
        leader = self.ensemble.leader()
        (leader.directory / "audit.log").unlink()
        (leader.directory / "audit.log").mkdir()
        leader.client().create("/app")
        harness.wait_until(lambda: leader.monitored("audit_lines_dropped") == 1)


class Lines(harness.ServerCase):
    settings = (*AUDIT, harness.SUPER_DIGEST)

    def test_requests_that_share_an_xid_keep_their_results(self):
        client = self.server.client()
        client.create(self.path)
        for code, record in ((rawclient.MULTI, b"x"), (rawclient.SET_DATA, b"x"),
                             (rawclient.DELETE, rawclient.version_record(self.path))):
            client.socket.sendall(rawclient.buffer(struct.pack(">ii", 77, code) + record))
        harness.wait_until(lambda: len(results(self.server, self.path)) == 2)
        self.assertEqual(("delete", "success"), results(self.server, self.path)[1])

    def test_unverified_user_names_are_marked_or_escaped(self):
        for number, (name, shown) in enumerate({"super": "unverified:super", "CN=a,super": r"CN\x3da\x2csuper",
                                                "a\x9b\x85": r"a\x9b\x85"}.items()):
            client, path = self.server.client(), f"{self.path}{number}"
            client.authenticate("digest", f"{name}:wrong")
            client.create(path)
            found = harness.wait_until(lambda p=path: [line for line in lines(self.server) if line.get("znode") == p])
            self.assertEqual(f"{shown},127.0.0.1", found[0]["user"])

    def test_a_renamed_audit_log_is_recreated(self):
        (self.server.directory / "audit.log").rename(self.server.directory / "rotated")
        self.server.client().create(self.path)
        harness.wait_until(lambda: results(self.server, self.path, "audit.log"))

    def test_audit_lines_reach_the_server_log_with_tabs_even_at_level_error(self):
        server = harness.Server(AUDIT[:1], harness.DEFAULT + " --log-level error")
        self.addCleanup(server.stop)
        server.start().client().create("/app")
        harness.wait_until(lambda: "\toperation=create\tznode=/app\t" in server.log_text())
