"""The Helm chart's continuous backup, against a real API server, its controllers and Helm."""

import contextlib
import http.client
import re
import shutil
import time

import harness
from harness import control_plane, marks, recordings
from harness.chart import ChartCase, slowly, wait
from harness.control_plane import CHART

FOLLOW = {"follow": {"enabled": True, "existingClaim": "backups"}}


@marks.not_in_ci
@marks.only_aviary
@control_plane.needs_kubernetes
class ContinuousBackup(ChartCase):
    controllers = f"{control_plane.MORE_CONTROLLERS},deployment,replicaset"

    def setUp(self):
        super().setUp()
        self.kubelet.call("POST", "persistentvolumeclaims", {"metadata": {"name": "backups"}, "spec": {
            "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}})
        self.directory = self.kubelet.claim("backups") / "continuous"

    def follower(self, release="zk"):
        return self.kubelet.latest(f"{release}-zookeeper-continuous-backup")

    def wait_until_synced(self, release="zk"):
        """Until a server reports that the backup has every write so far."""
        def synced(pod):
            with contextlib.closing(http.client.HTTPConnection(pod.address, 9141, 30)) as connection:
                connection.request("GET", "/metrics")
                text = connection.getresponse().read().decode()
            return float(re.search(r"(?m)^aviary_backup_timestamp_seconds (\S+)", text)[1]) > now

        now = time.time()
        servers = [pod for pod in self.kubelet.running() if re.fullmatch(rf"{release}-zookeeper-\d", pod.name)]
        wait(slowly(lambda: any(map(synced, servers))), "that the backup is current")

    def stop_writing(self):
        """Returns the nodes that the backup must have."""
        self.workload.progress()
        self.workload.stop()
        self.wait_until_synced()
        return set(self.workload.acknowledged)

    def assert_restores(self, source, nodes):
        self.succeed("helm", "uninstall", "zk")
        wait(lambda: not self.follower().is_connected, "that the backup has stopped")
        self.upgrade("--wait", release="copy", backup=FOLLOW | {"restore": source})
        for ordinal in range(self.values.get("replicaCount", 3)):
            self.assertLessEqual(nodes, self.workload.nodes(self.kubelet.latest(f"copy-zookeeper-{ordinal}")))
        self.wait_until_synced("copy")
        self.assertEqual(0, self.follower("copy").restarts)

    def assert_survives_an_empty_successor(self):
        """For a release of one pod."""
        nodes = self.stop_writing()
        self.crash(0)
        self.lose_volume(0)
        self.resume(0)
        (aside,) = harness.wait_until(lambda: list(self.directory.glob("diverged-*/version-2")), 60, "a divergence")
        self.assert_restores(f"continuous/{aside.parent.name}", nodes)

    def test_an_earlier_release_gets_a_backup_that_survives_its_empty_successor(self):
        self.secret("super", {"superuser-password": b'a "b" $c:d\r\n'})
        shutil.copytree(harness.FIXTURES / "storage/01-history-quorum1/data", self.directory.with_name("first"))
        self.upgrade("--wait", chart=recordings.chart("1.0.0"), replicaCount=1,
                     auth={"superuser": {"existingSecret": "super"}}, config={"extendedTypesEnabled": True},
                     backup={"existingClaim": "backups", "restore": "first"})
        self.start_workload()
        self.succeed("helm", "upgrade", "zk", CHART, "--reuse-values", "--wait")
        self.assert_converges(1)
        server = self.pod(0).uid
        self.succeed("helm", "upgrade", "zk", CHART, "--reuse-values", "--wait",
                     "--set=backup.follow.enabled=true,backup.restore=")
        self.assertEqual(server, self.pod(0).uid)
        self.assert_survives_an_empty_successor()

    def test_a_bootstrapped_release_diverges_from_its_empty_successor(self):
        self.upgrade("--wait", replicaCount=1, backup=FOLLOW)
        self.start_workload()
        self.assert_survives_an_empty_successor()

    @marks.needs_openssl
    def test_a_backup_with_tls_outlives_pods_beside_the_daily_one_and_restores(self):
        self.encrypt()
        self.upgrade("--wait", backup=FOLLOW | {"enabled": True, "existingClaim": "backups"})
        self.start_workload()
        self.wait_until_synced()
        first = self.follower()
        self.assertNotIn(first.address, [line.split()[0] for line in self.kubelet.hosts])
        wait(lambda: self.cluster.call(
            "GET", f"/apis/policy/v1/namespaces/{self.namespace}/poddisruptionbudgets/{self.name}"
        )["status"]["currentHealthy"] == 3, "that the budget counts only the servers")

        self.delete(int(re.findall(r"following zk-zookeeper-(\d)", first.log.read_text())[-1]))
        self.assert_healthy(3)
        self.succeed("kubectl", "create", "job", "daily", f"--from=cronjob/{self.name}-backup")
        self.succeed("kubectl", "wait", "--for=condition=complete", "job/daily", "--timeout=100s")
        self.upgrade("--wait", backup={"follow": FOLLOW["follow"] | {"keep": "12h"}})
        self.assertNotEqual(first.uid, self.follower().uid)
        self.assertEqual((0, 0), (first.restarts, self.follower().restarts))
        self.assertLess(first.waited_seconds, first.grace_seconds)

        nodes = self.stop_writing()
        self.assertEqual(["version-2"], [entry.name for entry in self.directory.iterdir()])
        self.assert_restores("continuous", nodes)
        self.assertEqual(1, len(list(self.directory.glob("diverged-*"))))
