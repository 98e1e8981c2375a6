"""A base class for tests of the Helm chart, with a client that writes throughout and a watch on all pods."""

import contextlib
import itertools
import json
import pathlib
import re
import socket
import ssl
import subprocess
import tempfile
import threading
import unittest
from collections.abc import Callable
from typing import cast

import harness
from harness import control_plane, rawclient
from harness.control_plane import CHART, ControlPlane, Object
from harness.kubelet import Kubelet, Pod

WAIT_SECONDS = 120
SESSION_MILLISECONDS = 40_000
# A server's own nodes: /, /zookeeper and two below it; `srvr` counts the root twice.
EMPTY_TREE_NODES = 5
NAMESPACES = (f"test-{number}" for number in itertools.count(1))


def wait(condition: Callable[[], object], what: str) -> None:
    harness.wait_until(condition, WAIT_SECONDS, what)


class Workload:
    """One session that creates nodes through any ready pod, and a check of every server, until `stop`."""

    def __init__(self, kubelet: Kubelet, name: str, tls: ssl.SSLContext | None = None) -> None:
        self.kubelet, self.name, self.tls = kubelet, name, tls
        self.acknowledged: list[str] = []
        self.sessions: list[tuple[int, bytes]] = []
        self.violations: list[str] = []
        self.samples = 0
        self.last_zxid = 0
        self.stopping = threading.Event()
        self.threads = [kubelet.background(self.write)]
        self.progress()
        self.threads.append(kubelet.background(self.watch))

    def servers(self) -> list[Pod]:
        return [pod for pod in self.kubelet.running() if re.fullmatch(rf"{self.name}-\d+", pod.name)]

    def endpoint(self, pod: Pod) -> tuple[str, int]:
        return pod.address, 3181 if self.tls else 2181

    def write(self) -> None:
        numbers = itertools.count()
        for turn in itertools.count():
            if self.stopping.wait(0.05):
                return
            if ready := [pod for pod in self.servers() if pod.is_ready]:
                with contextlib.suppress(OSError):
                    self.write_through(ready[turn % len(ready)], numbers)

    def write_through(self, pod: Pod, numbers: "itertools.count[int]") -> None:
        session = self.sessions[-1] if self.sessions and self.last_zxid else None
        try:
            client = rawclient.RawClient(self.endpoint(pod), SESSION_MILLISECONDS, session, self.last_zxid, 5.0,
                                         tls=self.tls)
        except rawclient.Refused:
            self.last_zxid = 0
            return
        with contextlib.closing(client.socket):
            if session is None:
                self.sessions.append(client.session)
                self.last_zxid = client.create("/app").zxid
            for number in itertools.islice(numbers, 20):
                reply = client.create(f"/app/{number}")
                if reply.error == rawclient.OK:
                    self.acknowledged.append(str(number))
                    self.last_zxid = reply.zxid
                self.stopping.wait(0.05)

    def status(self, pod: Pod) -> dict[str, str]:
        """The fields of `srvr`; none without a quorum."""
        with contextlib.suppress(OSError), contextlib.ExitStack() as stack:
            connection = stack.enter_context(socket.create_connection(self.endpoint(pod), 1))
            if self.tls:
                connection = stack.enter_context(self.tls.wrap_socket(connection))
            connection.sendall(b"srvr")
            return dict(re.findall(r"^([\w ]+): (.*)$", connection.makefile().read(), re.MULTILINE))
        return {}

    def leader(self) -> Pod:
        return next(pod for pod in self.servers() if self.status(pod).get("Mode") == "leader")

    def watch(self) -> None:
        while not self.stopping.wait(0.2):
            leaders = []
            for pod in self.servers():
                status = self.status(pod)
                self.samples += "Mode" in status
                if int(status.get("Node count", EMPTY_TREE_NODES + 1)) <= EMPTY_TREE_NODES:
                    self.violations.append(f"{pod.name} serves an empty tree")
                if status.get("Mode") in ("leader", "standalone"):
                    leaders.append(pod)
            # The pods were asked one after the other, so the first must still lead.
            if len(leaders) > 1 and self.status(leaders[0]).get("Mode") in ("leader", "standalone"):
                self.violations.append(f"{[pod.name for pod in leaders]} lead at once")

    def progress(self) -> None:
        goal = len(self.acknowledged) + 5
        wait(lambda: len(self.acknowledged) >= goal, "that writes succeed")

    def client(self, pod: Pod) -> rawclient.RawClient:
        return rawclient.RawClient(self.endpoint(pod), tls=self.tls, limit=30)

    def read(self, pod: Pod, code: int, path: str) -> rawclient.Reader:
        """Tries again while the pod rejoins after an election."""
        def attempt() -> rawclient.Reader | None:
            with contextlib.suppress(OSError):
                client = self.client(pod)
                client.call(rawclient.SYNC, rawclient.text("/"))
                reply: rawclient.Reply = client.call(code, rawclient.watch_record(path))
                client.close_session()
                if reply.error:
                    raise AssertionError(f"{pod.name} answers {reply.error} for {path}")
                return reply.body
            return None

        body: rawclient.Reader = harness.wait_until(attempt, WAIT_SECONDS, f"that {pod.name} answers")
        return body

    def nodes(self, pod: Pod) -> set[str]:
        body = self.read(pod, rawclient.GET_CHILDREN2, "/app")
        return {body.text() for _ in range(body.unpack(">i"))}

    def voters(self, pod: Pod) -> list[int]:
        text = self.read(pod, rawclient.GET_DATA, "/zookeeper/config").text()
        return sorted(map(int, re.findall(r"server\.(\d+)=\S+:participant", text)))

    def stop(self) -> None:
        self.stopping.set()
        for thread in self.threads:
            thread.join()


class ChartCase(unittest.TestCase):
    """Has a namespace that admits only pods of the `restricted` level. The release is `zk`."""

    cluster: ControlPlane
    name = "zk-zookeeper"

    @classmethod
    def setUpClass(cls) -> None:
        stack = contextlib.ExitStack()
        cls.addClassCleanup(stack.close)
        cls.cluster = stack.enter_context(control_plane.control_plane())

    def setUp(self) -> None:
        self.namespace = next(NAMESPACES)
        self.cluster.call("POST", "/api/v1/namespaces", {
            "metadata": {"name": self.namespace, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        folder = tempfile.TemporaryDirectory(prefix="aviary-node-")
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        self.kubelet = Kubelet(self.cluster, self.namespace, self.folder)
        self.addCleanup(lambda: self.assertFalse(self.kubelet.errors, "\n".join(self.kubelet.errors)))
        self.addCleanup(self.kubelet.stop)
        # The harness needs only `log_tail` and `stop`.
        node = cast(harness.Server, self.kubelet)
        harness.servers.append(node)
        self.addCleanup(harness.servers.remove, node)
        self.values: Object = {"minReadySeconds": 0, "preAllocSize": 64, "hooks": {"timeoutSeconds": 100}}
        wait(lambda: self.kubelet.call("GET", "serviceaccounts/default"), "that the controllers run")

    def attempt(self, program: str, *words: object, text: str = "") -> subprocess.CompletedProcess[str]:
        return control_plane.run(program, "--namespace", self.namespace, *words, home=self.cluster.folder, text=text)

    def succeed(self, program: str, *words: object, text: str = "") -> str:
        done = self.attempt(program, *words, text=text)
        self.assertEqual(0, done.returncode, done.stderr)
        return done.stdout

    def upgrade(self, *options: str, release: str = "zk", chart: pathlib.Path = CHART, **values: object) -> None:
        """Installs or upgrades, with these values in addition to the earlier ones."""
        self.values |= values
        self.succeed("helm", "upgrade", "--install", release, chart, "--values=-", "--timeout=200s", *options,
                     text=json.dumps(self.values))

    def refusal(self, **values: object) -> str:
        """The log of the hook that refuses an upgrade, which must leave the StatefulSet as it was."""
        path = f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/{self.name}"
        before = self.cluster.call("GET", path)["spec"]
        done = self.attempt("helm", "upgrade", "zk", CHART, "--values=-", text=json.dumps(self.values | values))
        self.assertIn("pre-upgrade hooks failed", done.stderr)
        self.assertEqual(before, self.cluster.call("GET", path)["spec"])
        return self.kubelet.latest(f"{self.name}-prepare").log.read_text()

    def pod(self, ordinal: int) -> Pod:
        return self.kubelet.latest(f"{self.name}-{ordinal}")

    def start_workload(self, tls: ssl.SSLContext | None = None) -> None:
        self.workload = Workload(self.kubelet, self.name, tls)
        self.addCleanup(self.workload.stop)

    def crash(self, *ordinals: int) -> None:
        """The pods' nodes fail, until `resume`."""
        pods = [self.pod(ordinal) for ordinal in ordinals]
        self.kubelet.held |= {pod.name for pod in pods}
        for pod in pods:
            pod.crash()
        for pod in pods:
            pod.thread.join()

    def resume(self, *ordinals: int) -> None:
        self.kubelet.held -= {f"{self.name}-{ordinal}" for ordinal in ordinals}

    def lose_volume(self, ordinal: int) -> None:
        """Of a pod that is down. The controller makes a new claim for its successor."""
        self.kubelet.call("DELETE", f"persistentvolumeclaims/data-{self.name}-{ordinal}")
        self.kubelet.call("DELETE", f"pods/{self.name}-{ordinal}")

    def wait_for_log(self, ordinal: int, text: str) -> None:
        wait(lambda: text in self.pod(ordinal).log.read_text(), f'"{text}" in the log of pod {ordinal}')

    def assert_healthy(self, count: int, first_id: int = 1) -> None:
        """Exactly this many pods are ready voters, each has every acknowledged write, and no container has failed."""
        workload = self.workload
        wait(lambda: [pod.is_ready for pod in workload.servers()] == [True] * count, f"that {count} pods are ready")
        workload.progress()
        acknowledged = set(workload.acknowledged)
        for pod in workload.servers():
            self.assertEqual(set(), acknowledged - workload.nodes(pod), pod.name)
            self.assertEqual(list(range(first_id, first_id + count)), workload.voters(pod), pod.name)
            self.assertEqual(0, pod.restarts, pod.name)
        self.assertEqual([], workload.violations)
        self.assertGreater(workload.samples, 0)
