"""An all-clear means that it was checked, and a warning that something needs doing. The campaign `alerts` has more."""

import shlex
import signal
import subprocess
import time

import harness
from harness import bulk, ensembles, operations, rawclient
from harness.deployment import MAJORITY_START, DeploymentCase, ip, wait
from harness.marks import only_aviary, timed
from harness.tools import UNPRIVILEGED, ToolCase

ALONE = "running standalone on the data"
# Without mntr, no member reports on the others.
NO_RELAY = "4lw.commands.whitelist=conf"


@only_aviary
class AllClear(ToolCase):
    def server(self, *settings, **options):
        server = harness.Server(settings, f"{shlex.join(UNPRIVILEGED)} {harness.DEFAULT}", **options)
        self.addCleanup(server.stop)
        return server

    def ensemble(self, *settings):
        ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3, (), settings)
        self.addCleanup(ensemble.stop)
        return ensemble.start()

    def doctor(self, code, hosts, check):
        return self.ends(code, "doctor", hosts, "--only", check, "--seconds", "0")

    def test_an_unwritable_directory_is_reported_with_its_cause_and_stops_nothing(self):
        server = self.server().start()
        server.client().close_session()
        directory = server.data / "version-2"
        directory.chmod(0o500)
        harness.wait_until(lambda: not bulk.monitored(server, "data_dir_writable"), 60)
        self.assertIn("dataDir: Permission denied", self.doctor(1, server.hosts, "stalled-writes"))
        self.assertEqual(rawclient.OK, server.client().create("/node").error)
        directory.chmod(0o700)
        harness.wait_until(lambda: bulk.monitored(server, "data_dir_writable"), 60)
        self.doctor(0, server.hosts, "stalled-writes")

    def test_members_that_cannot_write_in_an_election_serve_again_once_they_can(self):
        ensemble = self.ensemble()
        leader = ensemble.leader()
        others = [member for member in ensemble.members if member is not leader]
        for member in others:
            member.terminate()
            member.template = f"{shlex.join(UNPRIVILEGED)} {harness.DEFAULT}"
            member.spawn()
            ensemble.wait_until_serving([member])
        for member in others:
            (member.data / "version-2").chmod(0o500)
        leader.kill()
        harness.wait_until(lambda: any("Log: Permission denied" in member.words("wait") for member in others), 60)
        for member in others:
            (member.data / "version-2").chmod(0o700)
        ensemble.wait_until_serving(others)

    def test_a_member_that_is_down_is_not_examined_and_one_without_a_quorum_describes_itself(self):
        ensemble = self.ensemble()
        first, second, last = ensemble.members
        self.doctor(0, ensemble.hosts, "wrong-myid")
        first.kill()
        self.assertIn("was not examined", self.doctor(3, ensemble.hosts, "wrong-myid"))
        second.kill()
        harness.wait_until(lambda: "not currently serving" in last.words("mntr"), 60)
        self.assertIn("zk_data_dir_writable\t1", last.words("diagmntr"))
        self.assertIn("1 check found nothing", self.doctor(3, last.hosts, "disk-space"))

    def test_only_a_real_members_data_makes_a_standalone_server_warn(self):
        member = self.ensemble().members[0]
        member.client().create("/node")
        member.terminate()
        restored = self.server()
        self.ends(0, "restore", member.configuration, restored.configuration)
        self.assertNotIn(ALONE, restored.start().log_text())
        self.assertRegex(self.server(directory=member.directory).start().log_text(), f"warning.*{ALONE}")

    def test_set_aside_says_when_there_is_nobody_to_copy_from(self):
        for server, warns in ((self.server().start(), True), (self.ensemble().members[0], False)):
            server.terminate()
            run = self.run_tool("data", "set-aside", server.configuration)
            self.assertEqual((0, warns), (run.returncode, "no other member" in run.stderr))

    def test_an_empty_directory_fails_where_that_was_asked(self):
        server = self.server()
        self.ends(0, "data", "verify", server.configuration)
        self.ends(1, "data", "verify", server.configuration, "--require-data")
        server.start().client().close_session()
        self.ends(0, "backup", "--all", server.configuration, "whole")
        self.ends(0, "data", "verify", "whole", "--require-data")

    def test_json_mentions_that_no_backup_reports_only_if_that_check_is_named(self):
        doctor = ("doctor", self.server().start().hosts, "--seconds", "0")
        self.assertNotIn("No continuous backup", self.run_tool(*doctor, "--json").stdout)
        self.assertRegex(self.run_tool(*doctor).stdout, "info +No continuous backup")
        self.assertIn('"severity":"info"', self.ends(0, *doctor, "--json", "--only", "backup"))

    def test_an_unknown_check_is_refused_with_the_names_of_all_checks(self):
        run = self.run_tool("doctor", "--only", "clocks,gone")
        self.assertEqual(2, run.returncode)
        self.assertIn('no check "gone". The checks are ' + ", ".join(self.ends(0, "doctor", "--list").split()),
                      run.stderr)

    def test_large_values_are_judged_by_a_raised_limit(self):
        server = self.server("jute.maxbuffer=4000000").start()
        client, checks = server.client(), "large-answers,large-requests"
        bulk.complete(client, [operations.create("/large", bytes(3_000_000)), operations.get("/large")])
        self.doctor(0, server.hosts, checks)
        bulk.complete(client, [operations.set_data("/large", bytes(3_900_000)), operations.get("/large")])
        self.assertIn("refuse more than 4000000", self.doctor(0, server.hosts, checks))
        self.assertIn("refuse more than 4000000",
                      self.examine_during(lambda: client.call(*operations.get("/large")), server, checks))

    def examine_during(self, event, server, checks):
        """Repeats the event until the doctor has ended, which must find a problem. Returns its output."""
        command = [harness.BIN / "aviary", "doctor", server.hosts, "--only", checks, "--seconds", "1"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as run:
            def has_ended():
                event()
                return run.poll() is not None

            harness.wait_until(has_ended, 60)
            output = run.stdout.read()
        self.assertEqual(1, run.returncode, output)
        return output

    def test_a_large_value_is_a_problem_only_while_it_is_read_or_written(self):
        leader = self.ensemble().wait_for_leader()
        client, checks = leader.client(), "large-answers,large-requests"
        bulk.complete(client, [operations.create("/large", bytes(950_000)), operations.get("/large")])
        self.assertRegex(self.doctor(0, leader.hosts, checks), "(?s)info +The largest answer.*info +A write of")

        # These set no new maximum.
        requests = [operations.set_data("/large", bytes(900_000)), operations.get("/large")]
        output = self.examine_during(lambda: bulk.complete(client, requests), leader, checks)
        self.assertRegex(output, "(?s)soon +The largest answer.*soon +A write of")

    def test_a_past_pause_is_no_problem(self):
        # A short tick keeps the pause short.
        ensemble = self.ensemble("tickTime=1000")
        ensemble.wait_until_in_step()
        member = ensemble.followers()[0]
        member.process.send_signal(signal.SIGSTOP)
        time.sleep(2)
        member.process.send_signal(signal.SIGCONT)
        ensemble.wait_until_in_step()
        harness.wait_until(lambda: bulk.monitored(member, "cnt_jvm_pause_time_ms"))
        self.assertRegex(self.doctor(0, ensemble.hosts, "pauses"), "info +.* was paused")

    def test_an_unknown_word_is_not_taken_for_a_large_request(self):
        server = self.server().start()
        rawclient.try_ask(server.address, "lgif")
        harness.wait_until(lambda: "lgif is not a four letter word" in server.log_text())
        self.assertNotIn("jute.maxbuffer", server.log_text())


@timed
class GuessedPorts(DeploymentCase):
    """The `server.N` lines have no client ports, so the doctor tries the port of the server that it was given."""

    def setUp(self):
        super().setUp()
        for host in self.hosts:
            host.line = host.line.partition(";")[0]

    def ends(self, code, *words):
        run = subprocess.run([harness.BIN / "aviary", *words], capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(code, run.returncode, run.stdout + run.stderr)
        return run.stdout

    def doctor(self, code, *hosts):
        servers = ",".join(host.hosts for host in hosts)
        return self.ends(code, "doctor", servers, "--only", "wrong-myid,split-brain", "--seconds", "0")

    def deploy_with_first_on_another_port(self, *settings):
        """The first member is a follower, and leaves the port of the others free on its host."""
        first, *others = self.hosts
        first.address, first.hosts = (first.ip, 2182), f"{first.ip}:2182"
        for host in self.hosts:
            host.configure(self.hosts, f"clientPort={host.address[1]}", MAJORITY_START, *settings)
        leader, _ = self.start(*others)
        self.start(first)
        return leader

    def unrelated_server(self, host, port, members=(), whitelist="*"):
        """Starts a further server at the host's address, with the same id. Without members, it is standalone."""
        folder = self.folder / f"unrelated-{host.number}"
        folder.mkdir()
        server = harness.Server(template=host.template, directory=folder, port=port)
        self.addCleanup(server.stop)
        server.address = (host.ip, port)
        lines = [f"server.{member.number}={member.ip}:2988:3988" for member in members]
        settings = [f"clientPortAddress={host.ip}", f"4lw.commands.whitelist={whitelist}", MAJORITY_START]
        server.write_configuration([*settings, "initLimit=10", "syncLimit=5", *lines])
        (server.data / "myid").write_text(str(host.number))
        server.spawn()
        return server

    def unrelated_ensemble(self, leader, whitelist="*"):
        """Its leader has the same id as ours, and its follower has the port 2181 on the first host."""
        follower = self.unrelated_server(self.hosts[0], 2181, self.hosts, whitelist)
        self.unrelated_server(leader, 2191, self.hosts, whitelist)
        wait(lambda: "Mode: follower" in (rawclient.try_ask(follower.address, "srvr") or ""), "the other ensemble")

    def test_a_member_that_is_down_is_not_examined(self):
        leader, follower, _ = self.deploy("clientPort=2181")
        self.doctor(0, leader)
        follower.kill()
        wait(lambda: leader.monitored("synced_followers") == 1, "that the leader misses the follower")
        self.assertIn(f"Server {follower.number} was not examined", self.doctor(3, leader))

    def test_a_server_that_also_answers_at_its_neighbours_address_has_no_wrong_myid(self):
        first, _, neighbour = self.hosts
        ip(f"address add {neighbour.ip}/32 dev eth0", prefix=first.enter_network)
        ip(f"route replace {neighbour.ip} dev host{first.number}")
        neighbour.template = first.template
        neighbour.address, neighbour.hosts = (neighbour.ip, 2183), f"{neighbour.ip}:2183"
        for host in self.hosts:
            host.configure(self.hosts, f"clientPort={host.address[1]}", NO_RELAY)
        self.start(*self.hosts)
        self.assertIn(f"Server 3 was not examined: {neighbour.ip}:2181 answers as server 1", self.doctor(3, first))
        self.doctor(0, first, neighbour)

    def test_a_copy_of_the_named_servers_myid_is_found(self):
        for host in self.hosts:
            host.configure(self.hosts, "clientPort=2181", "quorumListenOnAllIPs=true", MAJORITY_START)
        *others, last = self.hosts
        leader, _ = self.start(*others)
        (last.data / "myid").write_text(str(leader.number))
        last.spawn()
        wait(lambda: rawclient.try_ask(last.address, "ruok"), "that the member listens")
        self.assertIn(f"{last.hosts} is server.3 in the list, and says it is {leader.number}", self.doctor(1, leader))

    def test_a_follower_of_another_ensemble_does_not_stand_in_for_a_member(self):
        leader = self.deploy_with_first_on_another_port(NO_RELAY)
        first = self.hosts[0]
        self.unrelated_ensemble(leader)
        self.assertIn(f"Server 1 was not examined: {first.ip}:2181 belongs to another ensemble", self.doctor(3, leader))
        self.doctor(0, leader, first)
        first.kill()
        self.assertIn("the state of server 1 is unknown", self.ends(0, "ensemble", "status", leader.hosts))

    def test_followers_that_the_leader_does_not_count_give_no_spare_voter(self):
        leader = self.deploy_with_first_on_another_port()
        self.unrelated_ensemble(leader, whitelist="srvr,mntr")
        self.hosts[0].kill()
        wait(lambda: leader.monitored("synced_followers") == 1, "that the leader misses the follower")
        self.assertIn("no more may fail", self.ends(0, "ensemble", "status", leader.hosts))

    def test_a_standalone_server_is_blamed_only_if_the_member_on_its_host_is_missing(self):
        leader = self.deploy_with_first_on_another_port()
        first = self.hosts[0]
        self.unrelated_server(first, 2181).wait_until_up()
        self.doctor(0, leader)
        first.kill()
        wait(lambda: leader.monitored("synced_followers") == 1, "that the leader misses the follower")
        self.assertRegex(self.doctor(1, leader), f"each serve alone.*\n.*{first.ip}:2181 is assumed to be server 1")

    def test_a_member_that_has_another_address_in_its_own_list_is_still_examined(self):
        *others, last = self.hosts
        ip("address add 198.51.100.99/32 dev eth0", prefix=last.enter_network)
        for host in others:
            host.configure(self.hosts, "clientPort=2181", MAJORITY_START)
        last.configure([], "server.3=198.51.100.99:2888:3888", "clientPort=2181", "standaloneEnabled=false")
        leader, _ = self.start(*others)
        self.start(last)
        self.assertIn("each serve alone", self.doctor(1, leader))

    def test_a_follower_is_not_taken_for_a_leader_that_lists_itself_as_a_wildcard(self):
        for host in self.hosts:
            others = [other for other in self.hosts if other is not host]
            host.configure(others, f"server.{host.number}=0.0.0.0:2888:3888;2181", "reconfigEnabled=true", NO_RELAY,
                           MAJORITY_START)
        *first_two, last = self.hosts
        leader, _ = self.start(*first_two)
        self.start(last)
        self.assertIn(f"Server {leader.number} was not examined", self.doctor(3, last))
        self.doctor(0, *self.hosts)
