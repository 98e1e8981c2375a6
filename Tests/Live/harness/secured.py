"""A deployment with the certificates and settings of `aviary init`, and what tests of lost data share."""

import contextlib
import http.client
import json
import os
import re
import shutil
import struct

import harness
from harness import rawclient
from harness.deployment import RECONFIG, DeploymentCase, wait

# The test's clients use the plaintext port, and the test chooses the members and how they found an ensemble. Members
# may be Apache's, so the keys that isolate applications are left out too.
OVERRIDDEN = re.compile(r"#|server\.|dataDir|tickTime|\w+Limit|clientPort|enforce|4lw\.|admin\.server|foundWithAll"
                        r"|initialTree\.|acl\.|sessionSecret\.")
# `initLimit`, and with it the default `foundingWait`, is 1.5 s.
SETTINGS = ("tickTime=500", "initLimit=3", "syncLimit=20", "skipACL=yes", "admin.enableServer=true",
            "admin.serverAddress=0.0.0.0")
# Longer than both, and an election.
WATCHED_SECONDS = 2.5
DEFAULT_TIMEOUTS = ("tickTime=2000", "initLimit=10", "syncLimit=5")
ADMIN_PORT = 8080


def reconfigure(host, joining=None, leaving=None, lines=None):
    fields = [struct.pack(">i", -1) if text is None else rawclient.text(text) for text in (joining, leaving, lines)]
    return host.client().call(RECONFIG, b"".join(fields) + struct.pack(">q", -1)).error


def members(host):
    reply = host.client().call(rawclient.GET_DATA, rawclient.watch_record("/zookeeper/config"))
    return re.findall(r"server\.(\d+)=", reply.body.text())


def reason(host):
    """Why `/readyz` fails; empty if it succeeds or does not answer yet."""
    with contextlib.closing(http.client.HTTPConnection(host.ip, ADMIN_PORT, timeout=20)) as connection:
        try:
            connection.request("GET", "/readyz")
            response = connection.getresponse()
        except OSError:
            return ""
        return json.load(response)["reason"] if response.status == http.HTTPStatus.SERVICE_UNAVAILABLE else ""


def stored(host):
    """The contents of a member's logs and snapshots, without the space reserved at the end of a log."""
    files = (*host.data.glob("version-2/*snapshot.*"), *host.logs.glob("version-2/*log.*"))
    return {file.name: file.read_bytes().rstrip(b"\0") for file in files}


def wipe(*hosts):
    for host in hosts:
        shutil.rmtree(host.data / "version-2")
        shutil.rmtree(host.logs)


def kill(*hosts):
    for host in hosts:
        host.process.kill()
    for host in hosts:
        host.process.wait()


class SecuredCase(DeploymentCase):
    """Members talk to each other with TLS, and may be reconfigured."""

    def setUp(self):
        super().setUp()
        self.aviary("init", self.folder / "orders", "--servers", ",".join(host.ip for host in self.hosts))
        self.generated = {}
        for host in self.hosts:
            folder = self.folder / "orders" / host.ip
            for file in folder.glob("*.pem"):
                shutil.copy(file, host.directory)
            lines = (folder / "zoo.cfg").read_text().splitlines()
            self.generated[host] = [line for line in lines if not OVERRIDDEN.match(line)]

    def configure(self, hosts, listed, *settings):
        for host in hosts:
            host.configure(listed, *self.generated[host], *SETTINGS, *settings)

    def found(self, *hosts):
        """Starts a new ensemble, and returns its members with the leader first."""
        hosts = hosts or self.hosts
        self.configure(hosts, hosts, "foundWithAllVoters=true")
        return self.start(*hosts)

    def spawn(self, *hosts):
        """Starts members with empty server logs, and waits until they answer."""
        for host in hosts:
            host.log.unlink(missing_ok=True)
            host.spawn()
        for host in hosts:
            wait(lambda host=host: reason(host) or host.mode(), f"that member {host.number} answers")

    def assert_none_serves(self, *hosts):
        with self.assertRaises(harness.TooLong, msg="a member serves"):
            harness.wait_until(lambda: any(host.mode() for host in hosts), WATCHED_SECONDS)

    def assert_explain(self, hosts, *phrases):
        """Each member has these phrases in `/readyz` and in its log."""
        for host in hosts:
            wait(lambda host=host: all(phrase in reason(host) for phrase in phrases),
                 f"{phrases} in /readyz of member {host.number}")
            for phrase in phrases:
                host.wait_for_log(phrase)

    def assert_all_have(self, written, *hosts):
        for host in self.serving(*hosts):
            self.assertEqual(written, host.nodes(), f"member {host.number}")

    @contextlib.contextmanager
    def stopped_before_the_epoch(self, *hosts):
        """Starts members that can accept an epoch and store a leader's data, but not enter the epoch, and kills
        them at the end. A pipe takes the place of the file that they would have to write."""
        pipes = [host.data / "version-2/currentEpoch.new" for host in hosts]
        with self.dropping([(host, other) for host in hosts for other in self.hosts if other is not host]):
            self.spawn(*hosts)
            for pipe in pipes:
                os.mkfifo(pipe)
        yield
        kill(*hosts)
        for pipe in pipes:
            pipe.unlink()
            self.assertEqual("0", pipe.with_suffix("").read_text())
