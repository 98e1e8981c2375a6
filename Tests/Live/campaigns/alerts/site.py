"""Three hosts with the files of `aviary init`, each with two small disks. It needs a mount namespace of its own."""

import contextlib
import json
import os
import shlex
import shutil
import socket
import ssl
import subprocess

import harness
from harness import bulk, operations, process_faults, rawclient
from harness.background_writer import BackgroundWriter
from harness.deployment import DeploymentCase, wait
from harness.tools import UNPRIVILEGED

ADMIN = ("--client-dir", "orders/clients/admin")
EARLIER_READS = 100_000


class Repeater(BackgroundWriter):
    retries_on = (OSError,)

    def __init__(self, action, seconds):
        super().__init__()
        self.write, self.interval_seconds = action, seconds


class Site(DeploymentCase):
    def build(self, settings):
        os.chdir(self.folder)
        self.tool("init", "orders", "--servers", ",".join(host.ip for host in self.hosts), "--clients", "app",
                  "--metrics-port", "7000")
        for host in self.hosts:
            for disk in (host.data, host.logs):
                self.mount(disk, 400)
            (host.directory / "audit").mkdir()
            shutil.copytree(f"orders/{host.ip}", host.directory, dirs_exist_ok=True)
            host.configuration = host.directory / "zoo.cfg"
            host.template = f"{shlex.join([*host.enter_network, *UNPRIVILEGED])} {harness.DEFAULT}"
            with host.configuration.open("a") as file:
                file.write("\n".join([f"dataLogDir={host.logs}", harness.options.loops_setting(), *settings, ""]))
            host.words = lambda word, host=host: self.word(host, word)
        self.start(*self.hosts)
        for host in self.hosts:
            client = self.client(host)
            burst = client.encode(*operations.exists("/missing")) * 1000
            with client.socket.makefile("rb") as replies:
                for _ in range(EARLIER_READS // 1000):
                    client.socket.sendall(burst)
                    replies.read(20 * 1000)
            bulk.complete(client, [operations.set_data("/", b"")] * 1000, window=1)
            client.close_session()

    def mount(self, path, mebibytes):
        path.mkdir(exist_ok=True)
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={mebibytes}m", "disk", path], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", path], check=True)

    def tool(self, *words):
        try:
            return self.aviary(*map(str, words)).stdout.decode()
        except subprocess.CalledProcessError as error:
            raise AssertionError(f"{words}: {error.stdout} {error.stderr}") from None

    @property
    def leader(self):
        return self.new_leader(*self.hosts)

    @property
    def follower(self):
        return self.serving()[-1]

    def context(self, name="admin"):
        context = ssl.create_default_context(cafile=f"orders/clients/{name}/ca.pem")
        context.load_cert_chain(f"orders/clients/{name}/{name}.pem")
        return context

    def word(self, host, word):
        with (socket.create_connection((host.ip, 2281), 2) as plain,
              self.context().wrap_socket(plain, server_hostname=host.ip) as connection):
            connection.sendall(word.encode())
            return connection.makefile().read()

    def client(self, host=None, name="admin"):
        return rawclient.RawClient(((host or self.leader).ip, 2281), 40_000, limit=30, tls=self.context(name))

    def write(self, *requests):
        client = self.client()
        bulk.complete(client, requests)
        client.close_session()

    @contextlib.contextmanager
    def repeating(self, action, seconds):
        repeater = Repeater(action, seconds)
        repeater.start()
        yield
        repeater.stop()
        self.assertIsNone(repeater.fault)

    @contextlib.contextmanager
    def keeping(self, *clients):
        with self.repeating(lambda: [client.call(*operations.exists("/")) for client in clients], 5):
            yield
        for client in clients:
            client.close_session()

    def writing(self, in_flight=1, pause=0.2):
        client = self.client()
        requests = [operations.set_data("/", b"x")] * in_flight
        return self.repeating(lambda: bulk.complete(client, requests, in_flight), pause)

    def restart(self, *hosts):
        for host in hosts:
            self.assertEqual(0, host.terminate())
            host.spawn()
            self.serving()

    def reset_statistics(self):
        password = (self.folder / "orders/clients/admin/password.txt").read_text().strip().rpartition(":")[2]
        for host in self.hosts:
            subprocess.run([*host.enter_network, "curl", "--fail", "--noproxy", "*", "--header",
                            f"Authorization: digest super:{password}", "http://127.0.0.1:8080/commands/stat_reset"],
                           check=True, capture_output=True)

    def shorten_certificate(self, path, issuer, seconds, lifetime_days=100):
        """Signs it again, to expire after this time."""
        clock = process_faults.Conditions(self.folder / "clock", self.library)
        clock.become(clock_seconds=seconds - lifetime_days * 86400)
        authority = f"orders/authority/{issuer}-ca"
        request = subprocess.check_output(
            ["openssl", "x509", "-x509toreq", "-in", path, "-key", path, "-copy_extensions", "copy"])
        certificate = subprocess.check_output(
            ["openssl", "x509", "-req", "-CA", f"{authority}.pem", "-CAkey", f"{authority}-key.pem", "-copy_extensions",
             "copy", "-days", str(lifetime_days)], input=request, env=os.environ | clock.environment)
        path.write_bytes(certificate + subprocess.check_output(["openssl", "pkey", "-in", path]))

    def renew(self):
        self.tool("certificates", "renew", "orders", "--all", "--offline")
        for host in self.hosts:
            for file in (self.folder / "orders" / host.ip).glob("*.pem"):
                shutil.copy(file, host.directory)

    def start_backup(self, *options):
        log = self.folder / "backup.log"
        with log.open("wb") as output:
            self.backup = subprocess.Popen([harness.BIN / "aviary", "backup", "--follow", "backup", *ADMIN, *options],
                                           stdout=output, stderr=output)
        self.addCleanup(self.backup.kill)
        wait(lambda: "holds everything" in log.read_text(), "the backup")

    def stop_backup(self):
        self.backup.terminate()
        self.backup.wait()

    def logs(self):
        return "".join([*(host.log_text() for host in self.hosts),
                        *(file.read_text() for file in self.folder.glob("backup.log"))])

    def doctor(self):
        """Its exit status, and its problems as lines of `check: problem`."""
        run = subprocess.run([harness.BIN / "aviary", "doctor", *ADMIN, "--json"], capture_output=True, text=True,
                             check=False)
        found = [each for each in map(json.loads, run.stdout.splitlines()) if each["severity"] != "info"]
        return run.returncode, "\n".join(
            f"{'unknown' if each['severity'] == 'unknown' else each['check']}: {each['problem']}" for each in found
        ) + run.stderr
