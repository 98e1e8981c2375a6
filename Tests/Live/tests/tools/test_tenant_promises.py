"""What `aviary tenant` and `aviary config set` report stays true, or they refuse."""

import re
import shlex
import shutil
import ssl
import subprocess
import textwrap
import unittest

import harness
from harness import bulk, isolated, operations, rawclient, realm, releases, wait_until
from harness.isolated import acls, owned_by
from harness.operations import LIMIT_REACHED, QUOTA_EXCEEDED
from harness.rawclient import NO_AUTH, OK
from harness.tenants import SETTINGS, TenantCase

READABLE = [(1, "world", "anyone")]
WAIT_SECONDS = 60


def owner(report):
    return [(31, *report["identity"].split(":", 1))]


class PromiseCase(TenantCase):
    def add(self, *words, directory=None):
        login = self.login() if directory is None else (*self.login()[:-1], directory / "clients/admin")
        return self.value("tenant", "add", *words, *login)

    def reads(self, certificate, path):
        """Whether the holder of this file can read a node."""
        context = ssl.create_default_context(cafile=self.orders / "clients/admin/ca.pem")
        context.load_cert_chain(certificate)
        try:
            client = rawclient.RawClient(self.members[0].secure_address, 40_000, limit=30, tls=context)
        except (OSError, rawclient.Refused):
            return False
        error = client.call(*operations.get(path)).error
        client.close_session()
        return error == OK

    def keep_certificate(self, name, label):
        return shutil.copy(self.orders / f"clients/{name}/{name}.pem", self.folder / f"{label}.pem")

    def follow(self, message):
        """Runs the command with which a message ends."""
        self.ends(0, *shlex.split(message.rpartition(": aviary ")[2]))

    def refusal(self, *words):
        run = self.run_tool(*words, *self.login())
        self.assertEqual(1, run.returncode, run.stdout + run.stderr)
        return run.stderr


class Readmission(PromiseCase):
    def test_each_return_gets_a_new_subject_that_takes_over_the_acls(self):
        self.start(count=1)
        shared = [(31, "x509", "CN=app,O=orders"), (1, "x509", "CN=jobs,O=orders")]
        bulk.complete(self.connect("app"), [*map(operations.create, ("/app/a", "/app/a/b")),
                                            isolated.set_acl("/app/a", shared)])
        removed, identities = [], set()
        for number in range(2):
            removed.append(self.keep_certificate("app", number))
            self.assertIn("Revoked", self.tenant("remove", "app"))
            report = self.add("app")
            identities.add(report["identity"])

            expected = {"/app": owner(report), "/app/a": [*owner(report), shared[1]], "/app/a/b": owner(report)}
            self.assertEqual(expected, acls(self.connect("app"), "/app"))
            self.assertIn(report["identity"], (self.orders / "clients/app/README.md").read_text())
            self.assertEqual([False] * len(removed), [self.reads(each, "/") for each in removed])
        self.assertEqual(2, len(identities))

        self.ends(0, "certificates", "revoke", "orders", "app")
        self.ends(0, "certificates", "renew", "orders", "app")
        self.assertEqual(OK, self.connect("app").create("/app/renewed").error)

    def test_a_stale_copy_keeps_the_identity_and_finishes_an_interrupted_walk(self):
        self.start(count=1)
        self.connect("app").create("/app/a")
        stale = shutil.copytree(self.orders, self.folder / "stale", ignore=shutil.ignore_patterns("data"))
        old = self.keep_certificate("app", "old")
        self.tenant("remove", "app")
        report = self.add("app")
        bulk.complete(self.connect("admin"), [isolated.set_acl("/app/a", owned_by("app"))])

        self.assertEqual(report["identity"], self.add("app", "--watches", 5, directory=stale)["identity"])
        holders = (old, stale / "clients/app/app.pem", self.orders / "clients/app/app.pem")
        self.assertEqual([False, True, True], [self.reads(each, "/app/a") for each in holders])

    def test_a_removal_that_the_ensemble_has_forgotten_is_refused_until_it_is_repeated(self):
        self.start(count=1)
        self.tenant("add", "app")
        removed, before = [self.keep_certificate("app", 0)], "\n".join(self.settings())
        self.tenant("remove", "app")
        later = self.add("app")["identity"]
        removed.append(self.keep_certificate("app", 1))

        # First as a restore leaves the settings, then as the commands of 2.0.0 do.
        for blocks in ("", f"blockedIdentities={later}"):
            bulk.complete(self.connect("admin"), [operations.set_data(SETTINGS, f"{before}\n{blocks}".encode())])
            self.assert_refused("had before a removal", "add", "app")
            for command in self.refusal("tenant", "add", "app").split(" && aviary "):
                self.follow(f": aviary {command}")
            self.assertEqual([False, False], [self.reads(each, "/") for each in removed])
            self.assertEqual(OK, self.connect("app").create("/app/n", flags=rawclient.SEQUENCE).error)

    def test_a_certificate_from_elsewhere_returns_only_after_its_block_is_lifted(self):
        self.start(count=1)
        words = ("add", "batch", "--identity", "x509:CN=jobs,O=orders")
        self.tenant(*words)
        self.tenant("remove", "batch")
        self.assert_refused("is blocked", *words)

        self.follow(self.refusal("tenant", *words))
        self.tenant(*words)
        self.assertEqual(OK, self.connect("jobs").create("/batch/a").error)


class Subtrees(PromiseCase):
    def test_the_superusers_subtree_is_private_until_it_is_handed_over(self):
        self.start(count=1)
        admin = self.connect("admin")
        bulk.complete(admin, [*map(operations.create, ("/billing", "/billing/a", "/billing/a/b", "/billing/shown")),
                              isolated.set_acl("/billing/shown", READABLE)])
        self.assertEqual(NO_AUTH, self.connect("app").call(*operations.get("/billing/a")).error)
        self.assert_refused("could not use it.*--close", "add", "billing")

        self.assertEqual([3, 0], [self.add("billing", "--close")["closed"] for _ in range(2)])
        expected = dict.fromkeys(("/billing", "/billing/a", "/billing/a/b"), owned_by("billing"))
        self.assertEqual(expected | {"/billing/shown": READABLE}, acls(self.connect("billing"), "/billing"))

    def test_an_open_subtree_gets_limits_where_a_new_one_is_refused(self):
        (folder,) = self.init("--no-isolated", count=1)
        releases.start(self.member(folder))
        self.shell("create", "/app")
        self.tenant("add", "app", "--watches", 5, "--nodes", 0)
        self.assert_refused("enforceQuota=true", "add", "app", "--nodes", 5)
        self.assert_refused("acl.inherit=/", "add", "new")

    def test_no_subtree_is_promised_without_checks_of_acls(self):
        self.start("skipACL=yes", count=1)
        self.assert_refused("skipACL=yes", "add", "new")


class Identities(PromiseCase):
    def test_a_user_whose_login_is_not_accepted_is_refused(self):
        self.start(realm.SASL_PROVIDER, count=1)
        self.assert_refused("enforce.auth.schemes=x509,sasl", "add", "new", "--identity", "sasl:new")
        self.assertIn("could not log in", self.refusal("config", "set", "tenant.a.identity=sasl:a"))

    def test_a_tenant_with_a_password_is_listed_and_left_alone(self):
        self.start("tenant.old.identity=digest:old:fVrPuVJgj9ZTHS5aMDTQiLhtBNY=", "tenant.old.ephemerals=1", count=1)
        self.assertEqual({"ephemerals": 1}, self.listed()["old"]["limits"])
        self.assert_refused("not defined by a certificate", "add", "old", "--bytes", "1M")

        self.shell("create", "/old")
        self.follow(self.refusal("tenant", "add", "old", "--bytes", "1M"))
        self.assertEqual({"ephemerals": 1, "bytes": 1 << 20}, self.listed()["old"]["limits"])

    def test_a_pasted_subject_is_refused_with_the_one_that_blocks(self):
        self.start(count=1)
        key, request, certificate = (self.folder / name for name in ("key.pem", "request.pem", "own.pem"))
        authority = self.orders / "authority"

        def openssl(*words):
            return subprocess.run(["openssl", *words], check=True, capture_output=True, text=True).stdout

        openssl("req", "-new", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-utf8", "-subj",
                "/O=Müller, Inc./CN=shop/emailAddress=ops@shop.example", "-keyout", key, "-out", request)
        signed = openssl("x509", "-req", "-in", request, "-CA", authority / "clients-ca.pem", "-CAkey",
                         authority / "clients-ca-key.pem", "-set_serial", "7")
        certificate.write_text(signed + key.read_text())
        pasted = openssl("x509", "-in", certificate, "-noout", "-subject", "-nameopt", "RFC2253")
        identity = "x509:" + pasted.strip().removeprefix("subject=")

        self.assert_refused("matches no certificate", "add", "shop", "--identity", identity)
        for setting in (f"tenant.a.identity={identity}", 'blockedIdentities=sasl:"app"'):
            self.refusal("config", "set", setting)
        printed = self.refusal("config", "set", f"blockedIdentities={identity}").strip().partition("; write ")[2]
        self.assertTrue(self.reads(certificate, "/"))
        self.ends(0, "config", "set", f"blockedIdentities={printed}", *self.login())
        self.assertFalse(self.reads(certificate, "/"))


class Limits(PromiseCase):
    def test_both_commands_take_the_same_sizes(self):
        self.start(count=1)
        for text, count in (("100MB", 100 << 20), ("100Mi", 100 << 20), ("1.5G", 3 << 29), ("2 kib", 2048), ("7B", 7)):
            self.tenant("add", "app", "--bytes-per-second", text)
            self.ends(0, "config", "set", "tenant.b.path=/b", f"tenant.b.bytesPerSecond={text}", *self.login())
            sizes = [line.partition("=")[2] for line in self.settings() if "bytesPerSecond" in line]
            self.assertEqual([str(count)] * 2, sizes, text)
        for text in ("1.5", "1,5G", "M", "-1K", "10Mb/s"):
            self.ends(2, "tenant", "add", "app", f"--bytes={text}", *self.login())
            self.refusal("config", "set", f"tenant.b.bytesPerSecond={text}")

    def test_the_leader_refuses_oversized_settings(self):
        self.start(count=1)
        admin = self.connect("admin")
        errors = [admin.create(SETTINGS, b"#" * size).error for size in ((384 << 10) + 1, 384 << 10)]
        self.assertEqual([-8, OK], errors)

    def test_a_filling_tenant_is_reported_before_its_writes_are_refused(self):
        self.start(count=1)
        self.tenant("add", "my-app", "--nodes", 10, "--watches", 100)
        self.shell("setquota", "-N", "5", "/jobs")
        client = self.connect("my-app")

        def findings():
            run = self.run_tool("doctor", "--only", "tenant-full", *self.login())
            return run.returncode, re.findall(r"uses (\d+)%", run.stdout)

        bulk.complete(client, [operations.create(f"/my-app/a{n}") for n in range(6)])
        self.assertEqual((0, []), findings())
        client.create("/my-app/b")
        self.assertEqual((1, ["80"]), findings())

        self.assertEqual([OK, OK, QUOTA_EXCEEDED], [client.create(f"/my-app/c{n}").error for n in range(3)])
        public = rawclient.try_ask(("127.0.0.1", self.members[0].port), "mntr")
        self.assertRegex(public, r"(?m)^zk_my_app_125_tenant_refusals\t1$")
        self.assertIn("my-app_quota_count_limit_per_namespace\t10", public)
        self.assertNotIn("jobs_quota", public)
        scraped = self.members[0].http.metrics().samples["quota_count_limit_per_namespace"]
        self.assertEqual(1, len(scraped), scraped)

    def test_a_refusal_has_a_code_that_every_client_knows_and_is_logged(self):
        self.start(count=1)
        self.tenant("add", "app", "--watches", 1)
        client = self.connect("app")
        self.assertEqual([OK, LIMIT_REACHED], [client.call(*operations.get(path, watch=True)).error
                                               for path in ("/app", "/")])
        wait_until(lambda: re.search("limit=watches.*tenant=app", self.members[0].log_text()), WAIT_SECONDS)

    def test_the_clients_from_init_are_listed_until_they_are_removed(self):
        self.start(count=1)
        self.assertEqual({"app": "x509:CN=app,O=orders", "jobs": "x509:CN=jobs,O=orders"},
                         {name: row["identity"] for name, row in self.listed().items()})
        self.tenant("remove", "jobs")
        self.tenant("add", "app", "--watches", 1)
        self.assertEqual({"app": {"watches": 1}}, {name: row["limits"] for name, row in self.listed().items()})


@unittest.skipUnless(shutil.which("stunnel"), "stunnel is not installed")
class Tunnel(PromiseCase):
    def test_a_client_without_tls_reaches_every_member_through_the_readmes_tunnel(self):
        self.start()
        self.tenant("add", "plain")
        self.add_member()
        folder = self.orders / "clients/plain"
        block = re.search(r"(?s)    foreground = yes\n.*?\n\n(?! )", (folder / "README.md").read_text())[0]
        self.assertEqual([f"127.0.0.1:{12181 + n}" for n in range(4)], re.findall(r"accept = (\S+)", block))

        # Other tests may run beside this one.
        ports = [harness.free_port() for _ in self.members]
        text = re.sub(r"(?m)(?<=accept = 127.0.0.1:)\d+", lambda match: str(ports[int(match[0]) - 12181]), block)
        (folder / "stunnel.conf").write_text(textwrap.dedent(text))
        tunnel = subprocess.Popen(["stunnel", "stunnel.conf"], cwd=folder, stderr=subprocess.DEVNULL)
        self.addCleanup(tunnel.wait)
        self.addCleanup(tunnel.kill)

        for port in ports:
            wait_until(lambda port=port: rawclient.try_ask(("127.0.0.1", port), "ruok") == "imok", WAIT_SECONDS)
            client = rawclient.RawClient(("127.0.0.1", port), 40_000, limit=30)
            self.assertEqual([OK, NO_AUTH], [client.create(f"/{top}/{port}").error for top in ("plain", "app")])
            client.close_session()
