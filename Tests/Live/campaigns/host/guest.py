"""A guest under QEMU. Its network card ends in a private network namespace, where the campaign's clients run."""

import contextlib
import lzma
import os
import pathlib
import shlex
import shutil
import socket
import subprocess
import tempfile
import time

import harness
from campaigns.host.disk import Disk, PowerSupply
from harness.private_network import private_network

# Both are reserved for documentation.
OUTSIDE, ADDRESS = "203.0.113.1", "203.0.113.2"
AGENT_PORT = 700
# The limit of every wait. It allows for emulation, and judges no speed.
PATIENCE_SECONDS = 600
MEMORY_MIB = 4096
# All but the first line save time under emulation. With fixed addresses, QEMU translates a program only once.
# The devices are known, so udev need not search for them.
KERNEL_OPTIONS = """root=/dev/vda rw console=ttyS0 quiet net.ifnames=0
    mitigations=off cryptomgr.notests no_timer_check tsc=reliable nowatchdog init_on_alloc=0 norandmaps
    systemd.mask=systemd-udev-trigger.service systemd.mask=modprobe@drm.service modules_load=virtio_rng
    rdinit=/bin/sh -- -c "/sbin/modprobe -a virtio_pci virtio_blk virtio_net crc32c_generic ext4;
    mount -t devtmpfs dev /dev; mount -t ext4 /dev/vda /root; mount -o move /dev /root/dev;
    exec run-init /root /sbin/init" """
XZ_MAGIC = b"\xfd7zXZ\0"
START_AGENT = f"""ip address add {ADDRESS}/24 dev eth0
ip link set eth0 up
ip route add default via {OUTSIDE}
python3 -S /share/agent.py {ADDRESS} {AGENT_PORT} &
"""


def has_kvm():
    return os.access("/dev/kvm", os.R_OK | os.W_OK)


def wait(condition, what, pause_seconds=0.5):
    """Polls slowly, because each attempt takes processor time from the guest."""
    return harness.wait_until(lambda: condition() or time.sleep(pause_seconds), PATIENCE_SECONDS, f"that {what}")


class Guest:
    def __init__(self, image, folder, uses_kvm):
        self.image, self.folder, self.process = image, folder, None
        self.uses_kvm = uses_kvm
        self.power = PowerSupply()
        # /dev/vdb, /dev/vdc and /dev/vdd.
        self.disks = [Disk(folder / f"disk-{number}", self.power) for number in range(3)]
        # The guest can read it as /share.
        self.share = folder / "share"
        self.share.mkdir()
        shutil.copy(pathlib.Path(__file__).with_name("agent.py"), self.share)
        (self.share / "start-agent").write_text(START_AGENT)
        # An emulated kernel would take long to decompress itself.
        packed = (image / "vmlinuz").read_bytes()
        (folder / "vmlinux").write_bytes(lzma.LZMADecompressor().decompress(packed[packed.index(XZ_MAGIC):]))

    def ensure_running(self):
        """Boots a fresh system if there is none."""
        if not self.process or self.process.poll() is not None:
            subprocess.run(["qemu-img", "create", "-q", "-f", "qcow2", "-F", "raw", "-b", self.image / "root.img",
                            self.folder / "root.qcow2"], check=True)
            self.boot()

    def boot(self, *kernel_options):
        processor = "-accel kvm -cpu host" if self.uses_kvm else "-accel tcg -cpu qemu64"
        options = f"""{processor} -m {MEMORY_MIB} -nodefaults -display none -no-reboot
            -serial file:console -monitor unix:monitor,server,nowait -device virtio-rng-pci
            -netdev tap,id=net,ifname=guest,script=no,downscript=no -device virtio-net-pci,netdev=net,romfile=
            -virtfs local,path=share,mount_tag=share,security_model=none,readonly=on
            -drive file=root.qcow2,if=virtio""".split()
        self.process = subprocess.Popen(
            ["setpriv", "--pdeathsig=KILL", "qemu-system-x86_64", *options,
             *(word for disk in self.disks for word in ("-drive", disk.drive)), "-kernel", "vmlinux",
             "-initrd", self.image / "initrd", "-append", " ".join([*kernel_options, *KERNEL_OPTIONS.split()])],
            cwd=self.folder, stdin=subprocess.DEVNULL)
        wait(self.answers, "the guest boots")

    def answers(self):
        assert self.process.poll() is None, f"QEMU has ended\n{self.console()}"
        with contextlib.suppress(OSError):
            return self.succeeds("true")
        return False

    def reboot(self, *kernel_options):
        self.run("systemd-run --quiet --on-active 1 --timer-property AccuracySec=1 systemctl reboot")
        self.process.wait(PATIENCE_SECONDS)
        self.boot(*kernel_options)

    def reboot_with_slow_clock(self, factor):
        """Until the next boot, a second in the guest lasts `factor` seconds, so its processor seems faster."""
        megahertz = float(self.run("grep -m 1 MHz /proc/cpuinfo").split()[-1])
        self.reboot(f"tsc_early_khz={round(megahertz * 1000 * factor)}")

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def console(self):
        path = self.folder / "console"
        return path.read_text(errors="replace")[-2000:] if path.exists() else ""

    def plug_in(self, disk):
        """Attaches a disk image until the next boot."""
        with socket.socket(socket.AF_UNIX) as monitor:
            monitor.connect(str(self.folder / "monitor"))
            monitor.sendall(f"drive_add 0 if=none,id={disk.stem},format=raw,file={disk}\n"
                            f"device_add virtio-blk-pci,drive={disk.stem}\ninfo status\n".encode())
            next(line for line in monitor.makefile() if "VM status" in line)

    def attempt(self, script):
        """The status and the output of a script, which runs as root and ends at its first error."""
        with socket.create_connection((ADDRESS, AGENT_PORT), PATIENCE_SECONDS) as connection:
            connection.sendall(script.encode())
            connection.shutdown(socket.SHUT_WR)
            status, _, output = connection.makefile(errors="replace").read().partition("\n")
        if not status:
            raise ConnectionError("the guest did not answer")
        return int(status), output.strip()

    def run(self, *lines):
        script = "\n".join(lines)
        status, output = self.attempt(script)
        assert status == 0, f"status {status} from: {script}\n{output}"
        return output

    def succeeds(self, script):
        return self.attempt(script)[0] == 0

    def wait_for(self, script):
        wait(lambda: self.succeeds(script), f"`{script}` succeeds", pause_seconds=2)

    def write(self, path, *lines):
        self.run(f"mkdir -p {os.path.dirname(path)}", f"printf '%s\\n' {shlex.join(lines)} > {path}")

    def unit(self, name, unit="aviary"):
        """A property of a systemd unit."""
        return self.run(f"systemctl show --value --property {name} {unit}")


@contextlib.contextmanager
def fresh(image, uses_kvm):
    """A guest that has not booted yet. Meanwhile, this process is in its network."""
    with private_network(), tempfile.TemporaryDirectory(prefix="aviary-host-") as folder:
        subprocess.run(["ip", "-batch", "-"], check=True, text=True,
                       input=f"tuntap add guest mode tap\naddress add {OUTSIDE}/24 dev guest\nlink set guest up\n")
        guest = Guest(image, pathlib.Path(folder), uses_kvm)
        try:
            yield guest
        finally:
            guest.kill()
