"""Stops one thread of a server with ptrace, while its other threads run."""

import ctypes
import os
import pathlib
import re

SINGLESTEP, DETACH, SEIZE, INTERRUPT = 9, 17, 0x4206, 0x4207
# `__WALL`: waitpid also reports threads.
WAIT_FOR_THREADS = 0x40000000

libc = ctypes.CDLL(None, use_errno=True)


def log_thread(process):
    """The id of the thread that has written the most, apart from the event loops."""
    threads = [thread for thread in pathlib.Path(f"/proc/{process.pid}/task").iterdir()
               if not (thread / "comm").read_text().startswith("NIO-ELT")]
    return int(max(threads, key=lambda thread: int(re.search(r"wchar: (\d+)", (thread / "io").read_text())[1])).name)


class TracedThread:
    """Is stopped for the length of a `with`, except while it takes steps."""

    def __init__(self, identity):
        self.identity = identity

    def __enter__(self):
        self.trace(SEIZE)
        self.trace(INTERRUPT)
        os.waitpid(self.identity, WAIT_FOR_THREADS)
        return self

    def __exit__(self, *_):
        self.trace(DETACH)

    def step(self, instructions):
        for _ in range(instructions):
            self.trace(SINGLESTEP)
            os.waitpid(self.identity, WAIT_FOR_THREADS)

    def trace(self, request):
        if libc.ptrace(request, self.identity, None, None) != 0:
            raise OSError(ctypes.get_errno(), f"ptrace request {request:#x} for thread {self.identity} failed")
