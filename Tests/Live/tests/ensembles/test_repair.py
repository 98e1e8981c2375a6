"""Members with damaged, stale or wrong data."""

import re
import shutil
import subprocess

import harness
from harness import rawclient
from harness.damage import delete, empty, flip_bit, truncate
from harness.deployment import DeploymentCase, wait
from harness.marks import timed


def kill_when_noted(host):
    """Kills a member once it has noted that all it has is committed."""
    lineage = host.data / "version-2/lineage"
    wait(lambda: f"{int(host.field('Zxid'), 16):016x}" in lineage.read_text(), "the note in the lineage")
    host.kill()


@timed
class Repair(DeploymentCase):
    def test_a_member_comes_back_from_any_damage_to_any_file(self):
        leader, *_ = self.deploy("reconfigEnabled=true")
        written = leader.write(20)
        for _ in range(2):
            for host in self.hosts:
                host.kill()
            leader, victim, _ = self.start(*self.hosts)
            written |= leader.write(20)
        self.assertEqual(written, victim.nodes())
        kill_when_noted(victim)
        intact = shutil.copytree(victim.directory, self.folder / "intact")
        files = sorted(victim.directory.glob("*/version-2/*"))
        self.assertGreaterEqual(len(files), 10)
        bystander = leader.client(timeout_milliseconds=40_000)
        for path in files:
            for damage in (flip_bit, truncate, empty, delete):
                with self.subTest(file=path.name, damage=damage.__name__):
                    for folder in (victim.data, victim.logs):
                        shutil.rmtree(folder)
                        shutil.copytree(intact / folder.name, folder)
                    damage(path)
                    self.start(victim)
                    written.add(bystander.create("/n", b"", rawclient.SEQUENCE).body.text()[1:])
                    self.assertEqual(written, victim.nodes())
                    self.assertIn("zk_digest_mismatches_count\t0", victim.words("mntr"))
                victim.kill()

    def test_a_member_without_its_log_disk_does_not_elect_one_that_is_behind(self):
        intact, damaged, behind = self.deploy("initLimit=1")
        written = intact.write()
        self.assertEqual(written, behind.nodes())
        behind.kill()
        written |= damaged.write(20)
        kill_when_noted(damaged)
        intact.kill()
        shutil.rmtree(damaged.logs)
        files = sorted(damaged.data.rglob("*"))
        damaged.log.unlink()
        damaged.spawn()
        behind.spawn()
        for host in (damaged, behind):
            host.wait_for_log(f"waiting for server {intact.number}, which may have the only copy")
        with self.assertRaises(harness.TooLong):
            harness.wait_until(behind.mode, 3)
        self.assertEqual(files, sorted(damaged.data.rglob("*")))
        self.start(intact)
        for host in self.serving():
            self.assertEqual(written, host.nodes())
        self.assertTrue(any(damaged.data.glob("version-2/replaced.*.snapshot.*")))

    def test_a_member_comes_back_with_a_new_data_disk_and_its_old_log_disk(self):
        _, victim, _ = self.deploy()
        written = victim.write_to_log(5)
        victim.kill()
        shutil.rmtree(victim.data / "version-2")
        self.start(victim)
        self.assertEqual(written, victim.nodes())

    def test_tools_notice_a_lost_tail(self):
        _, victim, _ = self.deploy()
        victim.write(20)
        kill_when_noted(victim)
        truncate(next(victim.logs.glob("version-2/log.*")))
        for words in (["data", "verify", victim.configuration], ["backup", victim.configuration, self.folder / "out"]):
            with self.assertRaises(subprocess.CalledProcessError) as failure:
                self.aviary(*words)
            self.assertEqual(1, failure.exception.returncode)
            self.assertIn(b"it repairs itself", failure.exception.stderr)

    def test_restoring_one_member_does_not_disturb_the_others(self):
        leader, restored, _ = self.deploy()
        written = restored.write(5)
        self.aviary("backup", restored.configuration, self.folder / "backup")
        bystander = leader.client()
        restored.kill()
        self.aviary("data", "set-aside", restored.data, "--log-dir", restored.logs)
        self.aviary("restore", self.folder / "backup", restored.data)
        restored.spawn()
        restored.wait_for_log("will not follow the leader")
        self.assertEqual(rawclient.OK, bystander.create("/after").error)
        restored.kill()
        self.aviary(*re.search(r"run `aviary ([^`]+)`", restored.log_text())[1].split())
        self.start(restored)
        self.assertEqual(written | {"after"}, restored.nodes())

    def run_standalone(self, host, action):
        host.configure([], "clientPort=2181")
        self.start(host)
        action(host)
        host.kill()
        host.configure(self.hosts)

    def test_a_server_that_was_tried_standalone_joins(self):
        leader, new, _ = self.deploy()
        written = leader.write()
        new.kill()
        self.aviary("data", "set-aside", new.data, "--log-dir", new.logs)
        self.run_standalone(new, lambda host: host.nodes())
        self.start(new)
        self.assertEqual(written, new.nodes())

    def test_writes_of_a_standalone_interlude_do_not_replace_the_ensembles(self):
        leader, strayed, other = self.deploy()
        strayed.kill()
        written = leader.write()
        leader.kill()
        other.kill()

        def write_more_than_the_ensemble(host):
            client = host.client()
            for number in range(3 * len(written)):
                client.create(f"/solo-{number}")

        self.run_standalone(strayed, write_more_than_the_ensemble)
        strayed.spawn()
        strayed.wait_for_log("no longer its former ensemble's history")
        self.start(leader, other)
        self.assertEqual(written, leader.nodes())
        self.assertIsNone(strayed.mode())

    def test_a_member_that_ran_standalone_without_a_write_rejoins(self):
        leader, strayed, _ = self.deploy()
        strayed.kill()
        self.run_standalone(strayed, lambda host: None)
        written = leader.write()
        self.start(strayed)
        self.assertEqual(written, strayed.nodes())

    def test_a_repair_ends_a_standalone_interlude(self):
        leader, strayed, _ = self.deploy()
        written = self.write_to_all()
        strayed.kill()
        self.run_standalone(strayed, lambda host: None)
        (strayed.data / "version-2/currentEpoch").write_text("")
        self.start(strayed)
        written |= leader.write()
        wait(lambda: strayed.nodes() == written, "that the repaired member is up to date")
        strayed.kill()
        self.start(strayed)
        self.assertEqual(written, strayed.nodes())

    def test_a_survivor_that_ran_standalone_leads_empty_members(self):
        survivor, *lost = self.deploy()
        for host in self.hosts:
            host.kill()
        for host in lost:
            self.aviary("data", "set-aside", host.data, "--log-dir", host.logs)
        self.run_standalone(survivor, lambda host: host.client().create("/solo"))
        self.start(*self.hosts)
        self.assertEqual(survivor.nodes(), lost[0].nodes())
        self.assertIn("solo", lost[0].nodes())

    def test_members_with_three_trees_end_up_with_one(self):
        for host in self.hosts:
            self.run_standalone(host, lambda host: host.client().create(f"/from-{host.number}"))
        self.start(*self.hosts)

        def have_one_tree():
            try:
                return len({frozenset(host.nodes()) for host in self.hosts}) == 1
            except OSError:
                return False

        wait(have_one_tree, "that all trees are equal")
