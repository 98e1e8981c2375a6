"""Heavy writes for the hosts of a deployment, and clients that notice whether they disturb anyone."""

import concurrent.futures
import contextlib
import socket
import threading

from harness import bulk, operations, rawclient

VALUE = b"x" * 950_000
# Together they exceed the send queue of a link between members.
MANY_VALUES = 300
BULK_CONNECTIONS = 20
CREATES_PER_MULTI = 10_000
LONGEST_REPLY_SECONDS = 180
PING_SECONDS = 1


def connect(host):
    """A client with the longest session that default timeouts allow."""
    return host.client(limit=LONGEST_REPLY_SECONDS, timeout_milliseconds=40_000, ping_seconds=PING_SECONDS)


def send_all(host, requests, in_flight=1):
    """Sends (code, record) pairs in a session of their own, and checks that each succeeds."""
    client = connect(host)
    with contextlib.closing(client.socket):
        bulk.complete(client, requests, window=in_flight)
        client.close_session()


def overwrite(host, count, value=VALUE):
    send_all(host, [(rawclient.SET_DATA, rawclient.set_record("/", value))] * count)


def write_small(host, count):
    send_all(host, [(rawclient.SET_DATA, rawclient.set_record("/", b""))] * count, in_flight=count)


def fill(host, count):
    send_all(host, [(rawclient.CREATE, rawclient.create_record(f"/large{number}", VALUE)) for number in range(count)])


def bulk_load(hosts, connections=BULK_CONNECTIONS, multis=5):
    """Each connection pipelines its multis, each of which creates a parent with its children."""
    paths = ["/@@@@", *(f"/@@@@/{number}" for number in range(CREATES_PER_MULTI))]
    multi = rawclient.multi_record([(rawclient.CREATE, rawclient.create_record(path, b"")) for path in paths])

    def load(number):
        requests = [(rawclient.MULTI, multi.replace(b"@@@@", b"%02d%02d" % (number, part))) for part in range(multis)]
        send_all(hosts[number % len(hosts)], requests, in_flight=multis)

    with concurrent.futures.ThreadPoolExecutor(connections) as pool:
        list(pool.map(load, range(connections)))


class Bystanders:
    """An idle client on each host, for the length of a `with`. Afterwards `dropped` counts the disconnected ones."""

    def __init__(self, hosts):
        self.clients = [connect(host) for host in hosts]
        self.ending = threading.Event()
        self.pinger = threading.Thread(target=self.ping, daemon=True)
        self.dropped = 0

    def __enter__(self):
        self.pinger.start()
        return self

    def __exit__(self, error, *_):
        self.ending.set()
        self.pinger.join()
        for client in self.clients:
            try:
                if not error and client.call(rawclient.SYNC, rawclient.text("/")).error:
                    self.dropped += 1
            except OSError:
                self.dropped += 1
            client.abandon()

    def ping(self):
        while not self.ending.wait(PING_SECONDS):
            for client in self.clients:
                with contextlib.suppress(OSError):
                    client.socket.send(operations.PING_FRAME, socket.MSG_DONTWAIT)
