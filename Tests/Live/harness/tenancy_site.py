"""Three members from `aviary init`, the copies of its directory that a platform team has, and clients' sessions."""

import contextlib
import functools
import pathlib
import shutil
import ssl

import harness
from harness import ensembles, isolated, operations, rawclient, releases
from harness.operated_site import WAIT_SECONDS, succeed

MEMBERS = 3
FIRST_CLIENT = "app"
# Where a command runs: in the directory from `init`, in a colleague's older copy, or with only `clients/admin`.
DIRECTORY, OLDER_COPY, ONLY_ADMIN = "directory", "older copy", "only admin"
# Departures from the output of `init`. Small logs fit into memory, raw clients do not ping, and the reaper's default
# interval is a minute.
SETTINGS = ("preAllocSize=256", f"maxSessionTimeout={ensembles.KEPT_MILLISECONDS}",
            f"{ensembles.REAPER}={ensembles.REAPER_MILLISECONDS}")
# How long a serving member may turn a new session away. Shrinking waits that long for each sequence that fails so.
REFUSED_SECONDS = 30
# What a request that took effect gets when it is sent again.
REPEATED = {rawclient.CREATE: rawclient.NODE_EXISTS, operations.CREATE_CONTAINER: rawclient.NODE_EXISTS,
            rawclient.DELETE: rawclient.NO_NODE}

Request = tuple[int, bytes]

# A process never gives a port back, so a campaign would run out of them. Its sites follow each other, and can share.
base_port = functools.cache(isolated.free_base_port)


class Certificate:
    """What a client's folder holds now. It stays usable whatever happens to the files, as a team's copy does."""

    def __init__(self, folder: pathlib.Path, origin: str) -> None:
        self.origin = origin
        self.text = (folder / f"{folder.name}.pem").read_text()
        self.context = ssl.create_default_context(cafile=folder / "ca.pem")
        self.context.load_cert_chain(folder / f"{folder.name}.pem")

    def connect(self, member: isolated.Member, session: object = None) -> rawclient.RawClient:
        return rawclient.RawClient(member.secure_address, ensembles.KEPT_MILLISECONDS, session, limit=WAIT_SECONDS,
                                   tls=self.context)


class SharedSite:
    """Each server runs in a copy of its folder, so it gets a revocation list only if somebody copies it."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder
        self.places = {place: folder / place.replace(" ", "-") / "shared"
                       for place in (DIRECTORY, OLDER_COPY, ONLY_ADMIN)}
        self.directory = self.places[DIRECTORY]
        self.members: list[isolated.Member] = []
        self.former_members: list[isolated.Member] = []

        hosts = [f"127.0.0.{number + 1}" for number in range(MEMBERS)]
        self.directory.parent.mkdir()
        succeed("init", self.directory, "--servers", ",".join(hosts), "--clients", FIRST_CLIENT, "--port", base_port())
        for host in hosts:
            with open(self.directory / host / "zoo.cfg", "a", encoding="utf-8") as file:
                file.writelines(f"{line}\n" for line in SETTINGS)
            self.install(host)

        self.copy_directory()
        shutil.copytree(self.client_folder(DIRECTORY, "admin"), self.client_folder(ONLY_ADMIN, "admin"))

    def close(self) -> None:
        for member in self.members + self.former_members:
            member.stop()

    # The team's files

    def client_folder(self, place: str, name: str) -> pathlib.Path:
        return self.places[place] / "clients" / name

    def login(self, place: str = DIRECTORY) -> tuple[object, ...]:
        """The connection options of a command."""
        servers = ",".join(member.secure_hosts for member in self.members)
        return "--server", servers, "--client-dir", self.client_folder(place, "admin")

    def copy_directory(self) -> None:
        shutil.rmtree(self.places[OLDER_COPY], ignore_errors=True)
        shutil.copytree(self.directory, self.places[OLDER_COPY])

    def copy_revocations(self, place: str) -> None:
        for member in self.members:
            shutil.copy(self.places[place] / "authority/clients-crl.pem", member.directory)

    # Members

    def install(self, host: str) -> isolated.Member:
        self.members.append(isolated.Member(shutil.copytree(self.directory / host, self.folder / "machines" / host)))
        return self.members[-1]

    def start(self) -> None:
        """Starts the stopped members, and waits until all serve."""
        for member in self.members:
            if not member.is_running:
                member.spawn()
        harness.wait_until(lambda: all(member.mode() for member in self.members), WAIT_SECONDS, "that all serve")

    def start_new(self) -> None:
        self.start()
        releases.wait_for_closed_root(self.directory)

    def member_after(self, member: isolated.Member) -> isolated.Member:
        """Where a client goes next. A rolling restart thus gathers all clients on one member, the worst case."""
        running = [each for each in self.members if each.is_running]
        return next((each for each in running if each.identity > member.identity), running[0])

    @property
    def has_spare_machine(self) -> bool:
        return len(self.members + self.former_members) < isolated.MAXIMUM_SERVERS

    def replace_machine(self, old: isolated.Member) -> None:
        """Follows the manual's runbook for a machine with another name."""
        number, login = len(self.members + self.former_members) + 1, self.login()
        succeed("init", self.directory, "--servers", f"127.0.0.{number}")
        new = self.install(f"127.0.0.{number}")
        releases.start(new)

        succeed("ensemble", "replace", old.identity.split(".")[-1], f"{number}={new.settings[f'server.{number}']}",
                *login)
        self.members.remove(old)
        self.former_members.append(old)
        old.kill()
        self.start()
        succeed("certificates", "revoke", self.directory, old.identity)


class Session:
    """A session that outlives its connections, and restores its watches, as in a client library."""

    def __init__(self, site: SharedSite, certificate: Certificate, member: isolated.Member) -> None:
        self.site = site
        self.certificate = certificate
        self.first_member = self.member = member
        self.has_resumed = False
        self.watches: list[str] = []
        self.ephemerals: list[str] = []

        # A member may still count a connection that has just ended, so one refusal proves nothing.
        def attempt() -> rawclient.RawClient | None:
            with contextlib.suppress(OSError):
                return certificate.connect(member)
            return None

        what = f"that {member.identity} gives a session to the certificate {certificate.origin}"
        self.client: rawclient.RawClient = harness.wait_until(attempt, REFUSED_SECONDS, what)

    def call(self, request: Request) -> rawclient.Reply:
        """Sends the request again after each lost connection."""
        with contextlib.suppress(OSError):
            return self.call_once(request)

        what = f"that a session of the certificate {self.certificate.origin} resumes"
        reply: rawclient.Reply = harness.wait_until(lambda: self.resume_with(request), WAIT_SECONDS, what)
        if reply.error == REPEATED.get(request[0]):
            reply.error = rawclient.OK
        return reply

    def call_once(self, request: Request) -> rawclient.Reply:
        reply: rawclient.Reply = self.client.call(*request)
        return reply

    def resume_with(self, request: Request) -> rawclient.Reply | None:
        self.client.abandon()
        self.member, self.has_resumed = self.site.member_after(self.member), True
        try:
            self.client = self.certificate.connect(self.member, self.client.session)
            if self.watches:
                error = self.call_once(operations.watch_existing(self.watches)).error
                assert not error, f"{self.member.identity} answers {error} to restored watches on {self.watches}"
            return self.call_once(request)
        except rawclient.Refused:
            raise AssertionError(f"a session of the certificate {self.certificate.origin} has ended") from None
        except OSError:
            return None

    def succeed(self, request: Request, what: str) -> rawclient.Reader:
        reply = self.call(request)
        kind = "resumed" if self.has_resumed else "new"
        assert not reply.error, f"a {kind} session on {self.member.identity} cannot {what}: error {reply.error}"
        return reply.body

    def close(self) -> None:
        self.succeed(operations.sync(), "sync")
        self.client.close_session()
