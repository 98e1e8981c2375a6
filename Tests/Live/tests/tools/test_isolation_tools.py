"""`init`, `doctor`, the console and `restore-subtree` with inherited ACLs and session secrets."""

import base64
import concurrent.futures
import contextlib
import json
import re
import shlex
import stat
import threading

import harness
from harness import bulk, doctor, ensembles, isolated, neighbour, operations, rawclient, releases, session_secrets
from harness.ensembles import APACHE_39, AVIARY
from harness.isolated import IsolatedCase
from harness.marks import needs_apache_39, not_in_ci, only_aviary
from harness.rawclient import ANYONE
from harness.session_secrets import NO_KEYS, SECRETS, Keys
from harness.tools import ToolCase

SUPER = ("--auth", f"digest:{harness.SUPER_USER}")
OWNER = [(31, "digest", operations.digest_id("owner", "pw"))]
OTHER = [(31, "digest", operations.digest_id("other", "pw"))]


def keys_in(folder):
    lines = (folder / "zoo.cfg").read_text().splitlines()
    return {line for line in lines if line.startswith(session_secrets.KEY_PREFIXES)}


def as_superuser(case, server):
    client = server.client()
    case.addCleanup(client.abandon)
    client.authenticate("digest", harness.SUPER_USER)
    return client


@not_in_ci
class Init(IsolatedCase):
    KEYS = {"acl.inherit=/", "sessionSecret.file=session-secret", "sessionSecret.step=require"}

    def assert_private_copy(self, original, copy):
        self.assertEqual((original.read_text(), 0o600), (copy.read_text(), stat.S_IMODE(copy.stat().st_mode)))

    def test_every_server_gets_the_keys_and_the_same_secret_and_no_client_does(self):
        folders = self.init()
        secret = folders[0] / "session-secret"
        self.assertGreaterEqual(len(secret.read_text().strip()), 32)
        for folder in folders:
            self.assertEqual(self.KEYS, keys_in(folder))
            self.assertIn("\ninitialTree.closeRoot=true\n", (folder / "zoo.cfg").read_text())
            self.assert_private_copy(secret, folder / "session-secret")
            self.ends(0, "config", "check", folder / "zoo.cfg")

        holders = {file for file in self.orders.rglob("*")
                   if file.is_file() and secret.read_bytes().strip() in file.read_bytes()}
        self.assertEqual({folder / "session-secret" for folder in folders}, holders)

    def test_each_ensemble_has_a_secret_of_its_own_which_is_not_printed(self):
        secrets = set()
        for name in ("first", "second"):
            printed = self.ends(0, "init", name)
            secret = (self.folder / name / "localhost/session-secret").read_text().strip()
            self.assertNotIn(secret, printed)
            secrets.add(secret)
        self.assertEqual(2, len(secrets))

    def test_the_path_is_absolute_where_the_place_is_known(self):
        (folder,) = self.init("--at", "/etc/aviary", count=1)
        self.assertIn("sessionSecret.file=/etc/aviary/session-secret", keys_in(folder))

    def test_with_no_isolated_no_server_gets_a_key_or_a_secret(self):
        self.init(*isolated.ONLY_A_CLOSED_ROOT)
        self.ends(0, "init", "orders", "--servers", "127.0.0.4", "--offline")
        self.ends(0, "init", "plain", "--no-isolated")
        self.assertEqual([set()] * 5, [keys_in(file.parent) for file in self.folder.rglob("zoo.cfg")])
        self.assertEqual([], list(self.folder.rglob("session-secret*")))
        self.assertNotRegex((self.folder / "plain/localhost/zoo.cfg").read_text(), "closeRoot|enforceQuota")

    def test_isolated_and_closed_root_add_nothing_to_the_default(self):
        for option in ("--isolated", "--closed-root"):
            self.ends(0, "init", option.strip("-"), option)
            self.assertEqual(self.KEYS, keys_in(self.folder / option.strip("-") / "localhost"))

    def test_no_option_changes_the_isolation_of_an_existing_directory(self):
        self.init(*isolated.ONLY_A_CLOSED_ROOT)
        self.ends(2, "init", "orders", "--clients", "reports", "--isolated", "--offline")
        self.assertFalse((self.orders / "clients/reports").exists())
        self.assertFalse(self.value("init", "orders", *isolated.ONLY_A_CLOSED_ROOT, "--offline")["changed"])

        self.ends(0, "init", "apart")
        self.ends(2, "init", "apart", "--clients", "reports", "--no-isolated", "--offline")

    def test_each_client_is_given_its_chroot_and_told_what_protects_it(self):
        for name, options, is_isolated in (("new", (), True), ("old", isolated.ONLY_A_CLOSED_ROOT, False)):
            printed = self.ends(0, "init", name, "--clients", "app", *options)
            self.assertIn("connect string: localhost:2281/app\n", printed)
            (later,) = self.value("init", name, "--clients", "jobs", "--offline")["clients"]
            self.assertEqual("localhost:2281/jobs", later["connect"])

            for client in isolated.APPLICATIONS:
                manual = (self.folder / name / "clients" / client / "README.md").read_text()
                self.assertIn(f'KazooClient("localhost:2281/{client}"', manual)
                claims = [phrase in manual for phrase in ("are open to every", "closed to other", "its sessions")]
                self.assertEqual([not is_isolated, is_isolated, is_isolated], claims)

    def test_a_later_client_outside_the_inheriting_paths_is_said_to_be_open(self):
        (folder,) = self.init(*isolated.ONLY_A_CLOSED_ROOT, count=1)
        with open(folder / "zoo.cfg", "a", encoding="utf-8") as file:
            print("acl.inherit=/app, /reports", file=file)

        (note,) = self.value("init", "orders", "--clients", "billing,reports", "--offline")["notes"]
        self.assertRegex(note, "does not cover billing.*acl.inherit=/ ")
        self.assertIn("are open to every", (self.orders / "clients/billing/README.md").read_text())

    def test_a_hard_quota_is_enforced(self):
        self.start(count=1)
        self.shell("setquota", "-N", "2", "/app")
        app = self.connect("app")
        errors = [app.create(path).error for path in ("/app/a", "/app/b")]
        self.assertEqual([rawclient.OK, operations.QUOTA_EXCEEDED], errors)

    def test_the_log_has_the_command_that_gives_a_refused_top_level_node_to_its_client(self):
        self.start(count=1)
        app, log = self.connect("app"), self.members[0].log_text
        # A node gets no command if it exists, is sequential, or has a name that is unsafe to paste.
        for path in ("/jobs", "/lock-", "/it's", "/jobs/below", "/solr"):
            flags = rawclient.SEQUENCE if path == "/lock-" else 0
            self.assertEqual(rawclient.NO_AUTH, app.create(path, flags=flags).error)

        (command,) = harness.wait_until(lambda: re.findall(r"aviary shell (create .*cdrwa')", log()), 30, "the command")
        self.assertEqual(4, log().count("may not create a top-level node"))
        self.assertIn("--client-dir or --auth before the word create", log())
        self.shell(*shlex.split(command))
        self.assertEqual(rawclient.OK, app.create("/solr/live").error)
        self.assertEqual(rawclient.NO_AUTH, self.connect("jobs").call(*operations.get("/solr/live")).error)

    def test_a_host_that_has_a_server_gets_another_as_the_message_says(self):
        self.ends(0, "init", "local", "--servers", "localhost,localhost,localhost")
        printed = self.ends(0, "init", "local", "--servers", "localhost", "--offline")
        self.assertIn("name that host once for each of its servers, and once more", printed)
        self.assertFalse((self.folder / "local/localhost-4").exists())
        self.ends(0, "init", "local", "--servers", ",".join(["localhost"] * 4), "--offline")
        self.assertTrue((self.folder / "local/localhost-4/zoo.cfg").exists())

    def test_an_added_server_gets_both_secrets_during_a_replacement(self):
        other = "sessionSecret.otherFile=next-secret"
        folders = self.init()
        for folder in folders:
            (folder / "next-secret").write_text(SECRETS["b"])
            with open(folder / "zoo.cfg", "a", encoding="utf-8") as file:
                print(other, file=file)

        self.ends(0, "init", "orders", "--servers", "127.0.0.4", "--offline")
        added = self.orders / "127.0.0.4"
        self.assertEqual({*self.KEYS, other}, keys_in(added))
        for name in ("session-secret", "next-secret"):
            self.assert_private_copy(folders[0] / name, added / name)

    def test_only_the_superuser_reads_the_quotas(self):
        self.start(count=1)
        self.shell("setquota", "-n", "5", "/app")
        app = self.connect("app")
        paths = isolated.read_tree(self.connect("admin"), "/zookeeper/quota")
        self.assertEqual([rawclient.NO_AUTH] * 4, [app.call(*operations.get(path)).error for path in paths])
        for path in ("/", "/zookeeper/config"):
            self.assertEqual(rawclient.OK, app.call(*operations.get(path)).error)

        member = self.members[0]
        self.assertNotIn(b"quota_count_limit", dict(neighbour.word_answers(member, "jobs", "/app", 0))["mntr"])
        for client, sees_quotas in (("jobs", False), ("admin", True)):
            for route, sample in (("GET /metrics", b'quota_count_limit_per_namespace{key="app"'),
                                  ("GET /commands/monitor", b"app_quota_count_limit")):
                with neighbour.with_certificate(member, client).response(route, "", member.http.port) as response:
                    self.assertEqual((200, sees_quotas), (response.status, sample in response.read()))

    def test_an_application_that_connects_first_finds_the_root_closed(self):
        def claim(member):
            while not is_over.is_set():
                with contextlib.suppress(OSError):
                    client = member.connect("app")
                    error = client.create("/mine").error
                    client.close_session()
                    return error
            return None

        members = [self.member(folder) for folder in self.init()]
        is_over = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            try:
                claims = pool.map(claim, members, timeout=60)
                releases.start(*members)
                self.assertEqual([rawclient.NO_AUTH] * 3, list(claims))
            finally:
                is_over.set()


@not_in_ci
class IsolatedSite(IsolatedCase):
    def test_the_doctor_finds_nothing_and_an_open_node_does_not_change_that(self):
        self.start()
        examine = ("doctor", "--seconds", "0", *self.login())
        self.assertEqual([], self.lines(*examine))

        bulk.complete(self.connect("app"), [operations.create("/app/news"), isolated.set_acl("/app/news", ANYONE)])
        self.catch_up()
        self.assertIn("/app/news", self.ends(0, *examine))
        self.assertEqual([], self.lines(*examine))

    def test_an_import_opens_only_the_nodes_whose_lines_say_so_and_warns_of_them(self):
        self.start(count=1)
        app = self.connect("app")
        bulk.complete(app, [operations.create("/app/kept"), operations.create("/app/opened")])
        lines = [{"path": "/kept", "data": "new"},
                 {"path": "/opened", "data": "", "acl": [["cdrwa", "world", "anyone"]]}]
        (self.folder / "lines").write_text("".join(json.dumps(line) + "\n" for line in lines))

        run = self.run_tool("shell", "-q", *self.login("app"), "import", "--overwrite", "/app", "lines")
        self.assertEqual((0, ["/app/opened"]), (run.returncode, re.findall(r"warning: (\S+) is opened", run.stderr)))
        owner = isolated.owned_by("app")
        self.assertEqual({"/app": owner, "/app/kept": owner, "/app/opened": ANYONE}, isolated.acls(app, "/app"))

    def test_a_reload_reports_a_secret_that_has_changed_or_is_unusable(self):
        self.start(count=1)
        file = self.members[0].directory / "session-secret"
        for secret, result in ((file.read_text() + "\n", r"reloaded\n$"),
                               (SECRETS["b"], r"need a restart: sessionSecret.file\n"),
                               ("short", r"reloaded\n.*warning: .*would stop the next start")):
            file.write_text(secret)
            self.assertRegex(self.ends(0, "reload", *self.login()), result)

    def test_a_refusal_runs_on_into_the_origin_of_the_login(self):
        self.start(count=1)
        run = self.run_tool("reload", *self.login("app"), "--auth", "digest:super:wrong")
        self.assertIn("in ACLs; the login is from --auth", run.stderr)

    def test_the_console_examines_the_other_members_in_full(self):
        self.start()
        self.assertEqual([], json.loads(self.members[0].http.ask("/api/findings")[2])["unexamined"])

    def test_the_console_closes_a_session_of_any_member(self):
        self.start()
        password = (self.orders / "clients/admin/password.txt").read_text().strip()
        admin = self.connect("admin")
        for console in self.members:
            _, _, cookie = console.http.send("login", {"user": "super", "password": password})
            self.assertEqual(200, console.http.send("unlock", {}, cookie)[0])
            for member in self.members:
                owner = self.connect("app", member)
                self.assertEqual(rawclient.OK, owner.create("/app/lock", flags=rawclient.EPHEMERAL).error)
                self.catch_up()

                session = {"session": session_secrets.session_text(owner.session[0])}
                self.assertEqual((200, {}), console.http.send("close", session, cookie)[:2])
                admin.call(*operations.sync())
                self.assertEqual(rawclient.NO_NODE, admin.call(*operations.exists("/app/lock")).error)

    def test_not_even_an_administrator_is_shown_the_secret(self):
        self.start("4lw.commands.whitelist=*", "minimumLogLevel=trace", "admin.snapshot.enabled=true")
        member, login = self.members[0], self.login()
        self.connect("app").create("/app/node")

        outputs = dict(neighbour.word_answers(member, "admin", "/app/node", 1))
        for route, _, answer in neighbour.route_answers(member, neighbour.with_certificate(member, "admin"),
                                                        "/app/node", 1):
            outputs[route] = answer
        self.assertIn(b"sessionSecret", outputs["GET /api/settings"])

        examine = ("doctor", "--seconds", "0", *login)
        for words in (examine, (*examine, "--json", "--only", "session-secrets"), ("changes", "/", "--once", *login),
                      ("reload", *login), ("backup", "remote", *login), ("config", "check", member.configuration),
                      ("backup", "--all", member.configuration, "local")):
            run = self.run_tool(*words)
            self.assertIn(run.returncode, (0, 1), f"{words}\n{run.stderr}")
            outputs[str(words)] = (run.stdout + run.stderr).encode()
        for file in self.folder.rglob("*"):
            if file.is_file() and file.name != "session-secret":
                outputs[str(file)] = file.read_bytes()

        secret = b"".join((member.directory / "session-secret").read_bytes().split())
        forms = (secret, base64.b64encode(secret), secret.hex().encode())
        self.assertEqual([], [name for name, output in outputs.items() if any(form in output for form in forms)])


@not_in_ci
@only_aviary
class Doctor(ToolCase):
    """Three members, of which the first has other keys than the rest."""

    def setUp(self):
        super().setUp()
        session_secrets.write_secrets(self.folder)
        self.ensemble = ensembles.Ensemble([AVIARY] * 3, directory=doctor.directory_in_memory(self.addCleanup))
        self.addCleanup(self.ensemble.stop)
        self.ensemble.start()

    def restart(self, first, rest):
        self.ensemble.kill_all()
        for member, settings in zip(self.ensemble.members, (first, rest, rest), strict=True):
            session_secrets.configure(member, *settings)
            member.spawn()
        self.ensemble.wait_until_in_step()

    def examine(self, status, check, *options, login=SUPER):
        return self.ends(status, "doctor", self.ensemble.hosts, "--seconds", "0", "--only", check, *options, *login)

    def assert_verdict(self, status, check):
        """The whitelisted words are enough, so the verdict is the same without a login."""
        for login in (SUPER, ()):
            printed = self.examine(status, check, "--json", login=login)
            problems = {line["check"] for line in map(json.loads, printed.splitlines()) if line["severity"] != "info"}
            self.assertEqual({check} if status else set(), problems, printed)
            for secret in SECRETS.values():
                self.assertNotIn(secret.strip(), printed)

    def assert_secrets(self, status, *pairs):
        for first, rest in pairs:
            with self.subTest(first=first, rest=rest):
                self.restart(first.settings(self.folder), rest.settings(self.folder))
                self.assert_verdict(status, "session-secrets")

    def test_neighbouring_steps_are_healthy(self):
        self.assert_secrets(
            0,
            (NO_KEYS, NO_KEYS),
            (Keys("accept"), NO_KEYS),
            (Keys("issue"), Keys("accept")),
            (Keys("require"), Keys("issue")),
            (Keys("require", "a-wrapped"), Keys("require")),
            (Keys("require", "a", other="b"), Keys("require", "a")),
            (Keys("require", "b", other="a"), Keys("require", "a", other="b")),
            (Keys("require", "b"), Keys("require", "b", other="a")),
        )

    def test_a_skipped_step_is_reported(self):
        self.assert_secrets(
            1,
            (Keys("issue"), NO_KEYS),
            (NO_KEYS, Keys("require")),
            (Keys("require"), Keys("accept")),
            (Keys("require", "b", other="a"), Keys("require", "a")),
            (Keys("require", "b"), Keys("require", "a", other="b")),
        )

    def test_different_secrets_are_reported_at_every_step(self):
        self.assert_secrets(1, *((Keys(step, "b"), Keys(step, "a")) for step in ("accept", "issue", "require")))

    def test_members_must_inherit_on_the_same_paths(self):
        for status, first, rest in ((0, "", ""), (0, "/app,/jobs", "/app,/jobs"), (0, "/jobs,/app", "/app,/jobs"),
                                    (1, "", "/app"), (1, "/app", ""), (1, "/app", "/app,/jobs"), (1, "/", "/app")):
            with self.subTest(first=first, rest=rest):
                self.restart(*([f"acl.inherit={paths}"] if paths else [] for paths in (first, rest)))
                self.assert_verdict(status, "acl-inheritance")

    @needs_apache_39
    def test_apache_ignores_the_keys_so_it_fits_only_the_first_step(self):
        self.ensemble[1].become(APACHE_39)
        self.assert_secrets(0, (Keys("accept"), Keys("accept")))
        self.assert_verdict(0, "acl-inheritance")

        settings = [*Keys("issue").settings(self.folder), "acl.inherit=/app"]
        self.restart(settings, settings)
        self.assert_verdict(1, "session-secrets")
        self.assert_verdict(1, "acl-inheritance")

    def test_only_an_administrator_is_shown_the_topmost_open_nodes(self):
        self.restart(["acl.inherit=/app"], ["acl.inherit=/app"])
        bulk.complete(as_superuser(self, self.ensemble[1]), [
            operations.create("/outside"),
            operations.create("/app"),
            isolated.set_acl("/app", OWNER),
            *map(operations.create, ("/app/closed", "/app/closed/readable", "/app/news")),
            isolated.set_acl("/app/closed/readable", [*OWNER, (1, "world", "anyone")]),
            isolated.set_acl("/app/news", ANYONE),
            operations.create("/app/news/today"),
        ])
        self.ensemble.wait_until_in_step(quiet=False)

        (line,) = map(json.loads, self.examine(0, "open-nodes", "--json").splitlines())
        self.assertEqual(("open-nodes", "info"), (line["check"], line["severity"]))
        named = re.findall(r"/(?:app/|out)[\w/]+", line["problem"])
        self.assertCountEqual(["/app/closed/readable", "/app/news", "/outside"], named)
        self.assertIn("acl.inherit=/ ", json.dumps(line))
        printed = self.examine(0, "open-nodes")
        self.assertIn("/app/news", printed)
        self.assertNotIn("found nothing", printed)

        for login in ((), ("--auth", "digest:owner:pw")):
            self.assertNotIn("/app/", self.examine(3, "open-nodes", login=login))

    def test_open_nodes_is_skipped_without_inheritance(self):
        self.assertNotIn("found nothing", self.examine(3, "open-nodes"))
        (line,) = map(json.loads, self.examine(3, "open-nodes", "--json").splitlines())
        self.assertEqual(("open-nodes", "unknown"), (line["check"], line["severity"]))

    def test_members_must_all_enforce_quotas_or_none(self):
        self.assert_verdict(0, "quota-enforcement")
        self.restart([], ["enforceQuota=true"])
        self.assert_verdict(1, "quota-enforcement")


@not_in_ci
@only_aviary
class RestoreSubtree(ToolCase):
    """A backup from before the isolation. Since then /app/gone was deleted, and the other nodes were closed."""

    def setUp(self):
        super().setUp()
        session_secrets.write_secrets(self.folder)
        self.server = harness.Server([harness.SUPER_DIGEST, "preAllocSize=64"])
        self.addCleanup(self.server.stop)
        client = as_superuser(self, self.server.start())
        for path, acl in (("/app", OWNER), ("/app/gone", ANYONE), ("/app/gone/deep", ANYONE), ("/app/gone/own", OTHER),
                          ("/app/closed", ANYONE), ("/app/moved", OTHER), ("/app/same", OWNER)):
            self.assertEqual(rawclient.OK, client.create(path, b"value", acl=acl).error)
        self.server.terminate()
        self.ends(0, "backup", self.server.configuration, "backup")

        session_secrets.configure(self.server, "acl.inherit=/app", *Keys("require").settings(self.folder))
        bulk.complete(as_superuser(self, self.server.start()), [
            *map(operations.delete, ("/app/gone/deep", "/app/gone/own", "/app/gone")),
            isolated.set_acl("/app/closed", OWNER),
            isolated.set_acl("/app/moved", OWNER),
        ])

    def restore(self, *options):
        """Returns the lines of the standard output, and each node's note about its ACL."""
        run = self.run_tool("data", "restore-subtree", "backup", "/app", "--server", self.server.hosts, *SUPER,
                            *options)
        self.assertEqual(0, run.returncode, run.stderr)
        notes = re.findall(r"(?m)^aviary: (/\S+) (inherited the ACL|gets the ACL) ", run.stderr)
        notes += re.findall(r"(?m)^aviary: warning: (/\S+) (is opened|would be opened)\b", run.stderr)
        self.assertEqual(len(notes), len(dict(notes)), run.stderr)
        return run.stdout.splitlines(), dict(notes)

    def acls(self):
        return isolated.acls(as_superuser(self, self.server), "/app")

    def test_missing_nodes_inherit_and_existing_ones_stay_closed(self):
        lines, notes = self.restore()
        self.assertEqual({"+ /app/gone", "+ /app/gone/deep", "+ /app/gone/own", "! /app/closed", "! /app/moved"},
                         {line for line in lines if line[0] in "+~!"})
        self.assertEqual(dict.fromkeys(("/app/gone", "/app/gone/deep"), "inherited the ACL"), notes)
        self.assertEqual({"/app": OWNER, "/app/gone": OWNER, "/app/gone/deep": OWNER, "/app/gone/own": OTHER,
                          "/app/closed": OWNER, "/app/moved": OWNER, "/app/same": OWNER}, self.acls())

    def stop_inheriting(self):
        self.server.terminate()
        session_secrets.configure(self.server)
        self.server.start()

    def test_overwriting_replaces_acls_but_opens_nothing(self):
        _, notes = self.restore("--overwrite")
        self.assertEqual({"/app/gone": "inherited the ACL", "/app/gone/deep": "inherited the ACL",
                          "/app/moved": "gets the ACL"}, notes)
        self.assertEqual({"/app": OWNER, "/app/gone": OWNER, "/app/gone/deep": OWNER, "/app/gone/own": OTHER,
                          "/app/closed": OWNER, "/app/moved": OTHER, "/app/same": OWNER}, self.acls())

    def test_without_the_key_overwriting_opens_a_node_and_says_so(self):
        self.stop_inheriting()
        lines, notes = self.restore("--overwrite", "--json")
        self.assertIn({"path": "/app/closed", "action": "overwrite", "acl": "opened"}, list(map(json.loads, lines)))
        self.assertEqual(("is opened", ANYONE), (notes["/app/closed"], self.acls()["/app/closed"]))

    def test_a_dry_run_warns_and_opens_nothing(self):
        self.stop_inheriting()
        before = self.acls()
        self.assertEqual("would be opened", self.restore("--overwrite", "--dry-run")[1]["/app/closed"])
        self.assertEqual(before, self.acls())

    def test_json_has_the_field_only_for_those_nodes(self):
        lines, _ = self.restore("--overwrite", "--json")
        self.assertCountEqual([
            {"path": "/app/gone", "action": "create", "acl": "inherited"},
            {"path": "/app/gone/deep", "action": "create", "acl": "inherited"},
            {"path": "/app/gone/own", "action": "create"},
            {"path": "/app/closed", "action": "keep"},
            {"path": "/app/moved", "action": "overwrite", "acl": "replaced"},
        ], list(map(json.loads, lines)))

    def test_without_the_key_missing_nodes_get_the_backup_s_acl(self):
        self.stop_inheriting()
        self.assertNotIn("inherited the ACL", self.restore()[1].values())
        self.assertEqual(ANYONE, self.acls()["/app/gone/deep"])
