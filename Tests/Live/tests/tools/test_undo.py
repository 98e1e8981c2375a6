"""`restore-subtree` finds the point before a deletion, and `backup --all` copies a history that has holes."""

import datetime
import os
import pathlib
import re
import shutil
import subprocess
import time

import harness
from harness import bulk, feed, operations
from harness.feed import SUPER, FeedCase
from harness.marks import only_aviary
from harness.operations import create, delete, multi, set_data
from harness.tools import LONGEST_RUN_SECONDS, binary

EPHEMERAL = 1


def now():
    time.sleep(0.01)
    moment = datetime.datetime.now(datetime.UTC).isoformat(timespec="milliseconds")
    time.sleep(0.01)
    return moment


def zxid_of(file):
    return int(file.suffix[1:], 16)


@only_aviary
class HistoryCase(FeedCase):
    def setUp(self):
        super().setUp()
        self.server = self.standalone("snapCount=40", "autopurge.purgeInterval=0")
        self.client = self.server.client(timeout_milliseconds=40_000)

    def send(self, *requests):
        """Returns the zxid of the last one."""
        bulk.complete(self.client, list(requests[:-1]))
        reply = self.client.call(*requests[-1])
        self.assertEqual(0, operations.error_of(requests[-1], reply))
        return reply.zxid

    def files(self, kind):
        return sorted(self.server.data.glob(f"version-2/{kind}.*"), key=zxid_of)

    def write_until_snapshot(self):
        """The log that a snapshot ends may also have the transaction after that snapshot."""
        count = len(self.files("snapshot"))
        harness.wait_until(lambda: self.send(set_data("/", b"")) and len(self.files("snapshot")) > count)


class Undo(HistoryCase):
    def plant(self, top="/app", count=6):
        """Creates a node with children. Returns the requests that delete them all, leaves first."""
        children = [f"{top}/n{number}" for number in range(count)]
        self.send(create(top), *(create(child, b"x") for child in children))
        self.tree = feed.subtree(self.server, top)
        return [delete(path) for path in (*children, top)]

    def undo(self, code, *options, path="/app", source=None):
        """Returns the standard error."""
        run = self.run_tool("data", "restore-subtree", source or self.server.configuration, path,
                            "--server", self.server.hosts, *options)
        self.assertEqual(code, run.returncode, run.stderr)
        return run.stderr

    def paste(self, message, suffix="", warnings=()):
        """Runs the command of a message in a shell, and returns its output."""
        (command,) = re.findall(r"(?m)^  (aviary .*)$", message)
        path = f"{pathlib.Path(binary()).resolve().parent}:{os.environ['PATH']}"
        run = subprocess.run(["sh", "-c", command + suffix], cwd=self.folder, env=os.environ | {"PATH": path},
                             text=True, capture_output=True, timeout=LONGEST_RUN_SECONDS, check=False)
        found = tuple(re.findall(r"warning: (\w+ \w+ \w+ \w+|)", run.stderr))
        self.assertEqual((0, warnings), (run.returncode, found), run)
        return run.stdout

    def assert_restores(self, message, path="/app", warnings=()):
        self.paste(message, warnings=warnings)
        self.assertEqual(self.tree, feed.subtree(self.server, path))

    def test_the_printed_command_undoes_single_and_batched_deletes_among_other_writes(self):
        deletes = self.plant(count=60)
        other = self.server.client()
        other.create("/app/member", flags=EPHEMERAL)
        self.send(*deletes[:20], create("/application"), set_data("/", b""))
        other.close_session()
        self.client.call(*multi([set_data("/app", b"refused"), delete("/absent")]))
        self.client.create("/app")
        time.sleep(0.01)
        self.send(multi([*deletes[20:40], create("/elsewhere"), operations.check("/app")]), *deletes[40:])

        message = self.undo(1)
        self.assertRegex(message, r"(?s)61 deletes from 2\S+Z to 2\S+Z.*--dry-run first")
        self.assertIn("61 created", self.paste(message, " --dry-run"))
        self.assert_restores(message)

    def test_a_write_below_the_path_ends_an_earlier_run(self):
        for number, write in enumerate((create("/app/new"), set_data("/app/n5", b"y"))):
            deletes = self.plant()
            point = self.send(*deletes[:2], write)
            self.send(*[delete("/app/new")][number:], *deletes[2:])
            self.assertRegex(self.undo(1), f"(?s) {6 - number} deletes.*--to-zxid {point:#x}\n")

    def test_only_a_point_inside_the_run_causes_a_warning(self):
        deletes = self.plant()
        moment_before = now()
        zxids = [self.send(request) for request in deletes[:3]]
        moment_inside = now()
        zxids += [self.send(request) for request in deletes[3:]]

        for point in (("--to-zxid", hex(zxids[0] - 1)), ("--to-time", moment_before)):
            self.assertNotIn("warning", self.undo(0, *point, "--dry-run"))
        for point in (("--to-zxid", hex(zxids[0])), (f"--to-zxid={zxids[-2]:#x}",), ("--to-time", moment_inside)):
            self.assertRegex(self.undo(0, *point, "--dry-run"),
                             f"(?s)warning: .* inside a run of 7 deletes.* --dry-run --to-zxid {zxids[0] - 1:#x}\n")
        self.assert_restores(self.undo(0, "--to-time", moment_inside))

    def test_a_point_among_an_applications_own_deletes_causes_no_warning(self):
        deletes = self.plant()
        point = self.send(deletes[0])
        self.send(deletes[1], set_data("/app", b""), *deletes[2:])
        self.assertNotIn("warning", self.undo(0, "--to-zxid", hex(point), "--dry-run"))

    def test_a_time_at_which_the_path_was_missing_leads_to_the_deletion_before_it(self):
        self.send(*self.plant())
        moment = now()
        self.send(create("/app"), delete("/app"))
        self.assertIn("by 1 delete at", self.undo(1))
        self.assert_restores(self.undo(1, "--to-time", moment))

    def test_the_printed_command_is_safe_for_any_path_and_shows_no_password(self):
        top = "/a b'$(touch hit)`touch hit`;\"!*\\'\u0301;touch hit;'\u0301\u202e\u2028é"
        self.send(*self.plant(top))
        message = self.undo(1, *SUPER, path=top)
        self.assertNotIn(SUPER[1], message)
        self.assertNotIn("\u202e", message)
        self.assert_restores(message, top)
        self.assertFalse((self.folder / "hit").exists())

        self.send(*self.plant())
        message = self.undo(1, f"--server=ops:walnuts@{self.server.hosts}")
        self.assertNotIn("walnuts", message)

    def test_the_printed_command_keeps_the_destination(self):
        self.send(*self.plant())
        self.assertIn("+ /copy/n0", self.paste(self.undo(1, "--as", "/copy")))
        run = self.run_tool("restore", self.server.configuration, "new", "--subtree", "/app")
        self.assertIn("new holds /app", self.paste(run.stderr))

    def test_a_run_whose_beginning_was_purged_is_not_offered_as_whole(self):
        deletes = self.plant()
        for _ in range(2):
            self.write_until_snapshot()
        self.send(*deletes[:3])
        self.write_until_snapshot()
        self.send(*deletes[3:])
        self.ends(0, "backup", self.server.configuration, "late")
        self.assertRegex(self.undo(1, source="late"), "(?s)4 deletes.*may have begun earlier")

        self.files("log")[0].unlink()
        message = self.undo(1)
        self.assertNotIn("may have begun", message)
        self.assertIn("7 created", self.paste(message, " --dry-run"))

        self.write_until_snapshot()
        self.ends(0, "backup", self.server.configuration, "after")
        self.assertIn("no deletion of it", self.undo(1, source="after"))

    def test_a_young_continuous_backup_is_not_called_damaged(self):
        deletes = self.plant()
        self.send(create("/app/lock"), delete("/app/lock"))
        backup = self.folder / "backup"
        follower = self.spawn("backup", "--follow", backup, "--json", "--server", self.server.hosts, *SUPER)
        follower.wait_for(event="ready")
        feed.wait_until_synced(backup, self.send(*deletes))

        message = self.undo(1, source=backup)
        self.assertNotRegex(message, "missing|damaged")
        self.assertIn("7 created", self.paste(message, " --dry-run"))

    def test_a_continuous_backup_has_the_point_also_beside_a_diverged_history(self):
        backup = self.folder / "backup"
        follower = self.spawn("backup", "--follow", backup, "--json", "--server", self.server.hosts, *SUPER)
        follower.wait_for(event="ready")
        deletes = self.plant()
        self.send(*deletes[:3])
        moment = now()
        feed.wait_until_synced(backup, self.send(*deletes[3:]))
        self.assertIn("inside a run of 7", self.undo(0, "--to-time", moment, "--dry-run", source=backup))
        self.assertIn("7 created", self.paste(self.undo(1, source=backup), " --dry-run"))

        follower.kill()
        shutil.copytree(backup / "version-2", backup / "diverged-20260101T000000Z/version-2")
        self.assertIn("name one of these histories", self.undo(1, source=backup))
        self.assert_restores(self.undo(1, source=backup / "version-2"), warnings=("the ensemble was restored",))


class MissingLogs(HistoryCase):
    def setUp(self):
        super().setUp()
        for _ in range(3):
            self.write_until_snapshot()
        self.last = self.send(create("/newest"))

    def test_deleted_old_logs_cost_only_their_range(self):
        self.assertEqual("", self.run_tool("backup", "--all", self.server.configuration, "whole").stderr)
        end = zxid_of(self.files("snapshot")[2])
        *obsolete, _ = (log for log in self.files("log") if zxid_of(log) <= end + 1)
        for log in obsolete:
            log.unlink()

        run = self.run_tool("backup", "--all", self.server.configuration, "copy")
        self.assertEqual(0, run.returncode, run.stderr)
        self.assertRegex(run.stderr, f"^aviary: warning: .* between 0x0 and {end:#x},.*\n$")
        self.assertIn("cannot restore", self.value("backup", "--all", "copy", "second")["notes"][-1])
        self.ends(0, "backup", "network", "--server", self.server.hosts, *SUPER)
        for copy in ("copy", "second", "network"):
            self.ends(0, "data", "verify", copy, "--require-data")
            self.ends(0, "restore", copy, f"{copy}-restored", "--subtree", "/newest")
        self.ends(0, "restore", "copy", "new", "--dry-run", "--to-zxid", hex(end + 1))
        self.ends(1, "restore", "copy", "new", "--dry-run", "--to-zxid", hex(end - 1))

    def test_a_log_that_the_latest_state_needs_fails_the_backup(self):
        self.server.kill()
        for snapshot in self.files("snapshot")[1:]:
            snapshot.unlink()
        self.files("log")[1].unlink()
        self.ends(1, "backup", "--all", self.server.configuration, "copy")
        self.assertEqual([], list(self.folder.glob("copy*")))

    def test_logs_that_end_before_the_newest_snapshot_fail_the_backup(self):
        self.server.kill()
        first, *later = self.files("log")
        for missing in (later, [first]):
            for log in missing:
                log.unlink()
            self.ends(1, "backup", "--all", self.server.configuration, "copy")

    def test_a_corrupt_newest_snapshot_fails_the_backup_unless_logs_make_up_for_it(self):
        self.server.kill()
        os.truncate(self.files("snapshot")[-1], 20)
        self.assertEqual(hex(self.last), self.value("backup", "--all", self.server.configuration, "whole")["lastZxid"])
        for log in self.files("log")[2:]:
            log.unlink()
        for options in ((), ("--all",)):
            self.ends(1, "backup", *options, self.server.configuration, "copy")
