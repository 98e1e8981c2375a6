"""What an operator may do with backups and data directories, and what must hold whatever that is.

Two mistakes are left out, because the files show no trace of them: a server that starts on a lone snapshot, and a
disk that is rolled back to an earlier copy of itself.
"""

import dataclasses
import datetime
import itertools
import json
import pathlib
import shutil
import subprocess
import tempfile
import urllib.request

import harness
from harness import rawclient, tools
from harness.drawn import Scenario, step
from harness.operated_site import LAYOUTS, LOGIN, WAIT_SECONDS, OperatedSite, aviary, stored_paths, succeed

ONE = ("0", "1", "2")
SOME = ("all", *ONE, "01", "12")
# A backup is chosen by its age, so that one of these exists however many there are.
AGES = (0, 1, 2)
LOCK = "/lock"


@dataclasses.dataclass
class Backup:
    path: pathlib.Path
    # The writes that a restore with status 0 must have.
    writes: set[str]
    # Whether a restore may fail: it has lost files, or has more than one history.
    may_fail: bool = False


class Mistakes(Scenario):
    layouts = LAYOUTS

    def begin(self, layout: str) -> None:
        self.folder = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(prefix="aviary-mistakes-")))
        self.site = OperatedSite(layout, self.folder)
        self.callback(self.site.close)
        self.numbers = itertools.count()

        # The acknowledged writes that the servers must have.
        self.writes: set[str] = set()
        self.backups: list[Backup] = []
        self.unchecked: list[Backup] = []
        self.has_deleted = False

        self.continuous: Backup | None = None
        self.follower: subprocess.Popen[bytes] | None = None
        self.callback(self.stop_following)

        # Three sessions take turns with the lock. The first is its holder, if there is one.
        self.sessions: list[object] = [None] * 3
        self.is_held = False
        self.site.start()

    def new_path(self) -> pathlib.Path:
        return self.folder / f"made-{next(self.numbers)}"

    def backup(self, age: int) -> Backup | None:
        return self.backups[-1 - age % len(self.backups)] if self.backups else None

    def add(self, backup: Backup) -> None:
        self.backups.append(backup)
        self.unchecked.append(backup)

    def take(self, *words: object, writes: set[str], may_fail: bool = False) -> None:
        """Runs `aviary backup`, whose result counts only with status 0."""
        path = self.new_path()
        run = aviary("backup", *words, path)
        assert run.returncode == 0 or may_fail, f"backup {words} fails: {run.stderr}"
        if run.returncode == 0:
            self.add(Backup(path, set(writes), may_fail))

    def go_back_to(self, writes: set[str]) -> None:
        """The servers have given up their history, as the operator knows."""
        self.writes = {path for path in writes if path.startswith("/w")}
        if self.continuous:
            self.continuous.may_fail = True

    # Steps

    @step(weight=3, kind=("files", "all files", "network", "stopped", "http"), who=ONE)
    def back_up(self, kind: str, who: str) -> None:
        server, = self.site.chosen(who)
        if kind == "files":
            self.take(server.configuration, writes=self.writes)
        elif kind == "all files":
            self.take("--all", server.configuration, writes=self.writes, may_fail=self.has_deleted)
        elif kind == "network":
            self.take("--server", server.hosts, *LOGIN, writes=self.writes)
        elif kind == "stopped":
            self.site.stop([server])
            self.take(server.data, "--log-dir", self.site.directories(server)[-1], writes=self.writes)
            self.site.start()
        else:
            self.download(server)

    def download(self, server: harness.Server) -> None:
        address = f"http://127.0.0.1:{self.site.admin_ports[server]}/commands/snapshot"
        request = urllib.request.Request(address, headers={"Authorization": f"digest {harness.SUPER_USER}"})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
            path = self.new_path() / response.headers.get_filename()
            path.parent.mkdir()
            path.write_bytes(response.read())
        self.add(Backup(path, set(self.writes)))

    @step(weight=3)
    def follow(self) -> None:
        if self.follower:
            return
        if not self.continuous:
            self.continuous = Backup(self.folder / "continuous", set())
            self.backups.append(self.continuous)
        command = [tools.binary(), "backup", "--follow", self.continuous.path, "--server", self.site.hosts, *LOGIN]
        self.follower = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    @step()
    def stop_following(self) -> None:
        if self.follower:
            self.follower.kill()
            self.follower.wait()
        self.follower = None

    @step(weight=2, how=("cp", "backup", "backup --all"), age=AGES)
    def copy_backup(self, how: str, age: int) -> None:
        source = self.backup(age)
        if not source or source.path.is_file():
            return
        if how != "cp":
            return self.take(*how.split()[1:], source.path, writes=source.writes, may_fail=source.may_fail)

        # It may catch the files of a running backup at different moments.
        path = self.new_path()
        subprocess.run(["cp", "-a", source.path, path], stderr=subprocess.DEVNULL, check=False)
        self.add(Backup(path, set(source.writes), source.may_fail or source is self.continuous))

    @step(weight=2, age=AGES)
    def restore(self, age: int) -> None:
        source = self.backup(age)
        if not source:
            return
        self.site.stop(self.site.servers)

        # If the command asks for a history, the operator takes the oldest.
        candidates = [source.path, *sorted(source.path.glob("diverged-*"))]
        path, writes = next(((each, found) for each in candidates if (found := self.restored(each))), (None, None))
        if path and writes:
            configurations = [server.configuration for server in self.site.servers]
            for configuration in configurations:
                succeed("data", "set-aside", configuration)
            previews = [succeed("restore", path, each, "--dry-run", "--json") for each in configurations]
            epoch = max(json.loads(preview)["epoch"] for preview in previews)
            for configuration in configurations:
                succeed("restore", path, configuration, "--epoch", epoch)
            self.go_back_to(writes)
        self.site.start()

    @step(weight=2, age=AGES, over_old_files=(False, True))
    def start_on_backup(self, age: int, over_old_files: bool) -> None:
        source = self.backup(age)
        if not source or not (source.path / "version-2").exists():
            return
        self.site.stop(self.site.servers)
        saved = {each: self.new_path() for server in self.site.servers for each in self.site.directories(server)}
        for directory, copy in saved.items():
            shutil.copytree(directory, copy)
            if not over_old_files:
                shutil.rmtree(directory)
        for server in self.site.servers:
            subprocess.run(["cp", "-a", source.path / "version-2", server.data], check=True)

        if self.site.try_start():
            return self.go_back_to(self.served(self.site.servers[0]))
        self.site.stop(self.site.servers, "kill")
        for directory, copy in saved.items():
            shutil.rmtree(directory, ignore_errors=True)
            copy.rename(directory)
        self.site.start()

    @step(weight=2, who=SOME, pattern=("snapshot.*", "log.*", "[sl][no][ag]*.*", "*", ".", "emptied"),
          then=("stop", "back up and stop", "kill later"))
    def delete_files(self, who: str, pattern: str, then: str) -> None:
        servers = self.site.chosen(who)
        needed = [path for server in servers for path in (server.data / "version-2").glob("*Epoch")]
        for directory in [each for server in servers for each in self.site.directories(server)]:
            commands = {".": f"rm -rf {directory}", "emptied": f"truncate --no-create --size 0 {directory}/*"}
            subprocess.run(commands.get(pattern, f"rm -f {directory}/{pattern}"), shell=True, check=False)
        self.has_deleted = True
        self.write()

        def is_replaced() -> bool:
            return all(stored_paths(each.configuration) >= self.writes for each in servers) and all(
                path.exists() and path.stat().st_size for path in needed)

        if then == "back up and stop":
            self.take(servers[0].configuration, writes=self.writes, may_fail=True)
        if then == "kill later":
            harness.wait_until(is_replaced, 60, "that the servers have written new files")
        self.site.stop(servers, "kill" if then == "kill later" else "terminate")
        self.site.start()

    @step(age=AGES, kind=("log", "snapshot"), which=(-1, 0))
    def delete_from_backup(self, age: int, kind: str, which: int) -> None:
        backup = self.backup(age)
        if not backup:
            return
        if backup is self.continuous:
            self.stop_following()
        files = sorted(backup.path.glob(f"version-2/{kind}.*"), key=lambda path: int(path.suffix[1:], 16))
        if files:
            files[which].unlink()
            backup.may_fail = True
            self.unchecked.append(backup)

    @step(weight=2, who=SOME)
    def lose_disks(self, who: str) -> None:
        servers = self.site.chosen(who)
        self.site.stop(servers, "kill")
        for server in servers:
            for directory in self.site.directories(server):
                shutil.rmtree(directory)
        if servers == self.site.servers:
            self.go_back_to(set())
        self.site.start()

    @step(who=SOME, how=("terminate", "kill"), moves=(False, True))
    def restart(self, who: str, how: str, moves: bool) -> None:
        """With `moves`, each server starts on a copy of its files, as on a new disk."""
        servers = self.site.chosen(who)
        self.site.stop(servers, how)
        for directory in [each for server in servers for each in self.site.directories(server) if moves]:
            shutil.copytree(directory.rename(self.new_path()), directory)
        self.site.start()

    # What must hold

    def check(self) -> None:
        self.check_lock()
        self.write()
        for server in self.site.servers:
            lost = self.writes - self.served(server)
            assert not lost, f"a server has lost {sorted(lost)}"

        if self.continuous:
            self.await_follower(self.continuous)
            self.unchecked.append(self.continuous)
        while self.unchecked:
            self.check_backup(self.unchecked.pop())

    def session(self, server: harness.Server) -> rawclient.RawClient:
        client = self.site.connect(server)
        assert client, "a new session was refused"
        return client

    def write(self) -> None:
        def attempt() -> bool:
            path = f"/w{next(self.numbers)}"
            try:
                client = self.session(self.site.servers[0])
                assert client.create(path).error == rawclient.OK, f"cannot create {path}"
                self.writes.add(path)
                client.close_session()
            except OSError:
                # An election has ended the connection, so this write may or may not exist.
                return False
            return True

        harness.wait_until(attempt, WAIT_SECONDS, "that a write succeeds")

    def served(self, server: harness.Server) -> set[str]:
        client = self.session(server)
        with client.socket:
            reply = client.call(rawclient.GET_CHILDREN2, rawclient.watch_record("/")).body
            return {f"/{reply.text()}" for _ in range(reply.unpack(">i"))}

    def check_lock(self) -> None:
        """A holder whose session goes on must still own the lock. It then passes the lock to the next session.

        It names no zxid when it resumes. A server that has gone back turns it away only until others have written more.
        """
        server = self.site.servers[-1]
        holder = self.site.connect(server, self.sessions[0]) if self.is_held else None
        if holder:
            reply = holder.call(rawclient.EXISTS, rawclient.watch_record(LOCK))
            owner = reply.body.stat()["ephemeralOwner"] if reply.error == rawclient.OK else None
            assert owner == holder.session[0], "the lock has two holders: its holder's session goes on without it"
            holder.call(rawclient.DELETE, rawclient.version_record(LOCK))
            holder.abandon()

        self.sessions.append(self.sessions.pop(0))
        successor = self.site.connect(server, self.sessions[0]) or self.session(server)
        self.sessions[0] = successor.session
        self.is_held = successor.create(LOCK, flags=rawclient.EPHEMERAL).error == rawclient.OK
        assert self.is_held, "the lock has come back with an earlier holder"
        successor.abandon()

    def await_follower(self, backup: Backup) -> None:
        """The backup must keep each write that it has ever received, until the operator chooses a history."""
        if not self.follower:
            return
        mark = backup.path / "version-2" / "self-contained"

        def has_all() -> bool:
            assert self.follower and self.follower.poll() is None, "the continuous backup has ended"
            try:
                marked = mark.read_text().split()[6]
            except FileNotFoundError:
                return False
            return (self.restored(mark.parent, "--to-zxid", marked) or set()) >= self.writes

        harness.wait_until(has_all, WAIT_SECONDS, "that the continuous backup has every write")
        backup.writes |= self.writes

    def restored(self, source: pathlib.Path, *options: str) -> set[str] | None:
        """The paths that a restore gives; None unless its status is 0."""
        target = self.new_path()
        if aviary("restore", source, target, *options).returncode:
            return None
        paths = stored_paths(target)
        shutil.rmtree(target)
        assert LOCK not in paths, f"a restore of {source} keeps the lock's holder"
        return paths

    def check_backup(self, backup: Backup) -> None:
        paths = self.restored(backup.path)
        assert paths is not None or backup.may_fail, f"{backup.path} cannot be restored"

        later = (datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(hours=1)).isoformat("T", "seconds")
        for found in (paths, self.restored(backup.path, "--to-time", later)):
            lost = set() if found is None else backup.writes - found
            assert not lost, f"a restore of {backup.path.name} exits with 0, and lacks {sorted(lost)}"
