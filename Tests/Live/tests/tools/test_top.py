"""An operator finds the client that causes the load, and limits or moves it without a restart."""

import contextlib
import itertools
import json
import signal
import threading
import time

import harness
from harness import admin, browser, bulk, operations, process_faults, rawclient, typist, wait_until
from harness.initialized import InitCase
from harness.marks import needs_kazoo, not_in_ci, only_aviary, timed
from harness.tools import ToolCase, binary

SUPER = ("--auth", f"digest:{harness.SUPER_USER}")
KEPT = 300_000


def session(client):
    return f"0x{client.session[0]:x}"


@contextlib.contextmanager
def repeating(action, pause=0.0):
    stop, failures = threading.Event(), []

    def run():
        try:
            while not stop.wait(pause):
                action()
        except (OSError, EOFError, rawclient.Refused) as error:
            failures.append(error)

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()
    if failures:
        raise failures[0]


def append(server, *lines):
    with open(server.configuration, "a", encoding="utf-8") as file:
        file.writelines(f"{line}\n" for line in lines)


def reload(server, expected="SIGHUP: reloaded"):
    before = server.log_text().count(expected)
    server.process.send_signal(signal.SIGHUP)
    wait_until(lambda: server.log_text().count(expected) > before, what=expected)


@only_aviary
class TopCase(ToolCase):
    def standalone(self, *settings):
        server, self.http = admin.standalone(harness.SUPER_DIGEST, *settings)
        self.addCleanup(server.stop)
        return server

    def ensemble(self):
        ensemble, self.admins = admin.ensemble(3)
        self.addCleanup(ensemble.stop)
        for member in ensemble.members:
            append(member, harness.SUPER_DIGEST, f"maxSessionTimeout={KEPT}")
        return ensemble

    def slow_disk(self, *servers):
        disk = process_faults.Conditions(self.folder / "faults", process_faults.library())
        for server in servers:
            server.environment = disk.environment
        return disk


class OneServer(TopCase):
    def test_without_a_whitelist_top_works_over_loopback(self):
        server = self.standalone()
        server.configuration.write_text(server.configuration.read_text().replace("4lw.commands.whitelist=*\n", ""))
        client = server.start().client()
        list(bulk.errors(client, [operations.exists("/missing")] * 1000, window=100))
        row = self.value("top", server.hosts, "--for", "10m")["top"]["client"][0]
        self.assertEqual((session(client), "/missing", 1000),
                         (row["client"]["session"], row["path"], row["counts"]["errors"]))
        for words in (["--for", "11m"], ["--path", "app"], ["--rows", "0"], ["--by", "colour"]):
            self.ends(2, "top", server.hosts, *words)
        self.assertIn("malformed", rawclient.ask(server.address, "load {\n"))
        self.assertIn("clients", json.loads(rawclient.ask(server.address, "load\n")))

    def test_only_an_administrator_bypasses_the_whitelist(self):
        server = self.standalone("4lw.commands.whitelist=mntr").start()
        self.assertIn("add load to its 4lw.commands.whitelist", self.run_tool("top", server.hosts).stderr)
        self.ends(2, "top", server.hosts, "--auth", "digest:super:wrong")
        self.ends(0, "top", server.hosts, *SUPER)

    def test_hidden_paths_and_identities_are_shown_only_to_those_who_may_see_them(self):
        server = self.standalone().start()
        client = server.client()
        client.authenticate("digest", "robert:hunter2")
        client.create("/vault", acl=[(31, "auth", "")])
        client.create("/vault/merger", b"hunter2")
        bulk.complete(client, [operations.get("/vault/merger")] * 200)
        top = ("top", server.hosts, "--for", "10m", "--json")
        self.assertIn("/vault/merger", self.ends(0, *top, "--auth", "digest:robert:hunter2"))
        for deleted in ([], ["/vault/merger", "/vault"]):
            bulk.complete(client, map(operations.delete, deleted))
            raw = rawclient.ask(server.address, 'load {"seconds": 600}\n')
            for text in (raw, self.ends(0, *top), self.http.ask("/api/load?seconds=600")[2]):
                self.assertIn(session(client), text)
                self.assertNotRegex(text, "merger|robert|hunter2")
        row = json.loads(self.ends(0, *top, *SUPER))["top"]["client"][0]
        self.assertEqual(("digest:robert", "/vault/merger"), (row["client"]["identity"], row["path"]))

    def test_the_live_view_escapes_paths_and_obeys_keys(self):
        server = self.standalone().start()
        client = server.client()
        terminal = typist.Typist(self, server.hosts, command=(binary(), "top", "--for", "1m"))
        terminal.expect("OPERATION")
        list(bulk.errors(client, [operations.get("/\x1b]0;x\x07\n<b>")] * 200))
        terminal.type("p")
        terminal.expect(r"/\\u\{1b\}\]0;x\\u\{7\}\\u\{a\}<b>")
        terminal.type("s")
        terminal.expect("by requests")
        terminal.type("q")
        terminal.expect("<end>")
        self.assertEqual(0, terminal.process.wait(30))
        self.assertIn("Not logged in as an administrator", self.ends(0, "top", server.hosts))
        self.assertNotIn("\x1b", self.ends(0, "top", server.hosts, "--for", "1m"))

    def test_a_row_that_is_wider_than_the_terminal_keeps_its_identity_and_operation(self):
        server = self.standalone().start()
        client = server.client()
        client.authenticate("digest", "billing-service-of-orders:x")
        list(bulk.errors(client, [operations.exists("/jobs/ready")] * 500))
        terminal = typist.Typist(self, server.hosts, command=(binary(), "top", "--for", "1m", *SUPER))
        terminal.expect("digest:billing-service-of-orders, mostly exists; /jobs/ready")
        terminal.expect("t tenant.*q quit")

    def test_a_stalled_fsync_is_blamed_on_the_disk_in_one_log_line(self):
        server = self.standalone()
        disk = self.slow_disk(server)
        server.start()
        clients = [server.client() for _ in range(10)]
        disk.become(sync_milliseconds=process_faults.FROZEN)
        for client in clients:
            client.send(*operations.create("/stalled-", flags=rawclient.SEQUENCE))

        def slow():
            return [entry for entry in self.value("top", server.hosts)["slow"] if entry["waits"]["total"] > 1200]

        self.assertEqual({("disk", True)}, {(entry["cause"], entry["pending"]) for entry in wait_until(slow)})
        disk.become()
        self.assertEqual([rawclient.OK] * 10, [client.receive().error for client in clients])
        wait_until(lambda: "path=/stalled-" in server.log_text())
        (line,) = (line for line in server.log_text().splitlines() if "/stalled-" in line)
        self.assertIn("cause=disk", line)
        self.assertIn("for the disk", self.ends(0, "doctor", server.hosts, "--only", "slow-requests", "--seconds", "0"))

    def test_a_reload_applies_all_of_a_valid_file_and_none_of_an_invalid_one(self):
        server = self.standalone().start()
        client = server.client()
        append(server, "minimumLogLevel=debug", "tenant.app.path=/app", "tenant.app.watches=many")
        reload(server, "nothing was changed")
        self.assertIn("tenant.app.watches", server.log_text())
        self.assertNotIn("app_tenant", server.words("mntr"))
        self.assertNotIn("client connected", server.log_text())
        client.call(*operations.exists("/app/a", watch=True))
        append(server, "tenant.app.watches=1", "maxCnxns=77")
        reload(server, "keys=maxCnxns")
        self.assertEqual(operations.LIMIT_REACHED, client.call(*operations.exists("/app/b", watch=True)).error)
        self.assertIn("tenant.app.watches", self.http.ask("/api/settings")[2])
        server.client()
        self.assertIn("client connected", server.log_text())


class Members(TopCase):
    def shed(self, member, body, login=harness.SUPER_USER):
        headers = {"Authorization": f"digest {login}"} if login else {}
        status, _, text = self.admins[member.identity].exchange("/commands/shed", "POST", headers, body.encode())
        return status, json.loads(text)

    @needs_kazoo
    def test_an_administrator_moves_a_client_with_its_session(self):
        ensemble = self.ensemble()
        ensemble.start()
        first, second = ensemble[1], ensemble[2]
        client = harness.optional("kazoo.client").KazooClient(f"{first.hosts},{second.hosts}", randomize_hosts=False)
        client.start(30)
        self.addCleanup(client.stop)
        client.create("/mine", ephemeral=True)
        bystander, moved = first.client(), f"0x{client.client_id[0]:x}"
        self.assertEqual([401, 403], [self.shed(first, '{"percentage": 100}', login)[0] for login in (None, "bob:x")])
        for body in ("", "{", "{}", '{"percentage": 101}', '{"session": "12"}', '{"host": "localhost"}',
                     '{"hosts": "127.0.0.9", "percentage": 100}', '{"session": null, "percentage": 100}',
                     '{"host": null, "percentage": 100}'):
            self.assertEqual(400, self.shed(first, body)[0], body)
        expected = {"connections_shed": 1, "percentage_requested": 100, "command": "shed_connections", "error": None}
        self.assertEqual((200, expected), self.shed(first, json.dumps({"session": moved})))
        wait_until(lambda: moved in second.words("cons"))
        self.assertEqual(rawclient.OK, bystander.call(*operations.exists("/mine")).error)

    def test_all_members_are_merged_and_a_dead_one_is_named(self):
        ensemble = self.ensemble()
        ensemble.start()
        leader, (follower, dead) = ensemble.leader(), ensemble.followers()
        client = follower.client()
        list(bulk.errors(client, [operations.exists("/missing")] * 2000, window=100))
        self.ends(0, "top", ensemble.hosts)
        dead.kill()
        console = json.loads(self.admins[leader.identity].ask("/api/load?seconds=60")[2])
        for summary in (console, self.value("top", f"{ensemble.hosts},{follower.hosts}", "--for", "1m", code=3)):
            row = summary["top"]["path"][0]
            self.assertEqual(("/missing", session(client)), (row["name"], row["client"]["session"]))
            self.assertEqual(2000, sum(row["counts"]["errors"] for row in summary["top"]["client"]))
            self.assertEqual(2, sum("problem" not in member for member in summary["members"]))
            self.assertTrue(any("problem" in member for member in summary["members"]))


@timed
@not_in_ci
class Large(TopCase):
    def assert_first(self, ensemble, client, path, action, pause):
        with repeating(action, pause):
            # The period must not include the previous offender.
            time.sleep(5)
            top = self.value("top", ensemble.hosts, "--for", "3s")["top"]
        self.assertEqual(client and session(client), top["client"][0]["client"].get("session"), top["client"][:2])
        if path:
            self.assertEqual([path, path], [top["path"][0]["name"], top["client"][0]["path"]])
        return top

    def test_each_offender_is_first_among_200_quiet_clients_and_can_be_limited(self):
        bulk.allow_many_connections()
        ensemble = self.ensemble()
        ensemble.start()
        members = itertools.cycle(ensemble.members)

        def connect():
            return next(members).client(timeout_milliseconds=KEPT)

        # A limited client gets ping replies, which this client skips only if it pings.
        owner = ensemble[1].client(timeout_milliseconds=KEPT, ping_seconds=5)
        bulk.complete(owner, [operations.create(path) for path in ("/quiet", "/wide", "/queue", "/flag")])
        owner.create("/large", bytes(500_000))
        bulk.complete(owner, (operations.multi([operations.create(f"/wide/{batch}-{index}") for index in range(1000)])
                              for batch in range(100)))
        quiet = [connect() for _ in range(200)]
        for number, client in enumerate(quiet):
            client.create(f"/quiet/{number}", flags=rawclient.EPHEMERAL)
        turns = itertools.cycle(quiet)
        with repeating(lambda: next(turns).call(*operations.get("/quiet")), 0.01):
            for path, request, pause in (
                ("/missing", operations.exists("/missing"), 0.001),
                ("/large", operations.get("/large"), 0.2),
                ("/wide", operations.children("/wide"), 1),
                ("/queue/item-", operations.create("/queue/item-", flags=rawclient.SEQUENCE), 0),
            ):
                client = connect()
                self.assert_first(ensemble, client, path, lambda own=client, sent=request: own.call(*sent), pause)
            top = self.assert_first(ensemble, None, None, lambda: connect().close_session(), 0.02)
            self.assertEqual("createSession", top["client"][0]["operation"])
            watchers = [connect() for _ in range(5000)]
            for watcher in watchers:
                watcher.call(*operations.add_watch("/flag"))
            self.assert_first(ensemble, owner, "/flag", lambda: owner.call(*operations.set_data("/flag", b"")), 1)
            with repeating(lambda: owner.call(*operations.get("/large"))):
                for member in ensemble.members:
                    append(member, "tenant.large.path=/large", "tenant.large.bytesPerSecond=500000")
                    reload(member)
                wait_until(lambda: "its tenant's limit" in self.ends(0, "top", ensemble.hosts, "--slow"))
        self.assertEqual(200, owner.call(*operations.exists("/quiet")).body.stat()["numChildren"])
        self.assertEqual({rawclient.OK}, {client.call(*operations.exists("/")).error for client in quiet})

    def test_the_leader_blames_the_quorum_for_slow_disks_of_its_followers(self):
        ensemble = self.ensemble()
        library = process_faults.library()
        disks = {each: process_faults.Conditions(self.folder / str(each.identity), library)
                 for each in ensemble.members}
        for member, disk in disks.items():
            member.environment = disk.environment
        ensemble.start()
        leader, followers = ensemble.leader(), ensemble.followers()
        clients = {"/leader": leader.client(), "/follower": followers[0].client()}
        # If the other follower's disk finished first, the write would commit without waiting for this one's.
        disks[followers[0]].become(sync_milliseconds=800)
        disks[followers[1]].become(sync_milliseconds=1400)
        for path, client in clients.items():
            client.create(path)
        causes = {entry.get("path"): entry["cause"] for entry in self.value("top", ensemble.hosts)["slow"]}
        self.assertEqual(["quorum", "disk"], [causes[path] for path in clients])

    def test_a_million_distinct_paths_do_not_grow_the_server(self):
        server = self.standalone().start()
        client = server.client()
        peaks = []
        for numbers in (range(100_000), range(100_000, 1_100_000)):
            list(bulk.errors(client, (operations.exists(f"/jobs/{number:0200}") for number in numbers), window=200))
            peaks.append(bulk.peak_resident_bytes(server))
        self.assertLess(peaks[1] - peaks[0], 2 << 20)
        self.assertEqual("/jobs", self.value("top", server.hosts, *SUPER)["top"]["path"][0]["name"])


@not_in_ci
@only_aviary
@needs_kazoo
class Secured(InitCase):
    def test_the_administrator_of_an_initialized_ensemble_sees_identities_and_paths(self):
        folder = self.init("--servers", "localhost,localhost,localhost")
        configurations = sorted(folder.rglob("zoo.cfg"))
        servers = [self.serve(configuration) for configuration in configurations]
        self.wait_until_serving(*configurations)
        client = self.kazoo(folder, "admin")
        for _ in range(500):
            client.exists("/orders/pending")
        summary = self.value("top", "--client-dir", folder / "clients/admin", "--for", "1m")
        self.assertEqual(3, len(summary["members"]))
        self.assertEqual("/orders/pending", summary["top"]["path"][0]["name"])
        self.assertIn("x509:CN=admin", summary["top"]["path"][0]["client"]["identity"])
        servers[0].kill()
        servers[0].wait()
        wait_until(lambda: any("Mode: leader" in self.says(each, "srvr") for each in configurations[1:]))
        self.assertEqual(3, len(self.value("top", "--client-dir", folder / "clients/admin", code=3)["members"]))


class InTheBrowser(browser.Browser):
    def test_the_activity_page_shows_the_load_with_paths_as_text(self):
        client = self.start().client(timeout_milliseconds=KEPT)
        paths = itertools.cycle(f"/{name}" for name in (*browser.MARKUP, "\x1b[31m"))
        with repeating(lambda: client.call(*operations.get(next(paths))), 0.005):
            self.open("activity")
            self.wait_for(session(client), '#load [aria-label="Load by client"]')
            for name in (*browser.MARKUP, "[31m"):
                self.wait_for(name, '#load [aria-label="Load by path"]')
            self.assertNotIn("\x1b", self.texts("#load")[0])
            self.assert_nothing_taken()
