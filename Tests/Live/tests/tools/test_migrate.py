"""Apache servers move by docs/migrate.md, and every command logs in to them with a password."""

import json
import os
import shlex
import shutil
import subprocess
import unittest.mock

import harness
from harness import operations, separate_stores
from harness.background_writer import BackgroundWriter
from harness.deployment import DeploymentCase, children
from harness.marks import JARS_OF_310, needs_apache, needs_apache_39, needs_apache_310, needs_kazoo, not_in_ci, timed
from harness.private_network import ADDRESS
from harness.secured import DEFAULT_TIMEOUTS, SecuredCase
from harness.tools import ToolCase

kazoo = harness.optional("kazoo.client")
TIME_LIMIT_SECONDS = 600
SASL_REQUIRED = -124
MAIN = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
MODULE = "org.apache.zookeeper.server.auth.DigestLoginModule required"
JAAS = f"""Server {{ {MODULE} user_app="${{password}}"; }};
Client {{ {MODULE} username="app" password="apples"; }};
"""
PROVIDER = "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider"
SECURE = "-Djava.security.auth.login.config=jaas -Dpassword=apples -Dzookeeper.sessionRequireClientSASLAuth=true"
SHELL_FORMS = (
    f': "${{SERVER_JVMFLAGS:={SECURE}}}"',
    'for part in "$ZOOCFGDIR"/*.sh; do . "$part"; done',
    '[ -r "$ZOOBINDIR/sasl.sh" ] && . "$ZOOBINDIR/sasl.sh"',
    'export "$(cat $ZOOCFGDIR/flags)"',
)


@needs_apache
class OneServer(ToolCase):
    def apache(self, script, *settings):
        """Starts Apache through a shell that sources java.env."""
        start = f"ZOOCFGDIR=$PWD ZOOBINDIR=$PWD; . ./java.env; exec {harness.JAVA} $SERVER_JVMFLAGS {MAIN} {{cfg}}"
        server = harness.Server((PROVIDER, *settings), shlex.join(["bash", "-c", start]))
        self.addCleanup(server.stop)
        files = {"java.env": script, "jaas": JAAS, "sasl.sh": f'SERVER_JVMFLAGS="{SECURE}"',
                 "flags": f"SERVER_JVMFLAGS={SECURE}"}
        for name, text in files.items():
            (server.directory / name).write_text(text)
        return server.start()

    def swap(self, server, directory):
        server.kill()
        server.template, server.configuration = harness.DEFAULT, self.folder / directory / "zoo.cfg"
        server.start()

    def test_flags_that_only_a_shell_finds_stop_a_start_in_place_and_are_migrated(self):
        for number, script in enumerate(SHELL_FORMS):
            server = self.apache(script, "skipACL=YES", "zookeeper.allowSaslFailedClients=true")
            original, out = server.configuration, f"out{number}"
            report = self.ends(0, "migrate", out, "--pid", server.process.pid)
            self.assertNotIn("apples", report)
            self.assertEqual({0o600}, {file.stat().st_mode & 0o777 for file in (self.folder / out).iterdir()})
            self.assertNotRegex((self.folder / out / "zoo.cfg").read_text(), "skipACL|allowSasl")
            self.assertIn("still running", self.run_tool("migrate", "check", out).stderr)
            refusal = self.run_tool("config", "check", original)
            self.assertEqual((2, True), (refusal.returncode, "aviary migrate" in refusal.stderr), script)
            (server.directory / "jaas").unlink()
            self.swap(server, out)
            self.assertEqual(SASL_REQUIRED, server.client().create("/anonymous").error)
            checks = {each["name"]: each["aviary"] for each in self.value("migrate", "check", out)["checks"]}
            self.assertEqual(["refused", "refused", "admitted, subject to ACLs"],
                             [checks[f"login.{name}"] for name in ("anonymous", "wrong-password", "sasl.app")])
            self.assertIn("SECURITY SETTINGS MAY BE MISSING", self.ends(0, "config", "check", original))

    def test_a_saved_command_line_must_explain_why_apache_refuses_clients(self):
        server = self.apache(f'export JAVA_TOOL_OPTIONS="{SECURE}"')
        report = self.value("migrate", "--command-line", f"/proc/{server.process.pid}/cmdline", code=1)
        self.assertEqual(["anonymous clients"], [each["subject"] for each in report["errors"]])
        self.assertIn("sessionRequireClientSASLAuth=true", self.ends(0, "migrate", "--pid", server.process.pid))

    def test_the_check_finds_a_server_that_admits_more(self):
        server = self.apache(SHELL_FORMS[0], "4lw.commands.whitelist=mntr")
        changes = ("sessionRequireClientSASLAuth=", "skipACL=yes", "4lw.commands.whitelist=mntr,envi")
        self.ends(0, "migrate", "out", "--pid", server.process.pid, *(f"--set={each}" for each in changes))
        self.swap(server, "out")
        checks = self.value("migrate", "check", "out", code=1)["checks"]
        self.assertEqual({"login.anonymous", "login.sasl.app", "word.envi"},
                         {each["name"] for each in checks if not each["same"]})

    def failed_checks(self):
        return {each["name"] for each in self.value("migrate", "check", "out", code=1)["checks"] if not each["same"]}

    def test_the_check_finds_missing_data_and_a_wider_socket(self):
        server = self.apache("SERVER_JVMFLAGS=-Djava.net.preferIPv4Stack=true")
        server.client().create("/kept")
        self.ends(0, "migrate", "out", "--pid", server.process.pid, "--config", server.configuration)
        self.swap(server, "out")
        self.ends(0, "migrate", "check", "out")
        server.kill()
        shutil.rmtree(server.data / "version-2")
        (server.data / "version-2").mkdir()
        self.ends(1, "server", "out/zoo.cfg")
        with server.configuration.open("a") as file:
            file.write("requireData=false\nclientPortAddress=0.0.0.0\n")
        server.start()
        self.assertEqual({"server.zxid", "server.root-pzxid", "server.sockets"}, self.failed_checks())
        self.assertIn(f" 0.0.0.0:{server.port}", self.ends(1, "migrate", "check", "out"))

    def test_an_edit_since_the_start_of_apache_stops_the_move_until_it_is_chosen(self):
        server = self.apache('SERVER_JVMFLAGS="-Djava.security.auth.login.config=jaas -Dpassword=apples"')
        original, command = server.configuration.read_text(), ("migrate", "--pid", server.process.pid)
        for line, subject in (("sessionRequireClientSASLAuth=true", "anonymous clients"), ("skipACL=yes", "ACLs"),
                              ("clientPortAddress=0.0.0.0", "clientPort")):
            server.configuration.write_text(f"{original}\n{line}\n")
            self.assertEqual([subject], [each["subject"] for each in self.value(*command, code=1)["errors"]])
            self.ends(0, *command, "--set", line)
        self.ends(1, *command, "--set", f"clientPort={server.port}")
        shutil.copytree(server.data, self.folder / "copy")
        for line in (f"dataDir={self.folder}/copy\ndataLogDir={self.folder}/copy", f"clientPort={harness.free_port()}"):
            server.configuration.write_text(f"{original}\n{line}\n")
            self.ends(1, *command)


class SavedCommandLines(ToolCase):
    def migrate(self, flags, *words, code=0):
        (self.folder / "zoo.cfg").write_text(f"dataDir=data\nclientPort={harness.free_port()}\n")
        (self.folder / "saved").write_text(f"java {flags} {MAIN} zoo.cfg\n")
        return self.value("migrate", "--command-line", "saved", *words, code=code)

    def test_a_protection_that_cannot_carry_over_is_an_error_until_it_is_given_up(self):
        for key, flag in (("authProvider.1", "-Dzookeeper.authProvider.1=com.example.Own"),
                          ("ssl.ocsp", "-Dzookeeper.ssl.ocsp=true"),
                          ("java.security.manager", "-Djava.security.manager")):
            self.assertEqual([key], [each["subject"] for each in self.migrate(flag, "out", code=1)["errors"]])
            self.assertFalse((self.folder / "out").exists())
            self.migrate(flag, "--set", f"{key}=")

    def test_the_report_names_what_is_lost_and_what_differs(self):
        report = self.migrate("-javaagent:/exporter.jar=secret -Dcom.sun.management.jmxremote.port=9010")
        subjects = {each["subject"] for each in report["lost"] + report["differs"]}
        self.assertLessEqual({"-javaagent:/exporter.jar", "JMX on port 9010", "purging", "admin port"}, subjects)

    def test_the_roots_owners_are_reported_with_their_line_and_not_made_administrators(self):
        def advice(*changes, flags=""):
            report = self.migrate(flags, "out", "--overwrite", *(f"--set={each}" for each in changes))
            lines = (self.folder / "out/zoo.cfg").read_text().splitlines()
            written = [line for line in lines if line.startswith(("admin.nodeAccess", "administrators"))]
            self.assertEqual(list(changes), written)
            return "".join(each["detail"] for each in report["differs"] if each["subject"] == "administrators")

        server = harness.Server(("preAllocSize=64",), directory=self.folder).start()
        self.addCleanup(server.stop)
        set_root = ("shell", "--server", server.hosts, "--auth", "digest:owner:pw", "setAcl", "/")
        self.ends(0, *set_root, "world:anyone:cdrwa,auth::r")
        self.assertIn("administrators=IDENTITY", advice())

        self.ends(0, *set_root, "auth::cdr,auth::wa")
        owner = f"digest:{operations.digest_id('owner', 'pw')}"
        for flags in ("", "-Dzookeeper.admin.serverAddress=0.0.0.0"):
            self.assertIn("administrators=digest:owner:HASH", advice(flags=flags))
        self.assertIn("administrators=sasl:a;digest:owner:HASH", advice("administrators=sasl:a"))
        self.assertEqual("", advice(f"administrators={owner}"))
        self.assertEqual("", advice(flags="-Dzookeeper.admin.enableServer=false"))

    def test_what_apache_ignores_is_reported_and_does_not_come_alive(self):
        keys = ("quorum.auth.enableSasl", "requireClientAuthScheme", "sslQuorum", "initialTree.closeRoot")
        (self.folder / "dns").write_text("networkaddress.cache.ttl=5\n")
        report = self.migrate("-Djava.security.properties=dns" + "".join(f" -Dzookeeper.{key}=true" for key in keys))
        lost = {each["subject"].removeprefix("zookeeper."): each["detail"] for each in report["lost"]}
        self.assertEqual(set(keys), {key for key, detail in lost.items() if "NEVER ENFORCED" in detail})
        self.assertIn("java.security.properties", lost)
        self.assertEqual(["clientPort", "dataDir", "requireData"], [each["subject"] for each in report["carried"]])

    def test_data_that_the_service_cannot_use_is_reported(self):
        for path, problem in (("/home/zookeeper", "cannot see"), ("/usr/local/zookeeper", "cannot write")):
            differences = self.migrate("", "--set", f"dataDir={path}")["differs"]
            self.assertIn(problem, {each["subject"]: each["detail"] for each in differences}[path])

    def test_no_file_of_apaches_is_replaced(self):
        self.migrate("", "out")
        self.ends(2, "migrate", "out", "--command-line", "saved")
        self.ends(2, "migrate", ".", "--overwrite", "--command-line", "saved")
        self.ends(2, "migrate", "check", "out")


class Passwords(ToolCase):
    def serve(self, *settings):
        server = harness.Server(settings)
        self.addCleanup(server.stop)
        return ("--server", server.start().hosts)

    def test_each_source_logs_each_command_in(self):
        for name, text in (("users", "app:apples\n"), ("password", "apples\r\n"), ("jaas", JAAS)):
            (self.folder / name).write_text(text)
        server = self.serve(f"sasl.usersFile={self.folder}/users", "sessionRequireClientSASLAuth=true")
        self.assertNotEqual(0, self.run_tool("tree", *server, "/").returncode)
        self.ends(0, "shell", *server, "ls", "/", "--sasl-user", "app", "--sasl-password-file", "password")
        for variables in ({"AVIARY_SASL_USER": "app", "AVIARY_SASL_PASSWORD": "apples"},
                          {"ZOO_CLIENT_USER": "app", "ZOO_CLIENT_PASSWORD_FILE": "password"},
                          {"CLIENT_JVMFLAGS": "-Djava.security.auth.login.config=jaas"},
                          {"KAFKA_OPTS": "-Djava.security.auth.login.config=jaas"}):
            with unittest.mock.patch.dict(os.environ, variables):
                for command, *words in (("shell", "ls", "/"), ("tree", "/"), ("lock", "/job", "--", "true")):
                    self.ends(0, command, *server, *words)

    def test_an_outdated_login_is_named_or_skipped(self):
        for name, text in (("users", "app:pears\n"), ("jaas", JAAS)):
            (self.folder / name).write_text(text)
        command = ("shell", *self.serve(f"sasl.usersFile={self.folder}/users"), "ls", "/")
        with unittest.mock.patch.dict(os.environ, KAFKA_OPTS="-Djava.security.auth.login.config=jaas"):
            self.ends(0, *command)
        with unittest.mock.patch.dict(os.environ, CLIENT_JVMFLAGS="-Djava.security.auth.login.config=jaas"):
            self.assertIn("section Client of jaas", self.run_tool(*command).stderr)

    def test_an_inherited_login_is_skipped_on_a_server_without_sasl(self):
        with unittest.mock.patch.dict(os.environ, ZOO_CLIENT_USER="app", ZOO_CLIENT_PASSWORD="apples"):
            self.ends(0, "shell", *self.serve(), "ls", "/")

    def test_a_password_that_looks_like_a_mistake_is_reported(self):
        (self.folder / "zoo.cfg").write_text("dataDir=data\nclientPort=2181\nsasl.usersFile=users\n")
        for line in ('app:"apples"', "app:apples # ours", "app: apples"):
            (self.folder / "users").write_text(line)
            self.assertRegex(self.ends(0, "config", "check", "zoo.cfg"), "users:1: .* taken literally")


class Writer(BackgroundWriter):
    interval_seconds = 0.05

    def __init__(self, client, value):
        super().__init__()
        self.client, self.value, self.acknowledged = client, value, []
        self.retries_on = (kazoo.ConnectionLoss,)

    def write(self):
        self.acknowledged.append(self.client.create("/n", sequence=True))
        if len(self.acknowledged) % 20 == 0:
            self.client.set(self.acknowledged[0], self.value)


def run_on(host, *words):
    run = subprocess.run([*host.enter_network, harness.BIN / "aviary", *words, "--json"], check=False,
                         capture_output=True, text=True)
    assert run.returncode == 0, run.stdout + run.stderr
    return json.loads(run.stdout)


@timed
@not_in_ci
@needs_kazoo
class Ensembles(SecuredCase):
    def move(self, hosts, value=b"", login=(), **options):
        """Moves the members one at a time under a writer, and returns the checks of the last."""
        members = self.start(*self.hosts)
        client = kazoo.KazooClient(hosts, timeout=30, **options)
        self.addCleanup(client.stop)
        client.start(60)
        session, writer = client.client_id, Writer(client, value)
        self.addCleanup(writer.stop)
        writer.start()
        for host in reversed(members):
            out = self.folder / f"aviary{host.number}"
            own = [word.format(ip=host.ip) for word in login]
            run_on(host, "migrate", out, "--pid", str(host.process.pid), *own)
            host.terminate()
            host.template, host.configuration = " ".join([*host.enter_network, harness.DEFAULT]), out / "zoo.cfg"
            host.spawn()
            self.serving()
            checks = run_on(host, "migrate", "check", out, *own)["checks"]
            writer.wait_for_more(21)
            self.assertNotIn("cannot record", host.log_text())
        writer.stop()
        self.assertEqual(session, client.client_id)
        self.assertLessEqual({path[1:] for path in writer.acknowledged}, set(client.get_children("/")))
        self.assertEqual(value, client.get(writer.acknowledged[0])[0])
        return {each["name"]: each["aviary"] for each in checks}

    @needs_apache
    def test_debians_package_with_its_own_start_script(self):
        for host in self.hosts:
            host.configure(self.hosts, "reconfigEnabled=true")
            script = "/usr/share/zookeeper/bin/zkServer.sh start-foreground {cfg}"
            host.template, host.environment = " ".join([*host.enter_network, script]), {}
        checks = self.move(",".join(host.hosts for host in self.hosts))
        self.assertEqual("admitted, subject to ACLs", checks["login.anonymous"])

    @needs_apache_39
    def test_sasl_and_large_values(self):
        for host in self.hosts:
            host.configure(self.hosts, PROVIDER, "fips-mode=false")
            (host.directory / "jaas").write_text(JAAS)
            host.run_apache(*SECURE.split(), "-Djute.maxbuffer=8000000")
        checks = self.move(",".join(host.hosts for host in self.hosts), bytes(5_000_000),
                           sasl_options={"mechanism": "DIGEST-MD5", "username": "app", "password": "apples"})
        self.assertEqual("refused", checks["login.anonymous"])

    @needs_apache_39
    def test_tls(self):
        self.configure(self.hosts, self.hosts, *DEFAULT_TIMEOUTS, "admin.enableServer=false", "skipACL=no",
                       "enforce.auth.enabled=true", "enforce.auth.schemes=x509")
        for host in self.hosts:
            host.run_apache()
        ca, certificate = (str(self.folder / "orders/clients/admin" / name) for name in ("ca.pem", "admin.pem"))
        checks = self.move(",".join(f"{host.ip}:2281" for host in self.hosts),
                           login=("--server", "{ip}:2281", "--ca", ca, "--cert", certificate),
                           use_ssl=True, ca=ca, certfile=certificate, keyfile=certificate)
        self.assertEqual({"refused"}, {checks["login.anonymous"], checks["login.tls-without-certificate"]})
        self.assertEqual(SASL_REQUIRED, self.hosts[0].client().create("/anonymous").error)


@timed
@not_in_ci
@needs_kazoo
@needs_apache_310
class SeparateStores(DeploymentCase):
    """The test's own address is an observer's, so that it can try certificates on the leader's quorum port."""

    OBSERVER = 4

    def setUp(self):
        super().setUp()
        self.enterContext(unittest.mock.patch.object(harness, "OTHER_JARS", JARS_OF_310))
        self.stores = separate_stores.Stores([ADDRESS, *(host.ip for host in self.hosts)])
        self.addCleanup(shutil.rmtree, self.stores.path)
        self.ca, self.certificate = str(self.stores / "servers-ca.crt"), str(self.stores / "application.pem")
        for host in self.hosts:
            host.configure(self.hosts, f"server.{self.OBSERVER}={ADDRESS}:2888:3888:observer", "sslQuorum=true",
                           "secureClientPort=2281", harness.NETTY_FACTORY,
                           *self.stores.lines(separate_stores.CLIENT_STORES | separate_stores.MEMBER_STORES))
            host.configuration.write_text(host.configuration.read_text().replace("clientEventLoops", "#"))
            host.run_apache(*harness.QUICK_JVM)
        self.originals = {host: host.configuration for host in self.hosts}

    def start_writer(self, number):
        from kazoo.retry import KazooRetry
        client = kazoo.KazooClient(",".join(f"{host.ip}:2281" for host in self.hosts), timeout=40, use_ssl=True,
                                   ca=self.ca, certfile=self.certificate, keyfile=self.certificate,
                                   connection_retry=KazooRetry(max_tries=-1, max_delay=0.5))
        self.addCleanup(client.stop)
        client.start(60)
        client.create(f"/alive{number}", ephemeral=True)
        writer = Writer(client, b"value")
        self.addCleanup(writer.stop)
        writer.start()
        return writer

    def to_aviary(self, host):
        out = self.folder / f"aviary{host.number}"
        login = ("--server", f"{host.ip}:2281", "--ca", self.ca, "--cert", self.certificate)
        run_on(host, "migrate", out, "--pid", str(host.process.pid), "--set", "leaderTimeout=10000", *login)
        self.assertIn("znode.container.maxNeverUsedIntervalMs=300000\n", (out / "zoo.cfg").read_text())
        host.terminate()
        host.template, host.configuration = " ".join([*host.enter_network, harness.DEFAULT]), out / "zoo.cfg"
        host.spawn()
        self.serving()
        run_on(host, "migrate", "check", out, *login)

    def to_apache(self, host):
        host.terminate()
        host.configuration = self.originals[host]
        host.run_apache(*harness.QUICK_JVM)
        host.spawn()

    def assert_admits_the_same(self):
        leader, *_ = self.serving()
        for host in self.hosts:
            self.assertEqual(["application"], self.stores.clients_admitted((host.ip, 2281)), host.number)
        self.assertEqual(["caller"], self.stores.members_admitted((leader.ip, 2888), self.OBSERVER))

    def test_an_ensemble_of_3_10_moves_to_aviary_and_back(self):
        self.start(*self.hosts)
        self.assertIn("version: 3.10.", self.hosts[0].words("srvr"))
        writers = [self.start_writer(number) for number in range(3)]
        sessions = [writer.client.client_id for writer in writers]
        self.assert_admits_the_same()
        for swap, is_aviary in ((self.to_aviary, True), (self.to_apache, False)):
            for host in reversed(self.serving()):
                swap(host)
                self.assert_admits_the_same()
                self.assertEqual(is_aviary, "aviary" in host.words("srvr"))
                for writer in writers:
                    writer.wait_for_more(21)

        for writer in writers:
            writer.stop()
        self.assertEqual(sessions, [writer.client.client_id for writer in writers])
        written = {path[1:] for writer in writers for path in writer.acknowledged}
        print(f"{len(written)} acknowledged creates")
        for host in self.hosts:
            self.assertEqual(set(), (written | {"alive0", "alive1", "alive2"}) - children(host.client()), host.number)
