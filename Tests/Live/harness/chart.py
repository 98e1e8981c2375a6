"""A base class for tests of the Helm chart, on a real control plane."""

import base64
import contextlib
import itertools
import json
import pathlib
import shutil
import ssl
import subprocess
import tempfile
import time
import unittest
from collections.abc import Callable
from typing import cast

import harness
from harness import certificates, control_plane
from harness.control_plane import CHART, ControlPlane, Object
from harness.kubelet import Kubelet, Pod
from harness.quorum_audit import QuorumAudit
from harness.workload import WAIT_SECONDS, Workload, wait

APACHE_CHART = harness.FIXTURES / "kubernetes/apache-chart"
NAMESPACES = (f"test-{number}" for number in itertools.count(1))


def slowly(condition: Callable[[], object]) -> Callable[[], object]:
    """For a condition that is expensive to check."""
    def check() -> object:
        if not (result := condition()):
            time.sleep(0.5)
        return result
    return check


class ChartCase(unittest.TestCase):
    """Has a namespace that admits only pods of the `restricted` level. The release is `zk`."""

    cluster: ControlPlane
    controllers = control_plane.BASIC_CONTROLLERS
    gates = ""
    name = "zk-zookeeper"
    # How clients connect, after `encrypt`.
    tls: ssl.SSLContext | None = None

    @classmethod
    def setUpClass(cls) -> None:
        stack = contextlib.ExitStack()
        cls.addClassCleanup(stack.close)
        cls.cluster = stack.enter_context(control_plane.control_plane(cls.controllers, cls.gates))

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
        self.addCleanup(lambda: harness.stopped_logs.append(node.log_tail()))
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

    def try_upgrade(self, *options: str, **values: object) -> subprocess.CompletedProcess[str]:
        """An upgrade that may fail. Later ones do not have its values."""
        return self.attempt("helm", "upgrade", "zk", CHART, "--values=-", *options,
                            text=json.dumps(self.values | values))

    def render(self, *options: str, **values: object) -> str:
        self.values |= values
        return self.succeed("helm", "template", "zk", CHART, "--values=-", *options, text=json.dumps(self.values))

    def apply(self, **values: object) -> None:
        """Installs or upgrades with neither hooks nor `lookup`."""
        self.succeed("kubectl", "apply", "--server-side", "--force-conflicts", "--filename=-",
                     text=self.render("--no-hooks", **values))

    def run_hook(self, command: str, outcome: str, **values: object) -> str:
        """Runs a hook as Argo CD does, without `lookup`. Returns its log once the job is `complete` or `failed`."""
        job = f"{self.name}-{command}"
        documents = self.render("--skip-tests", **values).split("\n---\n")
        self.succeed("kubectl", "delete", "job", job, "--ignore-not-found")
        self.succeed("kubectl", "create", "--filename=-",
                     text=next(each for each in documents if f'name: "{job}"' in each))
        self.succeed("kubectl", "wait", f"--for=condition={outcome}", f"job/{job}", "--timeout=150s")
        return self.kubelet.latest(job).log.read_text()

    def secret(self, name: str, files: dict[str, bytes]) -> None:
        data = {key: base64.b64encode(content).decode() for key, content in files.items()}
        manifest = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "data": data}
        self.succeed("kubectl", "apply", "--server-side", "--filename=-", text=json.dumps(manifest))

    def fix_superuser(self) -> None:
        """Without this, each `render` has another password."""
        self.secret("super", {"superuser-password": b"secret"})
        self.values["auth"] = {"superuser": {"existingSecret": "super"}}

    def tls_secret(self, folder: certificates.Folder, name: str, ca: str, extensions: str) -> None:
        folder.issue(name, ca, certificates.LEAF + extensions)
        files = {"tls.crt": f"{name}.crt", "tls.key": f"{name}.key", "ca.crt": f"{ca}.crt"}
        self.secret(name, {key: (folder / file).read_bytes() for key, file in files.items()})

    def encrypt(self) -> tuple[certificates.Folder, str]:
        """Adds the values for TLS on all ports. Returns the certificates, and the servers' extensions."""
        folder = certificates.Folder()
        self.addCleanup(shutil.rmtree, folder.path)
        domain = f"{self.namespace}.svc.cluster.local"
        hosts = f"subjectAltName=DNS:*.zk-zookeeper-headless.{domain},DNS:*.copy-zookeeper-headless.{domain}\n"
        for ca, secret in (("clients-ca", "server"), ("members-ca", "member")):
            self.tls_secret(folder, secret, folder.issue(ca, ext=certificates.CA), hosts)
        self.tls_secret(folder, "admin", "clients-ca", "")
        client = {"enabled": True, "auth": "need", "existingSecret": "server", "adminSecret": "admin",
                  "adminSubject": "CN=admin"}
        self.values |= {"tls": {"client": client, "quorum": {"enabled": True, "existingSecret": "member"}},
                        "service": {"disableBaseClientPort": True}}
        self.tls = folder.context(folder.issue("app", "clients-ca"))
        return folder, hosts

    def stateful_set(self) -> Object:
        return self.cluster.call("GET", f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/{self.name}")

    def refusal(self, **values: object) -> str:
        """The log of the hook that refuses an upgrade, which must leave the StatefulSet as it was."""
        before = self.stateful_set()["spec"]
        self.assertIn("pre-upgrade hooks failed", self.try_upgrade(**values).stderr)
        self.assertEqual(before, self.stateful_set()["spec"])
        return self.kubelet.latest(f"{self.name}-prepare").log.read_text()

    def pod(self, ordinal: int) -> Pod:
        return self.kubelet.latest(f"{self.name}-{ordinal}")

    def install_apache(self, count: int) -> None:
        self.succeed("helm", "install", "zk", APACHE_CHART, "--wait", f"--set=replicaCount={count}")
        self.start_workload()

    def start_workload(self) -> None:
        self.workload = Workload(self.kubelet, self.name, self.tls)
        self.addCleanup(self.workload.stop)

    def start_audit(self) -> None:
        """From now on, a pod that stops while the quorum needs it is a violation."""
        self.audit = QuorumAudit(self.workload)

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

    def delete(self, *ordinals: int) -> None:
        """Deletes pods, and waits by uid: `kubectl delete` can wait forever beside a successor of the same name."""
        def uids() -> set[str]:
            pods = (self.kubelet.call("GET", f"pods/{name}") for name in names)
            return {pod["metadata"]["uid"] for pod in pods if pod}

        names = [f"{self.name}-{ordinal}" for ordinal in ordinals]
        deleted = uids()
        self.succeed("kubectl", "delete", "pod", "--wait=false", *names)
        wait(lambda: not deleted & uids(), "that the pods are gone")

    def lose_volume(self, ordinal: int) -> None:
        """Of a pod that is down. The controller makes a new claim for its successor."""
        self.kubelet.call("DELETE", f"persistentvolumeclaims/data-{self.name}-{ordinal}")
        self.kubelet.call("DELETE", f"pods/{self.name}-{ordinal}")

    def break_containers(self, is_broken: Callable[[Object], bool], *ordinals: int) -> None:
        """Such containers no longer start, and these pods' servers die."""
        self.kubelet.cannot_run = is_broken
        for container in [self.pod(ordinal).container for ordinal in ordinals]:
            assert container
            container.kill()

    def wait_for_log(self, ordinal: int, text: str) -> None:
        """Ignores a pod that has ended: until its successor starts, it is the latest of its name."""
        def is_logged() -> bool:
            pod = self.pod(ordinal)
            return pod.thread.is_alive() and text in pod.log.read_text()

        wait(is_logged, f'"{text}" in the log of pod {ordinal}')

    def is_rolled_out(self) -> bool:
        """Whether exactly the StatefulSet's pods exist, and all have its template and serve."""
        current = self.stateful_set()
        pods = self.workload.servers()
        revision = current["status"].get("updateRevision")
        return bool(
            current["status"].get("observedGeneration") == current["metadata"]["generation"]
            and len(pods) == current["spec"]["replicas"]
            and all(pod.manifest["metadata"]["labels"]["controller-revision-hash"] == revision
                    and pod.is_ready and not pod.deleted.is_set() and "Mode" in self.workload.status(pod)
                    for pod in pods))

    def assert_converges(self, count: int, seconds: float = 2 * WAIT_SECONDS) -> None:
        """For changes that no hook waits for."""
        def has_converged() -> bool:
            return self.is_rolled_out() and all(
                self.workload.voters(pod) == list(range(1, count + 1)) for pod in self.workload.servers())

        harness.wait_until(slowly(has_converged), seconds, f"that {count} pods have the template, and vote")
        self.assert_healthy(count)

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
