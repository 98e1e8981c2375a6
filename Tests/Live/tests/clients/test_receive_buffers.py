"""The limits on receive buffers cost ordinary clients nothing. The tests count packets and windows, and not time."""

import pathlib
import time
import unittest

import harness
from harness import bulk, ensembles, options, preloads
from harness.delay_line import Mirror
from harness.marks import only_aviary
from harness.operations import set_data
from harness.private_network import private_network
from harness.rawclient import RawClient
from harness.tcp import window

# Longer than the server waits before it calls a socket idle.
IDLE_SECONDS = 4.5


def dropped_packets():
    names, values = (line.split() for line in pathlib.Path("/proc/net/netstat").read_text().splitlines()[:2])
    return int(values[names.index("TCPRcvQDrop")])


def write(clients, byte_count, times=1):
    for client in clients:
        bulk.complete(client, [set_data("/", bytes(byte_count))] * times, window=times)


@only_aviary
class Site(unittest.TestCase):
    def setUp(self):
        self.enterContext(private_network())
        # The default of recent kernels.
        pathlib.Path("/proc/sys/net/ipv4/tcp_rmem").write_text(f"4096 131072 {32 << 20}")

    def serve(self, limit_mib, *more, **environment):
        settings = [*more, f"memoryLimit={limit_mib << 20}", f"maxSessionTimeout={ensembles.KEPT_MILLISECONDS}"]
        self.server = harness.Server([*settings, "clientPortAddress=0.0.0.0"])
        self.addCleanup(self.server.stop)
        self.server.environment = environment
        self.server.start()

    def clients(self, count, host="127.0.0.1"):
        clients = [RawClient((host, self.server.port), ensembles.KEPT_MILLISECONDS, limit=60) for _ in range(count)]
        for client in clients:
            self.addCleanup(client.abandon)
        return clients

    def limited_sockets(self):
        return bulk.monitored(self.server, "memory_limited_sockets_total")


class OrdinaryClients(Site):
    def test_writers_that_pause_lose_no_packet_and_keep_their_windows(self):
        self.serve(256)
        near = self.enterContext(Mirror(0.002))
        writers = self.clients(10) + self.clients(10, near.address)
        write(writers, 100_000)
        windows = list(map(window, writers))

        # Others are busy meanwhile.
        others, end = self.clients(120), time.monotonic() + IDLE_SECONDS
        while time.monotonic() < end:
            write(others, 4000)
            time.sleep(0.5)
        write(writers, 100_000)
        write(writers[:1], 500, times=2000)

        self.assertEqual(0, dropped_packets())
        for before, writer in zip(windows, writers, strict=True):
            self.assertGreater(window(writer), before // 2)
        self.assertEqual(0, self.limited_sockets())

    def test_a_distant_client_gets_a_large_window_behind_many_writers(self):
        self.serve(256)
        far = self.enterContext(Mirror(0.025))
        write(self.clients(300), 3000)
        write(self.clients(10), 40_000)
        (distant,) = self.clients(1, far.address)
        write([distant], 1_000_000, times=3)
        # That is more than the usual `rmem_max` allows.
        self.assertGreater(window(distant), 500_000)

    def test_a_window_opens_while_the_first_tls_record_arrives(self):
        port, context = harness.free_port(), options.tls_context()
        self.serve(256, *(line for line in options.tls_settings(port) if "Address" not in line))
        far = self.enterContext(Mirror(0.025))
        context.check_hostname = False
        client = RawClient((far.address, port), tls=context)
        self.addCleanup(client.abandon)

        write([client], 16_000)
        self.assertGreater(window(client), 16_100)


class Budget(Site):
    def test_idle_distant_clients_make_way_for_a_newcomer(self):
        self.serve(64)
        far = self.enterContext(Mirror(0.011))
        while not self.limited_sockets():
            write(self.clients(1, far.address), 1_000_000)
        time.sleep(IDLE_SECONDS)

        (newcomer,) = self.clients(1, far.address)
        write([newcomer], 1_000_000)
        self.assertGreater(window(newcomer), 128 << 10)

    def test_a_kernel_that_ignores_the_lock_keeps_its_own_tuning(self):
        library = preloads.build(pathlib.Path(harness.__file__).with_name("ignored_buffer_lock.c"))
        self.serve(256, LD_PRELOAD=str(library))
        far = self.enterContext(Mirror(0.025))
        (distant,) = self.clients(1, far.address)
        self.assertGreater(window(distant), 32 << 10)
        write([distant], 1_000_000, times=3)
        self.assertGreater(window(distant), 256 << 10)
