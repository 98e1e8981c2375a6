"""`aviary tenant add`, `list` and `remove`, on running servers from `aviary init`.

TENANT_TEST_TENANTS and TENANT_TEST_NODES make the tests of the class `Large` smaller.
"""

import concurrent.futures
import contextlib
import os
import re
import shlex
import shutil
import threading
import time

from harness import applications, bulk, free_port, isolated, operations, rawclient, realm, releases, tenants, wait_until
from harness.isolated import acls, owned_by
from harness.marks import not_in_ci
from harness.operations import LIMIT_REACHED, QUOTA_EXCEEDED
from harness.rawclient import EPHEMERAL, NO_AUTH, OK

OPEN = [(31, "world", "anyone")]
LIMITS = ("--connections", 1, "--watches", 1, "--ephemerals", 2, "--nodes", 4, "--bytes", "1K")
WAIT_SECONDS = 90
TENANTS = int(os.environ.get("TENANT_TEST_TENANTS", "250"))
NODES = int(os.environ.get("TENANT_TEST_NODES", "100000"))


def holders(client, lock):
    reply = client.call(*operations.children(lock))
    return [] if reply.error == rawclient.NO_NODE else operations.names(reply.body)


class LimitedCase(tenants.TenantCase):
    def assert_each_limit_holds(self, name, member):
        """For a tenant with `LIMITS`, an empty subtree and no connection to the member."""
        top, client = f"/{name}", self.connect(name, member)
        errors = [client.create(f"{top}/e{n}", flags=EPHEMERAL).error for n in range(3)]
        self.assertEqual([OK, OK, LIMIT_REACHED], errors, "ephemerals")
        errors = [client.call(*operations.get(f"{top}/e{n}", watch=True)).error for n in range(2)]
        self.assertEqual([OK, LIMIT_REACHED], errors, "watches")
        errors = [client.call(*operations.set_data(top, b"x" * size)).error for size in (1025, 1024)]
        self.assertEqual([QUOTA_EXCEEDED, OK], errors, "bytes")
        self.assertEqual([OK, QUOTA_EXCEEDED], [client.create(f"{top}/n{n}").error for n in range(2)], "nodes")
        self.assertFalse(self.is_admitted(name, member), "connections")
        return client


class OneServer(LimitedCase):
    def test_a_tenant_is_added_limited_removed_and_added_again(self):
        self.start(count=1)
        name = "my-app.v2"
        added = self.value("tenant", "add", name, *LIMITS, "--feed", *self.login())
        self.assertEqual((f"{self.members[0].secure_hosts}/{name}", []), (added["connect"], added["notes"]))
        self.assertIn(f"feed.{added['key']}.path=/{name}", self.settings())
        client = self.assert_each_limit_holds(name, self.members[0])
        self.assertEqual(NO_AUTH, self.connect("app").call(*operations.get(f"/{name}/n0")).error)

        self.tenant("add", name, "--nodes", 5, "--watches", 0)
        self.assertEqual(OK, client.create(f"/{name}/n1").error)
        row = self.listed()[name]
        self.assertEqual({"connections": 1, "ephemerals": 2, "nodes": 5, "bytes": 1024}, row["limits"])
        self.assertEqual([1, 1, 2, 5, 1024],
                         [row["used"][key] for key in ("connections", "watches", "ephemerals", "nodes", "bytes")])

        old_folder = shutil.copytree(self.orders / "clients" / name, self.folder / "old")
        self.assertIn("Revoked 1 certificate", self.tenant("remove", name))
        self.assertRaises(OSError, client.call, *operations.sync())
        self.assertEqual([f"blockedIdentities=x509:CN={name},O=orders"], self.settings())
        self.assertEqual(["/zookeeper/quota"], list(acls(self.connect("admin"), "/zookeeper/quota")))

        self.tenant("add", name)
        self.assertEqual(OK, self.connect(name).call(*operations.get(f"/{name}/n1")).error)
        certificates = [(folder / f"{name}.pem").read_text() for folder in (old_folder, self.orders / "clients" / name)]
        self.assertNotEqual(*certificates)

    def test_a_restore_says_that_nodes_belong_to_a_tenants_earlier_certificate(self):
        self.start(count=1)
        self.tenant("add", "jobs")
        for name in ("jobs", "app"):
            self.assertEqual(OK, self.connect(name).create(f"/{name}/x").error)
        self.ends(0, "backup", self.folder / "before", *self.login())
        self.tenant("remove", "jobs")
        self.tenant("add", "jobs")

        def restore(name):
            self.shell("delete", f"/{name}/x")
            run = self.run_tool("data", "restore-subtree", self.folder / "before", f"/{name}/x", *self.login())
            self.assertEqual(0, run.returncode, run.stderr)
            return run.stderr

        self.assertNotIn("blocked", restore("app"))
        self.assertRegex(restore("jobs"), "blocked identity x509:CN=jobs,O=orders .* /jobs/x.* tenant add NAME --close")
        self.assertEqual(NO_AUTH, self.connect("jobs").call(*operations.get("/jobs/x")).error)
        self.tenant("add", "jobs", "--close")
        self.assertEqual(OK, self.connect("jobs").call(*operations.get("/jobs/x")).error)

    def test_a_lock_outside_the_subtree_advises_a_path_that_works(self):
        self.start(count=1)
        lock = ("lock", "--client-dir", self.orders / "clients/app", "--server", self.members[0].secure_hosts)
        refused = self.run_tool(*lock, "/locks/n", "--", "true")
        self.assertEqual(125, refused.returncode)

        advised = re.search(r"/NAME/[\w/]+", refused.stderr)[0].replace("NAME", "app")
        self.ends(0, *lock, advised, "--", "true")

    def test_close_needs_the_application_and_changes_only_the_default_acl(self):
        self.start(count=1)
        own = [(1, "world", "anyone"), *owned_by("jobs")]
        admin = self.connect("admin")
        bulk.complete(admin, [isolated.set_acl("/app", OPEN), *map(operations.create, ("/app/a", "/app/a/b")),
                              isolated.set_acl("/app/a", own)])
        self.assert_refused("no member reports a connection", "add", "app", "--close")

        self.assertIn("app --close", self.tenant("add", "app"))
        self.assertEqual({"/app": OPEN, "/app/a": own, "/app/a/b": OPEN}, acls(admin, "/app"))
        self.connect("app")
        self.assertIn("Closed 2 of 3 nodes", self.tenant("add", "app", "--close"))
        self.assertEqual({"/app": owned_by("app"), "/app/a": own, "/app/a/b": owned_by("app")}, acls(admin, "/app"))


@not_in_ci
class Variations(LimitedCase):
    def test_rights_are_checked_before_the_first_write(self):
        self.start("administrators=x509:CN=jobs,O=orders", count=1)
        self.tenant("add", "app", "--nodes", 10)
        for words in (("add", "new"), ("remove", "app")):
            self.assert_refused("only administrators", *words, client="app")
        for words in (("add", "new"), ("add", "app", "--nodes", 5), ("add", "app", "--close"), ("remove", "app")):
            self.assert_refused("needs the superuser", *words, client="jobs")

        self.tenant("add", "app", "--watches", 5, client="jobs")
        self.assertRegex(self.tenant("list", client="jobs"), r"\napp .* 0/5 +0 +\? +\? ")

    def test_similar_and_long_names_are_separate_tenants(self):
        self.start(count=1)
        names = ("a-b", "a.b", "a_b", "a" + "-" * 59, "clients")
        for number, name in enumerate(names, 1):
            self.tenant("add", name, "--nodes", number, "--watches", number)
        self.tenant("remove", "a.b", "--delete-data")

        limits = {name: row["limits"] for name, row in self.listed().items()}
        expected = {name: {"nodes": n, "watches": n} for n, name in enumerate(names, 1) if name != "a.b"}
        self.assertEqual({"app": {}, "jobs": {}} | expected, limits)
        self.assertNotIn("a.b", self.state()[1])

    def test_a_key_does_not_stand_for_its_application(self):
        self.start(count=1)
        key = self.value("tenant", "add", "my.app", *self.login())["key"]
        self.assert_refused("application my.app", "remove", key, "--delete-data")
        self.shell("delete", "/my.app")
        self.assert_refused("application my.app", "add", key, "--watches", 1)
        self.assertIn("/my.app does not exist", self.tenant("remove", "my.app"))

        self.tenant("add", "my_app_125")
        self.assert_refused("application my_app_125", "add", "my-app")

    def test_a_sasl_user_is_refused_while_its_limits_would_not_apply(self):
        self.start("tenant.old.identity=sasl:old", count=1)
        for name in ("app", "new"):
            self.assert_refused("authProvider.1=", "add", name, "--identity", f"sasl:{name}")
        for words in (("tenant", "list"), ("config", "set", "tenant.a.identity=sasl:a")):
            self.assertIn("authProvider.1=", self.run_tool(*words, *self.login()).stderr)

    def test_a_sasl_user_is_added_with_the_provider(self):
        self.start(realm.SASL_PROVIDER, "enforce.auth.enabled=false", count=1)
        self.tenant("add", "app", "--identity", "sasl:app", "--close")
        for command in ("add", "remove", "add"):
            self.tenant(command, "new", *(("--identity", "sasl:new") if command == "add" else ()))
        self.assertEqual([], [line for line in self.settings() if line.startswith("blockedIdentities")])
        self.assertEqual("", self.run_tool("tenant", "list", *self.login()).stderr)

    def test_a_fresh_revocation_is_not_taken_for_an_outdated_directory(self):
        self.start(count=1)
        for words in (("remove", "app"), ("add", "app"), ("remove", "jobs")):
            run = self.run_tool("tenant", *words, *self.login())
            self.assertEqual(0, run.returncode, run.stderr)
            self.assertNotIn("outdated copy", run.stderr)

    def test_wrong_arguments_are_usage_errors(self):
        for words in (("admin",), ("zookeeper",), ("a/b",), ("",), ("a", "--bytes", "1X"), ("a", "--watches=-1"),
                      ("a", "--bytes", "9999999999T"), ("a", "--bytes-per-second", "2G"),
                      *(("a", "--identity", text) for text in ("a", "ip:10.0.0.1", "digest:a:hash", "sasl:a;b"))):
            run = self.run_tool("tenant", "add", *words, "--server", f"127.0.0.1:{free_port()}")
            self.assertEqual(2, run.returncode)
            self.assertIn("Usage: aviary tenant add", run.stderr)

    def test_an_identity_from_elsewhere_gets_no_certificate_and_is_blocked_on_removal(self):
        self.start(count=1)
        added = self.value("tenant", "add", "batch", "--identity", "x509:CN=jobs,O=orders", *self.login())
        self.assertNotIn("folder", added)
        self.assertEqual(OK, self.connect("jobs").create("/batch/a").error)
        self.assert_refused("already the tenant batch", "add", "jobs")
        self.assert_refused("has another identity", "add", "batch", "--identity", "x509:CN=app,O=orders")
        self.assert_refused("no tenant typo", "remove", "typo", "--delete-data")

        self.tenant("add", "batch", "--watches", 1)
        self.assertFalse((self.orders / "clients/batch").exists())
        self.assertIn("was not revoked", self.tenant("remove", "batch"))
        self.assertEqual([False, True], [self.is_admitted(client) for client in ("jobs", "app")])

    def test_a_tenant_of_a_file_keeps_its_limits_and_cannot_be_removed(self):
        self.start("tenant.app.identity=x509:CN=app,O=orders", "tenant.app.watches=7",
                   "tenant.batch.identity=x509:CN=jobs,O=orders", count=1)
        self.assertIn("no longer have an effect", self.tenant("add", "app", "--connections", 3))
        limits = {name: row["limits"] for name, row in self.listed().items()}
        self.assertEqual({"app": {"watches": 7, "connections": 3}, "batch": {}}, limits)

        self.assert_refused("as a tenant of another name", "add", "jobs")
        for name in ("app", "jobs", "batch"):
            self.assert_refused("zoo.cfg of the server defines", "remove", name)

    def test_repeating_finishes_an_interrupted_run(self):
        self.start(count=1)
        printed = self.ends(0, "init", "orders", "--clients", "late")
        certificate = (self.orders / "clients/late/late.pem").read_text()
        self.ends(0, *shlex.split(re.search(r"(?m)^  aviary (tenant add .*)$", printed)[1]), "--nodes", 5)
        self.assertEqual(certificate, (self.orders / "clients/late/late.pem").read_text())

        # A removal begins by blocking the identity.
        self.ends(0, "config", "set", "blockedIdentities=x509:CN=late,O=orders", *self.login())
        self.assert_refused("is blocked", "add", "late", "--nodes", 6)
        for _ in range(2):
            self.tenant("remove", "late", "--delete-data")
        self.assertEqual(({"/zookeeper/quota"}, ["app", "jobs", "zookeeper"]), (set(self.state()[0]), self.state()[1]))

    def test_a_quota_is_not_set_above_another(self):
        self.start(count=1)
        self.shell("create", "/app/inner")
        self.shell("setquota", "-N", "5", "/app/inner")
        self.assert_refused("/app/inner has a quota", "add", "app", "--nodes", 10)

    def test_the_printed_commands_close_each_gap_of_an_open_ensemble(self):
        (folder,) = self.init("--no-isolated", count=1)
        releases.start(self.member(folder))
        self.assert_refused("ACLs are not inherited.*quotas are not enforced", "add", "new", "--nodes", 2)
        refusal = self.run_tool("tenant", "add", "new", "--nodes", 2, *self.login()).stderr
        self.ends(0, *shlex.split(refusal.rpartition(": aviary ")[2]))

        notes = self.value("tenant", "add", "new", "--nodes", 2, *self.login())["notes"]
        commands = [note for note in notes if ": aviary " in note]
        secret, words = (note for note in notes if note not in commands)
        self.assertEqual(3, len(commands))
        for note in commands:
            self.ends(0, *shlex.split(note.partition(": aviary ")[2]))

        # These two take restarts.
        self.assertIn("session secret", secret)
        self.assertIn("may send hash", words)
        self.assertEqual([secret, words], self.value("tenant", "add", "new", "--nodes", 2, *self.login())["notes"])
        client = self.connect("new")
        for path in ("/zookeeper", "/zookeeper/quota"):
            self.assertEqual(NO_AUTH, client.call(*isolated.set_acl(path, OPEN)).error, path)
        self.assertEqual([OK, QUOTA_EXCEEDED], [client.create(path).error for path in ("/new/a", "/new/b")])
        self.assertEqual(owned_by("new"), acls(client, "/new")["/new/a"])


@not_in_ci
class Large(LimitedCase):
    def start_with_observer(self):
        self.start()
        self.add_member("--observer")

    def timed(self, *words):
        start = time.monotonic()
        printed = self.tenant(*words)
        print(f"{time.monotonic() - start:5.2f} s  aviary tenant", *words)
        return printed

    @contextlib.contextmanager
    def busy(self, *tasks):
        """Repeats each task in a thread of its own, and fails if one raises."""
        done = threading.Event()

        def repeat(task):
            task()
            while not done.is_set():
                task()

        with concurrent.futures.ThreadPoolExecutor(len(tasks)) as pool:
            runs = [pool.submit(repeat, task) for task in tasks]
            try:
                yield
            finally:
                done.set()
            for run in runs:
                run.result()

    def add_many(self, count):
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            list(pool.map(lambda n: self.tenant("add", f"team-{n}", "--nodes", 100, "--feed"), range(count)))

    def assert_rate_delays(self, name, member, *limit):
        self.timed("add", name, *limit)
        client = self.connect(name, member)

        def delays():
            return int(bulk.monitored(member, f"{name}_tenant_delayed_requests"))

        before = delays()
        bulk.complete(client, [operations.get(f"/{name}")] * 30)
        self.assertGreater(delays(), before, limit)
        client.close_session()

    def test_tenants_come_and_go_on_a_busy_ensemble_without_disturbing_a_neighbour(self):
        self.start_with_observer()
        observer, processes = self.members[-1], [member.process for member in self.members]
        self.add_many(TENANTS - 3)
        neighbour = applications.Kazoo(self, "app", self.members)
        before = neighbour.state()

        with self.busy(neighbour.work):
            for kind, name in ((applications.Curator, "java"), (applications.Kazoo, "python")):
                self.timed("add", name, "--bytes", "100M", "--connections", 10)
                kind(self, name, self.members).work()

            self.timed("add", "small", *LIMITS)
            client = self.assert_each_limit_holds("small", observer)
            self.timed("add", "small", "--nodes", 5, "--connections", 2)
            self.assertEqual(OK, client.create("/small/n1").error)
            self.assert_rate_delays("small", observer, "--requests-per-second", 20)
            self.assert_rate_delays("small", observer, "--requests-per-second", 0, "--bytes-per-second", "20K")
            self.assertEqual(3 + TENANTS, len(self.timed("list").splitlines()))

            for name in ("small", "java", "python"):
                self.timed("remove", name)
            self.assertRaises(OSError, client.call, *operations.sync())
            admin = self.connect("admin")
            wait_until(lambda: not holders(admin, "/java/lock") + holders(admin, "/python/lock"), WAIT_SECONDS,
                       "that the sessions expire")

        self.assertEqual(before, neighbour.state())
        self.assertEqual([None] * len(processes), [process.poll() for process in processes])

    def fill(self, top, count):
        """Creates about `count` nodes, in folders of a thousand."""
        admin = self.connect("admin")
        for folder in range(max(1, count // 1000)):
            paths = [f"{top}/f{folder}", *(f"{top}/f{folder}/n{n}" for n in range(999))]
            bulk.complete(admin, [operations.multi([operations.create(path) for path in paths])])

    def grower(self, name, member):
        """A task that creates nested nodes in the folders that are being closed."""
        client, numbers = self.connect(name, member), iter(range(10**9))

        def grow():
            number = next(numbers)
            path = f"/{name}/f{number % max(1, NODES // 2000)}/g{number}"
            bulk.complete(client, [operations.create(path), operations.create(f"{path}/child"), operations.get(path)])

        return grow

    def test_the_open_nodes_of_two_busy_applications_are_all_closed(self):
        for folder in self.init("--no-isolated"):
            with open(folder / "zoo.cfg", "a", encoding="utf-8") as file:
                file.writelines(f"{line}\n" for line in isolated.SETTINGS)
            self.member(folder)
        releases.start(*self.members)
        for name in isolated.APPLICATIONS:
            self.shell("create", f"/{name}")
            self.fill(f"/{name}", NODES // 2)
        self.catch_up()
        both = [applications.Curator(self, "app", self.members), applications.Kazoo(self, "jobs", self.members)]
        before = [application.state() for application in both]

        growers = map(self.grower, isolated.APPLICATIONS, self.members)
        with self.busy(*(application.work for application in both), *growers):
            self.ends(0, "config", "set", "acl.inherit=/", *self.login())
            for name in isolated.APPLICATIONS:
                print(re.search(r"Closed .*", self.timed("add", name, "--close"))[0])

        self.assertEqual(before, [application.state() for application in both])
        for path in ("/", "/zookeeper"):
            self.shell("setAcl", path, "auth::cdrwa,world:anyone:r")
        self.shell("setAcl", "/zookeeper/quota", "auth::cdrwa")
        self.catch_up()
        self.assertEqual([], self.lines("doctor", "--only", "open-nodes", *self.login()))
