"""`aviary backup --follow` keeps a backup that can be restored, whatever happens to the members or to itself."""

import datetime
import itertools
import json
import random
import re
import shutil
import subprocess
import threading
import time

import harness
from harness import bulk, feed, operations, rawclient, roundtrip, wait_until
from harness.feed import QUICK_PURGES, SUPER, FeedCase
from harness.marks import needs_apache, not_in_ci, only_aviary
from harness.steady_writer import SteadyWriter


def now():
    time.sleep(0.01)
    moment = datetime.datetime.now(datetime.UTC).isoformat(timespec="milliseconds")
    time.sleep(0.01)
    return moment


@only_aviary
class BackupCase(FeedCase):
    @property
    def backup(self):
        return self.folder / "backup"

    def follow(self, servers, *words):
        return self.spawn("backup", "--follow", self.backup, "--json", "--server", servers.hosts, *SUPER, *words)

    def last_zxid(self, directory=None):
        return int(self.value("data", "verify", directory or self.backup)["lastZxid"], 16)

    def write(self, server, path):
        """Creates a node, and waits until the backup has marked it as synced."""
        client = server.client()
        zxid = client.create(path, path.encode()).zxid
        feed.wait_until_synced(self.backup, zxid)
        client.close_session()
        return zxid

    def restored(self, *words, source=None, template=None):
        """A server with the backup's data."""
        server = harness.Server((harness.SUPER_DIGEST,), template)
        self.addCleanup(server.stop)
        if template:
            shutil.copytree(self.backup / "version-2", server.data / "version-2")
        else:
            self.ends(0, "restore", source or self.backup, server.configuration, *words)
        return server.start()

    def names(self, server):
        return {path for path in feed.subtree(server, "/") if not path.startswith("/zookeeper")} - {"/"}


class Diverged(BackupCase):
    def lose_data(self, server):
        server.kill()
        shutil.rmtree(server.data / "version-2")
        return server.start()

    def test_the_latest_state_needs_a_chosen_history(self):
        server = self.standalone()
        backup = self.follow(server)
        self.write(server, "/kept")
        moment = now()
        self.write(server, "/last")
        self.lose_data(server)
        backup.wait_for(event="setAside")
        self.write(server, "/registered")

        self.ends(0, "backup", "--all", self.backup, "all")
        (self.folder / "members").write_text("1=localhost:2888:3888\n")
        self.ends(1, "container", "bootstrap", "--ensemble", ".", "--data-dir", "pod", "--restore", self.backup)
        for source in (self.backup, "all"):
            for words in (("restore", source, "new"), ("restore", source, "new", "--to-time", "2100-01-01"),
                          ("backup", source, "new"), ("snapshot", source, "--replay"),
                          ("data", "restore-subtree", source, "/registered", "--server", server.hosts)):
                run = self.run_tool(*words)
                self.assertEqual(1, run.returncode, run)
                self.assertRegex(run.stderr, r"diverged-\w+/version-2  6 nodes, .*\n.*/version-2  5 nodes")
                self.assertFalse((self.folder / "new").exists())

        earlier, = self.backup.glob("diverged-*")
        self.assertEqual({"/kept"}, self.names(self.restored("--to-time", moment)))
        self.assertEqual({"/kept", "/last"}, self.names(self.restored(source=f"all/{earlier.name}")))
        self.assertEqual({"/registered"}, self.names(self.restored(source=self.backup / "version-2")))
        earlier.rename(self.folder / "elsewhere")
        self.assertEqual({"/registered"}, self.names(self.restored()))

    def test_damage_does_not_hide_the_divergence(self):
        server = self.standalone()
        backup = self.follow(server)
        backup.wait_for(event="ready")
        self.write(server, "/kept")
        backup.kill()
        for log in self.backup.glob("version-2/log.*"):
            log.unlink()
        self.assertIn("diverged-", self.follow(self.lose_data(server)).wait_for(event="setAside")["message"])

    def test_purged_logs_do_not_hide_the_divergence(self):
        server = self.standalone(QUICK_PURGES)
        backup = self.follow(server)
        self.write(server, "/kept")
        backup.kill()

        client = self.lose_data(server).client()
        client.create("/registered")
        while (server.data / "version-2/log.1").exists():
            bulk.complete(client, [operations.set_data("/", b"")] * 100)
        self.assertIn("diverged-", self.follow(server).wait_for(event="setAside")["message"])


class Restoring(BackupCase):
    def test_a_zxid_is_refused_only_if_two_diverged_histories_contain_it(self):
        server = self.standalone()
        backup = self.follow(server)
        backup.wait_for(event="ready")
        client = server.client()
        bulk.complete(client, [operations.set_data("/", b"")] * 50)
        only_earlier = self.write(server, "/kept")
        server.kill()
        shutil.rmtree(server.data / "version-2")
        server.start()
        backup.wait_for(event="setAside")
        shared = self.write(server, "/new")
        run = self.run_tool("restore", self.backup, "out", "--to-zxid", hex(shared))
        self.assertEqual(1, run.returncode)
        self.assertRegex(run.stderr, "backup/version-2 and .*diverged-.* each contain")
        self.assertEqual({"/kept"}, self.names(self.restored("--to-zxid", hex(only_earlier))))
        self.assertEqual({"/new"}, self.names(self.restored("--to-zxid", hex(shared), source="backup/version-2")))
        for log in self.backup.glob("diverged-*/version-2/log.*"):
            log.unlink()
        self.ends(1, "restore", self.backup, "out", "--to-zxid", hex(shared))

    def test_the_tools_restore_any_moment_while_the_backup_runs(self):
        server = self.standalone()
        server.client().create("/first")
        backup = self.follow(server)
        backup.wait_for(event="ready")
        self.write(server, "/second")
        moment = now()
        server.client().call(*operations.delete("/second"))
        self.write(server, "/third")
        self.assertEqual({"/first", "/second"}, self.names(self.restored("--to-time", moment)))
        self.ends(0, "backup", "--all", self.backup, "copy")
        self.assertEqual({"/first", "/third"}, self.names(self.restored(source="copy")))
        self.ends(0, "data", "restore-subtree", self.backup, "/second", "--to-time", moment,
                  "--server", server.hosts, *SUPER)
        self.assertEqual(b"/second", feed.subtree(server, "/second")["/second"]["value"])
        self.assertEqual(0o700, (self.backup / "version-2").stat().st_mode & 0o777)
        backup.process.terminate()
        self.assertEqual(0, backup.process.wait(30))

    @needs_apache
    def test_apache_starts_on_a_copy(self):
        server = self.standalone()
        self.follow(server).wait_for(event="ready")
        self.write(server, "/logged")
        apache = self.restored(template="apache")
        self.assertEqual({"/logged"}, self.names(apache))

        # With Apache's writes, it is a server's data.
        apache.client().create("/later")
        apache.kill()
        apache.template = harness.server_template()
        self.assertEqual({"/logged", "/later"}, self.names(apache.start()))

    def test_the_server_exports_how_far_the_backup_is_synced(self):
        server = self.standalone()

        def synced():
            return float(re.search(r"\naviary_backup_timestamp_seconds (\S+)", self.http.ask("/metrics")[2])[1])

        self.assertEqual(0, synced())
        self.follow(server).wait_for(event="ready")
        zxid = server.client().create("/app").zxid
        written = time.time()
        wait_until(lambda: synced() > written)
        self.assertGreaterEqual(self.last_zxid(), zxid)

    def test_a_directory_with_other_data_is_left_alone(self):
        server = self.standalone()
        self.ends(0, "backup", server.configuration, "daily")
        (self.folder / "other").mkdir()
        (self.folder / "other/letter").touch()
        self.follow(server).wait_for(event="ready")
        for directory in ("daily", "other", server.data, self.backup):
            self.ends(2, "backup", "--follow", directory, "--server", server.hosts, *SUPER)
        self.ends(2, "backup", "--follow", "new", "--keep", "7", "--server", server.hosts, *SUPER)
        self.ends(2, "backup", "--follow", "new", "--server", self.standalone("networkBackup.enabled=false").hosts,
                  *SUPER)


class Gaps(BackupCase):
    def start_again(self, server, event, prefix, *words):
        """Returns the directory that the earlier history has moved to."""
        backup = self.follow(server, *words)
        backup.wait_for(event=event)
        backup.wait_for(event="setAside")
        (aside,) = self.backup.glob(f"{prefix}-*")
        return aside

    def stopped_backup(self, server):
        backup = self.follow(server)
        backup.wait_for(event="ready")
        self.write(server, "/old")
        backup.kill()

    def test_a_gap_is_reported_and_its_history_is_kept_for_as_long_as_asked(self):
        server = self.standalone(QUICK_PURGES)
        self.stopped_backup(server)
        client = server.client()
        while (server.data / "version-2/log.1").exists():
            bulk.complete(client, [operations.set_data("/old", b"later")] * 100)
        client.create("/missed")
        aside = self.start_again(server, "gap", "before-gap", "--keep", "4s")
        self.assertEqual({"/old"}, self.names(self.restored(source=aside)))
        first = set(self.backup.glob("version-2/snapshot.*"))
        wait_until(lambda: client.call(*operations.set_data("/old", b"x")) and not aside.exists()
                   and not first & set(self.backup.glob("version-2/snapshot.*")), 60, "that old files go")
        self.write(server, "/new")
        self.assertEqual({"/old", "/missed", "/new"}, self.names(self.restored()))

    def test_the_history_of_a_replaced_ensemble_is_never_deleted(self):
        self.stopped_backup(self.standalone())
        other = self.standalone()
        aside = self.start_again(other, "diverged", "diverged", "--keep", "1s")
        for number in range(4):
            self.write(other, f"/later{number}")
        self.assertEqual({"/old"}, self.names(self.restored(source=aside)))
        self.assertIn(aside.name, self.run_tool("data", "verify", self.backup).stderr)

    def test_a_deleted_log_is_noticed_at_the_next_sync(self):
        server = self.standalone()
        backup = self.follow(server)
        backup.wait_for(event="ready")
        self.write(server, "/old")
        next(self.backup.glob("version-2/log.*")).unlink()
        backup.wait_for(event="damaged")
        backup.wait_for(event="setAside")
        self.assertEqual({"/old"}, self.names(self.restored()))

    def mount_small_disk(self):
        self.backup.mkdir()
        if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=32m", "tmpfs", self.backup], check=False).returncode:
            self.skipTest("mounting a small disk needs root")
        self.addCleanup(subprocess.run, ["umount", "--lazy", self.backup], check=True)

    def test_a_disk_that_another_program_fills_briefly_costs_no_history(self):
        self.mount_small_disk()
        server = self.standalone()
        backup = self.follow(server)
        backup.wait_for(event="ready")
        client = server.client(timeout_milliseconds=40_000)
        client.create("/app")
        for number in range(1, 4):
            bulk.complete(client, [operations.set_data("/app", bytes(20_000))] * 60)
            wait_until(lambda number=number: sum(line["event"] == "snapshot" for line in backup.lines()) >= number)
        snapshots, filler = set(self.backup.glob("version-2/snapshot.*")), self.backup / "filler"
        self.assertRaises(OSError, filler.write_bytes, bytes(32 << 20))
        client.create("/during", bytes(100_000))
        time.sleep(1.5)
        filler.unlink()
        self.write(server, "/after")
        self.assertLessEqual(snapshots, set(self.backup.glob("version-2/snapshot.*")))
        self.assertEqual({"/app", "/during", "/after"}, self.names(self.restored()))

    def test_a_small_disk_keeps_the_latest_state(self):
        self.mount_small_disk()
        server = self.standalone()
        backup = self.follow(server)
        backup.wait_for(event="ready")
        client = server.client()
        client.create("/app")
        for number in range(1, 9):
            bulk.complete(client, [operations.set_data("/app", bytes(20_000))] * 300)
            wait_until(lambda number=number: sum(line["event"] == "snapshot" for line in backup.lines()) >= number)
        backup.wait_for(event="diskLow")
        self.write(server, "/last")
        backup.kill()
        self.assertEqual({"/app", "/last"}, self.names(self.restored()))

    def test_a_damaged_backup_begins_again(self):
        server = self.standalone()
        self.stopped_backup(server)
        (log,) = self.backup.glob("version-2/log.*")
        log.write_bytes(log.read_bytes().replace(b"/old", b"/odd"))
        self.start_again(server, "damaged", "damaged")
        self.assertEqual({"/old"}, self.names(self.restored()))


class Ranges(BackupCase):
    def ranges(self, source=None, code=0):
        verdict = self.value("data", "verify", source or self.backup, code=code)
        return [(each["from"], each["to"]) for each in verdict["restorable"]]

    def covered_moment(self):
        """Returns the present time, once the backup can restore it."""
        moment = now()
        wait_until(lambda: '"exact":true' in self.run_tool(
            "restore", self.backup, "new", "--dry-run", "--json", "--to-time", moment).stdout, 60)
        return moment

    def test_a_quiet_period_before_the_first_write_is_restored_from_a_follower(self):
        members = self.ensemble()
        client = members[1].client(timeout_milliseconds=120_000)
        client.create("/precious")
        self.follow(members.followers()[0]).wait_for(event="ready")
        moment = self.covered_moment()
        feed.wait_until_synced(self.backup, client.call(*operations.delete("/precious")).zxid)
        self.assertEqual({"/precious"}, self.names(self.restored("--to-time", moment, "--forget-members")))
        self.assertIn("restorable from", self.run_tool("doctor", members.hosts, "--seconds", "0").stdout)

    def test_earlier_histories_are_searched_and_a_copy_has_the_same_ranges(self):
        moments = {}
        for path, event in (("/first", "ready"), ("/second", "setAside")):
            between, server = now(), self.standalone()
            for _ in range(3 if event == "ready" else 1):
                server.client().create(path)
            backup = self.follow(server)
            backup.wait_for(event=event)
            moments[path] = self.covered_moment()
            backup.kill()
        later = now()
        self.ends(0, "backup", "--all", self.backup, "copy")
        self.assertEqual(2, len(self.ranges()))
        self.assertEqual(self.ranges(), self.ranges("copy"))
        for path, moment in moments.items():
            self.assertEqual({path}, self.names(self.restored("--to-time", moment, source="copy")))
        self.ends(1, "restore", "copy", "new", "--to-time", between)
        self.assertFalse(self.value("restore", "copy/version-2", "new", "--dry-run", "--to-time", later)["exact"])

        shutil.copytree(self.backup / "version-2", self.backup / "diverged-20260101T000000Z/version-2")
        run = self.run_tool("restore", self.backup, "new", "--to-time", moments["/second"])
        self.assertEqual(1, run.returncode)
        self.assertRegex(run.stderr, "backup/version-2 .* and .*diverged-20260101T000000Z")
        self.ends(0, "restore", self.backup / "version-2", "new", "--to-time", moments["/second"])
        shutil.rmtree(self.backup / "version-2")
        self.ends(1, "data", "verify", self.backup)
        self.ends(1, "restore", self.backup, "empty")

    def test_old_damage_is_reported_and_spares_later_times(self):
        server = self.standalone()
        backup = self.follow(server)
        backup.wait_for(event="ready")
        self.write(server, "/old")
        lost = now()
        bulk.complete(server.client(), [operations.set_data("/old", bytes(1_000_000))] * 80)
        backup.wait_for(event="snapshot")
        self.write(server, "/new")
        moment = self.covered_moment()
        backup.kill()
        log = min(self.backup.glob("version-2/log.*"), key=lambda path: int(path.suffix[1:], 16))
        log.write_bytes(log.read_bytes().replace(b"/old", b"/odd", 1))
        self.assertRegex(self.ends(1, "data", "verify", self.backup), f"{log.name} .*costs the times from")
        self.ends(1, "restore", self.backup, "new", "--to-time", lost)
        self.ends(0, "backup", "--all", self.backup, "copy")
        self.assertEqual({"/old", "/new"}, self.names(self.restored("--to-time", moment, source="copy")))
        self.follow(server).wait_for(event="damagedFile")
        wait_until(lambda: "\naviary_backup_damaged_files 1" in self.http.ask("/metrics")[2])

    def test_a_server_refuses_the_backup_whether_or_not_it_runs(self):
        intruder = harness.Server((f"dataDir={self.backup}",))
        self.addCleanup(intruder.stop)
        server = self.standalone()
        backup = self.follow(server)
        backup.wait_for(event="ready")
        mark = (self.backup / "version-2/self-contained").read_text()
        self.write(server, "/logged")
        self.assertIn("aviary restore", self.run_tool("server", intruder.configuration).stderr)

        # It was killed between its first log and its mark.
        backup.kill()
        (self.backup / "version-2/self-contained").write_text(mark)
        self.assertIn("aviary restore", self.run_tool("server", intruder.configuration).stderr)
        self.follow(server).wait_for(event="connected")

    def test_a_connected_stream_keeps_the_log_that_it_needs(self):
        server = self.standalone(QUICK_PURGES)
        server.client().create("/app")
        stream = self.request(path="/app")
        while b'"current":true' not in stream.readline():
            pass
        bulk.complete(server.client(), [operations.set_data("/app", bytes(20_000))] * 1500)
        changes = (line for line in map(json.loads, stream) if line["type"] in ("setData", "error"))
        self.assertEqual(list(range(1, 1501)), [line.get("version") for line in itertools.islice(changes, 1500)])


class Undoing(BackupCase):
    def test_data_versions_are_restored_unless_they_do_not_fit_or_the_acl_forbids_it(self):
        server = self.standalone("jute.maxbuffer=20000")
        client = server.client(timeout_milliseconds=40_000)
        versions = {"/app": 3, "/app/busy": 1000, "/app/sealed": 2}
        for path, version in versions.items():
            bulk.complete(client, [operations.create(path)] + [operations.set_data(path, b"last")] * version)
        self.ends(0, "shell", "--server", server.hosts, "setAcl", "/app/sealed", "world:anyone:r")
        command = ("data", "restore-subtree", server.configuration, "/app", "--server", server.hosts, "--as")
        run = self.run_tool(*command, "/copy")
        self.assertEqual(0, run.returncode, run.stderr)
        self.assertRegex(run.stderr, "(?s)/copy/sealed .*ACL.*/copy/busy .*do not fit.*3 steps.*can repeat")
        self.ends(0, *command, "/skipped", "--skip-counters")
        for top, version in (("/copy", 3), ("/skipped", 0)):
            nodes = [node for _, node in sorted(roundtrip.read(server, top).items())]
            self.assertEqual([(b"last", version), (b"last", 0), (b"last", 0)],
                             [(node["data"], node["stat"]["version"]) for node in nodes])

    def test_a_member_that_was_away_can_still_undo_a_deletion(self):
        for settings, is_replaced in (((), False), (("forceSnapshotSync=true",), True)):
            members = self.ensemble("autopurge.retainTime=1h", QUICK_PURGES, *settings)
            leader, follower = members.wait_for_leader(), members.followers()[0]
            bulk.complete(follower.client(), [operations.create("/busy"), operations.create("/precious")])
            moment = now()
            follower.client().call(*operations.delete("/precious"))
            wait_until(lambda member=follower: "delete" in self.run_tool("log", member.configuration).stdout)
            follower.terminate()
            stale = self.value("restore", follower.configuration, "new", "--dry-run", "--to-time", now())
            self.assertFalse(stale["exact"])
            writes = [operations.set_data("/busy", bytes(4000))] * 1000
            bulk.complete(leader.client(), writes)
            follower.spawn()
            members.wait_until_serving()
            bulk.complete(follower.client(), writes)
            run = self.run_tool("data", "restore-subtree", follower.configuration, "/precious", "--to-time", moment,
                                "--server", members.hosts)
            self.assertEqual((0, is_replaced), (run.returncode, "replaced." in run.stderr), run.stderr)
            members.kill_all()


class Faults(BackupCase):
    def kill_repeatedly(self, count):
        members = self.ensemble()
        chance = random.Random(count)
        self.follow(members, "--keep", "2s").wait_for(event="ready")
        writer = SteadyWriter(members.members)
        with self.writing(writer):
            last = 0
            for number in range(count):
                self.running.kill()
                self.assertGreaterEqual(zxid := self.last_zxid(), last)
                last = zxid
                self.follow(members, "--keep", "2s")
                time.sleep(chance.uniform(0, 1.3))
                if number % 10 == 3:
                    members.restart(members.wait_for_leader())
        self.write(members.wait_for_leader(), "/last")
        self.running.kill()
        self.assertEqual(["version-2"], [entry.name for entry in self.backup.iterdir()])
        self.assertEqual(set(), writer.missing(self.restored()))

    def follow(self, servers, *words):
        self.running = super().follow(servers, *words)
        return self.running

    def test_a_killed_backup_verifies_and_resumes(self):
        self.kill_repeatedly(6)

    @not_in_ci
    def test_fifty_kills_leave_a_backup_that_verifies(self):
        self.kill_repeatedly(50)

    @not_in_ci
    def test_the_loss_of_all_members_costs_at_most_two_seconds_of_writes(self):
        members = self.ensemble()
        self.follow(members).wait_for(event="ready")
        client = members[1].client()
        client.create("/app")
        acknowledged, began = [], time.monotonic()

        def write():
            try:
                while True:
                    time.sleep(max(0, began + len(acknowledged) * 0.02 - time.monotonic()))
                    client.socket.sendall(b"".join(client.encode(*operations.set_data("/app", bytes(100)))
                                                   for _ in range(100)))
                    acknowledged.append((max(client.receive().zxid for _ in range(100)), time.monotonic()))
            except (OSError, EOFError, rawclient.Refused):
                pass

        writer = threading.Thread(target=write)
        writer.start()
        wait_until(lambda: len(acknowledged) > 270, 60, "27,000 writes")
        # The backup gets no chance to sync what it has received.
        self.running.process.kill()
        members.kill_all()
        writer.join()
        for member in members.members:
            member.lose_data()
        last = self.last_zxid()
        lost = [moment for zxid, moment in acknowledged if zxid > last]
        print(f"{100 * len(acknowledged) / (acknowledged[-1][1] - began):.0f} writes a second; "
              f"lost {100 * len(lost)}, of {lost[-1] - lost[0] if lost else 0:.2f} s")
        self.assertLessEqual(100 * len(lost), 2 * 5000)
        self.assertEqual({"/app"}, self.names(self.restored("--drop-ephemerals")))
