"""`config check` approves exactly what a server starts with."""

import itertools
import os
import re
import shutil
import subprocess
import unittest

import harness
from harness.marks import only_aviary
from harness.tools import UNPRIVILEGED, ToolCase, binary

SIDES = ("ssl", "ssl.quorum", "metricsProvider.ssl")
STORES = {"keyStore.location": "store.p12", "keyStore.passwordPath": "password", "keyStore.keyLocation": "server.pem",
          "trustStore.location": "clients-ca.pem", "trustStore.passwordPath": "password", "crlFile": "clients-crl.pem"}
FILES = {"java.security.auth.login.config": "jaas", "java.security.krb5.conf": "krb5.conf", "sasl.usersFile": "users",
         "dynamicConfigFile": "members", "audit.file": "audit.log", "sessionSecret.file": "secret",
         "sessionSecret.otherFile": "secret",
         **{f"{side}.{key}": file for side in SIDES for key, file in STORES.items()}}
# These take the place of the stores above, so only their own cases set them.
ROLE_FILES = {f"{side}.{role}.{key}": STORES[key] for side in SIDES[:2]
              for role, store in (("client", "keyStore"), ("server", "trustStore"))
              for key in (f"{store}.location", f"{store}.passwordPath")}
FAULTS = {"missing/file": None, "empty": b"", "corrupt": bytes(range(256)), "wrong-password": b"figs"}


@only_aviary
class Files(ToolCase):
    def setUp(self):
        super().setUp()
        self.ends(0, "init", "site", "--servers", "127.0.0.1")
        self.folder = next(self.folder.glob("site/**/zoo.cfg")).parent
        port = harness.free_port
        texts = {"password": "walnuts", "users": "app:apples", "krb5.conf": "[libdefaults]", "data/myid": "1",
                 "secret": "hazelnuts" * 4,
                 "members": f"server.1=127.0.0.1:{port()}:{port()};127.0.0.1:{port()}",
                 "jaas": 'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_a="b"; };'}
        (self.folder / "data").mkdir(exist_ok=True)
        for name, text in texts.items():
            (self.folder / name).write_text(text)
        subprocess.run(["openssl", "pkcs12", "-export", "-in", "server.pem", "-passout", "file:password",
                        "-out", "store.p12"], cwd=self.folder, check=True)
        self.settings = {
            "dataDir": "data", "initLimit": 10, "syncLimit": 5, "standaloneEnabled": "false", "sslQuorum": "true",
            "secureClientPort": port(), "secureClientPortAddress": "127.0.0.1", "admin.enableServer": "false",
            "audit.enable": "true", "metricsProvider.httpHost": "127.0.0.1", "metricsProvider.httpPort": port(),
            "metricsProvider.className": "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
            "metricsProvider.httpsPort": port(), "sessionSecret.step": "require",
            **{key: file for key, file in FILES.items() if not key.endswith("keyLocation")}}

    def configure(self, changes):
        lines = (f"{key}={value}\n" for key, value in (self.settings | changes).items())
        (self.folder / "zoo.cfg").write_text("".join(lines))

    def starts(self):
        with subprocess.Popen([*UNPRIVILEGED, binary(), "server", "zoo.cfg"], cwd=self.folder, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as server:
            has_started = any("listens on" in line for line in server.stdout)
            server.kill()
        shutil.rmtree(self.folder / "data/version-2", ignore_errors=True)
        return has_started

    def listing(self):
        return {path: path.stat().st_mtime_ns for path in self.folder.rglob("*")}

    def test_the_check_and_the_server_agree_on_every_broken_file(self):
        keys = re.findall(r"(?m)^\| `(\S+(?:[lL]ocation|dPath|[fF]ile|\.conf|\.config))`",
                          self.ends(0, "config", "--keys"))
        self.assertEqual({*FILES, *ROLE_FILES}, set(keys))
        self.configure({})
        self.assertTrue(self.starts(), self.run_tool("config", "check", "zoo.cfg"))
        for key, (name, content) in itertools.product(keys, FAULTS.items()):
            with self.subTest(key=key, fault=name):
                if content is not None:
                    (self.folder / name).write_bytes(content)
                store = {each: file for each, file in ROLE_FILES.items() if each.startswith(key.rpartition(".")[0])}
                self.configure({**(store if key in store else {}), key.replace("keyLocation", "location"): "server.pem",
                                key: name})
                before = self.listing()
                check = self.run_tool("config", "check", "zoo.cfg")
                self.assertEqual(before, self.listing())
                self.assertEqual(self.starts(), check.returncode != 2, check.stderr)

    def check_as_user(self, *options):
        return subprocess.run([*UNPRIVILEGED, binary(), "config", "check", *options, "zoo.cfg"], cwd=self.folder,
                              text=True, capture_output=True, check=False)

    def test_an_unreadable_file_of_another_users_server_is_named_and_hides_no_other_fault(self):
        if os.geteuid():
            self.skipTest("only root can give a directory away")
        (self.folder / "store.p12").chmod(0)
        os.chown(self.folder / "data", 2181, 2181)
        for changes, code, pattern in (({}, 0, "NOT CHECKED: .*store.p12"), ({"audit.file": "no/file"}, 2, "audit")):
            self.configure(changes)
            check = self.check_as_user()
            self.assertEqual(code, check.returncode, check)
            self.assertRegex(check.stdout + check.stderr, pattern)

    def test_the_check_and_the_server_agree_on_every_closed_file_and_directory(self):
        (self.folder / "log").mkdir()
        (self.folder / "audit.log").touch()
        self.configure({"dataLogDir": "log"})
        for name in sorted({*FILES.values(), "data", "log"}):
            with self.subTest(name):
                path = self.folder / name
                path.chmod(0o500 if path.is_dir() else 0)
                check, starts = self.check_as_user("--as-server-user"), self.starts()
                path.chmod(0o700)
                shutil.rmtree(self.folder / "log/version-2", ignore_errors=True)
                self.assertEqual(0 if starts else 2, check.returncode, check)
                self.assertTrue(starts or name in check.stderr, check)

    def test_ports_give_status_2_only_if_they_stop_the_server(self):
        taken = self.settings["secureClientPort"]
        admin = {"admin.enableServer": "true", "admin.serverPort": taken}
        for changes, starts in ((admin, False), (admin | {"admin.serverAddress": "127.0.0.2"}, True),
                                ({"metricsProvider.httpPort": taken}, False), ({"observerMasterPort": taken}, True),
                                ({"listenOnIPv4Only": "true", "secureClientPortAddress": "::1"}, False)):
            with self.subTest(changes):
                self.configure(changes)
                self.assertEqual((starts, starts), (self.check_as_user().returncode == 0, self.starts()))

    def test_what_another_machine_may_have_is_only_advice(self):
        (self.folder / "closed").mkdir(0o500)
        self.configure({"secureClientPortAddress": "192.0.2.7", "dataLogDir": "closed/log", "clientSocket": "no/s"})
        check = self.check_as_user()
        self.assertEqual(0, check.returncode, check)
        self.assertRegex(check.stdout, "(?s)closed/log does not exist.*clientSocket.*192.0.2.7.* is not an address")

    def test_logs_that_were_not_moved_to_a_new_log_directory_are_found(self):
        (self.folder / "data/version-2").mkdir()
        (self.folder / "data/version-2/log.1").touch()
        self.configure({"dataLogDir": "log"})
        self.assertIn("is a log in the snapshot directory", self.check_as_user().stderr)
        self.assertFalse(self.starts())

    def test_an_empty_jaas_file_stops_only_a_server_that_requires_sasl(self):
        (self.folder / "jaas").write_text("")
        del self.settings["sasl.usersFile"]
        self.settings["authProvider.1"] = "org.apache.zookeeper.server.auth.SASLAuthenticationProvider"
        for changes in ({}, {"sessionRequireClientSASLAuth": "true"},
                        {"enforce.auth.enabled": "true", "enforce.auth.schemes": "sasl"}):
            self.configure(changes)
            self.assertEqual(not changes, self.starts(), changes)

    def test_a_member_that_only_loopback_reaches_is_advised(self):
        (self.folder / "zoo.cfg").write_text(
            "dataDir=data\nclientPort=2181\ninitLimit=10\nsyncLimit=5\nserver.1=localhost:2888:3888\n"
            "server.2=192.0.2.2:2888:3888\nserver.3=192.0.2.3:2888:3888\n")
        self.assertIn("is a loopback address", self.ends(0, "config", "check", "zoo.cfg"))


@only_aviary
@unittest.skipIf(os.geteuid(), "only root can act as other users")
class Permissions(ToolCase):
    """Whose permissions count. Every site here has a server that starts, as root."""

    CALLER = ("setpriv", "--reuid=1000", "--regid=1000", "--clear-groups")

    def setUp(self):
        super().setUp()
        self.folder.chmod(0o755)
        self.data = self.folder / "data"
        self.data.mkdir()
        self.data.chmod(0o755)
        self.configure()

    def configure(self, *lines):
        file = self.folder / "zoo.cfg"
        file.write_text("\n".join(("dataDir=data", "clientPort=2181", *lines, "")))
        file.chmod(0o644)

    def check(self, caller, *options):
        # Another user may be unable to reach the build directory, but can run a file that is already open.
        with open(binary(), "rb") as program:
            command = [*caller, f"/proc/self/fd/{program.fileno()}", "config", "check", *options, "zoo.cfg"]
            return subprocess.run(command, cwd=self.folder, text=True, capture_output=True, check=False,
                                  pass_fds=[program.fileno()])

    def assert_refused_only_with_the_option(self, subject, caller=CALLER):
        check = self.check(caller)
        self.assertEqual(0, check.returncode, check)
        self.assertRegex(check.stdout, f"NOT CHECKED: .*{subject}.*--as-server-user")
        check = self.check(caller, "--as-server-user")
        self.assertEqual(2, check.returncode, check)
        self.assertRegex(check.stderr, subject)

    def close_users_file(self):
        (self.folder / "users").write_text("app:apples")
        (self.folder / "users").chmod(0o600)
        self.configure("sasl.usersFile=users")

    def test_a_directory_of_root_or_another_user_says_nothing_about_the_caller(self):
        for owner, group, mode in ((0, 0, 0o755), (0, 2181, 0o775), (0, 0, 0o700), (2181, 2181, 0o750)):
            with self.subTest(owner=owner, group=group, mode=mode):
                os.chown(self.data, owner, group)
                self.data.chmod(mode)
                self.assert_refused_only_with_the_option("directory data")

    def test_a_missing_directory_says_nothing_about_the_caller(self):
        self.data.rmdir()
        self.close_users_file()
        self.assert_refused_only_with_the_option("users")

    def test_a_read_only_mount_says_nothing_about_the_server(self):
        mounted = ("unshare", "--mount", "sh", "-c", 'mount --bind -o ro data data && exec "$@"', "-")
        if subprocess.run([*mounted, "true"], cwd=self.folder, capture_output=True, check=False).returncode:
            self.skipTest("needs mount namespaces")
        self.assert_refused_only_with_the_option("Read-only", mounted)
        os.chown(self.data, 1000, 1000)
        self.assert_refused_only_with_the_option("Read-only", (*mounted, *self.CALLER))

    def test_a_closed_log_directory_is_not_taken_for_a_lost_one(self):
        logs = self.folder / "log/version-2"
        logs.mkdir(parents=True)
        (logs / "log.1").touch()
        logs.parent.chmod(0o700)
        (self.data / "version-2").mkdir()
        (self.data / "version-2/separate-log").write_text(str(logs))
        self.configure(f"dataLogDir={logs.parent}")
        self.assert_refused_only_with_the_option("log/version-2")

    def test_the_owner_of_the_data_needs_no_option(self):
        os.chown(self.data, 1000, 1000)
        check = self.check(self.CALLER)
        self.assertEqual((0, False), (check.returncode, "NOT CHECKED" in check.stdout), check)
        self.close_users_file()
        self.assertEqual(2, self.check(self.CALLER).returncode)

    def test_a_closed_snapshot_is_refused_only_if_no_other_can_take_its_place(self):
        files = self.data / "version-2"
        files.mkdir()
        for name in ("snapshot.0", "snapshot.10"):
            (files / name).touch(0o600)
        for path in (self.data, files):
            os.chown(path, 1000, 1000)
        self.assertEqual(2, self.check(self.CALLER).returncode)
        os.chown(files / "snapshot.0", 1000, 1000)
        check = self.check(self.CALLER)
        self.assertEqual(0, check.returncode, check)
        self.assertIn("cannot read data/version-2/snapshot.10", check.stdout)


@only_aviary
class UnresolvedFlags(ToolCase):
    def test_only_data_that_aviary_has_served_starts_with_them(self):
        server = harness.Server()
        self.addCleanup(server.stop)
        server.start().client().abandon()
        server.kill()
        (server.directory / "java.env").write_text('SERVER_JVMFLAGS="-Xmx2g $JMX_OPTS"')
        served = server.data / "version-2/served"
        for text in ("confirmed", "guessed"):
            served.write_text(text)
            server.log.unlink()
            self.assertIn("SECURITY SETTINGS MAY BE MISSING", server.start().log_text())
            server.kill()

        # Now the files look like a copy of Apache's, whose log is not sparse.
        served.unlink()
        with self.assertRaisesRegex(harness.StartRefused, "set acceptUnresolvedFlags=true"):
            server.start()
        self.assertIn("acceptUnresolvedFlags", self.run_tool("config", "check", server.configuration).stderr)
        with server.configuration.open("a") as file:
            file.write("\nacceptUnresolvedFlags=true\n")
        server.start()
