"""Clients that are large, but innocent. No safeguard should act on them."""

import contextlib
import enum
import os
import pathlib
import ssl
import struct
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import harness
from campaigns.compare.observation import Tally
from harness import bulk, loads, operations, rawclient
from harness.deployment import Host
from peers.recipes import PEER

SECURE_PORT = 2281
SESSION_MILLISECONDS, PING_SECONDS = 40_000, 10
CONNECTING_AT_ONCE = 30
# The controller's nodes, in parents of 1,000.
TABLES, CONTROLLER_ATTEMPTS = 500, 3
# A member measures its memory every second.
MEASURED_SECONDS = 2
PASSWORD_CLIENTS = 50
PARTS, PART_BYTES, HOLDER_RATE, LONGEST_HOLD_SECONDS = 20, 900_000, "20mbit", 120

Session = tuple[int, bytes]


class Seat(NamedTuple):
    host: Host
    client: rawclient.RawClient


class Failure(enum.Enum):
    REFUSED = enum.auto()
    EXPIRED = enum.auto()

    def count(self, tally: Tally) -> None:
        tally.refused_sessions += self is Failure.REFUSED
        tally.lost_sessions += self is Failure.EXPIRED


def connect(host: Host, tls: ssl.SSLContext, session: Session | None = None) -> rawclient.RawClient:
    return rawclient.RawClient((host.ip, SECURE_PORT), SESSION_MILLISECONDS, session, limit=30, tls=tls)


def find_seat(hosts: list[Host], first: int, tls: ssl.SSLContext, session: Session | None) -> Seat | Failure:
    """Tries each member once."""
    for offset in range(len(hosts)):
        host = hosts[(first + offset) % len(hosts)]
        try:
            return Seat(host, connect(host, tls, session))
        except rawclient.Refused:
            if session:
                return Failure.EXPIRED
        except OSError:
            continue
    return Failure.REFUSED


def is_served(client: rawclient.RawClient) -> bool:
    try:
        client.send(*operations.exists("/"))
        while (reply := client.receive()).xid != client.xid:
            pass
    except OSError:
        return False
    return bool(reply.error == rawclient.OK)


class IdleFleet:
    """Sessions with TLS that only ping."""

    def __init__(self, tls: ssl.SSLContext, tally: Tally) -> None:
        self.tls, self.tally = tls, tally
        self.seats: list[Seat] = []
        self.last_ping = time.monotonic()

    def join(self, hosts: list[Host], sessions: list[Session | None]) -> None:
        """Resumes the sessions, evenly spread. None opens a new one."""
        with ThreadPoolExecutor(CONNECTING_AT_ONCE) as pool:
            for seat in pool.map(lambda at: find_seat(hosts, at, self.tls, sessions[at]), range(len(sessions))):
                if isinstance(seat, Seat):
                    self.seats.append(seat)
                else:
                    seat.count(self.tally)
                self.keep_alive()

    def move(self, stopped: Host, others: list[Host]) -> None:
        moving = [seat.client for seat in self.seats if seat.host is stopped]
        self.seats = [seat for seat in self.seats if seat.host is not stopped]
        for client in moving:
            client.abandon()
        self.join(others, [client.session for client in moving])

    def keep_alive(self) -> None:
        if time.monotonic() > self.last_ping + PING_SECONDS:
            self.last_ping = time.monotonic()
            for seat in self.seats:
                with contextlib.suppress(OSError):
                    seat.client.socket.sendall(operations.PING_FRAME)

    def count_disconnects(self) -> None:
        self.tally.disconnects += sum(not is_served(seat.client) for seat in self.seats)

    def close(self) -> None:
        for seat in self.seats:
            seat.client.abandon()


def control(hosts: list[Host], tls: ssl.SSLContext, tally: Tally) -> None:
    """One client watches every node. When it is closed, it sets its watches again at the next member."""
    parent = f"/controller-tables-{bulk.STAMP}-7a1c-4e5b-9d20-000000000000-replicas-replica-01.site.test-parts"
    paths = [f"{parent}/20260102_{number:06}_{number:06}_0" for number in range(bulk.BATCH)]
    creates = operations.multi([operations.create(path) for path in (parent, *paths)])
    loads.send_all(hosts[0], (bulk.stamped(creates, table) for table in range(TABLES)), in_flight=4)
    watches = operations.watch_existing(paths)
    session = None
    for attempt in range(CONTROLLER_ATTEMPTS):
        if isinstance(seat := find_seat(hosts, 1 + attempt, tls, session), Failure):
            seat.count(tally)
            return
        session = seat.client.session
        with contextlib.closing(seat.client.socket), contextlib.suppress(OSError):
            bulk.complete(seat.client, [operations.sync()])
            bulk.complete(seat.client, (bulk.stamped(watches, table) for table in range(TABLES)))
            time.sleep(MEASURED_SECONDS)
            if is_served(seat.client):
                if (count := seat.host.monitored("watch_count")) < TABLES * bulk.BATCH:
                    raise AssertionError(f"the controller's member has only {count} watches")
                return
        tally.disconnects += 1


def change_password(host: Host, tls: ssl.SSLContext, tally: Tally) -> None:
    """Clients at one address send their old password and their new one. Their user is in the ACL of the root."""
    acl = [(31, "digest", operations.digest_id("app", "new"))]
    root_acl = rawclient.text("/") + rawclient.acl_list(acl + rawclient.ANYONE) + struct.pack(">i", -1)
    secret = rawclient.create_record("/secret", b"", acl=acl)
    loads.send_all(host, [(operations.SET_ACL, root_acl), (rawclient.CREATE, secret)])

    def can_read(_: int) -> bool:
        with contextlib.suppress(OSError):
            client = connect(host, tls)
            with contextlib.closing(client.socket):
                for password in ("old", "new"):
                    client.authenticate("digest", f"app:{password}")
                return bool(client.call(*operations.get("/secret")).error == rawclient.OK)
        return False

    with ThreadPoolExecutor(CONNECTING_AT_ONCE) as pool:
        tally.refused_sessions += list(pool.map(can_read, range(PASSWORD_CLIENTS))).count(False)


def swift_client(program: str) -> pathlib.Path:
    """The RecipePeer that was built with a server, or else this build's."""
    built = (peer for peer in (pathlib.Path(program).with_name("RecipePeer"), PEER) if peer.exists())
    return next(built, harness.ROOT / ".build/release/RecipePeer")


def hold_lock(host: Host, peer: pathlib.Path, credentials: pathlib.Path, tally: Tally) -> None:
    """A Swift client with a lock pipelines the reads of a small index and of large parts, over a narrow link."""
    parts = [operations.create(f"/files/part{number}", bytes(PART_BYTES)) for number in range(PARTS)]
    loads.send_all(host, [operations.create("/files"), operations.create("/files/index"), *parts])
    host.narrow_clients(HOLDER_RATE)
    variables = {"AVIARY_CA": "ca.pem", "AVIARY_CERT": "admin.pem", "SWIFT_BACKTRACE": "enable=no"}
    run = subprocess.run([peer.resolve(), f"{host.ip}:{SECURE_PORT}", "transfer", "/files", "reads"], cwd=credentials,
                         env=os.environ | variables, capture_output=True, text=True, timeout=LONGEST_HOLD_SECONDS)
    # The client of an earlier release prints the name of the case.
    if "member id was lost" in run.stderr or "lockLost" in run.stderr:
        tally.lost_sessions += 1
    elif run.returncode or not run.stdout.startswith(f"{PARTS * PART_BYTES}\n"):
        raise AssertionError(f"the holder failed: {run.stdout}{run.stderr}")
    tally.disconnects += "reconnected" in run.stdout
