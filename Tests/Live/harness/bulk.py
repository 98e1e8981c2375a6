"""Creates many nodes, watches and sessions quickly, and reads what that does to a server."""

import pathlib
import re
import resource
import subprocess
import time

from harness import operations, rawclient

# Stands for a number in a request that is encoded once and sent many times.
STAMP = "@@@@@@@"
BATCH = 1000


def stamped(request, number):
    return request[0], request[1].replace(STAMP.encode(), b"%0*d" % (len(STAMP), number))


def errors(client, requests, window=4):
    """Pipelines requests, and yields the error of each."""
    unanswered = []
    for request in requests:
        client.send(*request)
        unanswered.append(request)
        if len(unanswered) == window:
            yield operations.error_of(unanswered.pop(0), client.receive())
    for request in unanswered:
        yield operations.error_of(request, client.receive())


def complete(client, requests, window=4):
    """Pipelines requests that must all succeed."""
    if failed := set(errors(client, requests, window)) - {rawclient.OK}:
        raise AssertionError(f"requests failed with {sorted(failed)}")


def allow_many_connections():
    """Servers that start afterwards inherit the limit. Returns it."""
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    return hard


def monitored(server, name):
    """A number of `mntr`."""
    answer = rawclient.ask(server.address, "mntr", limit=60)
    if found := re.search(rf"^zk_{name}\t(\d+)$", answer, re.MULTILINE):
        return int(found[1])
    raise AssertionError(f"mntr has no {name}: {answer[:100]}")


def peak_resident_bytes(server):
    if server.process.poll() is not None:
        raise AssertionError(f"the server ended with status {server.process.returncode}")
    return int(re.search(r"VmHWM:\s+(\d+) kB", pathlib.Path(f"/proc/{server.process.pid}/status").read_text())[1]) << 10


def anonymous_bytes(server):
    """The resident memory that no file backs; 0 once the server has ended."""
    try:
        status = pathlib.Path(f"/proc/{server.process.pid}/status").read_text()
    except OSError:
        return 0
    found = re.search(r"RssAnon:\s+(\d+) kB", status)
    return int(found[1]) << 10 if found else 0


def cpu_seconds(pid: int) -> float:
    """From the process's CPU clock, which is finer than the ticks in /proc. See clock_getcpuclockid(3)."""
    return time.clock_gettime(~pid << 3 | 2)


def socket_bytes(*ports):
    """The queues of the sockets that were accepted on these ports, as `ss` reports them."""
    accepted = " or ".join(f"sport = :{port}" for port in ports)
    listing = subprocess.run(["ss", "-Htnm", accepted], capture_output=True, text=True, check=True).stdout
    return sum(map(int, re.findall(r"[(,][rw](\d+)", listing)))


def leaked_watches(count):
    """Requests that watch this many different missing nodes."""
    request = operations.watch_missing([f"/jobs/worker-{STAMP}/task-{number:030}/result" for number in range(BATCH)])
    return (stamped(request, number) for number in range(count // BATCH))
