"""The node with the ensemble's settings: who may write it, and that every member enforces it."""

import json
import pathlib
import signal
import struct
import tempfile
import unittest

import harness
from harness import admin, ensembles, operations, rawclient, realm, tls, wait_until
from harness.ensembles import AVIARY
from harness.marks import needs_kazoo, only_aviary
from harness.operations import LIMIT_REACHED, QUOTA_EXCEEDED, create, delete, get, multi, set_data
from harness.rawclient import EPHEMERAL, NO_AUTH, NO_NODE, OK, SEQUENCE

NODE = "/zookeeper/config/settings"
BAD_ARGUMENTS, INVALID_ACL, AUTH_FAILED = -8, -114, -115
CREATE_IF_NOT_EXISTS, REMOVE_RECURSIVE, TRY_REMOVE = 502, 503, 505
ONE_EPHEMERAL = "tenant.app.path=/app\ntenant.app.ephemerals=1\n"
OPS = f"administrators=digest:{operations.digest_id('ops', 'pw')};sasl:ops"
SUPER = {"Authorization": f"digest {harness.SUPER_USER}"}


def set_acl(path, acl):
    return operations.SET_ACL, rawclient.text(path) + rawclient.acl_list(acl) + struct.pack(">i", -1)


def error(client, request):
    return operations.error_of(request, client.call(*request))


@only_aviary
class SettingsCase(unittest.TestCase):
    def start(self, *settings):
        self.server, self.http = admin.standalone(harness.SUPER_DIGEST, "extendedTypesEnabled=true", *settings)
        self.addCleanup(self.server.stop)
        return self.server.start()

    def connect(self, server, login=None):
        client = server.client()
        self.addCleanup(client.abandon)
        if login:
            client.authenticate("digest", login)
        return client

    def store(self, server, text):
        client = self.connect(server, harness.SUPER_USER)
        client.create(NODE)
        self.assertEqual(OK, error(client, set_data(NODE, text.encode())))

    def assert_ephemeral_limit(self, server, limit):
        client = self.connect(server)
        client.create("/app")
        errors = [client.create("/app/e", flags=EPHEMERAL | SEQUENCE).error for _ in range(limit + 1)]
        client.close_session()
        self.assertEqual([OK] * limit + [LIMIT_REACHED], errors)


class Writes(SettingsCase):
    def assert_only_administrators_write(self, server):
        user, ops = self.connect(server, "user:pw"), self.connect(server, "ops:pw")
        user.read_feature_flags()
        ops.read_feature_flags()
        ensure = CREATE_IF_NOT_EXISTS, rawclient.create_record(NODE, b"")
        for request in (create(NODE), ensure, multi([create("/a"), create(NODE)])):
            self.assertEqual(NO_AUTH, error(user, request))

        self.assertEqual(OK, error(ops, ensure))
        self.assertEqual(OK, error(ops, set_acl(NODE, rawclient.ANYONE)))
        removal = REMOVE_RECURSIVE, rawclient.version_record(NODE, 10)
        changes = (set_data(NODE, b""), delete(NODE), create(f"{NODE}/child"), removal,
                   (TRY_REMOVE, rawclient.version_record(NODE)))
        for request in (*changes, *(multi([each]) for each in changes), set_acl(NODE, rawclient.ANYONE)):
            self.assertEqual(NO_AUTH, error(user, request), request)

        self.assertEqual(OK, error(user, get(NODE)))
        self.assertEqual([OK, NO_NODE], [error(ops, removal), error(user, get(NODE))])

    def test_an_open_acl_lets_nobody_else_write(self):
        server = self.start(OPS)
        superuser = self.connect(server, harness.SUPER_USER)
        self.assertEqual(OK, error(superuser, set_acl("/zookeeper/config", rawclient.ANYONE)))
        self.assert_only_administrators_write(server)

    def test_skip_acl_lets_nobody_else_write(self):
        self.assert_only_administrators_write(self.start(OPS, "skipACL=yes"))

    def test_the_admin_port_lets_nobody_else_write(self):
        server = self.start("skipACL=yes")
        self.store(server, ONE_EPHEMERAL)
        cookie = self.http.send("login", {"user": "user", "password": "pw"})[2]
        self.http.send("unlock", {}, cookie)
        other = {"path": "/other", "data": "", "acl": "world:anyone:r"}
        self.assertEqual(200, self.http.send("create", other, cookie)[0])
        for call in ("set", "delete"):
            answer = self.http.send(call, {"path": NODE, "data": "", "version": 1, "below": 0}, cookie)[1]
            self.assertIn("does not let you", answer["error"], call)

    def test_the_node_is_persistent_readable_and_childless(self):
        ops = self.connect(self.start(OPS), "ops:pw")
        modes = (EPHEMERAL, SEQUENCE, EPHEMERAL | SEQUENCE, operations.CONTAINER)
        for request in (*(create(NODE, flags=mode) for mode in modes), operations.create_with_ttl(NODE, 1000)):
            self.assertEqual(BAD_ARGUMENTS, error(ops, request), request)

        private = [(31, "auth", "")]
        self.assertEqual(OK, ops.create(NODE, None, acl=private).error)
        self.assertEqual(INVALID_ACL, error(ops, set_acl(NODE, private)))
        self.assertEqual(OK, error(self.connect(self.server), get(NODE)))
        self.assertEqual(BAD_ARGUMENTS, error(ops, create(f"{NODE}/child")))
        self.assertEqual(OK, error(ops, create(f"{NODE}2", b"anything")))

    def test_an_invalid_value_is_refused(self):
        ops = self.connect(self.start(OPS), "ops:pw")
        values = (b"tickTime=1", b"tenant.a.watches=1", b"acl.inherit=/a/", b"enforceQuota=maybe",
                  b"acl.inherit=/\xff", b"tenant.a.identity=digest:a:x", b"blockedIdentities=sasl:app;sasl:ops",
                  b"blockedIdentities=world:anyone")
        for value in values:
            self.assertEqual(BAD_ARGUMENTS, error(ops, create(NODE, value)), value)
        self.assertEqual(OK, error(ops, create(NODE, b"# none yet\r\n")))
        for value in values:
            change = set_data(NODE, value)
            self.assertEqual([BAD_ARGUMENTS] * 2, [error(ops, change), error(ops, multi([change]))], value)


class Effects(SettingsCase):
    def reload(self, server, *lines):
        count = server.log_text().count("SIGHUP: reloaded")
        with open(server.configuration, "a", encoding="utf-8") as file:
            file.writelines(f"{line}\n" for line in lines)
        server.process.send_signal(signal.SIGHUP)
        wait_until(lambda: server.log_text().count("SIGHUP: reloaded") > count)

    def test_the_node_comes_before_the_file_until_it_is_deleted(self):
        server = self.start("tenant.app.path=/app", "tenant.app.ephemerals=2")
        self.store(server, ONE_EPHEMERAL)
        self.assert_ephemeral_limit(server, 1)
        self.reload(server, "tenant.app.ephemerals=3")
        self.assert_ephemeral_limit(server, 1)
        self.assertIn("ensembleSettings.overridden.tenant.app.ephemerals=3\n", server.words("conf"))

        self.connect(server, harness.SUPER_USER).call(*delete(NODE))
        self.assert_ephemeral_limit(server, 3)

    def test_inheritance_and_quotas_take_effect_with_the_commit(self):
        server = self.start()
        owner = self.connect(server, "owner:pw")
        owner.create("/app", acl=[(31, "auth", "")])
        owner.create("/zookeeper/quota/app")
        owner.create("/zookeeper/quota/app/zookeeper_limits", b"count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=2")
        owner.create("/zookeeper/quota/app/zookeeper_stats", b"count=0,bytes=0")

        self.store(server, "acl.inherit=/app\nenforceQuota=true\n")
        self.assertEqual([OK, QUOTA_EXCEEDED], [owner.create(path).error for path in ("/app/a", "/app/b")])
        self.assertEqual(NO_AUTH, error(self.connect(server), get("/app/a")))

    def test_an_uploaded_snapshot_brings_its_settings(self):
        server = self.start("admin.rateLimiterIntervalInMS=0")
        self.store(server, ONE_EPHEMERAL)
        snapshot = self.http.exchange("/commands/snapshot", "GET", SUPER)[2]
        self.store(server, "")
        headers = {"Content-Type": "application/octet-stream", **SUPER}
        self.assertIsNone(json.loads(self.http.exchange("/commands/restore", "POST", headers, snapshot)[2])["error"])
        self.assert_ephemeral_limit(server, 1)

    def test_a_member_skips_what_it_cannot_use_and_says_so(self):
        server = self.start()
        self.store(server, f"{ONE_EPHEMERAL}blockedIdentities=sasl:ops\n")
        self.reload(server, OPS)
        self.assertRegex(server.log_text(), "skipped a line of the settings.*sasl:ops")
        self.assertRegex(server.words("conf"), r"ensembleSettings\.skipped\.1=.*sasl:ops")
        self.assert_ephemeral_limit(server, 1)

    def test_a_password_that_the_file_blocks_is_closed_and_refused(self):
        server = self.start()
        blocked, other = self.connect(server, "old:pw"), self.connect(server, "new:pw")
        superuser = self.connect(server, harness.SUPER_USER)
        superuser.authenticate("digest", "old:pw")
        self.reload(server, f"blockedIdentities=digest:{operations.digest_id('old', 'pw')}")

        self.assertRaises(ConnectionError, blocked.receive)
        self.assertEqual(AUTH_FAILED, self.connect(server).authenticate("digest", "old:pw").error)
        self.assertEqual([OK, OK], [error(client, get("/")) for client in (other, superuser)])
        self.assertEqual(403, self.http.ask("/api/node?path=/", headers={"Authorization": "digest old:pw"})[0])
        self.assertIn("ensembleSettings.file.blockedIdentities=digest:old:HASH\n", server.words("conf"))

    def test_a_blocked_certificate_loses_its_session_until_it_is_unblocked(self):
        server = tls.SecureServer((harness.SUPER_DIGEST, "tickTime=200"))
        self.addCleanup(server.stop)
        client = server.start().connect()
        self.addCleanup(client.abandon)
        client.create("/lock", flags=EPHEMERAL)
        (identity,) = (each for each in client.identities() if each.startswith("x509:"))

        watcher = rawclient.RawClient(server.address)
        self.addCleanup(watcher.abandon)
        watcher.authenticate("digest", harness.SUPER_USER)
        self.assertEqual(OK, watcher.create(NODE, f"blockedIdentities={identity}".encode()).error)
        self.assertRaises(OSError, client.receive)

        def has_expired():
            address = (tls.LOOPBACK, server.secure_port)
            with self.assertRaises((OSError, rawclient.Refused)):
                rawclient.RawClient(address, session=client.session, tls=tls.tls("client.pem"))
            return error(watcher, get("/lock")) == NO_NODE

        wait_until(has_expired)
        watcher.call(*delete(NODE))
        server.connect().close_session()

    @needs_kazoo
    def test_a_blocked_sasl_user_cannot_keep_its_session_by_reconnecting(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        users = pathlib.Path(folder.name, "users")
        users.write_text("app:pw\n")
        server = self.start(realm.SASL_PROVIDER, f"sasl.usersFile={users}", "tickTime=200")
        client = harness.optional("kazoo.client").KazooClient(
            server.hosts, sasl_options={"mechanism": "DIGEST-MD5", "username": "app", "password": "pw"})
        client.start(15)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        client.create("/lock", ephemeral=True)

        self.store(server, "blockedIdentities=sasl:app")
        watcher = self.connect(server)
        wait_until(lambda: error(watcher, get("/lock")) == NO_NODE)


class Members(SettingsCase):
    def test_members_that_were_down_or_replaced_enforce_the_same_also_as_leader(self):
        outdated = ("tenant.app.path=/app", "tenant.app.ephemerals=5")
        ensemble = ensembles.Ensemble([AVIARY] * 4, observers=(4,), settings=outdated)
        self.addCleanup(ensemble.stop)
        ensemble.start()
        down, replaced, first = ensemble[1], ensemble[2], ensemble[3]

        down.kill()
        self.store(ensemble[4], ONE_EPHEMERAL)
        down.spawn()
        ensemble.wait_until_in_step(quiet=False)
        replaced.kill()
        replaced.lose_data()
        replaced.spawn()
        ensemble.wait_until_in_step(quiet=False)
        for member in ensemble.members:
            self.assertIn("ensembleSettings.node.tenant.app.ephemerals=1\n", member.words("conf"))

        first.kill()
        leader = ensemble.wait_for_leader(other_than=first)
        self.assert_ephemeral_limit(leader, 1)
        leader.kill()
        first.spawn()
        # The member that has missed the last writes cannot win.
        self.assert_ephemeral_limit(ensemble.wait_for_leader(other_than=leader), 1)
        self.assertEqual({down, replaced}, {leader, ensemble.leader()})
