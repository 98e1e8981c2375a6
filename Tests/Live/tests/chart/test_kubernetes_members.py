"""Changes of the Helm chart's voters and of their passwords, with and without hooks, under a client that writes."""

import json
import math
import time

import harness
from harness import chart_variants as variants
from harness import parent_charts, rawclient, recordings
from harness.chart import wait
from harness.control_plane import CHART
from harness.quorum_audit import report


def login(user, users):
    """The value `auth.quorum`. Each user's password is derived from its name."""
    return {"enabled": True, "learnerUser": user, "learnerPassword": f"{user}-secret", "serverUsers": ",".join(users),
            "serverPasswords": ",".join(f"{each}-secret" for each in users)}


class Voters:
    def test_voters_follow_kubectl_apply(self):
        self.apply(replicaCount=1)
        self.start_workload()
        self.start_audit()
        for count in (self.count, self.count + 2, 3):
            self.apply(replicaCount=count)
            self.assert_converges(count)
        self.crash(0)
        self.workload.progress()

    def test_the_ensemble_grows_with_helm_wait_and_shrinks_during_a_rollout(self):
        self.install()
        self.upgrade("--wait", replicaCount=self.count + 2)
        self.assert_healthy(self.count + 2)
        self.upgrade(replicaCount=3, maxClientCnxns=70)
        self.assert_converges(3)

    def test_scaling_works_with_hooks_in_the_order_of_argo_cd(self):
        for count in (1, self.count + 2, 3):
            self.run_hook("prepare", "complete", replicaCount=count)
            self.apply()
            self.succeed("kubectl", "rollout", "status", f"statefulset/{self.name}", "--timeout=200s")
            self.run_hook("scale", "complete")
            if count == 1:
                self.start_workload()
                self.start_audit()
            self.assert_healthy(count)

    def test_a_rollback_to_one_pod_with_other_settings_converges(self):
        self.upgrade("--wait", replicaCount=1)
        self.start_workload()
        self.upgrade("--wait", replicaCount=self.count, maxClientCnxns=70)
        self.start_audit()
        self.succeed("helm", "rollback", "zk")
        self.assert_converges(1)
        self.upgrade("--wait")
        self.assert_converges(self.count)

    def test_a_release_of_1_0_0_upgrades_in_place_and_rolls_back(self):
        self.upgrade("--wait", chart=recordings.chart("1.0.0"))
        self.start_workload()
        claims = [claim["metadata"]["uid"] for claim in self.kubelet.call("GET", "persistentvolumeclaims")["items"]]
        self.succeed("helm", "upgrade", "zk", CHART, "--reuse-values", "--wait")
        self.assert_converges(self.count)
        self.assertEqual(claims, [claim["metadata"]["uid"]
                                  for claim in self.kubelet.call("GET", "persistentvolumeclaims")["items"]])
        self.assertEqual(1, len(self.workload.sessions))
        self.upgrade(replicaCount=self.count + 2)
        self.assert_healthy(self.count + 2)
        self.succeed("helm", "rollback", "zk", 1, "--wait")
        self.assert_converges(self.count)


class Passwords:
    def authenticate(self, quorum, **config):
        return {"auth": self.values["auth"] | {"quorum": quorum},
                "config": {f"quorum.auth.{key}": value for key, value in config.items()}}

    def store(self, password: bytes) -> None:
        self.secret("members", {"quorum-learner-password": password, "quorum-server-password": password})

    def install_with_secret(self) -> None:
        self.store(b"old")
        self.install(**self.authenticate(
            {"enabled": True, "existingSecret": "members", "learnerUser": "member", "serverUsers": "member"}))

    def test_a_new_password_in_the_secret_needs_one_rollout(self):
        self.install_with_secret()
        self.store(b"new")
        self.succeed("kubectl", "rollout", "restart", f"statefulset/{self.name}")
        self.assert_converges(self.count)
        self.assertIn('"new"', self.pod(0).container.execute("cat", "/conf/zoo_jaas.conf").stdout)

    def test_enabling_member_authentication_is_refused_in_one_upgrade_and_works_in_three(self):
        self.install()
        first = login("first", ["first"])
        self.assertIn("Authentication between members takes three upgrades", self.refusal(**self.authenticate(first)))
        for config in ({"learnerRequireSasl": False, "serverRequireSasl": False}, {"serverRequireSasl": False}, {}):
            self.upgrade("--wait", **self.authenticate(first, **config))
            self.assert_converges(self.count)
        self.assertIn("in reverse order", self.refusal(**self.authenticate({"enabled": False})))


class ThreePods(Voters, Passwords, variants.Plain):
    def test_an_empty_pod_with_a_new_password_joins_a_terminating_leader(self) -> None:
        """Guards against the outage of `Scripts/campaign chart-faults --seed 157821`."""
        self.install_with_secret()
        leader = self.workload.leader()
        lost = next(ordinal for ordinal in range(3) if self.pod(ordinal) is not leader)
        self.crash(lost)
        self.lose_volume(lost)
        self.kubelet.call("DELETE", f"pods/{leader.name}")
        wait(lambda: "not stopping yet" in leader.log.read_text(), "that the leader waits")
        self.store(b"new")
        self.resume(lost)
        wait(lambda: not leader.thread.is_alive(), "that the ensemble can spare the leader")
        self.assert_converges(3)

    def test_two_pods_are_a_quorum_before_a_new_password_reaches_both(self) -> None:
        self.kubelet.volume_delay = lambda: math.inf
        self.install_with_secret()
        self.store(b"new")
        self.crash(0, 2)
        self.resume(2)
        self.workload.progress()
        self.resume(0)
        self.assert_converges(3)

    def test_a_pod_that_shares_neither_password_is_rejected(self) -> None:
        self.kubelet.volume_delay = lambda: math.inf
        self.install_with_secret()
        self.store(b"new")
        self.secret("super", {"superuser-password": b"new"})
        self.delete(2)
        self.wait_for_log(2, "do not know the same password")
        with self.assertRaises(harness.TooLong):
            harness.wait_until(lambda: "Mode" in self.workload.status(self.pod(2)))
        self.pod(0).next_refresh = self.pod(1).next_refresh = 0
        self.assert_converges(3)

    def test_changing_both_passwords_is_refused_in_one_upgrade_and_works_in_two(self) -> None:
        def auth(member: str, superuser: str) -> dict[str, object]:
            return {"superuser": {"password": superuser},
                    "quorum": login("member", ["member"]) | {"learnerPassword": member, "serverPasswords": member}}

        self.install(auth=auth("old", "old"))
        both = auth("new", "new")
        self.assertIn("in separate upgrades", self.try_upgrade(auth=both).stderr)
        self.assertEqual(0, self.try_upgrade("--dry-run=server", auth=both, rollout={"force": True}).returncode)
        for values in (auth("new", "old"), both):
            self.upgrade("--wait", auth=values)
            self.assert_converges(3)

    def test_an_upgrade_that_conflicts_with_kubectl_set_keeps_the_voters_and_can_be_repeated(self) -> None:
        self.install(resources={"limits": {"memory": "1Gi"}})
        self.succeed("kubectl", "set", "resources", f"statefulset/{self.name}", "--limits=memory=2Gi")
        self.assert_converges(3)
        self.assertIn('with "kubectl-set"', self.try_upgrade(replicaCount=5).stderr)
        self.pod(0).next_refresh = self.pod(1).next_refresh = self.pod(2).next_refresh = 0
        wait(lambda: all(report(pod)["agent"]["podCount"] == 5 for pod in self.workload.servers()), "the new list")
        self.assert_healthy(3)
        self.upgrade("--wait", "--force-conflicts", replicaCount=5)
        self.assert_converges(5)
        self.assertEqual("1Gi", self.pod(0).spec["containers"][0]["resources"]["limits"]["memory"])

    def test_changing_the_member_user_is_refused_in_one_upgrade_and_works_in_three(self):
        self.install(**self.authenticate(login("first", ["first"])))
        self.assertIn("Another user between members", self.refusal(**self.authenticate(login("second", ["second"]))))
        for user, users in (("first", ["first", "second"]), ("second", ["first", "second"]), ("second", ["second"])):
            self.upgrade("--wait", **self.authenticate(login(user, users)))
            self.assert_converges(3)

    def test_shrinking_to_one_pod_can_be_forced(self):
        self.install()
        self.upgrade(replicaCount=1, rollout={"force": True})
        self.assert_converges(1)

    def test_pods_without_agents_shrink_to_one_only_after_an_upgrade(self):
        self.upgrade("--wait", chart=recordings.chart("1.0.0"))
        # Without this variable a pod starts no agent, like Apache's pods during a takeover.
        self.succeed("kubectl", "set", "env", f"statefulset/{self.name}", "AVIARY_POD_REVISION-")
        self.succeed("kubectl", "rollout", "status", f"statefulset/{self.name}", "--timeout=200s")
        self.start_workload()
        self.assertIn("first upgrade at this size", self.refusal(replicaCount=1, rollout={"force": True}))
        self.assertIn("the only voter", self.run_hook("scale", "failed", replicaCount=1, hooks={"timeoutSeconds": 1}))
        self.assert_healthy(3)
        self.upgrade("--wait", replicaCount=3, hooks={"timeoutSeconds": 100})
        self.assert_converges(3)
        self.upgrade(replicaCount=1, rollout={"force": True})
        self.assert_converges(1)

    def test_the_hook_removes_the_votes_of_pods_that_will_not_wait(self):
        self.install(replicaCount=7, terminationGracePeriodSeconds=1, rollout={"force": True})
        for count in (3, 1):
            self.upgrade(replicaCount=count)
            self.assert_converges(count)

    def test_five_pods_shrink_while_one_of_those_that_stay_is_down(self):
        self.install(replicaCount=5, terminationGracePeriodSeconds=1)
        self.crash(1)
        self.upgrade(replicaCount=3)
        wait(lambda: len(self.workload.servers()) == 2, "that the pods have gone")
        self.workload.progress()
        self.resume(1)
        self.assert_converges(3)

    def test_a_release_of_1_1_0_upgrades_in_place(self):
        self.install(chart=recordings.chart("1.1.0"))
        self.succeed("helm", "upgrade", "zk", CHART, "--reuse-values", "--wait")
        self.assert_converges(3)
        self.assertEqual(1, len(self.workload.sessions))

    def test_forced_pods_that_are_scaled_away_wait_for_their_votes_to_go(self):
        self.install(replicaCount=7)
        # Pod 0 reports rollout.force long before enough pods have the list to change the voters.
        for ordinal in range(7):
            self.pod(ordinal).next_refresh = time.monotonic() + (60 if ordinal else 5)
        self.apply(replicaCount=3, rollout={"force": True})
        self.assert_converges(3)

    def test_the_earlier_chart_shrinks_while_it_is_replaced(self):
        self.upgrade("--wait", chart=recordings.chart("1.1.0"), replicaCount=5)
        self.start_workload()
        self.upgrade("--wait", replicaCount=3)
        self.assert_converges(3)

    def test_pods_wait_for_a_list_that_is_late(self):
        self.install(replicaCount=7)
        for pod in self.workload.servers():
            pod.next_refresh = time.monotonic() + 120
        self.apply(replicaCount=3)
        self.assert_converges(3)

    def test_the_only_voter_restarts_after_the_new_pods_vote(self):
        self.kubelet.volume_delay = lambda: 600
        self.install(replicaCount=1, persistence={"enabled": False})
        self.upgrade(replicaCount=3, maxClientCnxns=70)
        self.assert_converges(3)

    def test_the_votes_return_if_no_upgrade_follows_the_hook(self):
        self.install(replicaCount=5)
        self.run_hook("prepare", "complete", replicaCount=3)
        self.assertEqual([1, 2, 3], self.workload.voters(self.pod(0)))
        self.assert_converges(5)

    def test_without_hooks_an_upgrade_that_the_api_server_rejects_removes_no_voter(self):
        self.install(replicaCount=5)
        self.assertIn("Forbidden", self.try_upgrade("--no-hooks", replicaCount=3, persistence={"size": "16Gi"}).stderr)
        wait(lambda: all(report(pod)["agent"]["podCount"] == 3 for pod in self.workload.servers()),
             "that all pods have the new list")
        self.assertIn("the StatefulSet still has", self.run_hook(
            "scale", "failed", replicaCount=3, hooks={"timeoutSeconds": 5}))
        self.assert_healthy(5)

    def test_terminating_pods_do_not_make_an_installation_succeed(self):
        self.upgrade("--wait")
        self.crash(0)
        self.kubelet.held |= {pod.name for pod in self.kubelet.running()}
        self.succeed("helm", "uninstall", "zk")
        self.wait_for_log(2, "not stopping yet")
        self.assertIn("failed post-install", self.try_upgrade("--install", hooks={"timeoutSeconds": 1}).stderr)

    def test_a_reinstallation_finds_its_volumes(self):
        self.upgrade(replicaCount=5)
        self.start_workload()
        self.succeed("helm", "uninstall", "zk")
        wait(lambda: not self.kubelet.running(), "that all pods have gone")
        for count in (3, 5):
            self.upgrade(replicaCount=count)
            self.assert_healthy(count)

    def test_parents_written_for_bitnamis_chart_connect(self):
        for name in parent_charts.NAMES:
            parent = parent_charts.build(name, self.folder)
            values = {"zookeeper": {key: self.values[key] for key in ("preAllocSize", "minReadySeconds")}}
            self.succeed("helm", "install", name, parent, "--wait", "--values=-", text=json.dumps(values))
            self.succeed("helm", "test", name)
            first = self.kubelet.latest(f"{name}-zookeeper-0")
            reply = rawclient.RawClient((first.address, 2181)).call(
                rawclient.GET_DATA, rawclient.watch_record(f"/{name}"))
            self.assertEqual(rawclient.OK, reply.error)
        self.assertIn("by an empty one", self.attempt(
            "helm", "upgrade", "solr", parent, "--set=zookeeper.nameOverride=other").stderr)
        # A second ensemble in a parent is no rename.
        self.succeed("helm", "upgrade", "solr", parent_charts.build("solr", self.folder, ("zookeeper", "second")),
                     "--dry-run=server")


class FivePods(Voters, Passwords, variants.Five):
    pass


class TLS(Voters, Passwords, variants.Encrypted):
    pass


class Kerberos(Voters, variants.Kerberized):
    pass
