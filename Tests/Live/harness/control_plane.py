"""A real Kubernetes API server and controllers, without nodes, in a private network, and Helm."""

import contextlib
import http.client
import json
import os
import pathlib
import secrets
import ssl
import subprocess
import tempfile
import threading
import time
import unittest
from collections.abc import Iterator
from typing import Any

import harness
from harness.private_network import ADDRESS, private_network

Object = dict[str, Any]
PROGRAMS = harness.dependencies.KUBERNETES / "bin"  # type: ignore[attr-defined]
CHART = harness.ROOT / "Packaging/helm/aviary"
PORT = 6443
START_SECONDS = 180
COMMAND_SECONDS = 280
IDLE_SECONDS = 30
BASIC_CONTROLLERS = "statefulset,job,serviceaccount"
# For evictions, uninstalling, and pods that call the API server.
MORE_CONTROLLERS = f"{BASIC_CONTROLLERS},disruption,garbagecollector,root-ca-cert-publisher"

needs_kubernetes = unittest.skipUnless(PROGRAMS.exists(), "Helm and Kubernetes are not installed (needs micromamba)")


def run(program: str, *words: object, home: pathlib.Path, text: str = "",
        seconds: float = COMMAND_SECONDS) -> subprocess.CompletedProcess[str]:
    """Runs helm or kubectl, which see no cluster but the one in `home`."""
    environment = {"PATH": os.environ["PATH"], "HOME": str(home), "KUBECONFIG": str(home / "kubeconfig")}
    return subprocess.run([PROGRAMS / program, *map(str, words)], input=text, env=environment, capture_output=True,
                          text=True, timeout=seconds, check=False)


class ControlPlane:
    def __init__(self, folder: pathlib.Path, gates: str = "") -> None:
        self.folder, self.gates = folder, gates
        self.token = secrets.token_hex()
        self.processes: list[subprocess.Popen[bytes]] = []
        self.connections = threading.local()

    def start(self, controllers: str) -> None:
        folder, key = self.folder, self.folder / "accounts.key"
        subprocess.run(["openssl", "genrsa", "-out", key], check=True, capture_output=True)
        (folder / "tokens").write_text(f"{self.token},admin,1,system:masters\n")
        (folder / "kubeconfig").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {
                "server": f"https://{ADDRESS}:{PORT}", "certificate-authority": str(folder / "apiserver.crt")}}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))
        self.spawn("etcd", f"--data-dir={folder}/etcd")
        self.spawn(
            "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--authorization-mode=RBAC",
            f"--bind-address={ADDRESS}", f"--advertise-address={ADDRESS}", f"--secure-port={PORT}",
            "--endpoint-reconciler-type=none",
            f"--cert-dir={folder}", f"--token-auth-file={folder}/tokens", "--service-cluster-ip-range=192.0.2.0/24",
            f"--service-account-key-file={key}", f"--service-account-signing-key-file={key}",
            f"--service-account-issuer=https://127.0.0.1:{PORT}", "--enable-priority-and-fairness=false",
            # No controller runs that would remove its finalizer from a deleted claim.
            "--disable-admission-plugins=StorageObjectInUseProtection")
        harness.wait_until(self.is_ready, START_SECONDS, "that the API server is ready")
        self.spawn("kube-controller-manager", f"--kubeconfig={folder}/kubeconfig", "--leader-elect=false",
                   "--secure-port=0", f"--root-ca-file={folder}/apiserver.crt", f"--controllers={controllers}")

    def spawn(self, program: str, *options: str) -> None:
        if self.gates and program != "etcd":
            options += (f"--feature-gates={self.gates}",)
        with open(self.folder / f"{program}.log", "wb") as log:
            # Go's garbage collector takes much of the start otherwise.
            self.processes.append(subprocess.Popen([PROGRAMS / program, *options], stdout=log, stderr=log,
                                                   env={"GOGC": "400"}))

    def is_ready(self) -> bool:
        for process in self.processes:
            if process.poll() is not None:
                raise AssertionError("".join(log.read_text()[-2000:] for log in self.folder.glob("*.log")))
        time.sleep(0.3)
        with contextlib.suppress(OSError):
            return self.request("GET", "/readyz")[0] == http.HTTPStatus.OK
        return False

    def stop(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()

    def connect(self, timeout: float | None) -> http.client.HTTPSConnection:
        context = ssl.create_default_context(cafile=self.folder / "apiserver.crt")
        return http.client.HTTPSConnection(ADDRESS, PORT, timeout=timeout, context=context)

    def watch(self, path: str) -> Iterator[dict[str, Object]]:
        """The objects by uid, after each change, until the control plane stops."""
        objects: dict[str, Object] = {}
        with contextlib.closing(self.connect(None)) as connection:
            connection.request("GET", f"{path}?watch=1&resourceVersion=0&timeoutSeconds=86400",
                               headers={"Authorization": f"Bearer {self.token}"})
            for line in connection.getresponse():
                event = json.loads(line)
                uid = event["object"]["metadata"]["uid"]
                objects[uid] = event["object"]
                if event["type"] == "DELETED":
                    del objects[uid]
                yield dict(objects)

    def request(self, method: str, path: str, body: Object | None = None) -> tuple[int, bytes]:
        # Each thread keeps a connection, which the server closes when it has been idle for long.
        used, self.connections.used = getattr(self.connections, "used", None), time.monotonic()
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        try:
            if used is None or self.connections.used - used > IDLE_SECONDS:
                self.connections.own = self.connect(60)
            self.connections.own.request(method, path, body and json.dumps(body),
                                         {"Authorization": f"Bearer {self.token}", "Content-Type": kind})
            response = self.connections.own.getresponse()
            return response.status, response.read()
        except OSError:
            self.connections.used = None
            raise

    def call(self, method: str, path: str, body: Object | None = None) -> Object:
        """Empty if the object is gone, or was replaced by another of its name."""
        status, content = self.request(method, path, body)
        if status in (http.HTTPStatus.NOT_FOUND, http.HTTPStatus.CONFLICT) or b"metadata.uid: Invalid" in content:
            return {}
        if status >= http.HTTPStatus.BAD_REQUEST:
            raise AssertionError(f"{method} {path}: {content.decode()}")
        result: Object = json.loads(content)
        return result


@contextlib.contextmanager
def control_plane(controllers: str, gates: str = "") -> Iterator[ControlPlane]:
    with private_network(), tempfile.TemporaryDirectory(prefix="aviary-kubernetes-") as folder:
        pathlib.Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
        cluster = ControlPlane(pathlib.Path(folder), gates)
        try:
            cluster.start(controllers)
            yield cluster
        finally:
            cluster.stop()
