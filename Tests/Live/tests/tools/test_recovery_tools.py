"""The operator's commands after lost data: they carry the member list, notice two leaders, and salvage a survivor."""

import json
import os
import re
import shutil
import time

import harness
from harness import damage, manual
from harness.deployment import DeploymentCase, wait
from harness.installed import ADMIN, DATA, LOG, NAMES, SERVICE_UID, InstalledCase
from harness.marks import not_in_ci, timed
from harness.tools import ToolCase

ZOO_CFG = "/etc/aviary/zoo.cfg"
GROWING = ("skipACL=yes", "reconfigEnabled=true", "standaloneEnabled=false")


@timed
@not_in_ci
class FromInit(InstalledCase):
    def change_members(self, *numbers):
        """Replaces members of the first three; no zoo.cfg lists the result."""
        self.initialize()
        new = ",".join("=".join(NAMES[number]) for number in numbers if number > 3)
        hosts = self.hosts + self.follow(self.workstation.run(f"aviary init orders --servers {new}"), commands=False)
        lines = " ".join(f"{number}={NAMES[number][0]}:2888:3888" for number in numbers)
        self.workstation.run(f"aviary ensemble apply {lines} {ADMIN}")
        self.hosts = [host for host in hosts if host.number in numbers]
        for host in set(hosts) - set(self.hosts):
            host.run("systemctl stop aviary")
        self.client = f"{ADMIN} --server {self.connect_string()}"
        self.workstation.run(f"aviary shell {self.client} create /app/balance 100")

    def assert_one_ensemble(self):
        self.wait_until_serving()
        view = json.loads(self.workstation.run(f"aviary ensemble status --json {self.client}"))
        self.assertEqual([(host.number, "in-sync") for host in self.hosts],
                         [(member["id"], member["state"]) for member in view["members"]])
        for host in self.hosts:
            self.assertEqual("100\n", self.workstation.run(
                f"aviary shell -q {ADMIN} --server {host.name} get /app/balance"))

    def lose_disks(self, host):
        host.run("systemctl stop aviary")
        host.run(f"rm -rf {DATA}/version-2* {DATA}/former-members {LOG}/version-2*")

    def advice(self, host):
        options = f"{ADMIN} --server {host.name} --seconds 0 --only no-leader --json"
        run = self.workstation.attempt(f"aviary doctor {options}")
        return json.loads(run.stdout.splitlines()[0])["advice"]

    def test_bootstrap_needs_all_servers_and_the_doctor_names_the_missing_ones(self):
        ((command,),) = manual.blocks("ensemble.md", "An ensemble with TLS")
        printed = self.workstation.run(command)
        self.assertIn("once all 3 servers have started", printed)
        self.hosts = self.follow(re.sub(r"(?m)^  scp .*zk3.*\n", "", printed))
        wait(lambda: re.search(r"waiting for server 3\b", self.advice(self.hosts[0])), "that the doctor names server 3")
        self.assertNotIn("election port", self.advice(self.hosts[0]))
        self.assertEqual([None, None], [self.mode(host) for host in self.hosts])

    def test_two_emptied_members_of_five_rejoin_and_two_leaders_are_noticed(self):
        self.change_members(1, 2, 4, 5, 6)
        old, new = self.hosts[:2], self.hosts[2:]
        apart = [route for one in old for other in new for route in ((one, other), (other, one))]
        for host in old:
            host.run("systemctl stop aviary")
            self.assertIn("members    1, 2, 4, 5, 6", host.run(f"aviary data set-aside {ZOO_CFG}"))
            self.assertEqual(SERVICE_UID, host.path(f"{DATA}/former-members").stat().st_uid)
        with self.dropping(apart):
            for host in old:
                host.run("systemctl start aviary")
            wait(lambda: re.search(r"4\D+5\D+6", self.advice(old[0])), "that it waits for the current members")
        self.assert_one_ensemble()

        # Only an operator's false claim that they never had data makes them a second ensemble.
        for host in old:
            self.lose_disks(host)
            host.run(f"touch {LOG}/initialize")
        with self.dropping(apart):
            for host in old:
                host.run("systemctl start aviary")
            self.wait_until_serving()
            self.assert_split_is_noticed()

    def assert_split_is_noticed(self):
        run = self.workstation.run
        self.assertIn("each lead", run(f"aviary status {self.client}", code=1))
        entry = f"{ADMIN} --server {self.hosts[-1].name}"
        self.assertNotIn("may fail", run(f"aviary ensemble status {entry}", code=1))
        view = json.loads(run(f"aviary ensemble status --json {entry}", code=1))
        self.assertEqual(["other-leader"] * 2 + ["in-sync"] * 3, [member["state"] for member in view["members"]])
        self.assertEqual((True, 0), (view["split"], view["mayFail"]))
        self.assertIn("each lead", run(f"aviary ensemble remove 6 --dry-run {entry}", code=1))
        leader = self.hosts[2:][[self.mode(host) for host in self.hosts[2:]].index("leader")]
        run(f"aviary status {ADMIN} --server {leader.name}:2281,{leader.ip}:2281")

    def test_a_restore_keeps_the_members_or_takes_those_of_the_backup(self):
        self.change_members(1, 4, 5)
        self.workstation.run(f"aviary backup network {self.client}")
        self.assertIn("copied     membership", self.hosts[0].run(f"aviary backup {ZOO_CFG} files"))
        shutil.copytree(self.hosts[0].path("files"), self.workstation.path("files"))
        # The next start records this in the dataDir, where it must not stop the later restores.
        self.follow(self.workstation.run("aviary certificates revoke orders zk2.example"), commands=False)
        for host in self.hosts:
            host.run("systemctl stop aviary")
            host.run(f"aviary data set-aside {ZOO_CFG}")
        self.restore("network", 100_000)
        self.assertIn("revoked-members", self.hosts[0].run(f"ls {DATA}"))
        for backup, epoch in (("network", 100_010), ("files", 100_020)):
            for host in self.hosts:
                self.lose_disks(host)
            self.restore(backup, epoch)

        # Other machines beside the first one are a new ensemble.
        first = self.hosts[0]
        self.lose_disks(first)
        first.run(f"sed 's/^server.2=zk2/server.7=zk7/' {ZOO_CFG} > /etc/aviary/new.cfg")
        for backup in ("network", "files"):
            self.assertIn("members    1, 3, 7", first.run(f"aviary restore {backup} /etc/aviary/new.cfg --dry-run"))
        self.assertIn("members    1, 2, 3", first.run(f"aviary restore files {ZOO_CFG} --forget-members"))

    def restore(self, backup, epoch):
        for host in self.hosts:
            shutil.copytree(self.workstation.path(backup), host.path(backup), dirs_exist_ok=True)
            self.assertIn("members    1, 4, 5", host.run(f"aviary restore {backup} {ZOO_CFG} --epoch {epoch}"))
        for host in self.hosts:
            host.run("systemctl start aviary")
        self.assert_one_ensemble()


@timed
class Salvage(DeploymentCase, ToolCase):
    def setUp(self):
        super().setUp()
        self.survivor, *self.others = self.deploy(*GROWING)
        self.written = self.survivor.write(5)
        for host in (self.survivor, *self.others):
            host.terminate()
        self.files, self.logs = self.survivor.data / "version-2", self.survivor.logs / "version-2"
        lost = ",".join(str(host.number) for host in self.others)
        self.command = ("data", "recover-quorum", self.survivor.configuration, "--lost", lost)

    def contents(self):
        return {file: file.read_bytes() for file in (*self.files.glob("*"), *self.logs.iterdir())}

    def salvage(self):
        """Returns the discarded transactions, and the report."""
        before = self.contents()
        refusal = self.run_tool(*self.command)
        self.assertEqual(1, refusal.returncode, refusal.stderr)
        self.assertIn("--salvage", refusal.stderr)
        self.assertIn("gives up", self.ends(0, *self.command, "--salvage", "--dry-run"))
        self.assertEqual(before, self.contents())
        *discarded, report = self.lines(*self.command, "--salvage")
        kept = {file.name: file.read_bytes() for folder in (self.files, self.logs)
                for file in folder.parent.glob("version-2.0x*/*")}
        self.assertEqual({file.name: content for file, content in before.items()}, kept)
        self.assertEqual([], [*self.files.glob("recovering"), *self.files.glob("repairing")])
        self.start(self.survivor)
        return discarded, report

    def test_salvaging_a_corrupt_log_lists_discarded_writes_and_former_members_rejoin(self):
        names = sorted(self.written)
        broken = self.value("log", self.survivor.configuration, "--path", f"/{names[2]}")
        log = self.logs / broken["file"]
        content = bytearray(log.read_bytes())
        content[broken["offset"] + 70] ^= 1
        log.write_bytes(content)
        self.ends(1, "data", "verify", self.survivor.configuration)
        backup = self.run_tool("backup", self.survivor.configuration, self.folder / "backup")
        self.assertEqual(1, backup.returncode)
        self.assertIn("cp -a", backup.stderr)
        discarded, report = self.salvage()
        self.assertEqual(names[3:], [each["path"][1:] for each in discarded if "path" in each])
        self.assertEqual(int(broken["zxid"], 16) - 1, int(report["lastZxid"], 16))
        self.assertEqual(set(names[:2]), self.survivor.nodes())

        for host in self.others:
            self.ends(0, "data", "set-aside", host.configuration)
            host.configure([self.survivor, host], *GROWING, "joinOnly=true")
            self.start(host)
            self.ends(0, "ensemble", "add", host.line.removeprefix("server."), "--server", self.survivor.hosts)
        self.survivor.kill()
        self.assertEqual(set(names[:2]), self.new_leader(*self.others).nodes())

    def test_salvage_without_logs_reports_lost_commits_and_allows_a_start(self):
        shutil.rmtree(self.logs)
        self.logs.mkdir()
        _, report = self.salvage()
        self.assertGreater(int(report["salvage"]["committed"], 16), int(report["lastZxid"], 16))
        self.assertEqual(self.survivor.write(), self.survivor.nodes())

    def test_salvage_recovers_all_writes_from_the_log_when_snapshots_are_corrupt(self):
        for snapshot in self.files.glob("snapshot.*"):
            damage.flip_bit(snapshot)
        self.salvage()
        self.assertEqual(self.written, self.survivor.nodes())

    def test_salvage_recovers_all_writes_from_the_log_when_the_data_directory_is_empty(self):
        shutil.rmtree(self.files)
        self.files.mkdir()
        self.salvage()
        self.assertEqual(self.written, self.survivor.nodes())

    def test_salvage_recovers_all_writes_from_the_log_when_only_myid_remains(self):
        shutil.rmtree(self.files)
        self.salvage()
        self.assertEqual(self.written, self.survivor.nodes())

    def test_salvage_recovers_all_writes_after_an_interrupted_repair(self):
        empty = (self.files / "snapshot.0").read_bytes()
        for file in (*self.files.glob("snapshot.*"), *self.logs.glob("log.*")):
            file.rename(file.with_name(f"replaced.1.{file.name}"))
        shutil.copy(self.files / "lineage", self.files / "repairing")
        (self.files / "snapshot.0").write_bytes(empty)
        _, report = self.salvage()
        self.assertEqual("replaced.1.snapshot.0", report["salvage"]["snapshot"])
        self.assertEqual(self.written, self.survivor.nodes())

    def test_salvage_recovers_all_writes_after_an_interrupted_recovery(self):
        (self.files / "recovering").touch()
        self.salvage()
        self.assertEqual(self.written, self.survivor.nodes())


@timed
class Advice(DeploymentCase, ToolCase):
    def test_unrelated_servers_pass_the_status(self):
        *leaders, alone = self.hosts
        for host in leaders:
            host.configure([host], "standaloneEnabled=false", "4lw.commands.whitelist=srvr")
        alone.configure([], "clientPort=2181")
        self.start(*self.hosts)
        states = self.lines("status", *(host.hosts for host in self.hosts))
        self.assertEqual([("leader", None), ("leader", None), ("standalone", None)],
                         [(each["mode"], each.get("otherLeaders")) for each in states])

    def test_a_member_that_runs_standalone_fails_the_status(self):
        *pair, alone = self.hosts
        for host in pair:
            host.configure(self.hosts)
            host.logs.mkdir()
            (host.logs / "initialize").touch()
        alone.configure([], "clientPort=2181")
        self.start(*self.hosts)
        leader, _ = self.serving(*pair)
        self.assertIn("each accept writes", self.ends(1, "status", leader.hosts, alone.hosts))
        self.assertEqual([[alone.hosts], [leader.hosts]],
                         [each["otherLeaders"] for each in self.lines("status", leader.hosts, alone.hosts, code=1)])
        self.ends(0, "status", alone.hosts, alone.hosts)

    def test_status_says_why_a_member_waits(self):
        first = self.hosts[0]
        first.configure(self.hosts, "foundWithAllVoters=true")
        first.spawn()
        reason = "waiting for servers 2, 3"
        wait(lambda: reason in self.ends(1, "status", first.hosts), "the reason")
        self.assertIn(reason, self.value("status", first.hosts, code=1)["waiting"])
        self.assertIn(reason, self.run_tool("ensemble", "status", "--server", first.hosts).stderr)

    def recover_without_the_others(self):
        survivor, *others = self.deploy(*GROWING)
        self.write_to_all()
        for host in self.hosts:
            host.terminate()
        lost = ",".join(str(host.number) for host in others)
        self.ends(0, "data", "recover-quorum", survivor.configuration, "--lost", lost)
        self.start(survivor)
        survivor.write()
        return survivor, others

    def add(self, host, survivor):
        """Returns why the host was not added."""
        began = time.monotonic()
        run = self.run_tool("ensemble", "add", host.line.removeprefix("server."), "--server", survivor.hosts,
                            "--timeout", 1)
        self.assertEqual(1, run.returncode, run.stderr)
        print(f"benchmark: ensemble add --timeout 1 gave up after {time.monotonic() - began:.1f} s")
        return run.stderr

    def test_former_members_with_their_old_data_are_told_to_set_it_aside(self):
        survivor, (first, second) = self.recover_without_the_others()
        first.spawn()
        first.wait_for_log("will not follow the leader")
        self.assertRegex(self.add(first, survivor), "cannot join.*aviary data set-aside")
        self.start(second)
        self.serving(first, second)
        servers = [host.hosts for host in self.hosts]
        self.assertIn("aviary data set-aside", self.ends(1, "status", *servers))
        findings = self.lines("doctor", *servers, "--seconds", 0, "--only", "split-brain,settings-differ", code=1)
        advice = {each["check"]: each["advice"] for each in findings}
        self.assertIn("aviary data set-aside", advice["split-brain"])
        self.assertNotIn("Copy the list", advice["settings-differ"])

    def test_corrupt_former_members_are_told_to_set_their_data_aside(self):
        survivor, others = self.recover_without_the_others()
        for host in others:
            damage.flip_bit(max(host.logs.glob("version-2/log.*")))
            host.spawn()
        wait(lambda: "aviary data set-aside" in self.ends(1, "status", others[0].hosts), "the advice")
        self.assertRegex(self.add(others[0], survivor), "aviary data set-aside")

    def test_a_second_voter_that_cannot_connect_is_rolled_back(self):
        only, joining, _ = self.hosts
        only.configure([only], *GROWING)
        joining.configure([only, joining], *GROWING, "joinOnly=true")
        self.start(only)
        with self.dropping([(only, joining), (joining, only)]):
            joining.spawn()
            self.assertRegex(self.add(joining, only), "rolled back. Server 2 reports: .*joinOnly is set")

    def test_ensemble_status_says_why_a_member_stays_out(self):
        leader, _, apart = self.deploy(*GROWING)
        self.write_to_all()
        apart.terminate()
        apart.configure([], "clientPort=2181")
        self.start(apart)
        apart.write()
        apart.terminate()
        apart.configure(self.hosts, *GROWING)
        apart.spawn()
        apart.wait_for_log("will not follow the leader")
        command = ("ensemble", "status", "--server", leader.hosts)
        # Commands of every release recognize a conflict by these words.
        reason = "this member's data conflicts with the leader"
        self.assertIn(f"server {apart.number}: {reason}", self.ends(0, *command))
        self.assertEqual([apart.number], [each["id"] for each in self.value(*command)["members"] if "waiting" in each])


class Places(ToolCase):
    def test_tools_given_a_zoo_cfg_refuse_data_files_outside_version_2(self):
        shutil.copytree(harness.FIXTURES / "storage/01b-history-standalone/data/version-2", self.folder / "data")
        (self.folder / "zoo.cfg").write_text(f"dataDir={self.folder}/data\nclientPort=2181\n")
        for _ in range(2):
            for words in (("data", "verify", "zoo.cfg"), ("backup", "zoo.cfg", "out"), ("snapshot", "zoo.cfg"),
                          ("log", "zoo.cfg"), ("restore", "zoo.cfg", "out"), ("data", "repair", "zoo.cfg")):
                run = self.run_tool(*words)
                self.assertEqual(1, run.returncode, (words, run.stdout, run.stderr))
                self.assertIn("version-2", run.stderr)
            (self.folder / "data/version-2").mkdir(exist_ok=True)
        (self.folder / "data/version-2").rmdir()
        self.ends(0, "data", "verify", "data")

    def test_a_server_that_has_never_run_would_start(self):
        (self.folder / "data").mkdir()
        (self.folder / "zoo.cfg").write_text(f"dataDir={self.folder}/data\nclientPort=2181\n")
        self.assertIsNone(self.value("data", "verify", "zoo.cfg")["snapshot"])

    def test_a_pod_that_never_had_a_leader_bootstraps_the_ensemble(self):
        files = self.folder / "data/version-2"
        files.mkdir(parents=True)
        (self.folder / "chart").mkdir()
        (self.folder / "chart/members").write_text(f"1={os.uname().nodename}:2888:3888\n")
        (self.folder / "chart/bootstrap").write_text("true")
        for name in ("recovering", "member", "history"):
            (files / name).touch()
        self.ends(0, "container", "bootstrap", "--data-dir", "data", "--ensemble", "chart")
        self.assertFalse((files / "recovering").exists())
        self.assertNotEqual("0x0", self.value("data", "verify", "data")["lastZxid"])
