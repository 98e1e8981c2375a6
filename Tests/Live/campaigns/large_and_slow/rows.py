"""The events. Each runs on three new members of one kind, with default timeouts, and returns what happened."""

import contextlib
import signal
import time

from harness import loads, name_servers
from harness.deployment import wait
from harness.secured import DEFAULT_TIMEOUTS, SecuredCase, wipe

NAME_SERVERS = ("198.51.100.2", "198.51.100.3")
# Java forgets an address after 30 s. Aviary keeps the last one, however old.
JAVA_CACHE_SECONDS = 31
LARGE_BUFFER = "jute.maxbuffer=50000000"
# A snapshot is due after 2,000 to 4,000 transactions, which is more than it takes to prepare for one.
SNAP_COUNT = "snapCount=4000"
# Together they exceed the buffers of a socket.
UNREAD_VALUES = 20
# More than the history in memory.
MISSED_WRITES = 700
JOINERS_VALUES = 20
# More than a handshake.
TRANSFER_BEGUN_BYTES = 200_000


def duration(condition, what):
    began = time.monotonic()
    wait(lambda: condition() or time.sleep(0.02), what)
    return f"{what} after {time.monotonic() - began:.1f} s"


def received_bytes(host):
    with open(f"/proc/{host.keeper.pid}/net/dev") as devices:
        return next(int(line.split(":")[1].split()[0]) for line in devices if "eth0:" in line)


class Rows(SecuredCase):
    def __init__(self, is_apache, is_quick):
        super().__init__()
        self.is_apache = is_apache
        self.values = loads.MANY_VALUES // (10 if is_quick else 1)
        self.multis = 1 if is_quick else 5
        # Both stay None in the rows that kill the leader.
        self.elections = self.dropped = None

    def missed_writes(self):
        leader, other, behind = self.deploy()
        behind.kill()
        with self.observing(leader, other):
            loads.overwrite(leader, self.values)
            behind.spawn()
            return duration(behind.mode, "rejoins")

    def death_during_a_snapshot(self):
        leader, busy, behind = self.deploy(SNAP_COUNT)
        loads.fill(leader, self.values)
        for follower in (busy, behind):
            loads.write_small(follower, 1)
        behind.process.send_signal(signal.SIGSTOP)
        loads.overwrite(leader, UNREAD_VALUES)
        loads.write_small(leader, MISSED_WRITES)
        before = busy.snapshots()
        wait(lambda: busy.snapshots() - before or loads.write_small(leader, 50), "a snapshot")
        leader.kill()
        behind.process.send_signal(signal.SIGCONT)
        return duration(busy.accepts_writes, "writes")

    def one_megabyte(self):
        return self.write_over_narrow_links(1_000_000, "4mbit")

    def twelve_megabytes(self):
        return self.write_over_narrow_links(12_000_000, "100mbit", LARGE_BUFFER)

    def dead_name_server(self):
        """Without TLS, whose certificates name the members by address."""
        self.choose_programs()
        for host in self.hosts:
            host.line = host.line.replace(host.ip, name_servers.name(host))
        for host in self.hosts:
            host.configure(self.hosts)
        leader, survivor, _ = self.start(*self.hosts)
        self.name_servers[0].is_dead = True
        time.sleep(JAVA_CACHE_SECONDS if self.is_apache else 0)
        leader.kill()
        return duration(survivor.accepts_writes, "writes")

    def bulk_load(self):
        leader, *followers = self.deploy()
        with self.observing(leader, *followers):
            return duration(lambda: loads.bulk_load(followers, multis=self.multis) or True, "loaded")

    def writes_during_a_join(self):
        """A narrow link makes a small tree take as long as the writes do."""
        leader, other, joiner = self.deploy()
        loads.fill(leader, JOINERS_VALUES)
        joiner.kill()
        wipe(joiner)
        joiner.narrow("1mbit")
        with self.observing(leader, other):
            before = received_bytes(joiner)
            joiner.spawn()
            wait(lambda: received_bytes(joiner) > before + TRANSFER_BEGUN_BYTES, "the transfer")
            loads.overwrite(leader, self.values)
            joiner.narrow(None)
            return duration(joiner.mode, "joins")

    def write_over_narrow_links(self, size, rate, *properties):
        leader, *followers = self.deploy(properties=properties)
        for follower in followers:
            follower.narrow(rate, both_ways=True)
        with self.observing(leader, *followers):
            return duration(lambda: loads.overwrite(leader, 1, bytes(size)) or True, "committed")

    def deploy(self, *settings, properties=()):
        """Apache reads `properties` only from Java's flags."""
        self.choose_programs(properties)
        self.configure(self.hosts, self.hosts, *DEFAULT_TIMEOUTS, "admin.enableServer=false", *settings, *properties)
        return self.start(*self.hosts)

    def choose_programs(self, properties=()):
        self.name_servers = [name_servers.NameServer(address, self.hosts) for address in NAME_SERVERS]
        for host in self.hosts:
            if self.is_apache:
                host.run_apache(*(f"-D{each}" for each in properties))
            name_servers.resolve_with(self.name_servers, host)

    @contextlib.contextmanager
    def observing(self, *hosts):
        """Counts the elections, and the idle clients that these members drop."""
        def epoch():
            zxids = [int(zxid, 16) for host in hosts if host.mode() == "leader" and (zxid := host.field("Zxid"))]
            return max(zxids, default=0) >> 32

        first = wait(epoch, "a leader")
        with loads.Bystanders(hosts) as bystanders:
            yield
        self.dropped = bystanders.dropped
        self.elections = wait(epoch, "a leader") - first


EVENTS = {
    "one_megabyte": "one write of 1 MB at 4 Mbit/s",
    "twelve_megabytes": "one write of 12 MB at 100 Mbit/s",
    "dead_name_server": "the first name server is dead, and the leader dies",
    "missed_writes": "a follower misses {megabytes} MB of writes",
    "death_during_a_snapshot": "the leader dies during a snapshot of {megabytes} MB",
    "bulk_load": "a bulk load of {creates:,} nodes through followers",
    "writes_during_a_join": "{megabytes} MB are written during a join",
}
