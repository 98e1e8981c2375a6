"""Counts a command's round trips to its server."""

import collections
import contextlib
import select
import socket
import socketserver
import threading
import time
from collections.abc import Iterator
from typing import Any

ROUND_TRIP_SECONDS = 0.02
# A command that waits for each node would take minutes. Without the delay, its count can only come out higher.
MAXIMUM_DELAYED_ROUND_TRIPS = 100
READ_BYTES = 1 << 20


class Relay(socketserver.ThreadingTCPServer):
    """A link that delays replies, and finds the longest chain of requests that each followed the last one's reply."""

    daemon_threads = True

    def __init__(self, server_port: int) -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.server_port = server_port
        # The longest chain that has reached the server, and the longest that has come back.
        self.requested = self.round_trips = 0

    @contextlib.contextmanager
    def running(self) -> Iterator[str]:
        """Gives the address for the command."""
        with self:
            threading.Thread(target=self.serve_forever, args=(ROUND_TRIP_SECONDS,)).start()
            try:
                yield f"127.0.0.1:{self.server_address[1]}"
            finally:
                self.shutdown()

    def finish_request(self, request: Any, client_address: Any) -> None:
        with socket.create_connection(("127.0.0.1", self.server_port)) as server, contextlib.suppress(OSError):
            for end in request, server:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            threading.Thread(target=self.pass_requests, args=(request, server), daemon=True).start()
            self.delay_replies(server, request)

    def pass_requests(self, client: socket.socket, server: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := client.recv(READ_BYTES):
                self.requested = self.round_trips + 1
                server.sendall(data)
            server.shutdown(socket.SHUT_WR)

    def delay_replies(self, server: socket.socket, client: socket.socket) -> None:
        held: collections.deque[tuple[float, int, bytes]] = collections.deque()
        sources = [server]
        while sources or held:
            wait = held[0][0] - time.monotonic() if held else None
            if wait is not None and wait <= 0:
                _, chain, data = held.popleft()
                self.round_trips = max(self.round_trips, chain)
                client.sendall(data)
            elif select.select(sources, [], [], wait)[0]:
                delay = ROUND_TRIP_SECONDS if self.round_trips < MAXIMUM_DELAYED_ROUND_TRIPS else 0
                if data := server.recv(READ_BYTES):
                    held.append((time.monotonic() + delay, self.requested, data))
                else:
                    sources = []
