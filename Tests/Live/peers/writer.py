"""kazoo|c HOSTS PATH SESSION_SECONDS: runs each line `create [-e] PATH` once, and answers as `aviary shell` does.

kazoo also takes `pipeline WINDOW COUNT PREFIX`, and answers with the numbers of the creates that failed.
"""

import sys
import threading

from kazoo.exceptions import KazooException

from peers.witness import CClient, Kazoo, say


def pipeline(client: Kazoo, window: int, count: int, prefix: str) -> None:
    slots, results = threading.Semaphore(window), []
    for number in range(count):
        slots.acquire()
        results.append(client.client.create_async(f"{prefix}{number}"))
        results[-1].rawlink(lambda _: slots.release())
    for _ in range(window):
        slots.acquire()
    say("Failed:" + "".join(f" {number}" for number, result in enumerate(results) if not result.successful()))


def run(client: Kazoo | CClient) -> None:
    for line in sys.stdin:
        *options, path = line.split()
        if options[0] == "pipeline":
            pipeline(client, int(options[1]), int(options[2]), path)
            continue
        try:
            if isinstance(client, Kazoo):
                client.client.create(path, ephemeral="-e" in options)
            else:
                client.create(path, int("-e" in options))
            say(f"Created {path}")
        except (KazooException, ConnectionError) as error:
            say(f"KeeperErrorCode = {error!r}")


if __name__ == "__main__":
    run((Kazoo if sys.argv[1] == "kazoo" else CClient)(sys.argv[2], sys.argv[3]))
