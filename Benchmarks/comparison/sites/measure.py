"""Runs each site on every server, and repeats it if the first one misses a goal."""

import contextlib
import subprocess
from typing import Any

from ..bench import Bench
from ..servers import Failed
from . import goals, network
from .deployment import Deployment, Shape
from .draw import Site, draw


def measure(bench: Bench, seeds: range, apache: str | None) -> dict[str, list[goals.Run]]:
    """The runs of each site, by its seed."""
    try:
        bench.tools.path("groupload")
    except subprocess.CalledProcessError as error:
        raise Failed("groupload.c does not compile; apt-get install libssl-dev") from error

    found: dict[int, list[goals.Run]] = {}
    with network.distances(bench.tools.path("delay")), contextlib.closing(Servers(bench)) as servers:
        # Sites that can share their servers follow each other.
        for count, site in enumerate(sorted(map(draw, seeds), key=lambda site: site[1:4]), 1):
            network.configure(site)
            runs = found[site.seed] = [servers.run(site, turn=count)]
            if goals.misses(site, runs[0], apache) and len(bench.servers) > 1:
                runs.append(servers.run(site, turn=count + 1))

            missed = sorted({goal for _, goal in goals.lasting_misses(site, runs, apache)})
            verdict = ", ".join(missed) or ("met" if apache else "unknown without Apache")
            bench.say(f"sites: {count} of {len(seeds)}, seed {site.seed}: {verdict}")
    return {str(seed): found[seed] for seed in seeds}


class Servers:
    """The latest deployment of each server."""

    def __init__(self, bench: Bench) -> None:
        self.bench = bench
        self.deployments: dict[str, Deployment] = {}

    def run(self, site: Site, turn: int) -> goals.Run:
        """Each turn begins with the next server."""
        names = list(self.bench.servers)
        figures: dict[str, Any] = dict.fromkeys(names)
        for place in range(len(names)):
            name = names[(turn + place) % len(names)]
            figures[name] = self.deployment(name, site).load(site.groups, self.bench.seconds, site.seed)
        return figures

    def deployment(self, name: str, site: Site) -> Deployment:
        shape = Shape.of(site, self.bench.servers[name])
        if name in self.deployments and self.deployments[name].shape != shape:
            self.deployments.pop(name).close()
        if name not in self.deployments:
            self.deployments[name] = Deployment(self.bench, name, shape)
            try:
                self.deployments[name].start()
            except OSError as error:
                raise Failed(f"{name} did not start: {error}") from error
        return self.deployments[name]

    def close(self) -> None:
        for deployment in self.deployments.values():
            deployment.close()
