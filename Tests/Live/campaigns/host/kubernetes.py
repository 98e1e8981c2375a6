"""The chart on a node with a real kubelet, containerd and kube-proxy. The control plane and CoreDNS run outside it."""

import json
import re
import shutil
import subprocess

from campaigns.host import node_images
from campaigns.host.case import note
from campaigns.host.containers import ImageCase, conda_program
from campaigns.host.guest import ADDRESS, OUTSIDE, PATIENCE_SECONDS, wait
from harness import control_plane, dependencies, manual, rawclient
from harness.background_writer import BackgroundWriter

CONTROLLERS = f"{control_plane.MORE_CONTROLLERS},endpointslice,persistentvolume-binder"
PODS, SERVICES = "10.88.0.0/24", "192.0.2.0/24"
MAXIMUM_PODS = 5
CONTAINERD = f"""version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{node_images.PAUSE}"
cni = {{bin_dir = "/usr/lib/cni", conf_dir = "/etc/cni/net.d"}}"""
NETWORK = {"cniVersion": "0.4.0", "name": "pods", "type": "bridge", "isDefaultGateway": True, "hairpinMode": True,
           "ipam": {"type": "host-local", "subnet": PODS}}
KUBELET = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
    "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
    "authorization": {"mode": "AlwaysAllow"}, "clusterDNS": [OUTSIDE], "clusterDomain": "cluster.local",
    "syncFrequency": "20s",
}
VALUES = "image.tag=latest,image.pullPolicy=Never,resources.limits.memory=512Mi"
# At full speed, the polling of the kubelet and five pods takes all of an emulated processor.
EMULATED_CLOCK_FACTOR = 4


class Writer(BackgroundWriter):
    """Creates nodes through the Service, in one session. Its expiry is a fault."""

    interval_seconds = 2.0

    def __init__(self, address):
        super().__init__()
        self.address, self.client, self.session, self.acknowledged = address, None, None, []

    def write(self):
        try:
            if not self.client:
                self.client = rawclient.RawClient(self.address, PATIENCE_SECONDS * 1000, self.session)
                self.session = self.client.session
            reply = self.client.create("/written-", flags=rawclient.SEQUENCE)
            if reply.error == rawclient.OK:
                self.acknowledged.append(reply.body.text())
        except OSError:
            if self.client:
                self.client.abandon()
            self.client = None


class Chart(ImageCase):
    @classmethod
    def download(cls):
        dependencies.populate(dependencies.KUBERNETES, dependencies.install_kubernetes)
        cls.coredns = conda_program("coredns=1.8")

    def setUp(self):
        self.home = self.guest.folder / "cluster"
        self.home.mkdir()
        # Nothing undoes the node's setup, so a later case needs a fresh guest.
        self.addCleanup(self.guest.kill)
        super().setUp()
        for name in ("kubelet", "kube-proxy"):
            shutil.copy(control_plane.PROGRAMS / name, self.guest.share)
        for step in (self.load_images, self.start_control_plane, self.start_node):
            note(step.__name__.replace("_", " "))
            step()

    def load_images(self):
        build = manual.blocks("install.md", "Containers")[0][0]
        self.guest.run("cd /share/clone", f"docker image inspect aviary || {build}")
        disk = node_images.make_disk(self.guest)
        # The reboot also removes Docker's firewall rules.
        if self.guest.uses_kvm:
            self.guest.reboot()
        else:
            note(f"the guest's clock runs at 1/{EMULATED_CLOCK_FACTOR} of its speed")
            self.guest.reboot_with_slow_clock(EMULATED_CLOCK_FACTOR)
        self.guest.plug_in(disk)
        self.guest.wait_for(f"mount LABEL={node_images.LABEL} /var/lib/containerd")

    def start_control_plane(self):
        self.cluster = control_plane.ControlPlane(self.home)
        self.addCleanup(self.cluster.stop)
        self.cluster.start(CONTROLLERS)
        self.cluster.spawn("kube-scheduler", f"--kubeconfig={self.home}/kubeconfig", "--leader-elect=false",
                           "--secure-port=0")
        (self.home / "Corefile").write_text(
            f". {{\n bind {OUTSIDE}\n kubernetes cluster.local in-addr.arpa {{\n"
            f"  kubeconfig {self.home}/kubeconfig test\n }}\n}}\n")
        resolver = self.enterContext(subprocess.Popen([self.coredns, "-quiet", "-conf", self.home / "Corefile"]))
        self.addCleanup(resolver.kill)
        for network in (PODS, SERVICES):
            subprocess.run(["ip", "route", "replace", network, "via", ADDRESS], check=True)
        node = {"key": "kubernetes.io/hostname", "operator": "In", "values": [ADDRESS]}
        for number in range(MAXIMUM_PODS):
            self.guest.run(f"mkdir -p /srv/volume-{number}")
            self.cluster.call("POST", "/api/v1/persistentvolumes", {"metadata": {"name": f"volume-{number}"}, "spec": {
                "capacity": {"storage": "8Gi"}, "accessModes": ["ReadWriteOnce"],
                "local": {"path": f"/srv/volume-{number}"},
                "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [node]}]}}}})

    def start_node(self):
        self.guest.write("/etc/kubernetes/kubeconfig", self.tool("kubectl config view --flatten"))
        self.guest.write("/etc/kubernetes/kubelet.json", json.dumps(KUBELET))
        self.guest.write("/etc/containerd/config.toml", CONTAINERD)
        self.guest.write("/etc/cni/net.d/pods.conf", json.dumps(NETWORK))
        common = f"--kubeconfig /etc/kubernetes/kubeconfig --hostname-override {ADDRESS}"
        self.guest.run(
            "systemctl restart containerd", "modprobe -a overlay br_netfilter", "install /share/kube* /usr/local/bin",
            f"systemd-run --unit kubelet -E GOGC=400 kubelet {common} --config /etc/kubernetes/kubelet.json",
            f"systemd-run --unit kube-proxy kube-proxy {common}")
        wait(lambda: " Ready " in self.tool("kubectl get nodes"), "the node is ready", pause_seconds=3)
        # The controller that would do this also evicts the pods of a slow node.
        self.tool(f"kubectl taint node {ADDRESS} node.kubernetes.io/not-ready-")

    def tool(self, command):
        done = control_plane.run(*command.split(), home=self.home, seconds=3 * PATIENCE_SECONDS)
        self.assertEqual(0, done.returncode, f"{command}\n{done.stdout}{done.stderr}")
        return done.stdout

    def evidence(self):
        logs = self.guest.attempt("uptime; journalctl --unit kubelet --lines 20; tail -n 20 /var/log/pods/*/*/*.log")[1]
        return control_plane.run("kubectl", "get", "pods,events", home=self.home).stdout + logs

    def helm(self, verb, options):
        note(f"helm {verb} {options}")
        self.tool(f"helm {verb} zk {control_plane.CHART} {options} --timeout {2 * PATIENCE_SECONDS}s")
        self.tool("kubectl rollout status statefulset/zk-zookeeper")

    def pods(self):
        pods = self.cluster.call("GET", "/api/v1/namespaces/default/pods")["items"]
        return {pod["metadata"]["uid"]: pod["status"] for pod in pods
                if re.fullmatch(r"zk-zookeeper-\d", pod["metadata"]["name"])}

    def check(self, count):
        """Each pod knows `count` voters, and has every acknowledged write. Returns the pods' ids."""
        wait(lambda: len(self.pods()) == count, f"{count} pods are left")
        self.writer.wait_for_more(3, PATIENCE_SECONDS)
        acknowledged, pods = set(self.writer.acknowledged), self.pods()
        for pod in pods.values():
            self.assertEqual(0, pod["containerStatuses"][0]["restartCount"])
            # Opening a session is a write, so the pod has applied all earlier ones.
            client = rawclient.RawClient((pod["podIP"], 2181), PATIENCE_SECONDS * 1000, limit=PATIENCE_SECONDS)
            members = client.call(rawclient.GET_DATA, rawclient.watch_record("/zookeeper/config")).body.text()
            self.assertEqual(count, members.count(":participant"))
            body = client.call(rawclient.GET_CHILDREN2, rawclient.watch_record("/")).body
            self.assertEqual(set(), acknowledged - {f"/{body.text()}" for _ in range(body.unpack(">i"))})
            client.close_session()
        self.assertIn(f"{count} voters", self.tool("kubectl exec zk-zookeeper-0 -- aviary ensemble status"))
        note(f"{count} voters have all {len(acknowledged)} acknowledged writes")
        return set(pods)

    def test_install_upgrade_and_scale(self):
        self.helm("install", f"--set {VALUES}")
        self.tool(f"helm test zk --timeout {PATIENCE_SECONDS}s")
        self.writer = Writer((self.tool("kubectl get service zk-zookeeper -o jsonpath={.spec.clusterIP}"), 2181))
        self.addCleanup(self.writer.stop)
        self.writer.start()
        installed = self.check(3)
        self.helm("upgrade", "--reuse-values --set snapCount=50000")
        upgraded = self.check(3)
        self.assertFalse(installed & upgraded, "a pod was not replaced")
        for count in (MAXIMUM_PODS, 3):
            self.helm("upgrade", f"--reuse-values --set replicaCount={count}")
            self.assertLessEqual(upgraded, self.check(count), "scaling replaced a pod")
