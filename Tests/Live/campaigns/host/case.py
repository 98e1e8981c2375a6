"""What the cases share: the guest, and servers in it that clients reach over TLS."""

import contextlib
import functools
import shutil
import subprocess
import unittest

from campaigns.host.guest import ADDRESS, PATIENCE_SECONDS, wait
from harness import options, rawclient

SESSION_MILLISECONDS = PATIENCE_SECONDS * 1000
# Raised for emulation, under which a member can pause for seconds.
SLOW_MEMBERS = ("initLimit=60", "syncLimit=30", "leaderTimeout=30000")
RESET = """[ ! -e /usr/bin/aviary ] || systemctl stop aviary aviary-backup
rm -rf /etc/systemd/system/*.wants/aviary* /etc/systemd/system/aviary.service.d /run/systemd/system.control
rm -rf /var/lib/aviary* /srv/aviary-log
sed -i /LABEL=/d /etc/fstab"""


def note(text):
    print(f"    {text}", flush=True)


@functools.cache
def tls_context():
    context = options.tls_context()
    # The fixture's certificate is for loopback.
    context.check_hostname = False
    return context


class Endpoint:
    """The ports of a server in the guest."""

    def __init__(self, identity=1):
        self.identity, self.port, self.tls_port = identity, 2180 + identity, 2280 + identity

    def settings(self):
        return (f"clientPort={self.port}", f"secureClientPort={self.tls_port}", options.loops_setting(),
                "ssl.keyStore.location=/share/server.pem", "ssl.trustStore.location=/share/ca.pem",
                f"admin.serverPort={8079 + self.identity}", "4lw.commands.whitelist=*", "maxClientCnxns=0",
                f"maxSessionTimeout={SESSION_MILLISECONDS}")

    def client(self, session=None):
        return rawclient.RawClient((ADDRESS, self.tls_port), SESSION_MILLISECONDS, session, limit=PATIENCE_SECONDS,
                                   tls=tls_context())

    def try_client(self):
        with contextlib.suppress(OSError):
            return self.client()
        return None

    def connect(self):
        return wait(self.try_client, f"server {self.identity} opens a session")

    def metric(self, name):
        """None while the server does not serve."""
        lines = (rawclient.try_ask((ADDRESS, self.port), "mntr", PATIENCE_SECONDS) or "").splitlines()
        return dict(line.split("\t") for line in lines if "\t" in line).get(f"zk_{name}")


def fill_share(guest, package):
    (guest.share / "dist").mkdir(exist_ok=True)
    shutil.copyfile(package, guest.share / "dist/aviary_NEW.deb")
    subprocess.run(["dpkg-deb", "--extract", package, guest.share / "package"], check=True)
    for name in ("server.pem", "ca.pem"):
        shutil.copyfile(options.KEYS / name, guest.share / name)


class GuestCase(unittest.TestCase):
    """Cases share the guest, because an emulated boot is slow. After a failure, the next case gets a fresh one."""

    # The command sets both.
    options = guest = None
    needs_package = True

    @classmethod
    def download(cls):
        """Runs before this process enters the private network."""

    def setUp(self):
        self.program = self.guest.share / "package/usr/bin/aviary"
        self.guest.ensure_running()
        if self.needs_package:
            self.guest.run("[ -e /usr/bin/aviary ] || dpkg --install /share/dist/aviary_NEW.deb")
        self.guest.run(RESET)

    def evidence(self):
        """What the report of a failure shows."""
        return self.guest.attempt("journalctl --lines 60 --no-hostname | cut -c -300")[1]
