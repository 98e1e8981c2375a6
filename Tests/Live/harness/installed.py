"""An ensemble from `aviary init` on machines that have the package, and an operator who follows printed commands.

Each machine has its own network, root directory, data disk and log disk. Servers run as the packaged unit says.
systemd and ssh do not run: `systemctl` and `scp` are carried out here. For dpkg and sshd, see `managed`.
"""

import contextlib
import logging
import os
import pathlib
import re
import shlex
import shutil
import socket
import ssl
import subprocess

import harness
from harness import manual, process_faults, processors, rawclient
from harness.background_writer import BackgroundWriter
from harness.deployment import WAIT_SECONDS, DeploymentCase, Host, wait
from harness.marks import needs_kazoo

if harness.optional("kazoo"):
    from kazoo.client import KazooClient
    from kazoo.exceptions import ConnectionLoss

    # It warns at each reconnection.
    logging.getLogger("kazoo").setLevel(logging.ERROR)

SECURE_PORT = 2281
SERVICE_UID = 2181
DATA, LOG = "/var/lib/aviary", "/srv/aviary-log"
ADMIN = "--client-dir orders/clients/admin"
UNIT, BACKUP_UNIT = (dict(re.findall(r"(?m)^(\w+)=(.*)$", (harness.ROOT / f"Packaging/{name}.service").read_text()))
                     for name in ("aviary", "aviary-backup"))
# The manual's names and addresses.
NAMES = {number: (f"zk{number}.example", f"10.0.0.{4 + number}") for number in range(1, 10)}
HOSTS = "".join(f"{address} {name}\n" for name, address in [("localhost", "127.0.0.1"), *NAMES.values()])
PATH = "/usr/local/bin:/usr/bin:/usr/sbin"
WORKSTATION = 99
INSTALL = r"""
mkdir -p dev proc usr tmp root run srv var/lib etc/aviary
cp -P /bin /sbin /lib /lib64 .
mount --rbind /dev dev
mount --rbind /proc proc
mount --bind --read-only /usr usr
mount -t tmpfs tmpfs usr/local/bin
touch usr/local/bin/aviary
mount --bind --read-only "$1" usr/local/bin/aviary
# A debug build needs Swift's libraries.
for libraries in $(ldd "$1" | sed -n 's#.*=> /\(.*\)/libswiftCore.*#\1#p'); do
    mkdir -p "$libraries"
    mount --bind --read-only "/$libraries" "$libraries"
done
for disk in var/lib srv; do mount -t tmpfs -o size=1g,mode=755 tmpfs $disk; done
install -m 644 "$2" etc/aviary
install -d -m 750 -o "$3" -g "$3" var/lib/aviary
printf 'root:x:0:0::/root:/bin/sh\naviary:x:%s:%s::/var/lib/aviary:/bin/false\n' "$3" "$3" > etc/passwd
printf 'root:x:0:\naviary:x:%s:\n' "$3" > etc/group
echo 'hosts: files' > etc/nsswitch.conf
"""


class RootedHost(Host):
    """A host with a name and a root directory of its own, which a subclass fills."""

    def __init__(self, number, name, address, folder, library):
        super().__init__(number, folder, library, address)
        self.name = name
        self.enter = ["nsenter", "--net", "--mount", "--target", str(self.keeper.pid)]
        self.root = self.directory / "root"
        self.root.mkdir()
        self.environment = {}

    def path(self, path):
        """Where the test finds a file of this machine. Relative paths are in root's home directory."""
        return pathlib.Path(f"/proc/{self.keeper.pid}/root{self.root}{os.path.join('/root', path)}")

    def entrance(self, directory: str) -> list[str]:
        """The start of a command that runs on this machine, in that directory."""
        raise NotImplementedError

    def command(self, line, directory="/root"):
        return [*self.entrance(directory), "env", "-i", f"PATH={PATH}", "bash", "-ec", line]

    def attempt(self, line, directory="/root"):
        command = self.command(line, directory)
        return subprocess.run(command, capture_output=True, text=True, timeout=WAIT_SECONDS, check=False)

    def run(self, line, directory="/root", code=0):
        """Runs a line as root, and returns its output."""
        done = self.attempt(line, directory)
        if done.returncode != code:
            raise AssertionError(f"{self.name}: {line}: status {done.returncode}\n{done.stdout}{done.stderr}")
        return done.stdout + done.stderr

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def listeners(self):
        """Its listening TCP sockets, each with its address as the kernel prints it."""
        tables = (pathlib.Path(f"/proc/{self.keeper.pid}/net/{name}") for name in ("tcp", "tcp6"))
        text = "".join(table.read_text() for table in tables if table.exists())
        return {(address, int(port, 16)) for address, port in re.findall(r"(?m)^ *\d+: (\w+):(\w+) \S+ 0A ", text)}


class Machine(RootedHost):
    """Has the program and the package's files, and its process is the server."""

    def __init__(self, number, name, address, folder, library):
        super().__init__(number, name, address, folder, library)
        arguments = [harness.BIN / "aviary", harness.ROOT / "Packaging/zoo.cfg", str(SERVICE_UID)]
        subprocess.run([*self.enter, "env", "-C", self.root, "sh", "-ec", INSTALL, "sh", *arguments], check=True)
        self.path("/etc/hosts").write_text(HOSTS)
        shutil.copy(library, self.path("/run/faults.so"))
        shutil.copy(processors.library(), self.path("/run/processors.so"))
        self.disk = process_faults.Conditions(self.path("/run/faults"), library)
        self.template = self.unit(UNIT)

    def unit(self, unit):
        """A command that runs the unit's ExecStart as its user, with its read-only directories."""
        assert unit["ProtectSystem"] == "full"
        env = shlex.join(processors.env_command("/run/faults.so:/run/processors.so"))
        script = (
            f"mount --bind --read-only {self.root}/etc {self.root}/etc; exec chroot {self.root} "
            f"setpriv --reuid {unit['User']} --regid {unit['Group']} --init-groups --no-new-privs "
            f"{env} AVIARY_FAULTS=/run/faults {unit['ExecStart']}"
        )
        return shlex.join([*self.enter, "unshare", "--mount", "sh", "-ec", script])

    def entrance(self, directory: str) -> list[str]:
        return [*self.enter, "unshare", "--root", str(self.root), "--wd", directory]

    def run(self, line, directory="/root", code=0):
        if service := re.fullmatch(r"systemctl (start|stop|restart) aviary", line):
            return self.systemctl(service[1])
        return super().run(line, directory, code)

    def systemctl(self, verb):
        if verb != "start" and self.is_running() and self.terminate() != 0:
            raise AssertionError(f"{self.name} did not stop cleanly")
        if verb != "stop":
            self.spawn()
            wait(lambda: ("0100007F", 2181) in self.listeners() or not self.is_running(), f"that {self.name} starts")
            if not self.is_running():
                raise harness.StartRefused(self.log_tail())
        return ""


class Writer(BackgroundWriter):
    """An application that holds a lock in one session, and creates nodes."""

    interval_seconds = 0.05
    tenant = "app"

    def __init__(self, client):
        super().__init__()
        self.client = client
        self.session = client.client_id[0]
        self.lock = client.Lock("/app/lock")
        self.lock.acquire()
        self.lock_node = self.lock.node
        self.acknowledged = []

    def write(self):
        with contextlib.suppress(ConnectionLoss):
            self.acknowledged.append(self.client.create("/app/n", sequence=True).removeprefix("/app/"))


@needs_kazoo
class InstalledCase(DeploymentCase):
    """Has the operator's workstation. A server's machine appears when a command first names it."""

    host_count = 0

    def setUp(self):
        super().setUp()
        self.machines = {}
        self.workstation = self.add_machine(WORKSTATION, "workstation", "10.0.0.99")
        self.orders = self.workstation.path("orders")
        # The files that applications have been given.
        self.deployed = self.folder / "deployed"

    def add_machine(self, number, name, address, kind=Machine):
        self.machines[name] = machine = kind(number, name, address, self.folder, self.library)
        self.addCleanup(machine.stop)
        return machine

    def machine(self, name):
        if name not in self.machines:
            self.add_machine(*next((number, *pair) for number, pair in NAMES.items() if pair[0] == name))
        return self.machines[name]

    def initialize(self, options="", *settings):
        """Sets up three members as the manual says, with more options for `init` and lines for zoo.cfg."""
        ((command,),) = manual.blocks("ensemble.md", "An ensemble with TLS")
        printed = self.workstation.run(f"{command} {options}")
        for file in self.orders.glob("*/zoo.cfg"):
            file.write_text(file.read_text() + "".join(f"{line}\n" for line in settings))
        self.hosts = self.follow(printed)
        self.wait_until_serving()
        wait(lambda: any("closed the root" in host.log_text() for host in self.hosts), "the closed root")

    def follow(self, printed, commands=True):
        """Does what the output of `init` or `certificates` says. Returns the machines that it copies files to."""
        targets = []
        for flags, sources, name, target in re.findall(r"(?m)^  scp -p(r?) (.*) (\S+):(.*)$", printed):
            targets.append(self.machine(name))
            # Like scp, cp keeps the owner of a file that it overwrites.
            words = ["cp", "--preserve=mode,timestamps", *["-r"] * len(flags), *shlex.split(sources)]
            subprocess.run([*words, targets[-1].path(target)], cwd=self.workstation.path("."), check=True)
        for lines in re.findall(r"(?m)^Start each server\n((?:  .*\n)+)", printed):
            for machine in targets:
                for line in lines.splitlines():
                    machine.run(line.strip())
        for name in re.findall(r"(?m)^  orders/clients/([^\s/]+)  ", printed):
            shutil.copytree(self.orders / "clients" / name, self.deployed / name)
        for name in re.findall(r"(?m)^  orders/clients/(\S+\.pem)$", printed):
            os.replace(shutil.copy(self.orders / "clients" / name, self.deployed / "next"), self.deployed / name)
        if commands:
            for line in re.findall(r"(?m)^  (aviary (?:ensemble|shell|tenant) .*)$", printed):
                self.workstation.run(line)
        return targets

    def context(self, certificate=None):
        context = ssl.create_default_context(cafile=self.deployed / "admin/ca.pem")
        context.load_cert_chain(certificate or self.deployed / "admin/admin.pem")
        return context

    def connect(self, host, certificate=None, **options):
        return rawclient.RawClient((host.ip, SECURE_PORT), 40_000, tls=self.context(certificate), **options)

    def send_word(self, host, word):
        connection = socket.create_connection((host.ip, SECURE_PORT), WAIT_SECONDS)
        link = self.context().wrap_socket(connection, server_hostname=host.ip)
        link.sendall(word)
        return link

    def mode(self, host):
        try:
            with self.send_word(host, b"srvr") as link:
                found = re.search(r"Mode: (\w+)", link.makefile().read())
        except OSError:
            return None
        return found and found[1]

    def wait_until_serving(self):
        for host in self.hosts:
            wait(lambda host=host: self.mode(host), f"that {host.name} serves")

    def leader(self):
        return wait(lambda: next((host for host in self.hosts if self.mode(host) == "leader"), None), "a leader")

    def restart_in_turn(self):
        commands, _ = manual.blocks("upgrade.md", "Upgrade")
        leader = self.leader()
        for host in sorted(self.hosts, key=lambda host: host is leader):
            for command in commands:
                host.run(command)
        self.wait_until_serving()

    def transfer(self):
        old = self.leader()
        _, (command,) = manual.blocks("upgrade.md", "Upgrade")
        self.workstation.run(command)
        self.assertIsNot(old, self.leader())

    def application(self):
        key = str(self.deployed / "app/app.pem")
        files = {"ca": str(self.deployed / "app/ca.pem"), "certfile": key, "keyfile": key}
        retry = {"max_tries": -1, "max_delay": 1}
        client = KazooClient(self.connect_string(), timeout=30, use_ssl=True, connection_retry=retry, **files)
        self.addCleanup(client.stop)
        client.start(WAIT_SECONDS)
        return client

    def connect_string(self):
        return ",".join(f"{host.ip}:{SECURE_PORT}" for host in self.hosts)

    def start_writer(self):
        self.writer = Writer(self.application())
        self.addCleanup(self.writer.ending.set)
        self.writer.start()

    def assert_nothing_lost(self):
        self.assert_kept(self.writer)
        self.assertEqual(self.writer.session, self.writer.client.client_id[0])

    def assert_kept(self, writer):
        """Its nodes and its lock are at every member, on a new connection."""
        writer.wait_for_more(1)
        acknowledged, top = set(writer.acknowledged), f"/{writer.tenant}"
        for host in self.hosts:
            client = self.connect(host, self.deployed / writer.tenant / f"{writer.tenant}.pem")
            client.call(rawclient.SYNC, rawclient.text(top))
            body = client.call(rawclient.GET_CHILDREN2, rawclient.watch_record(top)).body
            self.assertEqual(set(), acknowledged - {body.text() for _ in range(body.unpack(">i"))})
            lock = client.call(rawclient.EXISTS, rawclient.watch_record(f"{top}/lock/{writer.lock_node}"))
            self.assertEqual(rawclient.OK, lock.error, f"{writer.tenant} has lost its lock")
            self.assertEqual(writer.session, lock.body.stat()["ephemeralOwner"])
            client.close_session()

    def follow_the_runbook_for_a_disk(self, host, *disks):
        ((stop, *commands),) = manual.blocks("operate.md", "Replace a disk or a machine")
        host.run(stop)
        host.run(f"rm -r {' '.join(disks)}")
        for command in commands:
            host.run(command)
