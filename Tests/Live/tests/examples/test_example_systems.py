"""The examples as whole systems: on separate hosts, with TLS and ACLs, and through an outage."""

import contextlib
import json
import os
import re
import socket
import subprocess
import tempfile
import time
import unittest

import harness
from harness import process_faults, processors
from harness.deployment import DeploymentCase, Host, wait
from harness.marks import FULL, not_in_ci, timed
from harness.private_network import private_network

# Long enough for every session in this test to expire.
OUTAGE_SECONDS = int(os.environ.get("AVIARY_OUTAGE") or (60 if FULL else 16))
needs_examples = unittest.skipUnless(
    (harness.EXAMPLES / "MidoNet").exists(), "not built: Scripts/build --package-path Examples")


class Process:
    def __init__(self, case, *words, host=None):
        enter = ["nsenter", "--net", "--target", str(host.keeper.pid)] if host else []
        descriptor, self.log = tempfile.mkstemp(dir=case.folder)
        with open(descriptor, "wb") as log:
            self.process = subprocess.Popen([*enter, *words], stdin=subprocess.PIPE, stdout=log, stderr=log, text=True)
        case.addCleanup(self.process.communicate)
        case.addCleanup(self.process.kill)

    def output(self):
        with open(self.log, encoding="utf-8", errors="replace") as log:
            return log.read()

    def type(self, line):
        print(line, file=self.process.stdin, flush=True)

    def wait_for(self, pattern):
        return wait(lambda: re.search(pattern, self.output()), f"{pattern!r} from {self.process.args}")


@timed
@needs_examples
class SeparateHosts(DeploymentCase):
    """Three hosts with an observer each, and three voters."""

    def setUp(self):
        super().setUp()
        library = process_faults.library()
        self.observers = [Host(number, self.folder, library) for number in (4, 5, 6)]
        for host in self.observers:
            self.addCleanup(host.stop)
            host.line = host.line.replace(";", ":observer;")
        self.hosts += self.observers
        self.deploy("extendedTypesEnabled=true")

    def run_on(self, index, program, *words):
        host = self.observers[index]
        return Process(
            self, harness.EXAMPLES / program, "--server", "127.0.0.1:2181", "--listen", host.ip, *words, host=host)

    def agent(self, index):
        agent = self.run_on(index, "MidoNet", "--host", f"h{index}", "--interactive", "--session-timeout", "6")
        agent.wait_for("is there")
        return agent

    def api(self, *commands):
        for command in commands:
            subprocess.run(
                [harness.EXAMPLES / "MidoNet", *command.split(), "--server", self.hosts[0].hosts],
                check=True, timeout=60)

    def carry(self, sender, command, receiver, pattern):
        """Retransmits a packet until it arrives."""
        start = len(receiver.output())
        return wait(lambda: sender.type(command) or re.search(pattern, receiver.output()[start:]), pattern)

    def test_a_connection_survives_migration_and_killed_agents(self):
        agents = [self.agent(index) for index in range(3)]
        self.api(
            "create-router r --gateway 203.0.113.1",
            "create-network front 10.0.0.0/24 --router r", "create-network back 10.0.1.0/24 --router r",
            "create-port app front 10.0.0.2", "create-port db back 10.0.1.2", "create-floating-ip 203.0.113.9 db",
            "bind app h0", "bind db h1", "bind r-uplink h2")
        self.carry(agents[0], "send app 5000 203.0.113.9:80", agents[1], "db received 10.0.0.2:5000>10.0.1.2:80")
        outside = self.carry(agents[0], "send app 5000 198.51.100.7:80", agents[2], r"received (203.0.113.1:\d+)>")[1]
        for port in ("db", "r-uplink", "app"):
            wait(lambda port=port: self.stored_connections(port) == (2 if port == "app" else 1), "stored flow state")

        def check(client):
            """Replies come first: without flow state they would be dropped."""
            self.carry(agents[1], "send db 80 10.0.0.2:5000", client, "app received 203.0.113.9:80>10.0.0.2:5000")
            self.carry(agents[2], f"send r-uplink 80 {outside}", client, "app received 198.51.100.7:80>10.0.0.2:5000")
            self.carry(client, "send app 5000 198.51.100.7:80", agents[2], f"received {outside}>")
            self.carry(client, "send app 5000 203.0.113.9:80", agents[1], "db received")

        check(agents[0])
        self.api("bind app h1")
        check(agents[1])
        for index in (1, 2):
            agents[index].process.kill()
        agents[1:] = [self.agent(1), self.agent(2)]
        check(agents[1])

    def stored_connections(self, port):
        return len(names(f"/midonet/flow-state/{port}", "-server", self.hosts[0].hosts))

    def test_managers_and_services_reach_each_other(self):
        managers = [self.run_on(n, "OpenNetVM", f"02:00:00:00:00:0{n}", "--service", str(n + 1)) for n in range(3)]
        for manager in managers:
            manager.wait_for("received from other hosts: [1-9]")
        port = self.run_on(0, "MetadataServers").wait_for(rf"writes: {self.observers[0].ip}:(\d+)")[1]
        with socket.create_connection((self.observers[0].ip, int(port)), 60) as connection:
            connection.sendall(b"get report\n")
            self.assertEqual(b"there is none\n", connection.recv(100))
        self.run_on(1, "Gateway", "--service", "mesh")
        port = self.run_on(2, "Gateway", "--role", "gateway").wait_for(rf"leader at {self.observers[2].ip}:(\d+)")[1]
        with socket.create_connection((self.observers[2].ip, int(port)), 60) as connection:
            connection.sendall(b"submit mesh 4\n")
            connection.sendall(b"result " + connection.recv(100))
            self.assertEqual(b"14\n", connection.recv(100))


def shell(*words):
    return subprocess.run(
        [harness.BIN / "aviary", "shell", *words], capture_output=True, text=True, check=False, timeout=60)


def names(path, *options):
    run = shell(*options, "--json", "ls", path)
    return json.loads(run.stdout)["children"] if run.returncode == 0 else []


@timed
@not_in_ci
@needs_examples
@unittest.skipIf(harness.is_apache(), "aviary init configures the server")
class Secured(unittest.TestCase):
    """Each program has its arguments, and a node in which each new session creates a child."""

    PROGRAMS = (
        ("Broker", "/broker/nodes"),
        ("Fetcher", "/fetcher/servers"),
        ("Gateway --role gateway", "/gateway/leader"),
        ("Gateway", "/gateway/services/solver"),
        ("Helix", "/helix-demo/LIVEINSTANCES"),
        ("Indexer", "/indexer/servers"),
        ("KeyStore", "/keys/carol"),
        ("MasterWorker", "/primes/master"),
        ("MetadataServers", "/metadata/leader"),
        ("MidoNet --session-timeout 8", "/midonet/zoom/0/tables/Router/blue/routing_table"),
        ("NameServer www.test 10.0.0.1", "/dns/test"),
        ("OpenNetVM", "/nf/1"),
        ("PIDFile", "/run/reports.pid"),
    )

    def options(self, client):
        folder = f"{self.folder}/clients/{client}"
        return ["--server", "localhost:2281", "--ca", f"{folder}/ca.pem", "--cert", f"{folder}/{client}.pem"]

    def start_server(self):
        env = processors.env_command(processors.library())
        server = Process(self, *env, harness.BIN / "aviary", "server", f"{self.folder}/localhost/zoo.cfg")
        wait(lambda: names("/", *self.options("admin")), "the server")
        return server

    def newest(self, parent):
        """The zxid at which the newest child was created."""
        options = self.options("app")
        stats = [shell(*options, "stat", f"{parent}/{name}") for name in names(parent, *options)]
        return max((int(zxid, 16) for run in stats for zxid in re.findall(r"cZxid = (\w+)", run.stdout)), default=0)

    def test_all_programs_use_tls_and_acls_and_recover_from_an_outage(self):
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        stack.enter_context(private_network())
        self.folder = stack.enter_context(tempfile.TemporaryDirectory()) + "/trial"
        # Without isolation, only the programs' own ACLs keep the other client out.
        subprocess.run(
            [harness.BIN / "aviary", "init", self.folder, "--clients", "app,other", "--no-isolated"],
            check=True, capture_output=True)
        server = self.start_server()
        self.assertEqual(0, shell(*self.options("app"), "create", "/restarts").returncode)
        programs = {}
        for command, parent in self.PROGRAMS:
            name, *words = command.split()
            programs[command] = Process(self, harness.EXAMPLES / name, *words, *self.options("app")), parent
            wait(lambda parent=parent: self.newest(parent), f"that {name} works")
            # Public keys are readable by design.
            if name != "KeyStore":
                self.assertIn("permission", shell(*self.options("other"), "ls", parent).stderr.lower(), name)

        shell(*self.options("app"), "create", "/restarts/last")
        before = self.newest("/restarts")
        server.process.kill()
        time.sleep(OUTAGE_SECONDS)
        self.start_server()
        self.assertEqual(1, programs.pop("PIDFile")[0].process.wait(60))
        for name, (program, parent) in programs.items():
            wait(lambda parent=parent: self.newest(parent) > before, f"that {name} works again")
            self.assertIsNone(program.process.poll(), program.output()[-500:])
