"""Requests as pairs of an operation code and a record, for `RawClient.call(*request)`, pipelines and multis."""

import base64
import hashlib
import struct

from harness import rawclient
from harness.rawclient import text

GET_ACL, SET_ACL, GET_CHILDREN, CREATE2, REMOVE_WATCHES, CREATE_CONTAINER, CREATE_TTL = 6, 7, 8, 15, 18, 19, 21
MULTI_READ, SET_WATCHES, GET_EPHEMERALS, GET_ALL_CHILDREN_NUMBER, ADD_WATCH = 22, 101, 103, 104, 106
CONTAINER, TTL = 4, 5
SYSTEM_ERROR = -1
QUOTA_EXCEEDED = -125
# A tenant's own limits refuse with SystemError.
LIMIT_REACHED = -1
EVENT_XID = -1
PING_FRAME = struct.pack(">iii", 8, rawclient.PING_XID, rawclient.PING)


def digest_id(user: str, password: str) -> str:
    """How an ACL of the scheme `digest` names a user."""
    return f"{user}:{base64.b64encode(hashlib.sha1(f'{user}:{password}'.encode()).digest()).decode()}"


def create(path, data=b"", flags=0):
    return CREATE_CONTAINER if flags == CONTAINER else rawclient.CREATE, rawclient.create_record(path, data, flags)


def create_with_ttl(path, milliseconds):
    return CREATE_TTL, rawclient.create_record(path, b"", TTL) + struct.pack(">q", milliseconds)


def delete(path, version=-1):
    return rawclient.DELETE, rawclient.version_record(path, version)


def check(path, version=-1):
    return rawclient.CHECK, rawclient.version_record(path, version)


def set_data(path, data, version=-1):
    return rawclient.SET_DATA, rawclient.set_record(path, data, version)


def get(path, watch=False):
    return rawclient.GET_DATA, rawclient.watch_record(path, watch)


def exists(path, watch=False):
    return rawclient.EXISTS, rawclient.watch_record(path, watch)


def children(path, watch=False):
    return GET_CHILDREN, rawclient.watch_record(path, watch)


def sync():
    return rawclient.SYNC, text("/")


def barrier():
    """A write that fails, and so waits for all earlier ones. A sync at Apache's leader may overtake them."""
    return delete("/no-such-node")


def add_watch(path, is_recursive=True):
    return ADD_WATCH, text(path) + struct.pack(">i", is_recursive)


def watch_existing(paths):
    """A setWatches request with data watches, from a client that has missed no change."""
    return SET_WATCHES, struct.pack(">qi", 1 << 62, len(paths)) + b"".join(map(text, paths)) + struct.pack(">ii", 0, 0)


def watch_missing(paths):
    """A setWatches request with existence watches."""
    return SET_WATCHES, struct.pack(">qii", 0, 0, len(paths)) + b"".join(map(text, paths)) + struct.pack(">i", 0)


def multi(operations):
    return rawclient.MULTI, rawclient.multi_record(operations)


def multi_read(operations):
    return MULTI_READ, rawclient.multi_record(operations)


def error_of(request, reply):
    """The error of a reply, or that of the operation that made a multi fail."""
    if reply.error or request[0] != rawclient.MULTI:
        return reply.error
    return next(filter(None, reply.body.multi_errors()), rawclient.OK)


def names(body):
    """Reads a list of strings."""
    return [body.text() for _ in range(body.unpack(">i"))]
