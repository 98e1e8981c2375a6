"""Builds one healthy site, with a network namespace for each machine, and records what the tools say there."""

import contextlib
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import tempfile
import unittest
from collections.abc import Callable, Sequence
from functools import partial

from campaigns.compare.site_report import Command, Outcome, Outcomes
from harness import doctor, processors, releases
from harness.deployment import Host, wait
from harness.private_network import private_network

COMMAND_SECONDS = 90
# In memory, preallocating the default 64 MiB takes CPU time, which would count as a slow fsync.
SMALL_LOG = "preAllocSize=256"
TICKS = ("tickTime=2000", "initLimit=10", "syncLimit=5")


def without_client_port(host: Host) -> str:
    return f"{host.ip}:2888:3888"


class Site(unittest.TestCase):
    """One run of a row: servers of the program `servers`, and commands of the program `tools`."""

    def __init__(self, row: Callable[["Site"], None], servers: str, tools: str) -> None:
        super().__init__()
        self.row, self.servers, self.tools = row, servers, tools
        # None until the row has finished.
        self.outcomes: Outcomes | None = None

        self.recorded: Outcomes = {}
        self.hosts: list[Host] = []
        self.retired: set[Host] = set()
        # The options with which a tool logs in, and the client port that it uses.
        self.login: Sequence[object] = ()
        self.port = 2181

    def __str__(self) -> str:
        return f"{self.row.__name__}, {self.tools} on servers of {self.servers}"

    def runTest(self) -> None:
        self.cleanup = contextlib.ExitStack()
        self.addCleanup(self.cleanup.close)
        self.cleanup.enter_context(private_network())
        pathlib.Path("/proc/sys/net/ipv4/ip_forward").write_text("1")

        # A busy machine's disk is slow, which the doctor rightly reports.
        self.folder = doctor.directory_in_memory(self.cleanup.callback)
        self.folder.chmod(0o755)

        self.row(self)
        self.outcomes = self.recorded

    # Building a site

    def machine(self) -> Host:
        """Another machine, whose server is yet to be configured and started."""
        host = Host(len(self.hosts) + 1, self.folder, processors.library())
        self.cleanup.callback(host.stop)
        host.environment = processors.for_client_loops()
        self.install(host, self.servers)
        self.hosts.append(host)
        return host

    def install(self, host: Host, program: str, prefix: Sequence[str] = ()) -> None:
        host.template = shlex.join([*host.enter_network, *prefix, program, "server", "{cfg}"])

    def configure(self, host: Host, *settings: str) -> Host:
        """Everything else keeps its default."""
        host.configuration.write_text("\n".join([f"dataDir={host.data}", SMALL_LOG, *settings, ""]))
        return host

    def standalone(self, *settings: str) -> Host:
        host = self.configure(self.machine(), "clientPort=2181", *settings)
        self.start(host)
        return host

    def ensemble(self, *settings: str, count: int = 3, line: Callable[[Host], str] = without_client_port) -> None:
        """`line` gives the value of a member's `server.N`."""
        hosts = [self.machine() for _ in range(count)]
        for host in hosts:
            self.configure_member(host, *settings, line=line)
        self.start(*hosts)

    def configure_member(self, host: Host, *settings: str, line: Callable[[Host], str] = without_client_port) -> None:
        lines = [f"server.{each.number}={line(each)}" for each in self.hosts if each not in self.retired]
        self.configure(host, "clientPort=2181", *TICKS, *lines, *settings)

    def init(self, count: int = 3, option: str = "--closed-root") -> None:
        """Servers from `aviary init`, whose administrator then runs the tools.

        Releases before 2.0 need the option to close the root.
        """
        self.start(*self.init_machines(count, option))
        releases.wait_for_closed_root(self.folder / "orders")

    def init_machines(self, count: int, *options: str) -> list[Host]:
        """Runs `aviary init` for this many new machines, and does not start their servers."""
        hosts = [self.machine() for _ in range(count)]
        orders = self.folder / "orders"
        addresses = ",".join(host.ip for host in hosts)
        subprocess.run([self.servers, "init", orders, "--servers", addresses, *options], check=True,
                       capture_output=True, timeout=COMMAND_SECONDS)

        for host in hosts:
            # A second `data`, in the working directory, would make the relative dataDir ambiguous.
            shutil.rmtree(host.data)
            host.configuration, host.data = orders / host.ip / "zoo.cfg", orders / host.ip / "data"
            with host.configuration.open("a") as file:
                print(SMALL_LOG, file=file)

        admin = orders / "clients/admin"
        self.login, self.port = ("--ca", admin / "ca.pem", "--cert", admin / "admin.pem"), 2281
        return hosts

    def start(self, *hosts: Host) -> None:
        for host in hosts:
            host.spawn()
        self.wait_until_serving()

    def upgrade(self, host: Host) -> None:
        """Restarts a server with the program of the tools. For the earlier release that is a plain restart."""
        host.terminate()
        self.install(host, self.tools)
        self.start(host)

    def share_programs(self) -> None:
        """From now on, uses copies of the programs that every user may run. Call it first."""
        folder = pathlib.Path(self.cleanup.enter_context(tempfile.TemporaryDirectory(prefix="aviary-programs-")))
        folder.chmod(0o755)
        self.servers = str(shutil.copyfile(self.servers, folder / "servers"))
        self.tools = str(shutil.copyfile(self.tools, folder / "tools"))
        for program in (self.servers, self.tools):
            os.chmod(program, 0o755)

    # Its state

    @property
    def running(self) -> list[Host]:
        return [host for host in self.hosts if host.process and host.process.poll() is None]

    def address(self, host: Host) -> str:
        return f"{host.ip}:{self.port}"

    def mode(self, host: Host) -> str | None:
        """None unless it serves. The plaintext port of a server from `init` is open only on its own machine."""
        ask = "exec 3<> /dev/tcp/127.0.0.1/2181 && printf srvr >&3 && cat <&3"
        found = re.search(r"Mode: (\w+)", self.execute([*host.enter_network, "bash", "-c", ask]).output)
        return found[1] if found else None

    def wait_until_serving(self) -> None:
        for host in self.hosts:
            if host not in self.retired:
                wait(partial(self.mode, host), f"that server {host.number} serves")

    def first(self, mode: str) -> Host:
        return next(host for host in self.running if self.mode(host) == mode)

    def retire(self, host: Host) -> None:
        """Stops a server for good."""
        host.terminate()
        self.retired.add(host)
        self.wait_until_serving()

    # Running the tools

    def execute(self, words: Sequence[object]) -> Outcome:
        # The caller's own servers and logins must not reach the tools.
        environment = {name: value for name, value in os.environ.items() if not name.startswith("AVIARY_")}
        done = subprocess.run([str(word) for word in words], cwd=self.folder, env=environment, check=False, text=True,
                              errors="replace", capture_output=True, stdin=subprocess.DEVNULL, timeout=COMMAND_SECONDS)
        return Outcome(done.returncode, done.stdout, done.stderr)

    def record(self, step: str, title: str, *arguments: object, prefix: Sequence[str] = ()) -> Outcome:
        """Runs `aviary TITLE ARGUMENTS` once."""
        command = Command(step, title)
        self.assertNotIn(command, self.recorded, "each step needs its own name")
        self.recorded[command] = self.execute([*prefix, self.tools, *title.split(), *arguments])
        return self.recorded[command]

    def compare(self, step: str, title: str, *arguments: object, prefix: Sequence[str] = ()) -> None:
        """Runs a command that changes nothing on the site, with and without `--json`."""
        for form in (title, f"{title} --json"):
            self.record(step, form, *arguments, prefix=prefix)
            shutil.rmtree(self.folder / "backup", ignore_errors=True)

    def check(self, step: str = "", servers: str = "") -> None:
        """Runs all the tools that apply, on the first server's machine. By default they get every server's address."""
        host = self.running[0]
        there = host.enter_network
        connection = ("--server", servers or ",".join(map(self.address, self.running)), *self.login)

        self.compare(step, "doctor", "--seconds", "0", *connection, prefix=there)
        self.compare(step, "top --once", *connection, prefix=there)
        if len(self.hosts) > 1:
            self.compare(step, "ensemble status", *connection, prefix=there)

        self.compare(step, "config check", host.configuration, prefix=there)
        self.compare(step, "data verify", host.configuration, prefix=there)
        self.compare(step, "backup", host.configuration, "backup", prefix=there)
        self.compare(step, "backup --all", host.configuration, "backup", prefix=there)

        # A backup over the network needs TLS.
        if "--cert" in self.login:
            self.compare(step, f"backup --server {self.address(host)}", "backup", *self.login)
