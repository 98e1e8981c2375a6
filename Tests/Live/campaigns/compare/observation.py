"""Records what stock clients see during a scenario, and the members' peak memory and CPU time."""

import contextlib
import dataclasses
import itertools
import pathlib
import threading
import time

from campaigns.compare.report import Figures
from harness import bulk, witnesses
from harness.deployment import Host, children, wait

SESSION_SECONDS = {"kazoo": 40, "c": 10}
SAMPLE_SECONDS = 0.05


@dataclasses.dataclass
class Tally:
    """What a scenario's own clients saw. It is added to the witnesses' figures."""

    requests: int = 0
    disconnects: int = 0
    lost_sessions: int = 0
    refused_sessions: int = 0


class RoamingWitness(witnesses.Witness):
    """Starts at the first member, and moves on when it is disconnected."""

    def __init__(self, kind: str, hosts: list[Host], credentials: pathlib.Path) -> None:
        self.hosts = hosts
        super().__init__(kind, hosts[0], credentials)

    def command(self, kind: str, _: pathlib.Path) -> list[str]:
        return witnesses.roaming(kind, self.hosts, self.path, SESSION_SECONDS[kind])

    def has_written_since(self, moment: float) -> bool:
        # The first of the two may have been committed before.
        return bool(self.create_times[1:]) and self.create_times[-2] > moment

    def longest_wait(self, began: float, ended: float) -> float:
        times = [began, *(each for each in self.create_times if began < each < ended), ended]
        return max(after - before for before, after in itertools.pairwise(times))


class Observation:
    def __init__(self, hosts: list[Host], credentials: pathlib.Path, cleanup: contextlib.ExitStack) -> None:
        self.hosts = hosts
        self.peak_bytes = 0
        self.tally = Tally()
        # By process, so that a member's time still counts after its restart.
        self.cpu_seconds: dict[int, float] = {}
        self.is_over = threading.Event()
        cleanup.callback(self.is_over.set)
        threading.Thread(target=self.sample, daemon=True).start()
        client = hosts[0].client()
        client.create("/beacon")
        client.close_session()
        self.witnesses: list[RoamingWitness] = []
        for first, kind in itertools.product(range(len(hosts)), SESSION_SECONDS):
            self.witnesses.append(RoamingWitness(kind, hosts[first:] + hosts[:first], credentials))
            cleanup.callback(self.witnesses[-1].stop)
        wait(lambda: all(each.has_written_since(0) for each in self.witnesses), "that every client writes")
        self.began = time.monotonic()
        self.cpu_seconds_before = sum(self.cpu_seconds.values())

    def sample(self) -> None:
        while not self.is_over.wait(SAMPLE_SECONDS):
            self.peak_bytes = max(self.peak_bytes, *map(bulk.anonymous_bytes, self.hosts))
            for pid in (host.process.pid for host in self.hosts):
                with contextlib.suppress(OSError):
                    self.cpu_seconds[pid] = bulk.cpu_seconds(pid)

    def expired(self, host: Host) -> list[RoamingWitness]:
        """A witness takes its lock only once."""
        client = host.client()
        found = [each for each in self.witnesses if not children(client, f"{each.path}/lock")]
        client.close_session()
        return found

    def wait_for_clients(self, host: Host) -> None:
        """Waits until each client writes again, or `host` shows that it has lost its session."""
        moment = time.monotonic()

        def is_settled() -> bool:
            time.sleep(0.25)
            silent = {each for each in self.witnesses if not each.has_written_since(moment)}
            with contextlib.suppress(OSError):
                return not silent or silent <= set(self.expired(host))
            return False

        wait(is_settled, "that every client writes again")

    def finish(self, host: Host) -> Figures:
        self.wait_for_clients(host)
        ended = time.monotonic()
        if wrong := [text for each in self.witnesses for text in each.wrong]:
            raise AssertionError(f"writes were lost or repeated: {wrong}")
        words = [line.split()[0] for each in self.witnesses for line in each.disturbances]
        writes = sum(self.began < moment < ended for each in self.witnesses for moment in each.create_times)
        return Figures(
            longest_wait=max(each.longest_wait(self.began, ended) for each in self.witnesses),
            errors=words.count("failed"),
            disconnects=words.count("disconnected") + self.tally.disconnects,
            lost_sessions=len(self.expired(host)) + self.tally.lost_sessions,
            peak_mebibytes=self.peak_bytes / (1 << 20),
            cpu_seconds=sum(self.cpu_seconds.values()) - self.cpu_seconds_before,
            refused_sessions=self.tally.refused_sessions + refusals(self.hosts),
            requests_per_second=(writes + self.tally.requests) / (ended - self.began))


def refusals(hosts: list[Host]) -> int:
    """The number of serving members that take no new session."""
    return sum(not host.accepts_writes() for host in hosts if host.mode())
