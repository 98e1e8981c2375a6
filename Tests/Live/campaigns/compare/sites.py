"""The rows of the table: sites on which nothing needs doing. To add one, write a function and mark it with `@row`."""

import os
import shutil
import time
from collections.abc import Callable, Sequence

import harness
from campaigns.compare.site import Site, without_client_port
from harness import certificates, rawclient, session_secrets
from harness.certificates import DAY
from harness.deployment import Host, wait

Row = Callable[[Site], None]
SITES: dict[str, Row] = {}

ALL_WORDS = "4lw.commands.whitelist=*"
NO_ADMIN_PORT = "admin.enableServer=false"
SERVER_USER, DEPLOY_USER = 2181, 1000


def row(function: Row) -> Row:
    SITES[function.__name__] = function
    return function


def with_client_port(host: Host) -> str:
    return f"{without_client_port(host)};2181"


# Layouts


@row
def default_settings(site: Site) -> None:
    site.standalone()
    site.check(servers="localhost:2181")


@row
def no_admin_port(site: Site) -> None:
    site.standalone(ALL_WORDS, NO_ADMIN_PORT)
    site.check()


@row
def large_values(site: Site) -> None:
    client = site.standalone(ALL_WORDS, "jute.maxbuffer=4000000").client()
    site.assertEqual(rawclient.OK, client.create("/state", bytes(2_000_000)).error)
    site.assertEqual(rawclient.OK, client.call(rawclient.GET_DATA, rawclient.watch_record("/state")).error)
    client.close_session()
    site.check()


def check_from_one_address(site: Site) -> None:
    for mode in ("leader", "follower"):
        site.check(f"the address of the {mode}", servers=site.address(site.first(mode)))


@row
def guessed_ports(site: Site) -> None:
    site.ensemble(ALL_WORDS)
    check_from_one_address(site)


@row
def observer(site: Site) -> None:
    site.ensemble(ALL_WORDS, count=4, line=lambda host: without_client_port(host) + ":observer" * (host.number == 4))
    check_from_one_address(site)


@row
def ensemble_from_init(site: Site) -> None:
    site.init()
    check_from_one_address(site)


# Rolling upgrades


def upgrade_in_turn(site: Site) -> None:
    site.check("before")
    for count, host in enumerate(sorted(site.hosts, key=lambda host: site.mode(host) == "leader"), 1):
        site.upgrade(host)
        site.check(f"{count} of {len(site.hosts)} upgraded")


@row
def rolling_upgrade(site: Site) -> None:
    site.ensemble(ALL_WORDS, line=with_client_port)
    upgrade_in_turn(site)


@row
def rolling_upgrade_without_admin_port(site: Site) -> None:
    site.ensemble(ALL_WORDS, NO_ADMIN_PORT)
    upgrade_in_turn(site)


@row
def rolling_upgrade_from_init(site: Site) -> None:
    site.init()
    upgrade_in_turn(site)


# Isolated applications


@row
def isolated_from_init(site: Site) -> None:
    site.init(option="--isolated")
    check_from_one_address(site)


@row
def session_secret_steps(site: Site) -> None:
    """Introduces a secret, replaces it, and removes it again."""
    site.ensemble(ALL_WORDS, line=with_client_port)
    session_secrets.write_secrets(site.folder)
    servers = ",".join(map(site.address, site.hosts))

    for name, keys in session_secrets.ROUND_TRIP.items():
        settings = keys.settings(site.folder)
        for count, host in enumerate(sorted(site.hosts, key=lambda host: site.mode(host) == "leader"), 1):
            step = f"{name}, {count} of {len(site.hosts)}"
            host.terminate()
            site.configure_member(host, ALL_WORDS, *settings, line=with_client_port)
            site.start(host)
            site.compare(step, "doctor", "--seconds", "0", "--server", servers, prefix=host.enter_network)
            site.compare(step, "config check", host.configuration, prefix=host.enter_network)


# Clients whose certificates are renewed automatically


def connect_with_certificate(site: Site, begins: int, ends: int) -> rawclient.RawClient:
    """A client of a site from `init`. Its certificate is valid between these numbers of seconds from now."""
    folder = certificates.Folder()
    site.addCleanup(shutil.rmtree, folder.path)
    shutil.copy(site.folder / "orders/authority/clients-ca.pem", folder / "ca.crt")
    shutil.copy(site.folder / "orders/authority/clients-ca-key.pem", folder / "ca.key")
    folder.issue("app", "ca", valid=(begins, ends))

    # The session lasts through the commands without a ping.
    return rawclient.RawClient((site.hosts[0].ip, site.port), tls=folder.context("app"), timeout_milliseconds=40_000)


@row
def client_certificates(site: Site) -> None:
    site.init(count=1)
    for age, lifetime in ((0, 365), (0, 1), (0, 7), (0, 30), (61, 90)):
        client = connect_with_certificate(site, -age * DAY - 60, (lifetime - age) * DAY)
        site.check(f"day {age + 1} of {lifetime}")
        client.close_session()


@row
def session_outlasts_its_certificate(site: Site) -> None:
    lifetime_seconds = 5
    site.init(count=1)
    client = connect_with_certificate(site, 0, lifetime_seconds)
    time.sleep(lifetime_seconds + 1)
    site.check()
    client.close_session()


# A configuration that works, checked by somebody other than the server


def as_user(user: int) -> list[str]:
    """The start of a command that runs as this user, in the group of the same number."""
    return ["setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups"]


def machine_with_users(site: Site, *settings: str) -> Host:
    site.share_programs()
    return site.configure(site.machine(), "clientPort=2181", *settings)


def check_and_deploy(site: Site, host: Host, checker: Sequence[str], server: Sequence[str] = ()) -> None:
    """`checker` and `server` are the starts of their commands. The server proves that the file works."""
    site.compare("", "config check", host.configuration, prefix=[*host.enter_network, *checker])
    site.install(host, site.servers, server)
    site.start(host)


@row
def checked_by_the_servers_user(site: Site) -> None:
    host = machine_with_users(site)
    os.chown(host.data, SERVER_USER, SERVER_USER)
    check_and_deploy(site, host, checker=as_user(SERVER_USER), server=as_user(SERVER_USER))


@row
def checked_by_another_user(site: Site) -> None:
    host = machine_with_users(site)
    os.chown(host.data, SERVER_USER, SERVER_USER)
    check_and_deploy(site, host, checker=as_user(DEPLOY_USER), server=as_user(SERVER_USER))


@row
def checked_by_another_user_while_the_server_runs(site: Site) -> None:
    """The server has made its `version-2`, which that user may be unable to read."""
    host = machine_with_users(site)
    os.chown(host.data, SERVER_USER, SERVER_USER)
    site.install(host, site.servers, as_user(SERVER_USER))
    site.start(host)
    site.compare("", "config check", host.configuration, prefix=[*host.enter_network, *as_user(DEPLOY_USER)])


@row
def checked_for_a_server_of_root(site: Site) -> None:
    check_and_deploy(site, machine_with_users(site), checker=as_user(DEPLOY_USER))


@row
def checked_for_a_volume_of_a_group(site: Site) -> None:
    host = machine_with_users(site)
    os.chown(host.data, 0, SERVER_USER)
    host.data.chmod(0o775)
    check_and_deploy(site, host, checker=as_user(DEPLOY_USER), server=as_user(SERVER_USER))


@row
def checked_on_a_build_machine(site: Site) -> None:
    """It has no dataDir, and only root may read the key."""
    key = shutil.copy(harness.options.KEYS / "server.pem", site.folder)
    os.chmod(key, 0o600)
    authority = shutil.copy(harness.options.KEYS / "ca.pem", site.folder)
    host = machine_with_users(site, "secureClientPort=2281", f"ssl.keyStore.location={key}",
                              f"ssl.trustStore.location={authority}")
    shutil.rmtree(host.data)
    check_and_deploy(site, host, checker=as_user(DEPLOY_USER))


@row
def checked_on_a_read_only_mount(site: Site) -> None:
    host = site.configure(site.machine(), "clientPort=2181")
    mount = 'mount --bind --read-only "$0" "$0" && exec "$@"'
    check_and_deploy(site, host, checker=["unshare", "--mount", "sh", "-c", mount, str(host.data)])


# Histories


@row
def old_logs_deleted(site: Site) -> None:
    """The server does not purge, and a cron job deletes its old logs but leaves the snapshots."""
    host = site.standalone(ALL_WORDS, "snapCount=20", "autopurge.purgeInterval=0")

    def by_age(kind: str) -> list[str]:
        return sorted(map(str, host.data.glob(f"version-2/{kind}.*")), key=lambda name: int(name.split(".")[-1], 16))

    def write_until_several_snapshots() -> bool:
        for _ in range(20):
            client.call(rawclient.SET_DATA, rawclient.set_record("/", bytes(100)))
        return len(by_age("snapshot")) > 5

    client = host.client()
    wait(write_until_several_snapshots, "that the server has several snapshots")
    client.close_session()
    wait(lambda: not host.unfinished_snapshots(), "that the last snapshot is written")
    for log in by_age("log")[:-2]:
        os.remove(log)
    site.check()


@row
def cold_backup(site: Site) -> None:
    """A member is stopped for its backup, which therefore names its `dataDir`, and not its `zoo.cfg`."""
    site.ensemble(ALL_WORDS, line=with_client_port)
    host = site.first("follower")
    client = host.client()
    site.assertEqual(rawclient.OK, client.create("/state").error)
    client.close_session()
    host.terminate()

    site.compare("the member", "data verify", host.data)
    site.record("the member", "backup", host.data, "cold")
    site.compare("its backup", "data verify", "cold")
    site.record("its backup", "restore", "cold", "restored")


# Changes of members


def change_members(site: Site, prepare: Callable[[], Host], line: Callable[[Host], str] = without_client_port) -> None:
    """Makes each kind of change, from one follower's address. `prepare` configures the server of a new machine."""

    def change(step: str, command: str, *arguments: object, leaving: Host | None = None) -> None:
        follower = next(host for host in site.running if host is not leaving and site.mode(host) == "follower")
        connection = ("--server", site.address(follower), *site.login)
        site.record(step, f"ensemble {command} --dry-run", *arguments, *connection)
        outcome = site.record(step, f"ensemble {command} --json", *arguments, *connection)
        if outcome.status != 0:
            site.fail(f"the later steps depend on the step '{step}', which ended with {outcome}")

        if leaving:
            site.retire(leaving)
        site.wait_until_serving()
        site.compare(step, "ensemble status", *connection)

    def member(host: Host) -> str:
        return f"{host.number}={line(host)}"

    def newcomer() -> Host:
        host = prepare()
        site.start(host)
        return host

    change("transfer to any voter", "transfer")
    change("transfer to a chosen voter", "transfer", site.first("follower").number)

    fourth = newcomer()
    change("add an observer", "add --observer", member(fourth))
    change("promote", "promote", fourth.number)
    change("demote a follower", "demote", fourth.number)
    change("remove an observer", "remove", fourth.number, leaving=fourth)

    change("add a voter", "add", member(newcomer()))
    old = site.first("follower")
    change("remove a follower", "remove", old.number, leaving=old)

    old = site.first("follower")
    change("replace a follower", "replace", old.number, member(newcomer()), leaving=old)

    old = site.first("follower")
    site.retire(old)
    change("replace a stopped voter", "replace", old.number, member(newcomer()))

    newcomer()
    change("apply a list with a new voter", "apply", *map(member, site.running))
    old = site.first("leader")
    change("demote the leader", "demote", old.number)
    change("promote it again", "promote", old.number)
    old = site.first("leader")
    change("remove the leader", "remove", old.number, leaving=old)

    old = site.first("follower")
    site.retire(old)
    change("remove a stopped voter", "remove", old.number)


def change_plaintext_members(site: Site, *settings: str, line: Callable[[Host], str]) -> None:
    settings = ("reconfigEnabled=true", "standaloneEnabled=false", harness.SUPER_DIGEST, *settings)
    site.login = ("--auth", f"digest:{harness.SUPER_USER}")
    site.ensemble(*settings, line=line)

    def prepare() -> Host:
        host = site.machine()
        site.configure_member(host, *settings, line=line)
        return host

    change_members(site, prepare, line)


@row
def member_changes(site: Site) -> None:
    change_plaintext_members(site, ALL_WORDS, line=with_client_port)


@row
def member_changes_with_guessed_ports(site: Site) -> None:
    change_plaintext_members(site, ALL_WORDS, line=without_client_port)


@row
def member_changes_with_the_default_whitelist(site: Site) -> None:
    change_plaintext_members(site, line=without_client_port)


@row
def member_changes_from_init(site: Site) -> None:
    site.init()
    change_members(site, lambda: site.init_machines(1)[0])
