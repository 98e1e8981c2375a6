"""Neither a tool nor a standalone server succeeds without the data, and both accept data that is merely old."""

import os
import shutil
import urllib.request

import harness
from harness import ensembles, rawclient
from harness.marks import needs_apache, only_aviary
from harness.tools import ToolCase


def files(directory, kind):
    return sorted(directory.glob(f"version-2/{kind}.*"), key=lambda path: int(path.suffix[1:], 16))


def create(server, path):
    client = server.client()
    assert client.create(path).error == rawclient.OK
    client.close_session()


@only_aviary
class Sources(ToolCase):
    def ensemble(self):
        ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3)
        self.addCleanup(ensemble.stop)
        ensemble.start()
        create(ensemble[1], "/old")
        ensemble.wait_until_in_step()
        return ensemble

    def assert_refused(self, source, *options):
        self.ends(1, "data", "verify", source)
        self.ends(1, "restore", source, "new", *options)
        self.assertFalse((self.folder / "new").exists())

    def test_a_directory_without_a_snapshot_is_refused(self):
        shutil.copytree(harness.FIXTURES / "storage/01b-history-standalone/data", self.folder / "above/today")
        (self.folder / "mount/lost+found").mkdir(parents=True)
        (self.folder / "emptied/version-2").mkdir(parents=True)
        for source in ("above", "mount", "emptied"):
            self.assert_refused(source)
            self.assert_refused(source, "--to-zxid", "0")
            self.assertIn("no snapshot", self.run_tool("data", "restore-subtree", source, "/app").stderr)
        self.ends(0, "restore", "above/today", "new")

    def test_a_new_servers_configuration_verifies_but_restores_nothing(self):
        server = harness.Server()
        self.addCleanup(server.stop)
        self.ends(0, "data", "verify", server.configuration)
        self.ends(1, "data", "verify", server.configuration, "--require-data")
        self.ends(1, "restore", server.configuration, "new")

    def test_a_members_log_that_ends_early_is_restored_only_to_a_named_zxid(self):
        ensemble = self.ensemble()
        member = ensemble[1]
        member.terminate()
        early = self.value("data", "verify", member.data)["lastZxid"]
        member.spawn()
        ensemble.wait_until_serving()
        create(member, "/new")
        ensemble.wait_until_in_step()
        member.terminate()
        files(member.data, "log")[-1].unlink()
        for source in (member.data, member.configuration):
            self.assert_refused(source)
            self.assert_refused(source, "--to-time", "2100-01-01")
        self.assertIn("was committed", self.run_tool("data", "restore-subtree", member.data, "/old").stderr)
        self.ends(0, "restore", member.data, "new", "--to-zxid", early)

    def test_the_backup_of_a_member_that_is_not_in_sync_fails_and_is_kept(self):
        ensemble = self.ensemble()
        member = ensemble[1]
        self.ends(0, "backup", member.configuration, "current")
        member.terminate()
        self.assertIs(False, self.value("backup", member.configuration, "stale", code=1)["inSync"])
        self.ends(0, "data", "verify", "stale")
        self.ends(0, "restore", "stale", "restored", "--subtree", "/old")
        self.ends(0, "backup", member.data, "cold")

        # With a new disk, and nobody to copy from.
        ensemble.kill_all()
        member.lose_data()
        member.spawn()
        harness.wait_until(lambda: member.try_words("srvr"), 60)
        self.ends(1, "backup", member.configuration, "blank")
        self.ends(1, "backup", member.data, "cold-blank", "--log-dir", member.data)
        self.assert_refused("blank")


@only_aviary
class NewestLog(ToolCase):
    def setUp(self):
        super().setUp()
        self.server = self.logs = None

    def serve(self, *settings, logs=None):
        """Leaves /old in a snapshot, and /new only in the second log."""
        self.server = harness.Server((*settings, *([f"dataLogDir={logs}"] if logs else [])))
        self.addCleanup(self.server.stop)
        self.logs = logs or self.server.data
        create(self.server.start(), "/old")
        self.server.restart()
        harness.wait_until(lambda: len(files(self.server.data, "snapshot")) > 1, 30, "a snapshot")
        create(self.server, "/new")
        self.server.kill()
        return self.server

    def assert_serves(self, *paths):
        self.ends(0, "data", "verify", self.server.configuration)
        self.server.start()
        listed = self.ends(0, "shell", "-q", "-server", self.server.hosts, "ls", "/")
        self.assertEqual({*paths, "zookeeper"}, set(listed.strip("[]\n").split(", ")))

    def assert_does_not_start(self):
        for _ in range(2):
            with self.assertRaisesRegex(harness.StartRefused, "aviary data repair"):
                self.server.start()
        self.assertNotEqual(0, self.run_tool("data", "verify", self.server.configuration).returncode)

    def test_its_loss_stops_the_server_and_the_tools_until_a_repair(self):
        server = self.serve()
        files(self.logs, "log")[-1].unlink()
        self.assert_does_not_start()
        for source in (server.configuration, server.data):
            for words in (("data", "verify", source), ("backup", source, "out"), ("restore", source, "out")):
                self.ends(1, *words)
        self.assertTrue(self.value("data", "repair", server.configuration)["repaired"])
        self.assert_serves("old")

        # The repaired directory is protected from its first write.
        server.kill()
        files(self.logs, "log")[-1].unlink()
        self.assert_does_not_start()

    def serve_as_only_voter(self):
        """Leaves /old in the log of one epoch, and /new in that of the next."""
        self.server = harness.Server(("standaloneEnabled=false", "initLimit=10", "syncLimit=5",
                                      f"server.1=127.0.0.1:{harness.free_port()}:{harness.free_port()}"))
        self.addCleanup(self.server.stop)
        self.server.data.mkdir(parents=True, exist_ok=True)
        (self.server.data / "myid").write_text("1")
        for path in ("/old", "/new"):
            create(self.server.start(), path)
            self.server.terminate()
        return files(self.server.data, "log")

    def test_its_loss_stops_the_only_voter_until_a_repair(self):
        self.serve_as_only_voter()[-1].unlink()
        self.assert_does_not_start()
        self.assertTrue(self.value("data", "repair", self.server.configuration)["repaired"])
        self.assert_serves("old")

    def test_the_only_voter_notices_a_lost_log_between_two_epochs(self):
        second = self.serve_as_only_voter()[-1]
        create(self.server.start(), "/newest")
        self.server.kill()
        away = second.rename(self.server.directory / "away")
        with self.assertRaisesRegex(harness.StartRefused, "missing"):
            self.server.start()
        away.rename(second)
        self.assert_serves("old", "new", "newest")

    def test_the_only_voter_starts_after_each_kill_and_after_a_time_as_a_standalone_server(self):
        self.serve_as_only_voter()
        as_voter = self.server.configuration.read_text()
        for path, text in (("/voter", as_voter), ("/alone", as_voter.replace("Enabled=false", "Enabled=true"))):
            self.server.configuration.write_text(text)
            create(self.server.start(), path)
            self.server.kill()
        self.server.configuration.write_text(as_voter)
        self.assert_serves("old", "new", "voter", "alone")

    def test_a_repair_needs_no_log_directory(self):
        server = self.serve(logs=self.folder / "logs")
        shutil.rmtree(self.logs)
        self.assert_does_not_start()
        self.ends(2, "data", "repair", server.data)
        self.ends(0, "data", "repair", server.configuration)
        self.logs.mkdir()
        self.assert_serves("old")

    def test_a_snapshot_in_the_middle_of_the_log_does_not_hide_its_loss(self):
        port = harness.free_port()
        server = self.serve(harness.SUPER_DIGEST, "admin.enableServer=true", f"admin.serverPort={port}")
        create(server.start(), "/before")
        request = urllib.request.Request(f"http://127.0.0.1:{port}/commands/snapshot?streaming=false",
                                         headers={"Authorization": f"digest {harness.SUPER_USER}"})
        urllib.request.urlopen(request, timeout=30).close()
        create(server, "/after")
        server.kill()
        files(self.logs, "log")[-1].unlink()
        self.assert_does_not_start()

    def test_it_is_not_missed_if_a_snapshot_has_all_of_it(self):
        server = self.serve().start()
        harness.wait_until(lambda: len(files(server.data, "snapshot")) > 2, 30, "a snapshot")
        server.kill()
        for log in files(self.logs, "log"):
            log.unlink()
        self.assert_serves("old", "new")

    def test_a_copy_that_lacks_the_last_writes_starts(self):
        self.serve()
        os.truncate(files(self.logs, "log")[-1], 16)
        self.server.start().kill()
        self.assert_serves("old")

    def test_a_record_that_a_crash_left_outdated_or_torn_is_replaced(self):
        server = self.serve()
        for text in ("log.1 0x1\n", "\0\0\0"):
            (server.data / "version-2/newest-log").write_text(text)
            self.assert_serves("old", "new")
            server.kill()
        files(self.logs, "log")[-1].unlink()
        self.assert_does_not_start()

    def test_the_marker_of_an_earlier_release_protects_until_it_is_replaced(self):
        server = self.serve(logs=self.folder / "logs")
        (server.data / "version-2/newest-log").unlink(missing_ok=True)
        marker = server.data / "version-2/separate-log"
        marker.write_text(f"{self.logs}/version-2")
        disk = self.logs.rename(self.folder / "unmounted")
        self.assert_does_not_start()
        disk.rename(self.logs)
        self.assert_serves("old", "new")
        self.assertFalse(marker.exists())

    def test_it_is_needed_to_grow_into_an_ensemble_and_forgotten_there(self):
        server = self.serve()
        (server.data / "myid").write_text("1")
        server.write_configuration(("standaloneEnabled=false", "initLimit=10", "syncLimit=5",
                                    f"server.1=127.0.0.1:{harness.free_port()}:{harness.free_port()}"))
        log = files(self.logs, "log")[-1]
        away = log.rename(server.directory / "away")
        self.assert_does_not_start()
        away.rename(log)
        self.assert_serves("old", "new")
        self.assertFalse((server.data / "version-2/newest-log").exists())
        server.kill()
        server.write_configuration(())
        self.assert_serves("old", "new")

    @needs_apache
    def test_apache_may_extend_the_directory_and_purge_it(self):
        server = self.serve()
        recorded = files(self.logs, "log")
        apache = harness.Server(template="apache", directory=server.directory)
        self.addCleanup(apache.stop)
        create(apache.start(), "/apache")
        apache.terminate()
        for log in recorded:
            log.unlink()
        self.assert_serves("old", "new", "apache")
