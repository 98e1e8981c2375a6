"""Applications share an ensemble from `aviary init` without trusting each other, or changing their code."""

import contextlib
import unittest

import harness
from harness import applications, bulk, isolated, neighbour, operations, rawclient, releases
from harness.isolated import IsolatedCase, owned_by
from harness.marks import needs_curator, needs_kazoo, not_in_ci, only_aviary
from harness.neighbour import Breach, Neighbour

LOCAL_SESSIONS = ("localSessionsEnabled=true", "localSessionsUpgradingEnabled=true")


@needs_kazoo
class SharingCase(IsolatedCase):
    def launch(self, kind, name, members=None):
        """Starts an application, and gives it a quota."""
        self.shell("setquota", "-n", "1000", f"/{name}")
        application = kind(self, name, members or self.members)
        application.work()
        return application

    def nodes(self, owner):
        """An application's nodes, and then those of its quota."""
        admin = self.connect("admin")
        tree = isolated.read_tree(admin, owner.root) | isolated.read_tree(admin, f"/zookeeper/quota{owner.root}")
        admin.close_session()
        return tree

    def breaches(self, owner, name, member):
        """Lets the client `name` try everything on the owner's nodes and sessions."""
        other = Neighbour(self, member, name)
        other.watch(list(self.nodes(owner)), owner.work)

        nodes, state = self.nodes(owner), owner.state()
        # With local sessions, this one stays local because it has no ephemeral node.
        reader = self.connect(owner.name, member)
        other.send_requests(neighbour.reads, list(nodes))
        other.survey(owner, state.session_id)
        other.send_requests(neighbour.writes, list(nodes)[::-1])
        for session_id in (state.session_id, reader.session[0]):
            other.resume(session_id)

        self.catch_up()
        found = other.breaches
        if not self.is_served(reader):
            found.append(Breach("disturbed reader", ""))
        if (after := owner.state()) != state:
            found.append(Breach("disturbed application", f"{state} became {after}"))
        # The control deletes the quota, which could then not be read.
        if not found and self.nodes(owner) != nodes:
            found.append(Breach("changed nodes", ""))
        return found

    @staticmethod
    def is_served(client):
        with contextlib.suppress(OSError):
            return client.call(rawclient.CLOSE_SESSION).error == rawclient.OK
        return False

    def locks(self, owner):
        """The session of each node of the application's lock."""
        return {path: node["ephemeralOwner"] for path, node in self.nodes(owner).items()
                if path.startswith(f"{owner.root}/lock/")}

    def assert_isolated(self, first, second, members):
        for owner, other in ((first, second), (second, first)):
            for member in members:
                self.assertEqual([], self.breaches(owner, other.name, member), f"{other.name} at {member.identity}")
            owner.work()
            self.assertEqual([owner.state().session_id], list(self.locks(owner).values()))
            acls = isolated.acls(self.connect("admin"), owner.root)
            self.assertEqual(dict.fromkeys(acls, owned_by(owner.name)), acls)


class OneServer(SharingCase):
    def test_neither_application_reaches_the_other(self):
        self.start(count=1)
        first, second = (self.launch(applications.Kazoo, name) for name in isolated.APPLICATIONS)
        self.assert_isolated(first, second, self.members)


@not_in_ci
class Control(SharingCase):
    """With `--no-isolated`, the same attempts succeed, although the root is closed."""

    def assert_breached(self, owner, name, routes):
        found = self.breaches(owner, name, self.members[0])
        expected = {*neighbour.reads(""), *neighbour.writes(""), *routes, "watch", "session", "disturbed reader",
                    "disturbed application"}
        self.assertEqual(set(), expected - {breach.way for breach in found})
        for way in ("getData", "setData"):
            self.assertIn(Breach(way, f"/zookeeper/quota{owner.root}/zookeeper_limits"), found)

    def test_one_server_also_shows_and_changes_nodes_on_its_admin_port(self):
        self.start(count=1, options=isolated.ONLY_A_CLOSED_ROOT)
        routes = ("GET /api/node", "GET /api/export", "POST /api/set")
        self.assert_breached(self.launch(applications.Kazoo, "app"), "jobs", routes)

    @needs_curator
    def test_an_ensemble_protects_neither_curator_nor_kazoo(self):
        """Its admin ports take only the certificates of members and administrators."""
        self.start(options=isolated.ONLY_A_CLOSED_ROOT)
        self.assert_breached(self.launch(applications.Curator, "app"), "jobs", ())
        self.assert_breached(self.launch(applications.Kazoo, "jobs"), "app", ())


@not_in_ci
@needs_curator
class Ensembles(SharingCase):
    def launch_both(self, members=None):
        return self.launch(applications.Curator, "app", members), self.launch(applications.Kazoo, "jobs", members)

    def assert_isolated_through_a_leader_kill(self):
        both = self.launch_both()
        locks = [self.locks(each) for each in both]
        self.assert_isolated(*both, self.members)

        leader = self.wait_for_leader()
        leader.kill()
        self.wait_for_leader()
        self.assert_isolated(*both, self.running)

        releases.start(leader)
        self.assert_isolated(*both, [leader])
        self.assertEqual(locks, [self.locks(each) for each in both])

    def test_on_every_member_before_and_after_a_leader_kill(self):
        self.start()
        self.assert_isolated_through_a_leader_kill()

    def test_with_local_sessions(self):
        self.start(*LOCAL_SESSIONS)
        self.assert_isolated_through_a_leader_kill()

    def test_on_an_observer(self):
        self.start()
        observer = self.add_member("--observer")
        self.assert_isolated(*self.launch_both([observer]), [observer, self.wait_for_leader()])

    def test_a_later_client_under_a_later_leader(self):
        self.start()
        first = self.launch(applications.Curator, "app")
        member = self.add_member()
        self.ends(0, "ensemble", "transfer", len(self.members), *self.login())
        self.assertIs(member, self.wait_for_leader())

        self.ends(0, "tenant", "add", "reports", *self.login())
        self.assert_isolated(first, self.launch(applications.Kazoo, "reports", [member]), [member])

        session = self.connect("app", self.members[0]).session
        member.connect("app", session=session).close_session()


@not_in_ci
@only_aviary
class Inheritance(unittest.TestCase):
    """Which creates inherit, on a server whose /app, /apple and /jobs belong to one user."""

    OWNER = [(31, "digest", operations.digest_id("owner", "pw"))]

    def setUp(self):
        self.server = harness.Server(["acl.inherit=/app,/jobs/queue", "extendedTypesEnabled=true"])
        self.addCleanup(self.server.stop)
        self.client = self.server.start().client()
        self.addCleanup(self.client.abandon)
        self.client.authenticate("digest", "owner:pw")
        for path in ("/app", "/apple", "/jobs"):
            self.client.create(path, acl=self.OWNER)

    def test_every_kind_of_create_inherits_also_below_a_parent_that_is_not_yet_committed(self):
        self.client.read_feature_flags()
        bulk.complete(self.client, [
            operations.create("/app/a"),
            operations.create("/app/a/b"),
            operations.create("/app/a/b/c-", flags=rawclient.EPHEMERAL | rawclient.SEQUENCE),
            (operations.CREATE2, rawclient.create_record("/app/a/two", b"")),
            operations.create("/app/a/container", flags=operations.CONTAINER),
            operations.create_with_ttl("/app/a/ttl", 3_600_000),
            (neighbour.CREATE_IF_NOT_EXISTS, rawclient.create_record("/app/a/once", b"")),
            operations.multi([operations.create("/app/multi"), operations.create("/app/multi/child")]),
        ], window=100)
        self.assertEqual([self.OWNER] * 10, list(isolated.acls(self.client, "/app").values()))

    def test_only_nodes_strictly_below_the_paths_inherit(self):
        bulk.complete(self.client, map(operations.create, ("/apple/a", "/jobs/a", "/jobs/queue")))
        bulk.complete(self.client, [isolated.set_acl("/jobs/a", self.OWNER), operations.create("/jobs/a/b")])
        for path in ("/apple/a", "/jobs/a/b", "/jobs/queue"):
            self.assertEqual({path: rawclient.ANYONE}, isolated.acls(self.client, path))

        bulk.complete(self.client, [isolated.set_acl("/jobs/queue", self.OWNER), operations.create("/jobs/queue/a")])
        self.assertEqual({"/jobs/queue/a": self.OWNER}, isolated.acls(self.client, "/jobs/queue/a"))

    def test_any_other_acl_is_taken_as_given(self):
        given = {"/app/no-admin": [(15, "world", "anyone")], "/app/two-entries": rawclient.ANYONE + self.OWNER}
        for path, acl in given.items():
            self.client.create(path, acl=acl)
        self.assertEqual({"/app": self.OWNER, **given}, isolated.acls(self.client, "/app"))

    def test_the_owner_opens_a_node_with_set_acl(self):
        stranger = self.server.client()
        self.addCleanup(stranger.abandon)
        self.client.create("/app/news", b"public")
        self.assertEqual(rawclient.NO_AUTH, stranger.call(*operations.get("/app/news")).error)
        self.client.call(*isolated.set_acl("/app/news", rawclient.ANYONE))
        self.assertEqual(b"public", stranger.call(*operations.get("/app/news")).body.buffer())
