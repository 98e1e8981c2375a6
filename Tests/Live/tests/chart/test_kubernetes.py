"""The Helm chart against a real API server, its controllers and Helm, under a client that writes throughout."""

import json
import shutil
import ssl

import harness
from harness import certificates, control_plane, marks, rawclient
from harness.chart import ChartCase, wait
from harness.control_plane import CHART

# One test expects this phrase, so another cannot miss it because it has been reworded.
BOOTSTRAPPED = "bootstrapped a new ensemble"


@marks.only_aviary
@control_plane.needs_kubernetes
class Chart(ChartCase):
    def wait_until_unready(self):
        wait(lambda: not any(pod.is_ready for pod in self.workload.servers()), "that no pod is ready")

    # Scaling

    def test_scaling_both_ways_restarts_nobody(self):
        if not marks.FULL:
            # Each growth would take CI a minute.
            self.kubelet.volume_delay = lambda: 2
        self.upgrade(replicaCount=1)
        self.start_workload()
        first = self.pod(0).uid
        for count in (3, 5, 3, 5):
            self.upgrade(replicaCount=count)
            self.assert_healthy(count)
        self.assertEqual(first, self.pod(0).uid)
        self.assertIn("cannot shrink to one pod", self.refusal(replicaCount=1))
        self.assertIn("tickTim is not a key", self.refusal(config={"tickTim": 100}))
        self.succeed("helm", "test", "zk")
        self.assertEqual(5, self.kubelet.latest(f"{self.name}-test").log.read_text().count("has the node"))
        self.assertEqual(1, len(self.workload.sessions))

    @marks.only_in_full
    def test_settings_change_one_pod_at_a_time_also_while_scaling(self):
        self.upgrade("--wait", replicaCount=1)
        self.start_workload()
        for count, limit in ((3, 70), (3, 80), (5, 90), (3, 100)):
            before = self.pod(0).uid
            # Without --wait, the hook changes the members in the middle of the rollout.
            self.upgrade(replicaCount=count, maxClientCnxns=limit, fourlwCommandsWhitelist="srvr, conf")
            self.succeed("kubectl", "rollout", "status", f"statefulset/{self.name}")
            self.assert_healthy(count)
            self.assertNotEqual(before, self.pod(0).uid)
            for pod in self.workload.servers():
                self.assertIn(f"maxClientCnxns={limit}", rawclient.ask((pod.address, 2181), "conf"))
        self.assertEqual(1, len(self.workload.sessions))

    @marks.only_in_full
    def test_rollback_changes_the_members_too(self):
        self.upgrade("--wait")
        self.start_workload()
        self.upgrade("--wait", replicaCount=5)
        for revision, count in ((1, 3), (2, 5)):
            self.succeed("helm", "rollback", "zk", revision, "--wait")
            self.assert_converges(count)
        self.assertIn("cannot change", self.refusal(minServerId=2))
        self.assertIn("syncLimit=soon", self.refusal(config={"syncLimit": "soon"}))

    @marks.only_in_full
    def test_growth_that_fails_is_rolled_back(self):
        self.upgrade(replicaCount=1)
        self.start_workload()
        self.kubelet.held = {f"{self.name}-2"}
        self.assertIn("post-upgrade hooks failed", self.try_upgrade(replicaCount=3, hooks={"timeoutSeconds": 1}).stderr)
        self.succeed("helm", "rollback", "zk", 1)
        self.assert_healthy(1)

    @marks.only_in_full
    def test_shrinking_needs_a_quorum_but_other_upgrades_do_not(self):
        self.upgrade(replicaCount=5)
        self.start_workload()
        self.crash(0, 1, 2)
        self.wait_until_unready()
        self.assertIn("giving up", self.refusal(replicaCount=3, hooks={"timeoutSeconds": 1}))
        self.assertIn("post-upgrade hooks failed",
                      self.try_upgrade(maxClientCnxns=70, hooks={"timeoutSeconds": 1}).stderr)
        self.resume(0, 1, 2)
        self.upgrade("--wait", maxClientCnxns=70)
        self.assert_healthy(5)

    # Losses

    def test_a_needed_pod_stays_and_pod_0_without_its_volume_waits(self):
        # With neither hooks nor `lookup`, and with no user, as on OpenShift.
        self.apply(containerSecurityContext={"runAsUser": None, "runAsGroup": None})
        self.start_workload()
        self.assert_healthy(3)
        self.crash(0)
        self.kubelet.call("DELETE", f"pods/{self.name}-2")
        self.wait_for_log(2, "has no quorum without this pod")
        self.workload.progress()
        self.crash(1, 2)
        self.lose_volume(0)
        self.resume(0)
        self.wait_for_log(0, "waiting for pods that may have data")
        self.resume(1, 2)
        self.assert_healthy(3)
        self.assertNotIn(BOOTSTRAPPED, self.pod(0).log.read_text())

    @marks.only_in_full
    def test_two_empty_pods_wait_for_the_one_with_data(self):
        self.upgrade(initLimit=2)
        self.start_workload()
        self.workload.stop()
        self.workload.nodes(self.pod(2))
        self.crash(0, 1, 2)
        for ordinal in (0, 1):
            self.lose_volume(ordinal)
        self.resume(0, 1)
        self.wait_for_log(0, f"may have data: {self.name}-2.")
        self.assertFalse(self.pod(0).is_ready)
        self.assertEqual([{}, {}], [self.workload.status(pod) for pod in self.workload.servers()])
        self.resume(2)
        wait(lambda: [pod.is_ready for pod in self.workload.servers()] == [True] * 3, "that all pods are ready")
        for pod in self.workload.servers():
            self.assertLessEqual(set(self.workload.acknowledged), self.workload.nodes(pod))

    @marks.only_in_full
    def test_the_ensemble_recovers_from_losing_two_pods_all_pods_or_a_volume(self):
        self.upgrade(dataLogDir="/bitnami/zookeeper/dataLog", minServerId=10)
        self.start_workload()
        for count in (3, 5):
            self.upgrade(replicaCount=count)
            for lost in ((0, 1), tuple(range(count))):
                self.crash(*lost)
                if 2 * len(lost) > count:
                    self.wait_until_unready()
                else:
                    self.workload.progress()
                self.resume(*lost)
                self.assert_healthy(count, first_id=10)
        self.crash(0)
        self.kubelet.call("DELETE", f"persistentvolumeclaims/data-log-{self.name}-0")
        self.lose_volume(0)
        self.resume(0)
        self.assert_healthy(5, first_id=10)

    @marks.only_in_full
    def test_without_any_volume_only_bootstrap_starts_an_empty_tree(self):
        self.upgrade()
        self.start_workload()
        self.upgrade(bootstrap=False)
        self.crash(0, 1, 2)
        for ordinal in range(3):
            self.lose_volume(ordinal)
        self.resume(0, 1, 2)
        self.wait_for_log(0, "no pod has data; waiting")
        self.assertEqual([], self.workload.violations)
        self.upgrade(bootstrap=True)
        self.assertIn(BOOTSTRAPPED, self.pod(0).log.read_text())
        self.assertEqual([1, 2, 3], self.workload.voters(self.pod(1)))

    # Takeover

    def take_over(self, count):
        sessions = len(self.workload.sessions)
        self.upgrade("--wait", replicaCount=count)
        self.assert_healthy(count)
        for pod in self.workload.servers():
            self.assertIn("aviary", self.workload.status(pod)["Zookeeper version"])
        self.assertEqual(sessions, len(self.workload.sessions))

    @marks.needs_apache_39
    def test_takeover_of_three_apache_pods_keeps_the_session(self):
        self.install_apache(3)
        self.assertIn("only 3 of these pods answer", self.refusal(replicaCount=5))
        self.take_over(3)

    @marks.only_in_full
    @marks.needs_apache_39
    def test_takeover_can_be_rolled_back_and_scaled(self):
        self.install_apache(3)
        self.assertIn("runs too", self.refusal(replicaCount=1))
        self.take_over(3)
        self.succeed("helm", "rollback", "zk", 1, "--wait")
        self.assert_healthy(3)
        self.take_over(3)
        self.upgrade(replicaCount=5)
        self.assert_healthy(5)

    @marks.only_in_full
    @marks.needs_apache_39
    def test_a_standalone_apache_pod_is_taken_over_and_scaled_to_three(self):
        self.install_apache(1)
        self.assertIn("only 1 of these pods answer", self.refusal())
        self.take_over(1)
        self.upgrade(replicaCount=3)
        self.assert_healthy(3)

    # Security, backups, subcharts

    @marks.only_in_full
    @marks.needs_openssl
    def test_a_tls_release_scales_renews_its_certificate_and_restores_a_backup(self):
        folder, hosts = self.encrypt()
        self.kubelet.call("POST", "persistentvolumeclaims", {"metadata": {"name": "backups"}, "spec": {
            "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}})
        self.upgrade(backup={"enabled": True, "existingClaim": "backups", "keep": 2})
        self.start_workload()
        for count in (5, 3):
            self.upgrade(replicaCount=count)
            self.assert_healthy(count)
        self.assertRaises(ConnectionRefusedError, rawclient.ask, (self.pod(0).address, 2181), "srvr")

        self.tls_secret(folder, "server", "clients-ca", hosts)
        renewed = ssl.PEM_cert_to_DER_cert((folder / "server.crt").read_text())

        def is_renewed():
            session = self.workload.client(self.pod(0))
            certificate = session.socket.getpeercert(binary_form=True)
            session.close_session()
            self.workload.progress()
            return certificate == renewed

        wait(is_renewed, "that pod 0 has the renewed certificate")

        for number in range(3):
            acknowledged = set(self.workload.acknowledged)
            self.succeed("kubectl", "create", "job", f"backup-{number}", f"--from=cronjob/{self.name}-backup")
            self.succeed("kubectl", "wait", "--for=condition=complete", f"job/backup-{number}", "--timeout=100s")
        backups = sorted(path.name for path in self.kubelet.claim("backups").glob("backup-*"))
        self.assertEqual(2, len(backups))
        self.workload.stop()
        self.upgrade("--wait", release="copy", backup={"existingClaim": "backups", "restore": backups[-1]})
        for ordinal in range(3):
            self.assertLessEqual(acknowledged, self.workload.nodes(self.kubelet.latest(f"copy-zookeeper-{ordinal}")))
        self.succeed("helm", "test", "copy")
        job = self.kubelet.latest("copy-zookeeper-restore").spec["containers"][0]
        again = self.kubelet.latest("copy-zookeeper-0").container.execute(*job["command"], *job["args"])
        self.assertEqual(1, again.returncode)
        self.assertIn("nothing was restored", again.stdout)

    @marks.only_in_full
    @marks.needs_openssl
    def test_members_change_to_tls_in_three_upgrades(self):
        folder = certificates.Folder()
        self.addCleanup(shutil.rmtree, folder.path)
        self.tls_secret(folder, "member", folder.issue("ca", ext=certificates.CA),
                        f"subjectAltName=DNS:*.{self.name}-headless.{self.namespace}.svc.cluster.local\n")
        self.upgrade()
        self.start_workload()
        for config in ({"sslQuorum": False, "portUnification": True}, {"portUnification": True}, {}):
            self.upgrade("--wait", tls={"quorum": {"enabled": True, "existingSecret": "member"}}, config=config)
            self.assert_healthy(3)
        self.assertEqual(1, len(self.workload.sessions))

    @marks.only_in_full
    def test_a_session_survives_the_steps_to_a_session_secret_and_its_replacement(self):
        def change(step, **keys):
            self.upgrade("--wait", sessionSecret={"existingSecret": "sessions", "step": step} | keys)
            # The workload reconnects every second, so it needs no wait of maxSessionTimeout.
            self.assert_converges(3)
            self.assertEqual(1, len(self.workload.sessions))
            return self.workload.sessions[0]

        def assert_refused(session):
            for pod in self.workload.servers():
                with self.assertRaisesRegex(ConnectionError, "the server closed the connection"):
                    rawclient.RawClient(self.workload.endpoint(pod), session=session)

        secret = {"session-secret": b"0123456789abcdef" * 4 + b"\n"}
        self.secret("sessions", secret)
        self.upgrade("--wait", config={"acl.inherit": "/app,/jobs"})
        self.start_workload()
        derived = self.workload.sessions[0]
        self.assertEqual(derived, change("accept"))
        first = change("issue")
        self.assertNotEqual(derived, first)
        self.assertEqual(first, change("require"))
        assert_refused(derived)

        self.secret("sessions", secret | {"second": b"fedcba9876543210" * 4})
        self.assertEqual(first, change("require", otherKey="second"))
        second = change("require", key="second", otherKey="session-secret")
        self.assertEqual(second, change("require", key="second"))
        assert_refused(first)
        self.succeed("helm", "test", "zk")
        self.assert_healthy(3)
        self.assertEqual([second], self.workload.sessions)

    @marks.only_in_full
    @marks.needs_kazoo
    def test_passwords_from_an_existing_secret_enable_authentication(self):
        from kazoo.client import KazooClient

        self.secret("passwords", {"superuser-password": b"s3cr:et\n", "server-password": b'one,t"w\\o',
                                  "quorum-learner-password": b"three", "quorum-server-password": b"three"})
        secret = {"existingSecret": "passwords"}
        self.upgrade(replicaCount=1, auth={
            "superuser": secret, "client": secret | {"enabled": True, "serverUsers": "alice,bob"},
            "quorum": secret | {"enabled": True, "learnerUser": "member", "serverUsers": "member"}})
        self.upgrade(replicaCount=3)
        self.succeed("helm", "test", "zk")
        address = (self.pod(2).address, 2181)
        self.assertEqual(rawclient.NO_AUTH, rawclient.RawClient(address).create("/anonymous").error)
        bob = KazooClient(f"{address[0]}:2181",
                          sasl_options={"mechanism": "DIGEST-MD5", "username": "bob", "password": 't"w\\o'})
        bob.start()
        self.addCleanup(bob.stop)
        self.assertEqual("/bob", bob.create("/bob"))
        settings = self.pod(2).container.execute("cat", "/conf/zoo.cfg").stdout
        self.assertIn("quorum.auth.serverRequireSasl=true", settings)

    @marks.only_in_full
    def test_the_chart_installs_as_a_subchart_with_its_dashboard_and_alerts(self):
        for kind in ("ServiceMonitor", "PrometheusRule"):
            plural = kind.lower() + "s"
            self.cluster.call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
                "metadata": {"name": f"{plural}.monitoring.coreos.com"},
                "spec": {"group": "monitoring.coreos.com", "scope": "Namespaced",
                         "names": {"kind": kind, "plural": plural},
                         "versions": [{"name": "v1", "served": True, "storage": True, "schema": {
                             "openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}}]}})
        parent = self.folder / "parent"
        self.succeed("helm", "package", CHART, "--destination", parent / "charts")
        dependency = {"name": "aviary", "alias": "zookeeper", "version": "*", "condition": "zookeeper.enabled"}
        (parent / "Chart.yaml").write_text(json.dumps({
            "apiVersion": "v2", "name": "parent", "version": "1.0.0", "dependencies": [dependency]}))
        on = {"enabled": True}
        own = self.values | on | {"metrics": on | {"serviceMonitor": on, "prometheusRule": on, "dashboard": on}}
        self.values = {"global": {"imageRegistry": "registry.example", "imagePullSecrets": ["pull"], "other": 1}}
        self.upgrade(chart=parent, zookeeper=own | {"replicaCount": 1})
        self.start_workload()
        first = self.pod(0).uid
        self.upgrade(chart=parent, zookeeper=own)
        self.assert_healthy(3)
        self.assertEqual(first, self.pod(0).uid)
        self.assertTrue(self.pod(0).spec["containers"][0]["image"].startswith("registry.example/aviary:"))
        docs = harness.ROOT / "docs"
        dashboard = self.kubelet.call("GET", f"configmaps/{self.name}-dashboard")["data"]["aviary.json"]
        self.assertEqual((docs / "grafana.json").read_text(), dashboard)
        rules = json.loads(self.succeed("kubectl", "get", "prometheusrule", self.name, "--output=json"))["spec"]
        self.assertEqual((docs / "alerts.yml").read_text().count("- alert:"),
                         sum("alert" in rule for group in rules["groups"] for rule in group["rules"]))
