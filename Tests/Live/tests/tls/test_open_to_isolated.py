"""The manual's checklist takes an open Apache ensemble to an isolated one, with three restarts of each member."""

import json
import os
import re
import secrets
import shlex
import shutil
import subprocess

import harness
from harness import manual, operations, rawclient, releases
from harness.curator_session import CuratorSession
from harness.deployment import DeploymentCase, wait
from harness.marks import needs_apache_39, needs_curator, not_in_ci, timed


@timed
@not_in_ci
@needs_apache_39
@needs_curator
class Checklist(DeploymentCase):
    def restart_each(self, lines, dropped="", curator=None):
        """Restarts each member as Aviary, the leader last, with these lines in place of those with the same keys."""
        keys = [line.partition("=")[0] for line in [*lines, dropped] if line]
        for host in reversed(self.serving_now()):
            host.terminate()
            kept = [line for line in host.configuration.read_text().splitlines() if line.partition("=")[0] not in keys]
            own = [line.replace("=/place/", f"={host.directory}/") for line in lines]
            host.configuration.write_text("\n".join([*kept, *own, ""]))
            host.template = " ".join([*host.enter_network, harness.DEFAULT])
            host.spawn()
            self.serving_now()
            if curator:
                curator.assert_is_kept()

    def serving_now(self):
        """The members, with the leader first. In the end only loopback has a plaintext port."""

        def mode(host):
            command = [*host.enter_network, harness.BIN / "aviary", "status", "127.0.0.1:2181"]
            status = subprocess.run(command, capture_output=True, text=True, check=False)
            return status.returncode == 0 and status.stdout

        modes = {host: wait(lambda host=host: mode(host), f"that member {host.number} serves") for host in self.hosts}
        return sorted(self.hosts, key=lambda host: "leader" not in modes[host])

    def test_the_applications_end_up_apart_and_keep_their_data(self):
        self.hide_client_ports()
        for host in self.hosts:
            host.run_apache()
        client = self.deploy()[0].client()
        for path in ("/app", "/app/old", "/jobs"):
            self.assertEqual(rawclient.OK, client.create(path, b"kept").error)
        client.close_session()

        existing, secret = self.folder / "existing", secrets.token_hex(32)
        self.aviary("init", existing, "--for", self.hosts[0].configuration, "--at", "/place", "--clients", "app,jobs")
        for host in self.hosts:
            shutil.copytree(existing / host.ip, host.directory, dirs_exist_ok=True)
            (host.directory / "session-secret").write_text(secret)
        steps = re.findall(r"(?s)```properties\n(.*?)```", (existing / "RESTARTS.md").read_text())
        first, second, third = (step.splitlines() for step in steps)

        protection = ["sessionSecret.file=session-secret", "sessionSecret.step=accept",
                      "4lw.commands.whitelist=srvr,mntr,conf"]
        self.restart_each([*first, *protection])
        curator = CuratorSession(self, ",".join(f"{host.ip}:2281" for host in self.hosts), existing / "clients/admin")
        self.restart_each([*second, "sessionSecret.step=issue"], curator=curator)
        self.restart_each([*third, "sessionSecret.step=require"], "portUnification", curator)

        app, jobs = (releases.tls_client(existing, name, timeout_milliseconds=40_000) for name in ("app", "jobs"))
        ((export, *commands, doctor),) = manual.blocks("tenants.md", "From an open site to an isolated one")
        environment = {**os.environ, **dict([export.removeprefix("export ").split("=")])}
        # Other checks would report this machine's disk, and the test's settings.
        checks = " --seconds 1 --json --only tenant-privacy,open-nodes,locked-out,session-secrets,acl-inheritance"
        for command in (*commands, "aviary tenant add jobs --close", doctor + checks):
            done = subprocess.run([harness.BIN / "aviary", *shlex.split(command)[1:]], env=environment, cwd=self.folder,
                                  capture_output=True, text=True, check=False)
            self.assertEqual(0, done.returncode, f"{command}: {done.stdout}{done.stderr}")
        # Only the test's own Curator has a node outside the applications' subtrees.
        (finding,) = map(json.loads, done.stdout.splitlines())
        self.assertIn("1 node, at or below /alive.", finding["problem"])

        self.assertEqual(b"kept", app.call(*operations.get("/app/old")).body.buffer())
        self.assertEqual(rawclient.OK, app.create("/app/new").error)
        for request in (operations.get("/app/old"), operations.get("/app/new"), operations.create("/top"),
                        operations.create("/zookeeper/quota/app")):
            self.assertEqual(rawclient.NO_AUTH, jobs.call(*request).error)
        self.assertRaises(ConnectionRefusedError, self.hosts[0].client)
        curator.assert_is_kept()
