"""Aviary has none of the holes in Apache's advisories. Each test also shows that the innocent case still works.

SECURITY.md has the table, which names tests in other files too.
"""

import contextlib
import re
import socket
import ssl
import struct
import unittest

import harness
from harness import admin, bulk, certificates, operations, quorum_ports, rawclient
from harness.certificates import LEAF, aviary
from harness.rawclient import NO_AUTH, OK

DELETE_CONTAINER = 20
BAD_ARGUMENTS = -8
READ, ALL = 1, 31
OWNER = [(ALL, "digest", operations.digest_id("owner", "pw"))]
READ_ONLY = [(READ, "world", "anyone")]
SUPERUSER = {"Authorization": f"digest {harness.SUPER_USER}"}
# It is kept for documentation. It only appears in ACLs and headers.
ELSEWHERE = "192.0.2.7"


def set_acl(path, acl):
    return operations.SET_ACL, rawclient.text(path) + rawclient.acl_list(acl) + struct.pack(">i", -1)


def connect(case, server, login=None):
    client = server.client(timeout_milliseconds=40_000, limit=60)
    case.addCleanup(client.abandon)
    if login:
        client.authenticate("digest", login)
    return client


class Table(unittest.TestCase):
    def test_each_advisory_names_tests_that_exist(self):
        rows = re.findall(r"(?m)^\| (CVE-\S+) \|.*\| (.*) \|$", (harness.ROOT / "SECURITY.md").read_text())
        self.assertGreaterEqual(len(rows), 16)
        for advisory, cell in rows:
            with self.subTest(advisory):
                tests = re.findall(r"\[`(\w+)`\]\((\S+?)\)", cell)
                self.assertEqual(max(1, cell.count("[")), len(tests))
                for name, file in tests:
                    self.assertTrue(f"    def {name}(self" in (harness.ROOT / file).read_text(), f"{name} in {file}")


class Requests(harness.ServerCase):
    settings = ("audit.enable=true", "audit.file=audit.log")

    def test_persistent_watches_report_only_readable_nodes(self):
        owner = connect(self, self.server, "owner:pw")
        owner.create(self.path)
        closed, opened = f"{self.path}/closed", f"{self.path}/open"
        stranger, entitled = connect(self, self.server), connect(self, self.server, "owner:pw")
        for watcher in (stranger, entitled):
            watcher.call(*operations.add_watch(self.path))
        direct = connect(self, self.server)
        for path in (closed, opened):
            direct.call(*operations.add_watch(path, is_recursive=False))

        for path, acl in ((closed, OWNER), (opened, rawclient.ANYONE)):
            owner.create(path, acl=acl)
            bulk.complete(owner, [operations.set_data(path, b"new"), operations.delete(path)])

        for watcher, paths in ((stranger, [opened]), (direct, [opened]), (entitled, [closed, opened])):
            expected = [path for path in paths for _ in range(3)]
            self.assertEqual(expected, [watcher.notification()[1] for _ in expected])

    def test_a_client_cannot_send_delete_container(self):
        owner, child = connect(self, self.server, "owner:pw"), f"{self.path}/empty"
        owner.create(self.path, acl=OWNER)
        owner.create(child, acl=OWNER)
        for record in (rawclient.text(child), child.encode()):
            with contextlib.suppress(ConnectionError):
                self.assertNotEqual(OK, connect(self, self.server).call(DELETE_CONTAINER, record).error)
        self.assertEqual(OK, owner.call(*operations.delete(child)).error)

    def test_writes_pipelined_behind_a_revocation_are_refused(self):
        client = connect(self, self.server)
        for path, acl, error in ((f"{self.path}-revoked", READ_ONLY, NO_AUTH), (self.path, rawclient.ANYONE, OK)):
            bulk.complete(client, [operations.create(path), operations.create(f"{path}/old")])
            requests = [set_acl(path, acl), operations.set_data(path, b"late"), operations.create(f"{path}/new"),
                        operations.delete(f"{path}/old"), set_acl(path, rawclient.ANYONE)]
            client.socket.sendall(b"".join(client.encode(*request) for request in requests))
            self.assertEqual([OK, *[error] * 4], [client.receive().error for _ in requests])

    def test_a_multi_read_cannot_multiply_a_large_node(self):
        client = connect(self, self.server)
        client.create(self.path, bytes(1_000_000))
        for count, error in ((999, BAD_ARGUMENTS), (10_000, BAD_ARGUMENTS), (3, OK)):
            self.assertEqual(error, client.call(*operations.multi_read([operations.get(self.path)] * count)).error)

    def test_tabs_in_a_user_or_an_acl_add_no_field_to_the_audit_log(self):
        def fields(path):
            lines = (self.server.directory / "audit.log").read_text().splitlines()
            found = [line for line in lines if f"\toperation=setAcl\tznode={path}\t" in line and "result=" in line]
            return found and [field.partition("=")[0] for field in found[0].partition("Logger: ")[2].split("\t")]

        shapes = []
        for number, user in enumerate(("plain", "a\toperation=delete\tresult=failure", "a\nb\rc")):
            client, path = connect(self, self.server, f"{user}:pw"), f"{self.path}{number}"
            bulk.complete(client, [operations.create(path), set_acl(path, [(ALL, "digest", f"{user}:hash")])])
            shapes.append(harness.wait_until(lambda path=path: fields(path)))
        self.assertEqual([["session", "user", "ip", "operation", "znode", "acl", "result"]] * 3, shapes)


class OwnServer(unittest.TestCase):
    def start(self, *settings, template=None):
        self.server, self.http = admin.standalone(harness.SUPER_DIGEST, "preAllocSize=64", *settings)
        self.addCleanup(self.server.stop)
        self.server.template = template or self.server.template
        return self.server.start()

    def test_a_line_break_in_a_login_adds_no_line_to_the_log(self):
        provider = "authProvider.1=org.apache.zookeeper.server.auth.EnsembleAuthenticationProvider"
        server = self.start(provider, "ensembleAuthName=orders", template=harness.DEFAULT + " --log-level trace")
        self.assertEqual(OK, connect(self, server).authenticate("ensemble", "orders").error)
        forged = "other\nFORGED\rFORGED"
        for scheme, credential in (("ensemble", forged), ("digest", f"{forged}:pw"), (forged, "pw")):
            with contextlib.suppress(ConnectionError):
                connect(self, server).authenticate(scheme, credential)
        server.terminate()
        self.assertEqual([], [line for line in server.log_text().splitlines() if line.startswith("FORGED")])

    def test_a_forwarded_address_gives_no_right_on_the_admin_port(self):
        client = connect(self, self.start("IPAuthenticationProvider.usexforwardedfor=true"))
        for path, address in (("/near", "127.0.0.1"), ("/far", ELSEWHERE)):
            client.create(path, acl=[(ALL, "ip", address)])
        client.call(*set_acl("/", [(ALL, "ip", ELSEWHERE)]))
        forwarded = {"X-Forwarded-For": ELSEWHERE, "Forwarded": f"for={ELSEWHERE}", "X-Real-IP": ELSEWHERE}
        for headers in (forwarded, forwarded | {"Authorization": f"ip {ELSEWHERE}"}):
            for route in ("/api/node?path=/far", "/commands/snapshot"):
                self.assertIn(self.http.exchange(route, "GET", headers)[0], (401, 403), route)
        self.assertEqual(200, self.http.ask("/api/node?path=/near", headers=forwarded)[0])

    def test_no_right_on_the_root_allows_a_snapshot_or_a_restore(self):
        client = connect(self, self.start("admin.rateLimiterIntervalInMS=0"), harness.SUPER_USER)
        status, _, snapshot = self.http.exchange("/commands/snapshot?streaming=true", "GET", SUPERUSER)
        self.assertEqual(200, status)
        owner = {"Authorization": "digest owner:pw"}
        for rights in (1, 2, 4, 8, 16, ALL):
            bulk.complete(client, [set_acl("/", [(rights, *OWNER[0][1:])])])
            self.assertEqual(403, self.http.exchange("/commands/snapshot?streaming=true", "GET", owner)[0], rights)
            self.assertEqual(403, self.http.exchange("/commands/restore", "POST", owner, snapshot)[0], rights)
        self.assertEqual(200, self.http.exchange("/commands/restore", "POST", SUPERUSER, snapshot)[0])

    def restart_from_log_and_snapshot(self):
        def snapshots():
            return set(self.server.data.glob("version-2/snapshot.*"))

        self.server.kill()
        quorum_ports.set_lines(self.server, "snapCount=100")
        before = snapshots()
        client = connect(self, self.server.start())
        harness.wait_until(lambda: client.call(*operations.set_data("/", b"")) and snapshots() - before, 60)
        return connect(self, self.server.restart())

    def test_malformed_quota_nodes_neither_stop_the_server_nor_its_restart(self):
        client = connect(self, self.start("enforceQuota=true"))
        malformed = (None, b"x", b"count=", b"=1", b"count=x", b"count=" + b"9" * 30, b"\xff\0", b"bytes=%d" % 2**63)
        parents = ("/zookeeper", "/zookeeper/quota", "/zookeeper/quota/app", "/zookeeper/other", "/zookeeper/quotas")
        names = ("zookeeper_limits", "zookeeper_stats")
        for path in ("/app", *parents[2:]):
            client.create(path)
        # Whether a write is refused does not matter here. The last nodes stay for the restarts.
        for data in malformed:
            for path in (f"{parent}/{name}" for parent in parents for name in names):
                for request in (operations.delete(path), operations.create(path, data),
                                operations.create(path, b"count=9"), operations.set_data(path, data)):
                    client.call(*request)
            client.create("/app/node", b"data")
            client.call(*operations.delete("/app/node"))

        client = self.restart_from_log_and_snapshot()
        bulk.complete(client, [operations.create("/limited"), operations.create("/zookeeper/quota/limited"),
                               operations.create(f"/zookeeper/quota/limited/{names[0]}", b"countHardLimit=2"),
                               operations.create(f"/zookeeper/quota/limited/{names[1]}", b"count=0,bytes=0")])
        errors = [client.create(f"/limited/{number}").error for number in range(2)]
        self.assertEqual([OK, operations.QUOTA_EXCEEDED], errors)

    def test_a_tree_of_six_thousand_levels_survives_snapshots_and_restarts(self):
        levels = 6000
        bulk.complete(connect(self, self.start()), (operations.create("/a" * n) for n in range(1, levels + 1)), 200)
        client = self.restart_from_log_and_snapshot()
        self.assertEqual(OK, client.call(*operations.exists("/a" * levels)).error)


class Certificates(certificates.CertificateCase):
    """The reverse lookup of 127.0.0.1 gives `localhost`. Only `numbered` is a certificate for that address."""

    def setUp(self):
        super().setUp()
        for name, host in (("numbered", "IP:127.0.0.1"), ("named", "DNS:localhost"), ("other", "DNS:elsewhere.test")):
            self.folder.issue(name, "ca", f"{LEAF}subjectAltName={host}\n")

    def member(self, other_line, *settings):
        port = harness.free_port()
        server = harness.Server((
            "initLimit=10", "syncLimit=5", "standaloneEnabled=false", "sslQuorum=true",
            *self.folder.stores("numbered.pem", prefix="ssl.quorum."), other_line,
            f"server.2=127.0.0.1:{port}:{harness.free_port()}", *settings))
        self.addCleanup(server.stop)
        (server.data / "myid").write_text("2")
        return server, port

    def assert_members_need_their_hosts_name(self, impostor, *settings):
        """Checks the member that is called, and then the one that calls."""
        observer = f"server.1=127.0.0.1:{harness.free_port()}:{harness.free_port()}:observer"
        leader, port = self.member(observer, *settings)
        leader.start()
        for name, expected in ((impostor, None), ("numbered", quorum_ports.LEADER_INFO)):
            with quorum_ports.encrypted(port, self.folder / f"{name}.pem") as link:
                self.assertEqual(expected, quorum_ports.asks_for_the_tree(link, 1), name)

        for name in (impostor, "numbered"):
            with socket.create_server(("127.0.0.1", harness.free_port())) as election:
                election.settimeout(60)
                caller, _ = self.member(f"server.1=127.0.0.1:{harness.free_port()}:{election.getsockname()[1]}",
                                        *settings)
                caller.spawn()
                self.assertEqual(name != impostor, self.hears_caller(election, name), name)
                caller.stop()

    def hears_caller(self, listener, name):
        context = self.folder.context(name, ssl.PROTOCOL_TLS_SERVER)
        with contextlib.suppress(ssl.SSLError, ConnectionError), listener.accept()[0] as plain:
            plain.settimeout(60)
            with context.wrap_socket(plain, server_side=True) as link:
                return bool(link.recv(1))
        return False

    def test_members_verify_host_names_in_fips_mode(self):
        self.assert_members_need_their_hosts_name("other", "fips-mode=true")

    def test_a_name_from_reverse_dns_identifies_no_member(self):
        self.assert_members_need_their_hosts_name("named", "fips-mode=false")

    def test_a_name_from_reverse_dns_identifies_no_client_or_server(self):
        server = self.secure_server(*self.folder.stores("named.pem"), "ssl.clientHostnameVerification=true").start()
        for host, certificate, is_admitted in (("localhost", "numbered", True), ("localhost", "named", False),
                                               ("127.0.0.1", "numbered", False)):
            done = aviary("shell", "--server", f"{host}:{server.secure_port}", "--ca", "ca.crt",
                          "--cert", f"{certificate}.pem", "ls", "/", cwd=self.folder.path)
            self.assertEqual(is_admitted, done.returncode == 0, done.stdout)

    def test_the_tools_never_print_a_password_of_a_client_file(self):
        server = self.secure_server(*self.folder.stores()).start()
        self.folder.openssl("pkcs12 -export -in client.pem -passout pass:PloverRight -out client.p12")
        for password in ("PloverRight", "PloverWrong"):
            lines = ("client.secure=true", "ssl.keyStore.location=client.p12", f"ssl.keyStore.password={password}",
                     "ssl.trustStore.location=ca.crt", "ssl.trustStore.password=PloverTrust", "token=PloverOther",
                     "clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty")
            (self.folder / "client.properties").write_text("".join(f"zookeeper.{line}\n" for line in lines))
            address = f"localhost:{server.secure_port}"
            for words in (("shell", "-client-configuration", "client.properties", "-server", address, "ls", "/"),
                          ("certificates", "check", "client.properties", "--ask", address)):
                done = aviary(*words, cwd=self.folder.path)
                self.assertEqual(password == "PloverRight", done.returncode == 0, done.stdout)
                self.assertNotIn("Plover", done.stdout)
