"""A client that reconnects gets each event that it has missed, but only of nodes that it may read."""

import struct
import unittest

import harness
import peers
from harness import ensembles, operations, options, rawclient
from harness.marks import needs_curator, needs_kazoo, not_in_ci, only_aviary
from harness.realm import SASL_PROVIDER, Realm, needs_kdc
from harness.shell import Shell
from harness.tls import JAVA, KEYS, SecureServer

CHECK_WATCHES, SET_WATCHES2, SET_WATCHES_XID, AUTH_XID = 17, 105, -8, -4
NO_WATCHER = -121
FORMS = (operations.SET_WATCHES, SET_WATCHES2)
CREATED, DELETED, DATA_CHANGED, CHILDREN_CHANGED = 1, 2, 3, 4
READ, ALL = 1, 31
OWNER = operations.digest_id("owner", "pw")
MODULE = "org.apache.zookeeper.server.auth.DigestLoginModule required"
NETTY = "-Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty"
WAIT_SECONDS = 60


def restoring(form, paths, zxid=0):
    """The frame that restores a data, an existence and a child watch on each path."""
    names = struct.pack(">i", len(paths)) + b"".join(map(rawclient.text, paths))
    persistent = bytes(8) if form == SET_WATCHES2 else b""
    return rawclient.buffer(struct.pack(">iiq", SET_WATCHES_XID, form, zxid) + names * 3 + persistent)


def login(password):
    record = struct.pack(">iii", AUTH_XID, rawclient.AUTH, 0)
    return rawclient.buffer(record + rawclient.text("digest") + rawclient.text(f"owner:{password}"))


def events_until(client, xid):
    events = []
    while (reply := rawclient.Reply(client.frame())).xid != xid:
        if reply.xid == operations.EVENT_XID:
            events.append((reply.body.unpack(">ii")[0], reply.body.text()))
    return sorted(events)


def all_of(path):
    return [(CREATED, path), (DATA_CHANGED, path), (CHILDREN_CHANGED, path)]


class Requests(harness.ServerCase):
    settings = (harness.SUPER_DIGEST,)

    def create(self, path, *acl):
        client = self.server.client()
        self.addCleanup(client.abandon)
        client.authenticate("digest", harness.SUPER_USER)
        self.assertEqual(rawclient.OK, client.create(path, acl=acl).error)
        return client

    def missed(self, *frames):
        """The events of a client that sends the frames together with its handshake."""
        client = self.server.client()
        client.abandon()
        client = rawclient.RawClient(self.server.address, session=client.session, early=b"".join(frames))
        self.addCleanup(client.abandon)
        return events_until(client, SET_WATCHES_XID)

    def test_only_a_readable_node_gives_its_missed_events(self):
        readable, closed, writable = (f"{self.path}-{name}" for name in ("readable", "closed", "writable"))
        self.create(readable, (READ, "world", "anyone"))
        self.create(closed, (ALL, "digest", OWNER))
        self.create(writable, (ALL - READ, "world", "anyone"))
        for form in FORMS:
            self.assertEqual(all_of(readable), self.missed(restoring(form, [closed, readable, writable])), form)

    def test_a_login_that_precedes_the_request_counts(self):
        self.create(self.path, (ALL, "digest", OWNER))
        for form in FORMS:
            self.assertEqual(all_of(self.path), self.missed(login("pw"), restoring(form, [self.path])), form)
            self.assertEqual([], self.missed(login("another"), restoring(form, [self.path])), form)

    def test_a_node_that_is_gone_still_gives_its_event(self):
        self.create(self.path, (ALL, "digest", OWNER)).call(*operations.delete(self.path))
        for form in FORMS:
            self.assertEqual([(DELETED, self.path)] * 2, self.missed(restoring(form, [self.path])), form)

    def test_a_watch_that_was_restored_in_time_is_checked_when_it_fires(self):
        writer = self.create(self.path, (ALL, "digest", OWNER))
        zxid = writer.call(*operations.sync()).zxid
        stranger, owner = self.server.client(), self.server.client()
        owner.authenticate("digest", "owner:pw")
        for client in (stranger, owner):
            self.addCleanup(client.abandon)
            client.socket.sendall(restoring(operations.SET_WATCHES, [self.path], zxid))
            events_until(client, SET_WATCHES_XID)

        writer.call(*operations.set_data(self.path, b"new"))
        for client, expected in ((stranger, []), (owner, [(DATA_CHANGED, self.path)])):
            client.send(*operations.sync())
            self.assertEqual(expected, events_until(client, client.xid))

    @only_aviary
    def test_nothing_shows_whether_a_closed_node_has_changed(self):
        """Otherwise the watch that is left, or not, would answer the question that the event no longer does."""
        owner = self.create(self.path, (ALL, "digest", OWNER))
        self.create(f"{self.path}-open", *rawclient.ANYONE)
        now = owner.call(*operations.sync()).zxid

        def restored(path, zxid):
            client = self.server.client()
            self.addCleanup(client.abandon)
            client.socket.sendall(restoring(operations.SET_WATCHES, [path], zxid))
            events_until(client, SET_WATCHES_XID)
            return client

        def answers(client, path):
            """For the child watch and the data watch."""
            return {client.call(code, rawclient.text(path) + struct.pack(">i", kind)).error
                    for code in (CHECK_WATCHES, operations.REMOVE_WATCHES) for kind in (1, 2)}

        self.assertEqual({rawclient.OK}, answers(restored(f"{self.path}-open", now), f"{self.path}-open"))
        for zxid in (0, now):
            self.assertEqual({NO_WATCHER}, answers(restored(self.path, zxid), self.path), zxid)

        # Both have their watches, which fire once the node is open.
        clients = [restored(self.path, zxid) for zxid in (0, now)]
        owner.call(operations.SET_ACL, rawclient.text(self.path) + rawclient.acl_list(rawclient.ANYONE) + bytes(4))
        owner.call(*operations.set_data(self.path, b"new"))
        self.assertEqual([(DATA_CHANGED, self.path)] * 2, [client.notification() for client in clients])


class Members(unittest.TestCase):
    def test_a_session_that_moves_gets_its_missed_events_only_with_its_login(self):
        ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3)
        self.addCleanup(ensemble.stop)
        client = ensemble.start().leader().client(timeout_milliseconds=60_000)
        client.create("/closed", acl=[(ALL, "digest", OWNER)])
        ensemble.wait_until_in_step()
        for member in ensemble.members:
            for first, expected in ((login("pw"), all_of("/closed")), (b"", [])):
                client.abandon()
                client = rawclient.RawClient(member.address, 60_000, client.session,
                                             early=first + restoring(SET_WATCHES2, ["/closed"]))
                self.assertEqual(expected, events_until(client, SET_WATCHES_XID), member.identity)
        client.abandon()


class OutageCase(unittest.TestCase):
    """Each client watches nodes that only it may read, and these change while it cannot reach the server."""

    SETTINGS = (harness.SUPER_DIGEST, SASL_PROVIDER, "fips-mode=false")

    def start(self, server_flags):
        self.server = SecureServer(self.SETTINGS)
        self.addCleanup(self.server.stop)
        flags = " ".join(server_flags(self.server.directory))
        self.server.environment = {"JVMFLAGS": flags, "JAVA_TOOL_OPTIONS": flags}
        self.server.start()
        self.acls = {}

    def start_with_passwords(self):
        def flags(directory):
            (directory / "jaas").write_text(f'Server {{ {MODULE} user_owner="pw"; }};\n'
                                            f'Client {{ {MODULE} username="owner" password="pw"; }};\n')
            return [f"-Djava.security.auth.login.config={directory}/jaas"]
        self.start(flags)
        self.certified = next(each for each in self.server.identities() if each.startswith("x509:"))

    def as_superuser(self, server, requests):
        client = server.client()
        client.authenticate("digest", harness.SUPER_USER)
        self.assertEqual({rawclient.OK}, {client.call(*request).error for request in requests})
        client.close_session()

    def creation(self, path, name):
        return rawclient.CREATE, rawclient.create_record(path + name, b"old", acl=self.acls[path])

    def prepare(self, path, identity):
        self.acls[path] = [(ALL, *identity.split(":", 1))]
        self.as_superuser(self.server, [self.creation(path, name) for name in ("", "/changed", "/deleted")])

    def change_unseen(self):
        """Meanwhile the data is served on another port."""
        self.server.kill()
        hidden = SecureServer(self.SETTINGS, directory=self.server.directory)
        self.addCleanup(hidden.stop)
        hidden.environment = self.server.environment
        hidden.start()
        for path in self.acls:
            self.as_superuser(hidden, [operations.set_data(f"{path}/changed", b"new"),
                                       operations.delete(f"{path}/deleted"), self.creation(path, "/created")])
        hidden.kill()
        self.server.start()


@needs_kazoo
class Kazoo(OutageCase):
    """kazoo does not restore watches. Its recipes read the nodes again."""

    def watch(self, path, identity, hosts, **login):
        from kazoo.client import KazooClient
        from kazoo.retry import KazooRetry
        self.prepare(path, identity)
        client = KazooClient(hosts, timeout=40, connection_retry=KazooRetry(max_tries=-1, max_delay=0.2), **login)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        client.start(WAIT_SECONDS)
        seen = {}
        for name in ("changed", "deleted", "created"):
            client.DataWatch(f"{path}/{name}", lambda data, _, event=None, name=name: seen.update({name: data}))
        client.ChildrenWatch(path, lambda names: seen.update(children=sorted(names)))
        return seen

    def test_recipes_with_each_login_see_every_missed_change(self):
        self.start_with_passwords()
        plain, pem = self.server.hosts, f"{KEYS}/client.pem"
        views = [
            self.watch("/digest", f"digest:{OWNER}", plain, auth_data=[("digest", "owner:pw")]),
            self.watch("/sasl", "sasl:owner", plain,
                       sasl_options={"mechanism": "DIGEST-MD5", "username": "owner", "password": "pw"}),
            self.watch("/certificate", self.certified, self.server.secure_hosts,
                       use_ssl=True, ca=f"{KEYS}/ca.pem", certfile=pem, keyfile=pem)]
        self.change_unseen()
        expected = {"changed": b"new", "deleted": None, "created": b"old", "children": ["changed", "created"]}
        harness.wait_until(lambda: views == [expected] * len(views), WAIT_SECONDS, "that all have seen the changes")


@not_in_ci
@needs_curator
class Java(OutageCase):
    def assert_every_event_arrives(self, library, logins):
        """A login has an identity, the servers, Java's flags, and any further arguments."""
        shells = {}
        for name, (identity, hosts, flags, *arguments) in logins.items():
            path = f"/{name}"
            self.prepare(path, identity)
            program = peers.java_class("ReconnectingWatcher", harness.OTHER_JARS)
            shells[path] = Shell(self, [*JAVA, *flags, *program, library, hosts, path, *arguments])
            shells[path].expect("watching\n", WAIT_SECONDS)
        self.change_unseen()
        for path, shell in shells.items():
            expected = {f"NodeDataChanged {path}/changed", f"NodeDeleted {path}/deleted",
                        f"NodeCreated {path}/created", f"NodeChildrenChanged {path}"}
            self.assertEqual(expected, {shell.expect(r"event (.*)\n", WAIT_SECONDS)[1] for _ in expected})

    def check_passwords_and_certificates(self, library):
        self.start_with_passwords()
        plain, secure = self.server.hosts, self.server.secure_hosts
        sasl = (self.server.environment["JVMFLAGS"], "-Dzookeeper.fips-mode=false")
        self.assert_every_event_arrives(library, {
            "digest": (f"digest:{OWNER}", plain, (), "owner:pw"),
            "sasl": ("sasl:owner", plain, sasl),
            "sasl-inside-tls": ("sasl:owner", secure, (*sasl, *options.JAVA_TLS_FLAGS)),
            "certificate": (self.certified, secure, options.JAVA_TLS_FLAGS)})

    def test_the_java_client_gets_every_missed_event_with_each_login(self):
        self.check_passwords_and_certificates("java")

    def test_curator_gets_every_missed_event_with_each_login(self):
        self.check_passwords_and_certificates("curator")

    @needs_kdc
    def test_a_client_with_kerberos_gets_every_missed_event(self):
        """With Netty, the client may restore its watches before the server has answered its last token."""
        realm = Realm()
        self.addCleanup(realm.stop)
        self.start(lambda _: realm.java_flags(realm.section("Server", "zookeeper/localhost")))
        flags = realm.java_flags(realm.section("Client", "alice"))
        alice = (f"sasl:alice@{realm.name}", f"localhost:{self.server.port}")
        self.assert_every_event_arrives("java", {"nio": (*alice, flags), "netty": (*alice, (*flags, NETTY))})
