"""Checks, from outside the pods, that no pod's orderly stop takes the quorum away."""

import contextlib
import http.client
import json
import threading
from collections.abc import Iterator

from harness.control_plane import Object
from harness.kubelet import Pod
from harness.workload import WAIT_SECONDS, Workload

METRICS_PORT = 9141
# After this time, pods stop if no pod that stays is serving.
TEARDOWN_SECONDS = 30


def is_running(pod: Pod) -> bool:
    container = pod.container
    return bool(pod.is_connected and container and "start" in container.command and container.process.poll() is None)


def report(pod: Pod) -> Object:
    """The pod's `/readyz?pod`; empty if it does not answer."""
    connection = http.client.HTTPConnection(pod.address, METRICS_PORT, WAIT_SECONDS)
    with contextlib.closing(connection), contextlib.suppress(OSError, ValueError, http.client.HTTPException):
        connection.request("GET", "/readyz?pod")
        return dict(json.loads(connection.getresponse().read()))
    return {}


class QuorumAudit:
    """Adds to the workload's violations. The pods' ids must begin at 1."""

    def __init__(self, workload: Workload) -> None:
        self.workload = workload
        self.stops = 0
        # Stops that took the quorum away, but that the pods' rule allows.
        self.excused = 0
        self.lock = threading.Lock()
        # Pods that had decided to stop before a fault.
        self.committed: set[str] = set()
        workload.kubelet.on_termination = self.check

    def votes(self) -> tuple[set[int], set[int]]:
        """The newest list of voters, and those of them that run with data."""
        reports = {self.id(pod): report(pod) for pod in self.workload.servers() if is_running(pod)}
        holders = {number for number, each in reports.items() if each and not each.get("empty")}
        lists = [reports[number]["membership"] for number in holders if reports[number].get("membership")]
        voters = set(max(lists, key=lambda each: each["version"])["voters"]) if lists else set()
        return voters, holders & voters

    def has_quorum(self) -> bool:
        voters, running = self.votes()
        return 2 * len(running) > len(voters)

    @staticmethod
    def id(pod: Pod) -> int:
        return int(pod.name.rpartition("-")[2]) + 1

    def check(self, pod: Pod) -> None:
        if not pod.name.removeprefix(f"{self.workload.name}-").isdigit():
            return
        with self.lock:
            self.stops += 1
            voters, running = self.votes()
            was_needed = self.id(pod) in voters and 2 * len(running) <= len(voters) < 2 * (len(running) + 1)
            is_teardown = pod.waited_seconds >= TEARDOWN_SECONDS and not any(
                each.is_ready and not each.deleted.is_set() for each in self.workload.servers())
            if not was_needed or pod.uid not in self.workload.served:
                return
            if is_teardown or pod.uid in self.committed:
                self.excused += 1
            else:
                self.workload.violations.append(f"{pod.name} stopped, and left {running} of the voters {voters}")

    @contextlib.contextmanager
    def fault(self) -> Iterator[None]:
        """Around the loss of a pod, which cannot undo another pod's decision to stop."""
        with self.lock:
            yield
            for pod in self.workload.servers():
                if pod.deleted.is_set() and report(pod).get("agent", {"hasClaim": True})["hasClaim"]:
                    self.committed.add(pod.uid)
