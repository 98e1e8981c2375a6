"""What Scripts/record-release and the tests of its recordings share."""

import contextlib
import json
import pathlib
import re
import ssl
import subprocess
import tempfile

import harness
from harness import control_plane, ensembles, feed, processors, rawclient

# Stands for a member's folder in the zoo.cfg that it rewrote, where the path is absolute.
FOLDER = "@FOLDER@"


def aviary(*words):
    """The output of a command that must succeed."""
    done = subprocess.run([harness.BIN / "aviary", *map(str, words)], text=True, capture_output=True, timeout=120,
                          stdin=subprocess.DEVNULL, check=False)
    if done.returncode:
        raise AssertionError(f"{words} ended with {done.returncode}: {done.stdout}{done.stderr}")
    return done.stdout


class Member(ensembles.Member):
    """A server that runs in a folder with its own zoo.cfg, whose ports are fixed: use a private network."""

    def __init__(self, folder, port):
        self.identity, self.kind = folder.name, ensembles.AVIARY
        self.template = harness.server_template()
        self.environment = processors.for_client_loops()
        self.owned, self.process = False, None
        self.directory, self.data = folder, folder / "data"
        self.configuration, self.log = folder / "zoo.cfg", folder.with_name(f"{folder.name}.log")
        self.port, self.address, self.hosts = port, ("127.0.0.1", port), f"127.0.0.1:{port}"
        harness.servers.append(self)


def start(*members):
    for member in members:
        member.spawn()
    for member in members:
        harness.wait_until(member.mode, ensembles.LONGEST_WAIT_SECONDS, f"that member {member.identity} serves")


def init_members(folder):
    """The members of a directory from `aviary init`, before their first start."""
    return [Member(file.parent, int(re.search(r"(?m)^clientPort=(\d+)", file.read_text())[1]))
            for file in sorted(folder.glob("*/zoo.cfg"))]


def start_init(folder):
    """Starts those members, and waits for the root to be closed."""
    members = init_members(folder)
    start(*members)
    wait_for_closed_root(folder)
    return members


def wait_for_closed_root(folder):
    """A new ensemble serves a moment before that."""
    admin = tls_client(folder, "admin")
    harness.wait_until(lambda: admin.call(rawclient.EXISTS, rawclient.watch_record("/")).body.stat()["aversion"],
                       ensembles.LONGEST_WAIT_SECONDS, "that the root is closed")
    admin.close_session()


def tls_client(folder, name, server=0, **options):
    """A client of a directory from `aviary init`, also a revoked one, whose file has another suffix."""
    (certificate,) = folder.glob(f"clients/{name}/{name}.pem*")
    context = ssl.create_default_context(cafile=folder / f"clients/{name}/ca.pem")
    context.load_cert_chain(certificate)
    host, port = (folder / "clients/servers.txt").read_text().strip().split(",")[server].split(":")
    return rawclient.RawClient((host, int(port)), tls=context, **options)


def read_tree(client):
    """Each node's data and stat by its path, except /zookeeper."""
    client.call(rawclient.SYNC, rawclient.text("/"))
    tree, paths = {}, [""]
    while paths:
        path = paths.pop()
        children = client.call(rawclient.GET_CHILDREN2, rawclient.watch_record(path or "/")).body
        names = [children.text() for _ in range(children.unpack(">i"))]
        paths += [f"{path}/{name}" for name in names if f"{path}/{name}" != "/zookeeper"]
        if path:
            node = client.call(rawclient.GET_DATA, rawclient.watch_record(path)).body
            tree[path] = {"data": (node.buffer() or b"").decode(), **node.stat()}
    client.close_session()
    return tree


def served_tree(member):
    """Tries again if an election interrupts the reading."""
    def attempt():
        with contextlib.suppress(OSError):
            client = member.client()
            client.authenticate("digest", harness.SUPER_USER)
            return [read_tree(client)]

    return harness.wait_until(attempt, ensembles.LONGEST_WAIT_SECONDS, f"that {member.hosts} answers")[0]


def changed_nodes(member, *position):
    """The feed's lines that name a node, from a position up to now."""
    text = aviary("changes", "/", "--once", *position, "--server", member.hosts, *feed.SUPER)
    return [line for line in map(json.loads, text.splitlines()) if "path" in line]


def chart_facts(values):
    """The parts of the rendered chart that an upgrade must keep, one a line: the objects' names, the fields that
    Kubernetes refuses to change, the ports and secret keys that applications use, the mounts, and the settings."""
    with tempfile.TemporaryDirectory() as name:
        def run(*words, text=""):
            done = control_plane.run(*words, home=pathlib.Path(name), text=text)
            if done.returncode:
                raise AssertionError(done.stderr)
            return done.stdout

        rendered = run("helm", "template", "zk", control_plane.CHART, "--values", values)
        # Converts YAML to JSON, without a cluster.
        text = run("kubectl", "annotate", "--local", "--filename=-", "--output=json", "unused-", text=rendered)
    facts = set()
    while text := text.lstrip():
        item, end = json.JSONDecoder().raw_decode(text)
        text = text[end:]
        if "helm.sh/hook" not in item["metadata"].get("annotations", {}):
            title = f"{item['kind']} {item['metadata']['name']}"
            facts |= {title, *(f"{title}: {fact}" for fact in object_facts(item))}
    return sorted(facts)


def object_facts(item):
    spec = item.get("spec", {})
    if item["kind"] == "Secret":
        yield from (f"key {key}" for key in item["data"])
    elif item["kind"] == "Service":
        yield f"clusterIP {spec.get('clusterIP', 'assigned')}"
        yield from (f"port {port['name']} {port['port']}" for port in spec["ports"])
    elif item["kind"] == "StatefulSet":
        for key in ("replicas", "selector", "serviceName", "podManagementPolicy", "volumeClaimTemplates"):
            yield f"{key} {json.dumps(spec.get(key), sort_keys=True)}"
        server = spec["template"]["spec"]["containers"][0]
        yield from (f"mounts {mount['name']} at {mount['mountPath']}" for mount in server["volumeMounts"]
                    if mount["name"].startswith("data") or mount["mountPath"].startswith(("/secrets", "/krb5")))
        settings = next(variable["value"] for variable in server["env"] if variable["name"] == "AVIARY_CONFIG")
        yield from (f"sets {line}" for line in settings.splitlines())
