"""Runs one scenario on three new members of one program."""

import contextlib
import itertools
import shlex
import signal
import ssl
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from campaigns.compare import large_clients
from campaigns.compare.observation import Observation, refusals
from campaigns.compare.report import Figures
from campaigns.large_and_slow.rows import Rows
from harness import bulk, loads, marks, operations, rawclient
from harness.cshell import needs_cli
from harness.deployment import Host, routes, wait
from harness.failover import FailoverCase
from harness.process_faults import FROZEN

ONE_WAY_SECONDS = 0.005
STEADY_SECONDS = 3
SLOW_SYNC_MILLISECONDS = 500
FLOOD_WRITES, FLOOD_WINDOW = 50_000, 1000
HERD_WATCHERS, HERD_NODES = 1000, 1000
LEAKED_WATCHES, LEAK_MEMORY_LIMIT = 1_000_000, 128 << 20
# Both fit, with a fifth of the limit to spare.
IDLE_CLIENTS, IDLE_MEMORY_LIMIT = 2400, 80 << 20
CONTROLLER_MEMORY_LIMIT = 256 << 20
LEADER, FOLLOWER = 0, 1


@marks.needs_kazoo
@needs_cli
class Run(Rows, FailoverCase):
    def __init__(self, program: str, scenario: str) -> None:
        super().__init__(is_apache=False, is_quick=True)
        self.program, self.scenario = program, scenario
        self.figures: Figures | None = None

    def __str__(self) -> str:
        return f"{self.scenario}, {self.program}"

    def runTest(self) -> None:
        with contextlib.ExitStack() as self.cleanup:
            SCENARIOS[self.scenario](self)
            if crashed := [host.number for host in self.hosts if host.process.poll() not in (None, -signal.SIGKILL)]:
                self.fail(f"members {crashed} ended by themselves")
            self.figures = self.observation.finish(self.new_leader(*self.hosts))

    def choose_programs(self, _: Sequence[str] = ()) -> None:
        for host in self.hosts:
            host.template = shlex.join([*host.enter_network, self.program, "server", "{cfg}"])

    def deploy(self, *settings: str, properties: Sequence[str] = ()) -> list[Host]:
        self.cleanup.enter_context(self.delaying(itertools.permutations(self.hosts, 2), ONE_WAY_SECONDS))
        hosts: list[Host] = super().deploy(*settings, properties=properties)
        self.credentials = self.folder / "orders/clients/admin"
        self.tls = ssl.create_default_context(cafile=self.credentials / "ca.pem")
        self.tls.load_cert_chain(self.credentials / "admin.pem")
        self.observation = Observation(hosts, self.credentials, self.cleanup)
        return hosts

    def survive(self, fault: str, role: int = LEADER) -> None:
        victim = self.deploy()[role]
        with getattr(self, fault)(victim):
            self.observation.wait_for_clients(self.others(victim)[0])
        self.serving()

    @contextlib.contextmanager
    def partition(self, host: Host) -> Iterator[None]:
        with self.dropping(routes(host, self.others(host))):
            yield

    @contextlib.contextmanager
    def slow_disk(self, host: Host, milliseconds: int = SLOW_SYNC_MILLISECONDS) -> Iterator[None]:
        host.disk.become(sync_milliseconds=milliseconds)
        time.sleep(STEADY_SECONDS)
        yield
        host.disk.become()

    @contextlib.contextmanager
    def frozen_disk(self, host: Host) -> Iterator[None]:
        with self.slow_disk(host, FROZEN):
            wait(lambda: not host.mode(), "that the member stops serving")
            yield

    def steady(self) -> None:
        self.deploy()
        time.sleep(STEADY_SECONDS)

    def flood(self) -> None:
        loads.send_all(self.deploy()[FOLLOWER], [operations.set_data("/", bytes(100))] * FLOOD_WRITES, FLOOD_WINDOW)
        self.observation.tally.requests += FLOOD_WRITES

    def herd(self) -> None:
        bulk.allow_many_connections()
        leader = self.deploy("maxClientCnxns=0")[LEADER]
        owner = loads.connect(leader)
        self.addCleanup(owner.abandon)
        nodes = [operations.create(f"/herd/{number}", flags=rawclient.EPHEMERAL) for number in range(HERD_NODES)]
        bulk.complete(owner, [operations.create("/herd"), operations.multi(nodes)])

        def watch(_: int) -> None:
            watcher = large_clients.connect(leader, self.tls)
            self.addCleanup(watcher.abandon)
            bulk.complete(watcher, [operations.add_watch("/herd")])

        with ThreadPoolExecutor() as pool:
            list(pool.map(watch, range(HERD_WATCHERS)))
        owner.send(rawclient.CLOSE_SESSION)
        time.sleep(STEADY_SECONDS)

    def watch_leak(self) -> None:
        client = loads.connect(self.deploy(f"memoryLimit={LEAK_MEMORY_LIMIT}")[FOLLOWER])
        # The member may disconnect this client.
        with contextlib.suppress(ConnectionError):
            list(bulk.errors(client, bulk.leaked_watches(LEAKED_WATCHES)))
        time.sleep(STEADY_SECONDS)
        client.abandon()

    def idle_fleet(self) -> None:
        bulk.allow_many_connections()
        stopped = self.deploy("maxClientCnxns=0", "ssl.clientAuth=want", f"memoryLimit={IDLE_MEMORY_LIMIT}")[FOLLOWER]
        tally = self.observation.tally
        # Without a certificate, a connection is furthest below what an estimate might charge for it.
        anonymous = ssl.create_default_context(cafile=self.credentials / "ca.pem")
        with contextlib.closing(large_clients.IdleFleet(anonymous, tally)) as fleet:
            fleet.join(self.hosts, [None] * IDLE_CLIENTS)
            with self.terminate(stopped):
                fleet.move(stopped, self.others(stopped))
                time.sleep(STEADY_SECONDS)
                tally.refused_sessions += refusals(self.hosts)
                fleet.count_disconnects()
        wait(lambda: not refusals(self.serving()), "that the members take sessions again")

    def controller(self) -> None:
        hosts = self.deploy(f"memoryLimit={CONTROLLER_MEMORY_LIMIT}")
        large_clients.control(hosts, self.tls, self.observation.tally)

    def password_change(self) -> None:
        host = self.deploy("skipACL=no")[FOLLOWER]
        large_clients.change_password(host, self.tls, self.observation.tally)
        time.sleep(STEADY_SECONDS)

    def swift_holder(self) -> None:
        host, peer = self.deploy()[FOLLOWER], large_clients.swift_client(self.program)
        large_clients.hold_lock(host, peer, self.credentials, self.observation.tally)


LEADER_FAULTS = ("kill", "terminate", "pause", "blackout", "transfer", "reconfiguration", "partition", "slow_disk",
                 "frozen_disk")
FOLLOWER_FAULTS = ("terminate", "partition", "slow_disk")
LOADS = ("steady", "flood", "herd", "watch_leak", "one_megabyte", "twelve_megabytes", "missed_writes",
         "death_during_a_snapshot", "bulk_load", "writes_during_a_join")
LARGE_CLIENTS = ("idle_fleet", "controller", "password_change", "swift_holder")
SCENARIOS: dict[str, Callable[[Run], object]] = {
    **{f"leader_{fault}": partial(Run.survive, fault=fault) for fault in LEADER_FAULTS},
    **{f"follower_{fault}": partial(Run.survive, fault=fault, role=FOLLOWER) for fault in FOLLOWER_FAULTS},
    **{name: getattr(Run, name) for name in LOADS + LARGE_CLIENTS},
}
