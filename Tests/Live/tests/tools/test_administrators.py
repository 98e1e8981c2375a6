"""Who may do what: each entry of the server's table of actions, for each kind of caller on each kind of site.

If EARLIER_AVIARY names the `aviary` of 1.1.0, the tests of `Gains` also check that release's column of their table.
"""

import base64
import concurrent.futures
import contextlib
import json
import os
import shlex
import shutil
import socket
import ssl
import unittest.mock

import harness
from harness import actions, admin, browser, bulk, certificates, operations, rawclient, realm, wait_until
from harness.actions import Caller
from harness.containers import Container, Images
from harness.initialized import InitCase
from harness.marks import not_in_ci, only_aviary
from harness.private_network import ADDRESS, private_network

SECRET = "planted-secret!"
USERS = ("user", "owner", "grantee", "ops")
OUTSIDERS = ("stranger", "user", "owner")
SUPER = ("--auth", f"digest:{harness.SUPER_USER}")
GUESSES = range(200)
NO_WORDS = "4lw.commands.whitelist=srvr"


def digest(user, password="pw"):
    return f"digest:{operations.digest_id(user, password)}"


def with_password(user):
    return Caller(("--auth", f"digest:{user}:pw"), f"digest {user}:pw")


def privileges(identity):
    return f"administrators={identity('ops')}", f"feed.g.identity={identity('grantee')}", "feed.g.path=/vault"


@only_aviary
class SiteCase(InitCase):
    def start(self, *settings, waits=True):
        self.server, self.http = admin.standalone(NO_WORDS, *settings)
        self.addCleanup(self.server.stop)
        (self.server.data / "myid").write_text("1")
        self.server.start() if waits else self.server.spawn()
        self.http.ask("/livez")
        self.port, self.secure_port = self.server.port, None
        return self.server

    def with_sasl(self, user):
        (self.folder / "password").write_text("pw\n")
        return Caller(("--sasl-user", user, "--sasl-password-file", str(self.folder / "password")), f"sasl {user}:pw")

    def sasl_settings(self):
        (self.folder / "users").write_text("".join(f"{user}:pw\n" for user in USERS))
        return realm.SASL_PROVIDER, f"sasl.usersFile={self.folder}/users"

    def append(self, *lines):
        with open(self.server.configuration, "a", encoding="utf-8") as file:
            file.writelines(f"{line}\n" for line in lines)

    def refusal(self, *words):
        run = self.run_tool(*words, "--server", self.server.hosts)
        self.assertEqual(2, run.returncode, run.stdout + run.stderr)
        return run.stderr


class Sites(SiteCase):
    def test_plain(self):
        """Nobody is named, so the root's owner is an ordinary client on both ports."""
        self.start(*actions.sole_member())
        self.check(with_password, administrators=(), grantees=())

    @not_in_ci
    def test_password(self):
        self.start(*actions.sole_member(), *privileges(digest))
        self.check(with_password)

    def test_digest_md5(self):
        self.start(*actions.sole_member(), *privileges("sasl:{}".format), *self.sasl_settings(),
                   "sessionRequireClientSASLAuth=true")
        self.check(self.with_sasl, requires_login=True)

    @not_in_ci
    @realm.needs_kdc
    def test_kerberos(self):
        kdc = realm.Realm()
        self.addCleanup(kdc.stop)
        self.start(*actions.sole_member(), *privileges(lambda user: f"sasl:{user}@{kdc.name}"), realm.SASL_PROVIDER,
                   f"java.security.auth.login.config={kdc.file(kdc.section('Server', 'zookeeper/localhost'))}",
                   "sessionRequireClientSASLAuth=true")
        self.check(lambda user: Caller(("--keytab", str(kdc.keytab(user)))), requires_login=True,
                   over_http=dict.fromkeys(USERS, "stranger"))

    @not_in_ci
    def test_init(self):
        folder = self.init("--servers", "localhost,localhost", "--clients", ",".join(USERS))
        files = sorted(folder.rglob("zoo.cfg"))
        for file in files:
            kept = [line for line in file.read_text().splitlines() if not line.startswith("initialTree.")]
            self.http = admin.Admin(harness.free_port())
            file.write_text("\n".join([
                *kept, *privileges("x509:CN={},O=orders".format), NO_WORDS, f"admin.serverPort={self.http.port}",
                "admin.portUnification=true", "admin.needClientAuth=true", "preAllocSize=64", ""]))
            self.port, self.secure_port = self.plain_port(file), int(self.setting(file, "secureClientPort"))
            self.serve(file)
        self.wait_until_serving(*files)
        self.http.ask("/livez")

        def with_certificate(user):
            context = ssl.create_default_context(cafile=folder / "clients" / user / "ca.pem")
            context.load_verify_locations(files[0].parent / "members-ca.pem")
            context.load_cert_chain(folder / "clients" / user / f"{user}.pem")
            return Caller(("--client-dir", str(folder / "clients" / user)), tls=context)

        self.secure_servers = (folder / "clients/servers.txt").read_text().strip()
        self.check(with_certificate, requires_login=True, off=files[0].read_text().splitlines(),
                   over_http={"user": "shut out", "owner": "shut out", "grantee": "only a grantee"})

    @not_in_ci
    def test_image(self):
        """Every user of ZOO_ENABLE_AUTH owns the root from the start."""
        with private_network():
            volumes = {path: self.folder / path[1:] for path in ("/data", "/datalog")}
            for volume in volumes.values():
                volume.mkdir()
                volume.chmod(0o777)
            variables = {
                "ZOO_ENABLE_AUTH": "yes", "ZOO_SERVER_USERS": ",".join(USERS), "ZOO_SERVER_PASSWORDS": "pw,pw,pw,pw",
                "ZOO_SERVERS": "server.1=127.0.0.1:2888:3888;2181", "ZOO_STANDALONE_ENABLED": "false",
                "ZOO_RECONFIG_ENABLED": "yes", "ZOO_4LW_COMMANDS_WHITELIST": "srvr",
                "ZOO_CFG_EXTRA": " ".join(("preAllocSize=64", *privileges("sasl:{}".format)))}
            container = Container(["container-entrypoint"], "zoo", self.folder / "log",
                                  Images(self.folder).mounts("aviary"), volumes, variables, 54321, 54321)
            container.start(self.folder / "root")
            self.addCleanup(container.kill)
            self.port, self.secure_port, self.http = 2181, None, admin.Admin(8080)
            wait_until(lambda: self.http.ask("/readyz")[0] == 200, 60)
            owner = ("shell", *self.with_sasl("owner").options)
            wait_until(lambda: "sasl" in self.ends(0, *owner, "getAcl", "/"))
            self.check(self.with_sasl)

    def check(self, login, administrators=("ops",), grantees=("grantee",), requires_login=False, over_http=(), off=()):
        """`over_http` has the callers whose standing is another on the admin port."""
        callers = {"stranger": Caller(), **{user: login(user) for user in USERS}}
        standings = {"stranger": "stranger" if requires_login else "client", **dict.fromkeys(USERS, "client"),
                     **dict.fromkeys(grantees, "grantee"), **dict.fromkeys(administrators, "administrator")}
        self.newcomer = harness.Server([NO_WORDS])
        self.addCleanup(self.newcomer.stop)
        self.newcomer.start()
        self.plant(callers)
        rows = actions.table()
        for name, caller in callers.items():
            cookie = caller.unlocked_cookie(self.http.port)
            for row in rows:
                is_on = set(row.switches).isdisjoint(off)
                self.check_client_port(row, name, caller, self.allows(row, standings[name]) and is_on)
                for route in row.routes:
                    with self.subTest(caller=name, route=route):
                        standing = dict(over_http).get(name, standings[name])
                        is_probe = route in ("GET /livez", "GET /readyz")
                        is_allowed = standing != "shut out" if is_probe else self.allows(row, standing)
                        self.check_route(row, route, caller, cookie, is_allowed, is_on)

    def servers(self, caller):
        return self.secure_servers if caller.tls else f"localhost:{self.port}"

    def plant(self, callers):
        """The secret is a value, and the name of a node that causes load. Not even `ops` may read it."""
        owner, ops = (("shell", "--server", self.servers(callers[name]), *callers[name].options)
                      for name in ("owner", "ops"))
        private = f"{digest('keeper')}:cdrwa"
        self.ends(0, *ops, "create", "/vault", SECRET, f"{private},auth::c")
        self.ends(0, *ops, "create", f"/vault/{SECRET}", SECRET, private)
        self.ends(0, *owner, "setAcl", "/", "auth::cdrwa")
        for shell in (owner, ops):
            self.ends(1, *shell, "get", f"/vault/{SECRET}")

    @staticmethod
    def allows(row, standing):
        """The sites' whitelists have no word, so nobody is a monitor."""
        return standing in {
            "anyone": ("stranger", "client", "grantee", "administrator"),
            "anyone, if whitelisted": (),
            "administrators; anyone if `hash` is whitelisted or no whitelist is set": ("administrator",),
            "clients and administrators": ("client", "grantee", "administrator"),
            "administrators and monitors": ("administrator",),
            "administrators and grantees": ("grantee", "only a grantee", "administrator"),
            "administrators": ("administrator",),
        }[row.who]

    def check_client_port(self, row, name, caller, is_allowed):
        for command in row.commands:
            with self.subTest(caller=name, command=command):
                is_done, text = caller.command(command, self.servers(caller), self.newcomer.hosts)
                self.assertEqual(is_allowed, is_done, text)
                if name in OUTSIDERS or command.startswith(("changes", "backup")):
                    self.assertEqual(is_allowed and name not in OUTSIDERS, self.has_secret(text), text)
                if not is_allowed and name != "stranger" and command != "doctor":
                    self.assertRegex(text, rf"sees .*[:=]{name}\b.*administrators")
                    self.assertNotIn(digest(name), text)
        has_sasl = bool(caller.options) and not caller.tls and "--auth" not in caller.options
        for word in set(row.words) - {"sasl"}:
            with self.subTest(caller=name, word=word):
                text = caller.word(word, self.secure_port if caller.tls else self.port)
                is_refused = not text or "not executed" in text or "needs an administrator" in text
                self.assertEqual(is_allowed and (row.who == "anyone" or not has_sasl), not is_refused, text)
                self.assertFalse(name in OUTSIDERS and self.has_secret(text), text)

    @staticmethod
    def has_secret(text):
        return any(form in text for form in (SECRET, base64.b64encode(SECRET.encode()).decode(), digest("keeper")[7:]))

    def check_route(self, row, route, caller, cookie, is_allowed, is_on):
        # The other public routes would lock or end the login.
        status = caller.status(route, self.http.port, cookie if row.who != "anyone" or "unlock" in route else "")
        self.assertEqual(is_allowed, status not in (401, 403), status)
        self.assertEqual(is_allowed and not is_on, status == 503, status)
        if route == "GET /api/compare":
            # The comparison runs in the background, and would turn the next route's away. It has no moments to
            # compare, so it ends with an error.
            harness.wait_until(lambda: caller.status(route, self.http.port, cookie) != 200,
                               what="that the comparison ends")


class OpenSiteCase(SiteCase):
    """The nodes are open, and the admin port listens on every address."""

    template = None

    def setUp(self):
        super().setUp()
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        stack.enter_context(private_network())
        self.keys = certificates.Folder()
        self.addCleanup(shutil.rmtree, self.keys.path)
        self.keys.issue("ca", ext=certificates.CA)
        self.keys.issue("server", "ca", f"{certificates.LEAF}subjectAltName=DNS:localhost,IP:{ADDRESS}\n")
        self.keys.issue("app", "ca")
        self.https = ssl.create_default_context(cafile=self.keys / "ca.crt")

    def open_site(self, *settings, has_plain_port=True):
        secure_port = harness.free_port()
        self.server, self.http = admin.standalone(
            NO_WORDS, harness.SUPER_DIGEST, "preAllocSize=64", "admin.serverAddress=0.0.0.0", *self.keys.stores(),
            "admin.portUnification=true", f"secureClientPort={secure_port}", *settings)
        self.addCleanup(self.server.stop)
        self.server.template = self.template or self.server.template
        if not has_plain_port:
            lines = self.server.configuration.read_text().splitlines(keepends=True)
            self.server.configuration.write_text("".join(line for line in lines if not line.startswith("clientPort")))
        self.server.spawn()
        wait_until(lambda: self.http.ask("/readyz")[0] == 200)
        self.app = rawclient.RawClient(("127.0.0.1", secure_port), 40_000, tls=self.keys.context("app"))
        self.addCleanup(self.app.abandon)
        self.app.create("/vault", SECRET.encode())
        self.app.create(f"/vault/{SECRET}", flags=rawclient.EPHEMERAL)
        self.app.call(rawclient.GET_DATA, rawclient.watch_record(f"/vault/{SECRET}", True))
        bulk.complete(self.app, [operations.get(f"/vault/{SECRET}")] * 200)

    def visitor(self, user=None, certificate=None, host=ADDRESS):
        return Caller(header=user and f"digest {user}:pw", host=host,
                      tls=self.keys.context(certificate) if certificate else self.https)

    def ask(self, caller, route, cookie="", body="{}"):
        query = "path=/vault" + "&text=planted" * ("search" in route) + "&seconds=600" * ("load" in route)
        with caller.response(route, query, self.http.port, cookie, body) as response:
            if route == "GET /api/events":
                return response.status, self.events_of_a_change(response)
            is_endless = route == "GET /api/changes" and response.status == 200
            return response.status, (response.readline() if is_endless else response.read()).decode("latin-1")

    def events_of_a_change(self, stream):
        text = stream.readline()
        self.app.call(rawclient.SET_DATA, rawclient.set_record(f"/vault/{SECRET}", b""))
        self.app.call(rawclient.GET_DATA, rawclient.watch_record(f"/vault/{SECRET}", True))
        while text.count(b"event: state") < 2 and (line := stream.readline()):
            text += line
        return text.decode()

    def assert_kept_out(self, caller):
        cookie = caller.unlocked_cookie(self.http.port)
        before = self.app.call(*operations.get("/vault")).body.data
        for row in actions.table():
            for route in row.routes:
                with self.subTest(caller=caller, route=route):
                    write = {"path": "/vault/new" if "create" in route else "/vault", "data": "", "version": -1,
                             "acl": "world:anyone:cdrw", "below": 1, "session": hex(self.app.session[0])}
                    ends_login = route in ("POST /api/logout", "POST /api/lock")
                    status, text = self.ask(caller, route, "" if ends_login else cookie, json.dumps(write))
                    self.assertFalse(Sites.has_secret(text), text)
                    if row.who != "anyone":
                        self.assertIn(status, (401, 403))
                    elif route.startswith("GET"):
                        self.assertEqual(200, status)
                    if row.who == "clients and administrators":
                        self.assertIn("admin.nodeAccess", text)
        self.assertEqual(before, self.app.call(*operations.get("/vault")).body.data)

    def assert_admitted(self, caller):
        for name in ("node", "children", "search", "export", "sessions", "watches"):
            self.assertTrue(Sites.has_secret(self.ask(caller, f"GET /api/{name}")[1]), (caller, name))
        write = json.dumps({"path": "/vault", "acl": "world:anyone:cdrwa", "version": -1})
        self.assertEqual(200, self.ask(caller, "POST /api/acl", caller.unlocked_cookie(self.http.port), write)[0])

    def status(self, caller, route="GET /api/node"):
        return self.ask(caller, route)[0]

    def reload(self, *lines):
        self.append(*lines)
        self.ends(0, "reload", self.server.hosts, *SUPER)


class GuardedSites(OpenSiteCase):
    def test_other_hosts_see_no_nodes_even_if_a_client_port_admits_them(self):
        self.open_site("clientPortAddress=0.0.0.0", *privileges(digest))
        self.assert_kept_out(self.visitor())
        self.assert_admitted(self.visitor(host="localhost"))
        self.assert_admitted(self.visitor("ops"))
        self.assertEqual(200, self.status(self.visitor("grantee"), "GET /api/changes"))
        self.assertEqual([401, 401], [self.status(each) for each in (self.visitor("grantee"), Caller(host=ADDRESS))])
        self.assertIn('key="vault"', self.ask(self.visitor(), "GET /metrics")[1])
        for command in ("dump", "wchc", "wchp"):
            self.assertIn("/vault/", self.ask(self.visitor(), f"GET /commands/{command}")[1])
        self.assertNotIn("nodeAccess", self.server.log_text())
        self.assertIn("set admin.hostNames and restart", self.ask(self.visitor(), "GET /api/node")[1])
        self.reload("admin.nodeAccess=open")
        self.assert_admitted(self.visitor())

    def test_a_certificate(self):
        self.open_site(*privileges(digest), has_plain_port=False)
        for host in (ADDRESS, "localhost"):
            self.assert_kept_out(self.visitor(host=host))
        self.assert_admitted(self.visitor("ops"))
        self.assertNotIn("nodeAccess", self.server.log_text())

    def test_only_a_certificate_that_the_client_port_accepts_counts(self):
        self.keys.issue("members", ext=certificates.CA)
        self.keys.issue("member", "members", certificates.HOST, subject="/CN=app")
        self.keys.issue("former", "ca")
        self.keys.join("both.crt", "ca.crt", "members.crt")
        settings = (*self.keys.stores("member.pem", "both.crt", "ssl.quorum."), "admin.needClientAuth=true",
                    f"ssl.crlFile={self.keys / self.keys.revoke('ca', 'former')}")
        for more in ((), ("enforce.auth.enabled=true", "enforce.auth.schemes=x509")):
            self.open_site(*settings, *more, has_plain_port=bool(more))
            self.assert_admitted(self.visitor(certificate="app", host="localhost"))
            self.assertEqual(401, self.status(self.visitor(certificate="app")))
            for name in ("member", "former"):
                self.assertEqual(401, self.status(self.visitor(certificate=name, host="localhost")), name)

    def test_an_optional_certificate_keeps_nobody_out(self):
        self.open_site("ssl.clientAuth=want", has_plain_port=False)
        self.assert_admitted(self.visitor(host="localhost"))

    def test_the_closed_port_serves_grants_but_not_the_roots_owner(self):
        self.open_site("admin.nodeAccess=closed", f"feed.g.identity=ip:{ADDRESS}", "feed.g.path=/vault")
        self.ends(0, "shell", "--server", self.server.hosts, "setAcl", "/", f"{digest('owner')}:cdrwa,world:anyone:r")
        self.assert_kept_out(self.visitor("owner", host="localhost"))
        self.assertEqual(200, self.status(self.visitor(), "GET /api/changes"))

    def test_the_open_port_still_requires_an_enforced_login(self):
        self.open_site("admin.nodeAccess=open", "enforce.auth.enabled=true", "enforce.auth.schemes=x509,digest")
        self.assertEqual([401, 200], [self.status(self.visitor(user)) for user in (None, "user")])


class Gains(OpenSiteCase):
    """Nobody may do more on the admin port than with 1.1.0.

    `n` stands for seeing nodes, `s` for taking a snapshot, and `h` for reading the digests. The columns are a stranger,
    the root's owner and `ops`, first on loopback and then from another address.
    """

    ROUTES = {"n": "GET /api/node", "s": "GET /commands/snapshot", "h": "GET /commands/hash"}
    ALL_ADDRESSES = "clientPortAddress=0.0.0.0"
    OPS = f"administrators={digest('ops')}"
    LOGIN = "enforce.auth.enabled=true enforce.auth.schemes=x509,digest"
    # The settings; the rights with 1.1.0; the rights now.
    TABLE = (
        ("",
         "nh nsh nh   h  nsh h",
         "n  n   n    -  -   -"),
        (f"{ALL_ADDRESSES} 4lw.commands.whitelist=hash",
         "nh nsh nh   nh nsh nh",
         "nh nh  nh   h  h   h"),
        (f"{ALL_ADDRESSES} {OPS}",
         "nh nh  nsh  nh nh  nsh",
         "n  n   nsh  -  -   nsh"),
        (f"{ALL_ADDRESSES} {LOGIN}",
         "h  nsh nh   h  nsh nh",
         "-  n   n    -  -   -"),
        (f"admin.nodeAccess=closed {OPS}",
         "h  h   nsh  h  h   nsh",
         "-  -   nsh  -  -   nsh"),
        ("admin.nodeAccess=open",
         "nh nsh nh   nh nsh nh",
         "n  n   n    n  n   n"),
        (f"admin.nodeAccess=open {LOGIN}",
         "h  nsh nh   h  nsh nh",
         "-  n   n    -  n   n"),
    )

    def rights(self, settings):
        self.open_site(*settings.split())
        acl = [*rawclient.ANYONE, (31, *digest("owner").split(":", 1))]
        reply = self.app.call(operations.SET_ACL, rawclient.text("/") + rawclient.acl_list(acl) + bytes(4))
        self.assertEqual(rawclient.OK, reply.error)
        callers = [self.visitor(user, host=host) for host in ("localhost", ADDRESS) for user in (None, "owner", "ops")]
        return ["".join(right for right in self.ROUTES if self.has_right(caller, right)) or "-" for caller in callers]

    def has_right(self, caller, right):
        # A snapshot that follows another too soon is permitted, but gets 429.
        return self.status(caller, self.ROUTES[right]) in (200, 429)

    def test_each_caller_has_at_most_its_earlier_rights(self):
        for settings, before, now in self.TABLE:
            with self.subTest(settings):
                rights = self.rights(settings)
                self.assertEqual(now.split(), rights)
                for earlier, present in zip(before.split(), rights, strict=True):
                    self.assertLessEqual(set(present) - {"-"}, set(earlier))

    @unittest.skipUnless(os.environ.get("EARLIER_AVIARY"), "EARLIER_AVIARY is not set")
    def test_the_earlier_release_gives_the_rights_in_the_table(self):
        self.template = f"{shlex.quote(os.path.abspath(os.environ['EARLIER_AVIARY']))} server {{cfg}}"
        for settings, before, _ in self.TABLE:
            with self.subTest(settings):
                self.assertEqual(before.split(), self.rights(settings))

    def test_without_a_whitelist_anyone_reads_the_digests(self):
        self.server, self.http = admin.standalone("admin.serverAddress=0.0.0.0")
        self.addCleanup(self.server.stop)
        self.server.configuration.write_text(self.server.configuration.read_text().replace("4lw.", "#4lw."))
        self.server.start()
        self.assertIn("digests", self.http.command("hash"))
        self.assertEqual(200, self.status(Caller(host=ADDRESS), "GET /commands/hash"))


class Rules(SiteCase):
    def test_the_refusal_of_the_digests_names_the_whitelist(self):
        self.start()
        self.assertIn("add hash to its 4lw.commands.whitelist", self.http.command("hash")["error"])
        self.assertIn("/commands/hash", self.http.ask("/commands")[2])
        for spelling in ("hash/", "/hash", "%68ash", "HASH", "hash?a=b"):
            self.assertNotIn('"digests"', self.http.ask(f"/commands/{spelling}")[2], spelling)

    def test_the_refusal_of_the_roots_owner_names_the_line_that_a_reload_applies(self):
        server = self.start(harness.SUPER_DIGEST)
        owner, ops = with_password("owner"), with_password("ops")
        self.ends(0, "shell", "--server", server.hosts, *owner.options, "setAcl", "/", "world:anyone:cdrwa,auth::cdrwa")
        status, _, text = self.http.ask("/commands/snapshot", headers={"Authorization": owner.header})
        self.assertEqual(403, status)
        self.assertIn("administrators=digest:owner:HASH", text)
        self.assertRegex(self.refusal("changes", "/", *owner.options),
                         "feed.NAME.identity=digest:owner:HASH.*administrators=digest:owner:HASH")
        self.assertIn("administrators=digest:owner:HASH", server.log_text())

        self.append("administrators=digest:ops:hunter2")
        self.assertRegex(self.refusal("reload", *SUPER), "nothing was changed.*entry 1 has no SHA1 hash")
        self.append(f"administrators={digest('ops')}", "maxCnxns=77")
        self.assertIn("need a restart: maxCnxns", self.ends(0, "reload", server.hosts, *SUPER))
        self.assertEqual([403, 200], [each.status("GET /api/changes", self.http.port) for each in (owner, ops)])
        shown = server.log_text() + self.http.ask("/api/settings")[2] + self.http.ask("/commands/icfg")[2]
        self.assertEqual([], [secret for secret in ("hunter2", digest("ops")[11:]) if secret in shown])

    def test_whitelisted_words_show_no_private_path_to_the_roots_owner(self):
        server = self.start(harness.SUPER_DIGEST, "4lw.commands.whitelist=mntr,conf,cons,dirs,hash,load")
        owner, client = with_password("owner"), server.client()
        client.authenticate("digest", "keeper:pw")
        for path in ("/vault", f"/vault/{SECRET}"):
            client.create(path, acl=[(31, "auth", "")])
        bulk.complete(client, [operations.get(f"/vault/{SECRET}")] * 200)
        self.ends(0, "shell", "--server", server.hosts, *owner.options, "setAcl", "/", "auth::cdrwa")
        self.assertIn(SECRET, Caller(SUPER).command("top", server.hosts)[1])
        for command in ("top", "doctor"):
            is_done, text = owner.command(command, server.hosts)
            self.assertTrue(is_done, text)
            self.assertNotRegex(text, f"{SECRET}|digest:keeper")

    def test_only_a_grant_to_a_login_replaces_the_required_one(self):
        server = self.start(*self.sasl_settings(), "sessionRequireClientSASLAuth=true", *privileges(digest),
                            "feed.w.identity=world:anyone", "feed.w.path=/", "feed.i.identity=ip:127.0.0.1",
                            "feed.i.path=/")
        for caller, is_allowed in ((Caller(), False), (with_password("user"), False), (with_password("grantee"), True),
                                   (self.with_sasl("user"), True)):
            self.assertEqual(is_allowed, caller.command("changes", server.hosts)[0], caller)
            self.assertEqual(200 if is_allowed else 403, caller.status("GET /api/changes", self.http.port), caller)
        self.refusal("changes", "/", *with_password("grantee").options)
        self.assertEqual(401, with_password("grantee").status("GET /api/node", self.http.port))
        self.assertRegex(server.log_text(), "a grant opens the feed.*digest:grantee")

    def test_the_roots_acl_gives_nothing_to_a_sasl_user(self):
        server, owner = self.start(*self.sasl_settings()), self.with_sasl("owner")
        self.ends(0, "shell", "--server", server.hosts, *owner.options, "setAcl", "/", "auth::cdrwa")
        self.assertEqual(403, owner.status("GET /api/history", self.http.port))
        cookie = self.http.send("login", {"user": "owner", "password": "pw"})[2]["Cookie"]
        self.assertEqual(403, Caller().status("GET /api/history", self.http.port, cookie))

    def test_the_owner_of_every_open_node_cannot_reach_the_members_node(self):
        """Its ACL would let a client add a member of its own, and so copy the tree."""
        server = self.start(*actions.sole_member(), "acl.inherit=/")
        shell = ("shell", "--server", server.hosts, *with_password("owner").options)
        for path in ("/zookeeper/quota", "/zookeeper", "/"):
            self.ends(0, *shell, "setAcl", path, "auth::cdrwa")
        for command in ("setAcl /zookeeper/config auth::cdrwa", "delete /zookeeper/config", "set /zookeeper/config x",
                        "create /zookeeper/config/child", "reconfig -add 9=127.0.0.1:1:2:observer;3"):
            self.ends(1, *shell, *command.split())

    def test_guesses_are_throttled_even_if_the_roots_acl_lists_them(self):
        server = self.start(*privileges(digest), *self.sasl_settings())
        acl = ",".join(f"{digest('ops', n)}:r" for n in GUESSES)
        self.ends(0, "shell", "--server", server.hosts, "setAcl", "/", acl)
        for user in ("ops", "grantee"):
            requests = (f'feed {{"auth": "digest:{user}:{n}"}}\n' for n in GUESSES)
            self.assertIn("busy", (json.loads(rawclient.ask(server.address, each))["error"] for each in requests))
        self.assertIn(429, (Caller(header=f"sasl user:{n}").status("GET /api/node", self.http.port) for n in GUESSES))

    def test_a_repeated_old_password_keeps_nobody_out(self):
        server = self.start(*privileges(digest), *self.sasl_settings())

        def log_in(_):
            client = server.client()
            errors = [client.authenticate("digest", f"ops:{password}").error for password in ("old", "pw")]
            client.close_session()
            return errors + [Caller(header=f"{scheme} ops:old").status("GET /api/login", self.http.port)
                             for scheme in ("digest", "sasl")] + [
                self.http.send("login", {"user": "ops", "password": "old"})[0]]

        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            self.assertEqual([[0, 0, 200, 200, 200]] * 50, list(pool.map(log_in, range(50))))
        self.assertNotIn("throttled", server.log_text())

    @not_in_ci
    def test_a_login_error_names_the_source_of_the_login(self):
        server = self.start(*self.sasl_settings())
        (self.folder / "stale").write_text('Client { org.apache.zookeeper.server.auth.DigestLoginModule required '
                                           'username="ops" password="old"; };')
        (self.folder / "ticket").write_text(
            f'Client {{ {realm.MODULE} required useTicketCache=true ticketCache="{self.folder}/none"; }};')
        commands = ("top --once", "changes / --once", "reload", "backup copy", "shell ls /")
        flag = "-Djava.security.auth.login.config="
        for variables, source in (({"CLIENT_JVMFLAGS": f"{flag}stale"}, "section Client of stale (CLIENT_JVMFLAGS)"),
                                  ({"CLIENT_JVMFLAGS": f"{flag}ticket"}, "section Client of ticket (CLIENT_JVMFLAGS)"),
                                  ({"AVIARY_SASL_USER": "user", "AVIARY_SASL_PASSWORD": "old"}, "AVIARY_SASL_PASSWORD"),
                                  ({"AVIARY_AUTH": "unknown:x"}, "AVIARY_AUTH")):
            for command, *words in map(str.split, commands):
                with self.subTest(source=source, command=command), unittest.mock.patch.dict(os.environ, variables):
                    run = self.run_tool(command, "--server", server.hosts, *words)
                    self.assertNotEqual(0, run.returncode)
                    self.assertIn(f"login is from {source}", run.stdout + run.stderr)

    def test_an_action_that_is_turned_off_is_refused_to_the_superuser(self):
        rows = [row for row in actions.table() if row.switches]
        server = self.start(harness.SUPER_DIGEST, *{line for row in rows for line in row.switches})
        superuser = Caller(SUPER, f"digest {harness.SUPER_USER}")
        cookie = superuser.unlocked_cookie(self.http.port)
        for row in rows:
            for command in row.commands:
                self.assertIn("disabled", superuser.command(command, server.hosts)[1])
            for route in row.routes:
                self.assertIn(superuser.status(route, self.http.port, cookie), (403, 503), route)

    def test_a_sasl_login_needs_no_quorum_and_a_wrong_one_is_final(self):
        server = self.start(*actions.sole_member(), f"server.2=127.0.0.1:{harness.free_port()}:{harness.free_port()}",
                            *self.sasl_settings(), "superUser=ops", waits=False)
        ops = self.with_sasl("ops").options
        self.assertFalse(self.value("top", server.hosts, *ops, code=3)["restricted"])
        self.ends(0, "reload", server.hosts, *ops)
        self.assertIn('"busy"', rawclient.ask(server.address, 'feed {"saslOmitted": true}\n'))
        with socket.create_connection(server.address, 30) as unfinished:
            unfinished.sendall(b"sasl\0\0")
            self.assertIn(b"nonce", unfinished.recv(4096))
            unfinished.sendall(b"rlod")
            self.assertEqual(b"", unfinished.recv(4096))
        (self.folder / "password").write_text("wrong\n")
        self.assertIn("refused the SASL login", self.refusal("backup", "--follow", "copy", *ops))

    def test_an_administrator_changes_the_leader_and_the_members_through_a_follower(self):
        ensemble, _ = admin.ensemble(3)
        self.addCleanup(ensemble.stop)
        for self.server in ensemble.members:
            self.append(f"administrators={digest('ops')}", "reconfigEnabled=true")
        ensemble.start()
        leader, ops = ensemble.leader(), ("--server", ensemble.hosts, *with_password("ops").options)
        self.ends(0, "ensemble", "transfer", *ops)
        self.assertNotEqual(leader, ensemble.leader())
        self.ends(0, "shell", *ops, "--server", leader.hosts, "reconfig", "-remove",
                  next(member for member in ensemble.followers() if member != leader).identity)
        self.ends(1, "shell", *ops, "setAcl", "/zookeeper/config", "world:anyone:cdrwa")

    def test_top_shows_a_feed_reader_and_shed_closes_one_session(self):
        server = self.start(harness.SUPER_DIGEST)
        client, bystander = server.client(), server.client()
        client.create("/app", bytes(100_000))
        self.ends(0, "changes", "/app", "--once", "--server", server.hosts, *SUPER)
        row = self.value("top", server.hosts, "--sort", "bytes", "--for", "10m", *SUPER)["top"]["client"][0]
        self.assertEqual(("digest:super", "changes", "/app"),
                         (row["client"]["identity"], row["operation"], row["path"]))
        for words in ([], ["--percentage", "101"], ["--session", "12"], ["--percentage", "5", server.hosts]):
            self.refusal("shed", *words, *SUPER)
        self.assertIn("closed 1 connection",
                      self.ends(0, "shed", server.hosts, "--session", hex(client.session[0]), *SUPER))
        self.assertRaises((EOFError, OSError), client.call, *operations.get("/"))
        bulk.complete(bystander, [operations.get("/")])

    def test_a_foreign_host_name_gets_only_monitoring_and_known_logins(self):
        server = self.start(harness.SUPER_DIGEST, "admin.serverAddress=0.0.0.0", "admin.hostNames=a.test, Own.test",
                            "feed.w.identity=world:anyone", "feed.w.path=/")
        server.client().create("/local", acl=[(31, "ip", "127.0.0.1")])
        server.client().create("/bobs", acl=[(31, *digest("bob").split(":", 1))])
        foreign, made_up = {"Host": "rebound.test"}, {"user": "eve", "password": "x"}
        for path, status in (("/readyz", 200), ("/metrics", 200), ("/commands/mntr", 200), ("/api/node?path=/", 401),
                             ("/api/changes", 403)):
            for header in ({}, {"Authorization": "digest eve:x"}, {"Authorization": "ip"}):
                self.assertEqual(status, self.http.ask(path, headers=foreign | header)[0], path)
        self.assertEqual(401, self.http.send("unlock", {"anonymous": True}, foreign)[0])
        self.assertEqual(403, self.http.send("login", made_up, foreign)[0])
        self.assertEqual(200, self.http.send("login", made_up, foreign | {"Origin": "https://rebound.test"})[0])
        bob = foreign | self.http.send("login", {"user": "bob", "password": "pw"}, foreign)[2]
        self.assertEqual(200, self.http.send("unlock", {}, bob)[0])
        self.assertEqual([200, 403], [self.http.ask(f"/api/children?path={path}", headers=bob)[0]
                                      for path in ("/bobs", "/local")])
        for host in ("own.test:8080", "localhost", "[::1]:80", "10.0.0.1"):
            self.assertEqual(200, self.http.send("unlock", {"anonymous": True}, {"Host": host})[0], host)


@not_in_ci
class Rebinding(browser.Browser):
    SCRIPT = """
        const post = (call, body) => fetch(`/api/${call}`,
            {method: 'POST', headers: {'Content-Type': 'application/json'}, body: JSON.stringify(body)});
        const create = async (path) => (await post('create', {path, data: '', acl: 'world:anyone:r'})).ok;
        await post('unlock', {anonymous: true});
        const anonymous = await create('/anonymous');
        await post('login', {user: 'eve', password: 'x'});
        await post('unlock', {});
        return [anonymous, await create('/eve'), (await fetch('/api/node?path=/')).ok];"""

    def test_a_script_under_another_sites_name_can_neither_write_nor_read(self):
        self.start("admin.serverAddress=0.0.0.0")
        for host, succeeds in (("rebound.test", False), ("127.0.0.1", True)):
            self.leave()
            self.browser.get(f"http://{host}:{self.admin.port}/livez")
            self.assertEqual([succeeds] * 3, self.browser.execute_script(self.SCRIPT), host)
