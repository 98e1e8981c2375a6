"""A server that crashes writes a report, which leads to the source line even if the program is stripped."""

import contextlib
import os
import pathlib
import platform
import re
import resource
import signal
import subprocess
import tempfile
import unittest

import harness
from harness import rawclient
from harness.marks import not_in_ci

PROGRAM = harness.BIN / "aviary"
# The instruction of a failed precondition and its signal, and code that pushes onto the stack forever.
TRAP, TRAP_SIGNAL, OVERFLOW = {
    "x86_64": ("0f0b", signal.SIGILL, "50ebfd"),
    "aarch64": ("200020d4", signal.SIGTRAP, "e00f1ff8ffffff17"),
}[platform.machine()]
# Faults are planted in the function that receives clients' bytes.
SOURCE = "ClientConnectionHandler.swift"
FUNCTION = r"\$s12AviaryServer23ClientConnectionHandlerC11channelRead7context4data\S*?tF(?:Tf\w+)?"


def output(*command):
    return subprocess.check_output(command, text=True, stderr=subprocess.DEVNULL)


def forbid_core_dumps():
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))


@unittest.skipIf(harness.is_apache(), "Apache has no crash reports")
class CrashCase(unittest.TestCase):
    def spawn(self, program=PROGRAM, stderr=None):
        server = harness.Server()
        self.addCleanup(server.stop)
        with open(server.log, "ab") as log:
            server.process = subprocess.Popen(
                [program, "server", server.configuration],
                stdout=log,
                stderr=stderr or log,
                # A debug build would also run Swift's own backtracer, which takes many seconds.
                env={**os.environ, "SWIFT_BACKTRACE": "enable=no"},
                preexec_fn=forbid_core_dumps,
            )
        return server


class Signals(CrashCase):
    def test_every_fatal_signal_is_reported_and_still_kills_the_server(self):
        version = re.escape(output(PROGRAM, "--version").split()[1])
        build = re.search(r"Build ID: (\w+)", output("readelf", "--notes", PROGRAM))[1]
        for name in ("SIGILL", "SIGTRAP", "SIGABRT", "SIGBUS", "SIGFPE", "SIGSEGV", "SIGSYS"):
            with self.subTest(name):
                server = self.spawn().wait_until_up()
                server.process.send_signal(signal.Signals[name])
                self.assertEqual(-signal.Signals[name], server.process.wait(30))
                self.assertRegex(
                    server.log.read_text(),
                    rf"(?s)aviary crashed: {name}, sent by process {os.getpid()}\n"
                    rf".*version: {version}.*build id: {build}\n.*#0 .*#1 .*docs/operate.md#crash-reports",
                )

    def test_a_full_log_pipe_does_not_keep_a_crashed_server_alive(self):
        reader, writer = os.pipe()
        self.addCleanup(os.close, reader)
        self.addCleanup(os.close, writer)
        server = self.spawn(stderr=writer).wait_until_up()
        os.set_blocking(writer, False)
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(writer, b".")
        os.set_blocking(writer, True)
        server.process.send_signal(signal.SIGILL)
        self.assertEqual(-signal.SIGILL, server.process.wait(30))


class Journal(CrashCase):
    def spawn_with_stream(self, setting, is_redirected=False):
        server = harness.Server([setting])
        self.addCleanup(server.stop)
        server.log.touch()
        stream = (server.configuration if is_redirected else server.log).stat()
        server.environment = {"JOURNAL_STREAM": f"{stream.st_dev}:{stream.st_ino}", "SWIFT_BACKTRACE": "enable=no"}
        server.spawn(preexec_fn=forbid_core_dumps)
        return server

    def log_of_a_crash(self, **options):
        server = self.spawn_with_stream("noSuchKey=1", **options).wait_until_up()
        server.process.send_signal(signal.SIGABRT)
        server.process.wait(30)
        return server.log_text()

    def test_warnings_and_crash_reports_have_their_priorities(self):
        log = self.log_of_a_crash()
        for line in (r"<4>\S+ warning +noSuchKey", "<2>aviary crashed", "<2>  build id", "<2>  #0 "):
            self.assertRegex(log, f"(?m)^{line}")

    def test_a_refused_start_is_an_error(self):
        server = self.spawn_with_stream("tickTime=never")
        self.assertEqual(2, server.process.wait(30))
        self.assertRegex(server.log_text(), "(?m)^<3>aviary: .*tickTime")

    def test_a_log_that_a_service_redirects_has_no_priorities(self):
        self.assertNotRegex(self.log_of_a_crash(is_redirected=True), "(?m)^<")


class PlantedFaults(CrashCase):
    @classmethod
    def setUpClass(cls):
        directory = tempfile.TemporaryDirectory()
        cls.addClassCleanup(directory.cleanup)
        cls.directory = pathlib.Path(directory.name)
        cls.stripped, cls.symbols = cls.package()
        addresses = re.findall(rf"(?m)^(\w+) [tT] {FUNCTION}$", output("nm", "--no-sort", PROGRAM))
        text = re.search(r" \.text +PROGBITS +(\w+) (\w+)", output("readelf", "--sections", "--wide", PROGRAM))
        cls.offsets = [int(address, 16) - int(text[1], 16) + int(text[2], 16) for address in addresses]

    @classmethod
    def package(cls):
        files = cls.directory / "stripped", cls.directory / "symbols"
        output(harness.ROOT / "Packaging/split-symbols", PROGRAM, *files)
        return files

    def crash(self, instructions, expected_signal):
        """Returns the log of a stripped server that runs these instructions when a client sends something."""
        self.assertTrue(self.offsets, "the function has been renamed")
        image, code = bytearray(self.stripped.read_bytes()), bytes.fromhex(instructions)
        for offset in self.offsets:
            image[offset : offset + len(code)] = code
        program = self.directory / "faulty"
        program.write_bytes(image)
        program.chmod(0o755)
        server = self.spawn(program)

        def has_crashed():
            rawclient.try_ask(server.address, "srvr")
            return server.process.poll() is not None

        harness.wait_until(has_crashed, what="the crash")
        self.assertEqual(-expected_signal, server.process.returncode)
        return server.log.read_text()

    def symbolize(self, log, symbols=None):
        command = [harness.ROOT / "Scripts/symbolize", symbols or self.symbols]
        return subprocess.run(command, input=log, capture_output=True, text=True, check=False)

    def test_a_trap_is_traced_to_its_source_line(self):
        source = next((harness.ROOT / "Sources").rglob(SOURCE)).read_text()
        line = source[: source.index("func channelRead(")].count("\n") + 1
        log = self.crash(TRAP, TRAP_SIGNAL)
        traced = self.symbolize(re.sub(r"(?m)^", "Dec 30 14:02:11 zk1 aviary[812]: ", log))
        self.assertEqual(0, traced.returncode, traced.stderr)
        self.assertRegex(traced.stdout, rf"#0 .*channelRead.*/{SOURCE}:{line}\b")
        self.assertIn("SelectableEventLoop.swift", traced.stdout)

    def test_a_stack_overflow_on_an_event_loop_is_reported(self):
        self.assertRegex(self.crash(OVERFLOW, signal.SIGSEGV), r"(?s)crashed: SIGSEGV, accessing 0x.*#0 aviary\+0x")

    def test_symbols_that_do_not_match_are_refused(self):
        log = self.crash(TRAP, TRAP_SIGNAL)
        for refused, reason in (
            (self.symbolize(log.replace("build id: ", "build id: 00")), "the report is from build 00"),
            (self.symbolize(log, self.stripped), "is stripped"),
            (self.symbolize("stopping\n"), "has no line with"),
        ):
            self.assertEqual((1, ""), (refused.returncode, refused.stdout))
            self.assertIn(reason, refused.stderr)


@not_in_ci
class Release(PlantedFaults):
    """The same, with the program from a release's archive and that release's symbols."""

    @classmethod
    def package(cls):
        dist = cls.directory / "dist"
        release = harness.ROOT / "Scripts/release"
        cls.final, _, candidate = output(PROGRAM, "--version").split()[1].partition("-")
        cls.candidate = candidate or "rc.1"
        output("env", "DPKG_DEB_COMPRESSOR_TYPE=none", release, "--program", PROGRAM, "--out", dist,
               f"v{cls.final}-{cls.candidate}")
        output("tar", "--extract", "--file", next(dist.glob("*.tar.gz")), "--directory", cls.directory)
        return next(cls.directory.glob("*/bin/aviary")), next(dist.glob("*.debug"))

    def test_the_package_of_a_candidate_precedes_that_of_its_release(self):
        version = output("dpkg-deb", "--field", next(self.directory.glob("dist/*.deb")), "Version").strip()
        self.assertEqual(f"{self.final}~{self.candidate}", version)
        output("dpkg", "--compare-versions", version, "lt", self.final)
        output("dpkg", "--compare-versions", version, "gt", "0.6.0")

    def test_the_chart_of_a_candidate_has_its_version(self):
        chart = output("tar", "-xOf", next(self.directory.glob("dist/*.tgz")), "aviary/Chart.yaml")
        self.assertIn(f"\nversion: {self.final}-{self.candidate}\n", chart)
