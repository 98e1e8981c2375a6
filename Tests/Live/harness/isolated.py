"""A base class for tests on loopback servers from `aviary init`."""

import itertools
import pathlib
import random
import re
import ssl

import harness
from harness import admin, doctor, ensembles, operations, rawclient, releases, wait_until
from harness.marks import only_aviary
from harness.tools import ToolCase

APPLICATIONS = ("app", "jobs")
MAXIMUM_SERVERS = 4
ONLY_A_CLOSED_ROOT = ("--no-isolated", "--closed-root")
# From `--port` to a server's plaintext, TLS, admin, quorum and election port.
PORT_DISTANCES = (-100, 0, 100, 607, 1607)
# Raw clients do not ping, so they ask for the default `maxSessionTimeout`.
SESSION_MILLISECONDS = 40_000
# Departures from the output of `init`. Small logs fit into memory. TTL nodes are among the kinds of create. The reaper
# would change the tree between two readings. The admin port must take certificates, or no application could log in.
SETTINGS = ("preAllocSize=256", "extendedTypesEnabled=true", f"{ensembles.REAPER}=3600000",
            "admin.portUnification=true", "admin.needClientAuth=true")


def ports_around(base: int) -> list[int]:
    return [base + distance + number for distance in PORT_DISTANCES for number in range(MAXIMUM_SERVERS)]


def free_base_port() -> int:
    """A value for `init --port`. Changing the ports afterwards would not work for servers that are added later."""
    bases = range(10_100, 18_000)
    for base in random.sample(bases, len(bases)):
        ports = ports_around(base)
        reserved = list(itertools.takewhile(harness.reserve_port, ports))
        if reserved == ports:
            return base
        # Otherwise each failed attempt would make the next less likely to succeed.
        harness.release_ports(reserved)
    raise OSError("no ports are left for an ensemble")


def read_tree(client: rawclient.RawClient, top: str) -> dict[str, dict]:
    """The data, ACL and stat of each node from `top` down, parents first."""

    def body(request):
        reply = client.call(*request)
        if reply.error:
            raise AssertionError(f"{request} failed with {reply.error}")
        return reply.body

    body(operations.sync())
    tree, paths = {}, [top]
    while paths:
        path = paths.pop()
        node, entries = body(operations.get(path)), body((operations.GET_ACL, rawclient.text(path)))
        acl = [(entries.unpack(">i"), entries.text(), entries.text()) for _ in range(entries.unpack(">i"))]
        tree[path] = {"data": node.buffer(), "acl": acl, **node.stat()}
        paths += [f"{path}/{name}" for name in operations.names(body(operations.children(path)))]
    return tree


def acls(client: rawclient.RawClient, top: str) -> dict[str, list]:
    return {path: node["acl"] for path, node in read_tree(client, top).items()}


def set_acl(path: str, acl: list) -> tuple[int, bytes]:
    return operations.SET_ACL, rawclient.text(path) + rawclient.acl_list(acl) + b"\xff" * 4


def owned_by(client: str) -> list:
    """The ACL of a client's subtree."""
    return [(31, "x509", f"CN={client},O=orders")]


class Member(releases.Member):
    """A server's folder. Create this before the first start, at which a member rewrites its zoo.cfg."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.settings = dict(re.findall(r"(?m)^([\w.]+)=(.*)$", (folder / "zoo.cfg").read_text()))
        super().__init__(folder, int(self.settings["clientPort"]))
        self.secure_address = (folder.name, int(self.settings["secureClientPort"]))
        self.secure_hosts = "{}:{}".format(*self.secure_address)
        self.http = admin.Admin(int(self.settings["admin.serverPort"]))

    def credentials(self, client: str) -> pathlib.Path:
        return self.directory.parent / "clients" / client

    def context(self, client: str) -> ssl.SSLContext:
        context = ssl.create_default_context(cafile=self.credentials(client) / "ca.pem")
        context.load_cert_chain(self.credentials(client) / f"{client}.pem")
        return context

    def connect(self, client: str, **options) -> rawclient.RawClient:
        return rawclient.RawClient(self.secure_address, SESSION_MILLISECONDS, limit=30, tls=self.context(client),
                                   **options)


@only_aviary
class IsolatedCase(ToolCase):
    def setUp(self):
        # A busy machine's disk is slow, which the doctor rightly reports.
        self.folder = doctor.directory_in_memory(self.addCleanup)
        self.orders = self.folder / "orders"
        self.members = []

    def init(self, *options, count=3):
        """Returns the servers' folders."""
        hosts = [f"127.0.0.{number}" for number in range(1, count + 1)]
        base = free_base_port()
        self.addCleanup(harness.release_ports, ports_around(base))
        self.ends(0, "init", "orders", "--servers", ",".join(hosts), "--clients", ",".join(APPLICATIONS),
                  "--port", base, *options)
        return [self.orders / host for host in hosts]

    def start(self, *settings, count=3, options=()):
        for folder in self.init(*options, count=count):
            with open(folder / "zoo.cfg", "a", encoding="utf-8") as file:
                file.writelines(f"{line}\n" for line in (*SETTINGS, *settings))
            self.member(folder)
        releases.start(*self.members)
        releases.wait_for_closed_root(self.orders)
        self.catch_up()

    def member(self, folder):
        self.members.append(Member(folder))
        self.addCleanup(self.members[-1].stop)
        return self.members[-1]

    def add_member(self, *options):
        """Adds a server as the manual says. The options are those of `ensemble add`."""
        number = len(self.members) + 1
        login = self.login()
        self.ends(0, "init", "orders", "--servers", f"127.0.0.{number}")
        member = self.member(self.orders / f"127.0.0.{number}")
        releases.start(member)
        self.ends(0, "ensemble", "add", *options, f"{number}={member.settings[f'server.{number}']}", *login)
        mode = "observer" if "--observer" in options else "follower"
        wait_until(lambda: member.mode() == mode, ensembles.LONGEST_WAIT_SECONDS, f"that the new member is a {mode}")
        return member

    @property
    def running(self):
        return [member for member in self.members if member.is_running]

    def wait_for_leader(self):
        """Returns the leader once all running members serve."""

        def leader():
            modes = {member: member.mode() for member in self.running}
            return all(modes.values()) and next((each for each in modes if modes[each] == "leader"), None)

        return wait_until(leader, ensembles.LONGEST_WAIT_SECONDS, "that one leads and the others follow")

    def catch_up(self):
        """Returns when every running member has applied all earlier writes."""
        for member in self.running:
            client = member.connect("admin")
            client.call(*operations.sync())
            client.close_session()

    def login(self, client="admin"):
        """The connection options of a command."""
        servers = ",".join(member.secure_hosts for member in self.running)
        return "--server", servers, "--client-dir", self.orders / "clients" / client

    def shell(self, *words):
        return self.ends(0, "shell", *self.login(), *words)

    def connect(self, client, member=None):
        connection = (member or self.running[0]).connect(client)
        self.addCleanup(connection.abandon)
        return connection
