"""What must not get out: secrets, paths that ACLs hide, files, and others' control sequences."""

import base64
import contextlib
import hashlib
import json
import os
import pty
import re
import socket
import subprocess
import unittest

import harness
from harness import admin, certificates, contracts, rawclient
from harness.certificates import aviary

MARKER = "PloverMarker"
SUPERUSER = {"Authorization": f"digest {harness.SUPER_USER}"}
CREATOR = [(31, "auth", "")]
WORDS = ("conf", "cons", "dirs", "dump", "envi", "mntr", "srvr", "stat", "wchc", "wchp")
CONSOLE_ROUTES = (
    "/api/state", "/api/sessions", "/api/watches", "/api/storage", "/api/findings", "/api/settings", "/api/login",
    "/api/children", "/api/children?path=/app", "/api/node?path=/app", "/api/node?path=/missing",
    "/api/below?path=/app", "/api/compare",
)


def pages(http, headers=None):
    commands = re.findall(r'href="([^"]+)"', http.ask("/commands")[2])
    # A reset would take the names out of the metrics.
    paths = [path for path in (*contracts.GET_ROUTES, *CONSOLE_ROUTES, *commands) if "reset" not in path]
    return {path: http.ask(path, headers=headers)[2] for path in paths}


def single_member(*settings, client=""):
    line = f"server.1=127.0.0.1:{harness.free_port()}:{harness.free_port()}{client}"
    return ("initLimit=10", "syncLimit=5", "standaloneEnabled=false", line, *settings)


class Secrets(certificates.CertificateCase):
    def test_a_secret_is_never_shown_regardless_of_its_source(self):
        folder = self.folder
        folder.openssl(f"pkcs12 -export -in server.pem -passout pass:{MARKER} -out server.p12")
        (folder / "users").write_text(f"bob:{MARKER}\n")
        module = "org.apache.zookeeper.server.auth.DigestLoginModule"
        (folder / "jaas").write_text(f'Server {{ {module} required user_eve="{MARKER}"; }};\n')
        (folder / "password").write_text(MARKER)
        stores = [f"ssl.{side}{kind}Store.password" for side in ("", "quorum.") for kind in ("key", "trust")]
        stores += [f"ssl.{side}{store}.password" for side in ("", "quorum.")
                   for store in ("client.keyStore", "server.trustStore")]
        # Members have no TLS here, so a typo in one of their keys is only a warning.
        keys = [*stores, "SASLAuthenticationProvider.superPassword", "DigestAuthenticationProvider.superDigest",
                "ssl.quorum.keystore.password"]
        flags = " ".join(f"-Dzookeeper.{key}={MARKER}" for key in keys)
        forms = ("{}={}\n", "{}={}\r\n", "{}: {}\n", "  {} {}\n", "{}=\\\n  {}\n", "#{0}={1}\n{0}=x{1}\n{0}={1}\n")
        ways = [("".join(form.format(key, MARKER) for key in keys), {}) for form in forms]
        ways += [(f"ssl.keyStore.password={MARKER}\nssl.quorum.keystore.pasword={MARKER}\n", {})]
        ways += [("", {name: flags}) for name in ("JVMFLAGS", "SERVER_JVMFLAGS", "KAFKA_OPTS")]
        ways += [("".join(f"{key}Path={folder.path}/password\n" for key in stores), {})]
        for text, environment in ways:
            with self.subTest(text=text[:50], environment=list(environment)):
                shown = self.everything_shown(text, environment)
                self.assertEqual([], [place for place, output in shown.items() if MARKER in output])

    def test_the_refusal_of_a_misspelled_key_does_not_show_its_value(self):
        key = "ssl.keystore.password"
        for lines, flags in (([f"{key}={MARKER}"], ""), ([], f"-Dzookeeper.{key}={MARKER}")):
            server = self.secure_server(*self.folder.stores(), *lines)
            done = aviary("config", "check", server.configuration, env=os.environ | {"JVMFLAGS": flags})
            self.assertEqual((2, True, False), (done.returncode, key in done.stdout, MARKER in done.stdout))

    def everything_shown(self, text, environment):
        http = admin.Admin(harness.free_port())
        server = self.secure_server(
            *self.folder.stores("server.p12"), *admin.ADMIN_SETTINGS, f"admin.serverPort={http.port}",
            f"sasl.usersFile={self.folder.path}/users", f"java.security.auth.login.config={self.folder.path}/jaas",
            "audit.enable=true", "superUser=bob", text, template=harness.DEFAULT + " --log-level trace")
        server.environment = environment
        client = server.start().client()
        client.authenticate("digest", f"carol:{MARKER}")
        client.create("/app", acl=CREATOR)
        for header in (f"digest super:{MARKER}", MARKER):
            http.ask("/commands/snapshot", headers={"Authorization": header})
        shown = pages(http, http.send("login", {"user": "bob", "password": MARKER})[2])
        shown |= {word: server.words(word) for word in WORDS}
        for command in ("config check", "config check --json", "certificates check"):
            shown[command] = aviary(*command.split(), server.configuration, env=os.environ | environment).stdout
        server.terminate()
        return shown | {"log": server.log_text()}


class Exposure(unittest.TestCase):
    def server(self, *settings):
        server, self.http = admin.standalone(*settings)
        self.addCleanup(server.stop)
        (server.data / "myid").write_text("1")
        return server

    def test_http_shows_no_path_or_user_that_the_client_port_hides(self):
        enforced = ("enforce.auth.enabled=true", "enforce.auth.schemes=digest")
        for settings, path in {(): f"/app/{MARKER}", enforced: f"/{MARKER}"}.items():
            client = self.server(harness.SUPER_DIGEST, *settings).start().client(timeout_milliseconds=40_000)
            client.authenticate("digest", f"{MARKER}:password")
            client.create("/app", b"12345", acl=CREATOR)
            client.create(path, flags=rawclient.EPHEMERAL)
            client.call(rawclient.GET_DATA, rawclient.watch_record(path, True))
            self.assertEqual([], [page for page, text in pages(self.http).items() if MARKER in text])
            self.assertNotIn('"bytes" : 5', self.http.ask("/api/children")[2])
            for page in ("/api/sessions", "/api/watches", "/commands/dump", "/commands/wchc", "/commands/wchp"):
                self.assertIn(path, self.http.ask(page, headers=SUPERUSER)[2])

    def test_an_operator_may_expose_paths_to_monitoring(self):
        server = self.server("admin.exposePaths=true", "enforce.auth.enabled=true", "enforce.auth.schemes=digest")
        client = server.start().client()
        client.authenticate("digest", "bob:password")
        client.create(f"/{MARKER}")
        self.assertIn(MARKER, self.http.ask("/metrics")[2])

    def test_only_administrators_see_changes_below_a_closed_node(self):
        client = self.server(harness.SUPER_DIGEST).start().client()
        client.authenticate("digest", "bob:password")
        client.create("/app", acl=CREATOR)
        streams = []
        for headers in ({}, SUPERUSER):
            connection = harness.wait_until(self.http.connect)
            connection.request("GET", "/api/events", headers=headers)
            streams.append(connection.getresponse())
            streams[-1].readline()
        client.create("/app/hidden")
        client.create("/last")
        for stream, hears in zip(streams, (False, True), strict=True):
            heard = b""
            while b"/last" not in heard:
                heard += stream.readline()
            self.assertEqual(hears, b"hidden" in heard)

    def test_a_rewritten_configuration_keeps_its_mode_and_link(self):
        server = self.server(*single_member("reconfigEnabled=true"))
        real = server.configuration.rename(server.directory / "real.cfg")
        real.write_bytes(real.read_bytes().replace(b"\n", b"\r\n"))
        real.chmod(0o640)
        server.configuration.symlink_to(real)
        server.start()
        harness.wait_until(lambda: "dynamicConfigFile" in real.read_text())
        self.assertNotIn("server.1", real.read_text())
        self.assertTrue(server.configuration.is_symlink())
        for path in (real, f"{server.configuration}.bak"):
            self.assertEqual(0o640, os.stat(path).st_mode & 0o777)

    def test_new_data_directories_are_closed_to_other_users_and_a_backup_is_private(self):
        self.addCleanup(os.umask, os.umask(0o002))
        server = self.server()
        backup, logs, restored, site = (server.directory / name for name in ("backup", "logs", "restored", "site"))
        server.write_configuration([f"dataLogDir={logs}"])
        server.start().client().create("/app")
        for words in (("backup", server.configuration, backup), ("restore", backup, restored), ("init", site)):
            self.assertEqual(0, aviary(*words).returncode)
        self.assertEqual({0o751}, {path.stat().st_mode & 0o777 for path in (logs, restored, site / "localhost/data")})
        for path in (server.data, logs, restored):
            self.assertEqual(0o750, (path / "version-2").stat().st_mode & 0o777)
        self.assertEqual({0o700, 0o600}, {path.stat().st_mode & 0o777 for path in (backup, *backup.rglob("*"))})

    def test_an_existing_data_directory_keeps_its_mode(self):
        server = self.server()
        files = server.data / "version-2"
        files.mkdir()
        for path in (server.data, files):
            path.chmod(0o755)
        server.start().client().create("/app")
        self.assertEqual({0o755}, {path.stat().st_mode & 0o777 for path in (server.data, files)})

    def test_the_narrower_client_address_wins(self):
        port = harness.free_port()
        server = harness.Server(single_member("clientPortAddress=", client=f";127.0.0.1:{port}"), port=port)
        self.addCleanup(server.stop)
        (server.data / "myid").write_text("1")
        server.start()
        with self.assertRaises(ConnectionRefusedError):
            socket.create_connection(("127.0.0.2", port))

    def test_keys_without_an_effect_are_reported(self):
        lines = ("ssl.quorum.allowReverseDnsLookup=true", "ssl.quorum.protocol=TLSv1.1", "admin.forceHTTPS=true",
                 "metricsProvider.ssl.keyStore.location=x", "ssl.quorum.clientHostnameVerification=false")
        log = self.server(*lines).start().log_text()
        for line in lines:
            self.assertIn(line.partition("=")[0] + " has no effect", log)

    def test_the_superuser_logs_in_with_a_sha3_digest(self):
        for bits in (256, 384, 512):
            digest = base64.b64encode(hashlib.new(f"sha3_{bits}", harness.SUPER_USER.encode()).digest()).decode()
            self.server(f"DigestAuthenticationProvider.digestAlg=SHA3-{bits}",
                        f"DigestAuthenticationProvider.superDigest=super:{digest}").start()
            self.assertTrue(json.loads(self.http.ask("/api/login", headers=SUPERUSER)[2])["superuser"])

    def test_control_sequences_are_escaped_on_a_terminal_but_not_in_a_pipe(self):
        server = self.server().start()
        text = "\x1b]0;title\x07\x9b2J\x1b[31mred"
        server.client().create("/app", text.encode(), acl=[*rawclient.ANYONE, (31, "digest", f"{text}:x")])
        for command in ("get", "getAcl"):
            arguments = ("shell", "-server", server.hosts, command, "/app")
            self.assertIn(text, aviary(*arguments).stdout)
            screen, terminal = pty.openpty()
            subprocess.run([harness.BIN / "aviary", *arguments], stdin=subprocess.DEVNULL, stdout=terminal, check=True)
            os.close(terminal)
            shown = b""
            with contextlib.suppress(OSError):
                while more := os.read(screen, 4096):
                    shown += more
            os.close(screen)
            self.assertIn(rb"\u{1b}]0;title\u{7}\u{9b}2J\u{1b}[31mred", shown)
