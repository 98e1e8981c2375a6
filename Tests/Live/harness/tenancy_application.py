"""A tenant's application. It uses as much as its limits allow, and fails the test if it is not served."""

import dataclasses
import itertools
from collections.abc import Callable

from harness import isolated, operations, rawclient
from harness.operations import QUOTA_EXCEEDED, SYSTEM_ERROR
from harness.tenancy_site import MEMBERS, Certificate, Request, Session, SharedSite

DATA_NODES = ("a", "b", "c")
# What an application takes where it has no limit: on each member, or of ephemeral nodes in all.
UNLIMITED_USE = 3
# The quotas have room for the data nodes and the ephemeral ones, also while the limit of those is tried.
QUOTA_NODES, QUOTA_BYTES = 12, 1024

# How much of a limit a session takes.
Measure = Callable[[Session], int]


def connections(_: Session) -> int:
    return 1


def watches(session: Session) -> int:
    return len(session.watches)


@dataclasses.dataclass(frozen=True)
class Limits:
    """0 is no limit."""

    connections: int = 0
    watches: int = 0
    ephemerals: int = 0
    has_quota: bool = False

    def options(self) -> tuple[object, ...]:
        return ("--connections", self.connections, "--watches", self.watches, "--ephemerals", self.ephemerals,
                "--nodes", QUOTA_NODES * self.has_quota, "--bytes", QUOTA_BYTES * self.has_quota)


@dataclasses.dataclass
class Subtree:
    """It outlives a tenant that is removed without its data."""

    top: str
    is_container: bool = False
    data: dict[str, bytes] = dataclasses.field(default_factory=dict)

    def populate(self, session: Session) -> None:
        for path in (f"{self.top}/{name}" for name in DATA_NODES):
            session.succeed(operations.create(path, b"first"), f"create {path}")
            self.data[path] = b"first"


class Application:
    """A tenant from its addition to its removal. A name that returns is another application."""

    def __init__(self, site: SharedSite, subtree: Subtree, identity: str) -> None:
        self.site = site
        self.subtree = subtree
        self.identity = identity
        self.limits = Limits()
        self.certificates: list[Certificate] = []
        self.sessions: list[Session] = []
        self.numbers = itertools.count()

    def abandon(self) -> None:
        for session in self.sessions:
            session.client.abandon()

    def new_path(self) -> str:
        return f"{self.subtree.top}/n{next(self.numbers)}"

    def start(self) -> None:
        """Opens one session. It deletes what a predecessor's sessions have left, which would count for its quota."""
        session = self.open(self.site.members[0])
        session.succeed(operations.sync(), "sync")
        for path in self.children() - set(self.subtree.data):
            session.succeed(operations.delete(path), f"delete {path}, which its predecessor has left")
        if not self.subtree.data:
            self.subtree.populate(session)

    def stop(self) -> None:
        while self.sessions:
            self.sessions.pop().close()

    def open(self, member: isolated.Member) -> Session:
        self.sessions.append(Session(self.site, self.certificates[-1], member))
        return self.sessions[-1]

    def children(self) -> set[str]:
        top = self.subtree.top
        listing = self.sessions[0].succeed(operations.children(top), f"list {top}")
        return {f"{top}/{name}" for name in operations.names(listing)}

    def delete_data(self) -> None:
        for path in self.subtree.data:
            self.sessions[0].succeed(operations.delete(path), f"delete {path}")
        self.subtree.data.clear()

    # Use and limits

    def on(self, member: isolated.Member) -> list[Session]:
        return [session for session in self.sessions if session.member is member]

    def begun_on(self, member: isolated.Member) -> list[Session]:
        return [session for session in self.on(member) if session.first_member is member]

    def spare(self, measure: Measure, limit: int, member: isolated.Member) -> int:
        """What sessions that begin on the member may still take. In all, a tenant keeps to a limit for each member."""
        here, everywhere = sum(map(measure, self.begun_on(member))), sum(map(measure, self.sessions))
        return min(limit - here, limit * MEMBERS - everywhere)

    def refusable(self, measure: Measure, limit: int, member: isolated.Member) -> list[Session]:
        """The member's sessions that have used up their allowance."""
        unmoved = [session for session in self.on(member) if not session.has_resumed]
        if limit and sum(map(measure, self.on(member))) >= limit * MEMBERS:
            return self.on(member)
        return unmoved if limit and sum(map(measure, unmoved)) >= limit else []

    @property
    def ephemeral_count(self) -> int:
        return sum(len(session.ephemerals) for session in self.sessions)

    def fits(self, limits: Limits) -> bool:
        counted = ((connections, limits.connections), (watches, limits.watches))
        spares = [self.spare(measure, limit, member) for measure, limit in counted for member in self.site.members
                  if limit]
        return min(spares, default=0) >= 0 and not 0 < limits.ephemerals < self.ephemeral_count

    def fill(self) -> None:
        """Opens sessions, sets watches and creates ephemeral nodes, up to the limits."""
        for member in self.site.members:
            for _ in range(self.spare(connections, self.limits.connections or UNLIMITED_USE, member)):
                self.open(member)

            for path, session in itertools.product(self.subtree.data, self.begun_on(member)):
                has_room = self.spare(watches, self.limits.watches or UNLIMITED_USE, member) > 0
                if has_room and path not in session.watches:
                    session.succeed(operations.get(path, watch=True), f"watch {path} within {self.limits}")
                    session.watches.append(path)

        missing = (self.limits.ephemerals or UNLIMITED_USE) - self.ephemeral_count
        for session in itertools.islice(itertools.cycle(reversed(self.sessions)), missing):
            path = self.new_path()
            session.succeed(operations.create(path, flags=rawclient.EPHEMERAL), f"create {path} within {self.limits}")
            session.ephemerals.append(path)

    # What must hold

    def check_is_served(self) -> None:
        within = f"within {self.limits}"
        for session in self.sessions:
            self.check_reads(session, watching=[])
            for path in session.ephemerals:
                session.succeed(operations.get(path), f"find its ephemeral node {path}")

        # These writes fire every watch, so that setting one again counts against the limit.
        paths = list(self.subtree.data)
        for number in range(max(len(paths), len(self.sessions))):
            path, value = paths[number % len(paths)], f"{next(self.numbers)}".encode()
            session = self.sessions[number % len(self.sessions)]
            session.succeed(operations.set_data(path, value), f"write {path} {within}")
            self.subtree.data[path] = value

        for session in self.sessions:
            self.check_reads(session, session.watches)

    def check_reads(self, session: Session, watching: list[str]) -> None:
        session.succeed(operations.sync(), f"sync for {self.subtree.top} within {self.limits}")
        for path, value in self.subtree.data.items():
            verb = "watch" if path in watching else "read"
            found = session.succeed(operations.get(path, path in watching), f"{verb} {path} within {self.limits}")
            assert found.buffer() == value, f"{path} has lost its value"

    def check_is_limited(self) -> None:
        """Asks for one more of everything. Call it after `fill`."""
        for member in self.site.members:
            if self.refusable(connections, self.limits.connections, member):
                error = first_error(self.certificates[-1], member, operations.get(self.subtree.top))
                assert error in (None, SYSTEM_ERROR), f"a connection beyond {self.limits} gets {error}"
            for session in self.refusable(watches, self.limits.watches, member):
                error = session.call(operations.exists(self.new_path(), watch=True)).error
                assert error == SYSTEM_ERROR, f"a watch beyond {self.limits} gets {error}"

        # After an election, the ephemeral nodes of the other sessions may not count.
        if self.limits.ephemerals:
            self.check_creates_end(self.limits.ephemerals + 1, rawclient.EPHEMERAL, SYSTEM_ERROR)
        if self.limits.has_quota:
            self.check_creates_end(QUOTA_NODES - len(self.children()), 0, QUOTA_EXCEEDED)
            error = self.sessions[0].call(operations.set_data(self.subtree.top, bytes(QUOTA_BYTES + 1))).error
            assert error == QUOTA_EXCEEDED, f"a write beyond the quota gets {error}"

    def check_creates_end(self, attempts: int, flags: int, refusal: int) -> None:
        session, paths = self.sessions[0], [self.new_path() for _ in range(attempts)]
        errors = [session.call(operations.create(path, flags=flags)).error for path in paths]
        assert errors[-1] == refusal, f"creates with the flags {flags} beyond {self.limits} get {errors}"

        for path, error in zip(paths, errors, strict=True):
            if not error:
                session.succeed(operations.delete(path), f"delete {path}")


def first_error(certificate: Certificate, member: isolated.Member, request: Request,
                session: object = None) -> int | None:
    """The code of the reply on a new connection; None if the member turns the connection away."""
    try:
        client = certificate.connect(member, session)
        with client.socket:
            error: int = client.call(*request).error
            return error
    except TimeoutError:
        raise
    except (OSError, rawclient.Refused):
        return None
