"""Each scenario takes a `Stage` and a size, and raises AssertionError if the outcome is wrong.

The size is a number of nodes or watches.
"""

import http.client
import re
import socket
import struct

from campaigns.long_steps.stage import SESSION_MILLISECONDS, WAIT_SECONDS
from harness import bulk, operations, rawclient
from harness.bulk import BATCH, STAMP, stamped
from harness.operations import create, multi

MILLION = 1_000_000
DAY_SECONDS = 86_400
MAXIMUM_CONNECTIONS = 10_000
SPARE_DESCRIPTORS = 200
WATCHES_OF_A_RECONNECTING_CLIENT = 100
WORDS = ("conf", "cons", "crst", "dirs", "dump", "envi", "gtmk", "hash", "isro", "mntr", "ruok", "srst", "srvr", "stat",
         "wait", "wchs", "wchc", "wchp")
OTHER_PAGES = ("/metrics", "/api/sessions", "/api/watches", "/api/state")
# These copy or replace the whole tree, and need an administrator.
SKIPPED_COMMANDS = ("/commands/snapshot", "/commands/restore")
NODE_CREATED = 1


def expect(what, expected, found):
    if found != expected:
        raise AssertionError(f"{what}: {found}, not {expected}")


def sweep(stage, size, name, make):
    """The nodes last an hour, and become due together when the servers' clocks jump by a day."""
    client = stage.client(stage.leader)
    before = bulk.monitored(stage.leader, "znode_count")
    batch = multi([create(f"/{STAMP}"), *(make(f"/{STAMP}/node-{number}") for number in range(BATCH))])
    bulk.complete(client, (stamped(batch, number) for number in range(size // BATCH)))
    parents = size // BATCH
    stage.wait_for("znode_count", before + parents * (BATCH + 1))
    with stage.measuring(f"{parents * BATCH} {name} expire"):
        stage.clock.become(clock_seconds=DAY_SECONDS)
        stage.wait_for("znode_count", before + parents)


def ttl_nodes(stage, size):
    stage.start()
    sweep(stage, size, "TTL nodes", lambda path: operations.create_with_ttl(path, 3_600_000))


def containers(stage, size):
    stage.start("znode.container.maxNeverUsedIntervalMs=3600000")
    sweep(stage, size, "containers", lambda path: create(path, flags=operations.CONTAINER))


def owners_of_ephemerals(stage, count):
    """Sessions with a batch of ephemeral nodes each, as pairs of a server and a client."""
    parents = [f"/service-{number}" for number in range(BATCH)]
    bulk.complete(stage.client(stage.leader), [multi(list(map(create, parents)))])
    batch = multi([create(f"{parent}/instance-{STAMP}", b"host:8080", rawclient.EPHEMERAL) for parent in parents])
    owners = []
    for number in range(count):
        server = stage.servers[number % len(stage.servers)]
        owners.append((server, stage.client(server)))
        bulk.complete(owners[-1][1], [stamped(batch, number)])
    stage.wait_for("ephemerals_count", count * BATCH)
    return owners


def sessions(stage, size):
    """Clients vanish together, as when a rack fails."""
    stage.start()
    owners = owners_of_ephemerals(stage, size // BATCH)
    # The sessions resume with a short timeout, which must still outlast this loop.
    timeout_milliseconds = 2000 + 3 * len(owners)
    clients = []
    with stage.measuring(f"{len(owners)} sessions with {BATCH} ephemeral nodes each expire"):
        for server, old in owners:
            old.abandon()
            clients.append(stage.client(server, timeout_milliseconds, session=old.session))
        for client in clients:
            client.socket.sendall(operations.PING_FRAME)
        stage.wait_for("ephemerals_count", 0)


def receive(connection):
    size = struct.unpack(">i", receive_exactly(connection, 4))[0]
    return receive_exactly(connection, size)


def receive_exactly(connection, size):
    data = b""
    while len(data) < size:
        if not (more := connection.recv(size - len(data))):
            raise AssertionError("a reconnecting client was dropped")
        data += more
    return data


def connect_all(stage, identities, watches):
    """Sends all handshakes before it reads an answer, and then all watches. Returns sockets and sessions."""
    connections, sessions = [], []
    for number, (session, password) in enumerate(identities):
        server = stage.servers[number % len(stage.servers)]
        connections.append(stage.enter_context(socket.create_connection(server.address, WAIT_SECONDS)))
        request = struct.pack(">iqiq", 0, 0, SESSION_MILLISECONDS, session) + rawclient.buffer(password) + b"\0"
        connections[-1].sendall(rawclient.buffer(request))
    for number, connection in enumerate(connections):
        answer = rawclient.Reader(receive(connection))
        sessions.append((answer.unpack(">iiq")[2], answer.buffer()))
        code, record = stamped(watches, number)
        connection.sendall(rawclient.buffer(struct.pack(">ii", 1, code) + record))
    expect("errors of setWatches", {rawclient.OK}, {rawclient.Reply(receive(each)).error for each in connections})
    return connections, sessions


def reconnects(stage, size):
    """All connections drop and resume at once, as when a load balancer restarts."""
    stage.start()
    count = min(size // WATCHES_OF_A_RECONNECTING_CLIENT, MAXIMUM_CONNECTIONS, stage.descriptors - SPARE_DESCRIPTORS)
    watches = operations.watch_missing(["/shared", *(f"/own/{STAMP}/{number}" for number in range(size // count - 1))])
    connections, before = connect_all(stage, [(0, bytes(16))] * count, watches)
    with stage.measuring(f"{count} connections with {size // count} watches each resume"):
        for connection in connections:
            connection.close()
        connections, after = connect_all(stage, before, watches)
        expect("sessions that were lost", 0, len(set(before) - set(after)))
        bulk.complete(stage.client(stage.leader), [create("/shared")])
        event = struct.pack(">ii", NODE_CREATED, 3) + rawclient.text("/shared")
        expect("events", {event}, {rawclient.Reply(receive(each)).body.data for each in connections})


def fetch(server, page):
    connection = http.client.HTTPConnection("127.0.0.1", server.admin_port, timeout=WAIT_SECONDS)
    try:
        connection.request("GET", page)
        response = connection.getresponse()
        expect(f"the status of {page}", 200, response.status)
        return response.read().decode()
    finally:
        connection.close()


def words(stage, size):
    """A monitoring agent asks the leader everything."""
    # Listing ten million watches takes longer than the default.
    stage.start("admin.exposePaths=true", f"admin.idleTimeout={WAIT_SECONDS * 1000}")
    leader, batches = stage.leader, size // BATCH
    ephemerals = BATCH * len(owners_of_ephemerals(stage, max(1, batches // 4)))
    watchers = [stage.client(leader) for _ in range(min(100, batches))]
    batch = operations.watch_missing([f"/jobs/{STAMP}/watched-{number}" for number in range(BATCH)])
    for number in range(batches):
        bulk.complete(watchers[number % len(watchers)], [stamped(batch, number)])
    watches = batches * BATCH
    # For the reports that grow with the data: a text, and how often it occurs in a complete answer.
    listings = {
        "wchs": (f"Total watches:{watches}\n", 1), "/commands/watch_summary": (f": {watches}", 2),
        **dict.fromkeys(("wchc", "wchp", "/commands/watches", "/commands/watches_by_path"), ("/watched-", watches)),
        **dict.fromkeys(("dump", "/commands/dump"), ("/instance-", ephemerals)),
    }

    def ask(name):
        answer = fetch(leader, name) if name.startswith("/") else rawclient.ask(leader.address, name, WAIT_SECONDS)
        expect(f"{name} is answered", True, bool(answer) or name == "hash")
        if name in listings:
            text, count = listings[name]
            expect(f"occurrences of {text!r} in {name}", count, answer.count(text))

    for name in listings:
        with stage.measuring(f"{name} on {watches} watches, {ephemerals} ephemeral nodes"):
            ask(name)
    commands = re.findall(r'href="(/commands/\w+)"', fetch(leader, "/commands"))
    expect("the list of commands has ruok", True, "/commands/ruok" in commands)
    groups = {"the other words": WORDS, "the other commands": commands} | {page: [page] for page in OTHER_PAGES}
    for group, names in groups.items():
        with stage.measuring(group):
            for name in names:
                if name not in listings and name not in SKIPPED_COMMANDS:
                    ask(name)
    with stage.measuring(f"{len(watchers)} connections with {watches} watches close"):
        for watcher in watchers:
            watcher.abandon()
        stage.wait_for("watch_count", 0)


ALL = {each.__name__: each for each in (ttl_nodes, containers, sessions, reconnects, words)}
