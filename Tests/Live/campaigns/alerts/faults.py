"""Each function causes a fault, yields, and then does what the runbook says."""

import os
import re
import resource
import shutil
import signal
import subprocess
import time

from campaigns.alerts.site import ADMIN
from harness import bulk, operations, process_faults, rawclient
from harness.deployment import wait

VALUE = bytes(500_000)


def idle(_):
    yield


def busy(site):
    site.start_backup()
    with site.writing(in_flight=100, pause=0.02):
        yield


def rolling_restart(site):
    site.start_backup()
    site.restart(*site.hosts)
    yield


def planned_handovers(site):
    site.start_backup()
    for _ in range(5):
        site.tool("ensemble", "transfer", *ADMIN)
        site.serving()
    yield


def renewal(site):
    site.renew()
    for host in site.hosts:
        host.wait_for_log("reloaded the certificates")
    yield


def short_lived_client(site):
    site.shorten_certificate(site.folder / "orders/clients/app/app.pem", "clients", 6 * 86400, lifetime_days=7)
    with site.keeping(site.client(name="app")):
        yield


def down(site, hosts):
    for host in hosts:
        host.kill()
    yield
    site.start(*hosts)


def member_down(site):
    return down(site, [site.follower])


def majority_down(site):
    return down(site, site.serving()[1:])


def all_down(site):
    return down(site, site.hosts)


def wrong_myid(site):
    _, other, host = site.serving()
    host.terminate()
    # Behind NAT or in a container, nothing keeps it from binding the other's ports.
    with host.configuration.open("a") as file:
        file.write("\nquorumListenOnAllIPs=true\n")
    (host.data / "myid").write_text(str(other.number))
    host.spawn()
    yield
    (host.data / "myid").write_text(str(host.number))
    site.restart(host)


def two_leaders(site):
    host = site.follower
    host.terminate()
    right = (site.folder / "orders" / host.ip / "zoo.cfg").read_text()
    host.configuration.write_text(re.sub(rf"(?m)^server\.[^{host.number}].*\n", "", right))
    shutil.rmtree(host.data / "version-2")
    site.start(host)
    yield
    host.terminate()
    host.configuration.write_text(right)
    site.tool("data", "set-aside", host.configuration)
    site.start(host)


def pod_without_vote(site):
    host = site.follower
    site.tool("ensemble", "remove", host.number, *ADMIN)
    yield
    site.tool("ensemble", "add", f"server.{host.number}={host.ip}:2888:3888;127.0.0.1:2181", *ADMIN)


def pausing_leaders(site):
    for _ in range(4):
        leader, *others = site.serving()
        leader.process.send_signal(signal.SIGSTOP)
        site.new_leader(*others)
        leader.process.send_signal(signal.SIGCONT)
        wait(lambda leader=leader: leader.mode() == "follower", "that the former leader follows")
    yield
    site.reset_statistics()


def restart_loop(site):
    host = site.follower
    for _ in range(4):
        host.kill()
        site.start(host)
        time.sleep(3)
    yield


def lose_disks(site, hosts):
    for host in site.hosts:
        host.kill()
    for host in hosts:
        for disk in (host.data, host.logs):
            shutil.rmtree(disk / "version-2")
    site.start(*site.hosts)


def two_lost_disks(site):
    lose_disks(site, site.hosts[1:])
    yield
    site.reset_statistics()


def slow_syncs(site, hosts, milliseconds, **load):
    with site.writing(**load):
        for host in hosts:
            host.disk.become(sync_milliseconds=milliseconds, device=host.logs.stat().st_dev)
        yield
        for host in hosts:
            host.disk.become()
    site.serving()
    site.reset_statistics()


def slow_disk(site):
    return slow_syncs(site, [site.follower], 200)


def overload(site):
    return slow_syncs(site, site.hosts, 300, in_flight=40, pause=0)


def hung_log_disk(site):
    return slow_syncs(site, [site.follower], process_faults.FROZEN)


def read_only(site, directories):
    subprocess.run(["chmod", "-R", "a-w", *directories], check=True)
    with site.writing():
        yield
    subprocess.run(["chmod", "-R", "u+w", *directories], check=True)


def read_only_data_directories(site):
    return read_only(site, [host.data for host in site.hosts])


def read_only_log_directory(site):
    return read_only(site, [site.follower.logs])


def fill(directory, spare_bytes):
    with (directory / "ballast").open("wb") as file:
        os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(directory).free - spare_bytes)
    return directory / "ballast"


def filling_disk(site):
    ballast = fill(site.follower.data, 20 << 20)
    yield
    ballast.unlink()


def no_room_for_a_snapshot(site):
    """More than a tenth of the disk stays free, but the tree is larger than that."""
    host = site.follower
    ballast = fill(host.data, 45 << 20)
    site.write(*(operations.create(f"/{number}", VALUE) for number in range(120)))
    while not host.monitored("snapshot_failed"):
        site.write(*[operations.set_data("/", b"")] * 1000)
        time.sleep(5)
    yield
    # The member is still fit to lead.
    site.tool("ensemble", "transfer", host.number, *ADMIN)
    ballast.unlink()


def watch_leak(site):
    host = site.follower
    client = site.client(host)
    for request in bulk.leaked_watches(10_000_000):
        client.call(*request)
        if bulk.anonymous_bytes(host) > 0.68 * host.monitored("memory_limit_bytes"):
            break
    with site.keeping(client):
        yield


def full_tree(site):
    client, count = site.client(), 0
    while client.create(f"/{count}", VALUE).error == rawclient.OK:
        count += 1
    with site.repeating(lambda: client.create("/more", VALUE), 1):
        yield
    site.write(*(operations.delete(f"/{number}") for number in range(count)))


def full_tenant(site):
    client = site.client(name="app")
    for number in range(6):
        client.create(f"/app/{number}", flags=rawclient.EPHEMERAL)
    with site.keeping(client):
        yield


def backup_with_history(site, *options):
    site.start_backup(*options)
    with site.writing():
        time.sleep(10)


def dead_backup(site):
    backup_with_history(site)
    site.stop_backup()
    yield
    site.start_backup()


def unmounted_backup_disk(site):
    backup_with_history(site)
    time.sleep(50)
    site.stop_backup()
    disk = (site.folder / "backup").rename("disk")
    site.start_backup()
    yield
    site.stop_backup()
    (site.folder / "backup").rename("meanwhile")
    disk.rename("backup")
    site.start_backup()


def move_earlier_histories_away(site):
    site.stop_backup()
    for directory in site.folder.glob("backup/*Z"):
        directory.rename(directory.name)
    site.start_backup()


def backup_misses_purged_logs(site):
    backup_with_history(site)
    site.stop_backup()
    for _ in range(8):
        site.write(*[operations.set_data("/", b"")] * 1000)
    site.start_backup()
    yield
    move_earlier_histories_away(site)


def all_come_back_empty(site):
    site.write(operations.create("/kept"))
    backup_with_history(site)
    lose_disks(site, site.hosts)
    yield
    (earlier,) = site.folder.glob("backup/diverged-*")
    site.tool("data", "restore-subtree", earlier, "/kept", *ADMIN)
    site.write(operations.get("/kept"))
    move_earlier_histories_away(site)


def damaged_backup(site):
    backup_with_history(site, "--keep", "12s")
    site.stop_backup()
    oldest = min(site.folder.glob("backup/version-2/snapshot.*"))
    intact = oldest.read_bytes()
    oldest.write_bytes(intact[:40] + bytes(40) + intact[80:])
    site.start_backup()
    yield
    site.stop_backup()
    oldest.write_bytes(intact)
    site.start_backup()


def small_backup_disk(site):
    site.mount(site.folder / "backup", 32)
    site.start_backup()
    while "less history" not in site.logs():
        site.write(operations.set_data("/", VALUE))
        time.sleep(0.3)
    yield
    site.stop_backup()
    site.start_backup("--keep", "2s")


def leaked_connections(site):
    host = site.follower
    # Leaves the doctor, which has the same address, room for its own.
    clients = [site.client(host) for _ in range(52)]
    with site.keeping(*clients), site.repeating(lambda: [site.client(host) for _ in range(9)], 5):
        yield


def large_reply(site):
    names = [f"/{number:01000}" for number in range(900)]
    site.write(*map(operations.create, names))
    client = site.client()
    with site.repeating(lambda: client.call(*operations.children("/")), 1):
        yield
    client.close_session()
    site.write(*map(operations.delete, names))
    site.reset_statistics()


def few_descriptors(site):
    host = site.follower
    with site.keeping(*(site.client(host) for _ in range(45))):
        limits = resource.prlimit(host.process.pid, resource.RLIMIT_NOFILE)
        lower = (host.monitored("open_file_descriptor_count") + 8, limits[1])
        resource.prlimit(host.process.pid, resource.RLIMIT_NOFILE, lower)
        yield
    site.restart(host)


def expiring_certificate(site):
    site.shorten_certificate(site.follower.directory / "server.pem", "clients", 10 * 86400)
    yield
    site.renew()


def expired_certificates(site):
    for host in site.hosts:
        site.shorten_certificate(host.directory / "member.pem", "members", 25)
    time.sleep(26)
    leader = site.leader
    leader.terminate()
    leader.spawn()
    yield
    site.renew()


def expiring_client(site):
    site.shorten_certificate(site.folder / "orders/clients/app/app.pem", "clients", 10 * 86400)
    with site.keeping(site.client(name="app")):
        yield
    site.renew()
    site.enterContext(site.keeping(site.client(name="app")))


def expired_client(site):
    site.shorten_certificate(site.folder / "orders/clients/app/app.pem", "clients", 15)
    with site.repeating(lambda: site.client(name="app").close_session(), 2):
        yield
    site.renew()
    site.client(name="app").close_session()


def broken_certificate(site):
    file = site.follower.directory / "server.pem"
    intact = file.read_bytes()
    file.write_bytes(intact[:300])
    yield
    file.write_bytes(intact)


def full_audit_disk(site):
    host = site.follower
    site.mount(host.directory / "audit", 1)
    site.restart(host)
    ballast, client = fill(host.directory / "audit", 0), site.client(host)
    with site.repeating(lambda: client.call(*operations.set_data("/", b"")), 0.05):
        yield
    ballast.unlink()
