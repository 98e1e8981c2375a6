"""A server that several applications share."""

import contextlib
import threading

import harness
from harness import rawclient, wait_until
from harness.marks import needs_kazoo, timed

LIMIT_REACHED = -1


def metric(server, name):
    lines = dict(line.split("\t") for line in rawclient.ask(server.address, "mntr").splitlines())
    return int(lines[f"zk_{name}"])


@contextlib.contextmanager
def flood(server, connections):
    """Clients that keep the server's queue of turns full."""
    stop = threading.Event()

    def run():
        client = server.client()
        while not stop.is_set():
            client.socket.sendall(b"".join(client.encode(rawclient.GET_DATA, record) for _ in range(20)))
            for _ in range(20):
                client.receive()
        client.close_session()

    record = rawclient.watch_record("/large")
    threads = [threading.Thread(target=run) for _ in range(connections)]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        stop.set()
        for thread in threads:
            thread.join()


@timed
class Tenants(harness.ServerCase):
    settings = (
        "tenant.slow.path=/slow",
        "tenant.slow.bytesPerSecond=1",
        "tenant.few.path=/few",
        "tenant.few.ephemerals=2",
        "tenant.paced.path=/paced",
        "tenant.paced.requestsPerSecond=2",
        "minSessionTimeout=1000",
    )

    def test_requests_above_a_rate_wait_longer_than_the_session_timeout_and_all_succeed(self):
        client = self.server.client(timeout_milliseconds=2000, ping_seconds=0.5)
        client.create("/slow", flags=rawclient.EPHEMERAL)
        for _ in range(20):
            client.send(rawclient.GET_DATA, rawclient.watch_record("/slow"))
        self.assertEqual([client.receive().error for _ in range(20)], [rawclient.OK] * 20)
        self.assertEqual(metric(self.server, "slow_tenant_delayed_requests"), 20)
        self.assertEqual(metric(self.server, "slow_tenant_ephemerals"), 1)
        client.close_session()

    @needs_kazoo
    def test_kazoo_stays_connected_while_its_requests_wait(self):
        client = harness.optional("kazoo.client").KazooClient(self.server.hosts, timeout=4)
        client.start(15)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        states = []
        client.add_listener(states.append)
        results = [client.exists_async("/paced") for _ in range(13)]
        self.assertEqual([result.get(timeout=30) for result in results], [None] * 13)
        self.assertEqual(states, [])

    def test_an_ephemeral_node_over_the_limit_is_refused_and_counted(self):
        client = self.server.client()
        client.create("/few")
        errors = [client.create(f"/few/{name}", flags=rawclient.EPHEMERAL).error for name in "abc"]
        self.assertEqual(errors, [rawclient.OK, rawclient.OK, LIMIT_REACHED])
        self.assertEqual(metric(self.server, "few_tenant_refusals"), 1)
        client.close_session()
        self.assertEqual(metric(self.server, "few_tenant_ephemerals"), 0)

    def test_a_busy_server_closes_the_session_of_a_client_that_hangs_up_at_once(self):
        observer = self.server.client()
        observer.create("/large", bytes(500_000))
        clients = [self.server.client(timeout_milliseconds=40_000) for _ in range(30)]
        for number, client in enumerate(clients):
            client.create(f"/leaving-{number}", flags=rawclient.EPHEMERAL)
        with flood(self.server, 4):
            for client in clients:
                client.send(rawclient.CLOSE_SESSION)
                client.abandon()
            wait_until(lambda: metric(self.server, "ephemerals_count") == 0, what="the end of the sessions")
        self.assertEqual(metric(self.server, "stale_sessions_expired"), 0)
        observer.close_session()
