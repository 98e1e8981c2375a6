"""The members' lines name the plaintext port only while clients can reach it, so that Curator can use TLS there.

With EARLIER_AVIARY, the releases of the earlier chart run that program.
"""

import re

from harness import control_plane, marks, rawclient, recordings
from harness.chart import ChartCase, slowly, wait
from harness.curator_session import CuratorSession
from harness.initialized import NETTY


def service(is_closed):
    return {"disableBaseClientPort": is_closed}


@marks.only_aviary
@marks.only_in_full
@marks.needs_openssl
@marks.needs_curator
@control_plane.needs_kubernetes
class ClientPorts(ChartCase):
    def setUp(self):
        super().setUp()
        self.fix_superuser()
        self.certificates, _ = self.encrypt()

    def host(self, ordinal):
        return f"{self.name}-{ordinal}.{self.name}-headless.{self.namespace}.svc.cluster.local"

    def curator(self):
        settings = {"client.secure": "true", "clientCnxnSocket": NETTY, "ssl.keyStore.location": "app.pem",
                    "ssl.trustStore.location": "clients-ca.pem"}
        (self.certificates / "client.properties").write_text(
            "".join(f"zookeeper.{key}={value}\n" for key, value in settings.items()))
        # The pods' names are in a file. They get new addresses much faster here than on a cluster, so Java caches none.
        flags = [f"-Djdk.net.hosts.file={self.kubelet.images.etc}/hosts", "-Dsun.net.inetaddr.ttl=0",
                 "-Dsun.net.inetaddr.negative.ttl=0"]
        servers = ",".join(f"{self.host(ordinal)}:3181" for ordinal in range(3))
        return CuratorSession(self, servers, self.certificates.path, flags)

    def listed_ports(self, pod):
        return re.findall(r";\S*:(\d+)", self.workload.read(pod, rawclient.GET_DATA, "/zookeeper/config").text())

    def assert_ports(self, is_closed, count=3):
        """TLS works at every listed client address, and a closed port serves only its own pod."""
        self.assert_healthy(count)
        for pod in self.workload.servers():
            self.assertEqual([] if is_closed else ["2181"] * count, self.listed_ports(pod), pod.name)
            self.assertEqual(0, pod.container.execute("aviary", "status", "127.0.0.1:2181").returncode, pod.name)
            if is_closed:
                self.assertRaises(ConnectionRefusedError, rawclient.ask, (pod.address, 2181), "srvr")
            else:
                rawclient.RawClient((pod.address, 2181), tls=self.tls).close_session()
        self.assertEqual(1, len(self.workload.sessions))

    def install(self, **options):
        self.upgrade("--wait", **options)
        self.start_workload()
        self.start_audit()

    def restart_twice_under_curator(self, is_closed):
        self.install(service=service(is_closed))
        self.assert_ports(is_closed)
        curator = self.curator()
        for limit in (70, 80):
            self.upgrade("--wait", maxClientCnxns=limit)
            curator.assert_is_kept()
        self.assert_ports(is_closed)

    def test_curator_keeps_its_session_through_two_rollouts_with_an_open_port(self):
        self.restart_twice_under_curator(is_closed=False)

    def test_curator_keeps_its_session_through_two_rollouts_with_a_closed_port(self):
        self.restart_twice_under_curator(is_closed=True)

    def test_a_port_closes_under_curator_opens_and_closes_while_the_ensemble_grows(self):
        self.kubelet.volume_delay = lambda: 2
        self.install(service=service(is_closed=False))
        self.upgrade(service=service(is_closed=True), updateStrategy={"type": "OnDelete"})
        wait(slowly(lambda: not self.listed_ports(self.pod(0))), "that the lines lose their ports")
        curator = self.curator()
        self.upgrade("--wait", updateStrategy={"type": "RollingUpdate"})
        self.assert_ports(is_closed=True)
        curator.assert_is_kept()

        self.upgrade("--wait", service=service(is_closed=False))
        self.assert_ports(is_closed=False)
        self.upgrade("--wait", service=service(is_closed=True), replicaCount=5)
        self.assert_converges(5)
        wait(slowly(lambda: not self.listed_ports(self.pod(0))), "that the lines lose their ports")
        self.assert_ports(is_closed=True, count=5)

    def upgrade_earlier_release(self, is_closed):
        self.install(chart=recordings.chart("1.1.0"), image={"repository": "earlier"}, service=service(is_closed))
        self.upgrade("--wait", image={"repository": "aviary"})
        self.assert_ports(is_closed)
        self.succeed("helm", "rollback", "zk", 1, "--wait")
        self.assert_converges(3)

    def test_an_earlier_release_with_an_open_port_upgrades_and_rolls_back(self):
        self.upgrade_earlier_release(is_closed=False)
        self.assertIn("Mode", rawclient.ask((self.pod(0).address, 2181), "srvr"))

    def test_an_earlier_release_with_a_closed_port_upgrades_rolls_back_and_scales(self):
        self.kubelet.volume_delay = lambda: 2
        self.upgrade_earlier_release(is_closed=True)

        # The earlier pods change the voters only if the lines are those of their chart. The changelog says how.
        done = self.pod(0).container.execute("sh", "-c", (
            f"aviary shell --server {self.host(0)}:3181 --ca /secrets/admin/ca.crt --cert /secrets/admin/tls.crt "
            'reconfig -add "$(paste -sd, /ensemble/members)"'))
        self.assertEqual(0, done.returncode, done.stdout)
        self.succeed("kubectl", "rollout", "restart", f"statefulset/{self.name}")
        self.succeed("kubectl", "rollout", "status", f"statefulset/{self.name}", "--timeout=200s")

        self.upgrade("--wait", chart=recordings.chart("1.1.0"), image={"repository": "earlier"}, replicaCount=5)
        self.assert_healthy(5)
        for pod in self.workload.servers():
            self.assertRaises(ConnectionRefusedError, rawclient.ask, (pod.address, 2181), "srvr")

    @marks.needs_apache_39
    def test_a_takeover_closes_the_port_and_rolls_back_once_it_is_open(self):
        del self.values["tls"]["quorum"]
        context, self.tls = self.tls, None
        self.install_apache(3)
        self.workload.tls = self.tls = context
        self.upgrade("--wait")
        self.assert_ports(is_closed=True)

        self.upgrade("--wait", service=service(is_closed=False))
        self.assert_ports(is_closed=False)
        self.workload.tls = None
        self.succeed("helm", "rollback", "zk", 1, "--wait")
        self.assert_healthy(3)
