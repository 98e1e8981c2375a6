"""Prepares containerd's image store outside the guest, where an emulated import would take minutes."""

import hashlib
import json
import socket
import subprocess
import tarfile

from campaigns.host.guest import OUTSIDE, PATIENCE_SECONDS, wait

LABEL = "images"
PAUSE = "docker.io/library/pause:test"


def copy_files(guest, image, target):
    """Writes the merged layers of one of Docker's images as a tar file."""
    layers = image["GraphDriver"]["Data"]
    with socket.create_server((OUTSIDE, 0)) as listener:
        listener.settimeout(PATIENCE_SECONDS)
        guest.run(f"mount --mkdir -t overlay -o lowerdir={layers['UpperDir']}:{layers['LowerDir']} image /mnt/image",
                  f"tar -c -b 512 --numeric-owner -C /mnt/image . > /dev/tcp/{OUTSIDE}/{listener.getsockname()[1]} &")
        with listener.accept()[0] as connection:
            target.write_bytes(connection.makefile("rb").read())


def write_archive(folder, configurations):
    """images.tar in the format of `docker save`. All images have layer.tar as their only layer."""
    layer = hashlib.sha256((folder / "layer.tar").read_bytes()).hexdigest()
    manifest = []
    for number, (name, configuration) in enumerate(configurations.items()):
        (folder / f"{number}.json").write_text(json.dumps({
            "architecture": "amd64", "os": "linux", "config": configuration,
            "rootfs": {"type": "layers", "diff_ids": [f"sha256:{layer}"]}}))
        manifest.append({"Config": f"{number}.json", "RepoTags": [name], "Layers": ["layer.tar"]})
    (folder / "manifest.json").write_text(json.dumps(manifest))
    with tarfile.open(folder / "images.tar", "w") as archive:
        for path in (folder / "layer.tar", *folder.glob("*.json")):
            archive.add(path, path.name)


def unpack(system, folder):
    """Imports images.tar into `folder`/store, with the guest's own version of containerd."""
    for name in ("containerd", "ctr"):
        subprocess.run(["/sbin/debugfs", "-R", f"dump -p /usr/bin/{name} {folder / name}", system / "root.img"],
                       check=True, capture_output=True)
    (folder / "config.toml").write_text(
        'version = 2\ndisabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]\n')
    address = f"--address={folder}/socket"
    with subprocess.Popen([folder / "containerd", address, f"--config={folder}/config.toml", f"--root={folder}/store",
                           f"--state={folder}/state", "--log-level=fatal"]) as daemon:
        try:
            wait(lambda: (folder / "socket").exists() or daemon.poll() is not None, "containerd listens")
            subprocess.run([folder / "ctr", address, "--namespace=k8s.io", "images", "import", folder / "images.tar"],
                           check=True, stdout=subprocess.DEVNULL)
        finally:
            daemon.terminate()


def make_disk(guest):
    """A disk for containerd's root, with Docker's image `aviary`, and one for the pods' sandboxes."""
    folder = guest.folder / "images"
    folder.mkdir()
    [image] = json.loads(guest.run("docker image inspect aviary"))
    copy_files(guest, image, folder / "layer.tar")
    write_archive(folder, {"aviary:latest": image["Config"], PAUSE: {"Entrypoint": ["/bin/sleep", "infinity"]}})
    unpack(guest.image, folder)
    subprocess.run(["/sbin/mke2fs", "-q", "-t", "ext4", "-L", LABEL, "-d", folder / "store", folder / "disk.img", "4G"],
                   check=True, stdout=subprocess.DEVNULL)
    return folder / "disk.img"
