"""Threads and descriptors follow the work, however many processors the machine has."""

import os
import subprocess
import unittest

import harness
from harness import bulk, feed, operations, processors, rawclient
from harness.marks import needs_kazoo, only_aviary
from harness.private_network import ADDRESS, private_network

if harness.optional("kazoo"):
    from kazoo.client import KazooClient

MAXIMUM_THREADS = 32
DESCRIPTOR_LIMIT = 512


def thread_count(process):
    return len(os.listdir(f"/proc/{process.pid}/task"))


class MachineServer(harness.Server):
    chooses_own_loops = True


@only_aviary
class MachineCase(unittest.TestCase):
    def start(self, processor_count, template, *settings, port=None):
        server = MachineServer(settings, template, port=port)
        self.addCleanup(server.stop)
        server.environment = processors.seeing(processor_count)
        return server.start()


@needs_kazoo
class ServerThreads(MachineCase):
    def threads_after_serving(self, processor_count, limit=""):
        """Runs `aviary server` without a zoo.cfg, as the README does, with more clients than it has loops."""
        with private_network():
            command = f"prlimit --core=0 {limit} {harness.DEFAULT.removesuffix(' {cfg}')}"
            server = self.start(processor_count, command, port=2181)
            for number in range(6):
                client = KazooClient("127.0.0.1:2181", use_ssl=False)
                client.start()
                try:
                    self.assertEqual(b"value", client.get(client.create(f"/{number}", b"value"))[0])
                finally:
                    client.stop()
                    client.close()
            return thread_count(server.process)

    def test_a_server_has_few_threads_on_any_machine(self):
        threads = {}
        for count in (1, 16, 64, 384):
            threads[count] = self.threads_after_serving(count)
            self.assertLessEqual(threads[count], MAXIMUM_THREADS, f"with {count} processors")
        print(f"benchmark: a server's threads by processors: {threads}")
        self.assertLess(threads[1], threads[16])

    def test_a_server_on_64_processors_serves_within_a_data_limit_of_1_gib(self):
        self.assertLessEqual(self.threads_after_serving(64, f"--data={1 << 30}"), MAXIMUM_THREADS)


class TightLimits(MachineCase):
    def test_the_stacks_of_four_loops_fit_into_a_data_limit_of_128_mib(self):
        client = self.start(16, f"prlimit --core=0 --data={128 << 20} {harness.DEFAULT}").client()
        self.assertEqual(rawclient.OK, client.create("/node", bytes(1_000_000)).error)
        client.close_session()

    def test_too_few_descriptors_for_the_loops_are_a_configuration_error(self):
        with self.assertRaisesRegex(harness.StartRefused, "(?s)code 2.*lower clientEventLoops"):
            self.start(16, f"prlimit --core=0 --nofile=90 {harness.DEFAULT}", "clientEventLoops=64")


class Ports(MachineCase):
    def test_a_server_with_several_loops_listens_on_the_wildcard_address(self):
        self.enterContext(private_network())
        server = MachineServer()
        self.addCleanup(server.stop)
        server.configuration.write_text(f"dataDir={server.data}\nclientPort={server.port}\n")
        server.environment = processors.seeing(16)
        server.address = (ADDRESS, server.port)
        client = server.start().client()
        self.assertEqual(rawclient.OK, client.create("/node").error)
        client.close_session()


@only_aviary
class CommandThreads(harness.ServerCase):
    settings = (harness.SUPER_DIGEST,)
    # Swift starts the threads for its tasks on demand, so two runs can differ by a few.
    VARIATION = 6

    def threads_at_first_line(self, processor_count, *words):
        with subprocess.Popen([harness.BIN / "aviary", *words], env=os.environ | processors.seeing(processor_count),
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
            try:
                self.assertTrue(process.stdout.readline())
                self.assertIsNone(process.poll())
                return thread_count(process)
            finally:
                process.terminate()

    def assert_has_fixed_threads(self, *words):
        few, many = (self.threads_at_first_line(count, *words) for count in (16, 384))
        self.assertLessEqual(many, min(few + self.VARIATION, MAXIMUM_THREADS))

    def test_the_threads_of_a_feed_reader_do_not_grow_with_the_processors(self):
        self.assert_has_fixed_threads("changes", "/", "--server", self.server.hosts, *feed.SUPER)

    def test_the_threads_of_a_lock_holder_do_not_grow_with_the_processors(self):
        self.assert_has_fixed_threads("lock", "--server", self.server.hosts, self.path, "--", "sh", "-c", "echo; cat")


class LeakedConnections(MachineCase):
    def leak(self, server):
        """Opens sessions until the server takes no more."""
        for _ in range(DESCRIPTOR_LIMIT):
            try:
                self.addCleanup(server.client(timeout_milliseconds=40_000).abandon)
            except OSError:
                return
        self.fail("the server has more connections than descriptors")

    def assert_files_are_written(self, *settings):
        server = self.start(32, f"prlimit --nofile={DESCRIPTOR_LIMIT} {harness.DEFAULT}", "snapCount=100", *settings)
        writer = server.client(timeout_milliseconds=40_000)
        self.addCleanup(writer.abandon)
        self.leak(server)
        created = writer.create("/node")
        self.assertEqual(rawclient.OK, created.error)

        def has_new_files():
            bulk.complete(writer, [operations.set_data("/node", b"")] * 100)
            return all(any(int(file.suffix[1:], 16) > created.zxid for file in server.data.glob(f"version-2/{kind}.*"))
                       for kind in ("log", "snapshot"))

        harness.wait_until(has_new_files, what="that a new log and a new snapshot exist")
        self.assertNotIn("Too many open files", server.log_text())

    def test_they_leave_descriptors_for_logs_and_snapshots(self):
        self.assert_files_are_written()

    def test_they_leave_descriptors_with_32_client_loops(self):
        self.assert_files_are_written("clientEventLoops=32")
