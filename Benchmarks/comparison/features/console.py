"""Rows that measure the server's CPU time for the routes of its admin port."""

import contextlib
import http.client
from collections.abc import Mapping

import harness

from ..servers import Failed
from . import traffic
from .rig import LONGEST_REPLY_SECONDS, Trial
from .serving import Lap

LOGIN = {"Authorization": f"digest {harness.SUPER_USER}"}
OVERVIEW = ("state", "ensemble", "findings", "load", "storage", "settings")


def fetching(trial: Trial, units: int, expected: Mapping[str, str]) -> Lap:
    """`expected` has the routes, each with a text that its answer must contain."""
    connection = http.client.HTTPConnection("127.0.0.1", trial.server.admin_port, timeout=LONGEST_REPLY_SECONDS)

    def run() -> None:
        for route, text in expected.items():
            with contextlib.closing(connection):
                connection.request("GET", route, headers=LOGIN)
                response = connection.getresponse()
                status, body = response.status, response.read()
            if status != 200 or text.encode() not in body:
                raise Failed(f"{route} answered with status {status}, and without {text!r}: {body[:200]!r}")

    return Lap(units, run)


def on_tree(trial: Trial, route: str, text: str, is_per_node: bool = True) -> Lap:
    """Both may have {top}, {count}, and {path} and {name} of the last node."""
    top = trial.top()
    nodes = trial.inputs.tree(top, trial.size)
    trial.create(nodes)
    path = list(nodes)[-1]
    fields = {"top": top, "count": trial.size, "path": path, "name": path.rpartition("/")[2]}
    return fetching(trial, trial.size if is_per_node else 1, {route.format(**fields): text.format(**fields)})


def overview(trial: Trial) -> Lap:
    trial.leaves(trial.size)
    return fetching(trial, len(OVERVIEW), {f"/api/{route}": "{" for route in OVERVIEW})


def children(trial: Trial) -> Lap:
    """The first page."""
    parent, nodes = trial.leaves(trial.size)
    return fetching(trial, 1, {f"/api/children?path={parent}": min(nodes).rpartition("/")[2]})


def watches(trial: Trial) -> Lap:
    _, nodes = trial.leaves(trial.size)
    (client,) = trial.connect(1)
    traffic.play(traffic.batch(client, [traffic.set_watches(part)]) for part in traffic.chunks(list(nodes), 1000))
    return fetching(trial, trial.size, {"/api/watches": f'"count" : {trial.size},'})


def sessions(trial: Trial) -> Lap:
    identity, _ = trial.connect(trial.size)[-1].session
    return fetching(trial, trial.size, {"/api/sessions": f"{identity:x}"})
