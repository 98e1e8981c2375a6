"""The keys of session secrets, the order in which an operator changes them, and Apache's derived password."""

import pathlib
import struct
from typing import NamedTuple

from harness import rawclient

# By file name. `a-wrapped` is the same secret as `a`.
SECRETS = {
    "a": "first0secret1of2the3live4tests56\n",
    "a-wrapped": "  first0secret1of2\r\n\tthe3live4 tests56",
    "b": "second0secret1of2the3live4tests5\n",
}
KEY_PREFIXES = ("sessionSecret.", "acl.inherit")


class Keys(NamedTuple):
    """The `sessionSecret.` keys of one member. Without a step it has none."""

    step: str | None = None
    file: str = "a"
    other: str | None = None

    def settings(self, folder: pathlib.Path) -> list[str]:
        if not self.step:
            return []
        lines = [f"sessionSecret.step={self.step}", f"sessionSecret.file={folder / self.file}"]
        return [*lines, f"sessionSecret.otherFile={folder / self.other}"] if self.other else lines


NO_KEYS = Keys()
ROUND_TRIP = {
    "accept": Keys("accept"),
    "issue": Keys("issue"),
    "require": Keys("require"),
    "accept the new secret": Keys("require", "a", other="b"),
    "issue with the new secret": Keys("require", "b", other="a"),
    "drop the old secret": Keys("require", "b"),
    "back to issue": Keys("issue", "b"),
    "back to accept": Keys("accept", "b"),
    "back to no secret": NO_KEYS,
}


def write_secrets(folder: pathlib.Path) -> None:
    for name, secret in SECRETS.items():
        (folder / name).write_text(secret)
        (folder / name).chmod(0o600)


def configure(server, *settings: str) -> None:
    """Replaces the lines of zoo.cfg about session secrets and inherited ACLs, for the next start."""
    kept = [line for line in server.configuration.read_text().splitlines() if not line.startswith(KEY_PREFIXES)]
    server.configuration.write_text("\n".join([*kept, *settings, ""]))


def derived_password(session_id: int) -> bytes:
    """Source: ZooKeeperServer.generatePasswd, ZooKeeper 3.9.5, which seeds `java.util.Random` with the id."""
    multiplier, mask = 0x5DEECE66D, (1 << 48) - 1
    seed = (session_id ^ 0xB3415C00 ^ multiplier) & mask
    password = b""
    for _ in range(4):
        seed = (seed * multiplier + 11) & mask
        password += struct.pack("<I", seed >> 16)
    return password


def session_text(session_id: int) -> str:
    """As `cons` and the console write an id."""
    return f"0x{session_id % 2**64:x}"


def resume(connect, session: tuple[int, bytes]) -> rawclient.RawClient | None:
    """None if the server refuses the password, which a member does by closing the connection.

    `connect` takes the options of `RawClient`.
    """
    try:
        return connect(session=session)
    except ConnectionRefusedError:
        raise
    except (rawclient.Refused, ConnectionError):
        return None
