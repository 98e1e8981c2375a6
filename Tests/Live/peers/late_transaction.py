"""A relay in front of an OVSDB server, which delays the first transaction as a slow network could.

usage: late_transaction.py TCP-PORT DATABASE-SOCKET

It prints `holding` when it has the transaction, and delivers it on SIGUSR1, even if its sender is gone by then.
Then it prints the database's answer. All other traffic passes.
"""

import json
import select
import signal
import socket
import sys
import threading

READ_BYTES = 1 << 16
first_transaction = threading.Lock()
release = threading.Event()


def is_complete(message: bytes) -> bool:
    try:
        json.loads(message)
    except ValueError:
        return False
    return True


def deliver_late(transaction: bytes, client: socket.socket, database: socket.socket) -> None:
    while not is_complete(transaction) and (rest := client.recv(READ_BYTES)):
        transaction += rest
    print("holding", transaction.decode(), flush=True)
    release.wait()

    # Notifications of other clients' changes come first.
    database.sendall(transaction)
    received = b""
    while b'"result"' not in received and (rest := database.recv(READ_BYTES)):
        received += rest
    print("answer", received[received.find(b'"result"'):].decode(), flush=True)


def relay(client: socket.socket, path: str) -> None:
    with client, socket.socket(socket.AF_UNIX) as database:
        database.connect(path)
        while True:
            source = select.select([client, database], [], [])[0][0]
            if not (data := source.recv(READ_BYTES)):
                return
            if source is client and b'"transact"' in data and first_transaction.acquire(blocking=False):
                deliver_late(data, client, database)
                return
            (database if source is client else client).sendall(data)


def main() -> None:
    signal.signal(signal.SIGUSR1, lambda *_: release.set())
    with socket.create_server(("", int(sys.argv[1]))) as server:
        print("listening", flush=True)
        while True:
            threading.Thread(target=relay, args=(server.accept()[0], sys.argv[2]), daemon=True).start()


if __name__ == "__main__":
    main()
