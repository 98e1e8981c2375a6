"""`aviary-server`, which the README builds first, behaves as `aviary server` does."""

import os
import pathlib
import resource
import shlex
import signal
import subprocess
import tempfile
import unittest

import harness
from harness import admin
from harness.marks import needs_kazoo, only_aviary
from harness.tls import KEYS, SecureServer

PROGRAM = harness.BIN / "aviary-server"


def run(*words, cwd=None):
    return subprocess.run(words, cwd=cwd, capture_output=True, text=True, timeout=60, check=False)


@only_aviary
class Serving(unittest.TestCase):
    def setUp(self):
        self.http = admin.Admin(harness.free_port())
        self.server = SecureServer((*admin.ADMIN_SETTINGS, f"admin.serverPort={self.http.port}"),
                                   template=f"{shlex.quote(str(PROGRAM))} {{cfg}}")
        self.addCleanup(self.server.stop)
        self.server.start()

    def kazoo(self):
        from kazoo.client import KazooClient
        client = KazooClient(self.server.secure_hosts, use_ssl=True, ca=str(KEYS / "ca.pem"),
                             certfile=str(KEYS / "client.pem"), keyfile=str(KEYS / "client.pem"))
        client.start()
        self.addCleanup(client.stop)
        return client

    @needs_kazoo
    def test_it_serves_kazoo_with_tls_and_keeps_its_data_over_a_restart(self):
        client = self.kazoo()
        client.create("/greeting", b"hello")
        client.stop()

        self.assertEqual(0, self.server.terminate())
        self.server.start()
        self.assertEqual(b"hello", self.kazoo().get("/greeting")[0])

    def test_it_reloads_on_sighup(self):
        with self.server.configuration.open("a") as file:
            file.write("minimumLogLevel=debug\n")
        self.server.process.send_signal(signal.SIGHUP)
        harness.wait_until(lambda: "level=debug" in self.server.log_text(), what="that the server reloads")

    def test_it_shows_its_console(self):
        for path, kind in (("/", "text/html"), ("/console/app.js", "javascript")):
            status, headers, _ = self.http.ask(path)
            self.assertEqual(200, status, path)
            self.assertIn(kind, headers["Content-Type"])

    def test_it_reports_a_crash(self):
        resource.prlimit(self.server.process.pid, resource.RLIMIT_CORE, (0, 0))
        self.server.process.send_signal(signal.SIGSEGV)
        self.assertEqual(-signal.SIGSEGV, self.server.process.wait(60))
        self.assertRegex(self.server.log_text(), r"(?s)aviary crashed: SIGSEGV.*build id: .*#0 ")


@only_aviary
class Arguments(unittest.TestCase):
    def both(self, *words):
        return run(PROGRAM, *words), run(harness.BIN / "aviary", "server", *words)

    def test_the_statuses_and_messages_are_those_of_aviary_server(self):
        cases = {("--version",): 0, ("--keys",): 0, ("--prot", "1"): 2, ("--port", "x"): 2, ("/no/such/zoo.cfg",): 2}
        for words, status in cases.items():
            with self.subTest(words):
                own, other = self.both(*words)
                self.assertEqual((status, status), (own.returncode, other.returncode))
                self.assertEqual(other.stdout, own.stdout)
                self.assertEqual(other.stderr.splitlines()[:1], own.stderr.splitlines()[:1])

    @unittest.skipIf(os.geteuid(), "only root can hide /proc")
    def test_without_proc_no_program_seems_to_succeed(self):
        hidden = ("unshare", "--mount", "sh", "-c", 'mount -t tmpfs none /proc && exec "$@"', "sh")
        for command in ((harness.BIN / "aviary", "data", "verify", "nothing"), (PROGRAM, "--version")):
            with self.subTest(command), tempfile.TemporaryDirectory() as folder:
                done = run(*hidden, *command, cwd=folder)
                self.assertEqual((2, ""), (done.returncode, done.stdout))
                self.assertIn("/proc must be mounted", done.stderr)

    def test_aviary_without_arguments_prints_its_overview(self):
        done = run(harness.BIN / "aviary")
        self.assertEqual(0, done.returncode)
        self.assertIn("OVERVIEW", done.stdout)

    def test_the_help_lists_the_same_arguments(self):
        own, other = (done.stdout.partition("ARGUMENTS:")[2] for done in self.both("--help"))
        self.assertIn("--data-dir", own)
        self.assertEqual(other, own)

    def test_a_command_of_aviary_is_refused_with_the_way_to_get_it(self):
        for words in (("shell",), ("config", "check", "zoo.cfg")):
            done = run(PROGRAM, *words)
            self.assertEqual(2, done.returncode)
            self.assertIn("Scripts/build", done.stderr)

    def test_a_configuration_with_such_a_name_is_read(self):
        with tempfile.TemporaryDirectory() as folder:
            pathlib.Path(folder, "config").write_text("dataDir=data\nclientPort=none\n")
            done = run(PROGRAM, "config", cwd=folder)
        self.assertIn("clientPort", done.stderr)
        self.assertNotIn("Scripts/build", done.stderr)
