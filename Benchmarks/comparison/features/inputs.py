"""Names, values, ACLs and trees, drawn from a seed."""

import base64
import ipaddress
import random
import string

from harness import rawclient

from .traffic import ACL

ALL_PERMISSIONS = 31


class Inputs:
    """The same seed gives the same inputs. No name is given twice, and none is the start of another."""

    def __init__(self, seed: str) -> None:
        self.random = random.Random(seed)
        self.name_count = 0

    def name(self) -> str:
        self.name_count += 1
        letters = "".join(self.random.choices(string.ascii_lowercase, k=self.random.randint(4, 16)))
        return f"{letters}-{self.name_count:07d}"

    def value(self) -> bytes:
        """100 bytes on average."""
        return self.random.randbytes(self.random.randint(50, 150))

    def leaves(self, parent: str, count: int) -> dict[str, bytes]:
        return {f"{parent}/{self.name()}": self.value() for _ in range(count)}

    def tree(self, top: str, count: int) -> dict[str, bytes]:
        """Parents come first. They have 1 to 100 children, at up to five levels below the top."""
        nodes: dict[str, bytes] = {}
        parents = [top]
        while len(nodes) < count:
            added = self.leaves(self.random.choice(parents), min(self.random.randint(1, 100), count - len(nodes)))
            nodes |= added
            parents += [path for path in list(added)[:2] if path.count("/") - top.count("/") < 5]
        return nodes

    def stranger(self, kind: str) -> tuple[int, str, str]:
        """An entry that matches no client of the benchmark."""
        name, bits = self.name(), self.random.getrandbits(16)
        scheme, identity = {
            "digest": ("digest", f"{name}:{base64.b64encode(self.random.randbytes(20)).decode()}"),
            "ipv4": ("ip", f"{ipaddress.IPv4Address(10 << 24 | bits << 8)}/24"),
            "ipv6": ("ip", f"2001:db8:{bits:x}::/48"),
            "x509": ("x509", f"CN={name},O=example"),
            "sasl": ("sasl", name),
        }[kind]
        return ALL_PERMISSIONS, scheme, identity

    def acl(self, count: int, kind: str = "digest", last: ACL = rawclient.ANYONE) -> ACL:
        """`count` different entries, of which only the last admits the client."""
        entries: dict[tuple[int, str, str], None] = {}
        while len(entries) < count - 1:
            entries[self.stranger(kind)] = None
        return [*entries, *last]
