"""Observes the behavior that scripts and monitoring rely on, one fact a line, for Scripts/check-api.

A fact is an exit status, a JSON field and its type, an HTTP status, or a metric with its type and labels. Text is a
fact, with its numbers masked, only where it is Apache's or a list for scripts. To guard a command or route that the
manual shows, add it here and run Scripts/check-api --update.
"""

import contextlib
import json
import os
import pathlib
import re
import shlex
import shutil
import socket
import subprocess
import tempfile

import harness
from harness import admin, rawclient, recordings, tls
from harness.ensembles import AVIARY
from harness.reconfig import Changing

JSON_TYPES = {str: "string", bool: "boolean", int: "number", float: "number", list: "array", dict: "object"}
VARIABLE = re.compile(r"\b(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun) [A-Z][a-z]{2}\b|0x[0-9a-f]+"
                      r"|(?:(?<!\w)-)?\d+(?:\.\d+)*(?:-rc\.\d+)?")

# The commands whose text is promised: those of zkCli, and those that list names for scripts. Other text is for people.
PROMISED_TEXT = re.compile(r"shell -q -server \S+ (?!du |tree |watch )|doctor --list|lock .*grep -o \^AVIARY_")

# Each runs as text and with --json, in a new folder with `data`, `other`, `damaged` and `zoo.cfg`.
FILE_COMMANDS = (
    "log data --data", "log data --verify", "log damaged --verify", "log missing", "snapshot data --replay --data",
    "snapshot data --verify", "snapshot data --largest 3", "snapshot data --diff data", "snapshot data --diff other",
    "snapshot missing", "data verify data", "data verify damaged", "data verify missing", "data set-aside data",
    "data set-aside missing", "backup data out", "backup damaged out", "backup data other", "restore data out",
    "restore data out --to-zxid 0x7f00000000", "restore data other", "config check zoo.cfg", "config check missing",
)
SETUP_COMMANDS = (
    "init orders --servers localhost,localhost,localhost --json", "certificates check orders --json",
    "certificates renew orders --all --json", "certificates check missing", "simulate --seed 1",
    "doctor --list", "server missing", "no-such-command", "init orders --clients app --json",
    "certificates revoke orders app --json", "certificates revoke orders nobody",
    "certificates rotate-ca orders retire", "certificates rotate-ca orders add --json",
    "certificates rotate-ca orders reissue --json", "certificates rotate-ca orders retire --json",
)
REPAIR_COMMANDS = (
    "data repair zoo.cfg --json", "data repair damaged.cfg --dry-run --json", "data repair damaged.cfg --json",
    "data repair missing",
)
SHELL_COMMANDS = (
    "create /shell text", "create /shell", "create -s /shell/item-", "get -s /shell", "get /missing", "ls -s /app",
    "ls -R /app", "stat /app", "set -s /shell new", "set -v 9 /shell new", "getAcl /app", "getAllChildrenNumber /app",
    "getEphemerals /", "setquota -n 5 /shell", "listquota /shell", "delquota /shell", "sync /app", "whoami", "du /app",
    "find /app", "tree /app", "export /app", "delete /shell", "deleteall /shell", "unknown",
)
SERVER_COMMANDS = (
    "status {server}", "status {server} --json", "status {absent} --json", "tree /app --server {server} --json",
    "tree /app --server {server}", "members /app --server {server} --json",
    "lock /lock --server {server} -- sh -c 'exit 7'", "lock /lock --server {server} -- no-such-program",
    "lock /lock --server {server} -- sh -c 'env | grep -o ^AVIARY_[A-Z_]*'",
    "lock /lock --server {server} -- aviary members /lock --server {server} --json",
    "lock /lock --server {server} -- aviary lock /lock --server {server} --timeout 0 -- true",
    "elect /lead --server {server} -- sh -c 'exit 7'",
    "bench {server} --operations 100 --nodes 10 --warm-up 0 --json", "doctor {absent} --json",
)
# Of the console's routes, only those whose answers the manual shows. The others change with the console's pages.
GET_ROUTES = (
    "/", "/metrics", "/livez", "/readyz", "/missing", "/commands", "/api/ensemble", "/api/history?path=/app",
    "/api/search?path=/&text=app", "/api/export?path=/app",
)
COMMAND_ALIASES = ("conf", "config", "cons", "crst", "env", "envi", "gtmk", "icfg", "isro", "lead", "lsnp", "mntr",
                   "obsr", "orst", "srst", "srvr", "stat", "stmk", "sysp", "wchc", "wchp", "wchs", "snap", "rest")


def fields(value, path=""):
    """Each field's path, and its type unless it is null. Keys that are data, such as ids, become `*`."""
    if path:
        yield path if value is None else f"{path} is {JSON_TYPES[type(value)]}"
    if isinstance(value, dict):
        for key, inner in value.items():
            yield from fields(inner, f"{path}.{'*' if re.match(r'[-/0-9]', key) else key}")
    elif isinstance(value, list):
        for inner in value:
            yield from fields(inner, f"{path}[]")


def shape(text):
    """The fields of JSON or JSON lines, or else the masked lines."""
    with contextlib.suppress(ValueError):
        if text.lstrip().startswith(("{", "[")):
            return list(fields(json.loads(text)))
    lines = [line for line in text.replace(f"{socket.gethostname()}:", "HOST:").splitlines() if line.strip()]
    if len(lines) > 1:
        return [fact for line in lines for fact in shape(line)]
    return ["prints " + " ".join(VARIABLE.sub("#", line).split())[:160].strip() for line in lines]


def start(command, folder, **values):
    environment = {"PATH": f"{harness.BIN}:{os.defpath}", "TZ": "UTC", "HOME": str(folder)}
    return subprocess.Popen(
        [harness.BIN / "aviary", *shlex.split(command.format(**values))], cwd=folder, env=environment, text=True,
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
    )


def finish(process, command, folder):
    try:
        output = process.communicate(timeout=60)[0].replace(str(folder), ".")
    finally:
        process.kill()
    return outcome(command, process.returncode, output)


def outcome(command, status, output):
    promised = [fact for fact in shape(output) if PROMISED_TEXT.match(command) or not fact.startswith("prints ")]
    return [f"{command}: {fact}" for fact in (f"exits with {status}", *promised)]


def run(command, folder, **values):
    return finish(start(command, folder, **values), command, folder)


@contextlib.contextmanager
def data_folder():
    with tempfile.TemporaryDirectory(prefix="aviary-contracts-") as name:
        folder = pathlib.Path(name).resolve()
        for copy in ("data", "damaged"):
            shutil.copytree(harness.FIXTURES / "storage/01-history-quorum1/data", folder / copy)
        shutil.copytree(recordings.unpacked("0.1.0") / "data", folder / "other")
        for log in folder.glob("damaged/version-2/log.*"):
            content = bytearray(log.read_bytes())
            content[40] ^= 1
            log.write_bytes(content)
        (folder / "zoo.cfg").write_text("dataDir=data\nclientPort=2181\nclientPortAddress=127.0.0.1\nunknown=1\n")
        yield folder


def offline_commands():
    for command in FILE_COMMANDS:
        for form in ("", " --json"):
            with data_folder() as folder:
                yield from run(command + form, folder)
    with tempfile.TemporaryDirectory(prefix="aviary-contracts-") as folder:
        for command in SETUP_COMMANDS:
            yield from run(command, folder)
    with data_folder() as folder:
        (folder / "damaged.cfg").write_text("dataDir=damaged\nclientPort=2181\n")
        for command in REPAIR_COMMANDS:
            yield from run(command, folder)


def backup_commands():
    server = tls.SecureServer(("X509AuthenticationProvider.superUser=CN=admin,O=Aviary Test",))
    try:
        server.start()
        values = {"server": server.hosts, "secure": server.secure_hosts, "keys": shlex.quote(str(tls.KEYS))}
        client = server.client()
        client.create("/app", b"text")
        client.close_session()
        for command in (
            "backup out --server {secure} --ca {keys}/ca.pem --cert {keys}/client-super.pem --json",
            "backup refused --server {secure} --ca {keys}/ca.pem --cert {keys}/client.pem",
            "changes /app --once --server {secure} --ca {keys}/ca.pem --cert {keys}/client-super.pem",
            "changes /app --once --server {server}",
            "data restore-subtree out /app --as /copy --server {server} --dry-run --json",
            "data restore-subtree out /app --as /copy --server {server} --json",
            "data restore-subtree out /missing --server {server}",
        ):
            yield from run(command, server.directory, **values)
    finally:
        server.stop()


def online_commands(server, client):
    folder = server.directory
    values = {"server": server.hosts, "absent": f"127.0.0.1:{harness.free_port()}"}
    for shell in ("shell -q -server {server}", "shell -q --json -server {server}"):
        for command in SHELL_COMMANDS:
            yield from run(f"{shell} {command}", folder, **values)
        for command in (f"{shell} watch --count 1 /app", f"{shell} watch --local-time --count 1 /app"):
            watcher = start(command, folder, **values)

            def has_seen_a_change(watcher=watcher):
                client.call(rawclient.SET_DATA, rawclient.set_record("/app", b"text"))
                return watcher.poll() is not None

            harness.wait_until(has_seen_a_change)
            yield from finish(watcher, command, folder)
    for command in SERVER_COMMANDS:
        yield from run(command, folder, **values)


def await_round_trip(member):
    """A learner reports its round trip only after its first heartbeat."""
    harness.wait_until(lambda: "zk_leader_round_trip_seconds" in member.words("mntr"), what="a round trip")


def ensemble_commands():
    ensemble = Changing([AVIARY] * 3)
    try:
        ensemble.start().wait_until_in_step()
        for member in ensemble.members:
            await_round_trip(member)
        values = {"servers": ensemble.hosts, "auth": f"digest:{harness.SUPER_USER}"}
        values["follower"] = ensemble.followers()[0].identity
        for words in ("status", "status --json"):
            yield from run(f"ensemble {words} --server {{servers}}", ensemble.directory, **values)
        for words in ("transfer --dry-run", "remove 9", "demote {follower}", "promote {follower}"):
            command = f"ensemble {words} --json --server {{servers}} --auth {{auth}}"
            yield from run(command, ensemble.directory, **values)
        for follower in ensemble.followers():
            follower.kill()
        yield from run("doctor {servers} --json", ensemble.directory, **values)
    finally:
        ensemble.stop()


def membership_commands():
    ensemble = Changing([AVIARY] * 3, [AVIARY])
    try:
        ensemble.start().wait_until_in_step()
        values = {"servers": ",".join(member.hosts for member in ensemble.first),
                  "auth": f"digest:{harness.SUPER_USER}", "new": ensemble.line(4),
                  "old": " ".join(ensemble.line(n) for n in (1, 2, 3)), "follower": ensemble.followers()[0].identity}
        ensemble.join(4)
        harness.wait_until(lambda: ensemble[4].try_words("ruok"))
        for words in ("replace {follower} {new} --dry-run", "add {new}", "apply {old}"):
            command = f"ensemble {words} --json --server {{servers}} --auth {{auth}}"
            yield from run(command, ensemble.directory, **values)
        ensemble.wait_until_in_step()
        ensemble.kill_all()
        for words in ("--dry-run", "--lost 2", "--lost 2,3"):
            command = f"data recover-quorum {{cfg}} {words} --json"
            yield from run(command, ensemble.directory, cfg=ensemble[1].configuration)
    finally:
        ensemble.stop()


def response(route, status, headers, body):
    kind = headers.get("Content-Type", "").partition(";")[0]
    yield f"{route}: {status} {kind}".strip()
    # The fields of `monitor` are recorded with the metrics.
    if kind == "application/json" and not route.endswith(("/monitor", *COMMAND_ALIASES)):
        yield from (f"{route}: {fact}" for fact in shape(body))
    elif "/commands/" in route and kind == "application/json":
        yield f"{route}: runs {json.loads(body)['command']}"


def routes(http):
    superuser = {"Authorization": f"digest {harness.SUPER_USER}"}
    commands = re.findall(r'href="([^"]+)"', http.ask("/commands")[2])
    for path in (*GET_ROUTES, *commands, *(f"/commands/{name}" for name in COMMAND_ALIASES)):
        is_past_data = path.startswith("/api/history")
        yield from response(f"GET {path}", *http.ask(path, headers=superuser if is_past_data else None))
    status, headers, snapshot = http.exchange("/commands/snapshot", "GET", superuser)
    yield from response("GET /commands/snapshot as superuser", status, headers, "")
    status, headers, body = http.exchange("/commands/restore", "POST", superuser, snapshot)
    yield from response("POST /commands/restore as superuser", status, headers, body.decode())


def metrics(server, http):
    page = http.metrics()
    yield from (f"prometheus {name} is {kind}" for name, kind in page.types.items())
    for name, samples in page.samples.items():
        for labels in filter(None, samples):
            yield f"prometheus {name} has labels " + ",".join(re.findall(r'(\w+)="', labels))
    yield from (f"mntr {line.split()[0]}" for line in server.words("mntr").splitlines())
    yield from (f"conf {line.partition('=')[0].strip()}" for line in server.words("conf").splitlines())
    for word in ("ruok", "isro", "srvr", "wchs", "dirs"):
        yield from (f"{word} {fact}" for fact in shape(server.words(word)))


def observe():
    """The facts, by the name of their file in Tests/Fixtures/api."""
    server, http = admin.standalone(harness.SUPER_DIGEST)
    ensemble, admins = admin.ensemble(4, observers=(4,))
    try:
        client = server.start().client(timeout_milliseconds=40_000)
        client.create("/app", b"text")
        client.create("/app/bytes", b"\xff")
        client.create("/app/member", b"host", rawclient.EPHEMERAL)
        client.call(rawclient.GET_DATA, rawclient.watch_record("/app/member", True))
        facts = {"metrics": [*metrics(server, http)], "output": [*online_commands(server, client)]}
        facts["http"] = [*routes(http)]
        ensemble.start().wait_until_in_step()
        for member in ensemble.members:
            await_round_trip(member)
            role = member.mode()
            facts["metrics"] += [f"{role}: {fact}" for fact in metrics(member, admins[member.identity])
                                 if fact not in facts["metrics"]]
            for path in ("/readyz", "/api/ensemble", "/commands/leader", "/commands/voting_view", "/commands/zabstate"):
                facts["http"] += response(f"{role}: GET {path}", *admins[member.identity].ask(path))
    finally:
        server.stop()
        ensemble.stop()
    facts["output"] += [*offline_commands(), *backup_commands(), *ensemble_commands(), *membership_commands()]
    return facts
