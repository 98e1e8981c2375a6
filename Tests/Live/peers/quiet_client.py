"""Reads a node every few milliseconds until its input ends. For each line of input, it prints its longest wait
since the previous one as JSON.

usage: quiet_client.py PORT SERVER_PID

It is a process of its own, so that a busy test cannot delay it. The server's CPU time during a wait depends
less on other load than the wait itself does.
"""

import json
import select
import sys
import time

from harness import operations, rawclient

PAUSE_SECONDS = 0.005
LONGEST_WAIT_SECONDS = 300


def main():
    port, pid = map(int, sys.argv[1:])
    # What clock_getcpuclockid returns on Linux.
    server_clock = ~pid << 3 | 2
    client = rawclient.RawClient(("127.0.0.1", port), LONGEST_WAIT_SECONDS * 1000, limit=LONGEST_WAIT_SECONDS)
    seconds = cpu_seconds = 0
    while True:
        is_asked = select.select([sys.stdin], [], [], PAUSE_SECONDS)[0]
        began, cpu_before = time.monotonic(), time.clock_gettime(server_clock)
        if error := client.call(*operations.get("/")).error:
            sys.exit(f"a quiet client's read failed with {error}")
        cpu_seconds = max(cpu_seconds, time.clock_gettime(server_clock) - cpu_before)
        seconds = max(seconds, time.monotonic() - began)
        if is_asked:
            if not sys.stdin.readline():
                return
            print(json.dumps([seconds, cpu_seconds]), flush=True)
            seconds = cpu_seconds = 0


if __name__ == "__main__":
    main()
