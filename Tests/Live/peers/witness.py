"""kazoo|c HOSTS PATH SESSION-SECONDS: reports what a client notices of a failover; see harness/witnesses.py."""

import ctypes
import os
import sys
import threading
import time
from typing import Any

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException

BEACON, LOG = "/beacon", f"{sys.argv[3]}/log"
SESSION_SECONDS = int(sys.argv[4])
changed = {BEACON: threading.Event(), LOG: threading.Event()}


def say(line: str) -> None:
    os.write(sys.stdout.fileno(), f"{line}\n".encode())


def disconnected() -> None:
    say("disconnected")
    for event in changed.values():
        event.set()


class Kazoo:
    def __init__(self, host: str, lock: str) -> None:
        # The test chooses the member, and times the servers: by default kazoo's own pauses double after each attempt.
        self.client = KazooClient(host, SESSION_SECONDS, use_ssl=True, ca="ca.pem", certfile="admin.pem",
                                  keyfile="admin.pem", randomize_hosts=False,
                                  connection_retry={"max_tries": -1, "max_delay": 0.5})
        self.client.start(SESSION_SECONDS)
        self.client.Lock(lock).acquire()
        self.client.add_listener(lambda state: None if state == "CONNECTED" else disconnected())

    def watch_beacon(self) -> int:
        return int(self.client.exists(BEACON, lambda _: changed[BEACON].set()).version)

    def watch_and_create(self) -> str:
        self.client.get_children(LOG, lambda _: changed[LOG].set())
        return str(self.client.create(f"{LOG}/n", sequence=True))

    def delete(self, path: str) -> None:
        self.client.delete(path)


class CClient:
    """Apache's multi-threaded C library. Debian builds it without TLS."""

    SESSION_EVENT, CONNECTED, SEQUENTIAL, EPHEMERAL_SEQUENTIAL = -1, 3, 2, 3
    # A Stat, as an array of 32-bit words.
    STAT_WORDS, VERSION_WORD = 18, 8

    def __init__(self, host: str, lock: str) -> None:
        self.library = ctypes.CDLL("libzookeeper_mt.so.2")
        # The test chooses the member.
        self.library.zoo_deterministic_conn_order(1)
        self.library.zookeeper_init.restype = ctypes.c_void_p
        signature = ctypes.CFUNCTYPE(None, ctypes.c_void_p, ctypes.c_int, ctypes.c_int, ctypes.c_char_p)
        self.watcher = signature(self.notified)
        self.handle = ctypes.c_void_p(
            self.library.zookeeper_init(host.encode(), self.watcher, SESSION_SECONDS * 1000, None, None, 0))
        self.create(f"{lock}/lock-", self.EPHEMERAL_SEQUENTIAL)

    def notified(self, _: int, kind: int, state: int, path: bytes) -> None:
        if kind != self.SESSION_EVENT:
            changed[path.decode()].set()
        elif state != self.CONNECTED:
            disconnected()

    def call(self, function: str, path: str, *arguments: Any) -> None:
        if code := self.library[function](self.handle, path.encode(), *arguments):
            raise ConnectionError(code)

    def create(self, path: str, mode: int) -> str:
        name = ctypes.create_string_buffer(256)
        acl = ctypes.byref(ctypes.c_int.in_dll(self.library, "ZOO_OPEN_ACL_UNSAFE"))
        self.call("zoo_create", path, b"", 0, acl, mode, name, len(name))
        return name.value.decode()

    def watch_beacon(self) -> int:
        stat = (ctypes.c_int32 * self.STAT_WORDS)()
        self.call("zoo_exists", BEACON, 1, stat)
        return int(stat[self.VERSION_WORD])

    def watch_and_create(self) -> str:
        self.call("zoo_get_children", LOG, 1, None)
        return self.create(f"{LOG}/n", self.SEQUENTIAL)

    def delete(self, path: str) -> None:
        self.call("zoo_delete", path, -1)


def run(client: Kazoo | CClient) -> None:
    changed[BEACON].set()
    while True:
        try:
            if changed[BEACON].is_set():
                changed[BEACON].clear()
                say(f"beacon {client.watch_beacon()}")
            changed[LOG].clear()
            node = client.watch_and_create()
            changed[LOG].wait()
            say(f"created {node[-10:]}")
            client.delete(node)
        except (KazooException, ConnectionError) as error:
            say(f"failed {error!r}")
            changed[BEACON].set()
        time.sleep(0.03)


if __name__ == "__main__":
    run((Kazoo if sys.argv[1] == "kazoo" else CClient)(sys.argv[2], f"{sys.argv[3]}/lock"))
