"""Rows that measure a command's own CPU time: the shell, the tools for files, the feed and the Swift client."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import threading
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, NamedTuple

import harness
from harness import rawclient

from ..servers import Failed
from . import serving, traffic
from .inputs import ALL_PERMISSIONS
from .relay import Relay
from .rig import TINY_SIZE, USER, Samples, Trial, log_in_with_sasl, sample, while_cheap
from .traffic import batch, chunks, play

# Stands for the server's address, or the relay's.
SERVER = "{server}"
ADMINISTRATOR = ("--server", SERVER, "--auth", f"digest:{harness.SUPER_USER}")
# Round trips are counted at this size.
DISTANT_NODES = 2000
LONGEST_RUN_SECONDS = 180
CLIENT_SECONDS = 0.25

Words = Sequence[object]


class Job(NamedTuple):
    words: Words
    # Takes the output, and raises Failed unless the work was done.
    check: Callable[[str], object]
    # Comes before each run.
    reset: Callable[[], object] = lambda: None
    status: int = 0


def runs(prepare: Callable[..., Job], *arguments: Any, of_server: bool = False) -> Callable[[Trial], Samples]:
    """Samples of a command's CPU time, or of its server's meanwhile."""

    def samples(trial: Trial) -> Samples:
        job = prepare(trial, *arguments)

        def cpu_seconds(address: str | None = None) -> float:
            job.reset()
            before = trial.server.cpu_seconds() if of_server else 0
            output, seconds = execute(trial, job.words, job.status, address)
            seconds = trial.server.cpu_seconds() - before if of_server else seconds
            job.check(output)
            return seconds

        counted = {}
        if SERVER in job.words and trial.size == DISTANT_NODES and not of_server:
            relay = Relay(trial.server.member.port)
            with relay.running() as address:
                cpu_seconds(address)
            counted["round_trips"] = relay.round_trips

        yield from while_cheap(lambda: sample(cpu_seconds(), trial.size) | counted)

    return samples


def execute(trial: Trial, words: Words, status: int = 0, address: str | None = None) -> tuple[str, float]:
    """Runs a command in the trial's folder. Returns all of its output, and its CPU seconds."""
    command = [address or trial.server.member.hosts if word == SERVER else str(word) for word in words]
    log = trial.folder / "output"
    with log.open("wb") as file:
        process = subprocess.Popen(command, cwd=trial.folder, stdin=subprocess.DEVNULL, stdout=file, stderr=file)

    watchdog = threading.Timer(LONGEST_RUN_SECONDS, process.kill)
    watchdog.start()
    try:
        _, ending, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(ending)
    finally:
        watchdog.cancel()
        process.kill()

    output = log.read_text(errors="replace")
    if process.returncode != status:
        raise Failed(f"the command ended with status {process.returncode}: {output[-300:].strip()}")
    return output, usage.ru_utime + usage.ru_stime


def aviary(trial: Trial, *words: object) -> Words:
    return [trial.build.program, *words]


def java(trial: Trial, main_class: str, *words: object) -> Words:
    return ["java", "-cp", trial.build.bench.options.apache / "*", f"org.apache.zookeeper.{main_class}", *words]


def shell(trial: Trial, *words: object) -> Words:
    if trial.build.is_apache:
        return java(trial, "ZooKeeperMain", "-server", SERVER, *words)
    return aviary(trial, "shell", "--quiet", "-server", SERVER, *words)


def remover(trial: Trial, name: str) -> Callable[[], None]:
    path = trial.folder / name
    return lambda: shutil.rmtree(path) if path.is_dir() else path.unlink(missing_ok=True)


# MARK: checks


def names_all(paths: Iterable[str], file: pathlib.Path | None = None) -> Callable[[str], None]:
    """Checks that the output, or the file, has the name of every node."""
    names = {path.rpartition("/")[2] for path in paths}

    def check(output: str) -> None:
        if missing := names - set(re.findall(r"\b[a-z]+-\d{7}", file.read_text() if file else output)):
            raise Failed(f"the output lacks {len(missing)} of {len(names)} nodes")

    return check


def counts(at_least: int) -> Callable[[str], None]:
    """Checks the count in a tool's JSON object, which may include the server's own nodes."""

    def check(output: str) -> None:
        found = re.search(r'"nodes": ?(\d+)', output)
        if not found or int(found[1]) < at_least:
            raise Failed(f"the command did not report {at_least} nodes: {output[-300:].strip()}")

    return check


# MARK: trees


class Subtree:
    """A tree on the trial's server, in one of three shapes.

    "plain" is a random tree. In "parents", each node has lost a child, as a used queue or lock has. In "acls", each
    has an ACL of its own.
    """

    def __init__(self, trial: Trial, shape: str = "plain") -> None:
        (self.client,) = trial.connect(1)
        self.top = f"/{trial.inputs.name()}"
        self.nodes = {self.top: b""} | trial.inputs.tree(self.top, trial.size - 1)
        self.creates = []
        for path, value in self.nodes.items():
            self.creates.append(traffic.create(path, value, acl=trial.inputs.acl(2 if shape == "acls" else 1)))
            if shape == "parents":
                self.creates += [traffic.create(f"{path}/gone"), traffic.delete(f"{path}/gone")]
        self.create()

    def exists(self) -> bool:
        return bool(self.client.call(*traffic.exists(self.top)[:2]).error == rawclient.OK)

    def create(self) -> None:
        if not self.exists():
            traffic.write_all(self.client, self.creates)

    def delete(self) -> None:
        traffic.write_all(self.client, [traffic.delete(path) for path in reversed(self.nodes)])

    def write(self, values: Mapping[str, bytes]) -> None:
        traffic.write_all(self.client, [traffic.put(path, value) for path, value in values.items()])

    def send(self, requests: Sequence[traffic.Request]) -> None:
        play(batch(self.client, part) for part in chunks(requests, 500))

    def check_values(self, _output: str) -> None:
        self.send([traffic.get(path, value) for path, value in self.nodes.items()])

    def check_acls(self, acl: traffic.ACL) -> None:
        self.send([traffic.get_acl(path, acl) for path in self.nodes])

    def set_acls(self, acl: traffic.ACL) -> None:
        self.send([traffic.set_acl(path, acl) for path in self.nodes])


# MARK: commands that visit a server's nodes


def listing(trial: Trial, *words: str) -> Job:
    tree = Subtree(trial)
    return Job(shell(trial, *words, tree.top), names_all(list(tree.nodes)[1:]))


def export(trial: Trial) -> Job:
    tree = Subtree(trial)
    check = names_all(list(tree.nodes)[1:], trial.folder / "lines")
    return Job(shell(trial, "export", tree.top, "lines"), check, remover(trial, "lines"))


def delete_all(trial: Trial) -> Job:
    tree = Subtree(trial)

    def check(_output: str) -> None:
        if tree.exists():
            raise Failed("the tree is still there")

    return Job(shell(trial, "deleteall", tree.top), check, tree.create)


def set_acls(trial: Trial) -> Job:
    tree, acl = Subtree(trial), trial.inputs.acl(2, "ipv4")
    words = shell(trial, "setAcl", "-R", tree.top, ",".join(f"{scheme}:{name}:cdrwa" for _, scheme, name in acl))
    return Job(words, lambda _: tree.check_acls(acl), lambda: tree.set_acls(rawclient.ANYONE))


def import_new(trial: Trial, shape: str) -> Job:
    tree = Subtree(trial, shape)
    execute(trial, shell(trial, "export", tree.top, "lines"))
    return Job(shell(trial, "import", tree.top, "lines"), tree.check_values, tree.delete)


def import_over(trial: Trial) -> Job:
    tree = Subtree(trial)
    execute(trial, shell(trial, "export", tree.top, "lines"))
    words = shell(trial, "import", "--overwrite", tree.top, "lines")
    return Job(words, tree.check_values, lambda: tree.write(dict.fromkeys(tree.nodes, b"")))


def restore_subtree(trial: Trial, shape: str) -> Job:
    tree = Subtree(trial, shape)
    execute(trial, aviary(trial, "backup", "saved", *ADMINISTRATOR))
    words = aviary(trial, "data", "restore-subtree", "saved", tree.top, "--server", SERVER)
    return Job(words, tree.check_values, tree.delete)


def close_tenant(trial: Trial) -> Job:
    tree = Subtree(trial)
    log_in_with_sasl(tree.client)
    closed = [(ALL_PERMISSIONS, "sasl", USER)]
    words = aviary(trial, "tenant", "add", tree.top[1:], "--identity", f"sasl:{USER}", "--close", *ADMINISTRATOR)
    return Job(words, lambda _: tree.check_acls(closed), lambda: tree.set_acls(rawclient.ANYONE))


def download(trial: Trial) -> Job:
    Subtree(trial)
    return Job(aviary(trial, "backup", "saved", "--json", *ADMINISTRATOR), counts(trial.size), remover(trial, "saved"))


def migrate_export(trial: Trial) -> Job:
    Subtree(trial)
    words = aviary(trial, "migrate", "export", "lines", "--json", "--server", SERVER)
    return Job(words, counts(trial.size), remover(trial, "lines"))


def migrate_import(trial: Trial) -> Job:
    execute(trial, migrate_export(trial).words)
    return Job(aviary(trial, "migrate", "import", "lines", "new", "--json"), counts(trial.size), remover(trial, "new"))


def changes(trial: Trial, resumes: bool) -> Job:
    """The nodes of a subtree, or a transaction for each of them after a cursor."""
    tree = Subtree(trial)
    words = aviary(trial, "changes", tree.top, "--once", *ADMINISTRATOR)
    if resumes:
        cursor = re.findall(r'"cursor":"([^"]+)"', execute(trial, words)[0])[-1]
        tree.send([traffic.put(path, value) for path, value in tree.nodes.items()])
        words = [*words, "--after", cursor]
    return Job(words, names_all(tree.nodes))


# MARK: commands that read a server's files


def on_files(trial: Trial, *words: str) -> Job:
    """`words` have {data} for the data directory, and may write to "new"."""
    data = serving.stored_with_snapshot(trial).server.member.data
    command = aviary(trial, *(word.format(data=data) for word in words), "--json")
    return Job(command, counts(trial.size), remover(trial, "new"))


def file_with_tree(stored: serving.StoredTree, kind: str) -> pathlib.Path:
    files: Iterable[pathlib.Path] = stored.server.member.data.glob(f"version-2/{kind}.*")
    # Logs are padded to one size, and the first has the tree.
    return min(files) if kind == "log" else max(files, key=os.path.getsize)


def print_file(trial: Trial, kind: str, main_class: str) -> Job:
    stored = serving.stored_with_snapshot(trial)
    file = file_with_tree(stored, kind)
    words = java(trial, main_class, file) if trial.build.is_apache else aviary(trial, kind, file)
    return Job(words, names_all(stored.nodes))


def compare_snapshots(trial: Trial) -> Job:
    """With that of a tiny tree, so that every node is a difference."""
    stored = serving.stored_with_snapshot(trial)
    left = file_with_tree(stored, "snapshot")
    right = file_with_tree(serving.stored_with_snapshot(trial, TINY_SIZE), "snapshot")
    is_same = left == right
    check = names_all([] if is_same else stored.nodes)
    if trial.build.is_apache:
        return Job(java(trial, "server.SnapshotComparer", "-l", left, "-r", right, "-b", 0, "-n", 0), check)
    return Job(aviary(trial, "snapshot", left, "--diff", right), check, status=0 if is_same else 1)


# MARK: the Swift client


def client(workload: str, option: str, scale: int = 1, depth: int = 1) -> Callable[[Trial], Samples]:
    """Samples of `aviary bench` on one connection. `option` gets the size times `scale`; "--size" makes it the unit."""

    def samples(trial: Trial) -> Samples:
        settings = {"--connections": 1, "--nodes": 10, "--depth": depth, "--warm-up": 0, option: trial.size * scale}
        options = [word for pair in settings.items() for word in pair]
        words = aviary(trial, "bench", SERVER, "--workload", workload, "--seconds", CLIENT_SECONDS, "--json", *options)
        while True:
            output, seconds = execute(trial, words)
            completed = json.loads(output[output.index("{") :])["completed"]
            if not completed:
                raise Failed("nothing was done in the time")
            yield sample(seconds, completed * (trial.size if option == "--size" else 1))

    return samples
