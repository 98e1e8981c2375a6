"""Machines that Ansible can manage: a Debian of their own with dpkg, apt and sshd, and a stand-in for systemd.

A machine's root is an overlay in memory over the Debian in the tests' cache. It has its own network, mounts,
processes and host name. Its process is `peers/systemd.py`, and its log is the journal.
"""

import datetime
import os
import pathlib
import re
import shlex
import shutil
import stat
import subprocess

import harness
import peers
from harness import processors
from harness.deployment import ip, wait
from harness.installed import HOSTS, PATH, RootedHost
from harness.private_network import ADDRESS

MACHINE_ROOT = harness.dependencies.MACHINE_ROOT
USER = "deployer"
SSH_PORT = 22
PRELOAD = "/usr/local/lib/processors.so"
MOUNT_ROOT = """
umask 022
mkdir disk
mount -t tmpfs -o mode=755 tmpfs disk
mkdir disk/changes disk/work
mount -t overlay -o "lowerdir=$1,upperdir=disk/changes,workdir=disk/work" overlay root
"""
# After pivot_root, nothing on the machine has a path to the files of the test's own machine.
BOOT = """
cd "$1"
mount -t proc proc proc
mount -t tmpfs -o mode=755 tmpfs run
mount -t tmpfs -o mode=755 tmpfs dev
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx /proc/self/fd dev
for name in null zero random urandom tty; do touch dev/$name; mount --bind /dev/$name dev/$name; done
pivot_root . mnt
cd /
umount --lazy /mnt
hostname "$2"
shift 2
exec "$@"
"""
# What changes by itself, or with every login: logs, caches, the servers' data, and Ansible's scratch files.
VOLATILE = re.compile(r"(tmp|home|root|var/log|var/cache/apt)/|.*/__pycache__"
                      r"|(var/lib/aviary(-backup)?|srv/aviary-log)/(?!myid$)")


def admission(public_key: str) -> str:
    """A script that lets the owner of this key log in as USER, and use sudo."""
    return f"""id {USER} > /dev/null 2>&1 || useradd --create-home --password '*' {USER}
        install -D -m 644 /dev/null ~{USER}/.ssh/authorized_keys
        echo {shlex.quote(public_key.strip())} > ~{USER}/.ssh/authorized_keys
        echo '{USER} ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/{USER}"""


def describe_files(top: pathlib.Path) -> dict[str, tuple[int, ...]]:
    """Each lasting path below `top`, with values that differ after any write, even one of the same content."""
    found = {}
    for parent, folders, files in os.walk(top):
        for path in (pathlib.Path(parent, name) for name in folders + files):
            name = str(path.relative_to(top))
            if not VOLATILE.match(name):
                status = path.lstat()
                written = () if stat.S_ISDIR(status.st_mode) else (status.st_size, status.st_mtime_ns)
                found[name] = (status.st_mode, status.st_uid, status.st_gid, *written)
    return found


class ManagedMachine(RootedHost):
    """It is running when it has been created, and has no Aviary yet."""

    def __init__(self, number: int, name: str, address: str, folder: pathlib.Path, library: pathlib.Path) -> None:
        super().__init__(number, name, address, folder, library)
        subprocess.run([*self.enter, "env", "-C", self.directory, "sh", "-ec", MOUNT_ROOT, "sh", MACHINE_ROOT],
                       check=True)
        self.path("/etc/hosts").write_text(HOSTS if name in HOSTS else f"{HOSTS}{address} {name}\n")
        shutil.copy(peers.FOLDER / "systemd.py", self.path("/usr/bin/systemctl"))
        shutil.copy(processors.library(), self.path(PRELOAD))

        namespaces = ["unshare", "--mount", "--uts", "--pid", "--fork", "--kill-child"]
        first = ["env", "-i", f"PATH={PATH}", *processors.env_command(PRELOAD), "/usr/bin/systemctl"]
        self.template = shlex.join(["setpriv", "--pdeathsig=KILL", *self.enter, *namespaces, "env", "-i",
                                    f"PATH={PATH}", "sh", "-ec", BOOT, "sh", str(self.root), name, *first])
        self.boot()

    def boot(self) -> None:
        self.spawn()
        wait(lambda: self.has_sshd() or not self.is_running(), f"that {self.name} boots")
        if not self.is_running():
            raise harness.StartRefused(self.log_tail())

    def has_sshd(self) -> bool:
        return any(port == SSH_PORT for _, port in self.listeners())

    def entrance(self, directory: str) -> list[str]:
        return ["nsenter", "--target", str(self.process.pid), "--net", "--mount", "--uts",
                f"--pid=/proc/{self.process.pid}/ns/pid_for_children", "env", "-C", directory]

    def power_off(self) -> None:
        """Its processes end, and its address no longer answers."""
        self.kill()
        wait(lambda: not self.listeners(), f"that the processes of {self.name} end")
        ip("address flush dev eth0", prefix=self.enter_network)

    def power_on(self) -> None:
        ip(f"address add {self.ip}/32 dev eth0", f"route replace default via {ADDRESS} dev eth0 onlink",
           prefix=self.enter_network)
        self.boot()

    def discard(self) -> None:
        """Makes room for another machine with the same number."""
        ip(f"link delete host{self.number}")
        self.stop()
        shutil.rmtree(self.directory)

    def stop(self) -> None:
        if self.keeper.returncode is None:
            super().stop()

    def log_tail(self, lines: int = 25) -> str:
        return "\n".join([f"--- last lines of the journal of {self.name}", *self.log_text().splitlines()[-lines:]])

    def events(self) -> list[tuple[float, str, str]]:
        """When a unit was `starting`, `started` or `stopping`, or has `ended` or `failed`."""
        lines = re.findall(r"(?m)^systemd: (\S+) (\w+) (\S+)$", self.log_text())
        return [(float(seconds), event, unit) for seconds, event, unit in lines]

    def rejoined(self) -> float:
        """When the server has first had a role since its last start."""
        since_start = self.log_text().rpartition(" starting aviary\n")[2]
        first, *_ = re.findall(r"(?m)^(\S+)Z notice +(?:following server|elected leader)", since_start)
        return datetime.datetime.fromisoformat(f"{first}+00:00").timestamp()

    def last(self, event: str) -> float:
        """When this has last happened to the server."""
        return max(seconds for seconds, *each in self.events() if each == [event, "aviary"])

    def files(self) -> dict[str, tuple[int, ...]]:
        """The files that differ from a fresh Debian's, except the volatile ones."""
        changes = describe_files(pathlib.Path(f"/proc/{self.keeper.pid}/root{self.directory}/disk/changes"))
        # The overlay also copies the parents of a volatile file.
        return {name: value for name, value in changes.items() if not (MACHINE_ROOT / name).is_dir()}
