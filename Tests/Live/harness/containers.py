"""Processes that run as containers do: as PID 1, under any user id, without capabilities, on a read-only root.

An image is this machine's /usr plus the image's own files, so no registry or container engine is needed.
"""

import contextlib
import dataclasses
import os
import pathlib
import re
import shlex
import shutil
import subprocess

import harness
from harness import processors

PATH = "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
PROCESSORS = "/processors.so"
# By their path in the container.
Mounts = dict[str, pathlib.Path]


class Images:
    """The files of the images, and the /etc that all containers share."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder
        self.etc = folder / "etc"
        self.etc.mkdir()
        (self.etc / "nsswitch.conf").write_text("hosts: files\n")
        for java in pathlib.Path("/etc").glob("java-*"):
            shutil.copytree(java, self.etc / java.name, symlinks=True)
        self.set_hosts([])
        shutil.copytree(harness.ROOT / "Packaging/container", folder / "bin")
        (folder / "bin/aviary").touch()
        # A debug build loads Swift's libraries from the toolchain.
        libraries = subprocess.check_output(["ldd", harness.BIN / "aviary"], text=True)
        self.toolchain = {name: pathlib.Path(name) for name in re.findall(r"=> (\S+)/libswiftCore", libraries)}

    def set_hosts(self, lines: list[str]) -> None:
        (self.etc / "hosts.new").write_text("\n".join(["127.0.0.1 localhost", *lines, ""]))
        (self.etc / "hosts.new").rename(self.etc / "hosts")

    def mounts(self, image: str) -> Mounts:
        """`aviary`, or `apache` for Apache ZooKeeper with the scripts that Bitnami's chart calls. `earlier` is `aviary`
        with the program that EARLIER_AVIARY names, if any."""
        base = {name: pathlib.Path(name) for name in ("/usr", "/bin", "/sbin", "/lib", "/lib64", "/dev")
                if os.path.exists(name)} | {"/etc": self.etc}
        if image in ("aviary", "earlier"):
            program = (image == "earlier" and os.environ.get("EARLIER_AVIARY")) or harness.BIN / "aviary"
            return base | self.toolchain | {"/usr/local/bin": self.folder / "bin", PROCESSORS: processors.library(),
                                            "/usr/local/bin/aviary": pathlib.Path(program)}
        if image != "apache":
            raise AssertionError(f"there is no image {image}")
        scripts = harness.FIXTURES / "kubernetes/apache-image"
        java = pathlib.Path(shutil.which("java") or "java").resolve()
        return base | {"/java": java.parents[1], "/jars": pathlib.Path(harness.OTHER_JARS),
                       "/entrypoint.sh": scripts / "entrypoint.sh",
                       "/opt/bitnami/scripts/zookeeper/healthcheck.sh": scripts / "healthcheck.sh"}


@dataclasses.dataclass
class Container:
    command: list[str]
    hostname: str
    log: pathlib.Path
    read_only: Mounts
    writable: Mounts
    environment: dict[str, str]
    user: int
    group: int
    extra_group: int | None = None
    # A process in the network namespace to use; None for the caller's.
    network: int | None = None

    def start(self, root: pathlib.Path) -> None:
        """`root` is a directory for mount points."""
        steps: list[list[object]] = [["hostname", self.hostname], ["mount", "--bind", root, root]]
        (root / "proc").mkdir(parents=True, exist_ok=True)
        for path, source in sorted((self.read_only | self.writable).items()):
            target = root / path.lstrip("/")
            target.parent.mkdir(parents=True, exist_ok=True)
            if source.is_dir():
                target.mkdir(exist_ok=True)
            else:
                target.touch()
            if any(path.startswith(f"{volume}/") for volume in self.writable):
                steps.append(["mkdir", "-p", target] if source.is_dir() else ["touch", target])
            steps.append(["mount", "--bind", *([] if path in self.writable else ["--read-only"]), source, target])
        steps += [["mount", "--types", "proc", "proc", root / "proc"],
                  ["mount", "--options", "remount,bind,ro", root],
                  ["exec", "chroot", root, *self.as_user(self.command)]]
        script = "\n".join(shlex.join(map(str, step)) for step in steps)
        enter = ["nsenter", "--net", f"--target={self.network}"] if self.network else []
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                [*enter, "unshare", "--mount", "--uts", "--pid", "--kill-child", "sh", "-ec", script],
                env=self.variables, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    @property
    def variables(self) -> dict[str, str]:
        return {"PATH": PATH, "HOSTNAME": self.hostname} | self.environment

    def as_user(self, command: list[str]) -> list[str]:
        groups = "--clear-groups" if self.extra_group is None else f"--groups={self.extra_group}"
        env = processors.env_command(PROCESSORS) if PROCESSORS in self.read_only else []
        return ["setpriv", f"--reuid={self.user}", f"--regid={self.group}", groups, "--no-new-privs",
                "--bounding-set=-all", "--pdeathsig=keep", *env, *command]

    def first_process(self) -> int | None:
        with contextlib.suppress(OSError, ValueError):
            pid = self.process.pid
            return int(pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text())
        return None

    def execute(self, *command: str) -> subprocess.CompletedProcess[str]:
        enter = ["nsenter", f"--target={self.first_process()}", "--mount", "--net", "--uts", "--pid", "--root", "--wd"]
        return subprocess.run([*enter, *self.as_user(list(command))], env=self.variables, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60, check=False)

    def signal(self, number: int) -> None:
        if pid := self.first_process():
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)

    def kill(self) -> None:
        """Returns when its files are closed."""
        while self.process.poll() is None:
            self.signal(9)
            with contextlib.suppress(subprocess.TimeoutExpired):
                self.process.wait(0.1)
