"""The image's scripts and variables, under an arbitrary user id on a read-only root.

Tests/Packaging/run builds the image's layout, and starts it as root.
"""

import contextlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

import harness
from harness import admin, certificates, marks, operations, rawclient
from harness.containers import Container, Images
from harness.initialized import InitCase
from harness.private_network import private_network
from harness.tools import LONGEST_RUN_SECONDS, binary

USER = 54321
SASL_REQUIRED = -124
BITNAMI = {"ALLOW_ANONYMOUS_LOGIN": "yes"}


@marks.only_aviary
class Image(unittest.TestCase):
    def setUp(self):
        self.stack = contextlib.ExitStack()
        self.addCleanup(self.stack.close)
        self.stack.enter_context(private_network())
        self.folder = pathlib.Path(self.stack.enter_context(tempfile.TemporaryDirectory(prefix="aviary-image-")))
        self.images = Images(self.folder)

    def volume(self, path, host="zoo"):
        volume = self.folder / host / path.strip("/").replace("/", "-")
        volume.mkdir(parents=True, exist_ok=True)
        volume.chmod(0o777)
        return volume

    def start(self, *command, volumes=("/data", "/datalog"), host="zoo", files=None, **variables):
        writable = {path: self.volume(path, host) for path in volumes}
        log = self.folder / f"{host}.log"
        log.write_text("")
        container = Container(["container-entrypoint", *command], host, log,
                              self.images.mounts("aviary") | (files or {}), writable, variables, USER, USER)
        container.start(self.folder / f"root-{host}")
        self.stack.callback(container.kill)
        return container

    def serving(self, container):
        """The output of `zkServer.sh status`, once it succeeds."""
        def status():
            self.assertIsNone(container.process.poll(), container.log.read_text())
            done = "listens on" in container.log.read_text() and container.execute("zkServer.sh", "status")
            return done and done.returncode == 0 and done.stdout
        return harness.wait_until(status, 60, "that the server is healthy")

    def test_status_reports_the_mode_on_a_non_default_port(self):
        container = self.start(ZOO_SERVERS="server.1=localhost:2888:3888;2182", ZOO_CFG_EXTRA="preAllocSize=64")
        self.assertIn("\nMode: standalone\n", self.serving(container))
        self.assertNotEqual(0, container.execute("touch", "/file").returncode)
        container.signal(15)
        self.assertEqual(0, container.process.wait(30))

    def test_a_shell_may_compute_the_id_first(self):
        self.serving(self.start("sh", "-c", "export ZOO_MY_ID=$((3 + 4)); zkServer.sh start-foreground"))
        self.assertEqual("7\n", (self.volume("/data") / "myid").read_text())

    def test_container_arguments_run_a_program_or_an_aviary_subcommand(self):
        for command, output in ((("cat", "/etc/hosts"), "localhost"), (("config", "--keys"), "dataDir")):
            container = self.start(*command)
            self.assertEqual(0, container.process.wait(30))
            self.assertIn(output, container.log.read_text())

    def test_an_existing_configuration_is_kept(self):
        for tick in ("1000", "5000"):
            container = self.start(volumes=("/data", "/datalog", "/conf"), ZOO_TICK_TIME=tick)
            self.serving(container)
            container.kill()
        self.assertIn("tickTime=1000\n", (self.volume("/conf") / "zoo.cfg").read_text())
        container = self.start(volumes=("/data", "/datalog", "/conf"), ZOO_TLS_QUORUM_ENABLE="true")
        self.assertEqual(2, container.process.wait(30))
        self.assertIn("set sslQuorum, but /conf/zoo.cfg exists", container.log.read_text())

    def test_extra_lines_that_an_existing_configuration_lacks_are_reported(self):
        volumes = ("/data", "/datalog", "/conf")
        (self.volume("/conf") / "zoo.cfg").write_text("dataDir=/data\nclientPort=2181\n")
        for name, value in (("ZOO_CFG_EXTRA", "enforce.auth.enabled=true"), ("ZOO_CFG_enforce_auth_enabled", "true"),
                            ("AVIARY_CONFIG", "enforce.auth.enabled=true")):
            container = self.start(volumes=volumes, **{name: value})
            self.assertEqual(2, container.process.wait(30))
            self.assertIn(f"{name} would set enforce.auth.enabled", container.log.read_text())
        container = self.start(volumes=volumes, ZOO_CFG_EXTRA="snapCount=5000", ZOO_SERVER_USERS="alice")
        self.serving(container)
        self.assertIn("snapCount in ZOO_CFG_EXTRA is ignored", container.log.read_text())
        self.assertIn("ZOO_SERVER_USERS has no effect without ZOO_ENABLE_AUTH", container.log.read_text())

    def test_an_existing_configuration_must_have_the_variables_isolation_keys(self):
        volumes = ("/data", "/datalog", "/conf")
        (self.volume("/secrets") / "session").write_text("hush" * 8 + "\n")
        files = {"/secrets": self.volume("/secrets")}
        variables = {"ZOO_CFG_sessionSecret_file": "/secrets/session", "ZOO_CFG_sessionSecret_step": "accept",
                     "ZOO_CFG_acl_inherit": "/app,/jobs"}
        container = self.start(volumes=volumes, files=files, **variables)
        self.serving(container)
        container.kill()
        self.assertNotRegex(container.log.read_text(), "hush|is not a key")
        self.assertLessEqual({"sessionSecret.file=/secrets/session", "sessionSecret.step=accept",
                              "acl.inherit=/app,/jobs"}, set((self.volume("/conf") / "zoo.cfg").read_text().split()))
        for key, value in (("sessionSecret.step", "issue"), ("sessionSecret.otherFile", "/other"),
                           ("acl.inherit", "/")):
            change = {f"ZOO_CFG_{key.replace('.', '_')}": value}
            container = self.start(volumes=volumes, files=files, **variables | change)
            self.assertEqual(2, container.process.wait(30))
            self.assertIn(f"would set {key}", container.log.read_text())

    def test_a_generated_configuration_follows_the_superuser_password(self):
        for password, server in (("one", "1"), ("two", "2")):
            container = self.start(volumes=("/data", "/datalog", "/conf"), AVIARY_SUPERUSER_PASSWORD=password,
                                   ZOO_MY_ID=server, AVIARY_CONFIG="initLimit=20")
            self.serving(container)
            container.kill()
            digest = operations.digest_id("super", password)
            self.assertIn(f"superDigest={digest}\n", (self.volume("/conf") / "zoo.cfg").read_text())
        self.assertIn("/data/myid exists and has 1", container.log.read_text())
        self.assertNotIn("replaces the value", container.log.read_text())

    def test_java_env_protects_the_server_also_in_a_read_only_directory(self):
        conf = self.volume("/conf")
        (conf / "jaas").write_text(
            'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_app="${password}"; };')
        (conf / "java.env").write_text(
            'export SERVER_JVMFLAGS="-Djava.security.auth.login.config=file:$ZOOCFGDIR/jaas -Dpassword=hush \\\n'
            '  -Dzookeeper.sessionRequireClientSASLAuth=true"\n')
        container = self.start(files={"/conf": conf}, ZOOKEEPER_PORT="tcp://zookeeper:2181")
        self.serving(container)
        self.assertEqual(SASL_REQUIRED, rawclient.RawClient(("127.0.0.1", 2181)).create("/node").error)
        self.assertNotRegex(container.log.read_text(), "hush|ZOOKEEPER_PORT")

    def test_shell_files_in_bitnamis_directory_protect_a_generated_configuration(self):
        conf = self.volume("/opt/bitnami/zookeeper/conf")
        (conf / "zookeeper-env.sh").write_text("JVMFLAGS=-Dzookeeper.sessionRequireClientSASLAuth=true\n")
        container = self.start(files={"/opt/bitnami/zookeeper/conf": conf}, ZOO_ENABLE_AUTH="yes",
                               ZOO_SERVER_USERS="app", ZOO_SERVER_PASSWORDS="apples", ZOO_CLIENT_USER="app",
                               ZOO_CLIENT_PASSWORD="apples")
        self.serving(container)
        self.assertEqual(SASL_REQUIRED, rawclient.RawClient(("127.0.0.1", 2181)).create("/node").error)
        self.assertEqual(0, container.execute("zkCli.sh", "create", "/node").returncode)
        self.assertIn("binding to port", container.log.read_text())

    def test_a_server_does_not_start_empty_beside_another_images_data(self):
        other = {"ZOO_DATA_DIR": "/var/lib/zookeeper/data", "ZOO_DATA_LOG_DIR": "/var/lib/zookeeper/log"}
        volumes = ("/data", "/datalog", *other.values())
        container = self.start(volumes=volumes, **other)
        self.serving(container)
        container.execute("zkCli.sh", "create", "/brokers")
        container.kill()
        for variables in ({}, {"ZOO_DATA_DIR": other["ZOO_DATA_DIR"]}):
            container = self.start(volumes=volumes, **variables)
            self.assertEqual(2, container.process.wait(30))
            self.assertIn(" and ".join(map("=".join, other.items())), container.log.read_text())
        container = self.start(volumes=volumes, **other)
        self.serving(container)
        self.assertEqual(0, container.execute("zkCli.sh", "stat", "/brokers").returncode)

    def test_an_unlisted_id_is_not_stored(self):
        servers = "server.1=localhost:2888:3888;2181 server.2=localhost:2889:3889;2182"
        container = self.start(ZOO_MY_ID="11", ZOO_SERVERS=servers)
        self.assertEqual(2, container.process.wait(30))
        self.assertIn("11 is not in the list of members", container.log.read_text())
        self.assertEqual([], list(self.volume("/data").iterdir()))

    def test_bitnami_member_without_a_quorum_is_alive_and_not_ready(self):
        self.images.set_hosts(["127.0.0.4 zk-0.zk", "127.0.0.5 zk-1.zk"])
        servers = "zk-0.zk:2888:3888::4 zk-1.zk:2888:3888::5"
        container = self.start("run.sh", volumes=["/bitnami/zookeeper"], host="zk-1", ZOO_SERVERS=servers,
                               ZOO_ENABLE_PROMETHEUS_METRICS="yes", ZOO_PROMETHEUS_METRICS_PORT_NUMBER="9141",
                               ZOO_PORT_NUMBER="2191", ZOO_CFG_jute_maxbuffer="2000000", ZOO_MISSPELLED="1",
                               ZOO_SERVICE_PORT_CLIENT_TLS="3181", **BITNAMI)
        harness.wait_until(lambda: "listens on" in container.log.read_text(), 60, "that it listens")
        data = self.volume("/bitnami/zookeeper", "zk-1") / "data"
        self.assertEqual("5\n", (data / "myid").read_text())
        self.assertLessEqual({"server.4=zk-0.zk:2888:3888;2191", "jute.maxbuffer=2000000", "initLimit=10"},
                             set((data / "zoo.cfg").read_text().splitlines()))
        self.assertIn("ZOO_MISSPELLED is not supported", container.log.read_text())
        self.assertEqual(0, container.execute("healthcheck.sh").returncode)
        check = re.search(r"(?m)^HEALTHCHECK CMD (.*)", (harness.ROOT / "Packaging/Containerfile").read_text())[1]
        self.assertEqual(0, container.execute(*json.loads(check)).returncode)
        self.assertEqual(1, container.execute("zkServer.sh", "status").returncode)
        metrics = admin.Admin(9141)
        self.assertEqual([200, 503, 404, 404],
                         [metrics.ask(path)[0] for path in ("/livez", "/readyz", "/commands", "/api/state")])

    @marks.needs_openssl
    def test_bitnami_variables_enable_tls_and_authentication(self):
        folder = certificates.Folder()
        self.addCleanup(shutil.rmtree, folder.path)
        folder.issue("server", folder.issue("ca", ext=certificates.CA), certificates.HOST)
        folder.openssl("pkcs12 -export -in server.pem -out server.p12 -passout 'pass:a\\b c'")
        (folder / "password").write_text("a\\b c\n")
        for path in (folder.path, folder / "server.p12"):
            path.chmod(0o755)
        self.serving(self.start(
            files={"/certs": folder.path}, ZOO_SERVER_ID="2", ZOO_TLS_CLIENT_ENABLE="true",
            ZOO_TLS_CLIENT_KEYSTORE_FILE="/certs/server.p12", ZOO_TLS_CLIENT_KEYSTORE_PASSWORD_FILE="/certs/password",
            ZOO_TLS_CLIENT_TRUSTSTORE_FILE="/certs/ca.crt", ZOO_ENABLE_AUTH="yes", ZOO_SERVER_USERS="alice,bob",
            ZOO_SERVER_PASSWORDS="one,t${w}o", AVIARY_SUPERUSER_PASSWORD="secret"))
        self.assertTrue(certificates.gets_session(3181, folder.context(folder.issue("client", "ca"))))
        client = rawclient.RawClient(("127.0.0.1", 2181))
        self.assertEqual(rawclient.NO_AUTH, client.create("/node").error)
        client.authenticate("digest", "super:secret")
        self.assertEqual(rawclient.OK, client.create("/node").error)
        data = self.volume("/data")
        self.assertEqual("2\n", (data / "myid").read_text())
        self.assertEqual([0o600] * 2, [(data / name).stat().st_mode & 0o777 for name in ("zoo.cfg", "zoo_jaas.conf")])

    def test_security_variables_are_refused_rather_than_ignored(self):
        cases = [
            ({"ZOO_ENABLE_KERBEROS": "yes"}, "ZOO_ENABLE_KERBEROS is not supported"),
            ({"ZOO_TLS_CLIENT_ENABLED": "true"}, "ZOO_TLS_CLIENT_ENABLED is not supported"),
            ({"ZOOKEEPER_SECURE_CLIENT_PORT": "2182"}, "ZOOKEEPER_SECURE_CLIENT_PORT is not supported"),
            ({"ZOOKEEPER_SERVERS": "a:2888:3888;b:2888:3888"}, "list the members in ZOO_SERVERS"),
            ({"ZOO_FIPS_MODE": "yes"}, "not FIPS validated"),
            ({"ZOO_ENABLE_AUTH": "on"}, "must be yes or no"),
            ({"ALLOW_ANONYMOUS_LOGIN": "no"}, "needs ZOO_ENABLE_AUTH"),
            ({"ZOO_ENABLE_AUTH": "yes", "ZOO_SERVER_USERS": "a,b", "ZOO_SERVER_PASSWORDS": "hush"}, "2 names"),
            ({"ZOO_ENABLE_QUORUM_AUTH": "yes"}, "ZOO_QUORUM_LEARNER_USER"),
            ({"AVIARY_SUPERUSER_PASSWORD_FILE": "/missing"}, "/missing cannot be opened"),
            ({"ZOO_SESSION_SECRET": "hush"}, "ZOO_SESSION_SECRET is not supported"),
            ({"ZOO_CFG_sessionSecret": "hush"}, "set ZOO_CFG_sessionSecret_file"),
            ({"ZOO_CFG_sessionSecret_FILE": "/etc/hosts"}, "set ZOO_CFG_sessionSecret_file"),
        ]
        for variables, reason in cases:
            with self.subTest(variables):
                container = self.start(**variables)
                self.assertEqual(2, container.process.wait(30))
                self.assertIn(reason, container.log.read_text())
                self.assertNotIn("hush", container.log.read_text())
                self.assertEqual([], list(self.volume("/data").iterdir()))


@marks.only_aviary
class BackupJob(InitCase):
    def test_it_outlasts_refused_connections(self):
        site = self.init()
        with subprocess.Popen([binary(), "container", "backup", self.folder], stdout=subprocess.DEVNULL,
                              stderr=subprocess.PIPE, text=True,
                              env=os.environ | {"AVIARY_CLIENT_DIR": str(site / "clients/admin")}) as job:
            self.assertIn("trying again", job.stderr.readline())
            self.serve(site / "localhost/zoo.cfg")
            self.assertEqual(0, job.wait(LONGEST_RUN_SECONDS), job.stderr.read())
        self.assertEqual(1, len(list(self.folder.glob("backup-*Z"))))
