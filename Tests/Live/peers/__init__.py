"""Programs that tests start beside a server: clients in other languages, and a proxy."""

import pathlib

FOLDER = pathlib.Path(__file__).resolve().parent
