"""A standalone server or three members on loopback, as an operator and an application see them."""

import json
import pathlib
import subprocess

import harness
from harness import ensembles, rawclient, tools

LAYOUTS = ("standalone", "log directory", "three members")
LOGIN = ("--auth", f"digest:{harness.SUPER_USER}")
WAIT_SECONDS = 90


def aviary(*words: object) -> subprocess.CompletedProcess[str]:
    command = [tools.binary(), *map(str, words)]
    return subprocess.run(command, text=True, capture_output=True, timeout=WAIT_SECONDS, check=False)


def succeed(*words: object) -> str:
    run = aviary(*words)
    assert run.returncode == 0, f"aviary {' '.join(map(str, words))} exits with {run.returncode}: {run.stderr}"
    return run.stdout


def stored_paths(source: pathlib.Path) -> set[str]:
    """The paths in the latest state of some files; none if that cannot be built."""
    run = aviary("snapshot", source, "--replay", "--json")
    return {json.loads(line).get("path") for line in run.stdout.splitlines()} if run.returncode == 0 else set()


class OperatedSite:
    def __init__(self, layout: str, folder: pathlib.Path) -> None:
        self.ensemble = None
        self.log_folders: list[pathlib.Path] = []
        if layout == "three members":
            self.ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3, directory=folder)
            self.servers: list[harness.Server] = list(self.ensemble.members)
        else:
            self.servers = [harness.Server(ensembles.SETTINGS, directory=folder)]
        if layout == "log directory":
            self.log_folders = [folder / "logs"]

        # One sequence downloads more snapshots than the default allows.
        self.admin_ports = {server: harness.free_port() for server in self.servers}
        for server, port in self.admin_ports.items():
            lines = ["admin.enableServer=true", "admin.serverAddress=127.0.0.1", f"admin.serverPort={port}",
                     "admin.rateLimiterIntervalInMS=0", *(f"dataLogDir={logs}" for logs in self.log_folders)]
            text = server.configuration.read_text().replace("admin.enableServer=false\n", "")
            server.configuration.write_text(text + "\n".join(lines) + "\n")
        self.hosts = ",".join(server.hosts for server in self.servers)

    def close(self) -> None:
        for server in self.servers:
            server.stop()
        if self.ensemble:
            self.ensemble.stop()

    def chosen(self, who: str) -> list[harness.Server]:
        """`who` is "all", or the positions of some members, as in "02". A standalone server stands for each."""
        return self.servers if who == "all" or not self.ensemble else [self.servers[int(digit)] for digit in who]

    def directories(self, server: harness.Server) -> list[pathlib.Path]:
        return [folder / "version-2" for folder in (server.data, *self.log_folders)]

    def stop(self, servers: list[harness.Server], how: str = "terminate") -> None:
        processes = [server.process for server in servers if server.process]
        for process in processes:
            getattr(process, how)()
        for process in processes:
            process.wait(WAIT_SECONDS)

    def has_ended(self, server: harness.Server) -> bool:
        return server.process is None or server.process.poll() is not None

    def try_start(self) -> bool:
        """Starts the stopped servers. Returns whether all serve, or else one has refused its files."""
        for server in filter(self.has_ended, self.servers):
            server.spawn()

        def is_settled() -> bool:
            answers = (rawclient.try_ask(server.address, "srvr") for server in self.servers)
            return any(map(self.has_ended, self.servers)) or all("Mode: " in answer for answer in answers)

        harness.wait_until(is_settled, WAIT_SECONDS, "that all servers serve")
        return not any(map(self.has_ended, self.servers))

    def start(self) -> None:
        assert self.try_start(), "a server does not start:\n" + "".join(each.log_tail(4) for each in self.servers)

    def connect(self, server: harness.Server, session: object = None) -> rawclient.RawClient | None:
        """A client whose server has every acknowledged write; None if `session` has ended."""

        def attempt() -> list[rawclient.RawClient | None]:
            try:
                client = server.client(timeout_milliseconds=ensembles.KEPT_MILLISECONDS, session=session)
                client.call(rawclient.SYNC, rawclient.text("/"))
            except rawclient.Refused:
                return [None]
            except OSError:
                return []
            return [client]

        found: list[rawclient.RawClient | None] = harness.wait_until(attempt, WAIT_SECONDS, "that a client connects")
        return found[0]
