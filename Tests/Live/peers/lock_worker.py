"""What a holder of a lock does in the tests, and holders that use kazoo.

  lock_worker.py section FOLDER TOKEN            once, for a program that holds the lock
  lock_worker.py write FOLDER TOKEN              again and again, until it is ended
  lock_worker.py KIND HOSTS PATH FOLDER ROUNDS   as a kazoo client: kazoo, or curator with its names
"""
import fcntl
import os
import pathlib
import sys
import time


def section(folder, token):
    """Notes the token, and whether somebody else is here at the same time."""
    try:
        os.close(os.open(folder / 'inside', os.O_CREAT | os.O_EXCL))
    except FileExistsError:
        add_line(folder / 'clashes', token)
        return
    add_line(folder / 'tokens', token)
    time.sleep(0.002)
    os.unlink(folder / 'inside')


def add_line(path, text):
    descriptor = os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT)
    os.write(descriptor, f'{text}\n'.encode())
    os.close(descriptor)


def write(folder, token):
    """Writes to a resource that refuses lower tokens than it has seen."""
    add_line(folder / 'began', token)
    while True:
        with open(folder / 'resource', 'a+') as resource:
            fcntl.flock(resource, fcntl.LOCK_EX)
            resource.seek(0)
            highest = int(resource.read() or 0)
            if int(token) >= highest:
                resource.truncate(0)
                resource.write(token)
            add_line(folder / ('written' if int(token) >= highest else 'refused'), f'{token} {time.monotonic()}')
        time.sleep(0.01)


def contend(kind, hosts, path, folder, rounds):
    import harness  # noqa: F401  (applies the option --tls to kazoo)
    from kazoo.client import KazooClient
    from kazoo.recipe.lock import Lock

    class CuratorLock(Lock):
        _NODE_NAME, _EXCLUDE_NAMES = '-lock-', ['-lock-']

    client = KazooClient(hosts, timeout=10.0)
    client.start(30)
    lock = (CuratorLock if kind == 'curator' else Lock)(client, path, kind)
    for _ in range(rounds):
        with lock:
            section(folder, client.exists(f'{path}/{lock.node}').czxid)
    client.stop()
    print('done', flush=True)


if __name__ == '__main__':
    if sys.argv[1] in ('section', 'write'):
        globals()[sys.argv[1]](pathlib.Path(sys.argv[2]), sys.argv[3])
    else:
        contend(*sys.argv[1:4], pathlib.Path(sys.argv[4]), int(sys.argv[5]))
