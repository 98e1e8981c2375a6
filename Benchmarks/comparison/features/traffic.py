"""Requests that know the size of their reply, and a load generator that sends them in prepared batches.

The requests are encoded before the clock starts, so the generator only writes a batch and reads its replies' headers.
"""

import struct
from collections.abc import Iterable, Sequence
from typing import NamedTuple, TypeVar

from harness import rawclient
from harness.rawclient import RawClient

from ..servers import Failed

ACL = Sequence[tuple[int, str, str]]
Item = TypeVar("Item")

GET_ACL, SET_ACL, GET_CHILDREN, CREATE_CONTAINER, CREATE_TTL, MULTI_READ = 6, 7, 8, 19, 21, 22
SET_WATCHES, SASL, GET_EPHEMERALS, GET_ALL_CHILDREN_NUMBER, ADD_WATCH = 101, 102, 103, 104, 106
CONTAINER, WITH_TTL = 4, 5
PERSISTENT_RECURSIVE = 1
TTL_MILLISECONDS = 3_600_000
STAT_BYTES, MULTI_HEADER_BYTES, SEQUENCE_DIGITS = 68, 9, 10
# A reply's length, xid, zxid and error.
REPLY_HEADER = struct.Struct(">i12xi")
RECEIVED = memoryview(bytearray(8 << 20))


class Request(NamedTuple):
    code: int
    record: bytes
    reply_bytes: int = 0


class Batch(NamedTuple):
    """Bytes to send on a connection, and the replies and notifications that must follow."""

    client: RawClient
    sent: bytes
    frames: int
    received_bytes: int


def chunks(items: Sequence[Item], count: int) -> list[Sequence[Item]]:
    return [items[start : start + count] for start in range(0, len(items), count)]


def list_bytes(names: Iterable[str]) -> int:
    return 4 + sum(4 + len(name) for name in names)


def create(path: str, value: bytes = b"", flags: int = 0, acl: ACL = rawclient.ANYONE) -> Request:
    record, path_bytes = rawclient.create_record(path, value, flags, acl), 4 + len(path)
    if flags == CONTAINER:
        return Request(CREATE_CONTAINER, record, path_bytes + STAT_BYTES)
    if flags == WITH_TTL:
        return Request(CREATE_TTL, record + struct.pack(">q", TTL_MILLISECONDS), path_bytes + STAT_BYTES)
    return Request(rawclient.CREATE, record, path_bytes + (SEQUENCE_DIGITS if flags == rawclient.SEQUENCE else 0))


def delete(path: str) -> Request:
    return Request(rawclient.DELETE, rawclient.version_record(path))


def get(path: str, value: bytes) -> Request:
    return Request(rawclient.GET_DATA, rawclient.watch_record(path), 4 + len(value) + STAT_BYTES)


def put(path: str, value: bytes) -> Request:
    return Request(rawclient.SET_DATA, rawclient.set_record(path, value), STAT_BYTES)


def exists(path: str, _value: bytes = b"", watch: bool = False) -> Request:
    return Request(rawclient.EXISTS, rawclient.watch_record(path, watch), STAT_BYTES)


def sync(path: str, _value: bytes = b"") -> Request:
    return Request(rawclient.SYNC, rawclient.text(path), 4 + len(path))


def children(parent: str, paths: Iterable[str], with_stat: bool = False) -> Request:
    names_bytes = list_bytes(path[len(parent) + 1 :] for path in paths)
    if with_stat:
        return Request(rawclient.GET_CHILDREN2, rawclient.watch_record(parent), names_bytes + STAT_BYTES)
    return Request(GET_CHILDREN, rawclient.watch_record(parent), names_bytes)


def get_acl(path: str, acl: ACL) -> Request:
    return Request(GET_ACL, rawclient.text(path), len(rawclient.acl_list(acl)) + STAT_BYTES)


def set_acl(path: str, acl: ACL) -> Request:
    return Request(SET_ACL, rawclient.text(path) + rawclient.acl_list(acl) + struct.pack(">i", -1), STAT_BYTES)


def watch_recursively(path: str) -> Request:
    # The reply holds an error code of its own.
    return Request(ADD_WATCH, rawclient.text(path) + struct.pack(">i", PERSISTENT_RECURSIVE), 4)


def set_watches(paths: Sequence[str]) -> Request:
    """Data watches, as of a zxid that no change has reached, so that none fires at once."""
    watched = b"".join(map(rawclient.text, paths))
    return Request(SET_WATCHES, struct.pack(">qi", 1 << 62, len(paths)) + watched + bytes(8))


def multi(requests: Sequence[Request]) -> Request:
    code = MULTI_READ if requests[0].code == rawclient.GET_DATA else rawclient.MULTI
    reply_bytes = MULTI_HEADER_BYTES + sum(MULTI_HEADER_BYTES + request.reply_bytes for request in requests)
    return Request(code, rawclient.multi_record([request[:2] for request in requests]), reply_bytes)


def batch(client: RawClient, requests: Sequence[Request]) -> Batch:
    sent = b"".join(struct.pack(">iii", 8 + len(record), 1, code) + record for code, record, _ in requests)
    return Batch(client, sent, len(requests), sum(REPLY_HEADER.size + request.reply_bytes for request in requests))


def events(client: RawClient, paths: Sequence[str]) -> Batch:
    """Sends nothing, and awaits a notification for each path."""
    return Batch(client, b"", len(paths), sum(REPLY_HEADER.size + 12 + len(path) for path in paths))


def play(batches: Iterable[Batch]) -> None:
    """Sends the batches in order, each once its connection's previous batch has been answered."""
    in_flight: dict[RawClient, Batch] = {}
    for each in batches:
        if previous := in_flight.get(each.client):
            receive(previous)
        if each.sent:
            each.client.socket.sendall(each.sent)
        in_flight[each.client] = each

    for each in in_flight.values():
        receive(each)


def receive(expected: Batch) -> None:
    """Raises Failed unless no reply has an error, and all have the right size together.

    The size shows a refused multi too, whose header has no error.
    """
    filled = parsed = 0
    missing, header, header_bytes = expected.frames, REPLY_HEADER.unpack_from, REPLY_HEADER.size
    while missing and filled < expected.received_bytes:
        filled += read(expected.client, RECEIVED[filled : expected.received_bytes])
        while missing and parsed + header_bytes <= filled:
            length, error = header(RECEIVED, parsed)
            if error:
                raise Failed(f"a request was refused with error {error}")
            if parsed + 4 + length > filled:
                break
            parsed += 4 + length
            missing -= 1

    if missing or parsed != expected.received_bytes:
        raise Failed(f"the replies do not have the {expected.received_bytes} bytes of successful ones")


def read(client: RawClient, space: memoryview) -> int:
    count: int = client.socket.recv_into(space)
    if not count:
        raise Failed("the server closed the connection")
    return count


def write_all(client: RawClient, requests: Sequence[Request]) -> None:
    """For preparations, which multis make cheap."""
    play(batch(client, [multi(part)]) for part in chunks(requests, 500))
