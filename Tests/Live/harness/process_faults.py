"""A slow disk and a wrong clock for single processes, by the library of process_faults.c."""
import mmap
import pathlib
import shutil
import struct
import subprocess

SOURCE = pathlib.Path(__file__).with_name('process_faults.c')
# As `sync_milliseconds`: writes and syncs do not return.
FROZEN = -1


def compiler() -> str | None:
    return shutil.which('cc') or shutil.which('clang')


def build(directory: pathlib.Path) -> pathlib.Path:
    library = directory / 'process_faults.so'
    subprocess.run([str(compiler()), '-O2', '-shared', '-fPIC', '-o', str(library), str(SOURCE), '-ldl'], check=True)
    return library


class Conditions:
    """A process's disk and clock."""

    def __init__(self, path: pathlib.Path, library: pathlib.Path):
        path.write_bytes(bytes(24))
        with open(path, 'r+b') as file:
            self.shared = mmap.mmap(file.fileno(), 24)
        self.environment = {'LD_PRELOAD': str(library), 'AVIARY_FAULTS': str(path)}

    def become(self, clock_seconds: int = 0, sync_milliseconds: int = 0, device: int = 0) -> None:
        """`device` limits the fault of the disk to one file system."""
        struct.pack_into('=qqQ', self.shared, 0, clock_seconds, sync_milliseconds, device)
