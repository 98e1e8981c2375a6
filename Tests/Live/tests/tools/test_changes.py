"""A program follows every change under a path, and resumes from its cursor."""

import base64
import json
import shutil
import signal
import socket
import struct

from harness import bulk, ensembles, feed, free_port, operations, rawclient, wait_until
from harness.feed import QUICK_PURGES, SUPER, FeedCase, Mirror
from harness.initialized import InitCase
from harness.marks import needs_apache, needs_kazoo, not_in_ci, only_aviary
from harness.steady_writer import SteadyWriter

EPHEMERAL = 1
KEPT = ensembles.KEPT_MILLISECONDS
GRANT = ("feed.bob.identity=digest:bob:fyVmFCwVbTJYrznoSu1koqYEYF0=", "feed.bob.path=/app")
BOB = ("--auth", "digest:bob:secret")


def transactions(lines):
    return [line for line in lines if "session" in line]


def overwrite(server, path, count, value=b"x"):
    client = server.client()
    bulk.complete(client, [operations.set_data(path, value)] * count, window=16)
    client.close_session()


def purge_past(server, path):
    """Writes until the server's log no longer has anything from before."""
    folder = server.data / "version-2"
    old = set(folder.glob("log.*"))
    wait_until(lambda: overwrite(server, path, 200) or not old & set(folder.glob("log.*")), 60, "a purge")


@only_aviary
class Lines(FeedCase):
    def test_a_reader_gets_the_nodes_and_then_only_the_changes_of_its_subtree(self):
        server = self.standalone()
        client = server.client(timeout_milliseconds=KEPT)
        value = bytes(range(256)) * 3600
        bulk.complete(client, [operations.create("/app", value), operations.create("/apple"),
                               operations.create('/app/"<b>\\', flags=EPHEMERAL)])
        session = f"0x{client.session[0]:x}"
        lines = self.changes(server, "/app", "--cursor-file", "cursor")
        self.assertEqual(["reset", "node", "node", "progress"], [line["type"] for line in lines[:4]])
        self.assertEqual(value, base64.b64decode(lines[1]["base64"]))
        self.assertEqual(('/app/"<b>\\', session), (lines[2]["path"], lines[2]["ephemeralOwner"]))

        acl = struct.pack(">ii", 1, 31) + rawclient.text("digest") + rawclient.text("bob:hash")
        list(bulk.errors(client, [
            operations.set_data("/apple", b"other"), operations.delete("/app/missing"),
            operations.multi([operations.set_data("/app", b"no"), operations.delete("/app/missing")]),
            operations.multi([operations.check("/app"), operations.create("/apple/e", flags=EPHEMERAL),
                              operations.create("/app/b", b"1"), operations.set_data("/app/b", b"2")]),
            (operations.SET_ACL, rawclient.text("/app/b") + acl + struct.pack(">i", -1)),
        ]))
        client.close_session()
        multi, protected, closed = transactions(self.changes(server, "/app", "--cursor-file", "cursor"))
        self.assertEqual([("create", "/app/b", "MQ=="), ("setData", "/app/b", "Mg==")],
                         [(part["type"], part["path"], part["base64"]) for part in multi["operations"]])
        self.assertEqual([{"permissions": 31, "scheme": "digest", "id": "bob:x"}], protected["acl"])
        self.assertEqual((session, ['/app/"<b>\\']), (closed["session"], closed["ephemerals"]))
        self.assertEqual([protected, closed], transactions(self.changes(server, "/app", "--after", multi["cursor"])))
        self.assertEqual(protected, json.loads(self.request(path="/app", after=multi["cursor"]).readline()))

    def test_a_value_is_sent_once(self):
        server = self.standalone()
        server.client().create("/app", bytes(30_000))
        cursor = self.changes(server, "/app")[-1]["cursor"]
        overwrite(server, "/app", 1, b"x" * 30_000)
        change = next(line for line in self.request(path="/app", after=cursor) if b"setData" in line)
        self.assertEqual(b"x" * 30_000, base64.b64decode(json.loads(change)["base64"]))
        self.assertLessEqual(len(change), 41_000)

    def test_the_nodes_show_their_kind(self):
        server = self.standalone("extendedTypesEnabled=true")
        bulk.complete(server.client(), [operations.create("/app", flags=operations.CONTAINER),
                                        operations.create_with_ttl("/app/brief", 60_000)])
        container, brief = self.changes(server, "/app")[1:3]
        self.assertEqual((True, 60_000), (container.get("container"), brief.get("ttlMilliseconds")))

    def test_the_cursor_of_an_empty_server_outlasts_its_restart(self):
        server = self.standalone()
        self.changes(server, "/app", "--cursor-file", "cursor")
        server.client().create("/app")
        server.restart()
        lines = transactions(self.changes(server, "/app", "--cursor-file", "cursor"))
        self.assertEqual(["create"], [line["type"] for line in lines])

    def test_progress_marks_advance_past_changes_elsewhere(self):
        server = self.standalone()
        reader = self.spawn("changes", "/app", "--server", server.hosts, *SUPER)
        reader.wait_for(current=True)
        reader.wait_for(type="progress", zxid=hex(server.client().create("/other").zxid))


@only_aviary
class Refusals(FeedCase):
    def test_a_malformed_request_is_refused(self):
        server = self.standalone()
        cursor = self.changes(server, "/")[-1]["cursor"]
        for query in ({"after": cursor[:-1]}, {"after": ""}, {"path": "app"}, {"path": "/app/"}, {"cursor": cursor}):
            self.assertEqual((400, "malformed"), self.refusal(**query), query)
        self.assertEqual("malformed", json.loads(rawclient.ask(server.address, 'feed {"path": 1}\n'))["error"])
        for content in (b"", b"null\n", f"{cursor}\n{cursor}\n".encode()):
            (self.folder / "cursor").write_bytes(content)
            self.assertEqual("malformed", self.changes(server, "/", "--cursor-file", "cursor", code=2)[0]["error"])
        (self.folder / "cursor").write_bytes(f"\ufeff {cursor}\r\n".encode())
        self.changes(server, "/", "--cursor-file", "cursor")

    def test_a_cursor_file_serves_only_its_own_path(self):
        server = self.standalone()
        file, path = self.folder / "cursor", "/a b&é"
        bare = self.changes(server, path, "--cursor-file", file)[-1]["cursor"]
        saved = file.read_text().strip()

        for position in (("--cursor-file", file), ("--after", saved)):
            self.assertIn("another path", str(self.changes(server, "/b", *position, code=2)))
            self.assertEqual("progress", self.changes(server, path, *position)[0]["type"])
        self.assertEqual((400, "malformed"), self.refusal(path="/b", after=saved))
        self.assertEqual((200, None), self.refusal(path=path, after=saved))

        # A file without a path gets one with the next change.
        file.write_text(bare)
        server.client().create("/b")
        self.assertEqual(1, len(transactions(self.changes(server, "/b", "--cursor-file", file))))
        self.changes(server, path, "--cursor-file", file, code=2)

    def test_a_foreign_cursor_has_diverged_before_at_and_after_its_zxid(self):
        other = self.standalone()
        other.client().create("/other")
        cursor = self.changes(other, "/")[-1]["cursor"]
        server = self.standalone()
        self.assertEqual((409, "diverged"), self.refusal(after=cursor))
        server.client().create("/own")
        self.assertEqual((409, "diverged"), self.refusal(after=cursor))
        overwrite(server, "/own", 3)
        self.assertEqual("diverged", self.changes(server, "/", "--after", cursor, code=1)[0]["error"])

    def test_a_purged_cursor_has_expired_unless_history_is_retained(self):
        for settings, refusal in (((), (410, "expired")), (("autopurge.retainTime=1h",), (200, None))):
            server = self.standalone(QUICK_PURGES, *settings)
            server.client().create("/app")
            cursor = self.changes(server, "/app")[-1]["cursor"]
            folder, seen = server.data / "version-2", set()
            while len(seen) < 8:
                overwrite(server, "/app", 50)
                seen.update(folder.glob("snapshot.*"))
            self.assertEqual(refusal, self.refusal(path="/app", after=cursor))

    def test_a_final_error_names_the_servers_that_did_not_confirm_it(self):
        server = self.standalone(QUICK_PURGES)
        server.client().create("/app")
        cursor = self.changes(server, "/app")[-1]["cursor"]
        purge_past(server, "/app")
        down = f"127.0.0.1:{free_port()}"
        words = ("changes", "/app", "--once", "--after", cursor, *SUPER, "--server")
        self.assertIn(f"not confirmed by {down}", json.loads(self.ends(1, *words, f"{server.hosts},{down}"))["message"])
        self.assertNotIn("not confirmed", self.ends(1, *words, server.hosts))

    def test_a_grant_covers_its_subtree_until_a_reload_removes_it(self):
        audit = self.folder / "audit.log"
        server = self.standalone(*GRANT, "audit.enable=true", f"audit.file={audit}")
        self.assertEqual((403, "forbidden"), self.refusal(path="/app", login=None))
        self.assertEqual((403, "forbidden"), self.refusal(path="/app", login="digest super:wrong"))
        for path in ("/", "/apple"):
            self.assertEqual("forbidden", self.changes(server, path, code=2, login=BOB)[0]["error"])
        self.ends(2, "backup", "--follow", "backup", "--server", server.hosts, *BOB)
        self.assertNotIn("fyVm", self.http.ask("/api/settings")[2] + server.words("conf"))

        reader = self.spawn("changes", "/app/below", "--server", server.hosts, *BOB)
        reader.wait_for(current=True)
        server.configuration.write_text(server.configuration.read_text().replace("path=/app", "path=/else"))
        server.process.send_signal(signal.SIGHUP)
        reader.wait_for(error="forbidden")
        self.assertEqual(2, reader.process.wait(30))
        for line in ("=changes\tznode=/app/below\tresult=success", "=backup\tznode=/\tresult=failure"):
            wait_until(lambda line=line: line in audit.read_text(), what=line)

    def test_an_owner_of_the_root_has_no_stream_until_the_configuration_names_it(self):
        server = self.standalone()
        self.ends(0, "shell", "--server", server.hosts, *BOB, "setAcl", "/", "world:anyone:cdrwa,auth::cdrwa")
        self.assertIn("administrators", self.changes(server, "/", code=2, login=BOB)[0]["message"])
        self.ends(2, "backup", "--follow", "backup", "--server", server.hosts, *BOB)
        with open(server.configuration, "a", encoding="utf-8") as file:
            file.write(f"administrators={GRANT[0].partition('=')[2]}\n")
        server.process.send_signal(signal.SIGHUP)
        wait_until(lambda: "SIGHUP: reloaded" in server.log_text())
        self.changes(server, "/", login=BOB)

    def test_an_incomplete_grant_stops_the_server(self):
        for lines in (GRANT[:1], (GRANT[0], "feed.bob.path=app"), ("feed.bob.identity=bob", GRANT[1]),
                      (*GRANT, "feed.bob.paths=/b")):
            (self.folder / "zoo.cfg").write_text("\n".join(("dataDir=data", "clientPort=2181", *lines)))
            run = self.run_tool("config", "check", "zoo.cfg")
            self.assertEqual(2, run.returncode, lines)
            self.assertIn("feed.bob.", run.stdout + run.stderr)

    def test_stalled_readers_fill_their_slots_but_stop_neither_writes_nor_a_backup(self):
        server = self.standalone()
        server.client().create("/app")
        request = f'feed {json.dumps({"auth": SUPER[1], "after": self.changes(server, "/")[-1]["cursor"]})}\n'
        wait_until(lambda: "\naviary_change_streams 0" in self.http.ask("/metrics")[2])
        readers = [socket.create_connection(server.address) for _ in range(16)]
        for reader in readers:
            self.addCleanup(reader.close)
            reader.sendall(request.encode())
            reader.recv(1)
        before = bulk.peak_resident_bytes(server)
        overwrite(server, "/app", 2000, bytes(20_000))
        self.assertLess(bulk.peak_resident_bytes(server) - before, 64 << 20)
        self.assertEqual((503, "busy"), self.refusal())
        self.spawn("backup", "--follow", self.folder / "backup", "--json", "--server", server.hosts, *SUPER) \
            .wait_for(event="ready")
        readers.pop().close()
        wait_until(lambda: self.refusal() == (200, None))

    def test_a_reader_waits_for_two_slow_listings_but_a_backup_does_not(self):
        server = self.standalone()
        bulk.complete(server.client(), [operations.create(f"/{number}", bytes(500_000)) for number in range(40)])
        slow = [self.request() for _ in range(2)]
        reader = self.spawn("changes", "/app", "--server", server.hosts, *SUPER)
        wait_until(lambda: "waiting" in reader.errors())
        self.spawn("backup", "--follow", self.folder / "backup", "--json", "--server", server.hosts, *SUPER) \
            .wait_for(event="ready")
        slow[0].close()
        reader.wait_for(current=True)


@only_aviary
class Faults(FeedCase):
    def mirror(self, path, admins=None):
        mirror = Mirror(admins or self.admins, path)
        mirror.start()
        self.addCleanup(mirror.stop)
        return mirror

    def assert_mirrors(self, mirror, members, path):
        members.wait_until_in_step()
        mirror.wait_for(feed.subtree(members.leader(), path))

    def kill_leaders(self, members, writer, count):
        for _ in range(count):
            writer.wait_for_more()
            leader = members.wait_for_leader()
            leader.kill()
            members.wait_for_leader()
            leader.spawn()
            members.wait_until_serving()

    def test_readers_miss_nothing_through_leader_kills_and_a_truncation(self):
        members = self.ensemble()
        writer = SteadyWriter(members.members)
        mirror = self.mirror(writer.path)
        reader = self.spawn("changes", writer.path, "--server", members.hosts, *SUPER)
        reader.wait_for(current=True)
        with self.writing(writer):
            self.kill_leaders(members, writer, 3)

        members.wait_until_in_step()
        leader, followers = members.leader(), members.followers()
        owner = leader.client(timeout_milliseconds=KEPT)
        owner.call(*operations.create(f"{writer.path}/owned", flags=EPHEMERAL))
        self.assert_mirrors(mirror, members, writer.path)
        for follower in followers:
            follower.pause()
        owner.send(*operations.create(f"{writer.path}/uncommitted"))
        wait_until(lambda: leader.logged(b"uncommitted"))
        members.kill_all()
        members.start_some(*(follower.identity for follower in followers))
        # The former leader's log is replaced by a snapshot, so it would rightly call the mirror's cursor expired.
        successor = members.wait_for_leader()
        successor.client().create(f"{writer.path}/resumed")
        mirror.wait_for(feed.subtree(successor, writer.path))
        leader.spawn()
        members.wait_until_in_step()
        self.assertFalse(leader.logged(b"uncommitted"))
        members.leader().client(session=owner.session).close_session()
        last = members.leader().client().create(f"{writer.path}/last").zxid

        self.assert_mirrors(mirror, members, writer.path)
        self.assertEqual([], [error for error in mirror.errors if error != "behind"])
        reader.wait_for(zxid=hex(last), type="create")
        lines = reader.lines()
        self.assertEqual(1, sum(line["type"] == "reset" for line in lines))
        versions = [line["version"] for line in lines if line["type"] == "setData"]
        self.assertEqual(list(range(1, len(versions) + 1)), versions)
        self.assertEqual(mirror.copy.keys() | {f"{writer.path}/owned"},
                         {line["path"] for line in lines if line["type"] == "create"})

    def test_a_reader_starts_again_after_a_leaders_snapshot_a_purge_and_a_restore(self):
        members = self.ensemble(QUICK_PURGES)
        members[3].write_many("/app", 20)
        mirror = self.mirror("/app", self.admins[:1])
        self.assert_mirrors(mirror, members, "/app")
        self.ends(0, "backup", members[3].configuration, "backup")

        members[1].kill()
        members[1].lose_data()
        members[3].write_many("/app/missed", 20)
        members[1].spawn()
        self.assert_mirrors(mirror, members, "/app")
        self.assertIn("expired", mirror.errors)

        mirror.errors.clear()
        mirror.may_run.clear()
        members[1].kill()
        purge_past(members[3], "/app")
        members[1].spawn()
        members.wait_until_serving()
        purge_past(members[1], "/app")
        members[3].write_many("/app/purged", 20)
        mirror.may_run.set()
        self.assert_mirrors(mirror, members, "/app")
        self.assertIn("expired", mirror.errors)

        members.kill_all()
        for member in members.members:
            shutil.rmtree(member.data / "version-2")
            self.ends(0, "restore", "backup", member.configuration, "--drop-ephemerals", "--epoch", "70000")
            member.spawn()
        self.assert_mirrors(mirror, members, "/app")
        self.assertIn("diverged", mirror.errors)
        self.assertNotIn("/app/missed", mirror.copy)

    @not_in_ci
    @needs_apache
    def test_a_reader_continues_from_an_apache_leader_to_an_aviary_leader(self):
        members = self.ensemble(leader=ensembles.APACHE)
        writer = SteadyWriter(members.members[:2])
        mirror = self.mirror(writer.path, self.admins[:2])
        with self.writing(writer):
            wait_until(lambda: mirror.copy, 60)
            for member in members.members[:2]:
                members.restart(member)
            self.assertIs(members[3], members.leader())
            self.kill_leaders(members, writer, 2)
        self.assert_mirrors(mirror, members, writer.path)
        self.assertEqual([], [error for error in mirror.errors if error != "behind"])


@only_aviary
@needs_kazoo
class Secured(InitCase, FeedCase):
    def test_certificates_give_access_until_they_are_revoked(self):
        folder = self.init("--servers", "localhost", "--clients", "app")
        (configuration,) = folder.rglob("zoo.cfg")
        with open(configuration, "a", encoding="utf-8") as file:
            file.write("feed.app.identity=x509:CN=app,O=orders\nfeed.app.path=/app\n")
        self.serve(configuration)
        self.wait_until_serving(configuration)
        backup = self.spawn("backup", "--follow", self.folder / "backup", "--json",
                            "--client-dir", folder / "clients/admin")
        backup.wait_for(event="ready")
        reader = self.spawn("changes", "/app", "--client-dir", folder / "clients/app")
        reader.wait_for(current=True)
        client = self.kazoo(folder, "admin")
        client.create("/app/before", makepath=True)
        reader.wait_for(path="/app/before")

        self.ends(0, "certificates", "revoke", folder, "app")
        wait_until(reader.errors, 60, "that the stream ends")
        self.assertEqual(2, reader.process.wait(60))
        _, stat = client.create("/app/after", include_data=True)
        wait_until(lambda: int(self.value("data", "verify", "backup")["lastZxid"], 16) >= stat.czxid)
        self.assertNotIn("/app/after", reader.output.read_text())
