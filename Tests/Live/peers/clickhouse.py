"""ClickHouse's embedded engine, which has ClickHouse's real ZooKeeper client.

usage: clickhouse.py DIRECTORY PORT

Each line of the input is a statement. Each line of the output is its result, or its error, as a JSON string.
"""

import json
import os
import pathlib
import sys

from chdb import session

CONFIGURATION = """<clickhouse>
    <zookeeper><node><host>127.0.0.1</host><port>{port}</port></node></zookeeper>
    <keeper_map_path_prefix>/maps</keeper_map_path_prefix>
    <allow_experimental_transactions>1</allow_experimental_transactions>
</clickhouse>"""


def main() -> None:
    directory, port = pathlib.Path(sys.argv[1]), sys.argv[2]
    configuration = directory / "clickhouse.xml"
    configuration.write_text(CONFIGURATION.format(port=port))
    engine = session.Session(f"{directory}/clickhouse?config-file={configuration}")
    for statement in sys.stdin:
        try:
            result = str(engine.query(statement, "TSV")).strip()
        except RuntimeError as error:
            result = f"error: {error}"
        print(json.dumps(result), flush=True)
    # The engine's own shutdown waits for its background threads.
    os._exit(0)


main()
