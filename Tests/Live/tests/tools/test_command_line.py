"""The conventions that all commands share: connection options, durations, suggestions and ACLs."""

import contextlib
import json
import os
import shutil
from unittest import mock

import harness
from harness import tls
from harness.initialized import InitCase
from harness.private_network import private_network
from harness.tools import ToolCase

ADMIN, APP = "CN=admin,O=orders", "CN=app,O=orders"


class Connecting(InitCase):
    """The unedited output of `init`, on the default ports of a private network."""

    def setUp(self):
        super().setUp()
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        stack.enter_context(private_network())
        self.ends(0, "init", "orders", "--clients", "app")
        self.admin, self.app = (self.folder / "orders/clients" / name for name in ("admin", "app"))
        self.serve(self.folder / "orders/localhost/zoo.cfg")
        harness.wait_until(lambda: self.run_tool("status").returncode == 0, 60, "the server")

    def whoami(self, *words, **variables):
        with mock.patch.dict(os.environ, {name: str(value) for name, value in variables.items()}):
            return self.ends(0, "shell", "-q", *words, "whoami")

    def shell(self, code, *words):
        return self.ends(code, "shell", "-q", "--client-dir", self.admin, *words)

    def acl(self, path):
        return json.loads(self.shell(0, "export", path).splitlines()[0])["acl"]

    def test_commands_connect_with_options_variables_or_a_client_directory(self):
        ca, pem = self.admin / "ca.pem", self.admin / "admin.pem"
        copy = shutil.copytree(self.app, self.folder / "copy")
        self.assertIn(APP, self.whoami("--client-dir", copy))
        self.assertIn(APP, self.whoami(AVIARY_CLIENT_DIR=self.app))
        self.assertIn(ADMIN, self.whoami(AVIARY_SERVER="localhost:2281", AVIARY_CA=ca, AVIARY_CERT=pem))
        self.assertIn(ADMIN, self.whoami("--cert", pem, AVIARY_CLIENT_DIR=self.app))
        self.assertIn(APP, self.whoami("--client-dir", self.app, AVIARY_SERVER="localhost:1", AVIARY_CERT=pem))
        self.assertIn(APP, self.whoami("-server", "localhost:2281", "-client-configuration",
                                       self.app / "client.properties"))
        self.assertIn(ADMIN, self.ends(0, "shell", "-q", "-server", "localhost:2281", "whoami", "--ca", ca,
                                       f"--cert={pem}"))
        self.assertIn("digest: bob", self.whoami("--client-dir", self.app, "--auth", "digest:bob:secret"))
        self.ends(2, "shell", "--client-dir", self.folder, "ls", "/")

        self.openssl("pkey", "-in", pem, "-aes256", "-passout", "pass:secret", "-out", self.folder / "locked.key")
        self.openssl("x509", "-in", pem, "-out", self.folder / "only.pem")
        (self.folder / "password").write_text("secret\n")
        files = ("-server", "localhost:2281", "--ca", ca, "--cert", "only.pem", "--key", "locked.key")
        self.assertIn(ADMIN, self.whoami(*files, "--key-password-file", "password"))
        self.assertIn(ADMIN, self.whoami(*files, AVIARY_KEY_PASSWORD="secret"))

        with mock.patch.dict(os.environ, AVIARY_CLIENT_DIR=str(self.admin)):
            self.ends(0, "lock", "--timeout", "1m", "--session-timeout", "8000ms", "/lock", "--", "true")
            self.ends(0, "elect", "/leader", "--", "true")
            self.ends(1, "members", "/lock")
            self.ends(0, "tree", "/")
            self.ends(0, "shell", "-timeout", "8s", "ls", "/")
            self.ends(0, "bench", "--seconds", "100ms", "--warm-up", "0", "-c", "1", "-n", "1")

    def test_acls_with_commas_are_applied_whole_or_not_at_all(self):
        self.shell(0, "create", "/a", "", f"x509:{APP}:cdrwa")
        self.assertEqual([["cdrwa", "x509", APP]], self.acl("/a"))
        self.shell(0, "setAcl", "/a", rf"x509:{ADMIN}:cdrwa,world:anyone:r,x509:CN=b,O=B\, Inc:w")
        whole = [["cdrwa", "x509", ADMIN], ["r", "world", "anyone"], ["w", "x509", r"CN=b,O=B\, Inc"]]
        self.assertEqual(whole, self.acl("/a"))
        for acl in ("nonsense,world:anyone:r", "world:anyone:r,nonsense", "world:anyone:rx",
                    f"x509:{APP},world:anyone:r", "sasl:bob,world:anyone:r", f"world:anyone:r,{APP}:r"):
            self.shell(1, "setAcl", "/a", acl)
            self.shell(1, "create", "/b", "", acl)
        self.assertEqual(whole, self.acl("/a"))
        self.shell(1, "stat", "/b")


class Mistakes(ToolCase):
    def test_the_shell_reports_errors_in_json(self):
        server = harness.Server().start()
        self.addCleanup(server.stop)
        run = self.run_tool("shell", "--server", server.hosts, "--json", "get", "/absent")
        self.assertEqual((1, ""), (run.returncode, run.stdout))
        self.assertEqual({"message": "Node does not exist: /absent", "exitStatus": 1, "error": "noNode", "code": -101,
                          "path": "/absent"}, json.loads(run.stderr))
        run = self.run_tool("shell", "--server", server.hosts, "--json", "gte", "/")
        self.assertEqual(127, json.loads(run.stderr)["exitStatus"])

    def test_import_refuses_fields_that_it_would_lose(self):
        server = harness.Server().start()
        self.addCleanup(server.stop)
        for field in ({"ACL": [["r", "ip", "10.0.0.1"]]}, {"base64": 1234}, {"createdChildren": "3"}):
            (self.folder / "nodes").write_text(json.dumps({"path": "/", **field}))
            run = self.run_tool("shell", "--server", server.hosts, "import", "/new", "nodes")
            self.assertEqual(1, run.returncode, field)
            self.assertIn(f'line 1: "{next(iter(field))}"', run.stderr)

    def test_the_doctor_suggests_tls_only_where_something_listens(self):
        server = tls.SecureServer().start()
        self.addCleanup(server.stop)
        self.assertIn("--ca", self.run_tool("doctor", server.secure_hosts, "--seconds", 0).stderr)
        self.assertNotIn("--ca", self.run_tool("doctor", f"127.0.0.1:{harness.free_port()}", "--seconds", 0).stderr)

    def test_a_mistyped_command_gets_a_suggestion(self):
        for words, code, meant in (
                ("doctr", 2, "aviary doctor"), ("data verfy x", 2, "aviary data verify"),
                ("version", 2, "aviary --version"), ("get /x", 2, "aviary shell get"),
                ("set-aside x", 2, "aviary data set-aside"), ("shell getacl /", 127, "getAcl")):
            run = self.run_tool(*words.split())
            self.assertEqual(code, run.returncode, words)
            self.assertIn(f"Did you mean '{meant}'?", run.stderr)
        self.assertNotIn("Did you mean", self.run_tool("frobnicate").stderr)

    def test_a_time_before_1970_is_refused(self):
        for time in (-2**63, "1969-12-31", "1970-01-01T00:30:00+01:00"):
            run = self.run_tool("restore", "backup", "data", f"--to-time={time}")
            self.assertEqual(2, run.returncode)
            self.assertIn("is invalid for '--to-time", run.stderr)

    def test_a_mistyped_time_is_refused_and_repeated(self):
        for time in ("2027-02-30T00:00:00Z", "11:54:18", "2027-01-01T00:00+25:00", "2027-01-01T00:00+01:60"):
            run = self.run_tool("restore", "backup", "data", f"--to-time={time}")
            self.assertEqual(2, run.returncode)
            self.assertIn(f"'{time}' is invalid for '--to-time", run.stderr)

    def test_the_earliest_time_and_the_largest_offset_are_accepted(self):
        for time in ("1970-01-01T01:00:00+01:00", "2027-01-01T00:00-23:59"):
            self.assertNotIn("is invalid", self.run_tool("restore", "backup", "data", f"--to-time={time}").stderr)

    def test_an_invalid_duration_is_refused(self):
        for duration in ("5x", "ms", "-1s", "nan", "infs", "99999d"):
            self.ends(2, "lock", f"--timeout={duration}", "/lock", "--", "true")
        for duration in ("0", "1.5"):
            self.ends(2, "shell", "-timeout", duration, "help")
