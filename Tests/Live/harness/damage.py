"""Ways to damage a server's files. The zeros that a log has preallocated do not count as content."""

import pathlib
import shutil

SECTOR_BYTES = 512


def flip_bit(path: pathlib.Path) -> None:
    content = bytearray(path.read_bytes())
    content[len(content.rstrip(b"\0")) // 2] ^= 1
    path.write_bytes(content)


def zero_sector(path: pathlib.Path, after: int) -> None:
    """Zeroes the first sector that begins after an offset."""
    with path.open("r+b") as file:
        file.seek((after // SECTOR_BYTES + 1) * SECTOR_BYTES)
        file.write(bytes(SECTOR_BYTES))


def truncate(path: pathlib.Path) -> None:
    content = path.read_bytes().rstrip(b"\0")
    path.write_bytes(content[: len(content) // 2])


def empty(path: pathlib.Path) -> None:
    path.write_bytes(b"")


def delete(path: pathlib.Path) -> None:
    if path.is_dir():
        shutil.rmtree(path)
    else:
        path.unlink()
