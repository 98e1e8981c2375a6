"""The servers that rows share, and what a row is given to measure one of them at one size."""

import contextlib
import functools
import hashlib
import itertools
import pathlib
import re
import shlex
import ssl
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, Literal, TypeVar

import harness
from harness import bulk, options, rawclient
from harness.rawclient import RawClient

from ..bench import Bench
from ..sections import storage, tls
from ..servers import Failed
from . import tenant, traffic
from .inputs import Inputs

Sample = dict[str, Any]
Samples = Iterator[Sample]
Shared = TypeVar("Shared")
# One of the two servers or the ensemble that rows share, or a new server.
Place = Literal["plain", "tls", "tenant", "own"]

CONNECTIONS = 16
# Sessions are idle while other servers have their turn.
SESSION_MILLISECONDS = 600_000
LONGEST_REPLY_SECONDS = 60
LONGEST_REPEATED_SECONDS = 1.0
# A process at this size shows what it costs apart from its nodes.
TINY_SIZE = 10
# The time of a compiler thread that has ended could not be told from the server's.
FIXED_COMPILERS = "-XX:-UseDynamicNumberOfCompilerThreads"
USER, PASSWORD = "bench", "secret"
SETTINGS = (
    *storage.LOGS,
    f"maxSessionTimeout={SESSION_MILLISECONDS}",
    "extendedTypesEnabled=true",
    "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
    harness.SUPER_DIGEST,
)


def sample(cpu_seconds: float, units: float) -> Sample:
    return {"cpu_us_per_op": round(cpu_seconds * 1e6 / units, 4)}


def while_cheap(take: Callable[[], Sample]) -> Samples:
    """One sample, and more until a second has passed. A long one varies little anyway."""
    spent = 0.0
    while spent < LONGEST_REPEATED_SECONDS:
        began = time.monotonic()
        taken = take()
        spent += time.monotonic() - began
        yield taken


class Build:
    """Apache or a build of Aviary, with the servers and files that its rows share."""

    def __init__(self, bench: Bench, name: str, folder: str) -> None:
        self.bench, self.name, self.folder = bench, name, pathlib.Path(folder).resolve()
        self.is_apache: bool = harness.is_apache(bench.servers[name])
        self.made: dict[object, Any] = {}

    @property
    def program(self) -> str:
        """The `aviary` of the server's command, whose tools are measured too."""
        words: list[str] = shlex.split(self.bench.servers[self.name])
        if "server" not in words[1:]:
            raise Failed("its command has no `aviary server`")
        program = words[words.index("server", 1) - 1]
        return str(pathlib.Path(program).resolve()) if "/" in program else program

    def once(self, key: object, make: Callable[[], Shared]) -> Shared:
        if key not in self.made:
            self.made[key] = make()
        made: Shared = self.made[key]
        return made


class Service:
    """The processes that a row loads, and the way to them."""

    def __init__(
        self, build: Build, pids: Sequence[int], ports: Iterator[int], context: ssl.SSLContext | None, root: str = ""
    ) -> None:
        self.pids, self.ports, self.context, self.root = pids, ports, context, root
        self.is_cold = build.is_apache
        threads = [thread for pid in pids for thread in pathlib.Path(f"/proc/{pid}/task").iterdir() if build.is_apache]
        self.compilers = [thread for thread in threads if "Compiler" in (thread / "comm").read_text()]

    def compiler_seconds(self) -> float:
        return sum(int((thread / "schedstat").read_text().split()[0]) for thread in self.compilers) / 1e9

    def cpu_seconds(self) -> float:
        """Without Java's compiler, which a server that has run for days no longer needs."""
        return sum(map(bulk.cpu_seconds, self.pids)) - self.compiler_seconds()

    def connect(self) -> RawClient:
        address = ("127.0.0.1", next(self.ports))
        return RawClient(address, SESSION_MILLISECONDS, limit=LONGEST_REPLY_SECONDS, tls=self.context)


def tenant_service(build: Build, folder: pathlib.Path) -> Service:
    bench = build.bench
    ensemble = tenant.TenantEnsemble(bench, bench.options.program if build.is_apache else build.program, folder)
    # Debian's Netty, which the other rows with TLS prefer, is too old for TLS between Apache's members.
    command = bench.servers[build.name].replace("{heap}", "2g").replace("java ", f"java {FIXED_COMPILERS} ", 1)
    ensemble.start(command, [*bench.options.set, *storage.LOGS, f"maxSessionTimeout={SESSION_MILLISECONDS}"])
    pids = [process.pid for process in ensemble.processes]
    return Service(build, pids, ensemble.secure_ports, ensemble.context, tenant.ROOT)


class Server(Service):
    """A secure port makes Apache use Netty on all of its ports, so the other rows have a server without one."""

    def __init__(self, build: Build, folder: pathlib.Path, place: Place) -> None:
        bench, self.is_secure = build.bench, place == "tls"
        self.secure_port, self.admin_port = bench.ports.take(2)
        command, settings = (tls.commands(bench) if self.is_secure else bench.servers)[build.name], list(SETTINGS)
        if self.is_secure:
            settings += [*options.tls_settings(self.secure_port), harness.NETTY_FACTORY]
        if place == "own":
            # These rows count no time of writes, and need not wait for the disk.
            settings.append("forceSync=no")

        logins = build.folder / "jaas.conf"
        module = "org.apache.zookeeper.server.auth.DigestLoginModule"
        logins.write_text(f'Server {{ {module} required user_{USER}="{PASSWORD}"; }};\n')
        login_setting = f"java.security.auth.login.config={logins}"
        if build.is_apache:
            flags = shlex.join([f"-D{login_setting}", FIXED_COMPILERS])
            command = command.replace("java ", f"java {flags} ", 1)
        else:
            settings += [login_setting, "admin.enableServer=true", "admin.serverAddress=127.0.0.1"]
            settings.append(f"admin.serverPort={self.admin_port}")

        (self.member,) = bench.ensemble(build.name, command, 1, folder, settings=settings, heap=storage.HEAP).members
        port = self.secure_port if self.is_secure else self.member.port
        context = options.shared_tls_context() if self.is_secure else None
        super().__init__(build, [self.member.process.pid], itertools.repeat(port), context)


class Trial(contextlib.ExitStack):
    """One row at one size on one build. Its end removes its sessions and nodes, so that rows do not affect others."""

    def __init__(self, build: Build, place: Place, size: int, seed: str) -> None:
        super().__init__()
        self.build, self.place, self.size = build, place, size
        self.inputs = Inputs(seed)

    @functools.cached_property
    def folder(self) -> pathlib.Path:
        return pathlib.Path(self.enter_context(self.build.bench.folder("trial"))).resolve()

    @functools.cached_property
    def server(self) -> Server:
        # Apache takes seconds to start, and none of its tools depends on the rest of the tree.
        if self.place == "own" and not self.build.is_apache:
            server = Server(self.build, self.folder, self.place)
            self.callback(server.member.stop)
            return server

        return self.build.once(self.place, lambda: Server(self.build, self.build.folder / self.place, self.place))

    @functools.cached_property
    def service(self) -> Service:
        if self.place == "tenant":
            return self.build.once(self.place, lambda: tenant_service(self.build, self.build.folder))
        return self.server

    def connect(self, count: int = CONNECTIONS) -> list[RawClient]:
        clients = [self.service.connect() for _ in range(count)]

        def close(failure: object, *_: object) -> None:
            # After a failure, a connection may be in the middle of a reply.
            for client in clients:
                (client.abandon if failure else client.close_session)()

        self.push(close)
        return clients

    def create(self, nodes: Mapping[str, bytes], acl: traffic.ACL = rawclient.ANYONE) -> None:
        (client,) = self.connect(1)
        traffic.write_all(client, [traffic.create(path, value, acl=acl) for path, value in nodes.items()])
        self.callback(traffic.write_all, client, [traffic.delete(path) for path in reversed(list(nodes))])

    def top(self) -> str:
        path = f"{self.service.root}/{self.inputs.name()}"
        self.create({path: b""})
        return path

    def leaves(self, count: int, acl: traffic.ACL = rawclient.ANYONE) -> tuple[str, dict[str, bytes]]:
        """A new parent, and its children with their values."""
        parent = self.top()
        nodes = self.inputs.leaves(parent, count)
        self.create(nodes, acl)
        return parent, nodes


def log_in_with_sasl(client: RawClient) -> None:
    """DIGEST-MD5, as in RFC 2831."""
    challenge = client.call(traffic.SASL, rawclient.buffer(b"")).body.text()
    offered = dict(re.findall(r'(\w+)="([^"]*)"', challenge))
    realm, nonce, own_nonce, count = offered["realm"], offered["nonce"], "benchmark", "00000001"
    uri = f"zookeeper/{realm}"

    secret = hashlib.md5(f"{USER}:{realm}:{PASSWORD}".encode()).digest()
    key = hashlib.md5(secret + f":{nonce}:{own_nonce}".encode()).hexdigest()
    target = hashlib.md5(f"AUTHENTICATE:{uri}".encode()).hexdigest()
    proof = hashlib.md5(":".join([key, nonce, count, own_nonce, "auth", target]).encode()).hexdigest()

    quoted = {"username": USER, "realm": realm, "nonce": nonce, "cnonce": own_nonce, "digest-uri": uri}
    fields = [*(f'{name}="{value}"' for name, value in quoted.items()), f"nc={count}", "qop=auth", f"response={proof}"]
    if error := client.call(traffic.SASL, rawclient.text(",".join(fields))).error:
        raise Failed(f"the SASL login was refused with error {error}")
