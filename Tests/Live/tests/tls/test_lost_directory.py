"""The runbooks for a lost directory and a departing administrator, under an application that holds a lock."""

import base64
import hashlib
import json
import re
import shutil
import subprocess

from harness import manual, operations, rawclient
from harness.deployment import wait
from harness.installed import ADMIN, DATA, InstalledCase
from harness.marks import not_in_ci, timed

TRUST_FILES = ("clients-ca.pem", "clients-crl.pem", "members-ca.pem", "members-crl.pem")
RELOADED = "reloaded the certificates"


class RunbookCase(InstalledCase):
    def setUp(self):
        super().setUp()
        self.initialize()
        self.workstation.run(f"aviary tenant add jobs --connections 5 {ADMIN}")
        self.start_writer()

    def in_folder(self, host, name):
        return self.orders / host.name / name

    def hand_out(self, *clients):
        for client in clients:
            shutil.copytree(self.orders / "clients" / client, self.deployed / client, dirs_exist_ok=True)

    def deliver(self, names, append=False):
        """Copies files of their folders to the servers, and waits until those have loaded them."""
        before = {host: host.log_text().count(RELOADED) for host in self.hosts}
        for host in self.hosts:
            for name in names:
                with host.path(f"/etc/aviary/{name}").open("ab" if append else "wb") as file:
                    file.write(self.in_folder(host, name).read_bytes())

        reloads = len({name.startswith("member") for name in names})
        for host in self.hosts:
            wait(lambda host=host: host.log_text().count(RELOADED) >= before[host] + reloads, "the reloads")

    def assert_directory_works(self):
        """It can renew all certificates, the members elect a leader with those, and the tenant has kept its limit."""
        renewed = json.loads(self.workstation.run("aviary certificates renew orders --all --json").splitlines()[-1])
        self.assertEqual(2 * len(self.hosts) + 3, len(renewed["renewed"]))
        self.deliver(("server.pem", "member.pem"))
        self.hand_out("admin", "app", "jobs")
        self.restart_in_turn()
        self.assert_nothing_lost()

        jobs = self.connect(self.hosts[0], self.deployed / "jobs/jobs.pem")
        self.assertEqual(rawclient.OK, jobs.create("/jobs/a").error)
        jobs.close_session()
        self.assertIn("tenant.jobs.connections=5", self.workstation.run(f"aviary config show {ADMIN}"))


@timed
@not_in_ci
class LostDirectory(RunbookCase):
    def test_the_cas_and_the_servers_files_make_a_working_directory(self):
        self.workstation.run("mv orders lost; mkdir orders; cp -r lost/authority orders")
        self.assertIn("is lost", self.workstation.run("aviary certificates renew orders --all", code=2))

        ((copy, *commands),) = manual.blocks("security.md", "If you still have the CAs")
        self.assertTrue(copy.startswith("scp -pr zk1.example:/etc/aviary orders/zk1.example"))
        for host in self.hosts:
            subprocess.run(["cp", "-r", host.path("/etc/aviary"), self.orders / host.name], check=True)
        for command in commands:
            self.workstation.run(command)
        self.workstation.run("aviary certificates check orders")
        self.assert_directory_works()

    def test_new_cas_take_the_place_of_lost_ones(self):
        self.workstation.run("aviary init orders --clients former; aviary certificates revoke orders former")
        self.deliver(("clients-crl.pem",))
        self.workstation.run("mv orders lost")
        old = shutil.copy(self.deployed / "app/app.pem", self.folder / "old-app.pem")

        ((command,),) = manual.blocks("ensemble.md", "An ensemble with TLS")
        self.workstation.run(command)
        for host in self.hosts:
            for name in ("zoo.cfg", "session-secret", "data/myid"):
                shutil.copy(host.path(f"/etc/aviary/{name}"), self.in_folder(host, name))

        self.deliver(TRUST_FILES, append=True)
        for trusted in self.deployed.glob("*/ca.pem"):
            trusted.write_text(trusted.read_text() + (self.orders / "clients/admin/ca.pem").read_text())
        self.restart_in_turn_with_the_old_certificates()

        self.deliver(("server.pem", "member.pem"))
        self.workstation.run(f"aviary tenant add jobs {ADMIN}")
        self.assert_nothing_lost()
        self.hand_out("admin", "app", "jobs")

        self.deliver(TRUST_FILES)
        for host in self.hosts:
            self.assertRaises(OSError, self.connect, host, old)

        doctor = f"aviary doctor --seconds 0 --only revocations {ADMIN}"
        self.workstation.run(doctor, code=1)
        for host in self.hosts:
            host.run("systemctl stop aviary")
            host.run(f"rm -f {DATA}/revoked-clients {DATA}/revoked-members")
            host.run("systemctl start aviary")
            self.wait_until_serving()
        self.workstation.run(doctor)
        self.assert_directory_works()

    def restart_in_turn_with_the_old_certificates(self):
        """The members still trust each other, and the clients, while they have both CAs."""
        self.restart_in_turn()
        self.assert_nothing_lost()


@timed
@not_in_ci
class DepartingAdministrator(RunbookCase):
    def reads_other_data_with(self, password):
        """For each member, whether an application that knows the password reads another's node."""
        results = []
        for host in self.hosts:
            client = self.connect(host, self.deployed / "app/app.pem")
            client.authenticate("digest", f"super:{password}")
            results.append(client.call(*operations.get("/jobs")).error == rawclient.OK)
            client.close_session()
        return results

    def test_neither_the_certificate_nor_the_password_works_afterwards(self):
        heading = "An administrator leaves"
        certificate = shutil.copy(self.deployed / "admin/admin.pem", self.folder / "old-admin.pem")
        password = (self.orders / "clients/admin/password.txt").read_text().strip()

        for start in ("aviary certificates renew", "aviary certificates revoke"):
            self.workstation.run(manual.inline("security.md", heading, start))
        self.hand_out("admin")
        self.deliver(("clients-crl.pem",))
        for host in self.hosts:
            self.assertRaises(OSError, self.connect, host, certificate)

        digest = base64.b64encode(hashlib.sha1(b"super:another").digest()).decode()
        for file in (host.path("/etc/aviary/zoo.cfg") for host in self.hosts):
            file.write_text(re.sub(r"superDigest=.*", f"superDigest=super:{digest}", file.read_text()))
        printed = self.workstation.run(f"aviary reload {ADMIN}")
        self.assertEqual(3, printed.count("need a restart: DigestAuthenticationProvider.superDigest"), printed)
        self.assertNotIn(digest, printed)
        self.assertEqual([True] * 3, self.reads_other_data_with(password))

        self.restart_in_turn()
        self.assertEqual([False] * 3, self.reads_other_data_with(password))
        self.assertEqual([True] * 3, self.reads_other_data_with("another"))
        self.assertNotIn("restart", self.workstation.run(f"aviary reload {ADMIN}"))
        self.assert_nothing_lost()
