"""The runbooks for lost data: backup, undoing a deleteall, a corrupt log, and the loss of a majority."""

import os
import re
import shutil
import subprocess
import unittest

import harness
from harness.deployment import DeploymentCase
from harness.marks import timed
from harness.tools import ToolCase


class SeparateLogDisk(ToolCase):
    """A standalone server with a dataLogDir."""

    def setUp(self):
        super().setUp()
        self.logs = self.folder / "log"
        self.server = harness.Server([f"dataLogDir={self.logs}", "extendedTypesEnabled=true"]).start()
        self.addCleanup(self.server.stop)
        self.zoo_cfg = self.server.configuration

    def shell(self, *lines):
        run = subprocess.run([harness.BIN / "aviary", "shell", "-q", "-server", self.server.hosts],
                             input="\n".join(lines), text=True, capture_output=True, timeout=60, check=False)
        self.assertEqual(0, run.returncode, run.stderr)
        return run.stdout

    def complaint(self, code, *words):
        run = self.run_tool(*words)
        self.assertEqual(code, run.returncode, run.stderr)
        return run.stderr

    def test_every_tool_finds_the_log_or_fails(self):
        self.shell("create /precious x")
        self.server.kill()
        data = self.server.data
        for words in (("data", "verify", data), ("data", "set-aside", data), ("data", "set-aside", self.logs),
                      ("data", "repair", data), ("backup", data, "out"), ("restore", data, "out"),
                      ("snapshot", data, "--replay"), ("log", data), ("data", "restore-subtree", data, "/precious")):
            self.ends(2, *words)
        self.assertFalse((self.folder / "out").exists())
        self.assertIn("/precious", self.ends(0, "log", self.zoo_cfg))
        self.assertIn("precious", self.ends(0, "snapshot", self.zoo_cfg, "--replay"))
        self.ends(0, "backup", self.zoo_cfg, "out")
        shutil.rmtree(data / "version-2")
        self.assertIn(f"{self.logs} already holds data", self.complaint(2, "restore", "out", self.zoo_cfg))
        self.ends(0, "data", "set-aside", self.zoo_cfg)
        self.ends(0, "restore", "out", self.zoo_cfg)
        self.assertIn(f"{data} already holds data", self.complaint(2, "restore", "out", self.zoo_cfg))
        self.ends(0, "data", "verify", data)
        self.server.start()
        self.assertEqual("x\n", self.shell("get /precious"))
        self.ends(2, "data", "verify", data)

    def test_the_server_does_not_start_without_its_log_disk(self):
        self.shell("create /precious x")
        self.server.kill()
        self.logs.rename(self.folder / "unmounted")
        self.logs.mkdir()
        for _ in range(2):
            with self.assertRaisesRegex(harness.StartRefused, "disk is mounted"):
                self.server.start()
        self.server.write_configuration([f"dataLogDir={self.folder}/unmounted"])
        self.server.start()
        self.assertEqual("x\n", self.shell("get /precious"))

    def test_a_truncated_backup_is_detected(self):
        self.shell(*(f"create /n{number} x" for number in range(20)))
        self.ends(0, "backup", self.zoo_cfg, "out")
        log = next((self.folder / "out/version-2").glob("log.*"))
        os.truncate(log, log.stat().st_size // 2)
        for words in (("data", "verify", "out"), ("backup", "out", "copy"), ("restore", "out", "new"),
                      ("data", "restore-subtree", "out", "/n0", "--server", self.server.hosts)):
            self.ends(1, *words)
        last = re.search(r"--to-zxid (0x\w+)", self.run_tool("restore", "out", "new").stderr)[1]
        self.ends(0, "restore", "out", "new", "--to-zxid", last)
        log.unlink()
        self.ends(1, "restore", "out", "other", "--log-dir", "out")

    @unittest.skipUnless(os.geteuid() == 0, "only root can give files away")
    def test_a_restore_by_root_belongs_to_the_owner_of_the_directory(self):
        self.shell("create /precious x")
        home = self.folder / "home"
        home.mkdir()
        os.chown(home, 1234, 4321)
        self.ends(0, "restore", self.zoo_cfg, home / "new/data")
        self.assertEqual({(1234, 4321)}, {(each.stat().st_uid, each.stat().st_gid) for each in home.rglob("*")})

    def test_a_deleteall_is_undone_from_the_running_server(self):
        self.shell("create /top t", "create /top/app a world:anyone:cdrwa,ip:10.0.0.1:r", "create /top/app/queue",
                   *["create -s /top/app/queue/n x"] * 40, "create -t 600000 /top/app/ttl", "create /top/other",
                   "create -e /top/app/ephemeral")
        before = self.shell("export /top/app")
        self.shell("deleteall /top")
        deletion = next(each for each in self.lines("log", self.zoo_cfg) if each["type"] in ("multi", "delete"))
        command = ("data", "restore-subtree", self.zoo_cfg, "/top/app", "--server", self.server.hosts)
        self.assertIn("--to-time", self.complaint(1, *command))
        self.assertIn("does not end with a slash; write /copy", self.complaint(2, *command, "--as", "/copy/"))
        command += ("--to-zxid", hex(int(deletion["zxid"], 16) - 1))
        self.ends(2, *command, "--as", "/absent/app")

        preview = self.lines(*command, "--dry-run")
        self.assertEqual("[zookeeper]\n", self.shell("ls /"))
        self.assertEqual(preview, self.lines(*command))
        self.assertEqual(before, self.shell("export /top/app"))
        self.assertEqual("[app]\n", self.shell("ls /top"))
        self.assertEqual([], self.lines(*command))

        self.shell("set /top mine", "set /top/app new", "create /top/app/added")
        self.assertEqual([{"path": "/top/app", "action": "keep"}], self.lines(*command))
        self.assertEqual("new\n", self.shell("get /top/app"))
        self.assertIn("~ /top/app\n", self.ends(0, *command, "--overwrite"))
        self.assertEqual("mine\na\n[added, queue, ttl]\n", self.shell("get /top", "get /top/app", "ls /top/app"))
        self.ends(0, *command, "--as", "/copy")
        self.assertEqual(before, self.shell("export /copy"))

    def test_the_preview_names_the_work_on_sequence_counters(self):
        self.shell("create /orders", *["create /orders/n", "delete /orders/n"] * 500, "create -s /orders/")
        self.ends(0, "backup", self.zoo_cfg, "out")
        command = ("data", "restore-subtree", "out", "/orders", "--server", self.server.hosts, "--as")
        preview = self.run_tool(*command, "/copy", "--dry-run").stderr
        self.assertIn("/copy to 501 creates and deletes 500 temporary nodes", preview)
        self.assertEqual(preview, self.run_tool(*command, "/copy").stderr)
        self.ends(0, *command, "/skipped", "--skip-counters")
        listed = self.shell("create -s /copy/n", "create -s /skipped/n", "ls /copy", "ls /skipped")
        self.assertEqual(["501", "1"], re.findall(r"n0*(\d+)", listed))

    def test_a_time_that_the_source_does_not_cover_restores_everything_with_a_warning(self):
        self.shell("create /app old")
        self.ends(0, "backup", self.zoo_cfg, "out")
        taken = int((self.folder / "out/version-2/self-contained").stat().st_mtime)
        self.ends(0, "restore", "out", "new", "--dry-run", "--to-time", taken + 1)
        for source, reason in (("out", "after the backup was taken"), (self.zoo_cfg, "in the future")):
            last = self.value("restore", source, "new", "--dry-run")
            name = reason.split()[0]
            for words in (("restore", source, name),
                          ("data", "restore-subtree", source, "/app", "--as", f"/{name}",
                           "--server", self.server.hosts)):
                run = self.run_tool(*words, "--to-time", taken + 3600)
                self.assertEqual(0, run.returncode, run.stderr)
                self.assertRegex(run.stderr, f"warning: .*{reason}.*{last['lastZxid']} of {last['lastTime']}")
            self.assertEqual("old\n", self.shell(f"get /{name}"))

    def corrupt(self, path):
        """Flips a bit in the transaction that created the node. Returns it, and its file."""
        broken = self.value("log", self.zoo_cfg, "--path", path)
        log = self.logs / "version-2" / broken["file"]
        content = bytearray(log.read_bytes())
        content[broken["offset"] + 70] ^= 1
        log.write_bytes(content)
        self.assertIn("aviary data repair", self.run_tool("data", "verify", self.zoo_cfg).stderr)
        return broken, log

    def test_a_repair_loses_nothing_that_a_snapshot_has(self):
        self.shell(f"create /early {'x' * 50}")
        self.server.restart()
        self.shell("create /later")
        harness.wait_until(lambda: len(list(self.server.data.glob("version-2/snapshot.*"))) > 1, 30, "a snapshot")
        self.server.kill()
        self.corrupt("/early")
        self.assertEqual(0, self.value("data", "repair", self.zoo_cfg)["discarded"])
        self.server.start()
        self.assertEqual("[early, later, zookeeper]\n", self.shell("ls /"))

    def test_a_corrupt_log_is_repaired_and_the_loss_is_listed(self):
        self.shell(*(f"create /n{number} {'x' * 50}" for number in range(5)))
        self.ends(2, "data", "repair", self.zoo_cfg)
        self.server.kill()
        self.assertFalse(self.value("data", "repair", self.zoo_cfg)["needed"])
        broken, log = self.corrupt("/n2")
        content = log.read_bytes()

        preview = self.lines("data", "repair", self.zoo_cfg, "--dry-run")
        self.assertEqual(content, log.read_bytes())
        *discarded, summary = self.lines("data", "repair", self.zoo_cfg)
        self.assertEqual(preview[:-1], discarded)
        self.assertEqual(["/n3", "/n4"], [each["path"] for each in discarded if "path" in each])
        self.assertEqual([{"file": broken["file"], "offset": broken["offset"]}], summary["corruptions"])
        self.server.start()
        self.assertEqual("[n0, n1, zookeeper]\n", self.shell("ls /"))
        self.assertGreater(int(re.search(r"Zxid: (\w+)", self.server.words("srvr"))[1], 16),
                           int(discarded[-1]["zxid"], 16))
        self.server.kill()
        self.undo(summary)
        self.assertEqual(content, log.read_bytes())

    def test_a_set_aside_can_be_undone_after_a_start_that_logged_nothing(self):
        self.server.kill()
        self.server.write_configuration([])
        self.server.start()
        self.shell("create /precious x")
        self.server.kill()
        moved = self.value("data", "set-aside", self.server.data)
        self.server.start().kill()
        self.undo(moved)
        self.server.start()
        self.assertEqual("x\n", self.shell("get /precious"))

    def undo(self, report):
        path = f"{harness.BIN.resolve()}:{os.environ['PATH']}"
        subprocess.run(report["undo"], shell=True, check=True, capture_output=True, env=dict(os.environ, PATH=path))


@timed
class OnSeparateHosts(DeploymentCase, ToolCase):
    def test_one_member_survives_the_loss_of_the_others(self):
        leader, survivor, other = self.deploy("skipACL=yes")
        written = survivor.write_to_log(3)
        self.assertIn("superUser", survivor.words("snap"))
        command = ("data", "recover-quorum", survivor.configuration)
        confirmed = (*command, "--lost", f"{other.number},{leader.number}")
        self.assertIn("stop it first", self.run_tool(*confirmed).stderr)
        survivor.kill()
        self.assertIn("member of an ensemble", self.run_tool("data", "repair", survivor.configuration).stderr)
        leader.write()
        leader.kill()
        self.assertIn(f"server {other.number} is running", self.run_tool(*confirmed).stderr)
        other.kill()
        files = [survivor.configuration, *(survivor.data / "version-2").iterdir()]
        before = [file.read_bytes() for file in files]
        self.ends(2, *command)
        self.ends(2, *command, "--lost", leader.number)
        self.assertFalse(self.value(*command, "--dry-run")["changed"])
        self.assertEqual(before, [file.read_bytes() for file in files])

        for file in (survivor.data / "version-2", *files):
            os.chown(file, 1234, 1234)
        self.assertTrue(self.value(*confirmed)["changed"])
        self.assertEqual({1234}, {file.stat().st_uid for file in files})
        self.assertFalse(self.value(*confirmed)["changed"])
        self.start(survivor)
        self.assertEqual("leader", survivor.mode())
        written |= survivor.write()
        # Neither the old zoo.cfg nor a member that returns brings the old membership back.
        survivor.kill()
        settings = ("skipACL=yes", "reconfigEnabled=true", "standaloneEnabled=false")
        survivor.configure(self.hosts, *settings)
        other.spawn()
        self.start(survivor)
        other.wait_for_log("will not follow")
        self.assertEqual(1, self.ends(0, "shell", "-q", "-server", survivor.hosts, "config").count("server."))
        self.assertEqual(written, survivor.nodes())

        other.kill()
        for host in (other, leader):
            self.ends(0, "data", "set-aside", host.configuration)
            host.configure([survivor, host], *settings, "joinOnly=true")
            self.start(host)
            self.ends(0, "ensemble", "add", host.line.removeprefix("server."), "--server", survivor.hosts)
        survivor.kill()
        self.assertEqual(written, self.new_leader(other, leader).nodes())
