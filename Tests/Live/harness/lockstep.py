"""A relay that counts a client's round trips, and lets a test act between two of its requests."""

import contextlib
import select
import socket
import threading
from collections.abc import Callable

QUIET_SECONDS = 0.01


class Lockstep:
    """Holds back the replies until every request has one, and the client has nothing more to send.

    `before` gets each request before the server does. If it returns True, the connection is cut after that request.
    """

    def __init__(self, address: tuple[str, int], before: Callable[[bytes], bool] = lambda _: False) -> None:
        self.address, self.before, self.round_trips = address, before, 0
        self.listener = socket.create_server(('127.0.0.1', 0))
        self.hosts = f'127.0.0.1:{self.listener.getsockname()[1]}'
        self.thread = threading.Thread(target=self._accept, daemon=True)
        self.thread.start()

    def close(self) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)
        self.thread.join(10)
        self.listener.close()

    def _accept(self) -> None:
        while True:
            try:
                client, _ = self.listener.accept()
            except OSError:
                return
            with client, socket.create_connection(self.address) as server, contextlib.suppress(OSError):
                for end in client, server:
                    end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self._serve(client, server)

    def _serve(self, client: socket.socket, server: socket.socket) -> None:
        while True:
            requests = [_frame(client)]
            while select.select([client], [], [], QUIET_SECONDS)[0]:
                requests.append(_frame(client))

            for request in requests:
                is_last = self.before(request)
                server.sendall(request)
                if is_last:
                    return

            replies = [_frame(server) for _ in requests]
            self.round_trips += 1
            client.sendall(b''.join(replies))


def _frame(source: socket.socket) -> bytes:
    header = source.recv(4, socket.MSG_WAITALL)
    length = int.from_bytes(header, 'big')
    body = source.recv(length, socket.MSG_WAITALL) if length else b''
    if len(header) + len(body) < 4 + length:
        raise ConnectionError('closed')
    return header + body
