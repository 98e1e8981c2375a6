"""The command of the unit aviary-backup, set up as the manual says on a machine with the package."""

import os
import shlex
import subprocess
import unittest

import harness
from harness import manual
from harness.deployment import WAIT_SECONDS, wait
from harness.installed import ADMIN, BACKUP_UNIT, NAMES, UNIT, InstalledCase
from harness.marks import timed

STATE = f"/var/lib/{BACKUP_UNIT['StateDirectory']}"


@timed
class BackupService(InstalledCase):
    def start_service(self):
        """Does what systemd would, on the workstation."""
        machine = self.workstation
        machine.run(f"install -d -m {BACKUP_UNIT['StateDirectoryMode']} -o {BACKUP_UNIT['User']} {STATE}")
        lines = [*BACKUP_UNIT["Environment"].split(), *machine.path(BACKUP_UNIT["EnvironmentFile"]).read_text().split()]
        variables = {"PATH": os.environ["PATH"]} | dict(line.split("=", 1) for line in lines)
        self.log = self.folder / "backup.log"
        with self.log.open("wb") as log:
            service = subprocess.Popen(shlex.split(machine.unit(BACKUP_UNIT)), env=variables, stdout=log, stderr=log)
        self.addCleanup(service.wait, WAIT_SECONDS)
        self.addCleanup(service.kill)
        return service

    def assert_follows(self, directory, login):
        service = self.start_service()
        wait(lambda: "holds everything" in self.log.read_text() or service.poll() is not None, "the first snapshot")
        self.assertIsNone(service.poll(), self.log.read_text())
        self.workstation.run(f"aviary shell {login} create /new")
        wait(lambda: "/new" in self.workstation.attempt(f"aviary log {directory}").stdout, "that the backup has /new")
        service.terminate()
        self.assertEqual(0, service.wait(WAIT_SECONDS), self.log.read_text())
        self.workstation.run(f"aviary restore {directory} restored")

    def test_the_manuals_commands_back_up_an_ensemble_with_tls(self):
        self.initialize("", manual.inline("backup.md", "With systemd", "administrators="))
        self.workstation.run(manual.inline("backup.md", "With systemd", "aviary init"))
        ((*commands, enable),) = manual.blocks("backup.md", "With systemd")
        for command in commands:
            self.workstation.run(command)
        self.assertEqual("systemctl enable --now aviary-backup", enable)
        self.assert_follows(STATE, ADMIN)

    def test_the_settings_name_a_password_and_another_directory(self):
        name, _ = NAMES[1]
        server = self.machine(name)
        server.path("/etc/aviary/zoo.cfg").write_text(
            f"dataDir=/var/lib/aviary\nclientPort=2181\n{harness.SUPER_DIGEST}\n")
        server.spawn()
        wait(lambda: self.workstation.attempt(f"aviary status {name}").returncode == 0, "that the server serves")
        self.workstation.run("install -d -o aviary /srv/backup")
        self.workstation.path(BACKUP_UNIT["EnvironmentFile"]).write_text(
            f"AVIARY_SERVER={name}:2181\nAVIARY_AUTH=digest:{harness.SUPER_USER}\n"
            "BACKUP_DIRECTORY=/srv/backup\nBACKUP_KEEP=12h\n")
        self.assert_follows("/srv/backup", f"--server {name}:2181")
        self.assertEqual([], os.listdir(self.workstation.path(STATE)))


class Hardening(unittest.TestCase):
    def test_the_unit_has_the_restrictions_of_the_servers(self):
        keys = list(UNIT)
        restrictions = {key: UNIT[key] for key in keys[keys.index("NoNewPrivileges"):]}
        self.assertEqual(restrictions, {key: BACKUP_UNIT.get(key) for key in restrictions})
