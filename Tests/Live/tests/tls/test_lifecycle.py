"""The life of an ensemble from `aviary init`, by the manual's commands and those that the tools print, under an
application that writes and holds a lock."""

import json
import re
import shlex
import shutil
import socket
import ssl

from harness import manual, rawclient, recordings
from harness.deployment import WAIT_SECONDS, wait
from harness.installed import ADMIN, DATA, LOG, NAMES, SECURE_PORT, SERVICE_UID, InstalledCase
from harness.marks import not_in_ci, timed

RELOADED = "reloaded the certificates"
APP = "--client-dir orders/clients/app"


class LifecycleCase(InstalledCase):
    def assert_refused(self, certificate):
        for host in self.hosts:
            self.assertRaises(OSError, self.connect, host, certificate)


@timed
@not_in_ci
class Lifecycle(LifecycleCase):
    def test_an_ensemble_survives_each_procedure_from_init_to_the_loss_of_a_majority(self):
        self.install()
        self.start_writer()
        holder = self.keep_the_lock_through(
            self.grant_a_subtree,
            self.grow_to_five,
            self.replace,
            self.transfer,
            self.renew,
            self.revoke,
            self.rotate_the_cas,
            self.back_up,
            self.undo_a_deleteall,
            self.replace_a_disk,
            self.restart_in_turn,
            self.shrink,
        )
        self.lose_a_majority(holder)
        self.keep_the_lock_through(self.grow_back_to_three)
        self.restore_in_place()
        self.readmit_a_server()

    def keep_the_lock_through(self, *steps):
        """Returns the client that has waited for the lock meanwhile, and holds it now."""
        rival = self.application().Lock("/app/lock")
        waiting = self.writer.client.handler.spawn(rival.acquire)
        for step in steps:
            step()
            self.assert_nothing_lost()
            self.assertFalse(rival.is_acquired)
            self.assert_all_vote()
        self.assert_as_installed()
        self.writer.lock.release()
        waiting.join(WAIT_SECONDS)
        self.assertTrue(rival.is_acquired)
        return rival.client

    def assert_all_vote(self):
        view = json.loads(self.workstation.run(f"aviary ensemble status --json {ADMIN}"))
        self.assertEqual(
            [(host.number, "participant", "in-sync") for host in self.hosts],
            [(member["id"], member["role"], member["state"]) for member in view["members"]],
        )
        self.assertEqual((len(self.hosts) - 1) // 2, view["mayFail"])

    def assert_as_installed(self):
        """Nothing was edited, root owns no data, and other hosts reach only TLS ports."""
        for host in self.hosts:
            original = self.orders / host.name / "zoo.cfg"
            self.assertEqual(original.read_text(), host.path("/etc/aviary/zoo.cfg").read_text())
            self.assertTrue(list(host.path(LOG).glob("version-2/log.*")))
            files = [file for disk in (DATA, LOG) for file in host.path(disk).glob("version-2/*")]
            self.assertEqual({SERVICE_UID}, {file.stat().st_uid for file in files})
            ports = {port for address, port in host.listeners() if not address.endswith("0100007F")}
            self.assertEqual({SECURE_PORT, 3888}, ports - {2888})
            for port in ports:
                self.assertNotIn("Zookeeper", rawclient.try_ask((host.ip, port), "srvr\n" * 10))
                context = self.context()
                context.load_verify_locations(self.orders / host.name / "members-ca.pem")
                with socket.create_connection((host.ip, port), WAIT_SECONDS) as link:
                    context.minimum_version = ssl.TLSVersion.TLSv1_3
                    context.wrap_socket(link, server_hostname=host.ip).close()

    def set_members(self, hosts):
        self.hosts = sorted(hosts, key=lambda host: host.number)
        self.writer.client.set_hosts(self.connect_string())

    def reloads(self):
        return {host: host.log_text().count(RELOADED) for host in self.hosts}

    def wait_for_reloads(self, before):
        """A server reloads the files for clients and those for members separately."""
        wait(lambda: all(count >= before[host] + 2 for host, count in self.reloads().items()), "the reloads")

    def install(self):
        # The package starts a standalone server.
        for number in (1, 2, 3):
            self.machine(NAMES[number][0]).run("systemctl start aviary")
        self.initialize()

    def grant_a_subtree(self):
        self.assertEqual("CN=app,O=orders", self.writer.client.get_acls("/app")[0][0].id.id)
        ((command, _),) = manual.blocks("security.md", "Add a server or client")
        self.follow(self.workstation.run(command))
        self.workstation.run("aviary shell --client-dir orders/clients/jobs create /jobs/a")
        self.workstation.run(f"aviary shell {APP} create /jobs/b", code=1)

    def grow_to_five(self):
        ((_, command),) = manual.blocks("security.md", "Add a server or client")
        self.set_members(self.hosts + self.follow(self.workstation.run(command)))
        self.assertEqual(5, len(self.hosts))
        self.assertIn(b"server.4=zk4.example:2888:3888:participant", self.writer.client.get("/zookeeper/config")[0])
        client = self.connect(self.hosts[-1], self.deployed / "jobs/jobs.pem")
        self.assertEqual(rawclient.OK, client.create("/jobs/c").error)
        client.close_session()
        self.assert_as_installed()

    def replace(self):
        place = ("operate.md", "A machine with another name")
        new = self.follow(self.workstation.run(manual.inline(*place, "aviary init")), commands=False)
        ((replace, revoke),) = manual.blocks(*place)
        self.workstation.run(replace)
        self.replaced = old = self.hosts[1]
        self.set_members({*self.hosts, *new} - {old})
        wait(lambda: self.mode(old), "that the removed member follows")
        self.reloads_before_revocation = self.reloads()
        self.follow(self.workstation.run(revoke))

    def renew(self):
        ((due, named),) = manual.blocks("security.md", "Renew")
        self.assertEqual([], self.follow(self.workstation.run(due)))
        (self.renewed,) = self.follow(self.workstation.run(named))

    def revoke(self):
        leaked = self.deployed / "jobs/jobs.pem"
        thieves = [self.connect(host, leaked, limit=WAIT_SECONDS) for host in self.hosts]
        innocent = self.connect(self.hosts[0], self.deployed / "app/app.pem")
        ((command,),) = manual.blocks("security.md", "Revoke")
        self.follow(self.workstation.run(command))
        for thief in thieves:
            self.assertEqual(b"", thief.socket.recv(1))
        self.assertEqual(rawclient.OK, innocent.create("/app/innocent").error)
        self.assert_refused(leaked)

        # Servers look at their files every ten seconds, so the last steps have shared that wait.
        self.wait_for_reloads(self.reloads_before_revocation)
        wait(lambda: not self.mode(self.replaced), "that the revoked member loses its leader")
        self.replaced.run("systemctl stop aviary")
        with self.send_word(self.renewed, b"ruok") as link:
            shown = ssl.DER_cert_to_PEM_cert(link.getpeercert(binary_form=True))
        self.assertIn(shown.strip(), (self.orders / self.renewed.name / "server.pem").read_text())

    def rotate_the_cas(self):
        old = shutil.copy(self.deployed / "app/app.pem", self.folder / "old-app.pem")
        (commands,) = manual.blocks("security.md", "Rotate the CAs")
        for command in commands:
            before = self.reloads()
            self.follow(self.workstation.run(command))
            self.wait_for_reloads(before)
            self.assert_nothing_lost()
        self.assert_refused(old)

    def back_up(self):
        run = self.workstation.run
        run(f"aviary shell {ADMIN} create /vault x x509:CN=app,O=orders:cdrwa")
        # More than the sockets' buffers hold.
        lines = [json.dumps({"path": f"/n{number}", "data": "x" * 500_000}) for number in range(20)]
        self.workstation.path("large.jsonl").write_text("\n".join(lines))
        run(f"aviary shell {ADMIN} import /vault large.jsonl")
        self.backed_up = before = run(f"aviary shell -q {ADMIN} export /vault")

        ((mkdir, local),) = manual.blocks("backup.md", "Back up")
        self.hosts[0].run(f"{mkdir}; {local}; aviary data verify /backup/*", "/etc/aviary")
        run(f"{mkdir}; {manual.blocks('backup.md', 'Over the network')[-1][0]}")
        self.assertEqual(0o700, self.workstation.path("/backup/today").stat().st_mode & 0o777)
        # A finished backup no longer counts towards the limit of two.
        for host in (*self.hosts[1:], *[self.hosts[0]] * 3):
            backup = json.loads(run(f"rm -rf copy; aviary backup copy --json {ADMIN} --server {host.name}"))
            self.assertGreater(backup["dataBytes"], 10_000_000)
            self.assertEqual(backup["digest"], json.loads(run("aviary data verify copy --json"))["digest"])
        self.assert_backups_are_limited()

        run(f"aviary shell {ADMIN} deleteall /vault")
        run(f"aviary data restore-subtree /backup/today /vault {ADMIN}")
        self.assertEqual(before, run(f"aviary shell -q {APP} export /vault"))

    def assert_backups_are_limited(self):
        attempt, host = self.workstation.attempt, self.hosts[0]
        self.assertIn("superUser", attempt(f"aviary backup refused {APP}").stderr)
        self.workstation.run("aviary backup refused", code=2)
        self.assertEqual([], list(self.workstation.path(".").glob("refused*")))
        command = f"aviary backup again {ADMIN} --server {host.name}"
        # These ask for a snapshot, and do not read it.
        with self.send_word(host, b"snap") as first, self.send_word(host, b"snap") as second:
            self.assertEqual([b"snapshot"] * 2, [first.recv(8), second.recv(8)])
            self.assertIn("already running", attempt(command).stderr)
            first.close()
            wait(lambda: attempt(command).returncode == 0, "room for a backup")

    def undo_a_deleteall(self):
        run, member = self.workstation.run, self.hosts[-1]
        run(f"aviary shell {APP} create /app/config; aviary shell {APP} create /app/config/db postgres auth::cdrwa")
        exported = run(f"aviary shell -q {APP} export /app/config")
        run(f"aviary shell {APP} deleteall /app/config")
        run(f"aviary shell {APP} --server {member.name} sync /")

        shutil.copytree(self.orders / "clients/admin", member.path("admin"))
        (find,), commands = manual.blocks("backup.md", "Undo a deletion")
        point = wait(lambda: re.search(r"--to-zxid (0x\w+)", member.attempt(find, "/etc/aviary").stderr),
                     "the deletion in the log")
        variables = f"point={point[1]}; export AVIARY_CLIENT_DIR=/root/admin"
        self.assertIn("\npostgres\n", member.run("\n".join([variables, *commands]), "/etc/aviary"))
        self.assertEqual(exported, run(f"aviary shell -q {APP} export /app/config"))

    def replace_a_disk(self):
        """Of the first member, whose zoo.cfg lists a server that was replaced, and none of those that were added."""
        self.follow_the_runbook_for_a_disk(self.hosts[0], DATA, LOG)

    def restore_in_place(self):
        """From a backup that is older than two changes of members and the recovery of the quorum."""
        self.writer.stop()
        stop, preview, (restore,), start, check = manual.blocks("backup.md", "Restore a server or an ensemble")
        for host in self.hosts:
            shutil.copytree(self.workstation.path("/backup/today"), host.path("/backup/today"))
            host.run(*stop)
        epoch = max(int(re.search(r"epoch +(\d+)", host.run("\n".join(preview)))[1]) for host in self.hosts)
        for host in self.hosts:
            self.assertIn("members    1, 7, 8,", host.run(restore.replace("46669", str(epoch))))
        for host in self.hosts:
            host.run(*start)
        self.workstation.run("\n".join(check))
        self.assert_all_vote()
        for host in self.hosts:
            shell = f"aviary shell -q {APP} --server {host.name}"
            self.assertEqual(self.backed_up, self.workstation.run(f"{shell} export /vault"))
            self.workstation.run(f"{shell} get /app/config/db", code=1)
        self.assertEqual("[]\n", self.workstation.run(f"aviary shell -q {APP} ls /app/lock"))
        self.assert_as_installed()

    def shrink(self):
        ((apply, revoke),) = manual.blocks("security.md", "Replace or remove a server")
        self.workstation.run(apply)
        staying = self.follow(self.workstation.run(revoke))
        self.assertEqual(3, len(staying))
        for host in set(self.hosts) - set(staying):
            host.run("systemctl stop aviary")
        self.set_members(staying)

    def lose_a_majority(self, holder):
        survivor, *self.lost = self.hosts
        session = holder.client_id[0]
        # Writes that only the lost members have are lost, so the application waits for the survivor to have them all.
        self.writer.stop()
        self.connect(survivor).close_session()
        for host in self.lost:
            host.kill()
        wait(lambda: not self.mode(survivor), "the loss of quorum")
        self.set_members([survivor])
        (commands,) = manual.blocks("operate.md", "A majority is lost for good")
        printed = ""
        for command in commands:
            confirmation = re.search(r"--lost \S+", printed)
            printed = survivor.run(command.replace("--lost 2,3", confirmation[0]) if confirmation else command)
        self.wait_until_serving()

        # The survivor cannot know that it lacks nothing, so it ends all sessions, and frees the lock.
        wait(lambda: (holder.client_id or (session,))[0] != session, "that the lock's holder gets a new session")
        self.assertEqual([], holder.get_children("/app/lock"))
        acknowledged = self.writer.acknowledged
        self.start_writer()
        self.writer.acknowledged += acknowledged
        self.assert_nothing_lost()
        self.assert_all_vote()

    def grow_back_to_three(self):
        names = " ".join(host.name for host in self.lost)
        self.follow(self.workstation.run(f"aviary certificates revoke orders {names}"))
        servers = ",".join("=".join(NAMES[number]) for number in (7, 8))
        self.set_members(self.hosts + self.follow(self.workstation.run(f"aviary init orders --servers {servers}")))
        self.workstation.run(f"aviary doctor {ADMIN} --seconds 0 "
                             "--only unreachable,no-leader,no-redundancy,trees-differ,elections")

    def readmit_a_server(self):
        """A renewal lets a revoked server back in."""
        listed = self.orders / "clients/servers.txt"
        before = listed.read_text().strip()
        self.workstation.run(f"aviary certificates renew orders {self.lost[0].name}")
        self.assertEqual(f"{before},{self.lost[0].name}:{SECURE_PORT}\n", listed.read_text())


@timed
class EarlierRelease(LifecycleCase):
    def start_in_home(self, number):
        """That release keeps the data beside the zoo.cfg."""
        address = f"198.51.100.{10 + number}"
        host = self.add_machine(number, address, address)
        host.template = shlex.join(host.command("exec aviary server orders/zoo.cfg"))
        shutil.copytree(self.orders / address, host.path("orders"))
        host.run("systemctl start aviary")
        return host

    def test_commands_print_the_settings_that_an_older_directory_lacks(self):
        run = self.workstation.run
        shutil.copytree(recordings.unpacked("0.2.0") / "init/orders", self.orders)
        # Its certificates will expire one day.
        run("aviary certificates renew orders --all")
        for step in ("add", "reissue", "retire"):
            run(f"aviary certificates rotate-ca orders {step}")
        run("aviary init orders --clients jobs")
        shutil.copytree(self.orders / "clients", self.deployed)
        self.hosts = [self.start_in_home(number) for number in (1, 2, 3)]
        self.wait_until_serving()
        self.start_writer()
        revoked = run("aviary certificates revoke orders jobs")
        self.follow(revoked)
        joining = run("aviary init orders --servers 198.51.100.14")
        lines = re.findall(r"(?m)^  ([\w.]+=\S+)$", revoked + joining)
        self.assertEqual(["ssl.crlFile=clients-crl.pem", "reconfigEnabled=true", "standaloneEnabled=false"], lines)
        for host in self.hosts:
            with host.path("orders/zoo.cfg").open("a") as file:
                file.write("\n".join(lines) + "\n")
        self.restart_in_turn()
        self.hosts.append(self.start_in_home(4))
        run(re.search(r"(?m)^  (aviary ensemble add .*)$", joining)[1])
        self.assert_refused(self.deployed / "jobs/jobs.pem")
        self.assert_nothing_lost()
