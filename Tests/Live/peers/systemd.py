#!/usr/bin/python3 -IS
"""Stands in for systemd on a machine of harness/managed.py: as its first process, and as its `systemctl`.

It runs the installed services as their units say, and has the commands that the package's scripts and Ansible use.
Of a unit's sandbox it applies the user and ProtectSystem. The services inherit the first process's environment.
Its output is the journal, where its own lines have the form `systemd: SECONDS EVENT UNIT`.
"""

import contextlib
import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import socket
import socketserver
import sys
import threading
import time

CONTROL = "/run/systemd/private"
UNITS = pathlib.Path("/lib/systemd/system")
WANTS = pathlib.Path("/etc/systemd/system/multi-user.target.wants")
DIRECTORIES = {"StateDirectory": "/var/lib", "RuntimeDirectory": "/run", "LogsDirectory": "/var/log"}
STOP_SECONDS = 90
# The statuses of systemctl.
FAILED, INACTIVE, NOT_FOUND = 1, 3, 5

# Guards the state of all services, and announces each change.
state = threading.Condition()
services: dict[str, "Service"] = {}


def assignments(path: pathlib.Path) -> dict[str, str]:
    return dict(re.findall(r"(?m)^(\w+)=(.*)$", path.read_text()))


class Service:
    def __init__(self, name: str) -> None:
        self.name, self.file, self.link = name, UNITS / f"{name}.service", WANTS / f"{name}.service"
        self.unit: dict[str, str] = {}
        self.pid, self.active_state = 0, "inactive"
        # Held for a whole command, since systemd also finishes a job whose client has gone.
        self.job = threading.Lock()

    def log(self, event: str) -> None:
        print(f"systemd: {time.time():.3f} {event} {self.name}", flush=True)

    def start(self) -> bool:
        with state:
            if not self.pid:
                self.spawn()
            state.wait_for(lambda: self.active_state == "active" or not self.pid)
            return self.active_state == "active"

    def stop(self) -> None:
        with state:
            self.active_state = "deactivating"
            if self.pid:
                self.log("stopping")
                os.kill(self.pid, signal.SIGTERM)
                if not state.wait_for(lambda: not self.pid, STOP_SECONDS):
                    os.kill(self.pid, signal.SIGKILL)
                    state.wait_for(lambda: not self.pid)
            self.active_state = "inactive"

    def spawn(self) -> None:
        self.log("starting")
        self.unit = unit = assignments(self.file)
        try:
            environment = self.environment()
        except FileNotFoundError:
            self.ended(FAILED)
            return

        for key, parent in DIRECTORIES.items():
            if key in unit:
                directory = pathlib.Path(parent, unit[key])
                directory.mkdir(exist_ok=True)
                directory.chmod(int(unit.get(f"{key}Mode", "755"), 8))
                shutil.chown(directory, unit["User"], unit["Group"])

        # Each of these programs executes the next, so the service keeps the pid.
        assert unit["ProtectSystem"] == "full"
        protect = 'for each in /etc /usr; do mount --bind --read-only $each $each; done; exec "$@"'
        words = [re.sub(r"\$\{(\w+)\}", lambda name: environment.get(name[1], ""), word)
                 for word in shlex.split(unit["ExecStart"])]
        command = ["unshare", "--mount", "sh", "-ec", protect, "sh", "setpriv", "--reuid", unit["User"],
                   "--regid", unit["Group"], "--init-groups", "--no-new-privs", *words]
        self.pid = os.posix_spawnp(command[0], command, environment, setsid=True, setsigdef=[signal.SIGXFSZ])
        self.active_state = "activating" if unit["Type"] == "notify" else "active"

    def environment(self) -> dict[str, str]:
        variables = dict(os.environ)
        variables.update(word.split("=", 1) for word in shlex.split(self.unit.get("Environment", "")))
        if "EnvironmentFile" in self.unit:
            variables |= assignments(pathlib.Path(self.unit["EnvironmentFile"]))
        if self.unit["Type"] == "notify":
            variables["NOTIFY_SOCKET"] = f"/run/systemd/notify-{self.name}"
            if not os.path.exists(variables["NOTIFY_SOCKET"]):
                self.listen(variables["NOTIFY_SOCKET"])
        return variables

    def listen(self, path: str) -> None:
        notifications = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        notifications.bind(path)
        os.chmod(path, 0o666)

        def receive() -> None:
            while True:
                lines = notifications.recv(4096).splitlines()
                with state:
                    if b"READY=1" in lines and self.pid and self.active_state == "activating":
                        self.active_state = "active"
                        self.log("started")
                        state.notify_all()

        threading.Thread(target=receive).start()

    def ended(self, status: int) -> None:
        self.log("failed" if status else "ended")
        self.pid = 0
        if status and self.active_state != "deactivating" and self.unit.get("Restart") == "on-failure":
            self.active_state = "activating"
            threading.Timer(float(self.unit["RestartSec"]), self.retry).start()
        else:
            self.active_state = "inactive"
        state.notify_all()

    def retry(self) -> None:
        with state:
            if self.active_state == "activating" and not self.pid:
                self.spawn()

    def properties(self) -> dict[str, object]:
        return {"Id": self.file.name, "LoadState": "loaded" if self.file.exists() else "not-found",
                "ActiveState": self.active_state, "MainPID": self.pid,
                "UnitFileState": "enabled" if self.link.is_symlink() else "disabled"}

    def change(self, verb: str) -> tuple[int, str]:
        if verb in ("enable", "preset"):
            if not self.link.is_symlink():
                self.link.symlink_to(self.file)
        elif verb == "disable":
            self.link.unlink(missing_ok=True)
        elif verb == "stop":
            self.stop()
        elif verb == "start" or verb == "restart" or verb == "try-restart" and self.pid:
            if verb != "start":
                self.stop()
            if not self.start():
                return FAILED, f"Job for {self.file.name} failed."
        elif verb != "try-restart":
            return FAILED, f"The stand-in for systemd has no command {verb}."
        return 0, ""


def carry_out(words: list[str]) -> tuple[int, str]:
    """The status and the output of `systemctl` with these arguments."""
    wanted = words.pop(words.index("--property") + 1) if "--property" in words else None
    verb, *names = (word.removesuffix(".service") for word in words if not word.startswith("-"))
    if verb == "daemon-reload":
        return 0, ""

    (name,) = names
    service = services.setdefault(name, Service(name))
    properties = service.properties()
    if verb == "show":
        return 0, "\n".join(str(value) if "--value" in words else f"{key}={value}"
                            for key, value in properties.items() if wanted in (None, key))
    if verb == "is-active":
        return 0 if service.active_state == "active" else INACTIVE, service.active_state
    if not service.file.exists():
        return FAILED if verb == "is-enabled" else NOT_FOUND, f"Unit {service.file.name} not found."
    if verb == "is-enabled":
        return 0 if service.link.is_symlink() else FAILED, str(properties["UnitFileState"])

    with service.job:
        return service.change(verb)


class Request(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        answer = carry_out(json.loads(self.rfile.readline()))
        with contextlib.suppress(BrokenPipeError):
            self.wfile.write(json.dumps(answer).encode())


def boot() -> None:
    for directory in ("/run/systemd/system", "/run/sshd", WANTS):
        os.makedirs(directory, exist_ok=True)
    threading.Thread(target=socketserver.ThreadingUnixStreamServer(CONTROL, Request).serve_forever).start()

    with state:
        for link in sorted(WANTS.glob("aviary*.service")):
            services.setdefault(link.stem, Service(link.stem)).spawn()
    # sshd also keeps `wait` from running out of children.
    os.posix_spawn("/usr/sbin/sshd", ["/usr/sbin/sshd", "-D", "-E", "/var/log/sshd.log"], {})

    while True:
        pid, status = os.wait()
        with state:
            for service in list(services.values()):
                if service.pid == pid:
                    service.ended(status)


def systemctl(words: list[str]) -> int:
    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect(CONTROL)
        connection.sendall(json.dumps(words).encode() + b"\n")
        status, output = json.load(connection.makefile())
    if output and "--quiet" not in words:
        print(output)
    return int(status)


if __name__ == "__main__":
    if os.getpid() == 1:
        boot()
    sys.exit(systemctl(sys.argv[1:]))
