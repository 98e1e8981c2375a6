"""Servers start on the directories that an earlier release left behind.

Tests/Fixtures/releases/README.md describes each of them.
"""

import base64
import contextlib
import functools
import itertools
import json
import pathlib
import re
import shutil
import ssl
import tempfile
import unittest

import harness
from harness import (
    certificates,
    control_plane,
    ensembles,
    feed,
    operations,
    rawclient,
    recordings,
    releases,
    session_secrets,
)
from harness.marks import not_in_ci, only_aviary, timed
from harness.private_network import private_network
from harness.releases import aviary, served_tree, start

# How long a member that must stay out is watched; an election takes a fraction of that.
WATCHED_SECONDS = 1.5


class ReleasedEnsemble(unittest.TestCase):
    def test_every_member_of_0_2_0_joins_and_serves_the_stored_tree(self):
        self.assert_serves_the_stored_tree("0.2.0")

    def test_every_member_of_0_3_0_joins_and_serves_the_stored_tree(self):
        self.assert_serves_the_stored_tree("0.3.0")

    def test_every_member_of_0_4_0_joins_and_serves_the_stored_tree(self):
        self.assert_serves_the_stored_tree("0.4.0")

    def test_every_member_of_0_5_0_joins_and_serves_the_stored_tree(self):
        self.assert_serves_the_stored_tree("0.5.0")

    def test_every_member_of_0_6_0_joins_and_serves_the_stored_tree(self):
        self.assert_serves_the_stored_tree("0.6.0")

    @not_in_ci
    def test_every_member_of_1_0_0_rc_1_joins_and_serves_the_stored_tree(self):
        self.assert_serves_the_stored_tree("1.0.0-rc.1")

    @not_in_ci
    def test_every_member_of_1_0_0_joins_and_serves_the_stored_tree(self):
        self.assert_serves_the_stored_tree("1.0.0")

    @not_in_ci
    def test_every_member_of_1_1_0_joins_and_serves_the_stored_tree(self):
        self.assert_serves_the_stored_tree("1.1.0")

    def test_every_member_of_2_0_0_joins_and_serves_the_stored_tree(self):
        self.assert_serves_the_stored_tree("2.0.0")

    def test_every_member_of_2_1_0_joins_and_serves_the_stored_tree(self):
        self.assert_serves_the_stored_tree("2.1.0")

    def assert_serves_the_stored_tree(self, version):
        release = recordings.unpacked(version)
        ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3)
        self.addCleanup(ensemble.stop)
        for member, name in zip(ensemble.members, ("data", "member-2", "member-3"), strict=True):
            shutil.copytree(release / name, member.data, dirs_exist_ok=True)
            member.spawn()
        ensemble.wait_until_in_step()
        nodes = map(json.loads, (release / "expected.jsonl").read_text().splitlines())
        # The other kinds expire, and /zookeeper/config has this ensemble's ports.
        stored = [node for node in nodes if node["kind"] == "persistent" and not node["path"].startswith("/zookeeper")]
        self.assertGreater(len(stored), 100)
        for member in ensemble.members:
            client = member.client()
            client.authenticate("digest", harness.SUPER_USER)
            for node in stored:
                reply = client.call(rawclient.GET_DATA, rawclient.watch_record(node["path"]))
                self.assertEqual(rawclient.OK, reply.error, node["path"])
                # The recordings before 0.3.0 have the value under "data".
                value = node.get("base64", node.get("data"))
                self.assertEqual(base64.b64decode(value or ""), reply.body.buffer() or b"", node["path"])
            client.close_session()
        self.assertEqual([], ensemble.digest_faults())


@timed
@only_aviary
class Recordings(unittest.TestCase):
    """The recordings of Scripts/record-release, with their own configuration files. Subclass it for a later release."""

    version = "0.3.0"
    maxDiff = None

    def setUp(self):
        self.release = recordings.unpacked(self.version)
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        stack.enter_context(private_network())
        self.scratch = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="aviary-release-")))
        stack.callback(harness.stop_all)

    def copy(self, name):
        self.folder = shutil.copytree(self.release / name, self.scratch / name)

    def members(self, *numbers):
        return [releases.Member(self.folder / f"member-{number}", 2180 + number) for number in numbers]

    def tree(self, name="tree.json"):
        return json.loads((self.folder / name).read_text())

    def assert_serve(self, tree, *members):
        """All have exactly this tree, with its stats, and take a write."""
        for member in members:
            self.assertEqual(tree, served_tree(member), member.identity)
            client = member.client()
            client.authenticate("digest", harness.SUPER_USER)
            self.assertEqual(rawclient.OK, client.create("/probe", flags=rawclient.EPHEMERAL).error)
            client.close_session()

    def assert_reconfigured(self):
        one, removed, three, four = self.members(1, 2, 3, 4)
        # These two are a majority only of the new members.
        start(one, four)
        self.assert_serve(self.tree(), one, four)
        start(three, removed)
        self.assert_serve(self.tree(), three, removed)
        status = json.loads(aviary("ensemble", "status", "--json", "--server", one.hosts))
        self.assertEqual(dict.fromkeys((1, 3, 4), "participant"), {m["id"]: m["role"] for m in status["members"]})

    def test_reconfigured_members_start_with_the_files_that_they_wrote(self):
        self.copy("reconfigured")
        for file in self.folder.glob("*/zoo.cfg"):
            file.write_text(file.read_text().replace(releases.FOLDER, str(file.parent)))
        self.assert_reconfigured()

    def test_stored_members_overrule_the_original_configuration(self):
        self.copy("reconfigured")
        for home in self.folder.glob("member-*"):
            (home / "zoo.cfg.bak").replace(home / "zoo.cfg")
            for file in home.glob("zoo.cfg.dynamic*"):
                file.unlink()
        self.assert_reconfigured()

    def test_an_interrupted_repair_is_finished(self):
        self.copy("repairing")
        repaired, *others = self.members(1, 2, 3)
        start(repaired, *others)
        self.assert_serve(self.tree(), repaired, *others)
        # It counts as a voter with data again.
        for member in (repaired, *others):
            member.kill()
        start(repaired, others[0])
        self.assert_serve(self.tree(), repaired, others[0])

    def test_a_member_that_served_standalone_still_has_its_writes(self):
        self.copy("standalone")
        (member,) = self.members(1)
        member.configuration = member.directory / "standalone.cfg"
        start(member)
        self.assert_serve(self.tree("standalone-tree.json"), member)

    def assert_joins_only_without_its_data(self, name):
        self.copy("standalone")
        strayed, others = releases.Member(self.folder / name, 2181), self.members(2, 3)
        strayed.spawn()
        harness.wait_until(lambda: strayed.try_words("ruok"), ensembles.LONGEST_WAIT_SECONDS)
        start(*others)
        with self.assertRaises(harness.TooLong):
            harness.wait_until(strayed.mode, WATCHED_SECONDS)
        self.assert_serve(self.tree(), *others)
        strayed.kill()
        aviary("data", "set-aside", strayed.data)
        start(strayed)
        self.assert_serve(self.tree(), strayed)

    def test_a_member_that_served_standalone_joins_only_without_its_data(self):
        self.assert_joins_only_without_its_data("member-1")

    def test_a_member_that_served_standalone_and_returned_joins_only_without_its_data(self):
        self.assert_joins_only_without_its_data("member-1-returned")

    def test_members_with_a_separate_log_directory_serve_their_tree(self):
        self.copy("log-directory")
        members = self.members(1, 2, 3)
        for member in members:
            aviary("data", "verify", member.data, "--log-dir", member.directory / "log")
        start(*members)
        self.assert_serve(self.tree(), *members)
        self.assertEqual([], list(self.folder.glob("*/data/version-2/*log.*")))

    def test_a_network_backup_restores_an_ensemble(self):
        self.copy("network-backup")
        aviary("data", "verify", self.folder / "backup")
        orders = shutil.copytree(self.release / "init/orders", self.scratch / "orders")
        members, epoch = releases.init_members(orders), []
        for member in members:
            restored = json.loads(aviary("restore", self.folder / "backup", member.data, "--json", *epoch))
            epoch = ["--epoch", restored["epoch"]]
        start(*members)
        for server in range(len(members)):
            self.assertEqual(self.tree(), releases.read_tree(releases.tls_client(orders, "admin", server)))

    def admitted(self, orders):
        """The clients that can write below their own node, which must be the same at every server."""
        def writes(name, server):
            try:
                client = releases.tls_client(orders, name, server)
            except (ssl.SSLError, ConnectionError):
                return False
            self.assertEqual(rawclient.OK, client.create(f"/{name}/node-", flags=rawclient.SEQUENCE).error)
            self.assertEqual(rawclient.NO_AUTH, client.create("/outside").error)
            client.close_session()
            return True

        members = releases.start_init(orders)
        first, *others = ([name for name in ("app", "jobs") if writes(name, n)] for n in range(len(members)))
        self.assertEqual([first] * len(others), others)
        return first

    def test_a_revoked_client_stays_out(self):
        self.copy("init")
        self.assertEqual(["app"], self.admitted(self.folder / "orders"))

    def test_only_the_revocation_list_keeps_it_out(self):
        self.copy("init")
        for file in self.folder.glob("orders/*/zoo.cfg"):
            file.write_text(re.sub(r"(?m)^ssl\.crlFile=.*", "", file.read_text()))
        self.assertEqual(["app", "jobs"], self.admitted(self.folder / "orders"))

    def test_a_revoked_client_stays_out_after_renewals_and_another_revocation(self):
        self.copy("init")
        orders = self.folder / "orders"
        aviary("certificates", "renew", orders, "--all")
        aviary("certificates", "revoke", orders, "app", "--replaced")
        self.assertEqual(["app"], self.admitted(orders))


@timed
@not_in_ci
class RecordingsOf040(Recordings):
    version = "0.4.0"

    def test_a_member_whose_data_was_set_aside_votes_only_after_it_has_recovered(self):
        self.copy("set-aside")
        emptied, second, third = self.members(1, 2, 3)
        for member in (emptied, second):
            member.spawn()
        harness.wait_until(lambda: "waiting for server 3" in second.try_words("wait"), ensembles.LONGEST_WAIT_SECONDS)
        start(third)
        self.assert_serve(self.tree(), emptied, second, third)

    def test_a_recorded_revocation_overrules_an_outdated_list(self):
        self.copy("init")
        orders = self.folder / "orders"
        outdated = certificates.Folder()
        self.addCleanup(shutil.rmtree, outdated.path)
        shutil.copy(orders / "authority/clients-ca.pem", outdated / "ca.crt")
        shutil.copy(orders / "authority/clients-ca-key.pem", outdated / "ca.key")
        setting = f"ssl.crlFile={outdated / outdated.revoke('ca')}"
        for file in orders.glob("*/zoo.cfg"):
            file.write_text(re.sub(r"(?m)^ssl\.crlFile=.*", setting, file.read_text()))
            shutil.copy(self.release / "revocations/revoked-clients", file.parent / "data")
        self.assertEqual(["app"], self.admitted(orders))


@timed
@not_in_ci
class RecordingsOf050(RecordingsOf040):
    version = "0.5.0"

    def restored_backup(self):
        server = harness.Server((harness.SUPER_DIGEST,))
        aviary("data", "verify", self.folder / "backup")
        aviary("restore", self.folder / "backup", server.configuration)
        return server.start()

    def test_a_continuous_backup_is_restored(self):
        self.copy("continuous-backup")
        self.assertEqual(self.tree("backup-tree.json"), served_tree(self.restored_backup()))

    def test_a_continuous_backup_continues_without_a_gap(self):
        self.copy("continuous-backup")
        member, *others = self.members(1, 2, 3)
        start(member, *others)
        self.assert_serve(self.tree(), member, *others)
        backup = feed.Command(self.scratch / "output", "backup", "--follow", self.folder / "backup", "--json",
                              "--server", member.hosts, *feed.SUPER)
        self.addCleanup(backup.kill)
        feed.wait_until_synced(self.folder / "backup", member.client().create("/later").zxid)
        backup.kill()
        self.assertEqual(set(), {line["event"] for line in backup.lines()} & {"gap", "diverged", "setAside"})
        # A backup that had started again would have this node only in a snapshot.
        self.assertTrue(any(b"/missed" in log.read_bytes() for log in self.folder.glob("backup/version-2/log.*")))
        self.assertEqual(served_tree(member), served_tree(self.restored_backup()))

    def test_a_reader_resumes_from_its_cursor_file_at_every_member(self):
        self.copy("continuous-backup")
        members = self.members(1, 2, 3)
        start(*members)
        missed = list(map(json.loads, (self.folder / "missed.jsonl").read_text().splitlines()))
        self.assertEqual("/missed", missed[0]["path"])
        for member in members:
            position = ("--cursor-file", shutil.copy(self.folder / "cursor", self.scratch))
            for recorded, line in zip(missed, releases.changed_nodes(member, *position), strict=True):
                # A later release may print more fields, and cursors of another form. "data" repeated "base64".
                recorded.pop("data", None)
                self.assertEqual(line | recorded | {"cursor": line["cursor"]}, line)
            self.assertEqual([], releases.changed_nodes(member, *position))

    def test_members_with_a_torn_batch_wait_for_the_voter_that_has_it(self):
        self.copy("torn-batch")
        intact, *torn = self.members(1, 2, 3)
        for member in torn:
            member.spawn()
        harness.wait_until(lambda: "power failure" in torn[0].try_words("wait"), ensembles.LONGEST_WAIT_SECONDS)
        start(intact)
        self.assert_serve(self.tree(), intact, *torn)

    def test_an_accepted_loss_lets_the_remaining_voters_go_on(self):
        self.copy("lost-voters")
        members = self.members(1, 2)
        start(*members)
        self.assert_serve(self.tree(), *members)

    def test_stored_supporters_keep_keepers_extensions_on_while_a_member_is_missing(self):
        self.copy("log-directory")
        members = self.members(1, 2)
        start(*members)
        self.assertEqual([1, 1], [member.monitored("keeper_extensions") for member in members])

    def test_the_stored_voters_of_the_last_leader_are_not_taken_for_corrupt(self):
        self.copy("log-directory")
        members = self.members(1, 2)
        intact, control = (member.data / "version-2/leader-voters" for member in members)
        control.write_text(f"4 {intact.read_text()}")
        start(*members)
        harness.wait_until(lambda: "leader-voters" in members[1].log_text())
        self.assertNotIn("leader-voters", members[0].log_text())

    def test_a_migrated_configuration_serves_and_passes_its_check(self):
        self.copy("migrated")
        out = self.folder / "out"
        for file in out.iterdir():
            file.write_text(file.read_text().replace(releases.FOLDER, str(self.folder)))
        (server,) = self.members(1)
        server.configuration = out / "zoo.cfg"
        start(server)
        checks = json.loads(aviary("migrate", "check", out, "--json"))["checks"]
        self.assertIn("login.sasl.app", [each["name"] for each in checks if each["same"]])
        self.assert_serve(self.tree(), server)


@timed
@not_in_ci
class RecordingsOf060(RecordingsOf050):
    version = "0.6.0"


@timed
@not_in_ci
class RecordingsOf100Rc1(RecordingsOf060):
    version = "1.0.0-rc.1"


@timed
@not_in_ci
class RecordingsOf100(RecordingsOf100Rc1):
    version = "1.0.0"


@timed
@not_in_ci
class RecordingsOf110(RecordingsOf100):
    version = "1.1.0"

    def test_a_directory_keeps_its_settings_when_a_server_and_a_client_are_added(self):
        def settings(server):
            lines = (orders / server / "zoo.cfg").read_text().splitlines()
            return dict(line.split("=", 1) for line in lines if line and not line.startswith("#"))

        self.copy("init")
        orders = self.folder / "orders"
        before = {file: file.read_bytes() for file in orders.glob("*/zoo.cfg")}
        aviary("init", orders, "--servers", ",".join(["localhost"] * 4), "--clients", "reports", "--offline")
        self.assertEqual(before, {file: file.read_bytes() for file in before})

        old, new = settings("localhost"), settings("localhost-4")
        changed = {key for key in old.keys() | new.keys() if old.get(key) != new.get(key)}
        self.assertEqual({"clientPort", "secureClientPort", "admin.serverPort", "server.4", "joinOnly"}, changed)
        self.assertEqual([], list(orders.rglob("session-secret")))
        self.assertIn("are open to every", (orders / "clients/reports/README.md").read_text())

    def isolated_orders(self):
        """The directory of `init --isolated`, with the data that its servers wrote."""
        self.copy("isolated")
        return shutil.copytree(self.folder / "written", self.folder / "orders", dirs_exist_ok=True)

    def resume(self, server, password=None):
        """The session that `app` had when the servers were killed, or None if the password is refused."""
        recorded = json.loads((self.folder / "session.json").read_text())
        connect = functools.partial(releases.tls_client, self.folder / "orders", "app", server)
        return session_secrets.resume(connect, (recorded["id"], password or bytes.fromhex(recorded["password"])))

    def test_an_isolated_ensemble_resumes_a_session_only_with_the_password_that_it_issued(self):
        for server in range(len(releases.start_init(self.isolated_orders()))):
            client = self.resume(server)
            session_id = client.session[0]
            self.assertEqual(session_id, client.call(*operations.exists("/app/held")).body.stat()["ephemeralOwner"])
            client.abandon()
            self.assertIsNone(self.resume(server, session_secrets.derived_password(session_id)))

    def test_only_the_recorded_secret_makes_that_password_valid(self):
        orders = self.isolated_orders()
        for file in orders.glob("*/session-secret"):
            file.write_text(session_secrets.SECRETS["b"])
        releases.start_init(orders)
        self.assertIsNone(self.resume(0))

    def test_an_isolated_ensemble_keeps_one_application_from_the_old_and_new_nodes_of_another(self):
        orders = self.isolated_orders()
        for server in range(len(releases.start_init(orders))):
            owner, other = (releases.tls_client(orders, name, server) for name in ("app", "jobs"))
            new = owner.create("/app/new-", flags=rawclient.SEQUENCE).body.text()
            for path in ("/app/stored", new):
                requests = (operations.get(path), operations.set_data(path, b"changed"))
                self.assertEqual([rawclient.NO_AUTH] * 2, [other.call(*each).error for each in requests], path)
                self.assertEqual([rawclient.OK] * 2, [owner.call(*each).error for each in requests], path)
            self.assertEqual(rawclient.NO_AUTH, other.create("/outside").error)
            for client in (owner, other):
                client.close_session()


@timed
@not_in_ci
class RecordingsOf200(RecordingsOf110):
    version = "2.0.0"

    def test_a_standalone_server_does_not_start_without_its_newest_log(self):
        self.copy("standalone")
        (server,) = self.members(1)
        server.configuration = server.directory / "standalone.cfg"
        newest = max(server.data.glob("version-2/log.*"))
        newest.unlink()
        server.spawn()
        self.assertNotEqual(0, server.process.wait(ensembles.LONGEST_WAIT_SECONDS))
        self.assertIn(f"{newest.name}, the newest transaction log, is missing", server.log_text())

    def test_a_server_that_ran_alone_reports_no_loss_beside_empty_voters(self):
        self.copy("standalone")
        grown, others = releases.Member(self.folder / "member-1-returned", 2181), self.members(2, 3)
        for member in others:
            member.lose_data()
        start(grown, *others)
        self.assert_serve(self.tree("standalone-tree.json"), grown, *others)
        self.assertEqual(0, grown.monitored("possible_data_loss"))

    def keeps_session(self, name, port):
        """Whether the first client of this member of `lost-quorum` still finds the recorded session's node."""
        self.copy("lost-quorum")
        member = releases.Member(self.folder / name, port)
        start(member)
        client = member.client()
        self.assertEqual(rawclient.OK, client.call(*operations.exists("/second")).error)
        return client.call(*operations.exists("/held")).error != rawclient.NO_NODE

    def test_a_loss_in_the_lineage_ends_the_sessions(self):
        self.assertFalse(self.keeps_session("member-1", 2181))

    def test_a_loss_whose_sessions_have_ended_ends_no_later_one(self):
        self.assertTrue(self.keeps_session("member-1-served", 2181))

    def test_a_recovered_quorum_ends_the_sessions(self):
        self.assertFalse(self.keeps_session("member-2", 2182))

    def test_a_loss_in_the_standalone_marker_ends_the_sessions(self):
        self.assertFalse(self.keeps_session("member-3", 2183))

    def test_a_cursor_file_is_refused_for_another_path(self):
        self.copy("continuous-backup")
        member, other = self.members(1, 2)
        start(member, other)
        with self.assertRaisesRegex(AssertionError, "saved for another path"):
            aviary("changes", "/missed", "--once", "--cursor-file", self.folder / "cursor", "--server", member.hosts,
                   *feed.SUPER)

    def test_a_tenant_keeps_its_limits_and_its_grant_and_can_be_removed(self):
        orders = self.isolated_orders()
        releases.start_init(orders)
        client = releases.tls_client(orders, "billing")
        for kind, flags, refusal in (("ephemeral", rawclient.EPHEMERAL, operations.LIMIT_REACHED),
                                     ("persistent", 0, operations.QUOTA_EXCEEDED)):
            errors = [client.create(f"/billing/{kind}{n}", flags=flags).error for n in range(2)]
            self.assertEqual([rawclient.OK, refusal], errors, kind)

        followed = aviary("changes", "/billing", "--once", "--client-dir", orders / "clients/billing")
        self.assertIn("/billing/persistent0", followed)
        removed = aviary("tenant", "remove", "billing", "--client-dir", orders / "clients/admin")
        self.assertIn("Revoked 1 certificate", removed)

    def test_the_stored_settings_keep_a_removed_tenant_out_without_the_revocation_list(self):
        def is_admitted():
            with contextlib.suppress(OSError, rawclient.Refused):
                releases.tls_client(orders, "reports").close_session()
                return True
            return False

        orders = self.isolated_orders()
        for file in orders.glob("*/zoo.cfg"):
            file.write_text(re.sub(r"(?m)^ssl\.crlFile=.*", "", file.read_text()))
        releases.start_init(orders)
        self.assertFalse(is_admitted())
        aviary("config", "unset", "blockedIdentities=x509:CN=reports,O=orders",
               "--client-dir", orders / "clients/admin")
        harness.wait_until(is_admitted)

    def test_the_revocation_list_keeps_a_removed_tenant_out_without_the_stored_settings(self):
        self.copy("isolated")
        releases.start_init(self.folder / "orders")
        releases.tls_client(self.folder / "orders", "billing").close_session()
        with self.assertRaises((ssl.SSLError, ConnectionError)):
            releases.tls_client(self.folder / "orders", "reports")


@timed
class RecordingsOf210(RecordingsOf200):
    version = "2.1.0"


@only_aviary
@control_plane.needs_kubernetes
class ChartValues(unittest.TestCase):
    def test_released_values_render_objects_that_an_upgrade_can_keep(self):
        for version, name in itertools.product(recordings.CHART_VERSIONS, ("defaults.yaml", "features.json")):
            with self.subTest(f"{name} of {version}"):
                values = recordings.unpacked(version) / "chart" / name
                promised = values.with_suffix(".txt").read_text().splitlines()
                self.assertEqual([], sorted(set(promised) - set(releases.chart_facts(values))))
