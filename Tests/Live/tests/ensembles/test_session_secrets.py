"""Session passwords from a secret: which ones each step accepts, and that stock clients survive every step.

If EARLIER_AVIARY names the `aviary` of an earlier release, the rolling restarts move to that program before Apache.
"""

import contextlib
import itertools
import os
import re
import shlex
import subprocess
import sys
import unittest

import harness
import peers
from harness import bulk, ensembles, isolated, operations, rawclient, session_secrets, tools, wait_until
from harness.deployment import WAIT_SECONDS, DeploymentCase
from harness.ensembles import APACHE_39, AVIARY
from harness.marks import needs_apache_39, needs_curator, needs_kazoo, not_in_ci, only_aviary, timed
from harness.session_secrets import NO_KEYS, SECRETS, Keys, derived_password
from harness.tools import ToolCase
from peers.recipes import PEER, Peer

if harness.optional("kazoo"):
    from harness import roundtrip

SUPER = ("--auth", f"digest:{harness.SUPER_USER}")
EARLIER = os.environ.get("EARLIER_AVIARY")


@only_aviary
class OneServerCase(ToolCase):
    def setUp(self):
        super().setUp()
        session_secrets.write_secrets(self.folder)
        self.server = harness.Server([harness.SUPER_DIGEST, "preAllocSize=64"])
        self.addCleanup(self.server.stop)

    def restart(self, keys):
        if self.server.process:
            self.server.terminate()
        session_secrets.configure(self.server, *keys.settings(self.folder))
        self.server.start()

    def connect(self, **options):
        client = self.server.client(timeout_milliseconds=isolated.SESSION_MILLISECONDS, **options)
        self.addCleanup(client.abandon)
        return client


class Ids(OneServerCase):
    def test_no_id_is_near_another_of_the_same_or_an_earlier_start(self):
        ids = []
        for keys, top in ((NO_KEYS, 0b10), (NO_KEYS, 0b10), (Keys("require"), 0b11)):
            self.restart(keys)
            for _ in range(10):
                client = self.connect()
                ids.append(client.session[0])
                client.close_session()
                self.assertEqual(top, ids[-1] >> 55)

        # Chance brings two of these ids that close in one of 40 million runs.
        self.assertGreater(min(later - earlier for earlier, later in itertools.pairwise(sorted(ids))), 2**21)


class Passwords(OneServerCase):
    def test_each_step_issues_one_password_and_accepts_those_of_its_neighbours(self):
        self.restart(NO_KEYS)
        session_id, derived = self.connect().session
        self.assertEqual(derived_password(session_id), derived)

        passwords = {"derived": derived, "zeros": bytes(16), "empty": b""}
        for keys, issued, accepted in (
            (Keys("issue"), "a", {"derived", "a"}),
            (Keys("accept"), "derived", {"derived", "a"}),
            (Keys("require", "a-wrapped"), "a", {"a"}),
            (Keys("require", "b", other="a"), "b", {"a", "b"}),
            (Keys("require", "a", other="b"), "a", {"a", "b"}),
            (Keys("issue", "b"), "b", {"derived", "b"}),
            (Keys("require", "b"), "b", {"b"}),
            (NO_KEYS, "derived", {"derived"}),
        ):
            self.restart(keys)
            # A session learns the current password when it resumes.
            known = next(passwords[name] for name in passwords if name in accepted)
            owner = self.connect(session=(session_id, known))
            self.assertEqual(passwords.setdefault(issued, owner.session[1]), owner.session[1], keys)

            for name in passwords.keys() - accepted:
                with self.assertRaises(rawclient.Refused, msg=(keys, name)):
                    self.connect(session=(session_id, passwords[name]))
            self.assertEqual(rawclient.OK, owner.call(*operations.sync()).error, keys)
            for name in accepted:
                self.assertTrue(session_secrets.resume(self.connect, (session_id, passwords[name])), (keys, name))


@not_in_ci
class Configuration(OneServerCase):
    def run_unprivileged(self, *words):
        return subprocess.run([*tools.UNPRIVILEGED, tools.binary(), *words, self.server.configuration], text=True,
                              capture_output=True, timeout=tools.LONGEST_RUN_SECONDS, cwd=self.folder, check=False)

    def assert_refused(self, named, *settings):
        """Both the check and the server must end with a message that has the text `named`."""
        session_secrets.configure(self.server, *settings)
        for command in (("config", "check", "--as-server-user"), ("server",)):
            run = self.run_unprivileged(*command)
            self.assertEqual(2, run.returncode, f"{command} {settings}\n{run.stdout}{run.stderr}")
            self.assertIn(named, run.stdout + run.stderr)
            self.assertNotIn(SECRETS["a"][:16], run.stdout + run.stderr)

    def test_secrets_of_32_characters_pass_the_check_at_every_step(self):
        for keys in (*session_secrets.ROUND_TRIP.values(), Keys("require", "a-wrapped")):
            session_secrets.configure(self.server, *keys.settings(self.folder), "acl.inherit=/app,/jobs")
            self.ends(0, "config", "check", self.server.configuration)

    def test_a_missing_unreadable_or_short_secret_stops_the_start(self):
        secret = SECRETS["a"].strip()
        contents = {"empty": "", "short": secret[:31], "padded": f" {secret[:31]} \n\n", "unreadable": secret}
        for name, content in contents.items():
            (self.folder / name).write_text(content)
        (self.folder / "unreadable").chmod(0)

        for name in ("missing", *contents):
            for keys in (Keys("accept", name), Keys("require", "a", other=name)):
                with self.subTest(keys=keys):
                    self.assert_refused(str(self.folder / name), *keys.settings(self.folder))

    def test_a_secret_needs_a_known_step(self):
        self.assert_refused("sessionSecret.step", f"sessionSecret.file={self.folder / 'a'}")
        self.assert_refused("sessionSecret.step", *Keys("always").settings(self.folder))

    def test_an_inheriting_path_must_be_absolute(self):
        self.assert_refused("acl.inherit", "acl.inherit=/app,jobs")

    def test_relative_files_are_found_beside_the_configuration(self):
        beside = self.server.directory
        (self.folder / "a").rename(beside / "a")
        (self.folder / "b").rename(beside / "b")
        session_secrets.configure(self.server, "sessionSecret.step=require", "sessionSecret.file=a",
                                  "sessionSecret.otherFile=b")
        self.ends(0, "config", "check", self.server.configuration)

        self.server.process = harness.launch(self.server.template, self.server.configuration, self.server.log,
                                             self.folder)
        self.server.wait_until_up()
        session_id, password = self.connect().session
        self.assertNotEqual(derived_password(session_id), password)

    def test_a_relative_file_that_differs_in_the_working_directory_is_refused(self):
        session_secrets.configure(self.server, "sessionSecret.step=require", "sessionSecret.file=a")
        (self.server.directory / "a").write_text(SECRETS["a"])
        self.ends(0, "config", "check", self.server.configuration)

        (self.server.directory / "a").write_text(SECRETS["b"])
        self.assertIn("absolute path", self.run_tool("config", "check", self.server.configuration).stderr)

    def test_a_reload_applies_inheritance_and_only_lists_the_keys_of_the_secret(self):
        self.restart(NO_KEYS)
        settings = Keys("require", "a", other="b").settings(self.folder)
        session_secrets.configure(self.server, *settings, "acl.inherit=/")
        printed = self.ends(0, "reload", self.server.hosts, *SUPER)
        for line in settings:
            self.assertIn(line.partition("=")[0], printed.partition("need a restart")[2])

        client = self.connect()
        self.assertEqual(derived_password(client.session[0]), client.session[1])
        client.create("/parent", acl=[(31, "ip", "127.0.0.1")])
        client.create("/parent/child")
        self.assertEqual([(31, "ip", "127.0.0.1")], isolated.acls(client, "/parent")["/parent/child"])


@timed
@not_in_ci
@only_aviary
@needs_kazoo
@needs_curator
class DifferingKeys(ToolCase):
    """A client knows two followers. While the one that gave it its password restarts, it tries the other."""

    def setUp(self):
        super().setUp()
        session_secrets.write_secrets(self.folder)
        self.ensemble = ensembles.Ensemble([AVIARY] * 3)
        self.addCleanup(self.ensemble.stop)
        self.ensemble.start()
        self.odd, self.issuer = self.ensemble[1], self.ensemble[2]

        self.reader = self.ensemble.leader().client(timeout_milliseconds=ensembles.KEPT_MILLISECONDS)
        self.addCleanup(self.reader.abandon)
        for path in ("/beacon", "/c", "/c/lock", "/c/log", "/curator", "/curator/lock", "/kazoo", "/kazoo/lock"):
            self.reader.create(path)

    @contextlib.contextmanager
    def client(self, language):
        """Yields the id of its session."""
        # The C client skips every other address of its list (ZOOKEEPER-2466), so the list has a third, unused one.
        hosts = f"{self.issuer.hosts},{self.odd.hosts},127.0.0.1:{self.ensemble.ports.next()}"
        path = f"/{language}/lock"
        with contextlib.ExitStack() as stack:
            if language == "c":
                command = [sys.executable, peers.FOLDER / "witness.py", "c", hosts, "/c", "30"]
                witness = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
                stack.callback(stack.enter_context(witness).kill)
            else:
                kind = "party" if language == "kazoo" else "id"
                stack.callback(Peer(language, hosts, "join", path, kind, language, "data").stop)

            (owner,) = wait_until(lambda: self.owners(path), 60, f"that {language} has its node")
            yield session_secrets.session_text(owner)

    def owners(self, path):
        return {node["ephemeralOwner"] for node in isolated.read_tree(self.reader, path).values()} - {0}

    def assert_sessions_survive(self, issuing, odd):
        session_secrets.configure(self.odd, *odd.settings(self.folder))
        session_secrets.configure(self.issuer, *issuing.settings(self.folder))
        self.ensemble.replace(self.issuer, AVIARY)

        # The log names only the first few refused sessions, so each client needs a start of its own.
        for language in ("curator", "kazoo", "c"):
            self.odd.terminate()
            with self.client(language) as session:
                self.odd.spawn()
                self.ensemble.wait_until_in_step(quiet=False)
                self.restart_issuer(session, language)

    def restart_issuer(self, session, language):
        self.issuer.terminate()
        wait_until(lambda: f"Incorrect password for session {session}" in self.odd.log_text(), 60,
                   f"that {language} has tried the member with other keys")
        self.issuer.spawn()
        wait_until(lambda: session in self.issuer.try_words("cons"), 60, f"that {language} has resumed its session")

    def test_a_member_without_keys_expires_no_session(self):
        self.assert_sessions_survive(Keys("require"), odd=NO_KEYS)

    def test_a_member_with_another_secret_expires_no_session(self):
        self.assert_sessions_survive(Keys("require"), odd=Keys("require", "b"))

    def test_a_member_two_steps_ahead_expires_no_session(self):
        self.assert_sessions_survive(Keys("accept"), odd=Keys("require"))


@timed
@not_in_ci
class Newcomers(DeploymentCase):
    """Two members with a secret and `acl.inherit`, which give `conf` only to an administrator."""

    COMMON = ("reconfigEnabled=true", "4lw.commands.whitelist=srvr", "enforceQuota=true")
    INHERIT = "acl.inherit=/"

    def setUp(self):
        super().setUp()
        session_secrets.write_secrets(self.folder)
        *self.members, self.newcomer = self.hosts
        for host in self.members:
            host.configure(self.members, *self.COMMON, *self.settings(Keys("require"), self.INHERIT))
        self.start(*self.members)

    def settings(self, keys, *more):
        return [harness.SUPER_DIGEST, *keys.settings(self.folder), *more]

    def restart_newcomer(self, settings):
        if self.newcomer.process:
            self.newcomer.kill()
        self.newcomer.configure(self.hosts, *self.COMMON, *settings)
        self.newcomer.spawn()

    def change(self, status, *words):
        line = self.newcomer.line.removeprefix("server.")
        run = subprocess.run([tools.binary(), "ensemble", *words, line, "--server", self.members[0].hosts, *SUPER],
                             capture_output=True, text=True, timeout=WAIT_SECONDS, check=False)
        self.assertEqual(status, run.returncode, run.stdout + run.stderr)
        return run.stdout + run.stderr

    def test_a_newcomer_with_other_keys_is_refused(self):
        for settings, named in ((self.settings(NO_KEYS, self.INHERIT), "sessionSecret"),
                                (self.settings(Keys("require", "b"), self.INHERIT), "sessionSecret"),
                                (self.settings(Keys("require")), "acl.inherit"),
                                (self.settings(Keys("require"), self.INHERIT, "enforceQuota=false"), "hard quotas")):
            self.restart_newcomer(settings)
            self.assertIn(named, self.change(1, "add"))
            self.assertIn(named, self.change(1, "replace", "2"))

    def test_a_newcomer_one_step_apart_is_admitted(self):
        self.restart_newcomer(self.settings(Keys("issue"), self.INHERIT))
        self.assertNotIn("sessionSecret", self.change(0, "add"))

    def test_a_newcomer_that_does_not_show_its_keys_is_admitted_with_a_note(self):
        self.restart_newcomer([])
        self.assertIn("assumed to have the members' sessionSecret", self.change(0, "add", "--dry-run"))


@timed
@not_in_ci
@only_aviary
@needs_kazoo
@needs_curator
@needs_apache_39
@unittest.skipUnless(PEER.exists(), "not built: Scripts/build --product RecipePeer")
class RollingRestarts(ToolCase):
    """Three voters and an observer, with a client in Java, Python, C and Swift that each hold an ephemeral node."""

    INHERIT = "acl.inherit=/private"
    OWNER = [(31, "digest", operations.digest_id("owner", "pw"))]

    def setUp(self):
        super().setUp()
        session_secrets.write_secrets(self.folder)
        self.ensemble = ensembles.Ensemble([AVIARY] * 4, observers=(4,), settings=[self.INHERIT])
        self.addCleanup(self.ensemble.stop)
        self.ensemble.start()
        self.write(*map(operations.create, ("/beacon", "/held", "/c", "/c/lock", "/c/log", "/private")),
                   isolated.set_acl("/private", self.OWNER))

        hosts = self.ensemble.hosts
        for language in ("curator", "kazoo", "swift"):
            kind = "party" if language == "kazoo" else "id"
            peer = Peer(language, hosts, "join", f"/held/{language}", kind, language, "data")
            self.addCleanup(peer.stop)
            peer.wait_for("in")
        witness = subprocess.Popen([sys.executable, peers.FOLDER / "witness.py", "c", hosts, "/c", "30"],
                                   stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(witness.wait)
        self.addCleanup(witness.kill)
        wait_until(lambda: len(self.ephemerals()) == 4, 60, "that each client has its node")
        self.held = self.ephemerals()

    def write(self, *requests):
        client = roundtrip.super_client(self.ensemble.wait_for_leader())
        bulk.complete(client, requests)
        client.close_session()

    def read(self, top):
        client = roundtrip.super_client(self.ensemble.wait_for_leader())
        tree = isolated.read_tree(client, top)
        client.close_session()
        return tree

    def ephemerals(self):
        """Each node's session, and the zxid that created it."""
        return {path: (node["ephemeralOwner"], node["czxid"])
                for path, node in (self.read("/held") | self.read("/c/lock")).items() if node["ephemeralOwner"]}

    def replace(self, member, kind):
        """Restarts a member, and waits until every client has resumed its session."""
        self.ensemble.replace(member, kind)

        def absent():
            listed = "".join(each.try_words("cons") for each in self.ensemble.members)
            connected = set(re.findall(r"sid=(0x\w+)", listed))
            return [path for path, (owner, _) in self.held.items()
                    if session_secrets.session_text(owner) not in connected]

        try:
            wait_until(lambda: not absent(), 60)
        except harness.TooLong:
            self.fail(f"the owners of {absent()} did not reconnect")
        self.assertEqual(self.held, self.ephemerals())

    def test_clients_keep_their_sessions_through_every_step_and_a_move_to_apache_and_back(self):
        for number, (step, keys) in enumerate(session_secrets.ROUND_TRIP.items()):
            # An operator waits for maxSessionTimeout between two steps, by when every client has reconnected.
            for member in self.ensemble.members:
                print(f"{step}: member {member.identity}")
                session_secrets.configure(member, self.INHERIT, *keys.settings(self.folder))
                self.replace(member, AVIARY)
                self.ends(0, "doctor", self.ensemble.hosts, "--seconds", "0", *SUPER,
                          "--only", "session-secrets,acl-inheritance")
            self.write(operations.create(f"/private/{number}", step.encode()))

        private = self.read("/private")
        self.assertEqual([self.OWNER] * (len(session_secrets.ROUND_TRIP) + 1),
                         [node["acl"] for node in private.values()])

        if EARLIER:
            ensembles.COMMANDS["earlier"] = f"{shlex.quote(os.path.abspath(EARLIER))} server {{cfg}}"
        for kind in ("earlier", APACHE_39, AVIARY) if EARLIER else (APACHE_39, AVIARY):
            for member in self.ensemble.members:
                print(f"{kind}: member {member.identity}")
                session_secrets.configure(member)
                self.replace(member, kind)
            self.assertEqual(private, self.read("/private"))
