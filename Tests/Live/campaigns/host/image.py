"""Builds the Debian guest, which stays in the tests' cache until this file changes."""

import hashlib
import pathlib
import platform
import shutil
import subprocess
import tempfile

from harness import dependencies

HOST_PACKAGES = {
    "dpkg-dev": "dpkg-shlibdeps", "e2fsprogs": "/sbin/mke2fs", "iproute2": "ip", "mmdebstrap": "mmdebstrap",
    "openssl": "openssl", "qemu-system-x86": "qemu-system-x86_64", "qemu-utils": "qemu-img",
}
PACKAGES = """linux-image-amd64 systemd-sysv udev dbus sudo adduser procps iproute2 python3 curl netcat-openbsd
    e2fsprogs xfsprogs dmsetup libgssapi-krb5-2 docker.io containernetworking-plugins iptables apparmor
    default-jre-headless libzookeeper-java openssh-server python3-apt"""
# The guest has no mirror, so the container's base already has what the Containerfile installs.
BASE_PACKAGES = "curl libgssapi-krb5-2 netcat-openbsd wget passwd"
# Debian's ZooKeeper changes how our package installs, so it is only downloaded.
DOWNLOAD = 'chroot "$1" sh -c "cd /opt && apt-get -qq download zookeeper zookeeperd"'
SMALL_INITRD = """mkdir -p "$1/etc/initramfs-tools/conf.d" "$1/usr/share/initramfs-tools/modules.d"
    echo MODULES=list > "$1/etc/initramfs-tools/conf.d/small"
    printf '%s\\n' virtio_pci virtio_blk virtio_net ext4 crc32c_generic > "$1/usr/share/initramfs-tools/modules.d/vm"
"""
FILES = {
    "etc/hostname": "guest\n",
    "etc/hosts": "127.0.0.1 localhost\n127.0.1.1 guest\n::1 localhost\n",
    "etc/resolv.conf": "",
    "etc/apt/sources.list": "",
    "etc/fstab": "share /share 9p trans=virtio,version=9p2000.L,msize=512000,ro 0 0\n",
    "etc/systemd/system/agent.service": """[Unit]
Before=network.target
Wants=network.target
[Service]
Type=forking
ExecStart=/bin/sh /share/start-agent
OOMPolicy=continue
[Install]
WantedBy=multi-user.target
""",
}
MASKED = "apt-daily.timer apt-daily-upgrade.timer e2scrub_reap.service e2scrub_all.timer fstrim.timer getty.target"


def build(folder, root):
    dependencies.bootstrap(
        root, PACKAGES, f"--setup-hook={SMALL_INITRD}", f"--customize-hook={DOWNLOAD}",
        '--customize-hook=chroot "$1" systemd-machine-id-setup',
        '--customize-hook=chroot "$1" systemctl --quiet disable docker containerd apparmor ssh')
    dependencies.bootstrap(
        root / "opt/base.tar", BASE_PACKAGES, "--dpkgopt=path-exclude=/usr/share/doc/*",
        "--dpkgopt=path-exclude=/usr/share/man/*", '--customize-hook=: > "$1/etc/apt/sources.list"')
    # Packages are installed in the guest as they are on a user's machine.
    (root / "etc/dpkg/dpkg.cfg.d/99mmdebstrap").unlink()
    (root / "share").mkdir()
    for path, text in FILES.items():
        (root / path).unlink(missing_ok=True)
        (root / path).write_text(text)
    subprocess.run(["chroot", root, "sh", "-ec", "systemd-machine-id-setup; systemctl --quiet enable agent; "
                    f"systemctl --quiet mask {MASKED}"], check=True)
    shutil.copy(next(root.glob("boot/vmlinuz-*")), folder / "vmlinuz")
    shutil.copy(next(root.glob("boot/initrd.img-*")), folder / "initrd")
    subprocess.run(["/sbin/mke2fs", "-q", "-t", "ext4", "-E", "lazy_itable_init=0", "-d", root, folder / "root.img",
                    "12G"], check=True)


def install():
    """The folder with root.img, vmlinuz and initrd."""
    if platform.machine() != "x86_64":
        raise dependencies.InstallError("the guest is built only on x86-64")
    dependencies.install_debian(HOST_PACKAGES)
    folder = dependencies.CACHE / f"guest-{hashlib.sha256(pathlib.Path(__file__).read_bytes()).hexdigest()[:8]}"

    def fill(staged):
        print(f"building the guest in {folder}, which takes some minutes", flush=True)
        with tempfile.TemporaryDirectory(prefix="aviary-guest-") as scratch:
            # apt downloads as a user of its own.
            pathlib.Path(scratch).chmod(0o755)
            build(staged, pathlib.Path(scratch, "root"))

    dependencies.populate(folder, fill)
    return folder
