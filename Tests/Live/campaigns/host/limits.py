"""The packaged service under the limits of a real cgroup."""

import contextlib
import socket

from campaigns.host.case import Endpoint, GuestCase, note
from campaigns.host.guest import wait
from harness import rawclient

MIB = 1 << 20
VALUE = bytes(100_000)
TREE_FULL = -1
GROUP = "/sys/fs/cgroup/limited.slice/aviary.service"


class LimitCase(GuestCase):
    server = Endpoint()

    def start(self, service, parent=""):
        self.guest.write("/etc/aviary/zoo.cfg", "dataDir=/var/lib/aviary", *self.server.settings())
        self.guest.write("/etc/systemd/system/aviary.service.d/10-limit.conf", "[Service]", "Slice=limited.slice",
                         service)
        self.guest.write("/etc/systemd/system/limited.slice", "[Slice]", parent)
        self.guest.run("systemctl daemon-reload", "systemctl stop limited.slice", "systemctl start aviary")
        self.process = self.guest.unit("MainPID")
        self.client = self.server.connect()
        self.addCleanup(self.client.abandon)

    def assert_survived(self):
        self.assertEqual(self.process, self.guest.unit("MainPID"), "the server has ended")
        self.assertEqual(rawclient.OK, self.client.call(rawclient.SET_DATA, rawclient.set_record("/0", b"")).error)


class Memory(LimitCase):
    def fill(self, limit_mib):
        self.assertEqual(str(limit_mib * MIB), self.server.metric("memory_limit_bytes"))
        count = 0
        while (error := self.client.create(f"/{count}", VALUE).error) == rawclient.OK:
            count += 1
            self.assertLess(count * len(VALUE), limit_mib * MIB)
        note(f"growth was refused at {count * len(VALUE) // MIB} of {limit_mib} MiB")
        self.assertEqual(TREE_FULL, error)
        self.assertGreater(count * len(VALUE), 0.8 * int(self.server.metric("memory_tree_limit_bytes")))
        self.assert_survived()

    def test_memory_max(self):
        self.start("MemoryMax=128M")
        self.fill(128)
        self.guest.run("systemctl set-property --runtime aviary MemoryMax=256M")
        wait(lambda: self.client.create("/more", VALUE * 5).error == rawclient.OK, "the tree grows again")
        self.assertEqual(str(256 * MIB), self.server.metric("memory_limit_bytes"))

    def test_memory_high(self):
        self.start("MemoryHigh=128M")
        self.fill(128)

    def test_limit_of_the_parent_slice(self):
        self.start("MemoryMax=1G", parent="MemoryMax=128M")
        self.fill(128)

    def test_slow_readers(self):
        """The kernel charges the server for the replies that wait in its sockets."""
        self.start("MemoryMax=256M")
        # On a fast machine, send buffers grow to this maximum by themselves.
        self.addCleanup(self.guest.run, f"sysctl net.ipv4.tcp_wmem='{self.guest.run('sysctl -n net.ipv4.tcp_wmem')}'")
        self.guest.run("sysctl net.ipv4.tcp_wmem='4096 4194304 4194304'")
        for number in range(280):
            self.assertEqual(rawclient.OK, self.client.create(f"/{number}", VALUE).error)
        readers = [self.server.client() for _ in range(100)]
        for reader in readers:
            self.addCleanup(reader.abandon)
            reader.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
            # The server may disconnect clients that do not read.
            with contextlib.suppress(OSError):
                reader.socket.sendall(b"".join(
                    reader.encode(rawclient.GET_DATA, rawclient.watch_record(f"/{number}")) for number in range(50)))
        for reader in readers:
            with contextlib.suppress(OSError):
                self.assertEqual(VALUE, reader.receive().body.buffer())
        samples = []

        def is_steady():
            self.assertEqual(self.process, self.guest.unit("MainPID"), "the server has ended")
            samples.append(int(self.guest.run(f"sed -n 's/^sock //p' {GROUP}/memory.stat")) // MIB)
            return len(samples) > 3 and max(samples[-3:]) <= max(samples[:-3])

        wait(is_steady, "the socket buffers stop growing", pause_seconds=2)
        note(f"{max(samples)} MiB in sockets, {self.server.metric('memory_dropped_connections_total')} readers dropped")
        self.assert_survived()


class Processors(LimitCase):
    def test_cpu_quota(self):
        self.start("CPUQuota=30%")
        for number in range(20):
            self.assertEqual(rawclient.OK, self.client.create(f"/{number}", VALUE).error)
        self.assertRegex(self.guest.run(f"cat {GROUP}/cpu.stat"), "nr_throttled [1-9]")
        self.assert_survived()
