"""A site that the playbook in Packaging/ansible manages, with real Ansible over ssh.

Ansible runs in the workstation's network. A test changes the case's inventory, and calls `converge`.
"""

import base64
import contextlib
import dataclasses
import json
import os
import pathlib
import re
import shutil
import subprocess
import threading
import time
import unittest
from collections.abc import Callable, Iterator
from typing import Any

import harness
from harness import dependencies, managed, operations, packages, rawclient, shell, witnesses
from harness.background_writer import BackgroundWriter
from harness.deployment import WAIT_SECONDS
from harness.installed import ADMIN, HOSTS, LOG, NAMES, SECURE_PORT, InstalledCase
from harness.managed import ManagedMachine

PLAYBOOK = harness.ROOT / "Packaging/ansible/aviary.yml"
ANSIBLE = dependencies.python_folder(dependencies.ANSIBLE)
BACKUP = "/var/lib/aviary-backup"
KEEPER = 20, "vault.example", "10.0.0.20"
# The clients know all of these from their start, so they find a member after any change.
SERVERS = {name: (number, name, address) for number, (name, address) in NAMES.items() if number <= 7}
# The pause between an application's writes. At 20 writes a second, the servers took a third of the processor time.
WRITE_SECONDS = 0.25
# It only ends a run that hangs, and allows for an emulated machine.
LONGEST_RUN_SECONDS = 3600
# ssh's default key exchange and Ansible's search for Python would cost more processor time than most tasks.
SETTINGS = """[defaults]
remote_user = {user}
private_key_file = {folder}/key
interpreter_python = /usr/bin/python3
host_key_checking = false
timeout = {seconds}
[ssh_connection]
ssh_args = -F none -o ControlMaster=auto -o ControlPersist=600 -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR
    -o KexAlgorithms=curve25519-sha256
"""

needs_ansible = unittest.skipUnless(ANSIBLE.exists(), "ansible-core is not installed")
needs_machines = unittest.skipUnless(dependencies.MACHINE_ROOT.exists(), "Debian for the machines is not installed")


@dataclasses.dataclass
class Run:
    """A run of the playbook, as far as it has come."""

    lines: list[str] = dataclasses.field(default_factory=list)
    tasks: list[str] = dataclasses.field(default_factory=list)
    status: int | None = None

    @property
    def output(self) -> str:
        return "".join(self.lines)

    @property
    def changes(self) -> int:
        return sum(map(int, re.findall(r"(?m)^\S+ +: ok=\d+ +changed=(\d+)", self.output)))

    def summary(self) -> str:
        """The tasks that changed something or failed, without the chatter of -vvv."""
        kept = []
        for task in re.split(r"(?m)^(?=TASK \[|PLAY RECAP)", self.output)[1:]:
            results = re.findall(r"(?m)^changed: \[.*?\]|^(?:fatal|failed): .*(?:\n(?:    .*|\}))*|^\[?ERROR.*", task)
            if results:
                kept += [task.splitlines()[0].rstrip("* "), *(result[:3000] for result in results)]
        return "\n".join([f"status {self.status}", *kept, *(line.rstrip()[:300] for line in self.lines[-12:])])


class CuratorWriter(BackgroundWriter):
    """Like `installed.Writer`, with Curator in a process of its own."""

    interval_seconds = WRITE_SECONDS
    tenant = "jobs"

    def __init__(self, case: "PlaybookCase") -> None:
        super().__init__()
        credentials = case.deployed / self.tenant
        command = [*witnesses.curator("CuratorWriter", credentials), f"{case.connect_string()}/{self.tenant}"]
        self.shell = shell.Shell(case, command, credentials)
        self.acknowledged: list[str] = []
        self.attempts = 0

        self.shell.type("lock /lock")
        self.lock_node, session = self.shell.expect(r"Locked (\S+) (-?\d+)\n", 2 * WAIT_SECONDS).groups()
        self.session = int(session)

    def write(self) -> None:
        self.attempts += 1
        self.shell.type(f"create /n{self.attempts}")
        answer = self.shell.expect(r"(?m)^(?:Created /(\w+)|KeeperErrorCode = (\w+))\n", 2 * WAIT_SECONDS)
        if answer[1]:
            self.acknowledged.append(answer[1])
        else:
            assert answer[2] == "CONNECTIONLOSS", answer[0]


@needs_ansible
@needs_machines
class PlaybookCase(InstalledCase):
    """Its inventory begins with three members and a backup machine. A machine appears when a run first names it."""

    # A subclass sets the package to install.
    package: pathlib.Path
    # Another Ansible than the one in the tests' cache, and a folder that receives each run's output.
    ansible: str | None = None
    transcripts: pathlib.Path | None = None
    ssh_seconds = 120

    def setUp(self) -> None:
        super().setUp()
        self.orders = self.workstation.root / "root/orders"
        self.members, self.keepers = list(SERVERS)[:3], [KEEPER[1]]
        self.retired: list[str] = []
        self.tenants: dict[str, dict[str, Any]] = {"app": {}, CuratorWriter.tenant: {"nodes": 1_000_000}}
        self.settings: dict[str, object] = {}
        self.variables: dict[str, object] = {"aviary_log_dir": LOG, "aviary_administrators": ["x509:CN=ops,O=orders"]}
        self.writers: list[BackgroundWriter] = []
        self.secrets: set[str] = set()

        self.workstation.path("/etc/hosts").write_text(f"{HOSTS}{KEEPER[2]} {KEEPER[1]}\n")
        self.control = self.folder / "control"
        self.control.mkdir()
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.control / "key"], check=True)
        self.admission = managed.admission((self.control / "key.pub").read_text())
        settings = SETTINGS.format(user=managed.USER, folder=self.control, seconds=self.ssh_seconds)
        (self.control / "ansible.cfg").write_text(settings)

    def machine(self, name: str) -> ManagedMachine:
        if name not in self.machines:
            self.add_machine(*SERVERS.get(name, KEEPER), kind=ManagedMachine).run(self.admission)
        return self.machines[name]

    def discard(self, name: str) -> None:
        """The next machine with this name is a fresh one."""
        self.machines.pop(name).discard()

    def managed_machines(self) -> list[ManagedMachine]:
        return [machine for machine in self.machines.values() if isinstance(machine, ManagedMachine)]

    def provide_machines(self) -> None:
        for name in (*self.members, *self.keepers):
            self.machine(name)

    def inventory(self) -> str:
        def group(names: list[str]) -> dict[str, Any]:
            return {"hosts": {name: {"aviary_address": self.machine(name).ip} for name in names}}

        variables = {
            "aviary_directory": str(self.orders), "aviary_package": str(self.package), "aviary_tenants": self.tenants,
            "aviary_settings": [f"{key}={value}" for key, value in self.settings.items()],
        }
        groups = {"aviary": self.members, "aviary_backup": self.keepers, "aviary_retired": self.retired}
        children = {name: group(names) for name, names in groups.items() if names}
        # JSON is also YAML.
        return json.dumps({"all": {"vars": variables | self.variables, "children": children}}, indent=2)

    def play(self, *options: str, kill_after: Callable[[Run], float | None] = lambda _: None) -> Run:
        """Runs the playbook with its most detailed output, which must not have a secret.

        At the start of each task, `kill_after` may return the seconds until Ansible and all its children are killed.
        """
        run = Run()
        self.note_secrets()
        with self.launch("-vvv", "--diff", *options) as process:
            timers = [threading.Timer(LONGEST_RUN_SECONDS, process.kill)]
            timers[0].start()
            try:
                for line in process.stdout or ():
                    run.lines.append(line)
                    if task := re.match(r"TASK \[(?:aviary : )?(.*)\]", line):
                        run.tasks.append(task[1])
                        if (seconds := kill_after(run)) is not None:
                            timers.append(threading.Timer(seconds, process.kill))
                            timers[-1].start()
                run.status = process.wait()
            finally:
                process.kill()
                for timer in timers:
                    timer.cancel()

        if self.transcripts:
            (self.transcripts / f"{time.strftime('%H%M%S')}-{os.getpid()}.txt").write_text(run.output)
        self.note_secrets()
        output = run.output
        self.assertEqual([], [secret for secret in self.secrets if secret in output], "secrets are in the output")
        return run

    def launch(self, *options: str) -> subprocess.Popen[str]:
        self.provide_machines()
        (self.control / "inventory.yml").write_text(self.inventory())
        environment = {"HOME": str(self.control), "PATH": f"{harness.BIN}:/usr/bin:/usr/sbin", "LC_ALL": "C.UTF-8",
                       "PYTHONUNBUFFERED": "1", "PYTHONPATH": "" if self.ansible else str(ANSIBLE)}

        # With a process namespace, neither a worker nor a persistent ssh connection outlives the run.
        namespaces = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"]
        names = ["sh", "-ec", 'mount --bind "$0" /etc/hosts; exec "$@"', self.workstation.root / "etc/hosts"]
        ansible = [self.ansible or ANSIBLE / "bin/ansible-playbook", "-i", "inventory.yml", *options, PLAYBOOK]
        return subprocess.Popen(
            ["setpriv", "--pdeathsig=KILL", *self.workstation.enter_network, *namespaces, *names, *ansible],
            cwd=self.control, env=environment, text=True, errors="replace",
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def note_secrets(self) -> None:
        """Adds those that the directory has now, also as Ansible would encode their files."""
        for path in filter(pathlib.Path.is_file, self.orders.rglob("*")):
            text = path.read_text(errors="replace")
            found = re.findall(r"PRIVATE KEY-----\n.*\n(.{40,})", text) + re.findall(r"superDigest=\w+:(\S+)", text)
            if re.search("secret|password", path.name):
                found += re.findall(r"[^\s:]{16,}", text)
            if found:
                self.secrets.update(found, [base64.b64encode(path.read_bytes()).decode()])

    def deploy_inventory(self) -> Run:
        """Runs the playbook, which must reach the inventory's state."""
        run = self.play()
        self.assertEqual(0, run.status, run.summary())
        self.hand_out_certificates()
        self.hosts = [self.machine(name) for name in self.members]
        self.assert_as_described()
        return run

    def converge(self) -> Run:
        """Also requires that a second run changes nothing, and that the applications have lost nothing."""
        run = self.deploy_inventory()
        self.assert_second_run_changes_nothing()
        self.assert_nothing_lost()
        return run

    def assert_second_run_changes_nothing(self) -> None:
        with self.unchanged():
            run = self.play()
            self.assertEqual((0, 0), (run.status, run.changes), f"the second run\n{run.summary()}")

    def preview(self) -> None:
        self.provide_machines()
        with self.unchanged():
            run = self.play("--check")
            self.assertEqual(0, run.status, f"the run with --check\n{run.summary()}")

    @contextlib.contextmanager
    def unchanged(self) -> Iterator[None]:
        before = self.state()
        yield
        after = self.state()
        self.assertEqual({}, {key: (before.get(key), after.get(key)) for key in before.keys() | after.keys()
                              if before.get(key) != after.get(key)}, "these have changed")

    def state(self) -> dict[str, object]:
        """The directory, each machine's files and processes, and the ensemble's members, settings and tenants."""
        state: dict[str, object] = {
            str(path): (path.stat().st_mode, path.is_file() and (path.stat().st_mtime_ns, path.read_bytes()))
            for path in self.orders.rglob("*")}
        for machine in self.managed_machines():
            state |= {f"{machine.name}:/{path}": value for path, value in machine.files().items()}
            state[f"events of {machine.name}"] = machine.events()

        if self.hosts:
            # A follower may not have noticed yet that the test has switched its leader off.
            client = self.connect(self.leader())
            client.call(*operations.sync())
            for path in ("/", "/zookeeper/config", "/zookeeper/config/settings", "/zookeeper/quota"):
                reply = client.call(*operations.exists(path))
                state[f"node {path}"] = reply.body.stat() if reply.error == rawclient.OK else None
            client.close_session()
        return state

    def mode(self, host: ManagedMachine) -> str | None:
        """Does not wait for a machine that is switched off."""
        return super().mode(host) if host.is_running() else None

    def ask(self, command: str) -> list[Any]:
        """The lines of JSON that a command prints for the administrator."""
        output = self.workstation.run(f"aviary {command} {ADMIN} --json 2> /dev/null")
        return [json.loads(line) for line in output.splitlines()]

    def assert_as_described(self) -> None:
        """Compares the ensemble and the machines with the inventory, without the playbook's help."""
        (status,) = self.ask("ensemble status")
        self.assertEqual(sorted(self.members), sorted(re.split("[=:]", each["line"])[1] for each in status["members"]))
        self.assertEqual((len(self.members) - 1) // 2, status["mayFail"])

        present = {name: limits for name, limits in self.tenants.items() if limits.get("state") != "absent"}
        listed = {row["name"]: row["limits"] for row in self.ask("tenant list") if not row["blocked"]}
        # The backup's certificate has a subtree too.
        listed.pop("backup", None)
        self.assertEqual(present, listed)

        for name in self.members:
            self.assert_runs(self.machine(name), "aviary")
            self.assert_configured(self.machine(name))
        for name in self.keepers:
            self.assert_runs(self.machine(name), "aviary-backup")
        for machine in map(self.machine, {*self.retired, *self.keepers} - {*self.members}):
            if machine.is_running():
                machine.run("! systemctl is-active aviary && ! systemctl is-enabled aviary")

    def assert_runs(self, machine: ManagedMachine, unit: str) -> None:
        machine.run(f"""set -x; systemctl is-enabled {unit}
            test /proc/$(systemctl show --property MainPID --value {unit})/exe -ef /usr/bin/aviary
            test "$(dpkg-query -Wf '${{Version}} ${{db:Status-Status}}' aviary)" = \
                '{packages.version(self.package)} installed'
            test ! -e /usr/sbin/policy-rc.d""")

    def assert_configured(self, machine: ManagedMachine) -> None:
        with self.send_word(machine, b"conf") as link:
            in_force = dict(re.findall(r"(?m)^(.*?)=(.*)$", link.makefile().read()))
        for key in self.settings.keys() & in_force.keys():
            self.assertEqual(str(self.settings[key]), in_force[key], f"{key} on {machine.name}")

        for file in (self.orders / machine.name).glob("*.pem"):
            self.assertEqual(file.read_text().strip(), machine.run(f"cat /etc/aviary/{file.name}").strip(), file)

    def hand_out_certificates(self) -> None:
        """Gives the running applications their current files."""
        for file in self.orders.glob("clients/*/*"):
            target = self.deployed / file.parent.name / file.name
            target.parent.mkdir(parents=True, exist_ok=True)
            os.replace(shutil.copy(file, self.deployed / "next"), target)

    def connect_string(self) -> str:
        return ",".join(f"{address}:{SECURE_PORT}" for _, _, address in SERVERS.values())

    def start_applications(self) -> None:
        """kazoo and Curator each hold a lock and write, as two tenants."""
        self.start_writer()
        self.writer.interval_seconds = WRITE_SECONDS
        curator = CuratorWriter(self)
        self.addCleanup(curator.stop)
        curator.start()
        self.writers = [self.writer, curator]

    def assert_nothing_lost(self) -> None:
        for writer in self.writers:
            self.assert_kept(writer)

        # The backup follows the ensemble too, wherever its members are now.
        for name in self.keepers if self.writers else ():
            search = f"aviary log {BACKUP} | grep /app/{self.writer.acknowledged[-1]}"
            harness.wait_until(lambda name=name, search=search: self.machine(name).attempt(search).returncode == 0,
                               2 * WAIT_SECONDS, "that the backup has the last write")
