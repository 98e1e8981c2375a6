"""`aviary ensemble`, `doctor` and `status` on the unedited output of `aviary init`.

Each member has a host of its own, and only its TLS port is reachable. Every command gets one address.
"""
import fcntl
import inspect
import json
import os
import re
import subprocess

import harness
from harness import doctor
from harness.deployment import WAIT_SECONDS, DeploymentCase, Host, wait
from harness.marks import not_in_ci, timed

SECURE_PORT = 2281


class Secured(DeploymentCase):

    def initialize(self):
        self.orders = self.folder / "orders"
        self.aviary("init", self.orders, "--servers", ",".join(host.ip for host in self.hosts))
        for host in self.hosts:
            host.configuration = self.orders / host.ip / "zoo.cfg"
            host.directory = host.configuration.parent
        self.entry = self.hosts[0]

    def launch(self, *hosts):
        for host in hosts:
            host.spawn()
        for host in hosts:
            wait(lambda host=host: self.tool("status", at=host).returncode == 0, f"that member {host.number} serves")

    def command(self, *words, at=None):
        admin = self.orders / "clients" / "admin"
        return [harness.BIN / "aviary", *map(str, words), "--server", f"{(at or self.entry).ip}:{SECURE_PORT}",
                "--ca", admin / "ca.pem", "--cert", admin / "admin.pem"]

    def tool(self, *words, at=None):
        return subprocess.run(self.command(*words, at=at), capture_output=True, text=True, timeout=WAIT_SECONDS)

    def ends(self, code, *words, at=None):
        run = self.tool(*words, at=at)
        self.assertEqual(code, run.returncode, run.stdout + run.stderr)
        return run.stdout + run.stderr

    def on_host(self, host, *words):
        return subprocess.run(["nsenter", "--net", "--target", str(host.keeper.pid), *map(str, words)],
                              capture_output=True, text=True, timeout=WAIT_SECONDS)

    def view(self):
        return json.loads(self.ends(0, "ensemble", "status", "--json"))

    def column(self, name):
        return {member["id"]: member[name] for member in self.view()["members"]}

    def voters(self):
        return [number for number, role in self.column("role").items() if role == "participant"]

    def leader(self):
        modes = self.column("mode")
        return next(host for host in self.hosts if modes.get(host.number) == "leader")

    def findings(self, code, logs_in=True):
        """Without those about speed, which a busy machine may deserve."""
        words = ("doctor", "--json", "--seconds", doctor.SECONDS_BETWEEN_LOOKS)
        run = self.tool(*words) if logs_in else self.on_host(self.entry, harness.BIN / "aviary", *words)
        found = [json.loads(line) for line in run.stdout.splitlines()]
        kept = [one for one in found if one["check"] not in ("slow-disk", "pauses", "elections")]
        is_slow = any(one["severity"] != "info" for one in found if one not in kept)
        self.assertEqual(1 if is_slow else code, run.returncode, run.stdout + run.stderr)
        return {one["check"]: one["problem"] for one in reversed(kept)}


@timed
class View(Secured):

    def console(self):
        return json.loads(self.on_host(self.entry, "curl", "-s", "http://127.0.0.1:8080/api/ensemble").stdout)

    def wait_until_the_console_agrees(self):
        wait(lambda: {int(one["id"]): one["state"] for one in self.console()["members"]} == self.column("state"),
             "that the console shows what aviary ensemble does")

    def test_one_address_is_enough_to_report_the_state_of_every_member(self):
        self.initialize()
        self.launch(*self.hosts)
        leader = self.leader()
        self.entry, other = (host for host in self.hosts if host is not leader)
        self.assertEqual(dict.fromkeys((1, 2, 3), "in-sync"), self.column("state"))
        self.assertEqual(1, self.view()["mayFail"])
        self.wait_until_the_console_agrees()
        self.assertLessEqual({"name": "orders", "host": self.entry.ip, "mayFail": 1}.items(), self.console().items())

        self.set_root("auth::cdrwa,world:anyone:cdrwa")
        self.assertEqual(["open-root"], list(self.findings(1)))
        self.assertEqual(["open-root"], list(self.findings(1, logs_in=False)))
        self.set_root("auth::cdrwa,world:anyone:r")
        self.assertEqual({}, self.findings(0))
        self.assertEqual({}, self.findings(0, logs_in=False))

        plain = subprocess.run([harness.BIN / "aviary", "doctor", f"{leader.ip}:{SECURE_PORT}", "--seconds", "0"],
                               capture_output=True, text=True, timeout=WAIT_SECONDS)
        self.assertEqual(2, plain.returncode, plain.stdout)
        self.assertIn("--ca", plain.stderr)
        # On the plaintext port, this member reports the others.
        local = self.on_host(self.entry, harness.BIN / "aviary", "ensemble", "status", "--server", "127.0.0.1:2181")
        self.assertRegex(local.stdout, rf"{other.number} +voter +follower")
        self.assertIn("1 more may fail", local.stdout)

        other.kill()
        wait(lambda: self.column("state")[other.number] == "down", "that the member is seen to be down")
        self.assertEqual(0, self.view()["mayFail"])
        self.wait_until_the_console_agrees()
        found = self.findings(1)
        self.assertEqual({"unreachable", "no-redundancy"}, found.keys())
        self.assertIn(f"Server {other.number} is not in sync", found["unreachable"])
        self.assertIn(f"start server {other.number} first", self.ends(1, "ensemble", "transfer"))

    def test_an_unreachable_voter_does_not_count_towards_fault_tolerance(self):
        self.initialize()
        self.launch(*self.hosts)
        self.entry = self.leader()
        lost, other = (host for host in self.hosts if host is not self.entry)
        subprocess.run(["ip", "link", "set", f"host{lost.number}", "down"], check=True)
        self.assertEqual(0, self.view()["mayFail"])
        self.assertIn("would lose quorum", self.ends(1, "ensemble", "remove", other.number, "--dry-run"))

    def set_root(self, acl):
        words = self.command("shell")
        subprocess.run([*words, "setAcl", "/", acl], check=True, capture_output=True, timeout=WAIT_SECONDS)


@timed
@not_in_ci
class Membership(Secured):

    def start_with_spares(self, *numbers):
        """Three members, and running servers that have been removed."""
        for number in numbers:
            self.hosts.append(Host(number, self.folder, self.library))
            self.addCleanup(self.hosts[-1].stop)
        self.initialize()
        self.launch(*self.hosts)
        self.ends(0, "ensemble", "apply", *map(self.line, self.hosts[:3]))
        self.assertEqual([1, 2, 3], self.voters())

    @staticmethod
    def line(host):
        return f"{host.number}={host.ip}:2888:3888"

    def interrupt(self, *words):
        """Kills a command after one step. Its output has room for the plan only, so it cannot get further."""
        plan = self.tool("ensemble", *words, "--dry-run").stdout

        def version_and_leader(view):
            return view["version"], [each["id"] for each in view["members"] if each["mode"] == "leader"]
        before = version_and_leader(self.view())
        reader, writer = os.pipe()
        self.addCleanup(os.close, reader)
        self.addCleanup(os.close, writer)
        os.write(writer, bytes(fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, 1) - len(plan)))

        def has_settled():
            view = self.view()
            return version_and_leader(view) != before and all(
                each["state"] == "in-sync" and (each["role"] == "observer") == (each["mode"] == "observer")
                for each in view["members"])
        with subprocess.Popen(self.command("ensemble", *words), stdout=writer, stderr=subprocess.DEVNULL) as process:
            try:
                wait(has_settled, f"a step of {plan}")
            finally:
                process.kill()

    def finish_despite_interruptions(self, *words, steps, voters, observers=()):
        """Kills a command after each of its steps, the last one too, and runs it again each time."""
        for remaining in range(steps, 0, -1):
            plan = json.loads(self.ends(0, "ensemble", *words, "--dry-run", "--json"))["plan"]
            self.assertEqual(remaining, len(plan), plan)
            self.interrupt(*words)
        self.assertIn("resumes", self.ends(0, "ensemble", *words))
        roles = dict.fromkeys(voters, "participant") | dict.fromkeys(observers, "observer")
        self.assertEqual(roles, self.column("role"))
        self.assertEqual(dict.fromkeys(roles, "in-sync"), self.column("state"))
        self.assertEqual((len(voters) - 1) // 2, self.view()["mayFail"])
        journal = subprocess.run([*self.command("shell"), "-q", "ls", "/zookeeper/config"], capture_output=True,
                                 text=True, timeout=WAIT_SECONDS)
        self.assertIn(journal.stdout, ("[]\n", "[removed]\n"))

    def test_every_membership_command_has_an_interruption_test(self):
        listed = self.aviary("ensemble", "--help").stdout.decode().partition("SUBCOMMANDS:")[2]
        interrupted = re.findall(r'(?:finish|interrupt)\("(\w+)"', inspect.getsource(Membership))
        self.assertEqual(set(re.findall(r"(?m)^  ([a-z]+) ", listed)) - {"status"}, set(interrupted))

    def test_the_leader_moves_despite_interruptions(self):
        self.start_with_spares(4)
        finish = self.finish_despite_interruptions
        self.entry = old = self.leader()
        self.interrupt("transfer")
        self.assertEqual([1, 2, 3], self.voters())
        self.assertIsNot(old, self.leader())

        self.entry = old = self.leader()
        version = self.view()["version"]
        self.ends(0, "ensemble", "transfer")
        self.assertEqual(version, self.view()["version"])
        self.assertIsNot(old, self.leader())

        self.entry = old = self.leader()
        voters = {1, 2, 3, 4} - {old.number}
        finish("replace", old.number, self.line(self.hosts[3]), steps=2, voters=voters)
        finish("add", self.line(old), steps=2, voters=(1, 2, 3, 4))
        self.entry = old = self.leader()
        voters = {1, 2, 3, 4} - {old.number}
        finish("demote", old.number, steps=1, voters=voters, observers=[old.number])
        finish("promote", old.number, steps=1, voters=(1, 2, 3, 4))
        self.entry = old = self.leader()
        finish("remove", old.number, steps=1, voters={1, 2, 3, 4} - {old.number})

    def test_members_change_despite_interruptions(self):
        self.start_with_spares(4, 5)
        finish = self.finish_despite_interruptions
        lines = [self.line(host) for host in self.hosts]
        for port in (2181, SECURE_PORT):
            self.assertIn("plaintext port", self.ends(1, "ensemble", "add", f"{lines[3]};{port}"))
        finish("add", "--observer", lines[3], steps=1, voters=(1, 2, 3), observers=[4])
        finish("remove", 4, steps=1, voters=(1, 2, 3))
        finish("replace", 2, lines[3], steps=2, voters=(1, 3, 4))

        finish("apply", *lines, steps=4, voters=(1, 2, 3, 4, 5))
        view = self.view()
        self.assertEqual(5, view["voters"])
        self.assertIn("already", self.ends(0, "ensemble", "apply", *lines))
        self.assertEqual(view["version"], self.view()["version"])
        self.entry = self.hosts[3]
        finish("apply", *lines[2:], steps=2, voters=(3, 4, 5))

    def test_a_server_that_cannot_catch_up_is_rolled_back(self):
        self.start_with_spares(4)
        fourth = self.hosts[3]
        with self.dropping([(fourth, host) for host in self.hosts[:3]]):
            fourth.kill()
            fourth.spawn()
            self.assertIn("rolled back", self.ends(1, "ensemble", "add", self.line(fourth), "--timeout", 1))
        self.assertEqual([1, 2, 3], list(self.column("role")))
