"""The chart's pods and hooks take no step because they cannot see another pod."""

import subprocess
from concurrent import futures

from harness import chart_variants as variants
from harness import marks, name_servers
from harness.chart import wait
from harness.deployment import ip
from harness.private_network import ADDRESS
from harness.quorum_audit import TEARDOWN_SECONDS

# Twice the time after which a pod lets a rollout pass, or deletes a broken pod.
PATIENCE_SECONDS = 20
AT_ONCE = {"timeoutSeconds": 1}
NO_ANSWER = "does not answer"
NO_LOOKUP = "cannot be looked up"
ADVICE = "check DNS, the network and its policies"


class Faults:
    def drop(self, selector):
        """Drops packets between pods. The kubelet still reaches every pod."""
        ip(f"rule add {selector} blackhole")
        self.addCleanup(subprocess.run, ["ip", "rule", "delete", *selector.split()], capture_output=True, check=False)

    def cut_off(self, pod):
        self.drop(f"from {pod.address}")

    def reconnect(self, pod):
        ip(f"rule delete from {pod.address} blackhole")

    def afflict(self, prefix, fault):
        """Applies a fault to each pod with this prefix that starts from now on."""
        self.kubelet.on_connection = lambda pod: pod.name.startswith(f"{self.name}-{prefix}") and fault(pod)

    def refusal_after(self, fault, remedy, **values):
        """The log of a hook that starts with a fault, which is remedied after its first look at the pods."""
        def has_looked(hook):
            return hook.container and "trying again" in hook.log.read_text()

        hooks = []
        self.afflict("prepare", lambda pod: (fault(pod), hooks.append(pod)))
        with futures.ThreadPoolExecutor() as pool:
            refusal = pool.submit(self.refusal, hooks=AT_ONCE, **values)
            wait(lambda: refusal.done() or any(map(has_looked, hooks)), "that the hook has looked")
            if not refusal.done():
                remedy(hooks[0])
            return refusal.result()

    def assert_rollout_stops_at_the_new_pod(self, cause):
        healthy = [self.pod(0), self.pod(1)]
        # The pod logs either decision with these words.
        self.wait_for_log(2, "a rollout")
        self.assertFalse(healthy[1].deleted.wait(PATIENCE_SECONDS), "a healthy pod is being replaced")
        self.assertFalse(self.pod(2).is_ready)
        self.workload.progress()
        for pod in healthy:
            self.assertIn("Mode", self.workload.status(pod))
        self.assertRegex(self.pod(2).log.read_text(), rf"not letting a rollout.*{self.name}-0 \({cause}.*{ADVICE}")


class ThreePods(Faults, variants.Plain):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.working, silent, refusing, failing, half = (name_servers.NameServer(f"198.51.100.{n}", [])
                                                        for n in range(2, 7))
        # The cluster's names do not depend on the upstream server for the node's search domain.
        cls.working.silent_suffix = b"example"
        silent.is_dead = True
        refusing.error = name_servers.REFUSED
        failing.error = half.error = name_servers.SERVER_FAILURE
        half.ipv6_error = 0
        cls.broken = {"is silent": silent.address, "refuses": refusing.address, "fails": failing.address,
                      "fails only for IPv4": half.address, "does not listen": ADDRESS}

    def test_a_new_pod_whose_packets_are_dropped_stops_the_rollout_until_it_is_deleted(self):
        self.install()
        self.afflict(2, self.cut_off)
        self.upgrade(maxClientCnxns=70)
        self.assert_rollout_stops_at_the_new_pod(NO_ANSWER)
        self.afflict(2, lambda _: None)
        self.delete(2)
        self.assert_converges(3)

    def test_a_new_pod_without_a_working_name_server_stops_the_rollout(self):
        self.install()
        self.crash(2)
        self.apply(maxClientCnxns=70)
        for fault, address in self.broken.items():
            with self.subTest(fault):
                self.afflict(2, lambda pod, address=address: pod.resolve_with(address))
                self.resume(2)
                self.assert_rollout_stops_at_the_new_pod(NO_LOOKUP)
            self.crash(2)
        self.afflict(2, lambda _: None)
        self.resume(2)
        self.assert_converges(3)

    def test_a_hook_without_a_working_name_server_keeps_the_only_copy(self):
        self.install(replicaCount=1, persistence={"enabled": False})
        for fault, address in self.broken.items():
            with self.subTest(fault):
                self.afflict("prepare", lambda pod, address=address: pod.resolve_with(address))
                self.assertRegex(self.refusal(maxClientCnxns=70, hooks=AT_ONCE),
                                 rf"last copy.*{self.name}-0 \({NO_LOOKUP}.*{ADVICE}")
        self.assert_healthy(1)

    def test_a_hook_that_reaches_no_pod_refuses_a_restart_unless_it_is_forced(self):
        self.install()
        self.afflict("prepare", self.cut_off)
        self.assertRegex(self.refusal(maxClientCnxns=70, hooks=AT_ONCE),
                         rf"may need.*{self.name}-0 \({NO_ANSWER}.*{ADVICE}")
        self.run_hook("prepare", "complete", maxClientCnxns=70, rollout={"force": True})

    def test_a_hook_that_is_rejected_at_first_does_not_take_the_ensemble_to_be_down(self):
        def reject(verb, hook):
            # Nothing listens in the hook's own network.
            ip(*(f"route {verb} local {self.pod(ordinal).address} dev lo" for ordinal in (1, 2)),
               prefix=["nsenter", "--net", f"--target={hook.keeper.pid}"])

        self.install()
        self.crash(0)
        log = self.refusal_after(lambda hook: reject("add", hook), lambda hook: reject("delete", hook),
                                 maxClientCnxns=70)
        self.assertRegex(log, r"(?s)refuses connections.*giving up: .*which the quorum needs")

    def test_a_healthy_ensemble_is_approved_at_the_first_look(self):
        self.install()
        self.assertEqual("", self.run_hook("prepare", "complete", maxClientCnxns=70))

    def test_a_hook_waits_for_the_reports_that_have_the_settings_between_members(self):
        def reports(hook):
            return f"from {hook.address} ipproto tcp dport 9141"

        self.install()
        log = self.refusal_after(lambda hook: self.drop(reports(hook)), lambda hook: ip(f"rule delete {reports(hook)}"),
                                 tls={"quorum": {"enabled": True, "existingSecret": "member"}})
        self.assertRegex(log, r"(?s)no report from port 9141.*TLS between members takes three upgrades")

    def test_terminating_pods_keep_the_quorum_beside_a_dead_node(self):
        self.install()
        # A leader that is cut off would report its role for a moment longer, since the workload still reaches it.
        dead, *waiting = sorted(map(self.pod, range(3)), key=lambda pod: self.workload.status(pod)["Mode"])
        self.cut_off(dead)
        self.succeed("kubectl", "delete", "pod", "--wait=false", *(pod.name for pod in waiting))
        waiting[0].thread.join(TEARDOWN_SECONDS + PATIENCE_SECONDS)
        for pod in waiting:
            self.assertTrue(pod.thread.is_alive(), f"{pod.name} has stopped")
            self.assertRegex(pod.log.read_text(), rf"not stopping yet.*{dead.name} \({NO_ANSWER}.*{ADVICE}")
        self.workload.progress()
        self.reconnect(dead)
        self.assert_converges(3)

    def test_a_waiting_pod_does_not_delete_a_pod_that_it_cannot_see(self):
        self.install(rollout={"replaceBrokenPods": True})
        unseen = self.pod(0)
        self.drop(f"from {self.pod(2).address} to {unseen.address} ipproto tcp dport 2181")
        self.drop(f"from {self.pod(2).address} to {unseen.address} ipproto tcp dport 9141")
        self.apply(maxClientCnxns=70)
        self.wait_for_log(2, "has no quorum without this pod")
        self.assertFalse(unseen.deleted.wait(PATIENCE_SECONDS), "a pod that serves was deleted")

    def test_an_upgrade_repairs_an_ensemble_whose_pods_are_all_pending(self):
        def is_replaced(ordinal):
            pod = self.kubelet.call("GET", f"pods/{self.name}-{ordinal}")
            return pod and pod["spec"].get("nodeSelector") == {"pool": "large"}

        self.install()
        self.crash(0, 1, 2)
        self.afflict("prepare", lambda pod: pod.resolve_with(self.working.address))
        self.run_hook("prepare", "complete", nodeSelector={"pool": "large"})
        self.apply()
        for ordinal in (2, 1, 0):
            wait(lambda ordinal=ordinal: is_replaced(ordinal), f"that pod {ordinal} can be scheduled")
            self.resume(ordinal)
        self.assert_converges(3)


class TLS(Faults, variants.Encrypted):
    def test_the_hook_asks_over_tls_if_no_other_port_is_open(self):
        self.install()
        self.afflict("prepare", lambda pod: self.drop(f"from {pod.address} ipproto tcp dport 9141"))
        self.run_hook("prepare", "complete", maxClientCnxns=70)
        self.crash(0)
        self.assertIn("which the quorum needs", self.refusal(hooks=AT_ONCE))


@marks.needs_apache_39
class Takeover(Faults, variants.Plain):
    def test_a_new_pod_without_egress_leaves_apaches_pods_alone(self):
        self.install_apache(3)
        self.afflict(2, self.cut_off)
        self.upgrade("--no-hooks")
        self.assert_rollout_stops_at_the_new_pod(NO_ANSWER)

    def test_healthy_pods_without_reports_are_approved_at_the_first_look(self):
        self.install_apache(3)
        self.assertEqual("", self.run_hook("prepare", "complete"))

    def test_broken_pods_are_taken_over_behind_the_policy_of_bitnamis_chart(self):
        def close_other_ports(pod):
            for port in (3181, 9141):
                self.drop(f"from {pod.address} ipproto tcp dport {port}")

        self.install_apache(3)
        self.break_containers(lambda container: container["image"] == "apache", 0, 1, 2)
        self.afflict("prepare", close_other_ports)
        self.upgrade("--wait")
        self.assert_converges(3)
