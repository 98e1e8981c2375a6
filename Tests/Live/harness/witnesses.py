"""Stock clients that report what they notice of a failover.

A witness has a session of 30 s at one member, holds PATH/lock, and watches /beacon. In a loop it watches PATH/log,
creates a sequential node there, waits for the event, and deletes the node. It never retries a write. It prints
`beacon VERSION`, `created NUMBER`, `failed ERROR` and `disconnected`. A missed event stops one of the first two.
"""

import os
import pathlib
import subprocess
import sys
import threading
import time

import peers
from harness.deployment import Host
from harness.marks import CURATOR_JARS
from harness.tls import JAVA
from peers.recipes import PEER

KINDS = ("curator", "kazoo", "c", "swift")
SESSION_SECONDS = 30


def curator(name: str, credentials: pathlib.Path) -> list[str]:
    """The command of a Java peer that uses TLS. It must run in the directory of its credentials."""
    lines = (credentials / "client.properties").read_text().splitlines()
    flags = [f"-D{line}" for line in lines if line and not line.startswith("#")]
    return [*JAVA, *flags, *peers.java_class(name, CURATOR_JARS)]


def roaming(kind: str, hosts: list[Host], path: str, session_seconds: int) -> list[str]:
    """The command of a kazoo or C witness that tries these members in order."""
    servers = ",".join(f"{host.ip}:2281" if kind == "kazoo" else host.hosts for host in hosts)
    return [sys.executable, str(peers.FOLDER / "witness.py"), kind, servers, path, str(session_seconds)]


class Witness:
    def __init__(self, kind: str, host: Host, credentials: pathlib.Path) -> None:
        self.host, self.path = host, f"/{kind}{host.number}"
        self.beacon = self.created = -1
        self.create_times: list[float] = []
        # The lines about failed calls and lost connections.
        self.disturbances: list[str] = []
        # Sequence numbers that show a lost or a repeated write.
        self.wrong: list[str] = []
        client = host.client()
        for node in ("", "/lock", "/log"):
            client.create(self.path + node)
        client.close_session()
        self.process = subprocess.Popen(
            self.command(kind, credentials), cwd=credentials, text=True, stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL, env=os.environ | {"AVIARY_CA": "ca.pem", "AVIARY_CERT": "admin.pem"})
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def command(self, kind: str, credentials: pathlib.Path) -> list[str]:
        secure = f"{self.host.ip}:2281"
        if kind == "curator":
            return [*curator("CuratorWitness", credentials), secure, self.path]
        if kind == "swift":
            return [str(PEER), secure, "witness", self.path]
        return roaming(kind, [self.host], self.path, SESSION_SECONDS)

    def read(self) -> None:
        # The calls since the last create that may or may not have created a node.
        unknown = 0
        for line in self.process.stdout or ():
            word, _, value = line.strip().partition(" ")
            if word == "beacon":
                self.beacon = int(value)
            elif word == "created":
                if not 0 < int(value) - self.created <= unknown + 1:
                    self.wrong.append(f"{self.path}: {value} after {self.created}")
                self.create_times.append(time.monotonic())
                self.created, unknown = int(value), 0
            elif word in ("failed", "disconnected"):
                self.disturbances.append(line.strip())
                unknown += word == "failed"

    def stop(self) -> None:
        self.process.kill()
        self.reader.join()
        self.process.communicate()
