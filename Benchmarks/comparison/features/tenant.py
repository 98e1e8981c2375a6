"""Three members as `aviary init` deploys them, with a tenant that has every limit and a quota."""

import itertools
import os
import pathlib
import re
import ssl
import subprocess
import tempfile
from collections.abc import Sequence

import harness
from harness import initialized, rawclient

from ..bench import Bench
from ..servers import LONGEST_START_SECONDS, Failed

NAME, ROOT = "app", "/app"
IDENTITY = f"CN={NAME},O=bench"
# So high that the load never meets them, although each request is counted.
LIMITS = ("requestsPerSecond", "bytesPerSecond", "connections", "watches", "ephemerals")
LIMIT = 2_000_000_000


class TenantEnsemble:
    """Apache runs in the same folders. It ignores the limits, the inherited ACLs and the session secret."""

    def __init__(self, bench: Bench, program: str, folder: pathlib.Path) -> None:
        self.program, self.folder = program, pathlib.Path(tempfile.mkdtemp(dir=folder), "bench")
        self.processes: list[subprocess.Popen[bytes]] = []
        bench.started.append(self)

        self.run("init", self.folder, "--servers", "localhost,localhost,localhost", "--clients", NAME)
        self.configurations = sorted(self.folder.glob("*/zoo.cfg"))
        files = [*self.configurations, *self.folder.rglob("servers.txt")]
        ports = sorted({port for file in files for port in initialized.PORTS.findall(file.read_text())})
        free = dict(zip(ports, bench.ports.take(len(ports)), strict=True))
        for file in files:
            file.write_text(initialized.PORTS.sub(lambda match: str(free[match[0]]), file.read_text()))

        self.plain_ports = self.ports("clientPort")
        self.secure_ports = itertools.cycle(self.ports("secureClientPort"))
        keys = self.folder / "clients" / NAME
        self.context = ssl.create_default_context(cafile=keys / "ca.pem")
        self.context.load_cert_chain(keys / f"{NAME}.pem")

    def start(self, command: str, settings: Sequence[str]) -> None:
        lines = [*settings, "admin.enableServer=false", "maxClientCnxns=0", f"tenant.{NAME}.identity=x509:{IDENTITY}"]
        lines += [f"tenant.{NAME}.{limit}={LIMIT}" for limit in LIMITS]
        for file in self.configurations:
            file.write_text("\n".join([file.read_text(), *lines, ""]))
            log = file.with_name("server.log")
            self.processes.append(harness.launch(command, file, log, file.parent, env=os.environ))
        try:
            harness.wait_until(self.is_serving, LONGEST_START_SECONDS, "the members to serve")
        except harness.TooLong as error:
            self.kill()
            raise Failed(f"{error}\n{log.read_text()[-2000:]}") from None

        shell = ("shell", "--client-dir", self.folder / "clients" / "admin")
        # Apache and older releases do not make the tenant's subtree by themselves.
        if NAME not in re.findall(r"\w+", self.run(*shell, "ls", "/")):
            self.run(*shell, "create", ROOT, "", f"x509:{IDENTITY}:cdrwa")
        self.run(*shell, "setquota", "-N", str(LIMIT), ROOT)
        self.run(*shell, "setquota", "-B", str(LIMIT), ROOT)

    def ports(self, key: str) -> list[int]:
        return [int(re.findall(rf"(?m)^{key}=(\d+)", file.read_text())[0]) for file in self.configurations]

    def is_serving(self) -> bool:
        return all("Mode: " in rawclient.try_ask(("127.0.0.1", port), "srvr") for port in self.plain_ports)

    def run(self, *words: str | pathlib.Path) -> str:
        result = subprocess.run([self.program, *words], capture_output=True, text=True, check=False)
        if result.returncode:
            raise Failed(f"aviary {words[0]}: {result.stderr.strip()}")
        return result.stdout

    def kill(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait()
