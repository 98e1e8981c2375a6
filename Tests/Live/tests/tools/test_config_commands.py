"""`aviary config set`, `unset` and `show`, and the other tools beside the ensemble's settings."""

import concurrent.futures
import signal
import time

import harness
from harness import ensembles, operations, rawclient
from harness.ensembles import APACHE_39, AVIARY
from harness.isolated import IsolatedCase
from harness.marks import needs_apache_39, only_aviary, timed
from harness.tools import ToolCase

SUPER = ("--auth", f"digest:{harness.SUPER_USER}")
DIGEST = "digest:" + operations.digest_id("app", "pw")


def conf(server):
    return dict(line.split("=", 1) for line in server.words("conf").splitlines() if "=" in line)


@only_aviary
class Standalone(ToolCase):
    def start(self, *settings):
        self.server = harness.Server([harness.SUPER_DIGEST, "preAllocSize=64", *settings])
        self.addCleanup(self.server.stop)
        self.login = ("--server", self.server.start().hosts, *SUPER)

    def stored(self):
        shown = self.value("config", "show", *self.login)["settings"]
        return {line["key"]: line["value"] for line in shown if line["source"] == "node"}

    def refusal(self, status, *words):
        before = self.stored()
        run = self.run_tool("config", *words)
        self.assertEqual(status, run.returncode, run.stderr)
        self.assertEqual(before, self.stored())
        return run.stderr

    def test_settings_are_set_listed_and_removed(self):
        self.start()
        self.assertTrue(self.value("config", "set", "acl.inherit=/app", "enforceQuota=true", *self.login)["changed"])
        self.assertEqual(("/app", "true"), (conf(self.server)["acl.inherit"], conf(self.server)["enforceQuota"]))
        self.assertFalse(self.value("config", "set", "acl.inherit=/app", *self.login)["changed"])

        removed = self.value("config", "unset", "acl.inherit", *self.login)["settings"]
        self.assertEqual([{"key": "acl.inherit", "value": None, "previous": "/app"}], removed)
        self.assertFalse(self.value("config", "unset", "acl.inherit", *self.login)["changed"])
        self.assertEqual({"enforceQuota": "true"}, self.stored())

    def test_a_refused_change_stores_none_of_its_keys(self):
        self.start("tenant.old.path=/old", "tenant.old.watches=5", "enforceQuota=true")
        for status, reason, *words in (
            (2, "not a setting of the ensemble", "set", "acl.inherit=/", "tickTime=5"),
            (2, "key=value", "set", "acl.inherit"),
            (2, "not a key", "unset", "tenant.old"),
            (1, "not a list of paths", "set", "tenant.a.path=/a", "acl.inherit=app"),
            (1, "hash", "set", f"tenant.a.identity={DIGEST}"),
            (1, "as a whole", "set", "tenant.old.watches=9"),
            (1, "zoo.cfg of the server", "set", "enforceQuota=false"),
            (1, "zoo.cfg of the server", "unset", "tenant.old.watches"),
        ):
            with self.subTest(words=words):
                self.assertIn(reason, self.refusal(status, *words, *self.login))

    def test_blocking_one_identity_unblocks_no_other(self):
        self.start("blockedIdentities=sasl:filed")
        for identities in ("sasl:app", "sasl:zed;sasl:app", "sasl:last"):
            self.ends(0, "config", "set", f"blockedIdentities={identities}", *self.login)
        for words in (("set", "blockedIdentities="), ("unset", "blockedIdentities"), ("unset", "blockedIdentities=")):
            self.assertIn("one at a time", self.refusal(2, *words, *self.login))
        self.assertIn("zoo.cfg of the server", self.refusal(1, "unset", "blockedIdentities=sasl:filed", *self.login))

        self.assertIn("unblocked sasl:zed", self.ends(0, "config", "unset", "blockedIdentities=sasl:zed", *self.login))
        self.assertEqual({"blockedIdentities": "sasl:app;sasl:last"}, self.stored())
        self.assertIn("\n#   blockedIdentities=sasl:app;sasl:last\n", self.ends(0, "config", "show", *self.login))

    def test_a_refusal_gives_only_the_reason_that_applies(self):
        self.start("administrators=sasl:boss")
        reason = self.refusal(1, "set", "blockedIdentities=sasl:boss", *self.login)
        self.assertIn("sasl:boss is an administrator", reason)
        self.assertNotIn("tenants", reason)
        self.assertIn("Usage: aviary config set", self.refusal(2, "set", "foo", *self.login))

    def test_only_an_administrator_is_told_that_it_worked(self):
        self.start()
        for _ in ("without the node", "with it"):
            for words in (("set", "acl.inherit=/"), ("unset", "enforceQuota")):
                self.assertIn("only administrators", self.refusal(1, *words, "--server", self.server.hosts))
            self.ends(0, "config", "set", "acl.inherit=/", *self.login)

    def test_the_shown_text_keeps_everything_in_force_when_it_is_pasted(self):
        own = ("acl.inherit=/jobs", "enforceQuota=true", f"tenant.old.identity={DIGEST}")
        self.start(*own)
        self.ends(0, "config", "set", "acl.inherit=/app", r"tenant.new.identity=x509:CN=a\,b", *self.login)
        text = self.ends(0, "config", "show", *self.login)
        self.assertIn("tenant.old.identity=digest:app:", text)
        self.assertNotIn(DIGEST, text)

        self.start(*own, *text.splitlines())
        shown = {line["key"]: line["value"] for line in self.value("config", "show", *self.login)["settings"]}
        self.assertEqual(("/app,/jobs", "true", r"x509:CN=a\,b"),
                         (shown["acl.inherit"], shown["enforceQuota"], shown["tenant.new.identity"]))
        self.assertIn("tenant.old.identity", shown)

    def test_a_restore_prints_the_settings_and_other_copies_leave_them_alone(self):
        self.start()
        self.assertEqual(rawclient.OK, self.server.client().create("/app").error)
        self.ends(0, "config", "set", "tenant.app.path=/app", *self.login)
        self.ends(0, "shell", *self.login, "export", "/", "all.jsonl")
        self.assertNotIn("tenant.app", (self.folder / "all.jsonl").read_text())
        self.ends(0, "backup", self.server.configuration, "backup")

        self.assertIn("tenant.app.path=/app", self.ends(0, "restore", "backup", "new", "--dry-run"))
        self.assertEqual(["tenant.app.path=/app"], self.value("restore", "backup", "new")["settings"])
        self.assertEqual([], self.value("restore", "backup", "part", "--subtree", "/")["settings"])

        self.ends(0, "config", "unset", "tenant.app.path", *self.login)
        self.ends(0, "data", "restore-subtree", "backup", "/", "--overwrite", *self.login)
        self.assertEqual({}, self.stored())


@only_aviary
class Members(ToolCase):
    def start(self, *kinds):
        self.ensemble = ensembles.Ensemble(kinds)
        self.addCleanup(self.ensemble.stop)
        self.ensemble.start()
        self.login = ("--server", self.ensemble.hosts, *SUPER)

    def test_changes_at_once_all_arrive_and_are_in_force_on_return(self):
        self.start(AVIARY, AVIARY, AVIARY)

        def add(number):
            # One address is enough to reach the others.
            server = self.ensemble[number % 3 + 1].hosts
            answer = self.value("config", "set", f"tenant.t{number}.path=/t{number}", "--server", server, *SUPER)
            for member in self.ensemble.members:
                self.assertIn(f"ensembleSettings.node.tenant.t{number}.path", conf(member))
            return answer["changed"]

        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            self.assertEqual([True] * 6, list(pool.map(add, range(6))))
        shown = self.value("config", "show", "--server", self.ensemble[1].hosts, *SUPER)
        self.assertEqual((6, []), (len(shown["settings"]), shown["unknown"]))

    @needs_apache_39
    def test_a_member_that_ignores_the_settings_stops_set_and_is_reported(self):
        self.start(AVIARY, AVIARY, AVIARY)
        doctor = ("doctor", self.ensemble.hosts, "--seconds", "0", "--only", "ensemble-settings")
        self.ends(0, "config", "set", "tenant.app.path=/app", *self.login)
        self.ends(0, *doctor)

        self.ensemble.replace(self.ensemble[1], APACHE_39)
        self.ensemble.wait_until_serving()
        self.assertIn(f"{self.ensemble[1].hosts} ignores", self.ends(1, *doctor))
        run = self.run_tool("config", "set", "acl.inherit=/", *self.login)
        self.assertEqual(1, run.returncode, run.stderr)
        self.assertIn("server 1 would ignore", run.stderr)
        self.assertIn("ignored by server 1", self.run_tool("tenant", "list", *self.login).stderr)

        self.assertEqual([1], self.value("config", "unset", "tenant.app.path", *self.login)["ignoring"])
        self.ends(0, *doctor)


@timed
class Secured(IsolatedCase):
    def test_a_hung_member_is_named_and_holds_nothing_up(self):
        self.start()
        login = self.login()
        leader = self.wait_for_leader()
        hung = next(member for member in self.members if member is not leader)
        hung.process.send_signal(signal.SIGSTOP)
        self.addCleanup(hung.process.send_signal, signal.SIGCONT)

        started = time.monotonic()
        answer = self.value("config", "set", "tenant.app.path=/app", *login)
        # Waiting for the member even once would take three seconds.
        self.assertLess(time.monotonic() - started, 3)
        self.assertEqual([self.members.index(hung) + 1], answer["unknown"])
