"""What `ensemble`, `doctor` and `top` know about members that cannot write, or that they cannot reach or identify."""

import concurrent.futures
import json
import re
import shlex
import signal
import subprocess

import harness
from harness import rawclient
from harness.deployment import MAJORITY_START, WAIT_SECONDS, DeploymentCase, wait
from harness.marks import needs_apache_39, not_in_ci, timed
from harness.tools import UNPRIVILEGED

ADMINISTRATOR = ("--auth", "digest:super:secret")
SUPER_DIGEST = "DigestAuthenticationProvider.superDigest=super:lK75jTNcA+U9vtVEw5vB51mj/w4="
CHANGEABLE = ("reconfigEnabled=true", "standaloneEnabled=false", SUPER_DIGEST)


class Site(DeploymentCase):
    """The `server.N` lines have no client ports."""

    def setUp(self):
        super().setUp()
        for host in self.hosts:
            host.line = host.line.partition(";")[0]

    def prepare(self, host, whitelist, port=2181, members=None, settings=()):
        """A whitelist of None leaves the key out."""
        host.address, host.hosts = (host.ip, port), f"{host.ip}:{port}"
        host.configure(members or self.hosts, f"clientPort={port}", *CHANGEABLE, *settings)
        line = "" if whitelist is None else f"4lw.commands.whitelist={whitelist}\n"
        host.configuration.write_text(re.sub(r"4lw.*\n", line, host.configuration.read_text()))

    def ends(self, code, *words, on=None):
        run = subprocess.run([*(on.enter_network if on else ()), harness.BIN / "aviary", *map(str, words)],
                             capture_output=True, text=True, timeout=2 * WAIT_SECONDS, check=False)
        self.assertEqual(code, run.returncode, run.stdout + run.stderr)
        return run.stdout + run.stderr

    def change(self, code, entry, *words):
        return self.ends(code, "ensemble", *words, "--server", entry.hosts, *ADMINISTRATOR)

    def status(self, *words, on=None):
        return json.loads(self.ends(0, "ensemble", "status", "--json", *words, on=on))

    def states(self, *words, on=None):
        return {member["id"]: member["state"] for member in self.status(*words, on=on)["members"]}


@timed
class UnwritableVoters(Site):
    """With the default whitelist, under which only the word `wait` shows the problem."""

    def setUp(self):
        super().setUp()
        for host in self.hosts:
            host.line += ";2181"
            host.template = f"{shlex.join([*host.enter_network, *UNPRIVILEGED])} {harness.DEFAULT}"
            self.prepare(host, None)
        self.leader, self.first, self.second = self.start(*self.hosts)
        # A member that had yet to create its log file would report that, instead of the directory.
        self.write_to_all()

    def set_writable(self, host, is_writable):
        (host.data / "version-2").chmod(0o700 if is_writable else 0o500)
        wait(lambda: ("dataDir" in host.words("wait")) != is_writable, "that the member probes its directory")

    def test_no_change_relies_on_an_unwritable_follower_and_it_can_be_removed(self):
        leader, broken, sound = self.leader, self.first, self.second
        self.set_writable(broken, False)
        for words in (("remove", sound.number), ("demote", sound.number), ("remove", leader.number), ("transfer",),
                      ("transfer", broken.number), ("transfer", sound.number)):
            with self.subTest(words):
                self.assertIn(f"repair the disk of server {broken.number} first: it cannot write to its dataDir",
                              self.change(1, leader, *words, "--dry-run"))
        self.assertEqual({"in-sync"}, set(self.states(leader.hosts).values()))

        self.change(0, leader, "demote", broken.number, "--dry-run")
        self.assertIn("none may fail", self.change(0, leader, "remove", broken.number))
        self.assertEqual({leader.number, sound.number}, set(self.states(leader.hosts)))
        self.assertTrue(sound.write())

    @not_in_ci
    def test_an_unwritable_leader_hands_over_and_counts_again_after_the_repair(self):
        self.set_writable(self.leader, False)
        self.assertIn("none may fail", self.change(0, self.leader, "transfer"))
        self.assertTrue(self.new_leader(self.first, self.second).write())

        self.set_writable(self.leader, True)
        self.serving()
        self.change(0, self.first, "remove", self.second.number, "--dry-run")

    @not_in_ci
    def test_an_unwritable_leader_can_be_removed(self):
        self.set_writable(self.leader, False)
        self.change(0, self.first, "remove", self.leader.number)
        self.assertTrue(self.new_leader(self.first, self.second).write())

    @not_in_ci
    def test_an_unwritable_follower_can_be_demoted_but_not_promoted(self):
        self.set_writable(self.first, False)
        self.change(0, self.leader, "demote", self.first.number)
        self.assertIn("repair the disk", self.change(1, self.leader, "promote", self.first.number))
        self.assertTrue(self.second.write())


@timed
class FromInit(Site):
    """The commands run on a follower, which has no client certificate and reaches only its own plaintext port."""

    def findings(self, code, host):
        """Without those about speed, which a busy machine may deserve."""
        checks = ("unreachable,no-leader,split-brain,no-redundancy,wrong-myid,settings-differ,trees-differ,"
                  "certificates,clocks")
        lines = self.ends(code, "doctor", "--seconds", 0, "--json", "--only", checks, on=host).splitlines()
        return [json.loads(line)["problem"] for line in lines]

    def test_a_follower_tells_healthy_members_from_dead_ones_with_and_without_a_quorum(self):
        self.aviary("init", self.folder / "orders", "--servers", ",".join(host.ip for host in self.hosts))
        for host in self.hosts:
            host.configuration = self.folder / "orders" / host.ip / "zoo.cfg"
            host.directory = host.configuration.parent
            host.spawn()

        def mode(host):
            command = [*host.enter_network, harness.BIN / "aviary", "status", "--json"]
            return json.loads(subprocess.run(command, capture_output=True, check=False).stdout).get("mode")

        wait(lambda: all(map(mode, self.hosts)), "that the members serve")
        leader, here, other = sorted(self.hosts, key=lambda host: mode(host) != "leader")
        self.assertEqual(dict.fromkeys((1, 2, 3), "in-sync"), self.states(on=here))
        self.assertEqual([], self.findings(0, here))
        self.assertEqual(3, len(json.loads(self.ends(0, "top", "--json", on=here))["members"]))

        other.kill()
        self.assertEqual({leader.number: "in-sync", here.number: "in-sync", other.number: "down"}, self.states(on=here))
        self.assertRegex(self.findings(1, here)[0], f"^Server {other.number} (is not in sync|cannot be reached)")
        self.assertIn(f"server {other.number} was not found", self.ends(3, "top", "--once", on=here))

        leader.kill()
        wait(lambda: not mode(here), "that the quorum is lost")
        table = self.ends(2, "ensemble", "status", on=here)
        found = " ".join(self.findings(1, here))
        self.assertRegex(table, f"{here.number} +voter +looking")
        for dead in (leader, other):
            self.assertRegex(table, f"{dead.number} +voter +no answer")
            self.assertIn(f"Server {dead.number} cannot be reached", found)


@timed
class AskingOneMember(Site):
    """Each member has another client port, so that no guess finds one."""

    def deploy_with(self, *whitelists):
        for host, whitelist in zip(self.hosts, whitelists, strict=True):
            self.prepare(host, whitelist, port=2180 + host.number)
        return self.start(*self.hosts)

    @staticmethod
    def ask(host, **arguments):
        return rawclient.ask(host.address, f"mbrs {json.dumps(arguments)}\n", WAIT_SECONDS)

    def relayed_words(self, host, about, **arguments):
        return set(json.loads(self.ask(host, **arguments))["members"][about.number - 1]["answers"])

    def test_a_caller_gets_only_the_words_that_it_may_use_on_the_member_that_it_asks(self):
        self.deploy_with("mntr", "*", "conf,cons,load")
        monitored, everything, unmonitored = self.hosts
        self.assertEqual({"srvr", "wait", "mntr"}, self.relayed_words(monitored, everything, seconds=10))
        self.assertNotIn("clockOffset", self.ask(monitored))
        self.assertEqual({"srvr", "wait", "mntr"}, self.relayed_words(everything, monitored, seconds=10))
        self.assertRegex(self.ask(unmonitored), "(?s)^mbrs is not executed .* add mntr to its 4lw")
        self.assertEqual({"srvr", "wait", "mntr", "conf", "cons", "dirs", "hash", "load"},
                         self.relayed_words(unmonitored, everything, seconds=10, auth=ADMINISTRATOR[1]))

        for arguments, is_restricted in (({}, True), ({"auth": ADMINISTRATOR[1]}, False)):
            report = json.loads(self.ask(everything, seconds=10, **arguments))
            self.assertEqual(is_restricted, json.loads(report["members"][1]["answers"]["load"])["restricted"])
        self.assertIn("malformed", self.ask(everything, seconds="ten"))
        self.assertIn("load", self.relayed_words(everything, everything, seconds=-1))

    @not_in_ci
    def test_without_a_whitelist_it_answers_on_loopback_and_administrators(self):
        _, here, other = self.deploy_with(None, None, None)
        self.assertEqual("unknown", self.states(here.hosts)[other.number])
        self.assertEqual({"in-sync"}, set(self.states(f"127.0.0.1:{here.address[1]}", on=here).values()))
        self.assertEqual({"in-sync"}, set(self.states(here.hosts, *ADMINISTRATOR).values()))

        other.kill()
        self.assertIn(f"Server {other.number} cannot be reached",
                      self.ends(1, "doctor", f"127.0.0.1:{here.address[1]}", "--seconds", 0, on=here))

    @not_in_ci
    @needs_apache_39
    def test_without_a_member_to_ask_a_plan_says_whose_disk_was_not_checked(self):
        for host in self.hosts:
            self.prepare(host, "mntr", port=2180 + host.number)
            host.run_apache()
        leader, follower, _ = self.start(*self.hosts)
        self.assertIn(f"server {follower.number} is assumed to be able to write",
                      self.change(0, leader, "transfer", "--dry-run"))

    @not_in_ci
    def test_the_doctor_finds_the_wrong_clock_of_a_member_that_it_does_not_reach(self):
        _, here, other = self.deploy_with("*", "*", "*")
        self.ends(0, "doctor", here.hosts, "--seconds", 0, "--only", "clocks")
        other.disk.become(clock_seconds=60)
        self.assertIn(f"server {other.number}'s clock", self.ends(1, "doctor", here.hosts, "--seconds", 0))

    @not_in_ci
    def test_many_callers_share_a_few_surveys_beside_a_frozen_member(self):
        leader, _, frozen = self.deploy_with("*", "*", "*")
        frozen.process.send_signal(signal.SIGSTOP)
        self.addCleanup(frozen.process.send_signal, signal.SIGCONT)
        with concurrent.futures.ThreadPoolExecutor(30) as callers:
            reports = list(callers.map(lambda _: json.loads(self.ask(leader)), range(30)))
            periods = list(callers.map(lambda seconds: self.ask(leader, seconds=seconds), range(1, 31)))
        self.assertEqual({"down"}, {report["members"][frozen.number - 1]["state"] for report in reports})
        self.assertIn("too many surveys are waiting; try again\n", periods)


@timed
class Strangers(Site):
    """The first member is dead, and a follower of another ensemble has its id and its client port."""

    def deploy_beside_a_stranger(self, whitelist, second_port=2181, second_whitelist=None):
        first, second, leader = self.hosts
        self.prepare(second, second_whitelist or whitelist, second_port, settings=[MAJORITY_START])
        self.prepare(leader, whitelist, settings=[MAJORITY_START])
        self.assertIs(leader, self.start(leader, second)[0])

        for host, port in ((first, 2181), (leader, 2191)):
            folder = self.folder / f"stranger-{host.number}"
            folder.mkdir()
            server = harness.Server(template=shlex.join(host.enter_network) + f" {harness.DEFAULT}", directory=folder,
                                    port=port)
            self.addCleanup(server.stop)
            lines = [f"server.{member.number}={member.ip}:2988:3988" for member in (first, leader)]
            server.write_configuration([f"clientPortAddress={host.ip}", "4lw.commands.whitelist=srvr,mntr",
                                        "initLimit=10", "syncLimit=5", *lines])
            (server.data / "myid").write_text(str(host.number))
            server.spawn()
        wait(lambda: "Mode: follower" in rawclient.try_ask(first.address, "srvr"), "the other ensemble")
        return second, leader

    def assert_only_the_dead_member_can_go(self, entry):
        refusal = self.change(1, entry, "remove", 2, "--dry-run")
        self.assertIn("would lose quorum", refusal)
        self.assertNotIn("assumed to be server 1", refusal)
        self.assertEqual(0, self.status(entry.hosts)["mayFail"])
        self.change(0, entry, "remove", 1)

    @not_in_ci
    def test_a_member_that_is_asked_shows_up_the_stranger(self):
        _, leader = self.deploy_beside_a_stranger("srvr,mntr", second_port=2182)
        self.assert_only_the_dead_member_can_go(leader)

    def test_a_guessed_leaders_count_shows_up_the_stranger(self):
        second, _ = self.deploy_beside_a_stranger("srvr,mntr", second_whitelist="srvr")
        self.assertEqual("down", self.states(second.hosts)[1])
        self.assert_only_the_dead_member_can_go(second)

    @not_in_ci
    @needs_apache_39
    def test_a_stranger_does_not_take_the_place_of_a_hidden_follower_in_apaches_count(self):
        for host in self.hosts[1:]:
            host.run_apache()
        second, leader = self.deploy_beside_a_stranger("srvr,mntr", second_port=2182)
        self.assertIn("would lose quorum", self.change(1, leader, "remove", 2, "--dry-run"))
        self.ends(0, "ensemble", "remove", 1, "--server", f"{leader.hosts},{second.hosts}", *ADMINISTRATOR)

    @not_in_ci
    def test_without_a_count_or_a_member_to_ask_the_commands_say_what_they_assume(self):
        _, leader = self.deploy_beside_a_stranger("srvr")
        stranger = self.hosts[0].hosts
        self.assertEqual(stranger, self.status(leader.hosts)["members"][0]["assumedAddress"])
        self.assertIn(f"server 1: assumed to be {stranger}", self.ends(0, "ensemble", "status", leader.hosts))
        self.assertIn(f"{stranger} is assumed to be server 1",
                      self.ends(3, "doctor", leader.hosts, "--seconds", 0, "--only", "wrong-myid"))


@timed
@not_in_ci
class HealthySites(Site):
    """Every change of members works from one address, whatever the members run and allow."""

    host_count = 4

    def change_members(self, whitelist, apache=()):
        *members, newcomer = self.hosts
        for host in self.hosts:
            self.prepare(host, whitelist, members=self.hosts if host is newcomer else members)
            if host.number in apache:
                host.run_apache()
        _, entry, follower = self.start(*members)
        newcomer.spawn()
        wait(lambda: rawclient.try_ask(newcomer.address, "srvr"), "that the newcomer listens")
        line = newcomer.line.removeprefix("server.")

        # Only `conf` proves that the server at the newcomer's guessed port has its id.
        is_assumed = f"{newcomer.hosts} is assumed to be server 4" in self.change(0, entry, "add", line)
        self.assertEqual(whitelist != "*", is_assumed)
        for words in (("demote", 4), ("promote", 4), ("remove", 4), ("transfer",)):
            self.change(0, entry, *words)
        self.assertEqual(dict.fromkeys((1, 2, 3), "in-sync"), self.states(entry.hosts))

        follower.kill()
        self.serving(*(host for host in members if host is not follower))
        wait(lambda: subprocess.run([harness.BIN / "aviary", "ensemble", "remove", str(follower.number), "--dry-run",
                                     "--server", entry.hosts, *ADMINISTRATOR],
                                    capture_output=True, check=False).returncode == 0, "that the dead member can go")
        self.change(0, entry, "replace", follower.number, line)
        self.change(0, entry, "apply", line, *(host.line for host in members if host is not follower))
        self.assertEqual(1, self.status(entry.hosts)["mayFail"])

    def test_the_default_whitelist(self):
        self.change_members(None)

    def test_only_mntr(self):
        self.change_members("mntr")

    def test_all_words(self):
        self.change_members("*")

    @needs_apache_39
    def test_apache_with_the_default_whitelist(self):
        self.change_members(None, apache=(1, 2, 3, 4))

    @needs_apache_39
    def test_apache_with_only_mntr(self):
        self.change_members("mntr", apache=(1, 2, 3, 4))

    @needs_apache_39
    def test_apache_beside_aviary_with_only_mntr(self):
        self.change_members("mntr", apache=(1, 3))
