"""Restarts three members in turn by SIGTERM, while four clients each write ten times a second. Needs root.

The clients are Curator, kazoo, the C client, and the Swift client in `aviary shell`. None retries a write. All use TLS
but the C client, which Debian builds without it. The members have the certificates of `aviary init`, and the default
timeouts. They are 20 ms apart, so that many signals arrive while a write is in flight.

With --pipelined, Java's client and kazoo instead keep 100 writes in flight over a delayed link, and are paused for up
to a second around each signal.

It fails if Aviary applies a write that a client saw fail, loses an acknowledged write or a session, or does not exit
with 0. The results of Apache ZooKeeper 3.9 are only printed.
"""

import argparse
import dataclasses
import itertools
import pathlib
import random
import signal
import sys
import threading
import time
import unittest

import harness
import peers
from campaigns import cases
from harness import marks, rawclient, witnesses
from harness.background_writer import BackgroundWriter
from harness.cshell import needs_cli
from harness.deployment import CLIENTS, WAIT_SECONDS, Host, children
from harness.secured import DEFAULT_TIMEOUTS, SecuredCase
from harness.shell import Shell

SERVERS = ("aviary", "apache")
PERIOD_SECONDS = 0.1
ONE_WAY_SECONDS = 0.01
WRITES_BETWEEN_STOPS = 5
WINDOW, BATCH, REPLY_DELAY_SECONDS = 100, 600, 0.2


@dataclasses.dataclass
class Outcome:
    acknowledged: int
    failed: int
    failed_but_applied: int
    lost_writes: int
    lost_sessions: int


def command(kind: str, hosts: list[Host], credentials: pathlib.Path) -> list[str]:
    servers = ",".join(host.hosts if kind == "c" else f"{host.ip}:2281" for host in hosts)
    if kind == "curator":
        return [*witnesses.curator("CuratorWriter", credentials), servers]
    if kind == "swift":
        return [str(harness.BIN / "aviary"), "shell", "--quiet", "-waitforconnection", "--server", servers,
                "--client-dir", str(credentials)]
    return [sys.executable, str(peers.FOLDER / "writer.py"), kind, servers, f"/{kind}", str(witnesses.SESSION_SECONDS)]


class Writer(BackgroundWriter):
    """Has a client create a new node for each write, so that the tree shows which writes were applied."""

    def __init__(self, kind: str, shell: Shell) -> None:
        super().__init__()
        self.kind, self.shell = kind, shell
        self.acknowledged: set[str] = set()
        self.failed: set[str] = set()

    def create(self, name: str, *options: str) -> bool:
        path = f"/{self.kind}/{name}"
        self.shell.type(" ".join(["create", *options, path]))
        return bool(self.shell.expect(rf"(?m)^(?:(Created {path})|KeeperErrorCode = .*)\n", WAIT_SECONDS)[1])

    def write(self) -> None:
        due, name = time.monotonic() + PERIOD_SECONDS, str(len(self.acknowledged) + len(self.failed))
        (self.acknowledged if self.create(name) else self.failed).add(name)
        self.ending.wait(due - time.monotonic())

    def begin(self) -> None:
        assert self.create("first", "-e"), f"{self.kind} cannot write"
        self.start()

    def finish(self, host: Host) -> Outcome:
        self.stop()
        assert not self.fault, self.fault
        self.create("last", "-e")
        client = host.client()
        applied = children(client, f"/{self.kind}")
        first, last = (client.call(rawclient.EXISTS, rawclient.watch_record(f"/{self.kind}/{name}"))
                       for name in ("first", "last"))
        client.close_session()
        is_lost = first.error or last.error or first.body.stat()["ephemeralOwner"] != last.body.stat()["ephemeralOwner"]
        return Outcome(len(self.acknowledged), len(self.failed), len(self.failed & applied),
                       len(self.acknowledged - applied), 1 if is_lost else 0)


class Pipeliner(Writer):
    def write(self) -> None:
        prefix = f"{len(self.acknowledged) + len(self.failed)}-"
        self.shell.type(f"pipeline {WINDOW} {BATCH} /{self.kind}/{prefix}")
        failed = set(self.shell.expect(r"(?m)^Failed:(.*)\n", WAIT_SECONDS)[1].split())
        for number in map(str, range(BATCH)):
            (self.failed if number in failed else self.acknowledged).add(prefix + number)

    def pause_soon(self) -> None:
        def pause() -> None:
            self.shell.process.send_signal(signal.SIGSTOP)
            time.sleep(random.uniform(0, 1))
            self.shell.process.send_signal(signal.SIGCONT)

        threading.Timer(random.uniform(0, 0.6), pause).start()


@marks.needs_kazoo
@marks.needs_curator
@marks.needs_apache_39
@needs_cli
class Run(SecuredCase):
    def __init__(self, server: str, restarts: int, is_pipelined: bool = False) -> None:
        super().__init__("play")
        self.server, self.restarts = server, restarts
        self.is_pipelined = is_pipelined
        self.outcomes: dict[str, Outcome] = {}

    def __str__(self) -> str:
        return f"{self.restarts} rolling restarts of {self.server}"

    def play(self) -> None:
        if self.server == "apache":
            for host in self.hosts:
                host.run_apache(*harness.QUICK_JVM)
        # Apache's servers have no TLS on the plaintext port, to which the lines would send Curator.
        self.hide_client_ports()
        self.configure(self.hosts, self.hosts, *DEFAULT_TIMEOUTS, "admin.enableServer=false")
        self.start(*self.hosts)
        if self.is_pipelined:
            self.enterContext(self.delaying([(host, CLIENTS) for host in self.hosts], REPLY_DELAY_SECONDS))
        kinds = ("curator", "kazoo") if self.is_pipelined else witnesses.KINDS
        writers = [self.start_writer(kind) for kind in kinds]
        with self.delaying(itertools.permutations(self.hosts, 2), ONE_WAY_SECONDS):
            statuses = {self.restart(host, writers) for host in self.hosts * self.restarts}
            self.outcomes = {writer.kind: writer.finish(self.hosts[0]) for writer in writers}
        if self.server == "aviary":
            self.assertEqual({0}, statuses, "the members' exit statuses")
            self.assertFalse({kind: each for kind, each in self.outcomes.items()
                              if each.failed_but_applied or each.lost_writes or each.lost_sessions})

    def start_writer(self, kind: str) -> Writer:
        client = self.hosts[0].client()
        client.create(f"/{kind}")
        client.close_session()
        credentials = self.folder / "orders/clients/admin"
        shell = Shell(self, ["env", "-C", credentials, *command(kind, self.hosts, credentials)])
        writer = (Pipeliner if self.is_pipelined else Writer)(kind, shell)
        self.addCleanup(writer.stop)
        writer.begin()
        return writer

    def restart(self, host: Host, writers: list[Writer]) -> int:
        """Returns the member's exit status, once it serves again and every client writes."""
        for writer in writers:
            if isinstance(writer, Pipeliner):
                writer.pause_soon()
        # Otherwise the signal would always follow a reply.
        time.sleep(random.uniform(0, PERIOD_SECONDS))
        status = host.terminate()
        host.spawn()
        self.serving()
        for writer in writers:
            writer.wait_for_more(WRITES_BETWEEN_STOPS)
        return int(status)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--restarts", type=int, default=20, help="how often each member is restarted (20)")
    parser.add_argument("--only", choices=SERVERS, help="leave the other server out")
    parser.add_argument("--pipelined", action="store_true", help="with clients that pipeline and pause")
    options = parser.parse_args()
    if options.restarts < 1:
        parser.error("--restarts must be at least 1")
    runs = [Run(server, options.restarts, options.pipelined) for server in SERVERS if options.only in (None, server)]
    passed = cases.run(unittest.TestSuite(runs), seconds=300 * options.restarts)
    titles = ["client", "server", *(field.name.replace("_", " ") for field in dataclasses.fields(Outcome))]
    rows = [[kind, run.server, *map(str, dataclasses.astuple(run.outcomes[kind]))]
            for kind in witnesses.KINDS for run in runs if kind in run.outcomes]
    for row in (titles, ["---"] * len(titles), *rows):
        print(f"| {' | '.join(row)} |")
    sys.exit(0 if passed else 1)
