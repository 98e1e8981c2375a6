"""Stand-ins for charts that depend on Bitnami's ZooKeeper chart, with Aviary's in its place."""

import json
import pathlib
import shutil

import harness
from harness.control_plane import CHART

FOLDER = harness.FIXTURES / "kubernetes/parents"
NAMES = sorted(path.stem for path in FOLDER.glob("*.yaml"))


def build(name: str, folder: pathlib.Path, aliases: tuple[str, ...] = ("zookeeper",)) -> pathlib.Path:
    """The subchart is a copy without links, as Flux takes it from Git."""
    parent = folder / name
    shutil.rmtree(parent, ignore_errors=True)
    shutil.copytree(CHART, parent / "charts/aviary",
                    ignore=lambda place, names: [each for each in names if pathlib.Path(place, each).is_symlink()])
    (parent / "templates").mkdir()
    shutil.copy(FOLDER / "client.tpl", parent / "templates/client.yaml")
    shutil.copy(FOLDER / f"{name}.yaml", parent / "values.yaml")
    dependencies = [{"name": "aviary", "alias": alias, "version": "*", "condition": f"{alias}.enabled"}
                    for alias in aliases]
    (parent / "Chart.yaml").write_text(json.dumps({
        "apiVersion": "v2", "name": name, "version": "1.0.0", "dependencies": dependencies}))
    return parent
