"""kazoo|c HOSTS PATH: runs each line `create [-e] PATH` once, and answers as `aviary shell` does."""

import sys

from kazoo.exceptions import KazooException

from peers.witness import CClient, Kazoo, say


def run(client: Kazoo | CClient) -> None:
    for line in sys.stdin:
        *options, path = line.split()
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
