"""Curator replaces its connect string with the client addresses in the member lines. TLS must work at those."""

import re
import shutil
import ssl
import subprocess

import harness
from harness import applications, rawclient, releases
from harness.curator_session import CuratorSession
from harness.deployment import DeploymentCase, wait
from harness.isolated import IsolatedCase
from harness.marks import needs_curator, not_in_ci, timed
from harness.secured import DEFAULT_TIMEOUTS, SecuredCase, reconfigure


@needs_curator
class FromInit(IsolatedCase):
    def test_curator_keeps_its_session_through_two_rolling_restarts(self):
        self.start()
        curator = applications.Curator(self, "app", self.members)
        session = curator.state().session_id
        for member in self.members * 2:
            member.terminate()
            releases.start(member)
            self.assertEqual(session, curator.state().session_id)


@timed
@not_in_ci
@needs_curator
class WithoutTLS(DeploymentCase):
    def test_curator_follows_a_change_of_members(self):
        old, new = self.hosts[:2], self.hosts[2]
        settings = ("reconfigEnabled=true", "standaloneEnabled=false", "skipACL=yes")
        for host in old:
            host.configure(old, *settings)
        self.start(*old)
        curator = CuratorSession(self, old[0].hosts)

        new.configure(self.hosts, *settings)
        self.start(new)
        self.assertEqual(rawclient.OK, reconfigure(old[0], joining=new.line))
        curator.assert_is_kept()
        for host in old:
            self.aviary("ensemble", "transfer", str(new.number), "--server", new.hosts)
            self.assertEqual(rawclient.OK, reconfigure(new, leaving=str(host.number)))
            host.terminate()
            curator.assert_is_kept()


@timed
class SecurePortOnOneAddress(SecuredCase):
    def has_tls_on_the_plain_port(self, *settings):
        host, own = self.hosts[0], self.folder / "orders/clients/admin"
        context = ssl.create_default_context(cafile=own / "ca.pem")
        context.load_cert_chain(own / "admin.pem")
        self.configure([host], [host], *DEFAULT_TIMEOUTS, *settings)
        self.start(host)
        try:
            rawclient.RawClient(host.address, tls=context).close_session()
        except OSError:
            return False
        finally:
            host.terminate()
        return True

    def test_by_default_certificates_count_only_where_the_secure_port_listens(self):
        private = "secureClientPortAddress=127.0.0.1"
        self.assertFalse(self.has_tls_on_the_plain_port(private))
        self.assertTrue(self.has_tls_on_the_plain_port(private, "client.portUnification=true"))
        self.assertTrue(self.has_tls_on_the_plain_port(f"secureClientPortAddress={self.hosts[0].ip}"))
        self.assertTrue(self.has_tls_on_the_plain_port())


@timed
@not_in_ci
@needs_curator
class MoveToTLS(DeploymentCase):
    """Follows the steps of `init --for` on members whose lines have client ports."""

    def follow(self, step, curator=None):
        """Does what the step says, in the order of its text."""
        orders = r"```properties\n(.*?)```|-v VERSION -members '?([^'\s]+)|Delete the line `(.*?)`|Restart the servers"
        for block, members, deleted in re.findall(orders, step, re.DOTALL):
            if block or deleted:
                self.edit(block, deleted)
            elif members:
                shell = ("shell", "--server", self.hosts[0].hosts)
                version = re.search(r"version=(\w+)", self.aviary(*shell, "config").stdout.decode())[1]
                self.aviary(*shell, "reconfig", "-v", version, "-members", members)
            else:
                self.restart_each(curator)

    def edit(self, block, deleted):
        for host in self.hosts:
            settings = host.configuration.read_text().replace(deleted, "")
            if block.startswith("server."):
                settings = re.sub(r"(?m)^server\..*\n", "", settings)
            host.configuration.write_text(settings + block.replace("=/place/", f"={host.directory}/"))

    def restart_each(self, curator=None):
        for host in self.hosts:
            host.terminate()
            host.spawn()
            self.wait_until_all_serve()
            if curator:
                curator.assert_is_kept()

    def wait_until_all_serve(self):
        for host in self.hosts:
            command = [*host.enter_network, harness.BIN / "aviary", "status", "127.0.0.1:2181"]
            wait(lambda command=command: subprocess.run(command, capture_output=True).returncode == 0,
                 f"that member {host.number} serves")

    def move(self, *settings):
        self.deploy(*settings)
        orders = self.folder / "orders"
        self.aviary("init", orders, "--for", self.hosts[0].configuration, "--at", "/place")
        for host in self.hosts:
            shutil.copytree(orders / host.ip, host.directory, dirs_exist_ok=True)
        first, *others = (orders / "RESTARTS.md").read_text().split("## Step")[1:]

        self.follow(first)

        curator = CuratorSession(self, ",".join(f"{host.ip}:2281" for host in self.hosts), orders / "clients/admin")
        for step in others:
            self.follow(step, curator)
        self.assertRaises(ConnectionRefusedError, self.hosts[0].client)

    def test_static_members_start_after_each_step_and_curator_keeps_its_session(self):
        self.move()

    def test_reconfigurable_members_start_after_each_step_and_curator_keeps_its_session(self):
        self.move("reconfigEnabled=true", "skipACL=yes")
