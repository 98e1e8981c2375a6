"""A network of this process's own, where it has an address that reaches no other machine."""
import contextlib
import ctypes
import shutil
import subprocess
import unittest
from collections.abc import Iterator

CLONE_NEWNET = 0x40000000
# It is kept for documentation, so that nobody has it.
ADDRESS = '198.51.100.1'


@contextlib.contextmanager
def private_network() -> Iterator[None]:
    """Processes that are started meanwhile are in it too."""
    if not shutil.which('ip'):
        raise unittest.SkipTest('there is no ip (Debian package iproute2)')
    libc = ctypes.CDLL(None)
    with open('/proc/self/ns/net', 'rb') as outside:
        if libc.unshare(CLONE_NEWNET) != 0:
            raise unittest.SkipTest('only root may have a network of its own')
        try:
            subprocess.run(['ip', 'link', 'set', 'lo', 'up'], check=True)
            subprocess.run(['ip', 'address', 'add', f'{ADDRESS}/32', 'dev', 'lo'], check=True)
            yield
        finally:
            if libc.setns(outside.fileno(), CLONE_NEWNET) != 0:
                raise OSError('the process cannot return to its network')
