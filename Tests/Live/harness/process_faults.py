"""A slow disk and a wrong clock for single processes, by the library of process_faults.c."""
import mmap
import pathlib
import shutil
import struct
import subprocess

SOURCE = pathlib.Path(__file__).with_name('process_faults.c')
# As `sync_milliseconds`: writes and syncs do not return.
FROZEN = -1
FAULTS = struct.Struct('=qqQq')


def compiler() -> str | None:
    return shutil.which('cc') or shutil.which('clang')


def build(directory: pathlib.Path) -> pathlib.Path:
    library = directory / 'process_faults.so'
    subprocess.run([str(compiler()), '-O2', '-shared', '-fPIC', '-o', str(library), str(SOURCE), '-ldl'], check=True)
    return library


class Conditions:
    """A process's disk and clock."""

    def __init__(self, path: pathlib.Path, library: pathlib.Path):
        path.write_bytes(bytes(FAULTS.size))
        with open(path, 'r+b') as file:
            self.shared = mmap.mmap(file.fileno(), FAULTS.size)
        self.environment = {'LD_PRELOAD': str(library), 'AVIARY_FAULTS': str(path)}

    def become(self, clock_seconds: int = 0, sync_milliseconds: int = 0, device: int = 0,
               read_milliseconds: int = 0) -> None:
        """`device` limits `sync_milliseconds` to one file system."""
        FAULTS.pack_into(self.shared, 0, clock_seconds, sync_milliseconds, device, read_milliseconds)
