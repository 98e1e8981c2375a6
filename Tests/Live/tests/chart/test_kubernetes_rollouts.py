"""Rollouts of the Helm chart while the ensemble is degraded or down, under a client that writes throughout."""

import signal

from harness import chart_variants as variants
from harness import marks
from harness.chart import APACHE_CHART, wait
from harness.quorum_audit import TEARDOWN_SECONDS

SMALL = {"limits": {"memory": "256Mi"}}
LARGE = {"limits": {"memory": "1Gi"}}


def is_small(container):
    """Stands for a server whose tree has outgrown its memory limit."""
    return container["resources"].get("limits") == SMALL["limits"]


class Rollouts:
    @property
    def minority(self):
        """The lowest pods that the ensemble can do without, which the controller reaches last."""
        return range(self.count // 2)

    def assert_keeps_serving(self, pod):
        wait(lambda: "has no quorum without this pod" in pod.log.read_text(), f"that {pod.name} waits")
        self.workload.progress()
        self.assertIn("Mode", self.workload.status(pod))

    def test_an_upgrade_repairs_an_ensemble_that_is_down(self):
        self.install(resources=SMALL)
        self.break_containers(is_small, *range(self.count))
        self.upgrade("--wait", resources=LARGE)
        self.assert_converges(self.count)

    def test_an_upgrade_without_a_spare_is_refused_and_its_advice_works(self):
        self.install(resources=SMALL)
        self.break_containers(is_small, *self.minority)
        reason = self.refusal(resources=LARGE, hooks={"timeoutSeconds": 1})
        self.assertIn(f"restarts {self.name}-{self.count - 1}, which the quorum needs", reason)
        self.assertIn("updateStrategy.type=OnDelete", reason)
        self.upgrade(bootstrap=False)
        self.upgrade(resources=LARGE, updateStrategy={"type": "OnDelete"})
        self.delete(*self.minority)
        self.upgrade("--wait", updateStrategy={"type": "RollingUpdate"})
        self.assert_converges(self.count)

    def test_a_pod_waits_if_another_fails_during_the_rollout(self):
        self.install()
        last, following = self.pod(self.count - 1), self.pod(self.count - 2)
        self.kubelet.held.add(last.name)
        self.upgrade(maxClientCnxns=70)
        last.thread.join()
        self.crash(*self.minority)
        self.resume(self.count - 1)
        self.assert_keeps_serving(following)
        self.resume(*self.minority)
        self.assert_converges(self.count)

    def test_broken_pods_are_replaced_first_when_that_is_enabled(self):
        self.install(resources=SMALL, rollout={"replaceBrokenPods": True})
        self.break_containers(is_small, *self.minority)
        last = self.pod(self.count - 1)
        self.upgrade(resources=LARGE)
        self.assert_converges(self.count)
        self.assertIn(f"deleted {self.name}-0", last.log.read_text())

    def test_pods_stop_by_themselves_when_a_degraded_release_is_uninstalled(self):
        self.upgrade("--wait")
        self.crash(*self.minority)
        pods = self.kubelet.running()
        self.succeed("helm", "uninstall", "zk")
        wait(lambda: not self.kubelet.running(), "that all pods have gone")
        self.assertEqual({0}, {pod.container.process.returncode for pod in pods})


class ThreePods(Rollouts, variants.Plain):
    def test_without_hooks_a_pod_waits_until_the_broken_one_is_deleted(self):
        self.install(resources=SMALL)
        self.break_containers(is_small, 0)
        self.apply(resources=LARGE)
        self.assert_keeps_serving(self.pod(2))
        self.delete(0)
        self.assert_converges(3)

    def test_two_terminating_pods_wait_for_one_that_was_lost(self):
        self.install()
        self.crash(0)
        waiting = [self.pod(1), self.pod(2)]
        self.apply(replicaCount=1)
        for pod in waiting:
            self.assert_keeps_serving(pod)
        self.resume(0)
        self.assert_converges(1)

    def test_terminating_pods_wait_for_a_pod_that_is_missing_from_their_list(self):
        self.install()
        self.crash(0)
        waiting = [self.pod(1), self.pod(2)]
        self.succeed("kubectl", "delete", "pod", "--wait=false", *(pod.name for pod in waiting))
        self.apply(replicaCount=4)
        waiting[0].thread.join(TEARDOWN_SECONDS + 10)
        for pod in waiting:
            self.assertTrue(pod.thread.is_alive())
        self.resume(0)
        self.assert_converges(4)

    def test_the_command_in_the_log_ends_a_wait(self):
        self.upgrade("--wait")
        self.start_workload()
        pod, command = self.pod(2), ("aviary", "container", "stop")
        self.assertEqual(1, pod.container.execute(*command).returncode)
        self.crash(0)
        self.kubelet.call("DELETE", f"pods/{pod.name}")
        self.wait_for_log(2, f"kubectl exec {pod.name} -- {' '.join(command)}")
        self.succeed("kubectl", "delete", "pod", pod.name, "--now", "--wait=false")
        self.assert_keeps_serving(pod)
        pod.container.execute(*command)
        pod.thread.join()
        self.assertEqual(0, pod.container.process.returncode)

    def test_a_stop_command_does_not_outlive_its_container(self):
        self.install()
        self.crash(0)
        pod = self.pod(2)
        # As after a failed liveness probe: the container restarts, and the pod keeps its volumes.
        pod.container.signal(signal.SIGTERM)
        self.assert_keeps_serving(pod)
        pod.container.execute("aviary", "container", "stop")
        wait(lambda: pod.restarts == 1 and "Mode" in self.workload.status(pod), "that the next container serves")
        self.kubelet.call("DELETE", f"pods/{pod.name}")
        pod.thread.join(TEARDOWN_SECONDS)
        self.assertTrue(pod.thread.is_alive())
        self.workload.progress()

    def test_crashing_pods_without_volumes_count_as_copies(self):
        self.install(persistence={"enabled": False}, resources=SMALL)
        self.break_containers(is_small, 0, 1, 2)
        self.assertIn("last copy", self.refusal(resources=LARGE, hooks={"timeoutSeconds": 1}))
        self.kubelet.cannot_run = lambda _: False
        self.workload.progress()
        self.assertLessEqual(set(self.workload.acknowledged), self.workload.nodes(self.pod(0)))

    def test_an_upgrade_that_could_delete_the_last_copy_is_refused(self):
        self.install(persistence={"enabled": False})
        self.crash(1, 2)
        self.assertIn("last copy", self.refusal(maxClientCnxns=70, hooks={"timeoutSeconds": 1}))

    def test_pods_that_all_crash_can_be_evicted(self):
        self.install(resources=SMALL)
        self.break_containers(is_small, 0, 1, 2)
        self.kubelet.held = {f"{self.name}-{ordinal}" for ordinal in range(3)}
        for name in self.kubelet.held:
            wait(lambda name=name: self.evict(name) == 201, "that an eviction is allowed")

    def evict(self, name):
        return self.cluster.request("POST", f"/api/v1/namespaces/{self.namespace}/pods/{name}/eviction", {
            "apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}})[0]

    def test_a_forced_upgrade_accepts_the_outage(self):
        self.upgrade("--wait", resources=SMALL)
        self.start_workload()
        self.break_containers(is_small, 0)
        self.upgrade("--wait", resources=LARGE, rollout={"force": True})
        self.assert_converges(3)

    def test_a_broken_template_stops_at_one_pod_and_can_be_corrected(self):
        self.install()
        others = [self.pod(0).uid, self.pod(1).uid]
        self.kubelet.cannot_run = is_small
        last = self.pod(2)
        self.upgrade(resources=SMALL)
        last.thread.join()
        self.workload.progress()
        self.assertEqual(others, [self.pod(0).uid, self.pod(1).uid])
        self.upgrade("--wait", resources=LARGE)
        self.assert_converges(3)

    def test_a_changed_name_is_refused(self):
        self.install()
        for values in ({"fullnameOverride": "coordination"}, {"nameOverride": "other"},
                       {"namespaceOverride": "default"}):
            self.assertIn("by an empty one", self.try_upgrade(**values).stderr)
        self.assert_healthy(3)

    def test_a_second_eviction_is_refused_and_scaling_to_zero_is_reversible(self):
        self.upgrade("--wait")
        self.start_workload()
        self.kubelet.held.add(f"{self.name}-1")
        wait(lambda: self.evict(f"{self.name}-1") == 201, "that an eviction is allowed")
        self.assertEqual(429, self.evict(f"{self.name}-2"))
        self.resume(1)
        self.assert_converges(3)
        self.succeed("kubectl", "scale", f"statefulset/{self.name}", "--replicas=0")
        wait(lambda: not self.workload.servers(), "that all pods have gone")
        self.succeed("kubectl", "scale", f"statefulset/{self.name}", "--replicas=3")
        self.assert_converges(3)


class MaxUnavailable(variants.Plain):
    """With this gate, the controller replaces no pod while one is unavailable."""

    gates = "MaxUnavailableStatefulSet=true"

    def test_deleting_the_broken_pods_completes_a_repair_and_a_rollback(self):
        self.install(resources=SMALL)
        self.break_containers(is_small, 0, 1, 2)
        self.upgrade("--no-hooks", resources=LARGE)
        self.delete(0, 1, 2)
        self.assert_converges(3)
        self.upgrade(resources=SMALL)
        wait(lambda: is_small(self.pod(2).spec["containers"][0]), "that the rollout stalls")
        self.succeed("helm", "rollback", "zk")
        self.delete(2)
        self.assert_converges(3)


class FivePods(Rollouts, variants.Five):
    pass


class TLS(Rollouts, variants.Encrypted):
    pass


class Kerberos(Rollouts, variants.Kerberized):
    pass


@marks.needs_apache_39
class Takeover(variants.Plain):
    def withdraw_image(self, *ordinals):
        self.break_containers(lambda container: container["image"] == "apache", *ordinals)

    def take_over_when_down(self, count):
        self.install_apache(count)
        self.withdraw_image(*range(count))
        self.upgrade("--wait", replicaCount=count)
        self.assert_converges(count)

    def test_three_pods_whose_image_was_withdrawn_are_taken_over(self):
        self.take_over_when_down(3)

    def test_five_pods_whose_image_was_withdrawn_are_taken_over(self):
        self.take_over_when_down(5)

    def test_takeover_with_one_broken_pod_needs_the_on_delete_strategy(self):
        self.install_apache(3)
        self.withdraw_image(0)
        self.assertIn("updateStrategy.type=OnDelete", self.refusal(hooks={"timeoutSeconds": 1}))
        self.upgrade(updateStrategy={"type": "OnDelete"})
        self.delete(0)
        self.upgrade("--wait", updateStrategy={"type": "RollingUpdate"})
        self.assert_converges(3)

    def test_the_size_of_an_ensemble_that_is_down_must_be_known(self):
        self.withdraw_image()
        self.succeed("helm", "install", "zk", APACHE_CHART, "--set=replicaCount=5")
        wait(lambda: len(self.kubelet.running()) == 5, "that the pods exist")
        self.assertIn("set replicaCount to its number of pods, 5", self.refusal(replicaCount=3))
        self.assertIn("takeover.replicaCount",
                      self.run_hook("prepare", "failed", replicaCount=5, hooks={"timeoutSeconds": 1}))
        self.run_hook("prepare", "complete", takeover={"replicaCount": 5})
