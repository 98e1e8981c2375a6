"""Readers of the change feed, and continuous backups."""

import contextlib
import json
import re
import subprocess
import threading
import urllib.parse

import harness
from harness import admin, ensembles, manual, roundtrip, wait_until
from harness.tools import ToolCase, binary

SUPER = ("--auth", f"digest:{harness.SUPER_USER}")
LOGIN = f"digest {harness.SUPER_USER}"
# A purge after every hundred transactions, or fewer.
QUICK_PURGES = "snapCount=100"


def subtree(server, path):
    """In the form of the manual's reader."""
    return {
        name: {"value": node["data"] or b"", "owner": f"0x{owner % 2**64:x}" if owner else None}
        for name, node in roundtrip.read(server, path).items()
        for owner in [node["stat"]["ephemeralOwner"]]
    }


def wait_until_synced(backup, zxid):
    """Waits until the continuous backup in this directory has marked the zxid as synced."""
    mark = backup / "version-2/self-contained"
    wait_until(lambda: mark.exists() and int(re.search(r"0x(\w+)", mark.read_text())[1], 16) >= zxid, 60)


class Mirror(threading.Thread):
    """Runs the reader that docs/changes.md prints."""

    def __init__(self, admins, path):
        super().__init__(daemon=True)
        self.errors, self.copy, self.failure = [], None, None
        self.may_run, self.is_stopped = threading.Event(), False
        self.may_run.set()
        program = {}
        exec(re.search(r"(?ms)^```python\n(.*?)^```", manual.section("changes.md", "Over HTTP"))[1], program)
        program["logging"] = self
        self.trees = program["follow"]([f"127.0.0.1:{each.port}" for each in admins], path, LOGIN)

    def warning(self, _format, _server, line):
        self.errors.append(line["error"])
        self.may_run.wait()
        if self.is_stopped:
            raise SystemExit

    def run(self):
        try:
            for tree in self.trees:
                self.copy = {path: dict(node) for path, node in tree.items()}
                self.may_run.wait()
                if self.is_stopped:
                    return
        except Exception as error:
            self.failure = error

    def stop(self):
        self.is_stopped = True
        self.may_run.set()

    def wait_for(self, tree):
        wait_until(lambda: self.failure or self.copy == tree, 60, "that the copy equals the tree")
        if self.failure:
            raise self.failure


class Command:
    """A running command that prints JSON lines."""

    def __init__(self, output, *words):
        self.output = output
        with open(output, "wb") as file, open(f"{output}.errors", "wb") as errors:
            self.process = subprocess.Popen([binary(), *map(str, words)], stdout=file, stderr=errors)

    def lines(self):
        return [json.loads(line) for line in self.output.read_text().split("\n")[:-1]]

    def wait_for(self, **fields):
        def found():
            has_ended = self.process.poll() is not None
            line = next((line for line in self.lines() if fields.items() <= line.items()), None)
            if has_ended and not line:
                raise AssertionError(f"ended without {fields}: {self.lines()[-3:]} {self.errors()}")
            return line

        return wait_until(found, 60, f"that a line has {fields}")

    def errors(self):
        return self.output.with_name(f"{self.output.name}.errors").read_text()

    def kill(self):
        self.process.kill()
        self.process.wait(30)


class FeedCase(ToolCase):
    commands = 0

    def standalone(self, *settings):
        server, self.http = admin.standalone(harness.SUPER_DIGEST, *settings)
        self.addCleanup(server.stop)
        return server.start()

    def ensemble(self, *settings, leader=ensembles.AVIARY):
        members, admins = admin.ensemble(3)
        self.addCleanup(members.stop)
        self.admins = list(admins.values())
        for member in members.members:
            with open(member.configuration, "a", encoding="utf-8") as file:
                file.writelines(f"{line}\n" for line in settings)
                if member.identity == 3 and leader != ensembles.AVIARY:
                    file.write("admin.enableServer=false\n")
        members[3].become(leader)
        return members.start()

    @contextlib.contextmanager
    def writing(self, writer):
        writer.start()
        try:
            yield
        finally:
            writer.stop()

    def spawn(self, *words):
        self.commands += 1
        command = Command(self.folder / f"output-{self.commands}", *words)
        self.addCleanup(command.kill)
        return command

    def changes(self, server, path, *words, code=0, login=SUPER):
        """The lines up to now."""
        text = self.ends(code, "changes", path, "--once", "--server", server.hosts, *login, *words)
        return [json.loads(line) for line in text.splitlines()]

    def request(self, login=LOGIN, http=None, **query):
        """A response whose lines have not been read yet."""
        connection = wait_until((http or self.http).connect)
        self.addCleanup(connection.close)
        headers = {"Authorization": login} if login else {}
        connection.request("GET", f"/api/changes?{urllib.parse.urlencode(query)}", headers=headers)
        response = connection.getresponse()
        self.addCleanup(response.close)
        return response

    def refusal(self, **query):
        with contextlib.closing(self.request(**query)) as response:
            return response.status, json.loads(response.readline()).get("error")
