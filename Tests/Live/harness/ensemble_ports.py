"""Ports for ensembles that run at the same time."""
import fcntl

import harness


class Ports:
    """An ensemble's ports from `harness.free_port`. A long campaign would run out unless it gave them back."""

    def __init__(self):
        self.taken = []

    def next(self):
        port = harness.free_port()
        self.taken.append(port)
        return port

    def give_back(self):
        while self.taken:
            port = self.taken.pop()
            fcntl.lockf(harness.port_locks, fcntl.LOCK_UN, 1, port)
            harness.given_ports.remove(port)
