"""An ensemble as it is deployed: default timeouts, a network namespace for each member, a separate log directory.

The test's own namespace routes between the members, and partitions them by dropping packets, or delays them.
"""

import contextlib
import pathlib
import re
import shlex
import socket
import subprocess
import tempfile
import types
import unittest

import harness
from harness import process_faults, rawclient
from harness.delay_line import DelayLine
from harness.private_network import ADDRESS, private_network

SYNC, RECONFIG = 9, 16
WAIT_SECONDS = 60
# For a test whose ensemble begins without one of its voters.
MAJORITY_START = "foundWithAllVoters=false"
# The routing table of the test's own connections, once they bypass a narrowed link.
CLIENT_ROUTES = 100
# Plus the index of a delay line's device: the routing table that leads into it.
DELAY_ROUTES = 1000
# The test's own end of a route, for `delaying`.
CLIENTS = types.SimpleNamespace(ip=ADDRESS)


def ip(*commands, prefix=()):
    subprocess.run([*prefix, "ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)


def wait(condition, what):
    return harness.wait_until(condition, WAIT_SECONDS, what)


def children(client, path="/"):
    """The names below a node, after a sync."""
    if client.call(SYNC, rawclient.text("/")).error:
        raise AssertionError("the sync failed")
    body = client.call(rawclient.GET_CHILDREN2, rawclient.watch_record(path)).body
    return {body.text() for _ in range(body.unpack(">i"))} - {"zookeeper"}


def routes(host, others):
    """Both directions between a host and each of the others, for `dropping` and `delaying`."""
    return [route for other in others for route in ((host, other), (other, host))]


class Host(harness.Server):
    def __init__(self, number, folder, library, address=None):
        self.number = number
        self.ip = address or f"198.51.100.{10 + number}"
        # It keeps the namespaces alive until its input closes.
        self.keeper = subprocess.Popen(["unshare", "--net", "--mount", "cat"], stdin=subprocess.PIPE)
        wait(lambda: pathlib.Path(f"/proc/{self.keeper.pid}/comm").read_text() == "cat\n", "the namespaces")
        enter = self.enter_network = ["nsenter", "--net", "--target", str(self.keeper.pid)]
        self.has_client_link = False
        link = f"host{number}"
        ip(f"link add {link} type veth peer name eth0 netns {self.keeper.pid}", f"link set {link} up",
           f"route add {self.ip} dev {link}")
        ip("link set lo up", "link set eth0 up", f"address add {self.ip}/32 dev eth0",
           f"route add default via {ADDRESS} dev eth0 onlink", prefix=enter)
        (folder / link).mkdir()
        super().__init__(template=" ".join([*enter, harness.DEFAULT]), directory=folder / link, port=2181)
        self.address, self.hosts = (self.ip, 2181), f"{self.ip}:2181"
        self.line = f"server.{number}={self.ip}:2888:3888;2181"
        self.logs = self.directory / "log"
        self.disk = process_faults.Conditions(self.directory / "faults", library)
        self.environment = self.disk.environment
        (self.data / "myid").write_text(str(number))

    def configure(self, members, *settings):
        lines = [f"dataDir={self.data}", f"dataLogDir={self.logs}", "tickTime=2000", "initLimit=10", "syncLimit=5",
                 "preAllocSize=64", "admin.enableServer=false", "4lw.commands.whitelist=*",
                 harness.options.loops_setting()]
        if ";" not in self.line:
            lines.append(f"clientPort={self.port}")
        self.configuration.write_text("\n".join([*lines, *(each.line for each in members), *settings, ""]))

    def run_apache(self, *flags):
        """From its next start on, it is the Apache ZooKeeper of ZOOKEEPER_JARS, with these flags for Java."""
        java = ["java", "-Xmx2g", "-Dorg.apache.logging.log4j.level=INFO", "-Dzookeeper.admin.enableServer=false"]
        program = ["-cp", f"{harness.OTHER_JARS}/*", "org.apache.zookeeper.server.quorum.QuorumPeerMain", "{cfg}"]
        self.template = shlex.join([*self.enter_network, *java, *flags, *program])
        self.environment = {}

    def narrow(self, rate, both_ways=False):
        """Limits the traffic from other members to a rate such as "10mbit"; None lifts it. Clients are not limited."""
        if not self.has_client_link:
            self.add_client_link()
        qdisc = ["tbf", "rate", rate, "burst", "32kb", "latency", "50ms"] if rate else ["pfifo"]
        subprocess.run(["tc", "qdisc", "replace", "dev", f"host{self.number}", "root", *qdisc], check=True)
        if both_ways:
            subprocess.run([*self.enter_network, "tc", "qdisc", "replace", "dev", "eth0", "root", *qdisc], check=True)

    def narrow_clients(self, rate: str) -> None:
        """Limits the traffic to and from clients, and not that between members."""
        self.add_client_link()
        shape = ["root", "tbf", "rate", rate, "burst", "32kb", "latency", "100ms"]
        subprocess.run(["tc", "qdisc", "add", "dev", f"clients{self.number}", *shape], check=True)
        subprocess.run([*self.enter_network, "tc", "qdisc", "add", "dev", "eth1", *shape], check=True)

    def add_client_link(self):
        link = f"clients{self.number}"
        ip(f"link add {link} type veth peer name eth1 netns {self.keeper.pid}", f"link set {link} up")
        # While the routes change, packets arrive on one link and are answered on the other.
        loose = "for each in /proc/sys/net/ipv4/conf/*/rp_filter; do echo 0 > $each; done"
        for prefix in ([], self.enter_network):
            subprocess.run([*prefix, "sh", "-c", loose], check=True)
        ip("link set eth1 up", f"route add {ADDRESS} dev eth1 src {self.ip}", prefix=self.enter_network)
        ip(f"route add {self.ip} dev {link} table {CLIENT_ROUTES}",
           f"rule add pref 2000 iif lo to {self.ip} lookup {CLIENT_ROUTES}")
        self.has_client_link = True

    def snapshots(self):
        """The names of its snapshots, including those being written."""
        return {file.name for file in self.data.glob("version-2/*snapshot.*")}

    def unfinished_snapshots(self):
        return {name for name in self.snapshots() if not name.startswith("snapshot.")}

    def field(self, name):
        with contextlib.suppress(OSError):
            found = re.search(rf"{name}: (\w+)", self.words("srvr"))
            return found and found[1]

    def monitored(self, name):
        return int(re.search(rf"^zk_{name}\t(\d+)$", self.words("mntr"), re.MULTILINE)[1])

    def mode(self):
        return self.field("Mode")

    def epoch(self):
        return int(self.field("Zxid"), 16) >> 32

    def nodes(self):
        client = self.client()
        names = children(client)
        client.close_session()
        return names

    def write(self, count=1):
        """Creates nodes, and returns their names."""
        client = self.client(limit=WAIT_SECONDS)
        names = {client.create("/n", b"x" * 100, rawclient.SEQUENCE).body.text()[1:] for _ in range(count)}
        client.close_session()
        return names

    def write_to_log(self, count: int = 1) -> set[str]:
        """Like `write`, but also waits for this member's own log, which a reply does not."""
        names = self.write(count)
        self.wait_until_logged(names)
        return names

    def wait_until_logged(self, names: set[str]) -> None:
        last = f"/{max(names)}".encode()

        def is_logged() -> bool:
            # A purge may delete a log after it was listed.
            with contextlib.suppress(FileNotFoundError):
                return any(last in log.read_bytes() for log in self.directory.glob("*/version-2/log.*"))
            return False

        wait(is_logged, f"that member {self.number} has logged its writes")

    def accepts_writes(self):
        with contextlib.suppress(OSError), contextlib.closing(self.client(limit=2).socket):
            # Opening a session is a write.
            return True
        return False

    def wait_for_log(self, text):
        wait(lambda: text in self.log_text(), f'"{text}" in the log of member {self.number}')

    def stop(self):
        super().stop()
        self.keeper.communicate()


@unittest.skipIf(harness.is_apache(), "these are guarantees of Aviary")
class DeploymentCase(unittest.TestCase):
    """Has three hosts, whose servers are not started yet."""

    host_count = 3
    has_delayed = False
    network = staticmethod(private_network)

    def setUp(self):
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        stack.enter_context(self.network())
        pathlib.Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
        self.folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="aviary-hosts-")))
        self.library = process_faults.library()
        self.hosts = [Host(number, self.folder, self.library) for number in range(1, self.host_count + 1)]
        for host in self.hosts:
            stack.callback(host.stop)

    def deploy(self, *settings):
        for host in self.hosts:
            host.configure(self.hosts, *settings)
        return self.start(*self.hosts)

    def start(self, *hosts):
        for host in hosts:
            host.spawn()
        return self.serving(*hosts)

    def serving(self, *hosts):
        """Waits until all of them serve, and returns them with the leader first."""
        hosts = hosts or self.hosts
        wait(lambda: all(host.mode() for host in hosts), f"that members {[host.number for host in hosts]} serve")
        return sorted(hosts, key=lambda host: host.mode() != "leader")

    def write_to_all(self) -> set[str]:
        """Creates a node through each member, and waits for every log. A reply needs only those of a quorum."""
        names = {name for host in self.hosts for name in host.write()}
        for host in self.hosts:
            host.wait_until_logged(names)
        return names

    def hide_client_ports(self):
        """Call before `deploy`. With these lines, as from `init`, Curator stays at the member that it was given."""
        for host in self.hosts:
            host.line = host.line.removesuffix(";2181")

    def new_leader(self, *hosts):
        return wait(lambda: next((host for host in hosts if host.mode() == "leader"), None), "a new leader")

    @contextlib.contextmanager
    def dropping(self, routes, match=""):
        rules = [f"from {source.ip} to {target.ip} {match} blackhole" for source, target in routes]
        ip(*(f"rule add {rule}" for rule in rules))
        yield
        ip(*(f"rule del {rule}" for rule in rules))

    @contextlib.contextmanager
    def delaying(self, routes, seconds):
        """Delays TCP on each route, also on open connections. An end is a host, or CLIENTS."""
        if not self.has_delayed:
            # Rules for packets to the clients must precede the rule for local addresses.
            ip("rule add pref 1000 lookup local", "rule del pref 0")
            # The kernel would drop a packet that it forwards after it has matched it to a local socket.
            pathlib.Path("/proc/sys/net/ipv4/ip_early_demux").write_text("0")
            self.has_delayed = True
        with DelayLine(seconds) as line:
            table = DELAY_ROUTES + socket.if_nametoindex(line.name)
            rules = [f"pref 998 iif {line.name} goto 1000"]
            rules += [f"pref 999 from {source.ip} to {target.ip} ipproto tcp lookup {table}"
                      for source, target in routes]
            ip(f"link set {line.name} addrgenmode none", f"link set {line.name} txqueuelen 10000 up",
               f"route add default dev {line.name} table {table}", *(f"rule add {rule}" for rule in rules))
            yield line
            ip(*(f"rule del {rule}" for rule in reversed(rules)))

    def aviary(self, *words):
        return subprocess.run([harness.BIN / "aviary", *words], check=True, capture_output=True, timeout=WAIT_SECONDS)
