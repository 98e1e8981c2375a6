"""For each fault, everything that reports health agrees with what clients experience.

Each row gets an ensemble of its own as `aviary init` and the package set it up, an application that writes, and a
Prometheus with docs/alerts.yml as it is. An alert counts from when it is pending.
"""

import contextlib
import dataclasses
import json
import shutil
import subprocess
import time
import unittest
import urllib.parse
from collections.abc import Callable

import harness
from harness import admin, marks, process_faults, rawclient
from harness.damage import delete, empty, flip_bit, truncate
from harness.deployment import WAIT_SECONDS, wait
from harness.installed import ADMIN, DATA, LOG, NAMES, SECURE_PORT, InstalledCase

# The states of `aviary ensemble status`.
IN_SYNC, STALLED, LOOKING, DOWN = "in-sync", "log-not-writable", "looking", "down"
READINESS = {IN_SYNC: "200", STALLED: "503", LOOKING: "503", DOWN: "000"}
METRICS_PORT = 7000
# With --full, the reports must stay the same for longer than syncLimit.
STEADY_SECONDS = 12
# Findings that a busy machine may deserve.
EXCUSED = {"pauses"}


@dataclasses.dataclass
class Row:
    name: str
    # Takes the test, and the members with the leader first.
    fault: Callable
    # Of the members in that order.
    states: tuple = (IN_SYNC, IN_SYNC, IN_SYNC)
    findings: frozenset = frozenset()
    alerts: frozenset = frozenset()
    is_short: bool = False


# Faults


def nothing(case, *members):
    pass


def kill(*places):
    def fault(case, *members):
        for place in places:
            members[place].kill()

    return fault


def maintain(case, *members):
    case.assertEqual(set(), case.alerts())
    case.transfer()
    case.assertEqual(set(), case.alerts())
    case.restart_in_turn()


def kill_beside_a_removed_member(case, leader, follower, other):
    (removed,) = case.follow(case.workstation.run(f"aviary init orders --servers {'='.join(NAMES[4])}"))
    case.workstation.run(f"aviary ensemble remove 4 {ADMIN}")
    wait(lambda: case.mode(removed) == "follower", "that the removed member follows")
    follower.kill()


def leave_room(member, directory, percent):
    """Fills a disk by making it smaller."""
    used = shutil.disk_usage(member.path(directory)).used
    disk = member.root / directory[1:].rpartition("/")[0]
    subprocess.run([*member.enter, "mount", "-o", f"remount,size={used * 100 // (100 - percent)}", disk], check=True)


def nearly_full(place, directory):
    def fault(case, *members):
        with members[place].path(directory).with_name("filler").open("wb") as file:
            file.write(bytes(16 << 20))
        leave_room(members[place], directory, percent=3)

    return fault


def full_log(*places):
    def fault(case, *members):
        for place in places:
            leave_room(members[place], LOG, percent=0)
        # More than the log has reserved.
        case.writer.client.set_async("/app", bytes(200_000))

    return fault


def slow(place, milliseconds, directory=LOG):
    def fault(case, *members):
        device = members[place].path(directory).stat().st_dev
        members[place].disk.become(sync_milliseconds=milliseconds, device=device)

    return fault


def hung(place, directory=LOG):
    return slow(place, process_faults.FROZEN, directory)


def stop_with_history(case, member):
    """Stops a member once it has noted some transactions as committed."""
    wait(lambda: len(case.writer.acknowledged) > 20, "some writes")
    with case.writer.paused():
        with case.send_word(member, b"srvr") as link:
            zxid = int(link.makefile().read().partition("Zxid: ")[2].split()[0], 16)
        lineage = member.path(DATA) / "version-2/lineage"
        wait(lambda: f"{zxid:016x}" in lineage.read_text(), "the note in the lineage")
        member.kill()


def damage(place, directory, pattern, change):
    def fault(case, *members):
        stop_with_history(case, members[place])
        change(min(members[place].path(directory).glob(pattern)))
        members[place].run("systemctl start aviary")

    return fault


def lose_the_only_other_copy(case, leader, damaged, behind):
    """The member with all data is down, one is behind, and the third has lost its log disk."""
    behind.kill()
    case.writer.wait_for_more(1)
    stop_with_history(case, damaged)
    leader.kill()
    delete(damaged.path(LOG) / "version-2")
    for member in (damaged, behind):
        member.run("systemctl start aviary")


def restore_one_member(case, leader, follower, other):
    follower.run("aviary backup /etc/aviary/zoo.cfg backup")
    follower.run("systemctl stop aviary")
    follower.run("aviary data set-aside /etc/aviary/zoo.cfg; aviary restore backup /etc/aviary/zoo.cfg")
    follower.run("systemctl start aviary")
    follower.wait_for_log("will not follow the leader")


GONE, NO_QUORUM, NO_SPARE = "ZooKeeperMemberGone", "ZooKeeperNoLeader", "ZooKeeperNoSpare"
NOT_WRITABLE, FILLING, SLOW = "AviaryLogNotWritable", "AviaryDiskFilling", "ZooKeeperSlowDisk"
LEADER, FOLLOWER, OTHER = range(3)


def only(place, state):
    return tuple(state if each == place else IN_SYNC for each in range(3))


def on_each_role(name, fault, state=IN_SYNC, findings=(), alerts=(), short_on=None):
    return [
        Row(f"{name}_on_{role}", fault(place), only(place, state), {*findings}, {*alerts}, place == short_on)
        for place, role in ((LEADER, "the_leader"), (FOLLOWER, "a_follower"))
    ]


# fmt: off
TABLE = [
    Row("a_healthy_ensemble", nothing),
    Row("a_transfer_and_a_rolling_restart", maintain, is_short=True),
    *on_each_role("a_crash", kill, DOWN, {"unreachable", "no-redundancy"}, {GONE, NO_SPARE}),
    Row("a_crash_beside_a_removed_member", kill_beside_a_removed_member, only(FOLLOWER, DOWN),
        {"unreachable", "no-redundancy"}, {GONE, NO_SPARE}, is_short=True),
    Row("lost_quorum", kill(LEADER, FOLLOWER), (DOWN, DOWN, LOOKING), {"unreachable", "no-leader"}, {GONE, NO_QUORUM},
        is_short=True),
    Row("a_total_outage", kill(LEADER, FOLLOWER, OTHER), (DOWN,) * 3, set(), {GONE, "ZooKeeperEnsembleDown"},
        is_short=True),

    *on_each_role("a_nearly_full_log_disk", lambda place: nearly_full(place, LOG), IN_SYNC, {"disk-space"}, {FILLING}),
    *on_each_role("a_nearly_full_data_disk", lambda place: nearly_full(place, DATA), IN_SYNC, {"disk-space"},
                  {FILLING}),
    *on_each_role("a_full_log_disk", full_log, STALLED, {"no-redundancy", "stalled-writes", "disk-space"},
                  {NO_SPARE, NOT_WRITABLE, FILLING}, short_on=LEADER),
    Row("full_log_disks_on_all", full_log(LEADER, FOLLOWER, OTHER), (STALLED,) * 3, {"stalled-writes", "disk-space"},
        {NOT_WRITABLE, FILLING}),
    *on_each_role("a_hung_log_disk", hung, STALLED, {"no-redundancy", "stalled-writes"}, {NO_SPARE, NOT_WRITABLE},
                  short_on=FOLLOWER),
    *on_each_role("a_hung_data_disk", lambda place: hung(place, DATA), IN_SYNC, {"stalled-writes"},
                  {"AviaryDataDirNotWritable"}),
    *on_each_role("a_slow_log_disk", lambda place: slow(place, 100), IN_SYNC, {"slow-disk"}, {SLOW}),
    *on_each_role("a_very_slow_log_disk", lambda place: slow(place, 2000), IN_SYNC, {"slow-disk"}, {SLOW}),

    # A member repairs these by itself.
    *on_each_role("a_corrupt_log", lambda place: damage(place, LOG, "version-2/log.*", flip_bit)),
    *on_each_role("a_lost_tail", lambda place: damage(place, LOG, "version-2/log.*", truncate)),
    *on_each_role("a_lost_log_disk", lambda place: damage(place, LOG, "version-2", delete)),
    *on_each_role("a_lost_data_disk", lambda place: damage(place, DATA, "version-2", delete)),
    *on_each_role("a_corrupt_snapshot", lambda place: damage(place, DATA, "version-2/snapshot.*", flip_bit)),
    Row("a_corrupt_lineage", damage(FOLLOWER, DATA, "version-2/lineage", flip_bit)),
    Row("an_empty_epoch_file", damage(FOLLOWER, DATA, "version-2/currentEpoch", empty)),

    Row("the_loss_of_the_only_other_copy", lose_the_only_other_copy, (DOWN, LOOKING, LOOKING),
        {"unreachable", "no-leader"}, {GONE, NO_QUORUM}),
    Row("a_member_that_was_restored_alone", restore_one_member, only(FOLLOWER, LOOKING), {"no-leader", "no-redundancy"},
        {NO_QUORUM, NO_SPARE}),
]
# fmt: on


def problems(findings):
    """The names of their checks. That these ensembles have no backup is only mentioned."""
    return {each["check"] for each in findings if (each["severity"], each["check"]) != ("info", "backup")}


class Prometheus:
    def __init__(self, case, targets):
        self.api = admin.Admin(9090)
        self.target_count = len(targets)
        folder = case.folder
        # JSON is YAML.
        configuration = {
            "global": {"scrape_interval": "500ms", "evaluation_interval": "500ms"},
            "rule_files": [str(harness.ROOT / "docs/alerts.yml")],
            "scrape_configs": [{"job_name": "zookeeper", "static_configs": [{"targets": targets}]}],
        }
        (folder / "prometheus.yml").write_text(json.dumps(configuration))
        options = ["--config.file=prometheus.yml", "--storage.tsdb.path=prometheus"]
        options += ["--web.listen-address=127.0.0.1:9090", "--scrape.discovery-reload-interval=100ms"]
        with (folder / "prometheus.log").open("wb") as log:
            process = subprocess.Popen(["prometheus", *options], stdout=log, stderr=log, cwd=folder)
        case.addCleanup(process.wait, WAIT_SECONDS)
        case.addCleanup(process.kill)
        wait(lambda: self.api.ask("/-/ready")[0] == 200, "that Prometheus is ready")

    def get(self, path):
        time.sleep(0.1)
        return json.loads(self.api.ask(f"/api/v1/{path}")[2])["data"]

    def query(self, text):
        return self.get("query?" + urllib.parse.urlencode({"query": text}))["result"]

    def group(self):
        return self.get("rules")["groups"][0]

    def observe(self):
        """The active alerts, after a new scrape of every member and an evaluation."""
        began = time.time()
        wait(lambda: len(self.query(f"timestamp(up) > {began}")) == self.target_count, "a scrape")
        last = self.group()["lastEvaluation"]
        wait(lambda: self.group()["lastEvaluation"] != last, "an evaluation")
        return [alert for rule in self.group()["rules"] if rule["type"] == "alerting" for alert in rule["alerts"]]

    def fired(self):
        found = self.query('max_over_time(ALERTS{alertstate="firing"}[1h])')
        return {each["metric"]["alertname"]: each["metric"]["severity"] for each in found}


@marks.timed
@marks.not_in_ci
@unittest.skipUnless(shutil.which("prometheus"), "prometheus is not installed (Debian package prometheus)")
class Health(InstalledCase):
    def check(self, row):
        # First, because it takes five seconds to find its targets.
        self.prometheus = Prometheus(self, [f"{NAMES[number][1]}:{METRICS_PORT}" for number in (1, 2, 3)])
        # The disks are in memory, where reserving the default 64 MiB can be slow enough to be reported.
        self.initialize(f"--metrics-port {METRICS_PORT}", "preAllocSize=64")
        self.start_writer()
        leader = self.leader()
        self.members = sorted(self.hosts, key=lambda host: host is not leader)
        # Whoever asks knows one address, and not the leader's.
        self.entry = self.members[OTHER]
        row.fault(self, *self.members)

        expected = self.expectations(row)
        for report, value in expected.items():
            with self.subTest(report.__name__):
                self.eventually(report, value)
        if marks.FULL:
            self.check_steadiness(expected)
        self.assertEqual(set(), self.prometheus.fired().keys() - row.alerts)
        if IN_SYNC not in row.states:
            self.check_outage(row)

    def expectations(self, row):
        is_down = set(row.states) == {DOWN}
        return {
            self.readyz: [READINESS[state] for state in row.states],
            self.writes: [state == IN_SYNC for state in row.states],
            self.status: [0 if state == IN_SYNC else 1 for state in row.states],
            self.ensemble_status: list(row.states) if IN_SYNC in row.states else None,
            self.doctor: (2 if is_down else 1 if row.findings else 0, set(row.findings)),
            self.console: None if is_down else (list(row.states), set(row.findings)),
            self.alerts: set(row.alerts),
        }

    def eventually(self, report, expected):
        deadline = time.monotonic() + WAIT_SECONDS / 2
        while (found := report()) != expected and time.monotonic() < deadline:
            time.sleep(0.5)
        self.assertEqual(expected, found, self.details)

    def check_steadiness(self, expected):
        """An alert fires only if its condition holds without interruption."""

        def beginnings():
            return sorted(alert["activeAt"] for alert in self.prometheus.observe())

        before, deadline = beginnings(), time.monotonic() + STEADY_SECONDS
        while time.monotonic() < deadline:
            time.sleep(2)
            for report, value in expected.items():
                self.assertEqual(value, report(), f"{report.__name__} has changed {self.details}")
        self.assertEqual(before, beginnings())

    def check_outage(self, row):
        self.assertIn("critical", {alert["labels"]["severity"] for alert in self.prometheus.observe()})
        # Neither a TLS port without the certificates nor an HTTP port passes for a healthy server.
        for port in (SECURE_PORT, METRICS_PORT):
            self.workstation.run(f"aviary doctor {self.entry.name}:{port} --seconds 0", code=2)
        if set(row.states) == {STALLED}:
            status = f"aviary ensemble status {ADMIN} --server {self.entry.name}"
            wait(lambda: "cannot write its log" in self.workstation.attempt(status).stderr, "that the cause is named")
        if marks.FULL and LOOKING not in row.states:
            harness.wait_until(lambda: "critical" in self.prometheus.fired().values(), 2 * WAIT_SECONDS, "an alert")

    # Reports

    details = ""

    def writes(self):
        """The truth: whether a new client of each member can write."""

        def can_write(member):
            with contextlib.suppress(OSError):
                client = self.connect(member)
                error = client.call(rawclient.SET_DATA, rawclient.set_record("/app", b"")).error
                client.close_session()
                return error == rawclient.OK
            return False

        return [can_write(member) for member in self.members]

    def readyz(self):
        answers = [each.attempt("curl -s -w %{http_code} http://127.0.0.1:8080/readyz").stdout for each in self.members]
        self.details = answers
        return [answer[-3:] for answer in answers]

    def status(self):
        runs = [self.workstation.attempt(f"aviary status {ADMIN} --server {each.name}") for each in self.members]
        self.details = [run.stdout for run in runs]
        return [run.returncode for run in runs]

    def ensemble_status(self):
        """None without a quorum, which the member list needs."""
        run = self.workstation.attempt(f"aviary ensemble status --json {ADMIN} --server {self.entry.name}")
        self.details = run.stdout + run.stderr
        if run.returncode:
            return None
        states = {member["id"]: member["state"] for member in json.loads(run.stdout)["members"]}
        return [states[member.number] for member in self.members]

    def doctor(self):
        command = f"aviary doctor --json --seconds 0.3 {ADMIN}"
        run = self.workstation.attempt(f"{command} --server {self.entry.name}")
        if "Name all members" in run.stdout:
            self.assertEqual(1, run.returncode)
            run = self.workstation.attempt(command)
        self.details = run.stdout + run.stderr
        found = problems(each for each in map(json.loads, run.stdout.splitlines()) if each["severity"] != "unknown")
        return (0 if found and found <= EXCUSED else run.returncode), found - EXCUSED

    def console(self):
        """The members and the findings on its front page; None if it cannot be opened."""
        runs = [self.entry.attempt(f"curl -s http://127.0.0.1:8080/api/{name}") for name in ("ensemble", "findings")]
        self.details = [run.stdout for run in runs]
        if any(run.returncode for run in runs):
            return None
        ensemble, checkup = map(json.loads, self.details)
        states = {int(member["id"]): member["state"] for member in ensemble["members"]}
        # Unlike the doctor, this visitor is no administrator, and is told that open nodes were not looked for.
        found = problems(each for each in checkup["findings"] if "were not looked for" not in each["problem"]) - EXCUSED
        return [states[member.number] for member in self.members], found

    def alerts(self):
        self.details = self.prometheus.observe()
        return {alert["labels"]["alertname"] for alert in self.details}


def make_test(row):
    def test(self):
        self.check(row)

    return test if row.is_short else marks.only_in_full(test)


for each in TABLE:
    setattr(Health, f"test_{each.name}", make_test(each))
