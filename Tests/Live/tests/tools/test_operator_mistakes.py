"""Whatever an operator copies, deletes or restores, status 0 means that the data is there, and locks hold."""

import shutil
import subprocess
import unittest

import harness
from harness import bulk, ensembles, operations
from harness.marks import needs_apache, needs_hypothesis, only_aviary
from harness.mistakes import Mistakes
from harness.tools import ToolCase

DELETED = "files that this server needs were deleted"


def contents(directory):
    return {path: path.read_bytes() for path in directory.rglob("*") if path.is_file()}


@only_aviary
class Sequences(unittest.TestCase):
    """`Scripts/campaign mistakes` draws many more."""

    @needs_hypothesis
    def test_drawn_ones_keep_the_data_and_the_lock(self):
        self.assertEqual(3, Mistakes.draw(Mistakes.layouts, seed=1, count=3, length=6, shrinks=False))

    def test_members_that_lose_all_files_while_they_run_survive_a_stop(self):
        Mistakes.play("three members", [("delete_files", {"who": "all", "pattern": ".", "then": "back up and stop"})])

    def test_files_that_are_emptied_count_as_deleted(self):
        restart = ("restart", {"who": "all", "how": "kill", "moves": False})
        Mistakes.play("log directory", [restart, ("delete_files", {"who": "0", "pattern": "emptied", "then": "stop"})])

    def test_a_snapshot_from_the_admin_port_is_restored_without_options(self):
        Mistakes.play("standalone", [("back_up", {"kind": "http", "who": "0"}), ("restore", {"age": 0})])


@only_aviary
class ServerCase(ToolCase):
    def server(self, *settings, template=None):
        server = harness.Server((harness.SUPER_DIGEST, "preAllocSize=64", *settings), template)
        self.addCleanup(server.stop)
        return server

    def create(self, server, path):
        client = server.client()
        self.assertEqual(0, client.create(path).error)
        client.close_session()

    def assert_has(self, server, *paths):
        for path in paths:
            self.ends(0, "shell", "-q", "-server", server.hosts, "stat", path)


class Backups(ServerCase):
    def setUp(self):
        super().setUp()
        self.source = self.server().start()
        self.create(self.source, "/kept")
        self.ends(0, "backup", self.source.configuration, "backup")

    def test_a_server_refuses_one_and_leaves_it_unchanged(self):
        self.ends(0, "backup", "network", "--server", self.source.hosts, "--auth", f"digest:{harness.SUPER_USER}")
        for name in ("backup", "network"):
            before = contents(self.folder / name)
            for key in ("dataDir", "dataLogDir"):
                server = self.server(f"{key}={self.folder / name}")
                for words in (("server",), ("config", "check"), ("data", "verify")):
                    run = self.run_tool(*words, server.configuration)
                    self.assertNotEqual(0, run.returncode, run)
                    self.assertIn("aviary restore BACKUP", run.stdout + run.stderr)
            self.assertEqual(before, contents(self.folder / name))
            self.assertIn("is a backup that can be restored", self.ends(0, "data", "verify", name))

    @needs_apache
    def test_a_server_starts_on_one_that_apache_has_written_to(self):
        server = self.server(template="apache")
        shutil.copytree(self.folder / "backup/version-2", server.data / "version-2")
        self.create(server.start(), "/later")
        server.kill()
        server.template = harness.server_template()
        self.assert_has(server.start(), "/kept", "/later")

    def test_a_snapshot_beside_logs_is_not_restored_alone(self):
        self.ends(2, "restore", "backup/version-2/snapshot.0", "new")

    def test_a_restored_standalone_server_is_not_told_to_repair_itself(self):
        server = self.server()
        self.ends(0, "restore", "backup", server.configuration)
        self.create(server.start(), "/second")
        self.create(server, "/third")
        server.terminate()
        log, = server.data.glob("version-2/log.*")
        log.write_bytes(log.read_bytes().replace(b"/second", b"/SECOND"))
        run = self.run_tool("data", "verify", server.configuration)
        self.assertRegex(run.stderr, f"{log.name}(?!.*repairs itself)")
        self.assertEqual(1, run.returncode)

    def test_older_files_that_replace_a_servers_own_need_a_repair(self):
        self.source.restart()
        self.create(self.source, "/given-up")
        self.source.terminate()
        for pattern in ("snapshot.*", "log.*"):
            for path in self.source.data.glob(f"version-2/{pattern}"):
                path.unlink()
            for path in self.folder.glob(f"backup/version-2/{pattern}"):
                shutil.copy(path, self.source.data / "version-2")
        with self.assertRaisesRegex(harness.StartRefused, "on purpose, aviary data repair keeps them"):
            self.source.start()
        self.ends(0, "data", "repair", self.source.configuration)
        self.assert_has(self.source.start(), "/kept")


class DeletedFiles(ServerCase):
    def test_a_running_server_replaces_them_without_purging(self):
        server = self.server("autopurge.purgeInterval=0").start()
        self.create(server, "/early")
        subprocess.run(["find", server.data, "-type", "f", "-delete"], check=True)
        self.create(server, "/late")
        harness.wait_until(lambda: not self.run_tool("restore", server.configuration, "x", "--dry-run").returncode, 60)
        self.assertRegex(server.log_text(), f"{DELETED}.*snapshot.0 log.1")
        self.assert_has(server.restart(), "/early", "/late")

    def test_members_replace_them_under_load(self):
        ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3)
        self.addCleanup(ensemble.stop)
        client = ensemble.start()[1].client()
        self.create(ensemble[1], "/early")
        ensemble.wait_until_in_step()
        for member in ensemble.members:
            subprocess.run(["find", member.data, "-type", "f", "-delete"], check=True)

        def has_snapshots():
            bulk.complete(client, [operations.set_data("/early", b"")] * 100)
            return all(member.files("snapshot") for member in ensemble.members)

        harness.wait_until(has_snapshots, 60)
        self.create(ensemble[1], "/late")
        ensemble.kill_all()
        for member in ensemble.members:
            self.ends(0, "data", "verify", member.configuration)
            member.spawn()
        ensemble.wait_until_in_step()
        self.assert_has(ensemble[2], "/early", "/late")

    def test_older_ones_are_not_missed(self):
        server = self.server().start()
        self.create(server, "/early")
        server.restart()
        harness.wait_until(lambda: len(list(server.data.glob("version-2/snapshot.*"))) == 2, 60)
        bulk.complete(server.client(), [operations.set_data("/early", b"")] * 3)
        for name in ("snapshot.0", "log.1"):
            (server.data / "version-2" / name).unlink()
        server.terminate()
        self.assertNotIn(DELETED, server.log_text())
        self.assertEqual(1, len(list(server.data.glob("version-2/snapshot.*"))))

    def test_other_files_in_place_of_the_directory_are_left_alone(self):
        server = self.server().start()
        self.ends(0, "backup", server.configuration, "backup")
        self.ends(0, "restore", "backup", "restored")
        (self.folder / "restored/version-2").rename(server.data / "next")
        (server.data / "version-2").rename(server.data / "old")
        before = contents((server.data / "next").rename(server.data / "version-2"))
        server.terminate()
        self.assertIn("is no longer the directory that this server opened", server.log_text())
        self.assertEqual(before, contents(server.data / "version-2"))


@only_aviary
class SilentMembers(ToolCase):
    def test_a_backup_fails_only_if_the_member_is_stopped(self):
        ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3)
        self.addCleanup(ensemble.stop)
        member = ensemble.start()[1]

        # These are its files as a job sees them that cannot reach the port, and with only a port for TLS.
        text, port = member.configuration.read_text(), f"clientPort={member.port}"
        (self.folder / "apart.cfg").write_text(text.replace(port, f"clientPort={harness.free_port()}"))
        (self.folder / "tls.cfg").write_text(
            text.replace(port, f"secureClientPort={member.port}").replace("clientPortAddress=127.0.0.1", ""))
        for name in ("apart", "tls"):
            self.assertIsNone(self.value("backup", f"{name}.cfg", f"{name}-running")["inSync"])

        member.terminate()
        for name in ("apart", "tls"):
            self.assertIs(False, self.value("backup", f"{name}.cfg", f"{name}-stopped", code=1)["inSync"])
        self.ends(0, "backup", member.data, "cold", "--log-dir", member.data)


class Pods(ServerCase):
    def test_a_member_that_has_only_waited_takes_a_restore(self):
        source = self.server().start()
        self.create(source, "/kept")
        self.ends(0, "backup", source.configuration, "backup")
        (self.folder / "map").mkdir()
        (self.folder / "map/members").write_text("1=localhost:2888:3888\n")

        ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3)
        self.addCleanup(ensemble.stop)
        member = ensemble[1]
        member.spawn()
        harness.wait_until(lambda: member.try_words("srvr"), 60)
        member.terminate()

        restore = ("container", "bootstrap", "--ensemble", "map", "--data-dir", member.data, "--restore", "backup")
        (member.data / "version-2/unknown").touch()
        self.ends(1, *restore)
        (member.data / "version-2/unknown").unlink()
        self.ends(0, *restore)
        self.assertIn('"/kept"', self.ends(0, "snapshot", member.data, "--json"))
        self.ends(1, *restore)
