"""The Debian package under systemd, with the commands that the manual gives."""

import re
import shutil
import subprocess
import time

import harness
from campaigns.host.case import SLOW_MEMBERS, Endpoint, GuestCase, note
from campaigns.host.guest import ADDRESS, OUTSIDE, wait
from harness import manual, rawclient

INSTALL = "install.md", "Debian and Ubuntu"
BACKUP = "backup.md", "With systemd"
APP = "aviary shell --quiet --client-dir orders/clients/app"


class PackageCase(GuestCase):
    needs_package = False

    def setUp(self):
        super().setUp()
        self.guest.run("dpkg --purge aviary", "rm -rf /etc/aviary /root/*", "journalctl --rotate --vacuum-size 1")
        self.guest.write("/etc/apt/apt.conf.d/yes", 'APT::Get::Assume-Yes "true";')
        self.guest.run("ln -s /share/dist /share/dist/aviary_NEW.deb .")

    def assert_active(self, *units):
        self.assertEqual(["active"] * len(units), self.guest.unit("ActiveState", " ".join(units)).split())

    def journal(self, priority):
        return self.guest.run(f"journalctl --sync; journalctl --unit aviary --priority {priority} --output cat")


class Life(PackageCase):
    def test_from_installation_to_purge(self):
        for step in (self.install, self.crash, self.mistype, self.secure, self.reload, self.back_up, self.reboot,
                     self.remove):
            note(step.__name__.replace("_", " "))
            step()

    def install(self):
        self.guest.run(*manual.blocks(*INSTALL)[0], "aviary shell --quiet create /kept value")
        self.assertEqual("aviary", self.guest.run("ps -o user= -C aviary"))
        self.assertFalse(rawclient.try_ask((ADDRESS, 2181), "ruok"))
        self.assertEqual("disabled", self.guest.unit("UnitFileState", "aviary-backup"))
        self.assertEqual("", self.journal("warning"))

    def crash(self):
        self.guest.run("systemctl kill --signal ABRT aviary")
        self.guest.wait_for("aviary shell --quiet get /kept | grep value")
        self.assertRegex(self.journal("crit"), "(?s)^aviary crashed: SIGABRT.*#0 .*docs/operate.md#crash-reports")

    def mistype(self):
        self.guest.run("echo tickTime=never >> /etc/aviary/zoo.cfg")
        self.assertFalse(self.guest.succeeds("systemctl restart aviary"))
        self.assertIn("status=2", self.journal("notice"))
        self.assertRegex(self.guest.run("journalctl --identifier aviary --priority err"), "zoo.cfg.*tickTime")
        self.guest.run("sed -i /tickTime/d /etc/aviary/zoo.cfg", manual.inline(*INSTALL, "sudo systemctl restart"))

    def secure(self):
        section = "ensemble.md", "An ensemble with TLS"
        init = re.sub(r"--servers \S+", f"--servers zk1.example={ADDRESS}", manual.blocks(*section)[0][0])
        printed = self.guest.run(f"echo {ADDRESS} zk1.example >> /etc/hosts", init)
        self.guest.run("systemctl stop aviary", manual.inline(*section, "aviary data set-aside"),
                       "cp -pr orders/zk1.example/. /etc/aviary",
                       re.search(r"Start each server\n((?:  .*\n)+)", printed)[1], f"{APP} create /app/first value")
        self.assertFalse(self.guest.succeeds(f"{APP} create /elsewhere"))

    def reload(self):
        backup = "aviary backup --client-dir orders/clients/backup copy"
        self.guest.run(manual.inline(*BACKUP, "aviary init"))
        self.assertFalse(self.guest.succeeds(backup))
        process = self.guest.unit("MainPID")
        self.guest.run(f"echo {manual.inline(*BACKUP, 'administrators=')} >> /etc/aviary/zoo.cfg",
                       "systemctl reload aviary")
        self.guest.wait_for(backup)
        self.assertEqual(process, self.guest.unit("MainPID"))

    def assert_backed_up(self, name):
        self.guest.wait_for("journalctl --boot --unit aviary-backup | grep following")
        self.guest.run(f"{APP} create /app/{name}")
        self.guest.wait_for(f"aviary log /var/lib/aviary-backup | grep /app/{name}")

    def back_up(self):
        self.guest.run(*manual.blocks(*BACKUP)[0])
        self.assert_backed_up("before")

    def reboot(self):
        self.guest.reboot()
        self.assert_backed_up("after")
        self.assertEqual("value", self.guest.run(f"{APP} get /app/first"))
        self.assert_active("aviary", "aviary-backup")
        self.guest.run("aviary data verify /var/lib/aviary-backup")

    def remove(self):
        self.guest.run(manual.inline(*INSTALL, "sudo apt remove"), "test -e /etc/aviary/zoo.cfg")
        self.assertFalse(self.guest.succeeds("pgrep --exact aviary"))
        self.guest.run(manual.inline(*INSTALL, "sudo apt purge"), "test ! -e /etc/aviary/zoo.cfg",
                       "ls /var/lib/aviary/version-2/* /srv/aviary-log/version-2/log.* /var/lib/aviary-backup/*")
        self.assertEqual("", self.guest.run("find /etc/systemd -name 'aviary*'"))


class Upgrade(PackageCase):
    def test_keeps_settings_data_and_sessions(self):
        if not self.options.earlier:
            self.skipTest("pass --earlier")
        shutil.copyfile(self.options.earlier, self.guest.share / "earlier.deb")
        server = Endpoint()
        self.guest.run("dpkg --install /share/earlier.deb")
        self.guest.write("/etc/aviary/zoo.cfg", "dataDir=/var/lib/aviary", harness.SUPER_DIGEST, *server.settings())
        self.guest.write("/etc/aviary/backup.env", f"AVIARY_AUTH=digest:{harness.SUPER_USER}")
        self.guest.run("systemctl restart aviary", "systemctl enable --now aviary-backup")
        self.guest.wait_for("journalctl --unit aviary-backup | grep following")
        client = server.connect()
        self.assertEqual(rawclient.OK, client.create("/held", b"value", rawclient.EPHEMERAL).error)
        self.guest.run(manual.inline(*INSTALL, "sudo apt install ./aviary_NEW"))
        self.assert_active("aviary", "aviary-backup")
        for unit in ("aviary", "aviary-backup"):
            self.guest.run(f"test /proc/{self.guest.unit('MainPID', unit)}/exe -ef /usr/bin/aviary")
        self.guest.run("test $(dpkg-query -Wf '${Version}' aviary) != $(dpkg-deb -f /share/earlier.deb Version)")
        client = server.client(session=client.session)
        self.assertEqual(b"value", client.call(rawclient.GET_DATA, rawclient.watch_record("/held")).body.buffer())
        client.create("/upgraded")
        self.guest.wait_for("aviary log /var/lib/aviary-backup | grep /upgraded")


class Migration(PackageCase):
    def test_from_debians_zookeeper_and_back(self):
        # The guest has the headless Java. An empty package stands for the desktop libraries that Debian also asks for.
        self.guest.write("jre/DEBIAN/control", "Package: default-jre", "Version: 1", "Architecture: all",
                         "Maintainer: none", "Description: empty")
        self.guest.run("dpkg-deb --build -Znone jre", "dpkg --install jre.deb /opt/zookeeper_*.deb",
                       "echo 1 > /etc/zookeeper/conf/myid",
                       # Debian 12 keeps the data in /tmp, which the manual treats as a special case.
                       "sed -i 's#^dataDir=.*#dataDir=/var/lib/zookeeper#' /etc/zookeeper/conf/zoo.cfg",
                       "dpkg --install /opt/zookeeperd_*.deb", manual.blocks(*INSTALL)[0][0])
        self.assertEqual("inactive", self.guest.unit("ActiveState"))
        self.guest.wait_for("aviary shell --quiet ls /")
        self.guest.run("aviary shell --quiet create /moved apache")
        section = "migrate.md", "2. Write the configuration, and swap the servers"
        migrate, *swap = manual.blocks(*section)[0]
        self.guest.run(*manual.blocks("migrate.md", "1. See what will change")[0],
                       f"{migrate} {manual.inline(*section, '--set admin.')}", *swap,
                       *manual.blocks("migrate.md", "3. Compare the two servers")[0])
        self.assert_active("aviary")
        self.assertFalse(self.guest.succeeds("pgrep java"))
        self.assertEqual("apache", self.guest.run("aviary shell --quiet get /moved"))
        self.guest.run("aviary shell --quiet set /moved changed",
                       *manual.blocks("migrate.md", "Move back to Apache ZooKeeper")[0])
        self.guest.wait_for("aviary shell --quiet get /moved | grep changed")
        self.assert_active("zookeeper")
        self.guest.run("dpkg --purge zookeeperd zookeeper")


class LateDisk(GuestCase):
    """The guest is one of three members. Its disk is plugged in after the boot."""

    DELAY_SECONDS = 60
    SECTION = "install.md", "A data disk"

    def setUp(self):
        super().setUp()
        members = (*SLOW_MEMBERS, f"server.1={ADDRESS}:2888:3888", f"server.2={OUTSIDE}:2888:3888",
                   f"server.3={OUTSIDE}:2889:3889")
        for identity in (2, 3):
            self.peer = harness.Server(members, f"{self.program} server {{cfg}}")
            self.addCleanup(self.peer.stop)
            (self.peer.data / "myid").write_text(str(identity))
            self.peer.spawn()
        self.disk, self.member = self.guest.folder / "late.img", Endpoint()
        subprocess.run(["/sbin/mke2fs", "-q", "-t", "ext4", "-L", "aviary", self.disk, "2G"], check=True,
                       stdout=subprocess.DEVNULL)
        self.guest.plug_in(self.disk)
        self.guest.write("/etc/aviary/zoo.cfg", "dataDir=/srv/aviary/data", *members, *self.member.settings())
        self.guest.run(f"echo {manual.inline(*self.SECTION, 'LABEL=')} >> /etc/fstab", "systemctl daemon-reload",
                       "systemctl start /srv/aviary", "install -d -o aviary -g aviary /srv/aviary/data",
                       "echo 1 > /srv/aviary/data/myid", "systemctl enable --no-reload aviary",
                       "systemctl start aviary")
        self.member.connect().close_session()

    def join_after(self, seconds, path):
        """Returns how often systemd restarted the service."""
        self.guest.reboot()
        time.sleep(seconds)
        self.assertEqual(rawclient.OK, self.peer.wait_until_up().client().create(path).error)
        self.assertIsNone(self.member.try_client())
        self.assertNotEqual("failed", self.guest.unit("ActiveState"))
        self.guest.plug_in(self.disk)
        wait(lambda: self.member.metric("server_state") == "follower", "the member joins")
        self.assertEqual(rawclient.OK, self.member.connect().call(rawclient.EXISTS, rawclient.watch_record(path)).error)
        return int(self.guest.unit("NRestarts"))

    def test_the_member_joins_by_itself(self):
        restarts = self.join_after(self.DELAY_SECONDS, "/retried")
        note(f"joined after {restarts} restarts")
        self.assertGreater(restarts, 0)
        self.guest.write("/etc/systemd/system/aviary.service.d/override.conf", "[Unit]",
                         manual.inline(*self.SECTION, "RequiresMountsFor="))
        self.assertEqual(0, self.join_after(self.DELAY_SECONDS / 10, "/waited"))
