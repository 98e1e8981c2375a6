"""Replies and events, reduced to what two correct servers must agree on."""

import struct
import zlib

from harness import operations, rawclient

# Every difference that the comparison ignores.
LISTED_DIFFERENCES = (
    "the values of zxids, since seeds share an ensemble; which of them are equal is compared",
    "the zxid in the reply to a read or a failed write; it must never decrease",
    "ctime, mtime and session ids; whether a node is ephemeral is compared",
    "the order of names in a listing",
    "the order in which a closing session's ephemeral nodes are deleted",
    "how a watcher's own replies interleave with the events that another client causes",
)
NAMES = {
    code: name.lower()
    for module, names in (
        (rawclient, "CREATE DELETE EXISTS GET_DATA SET_DATA SYNC CHECK MULTI GET_CHILDREN2 CLOSE_SESSION"),
        (operations, "GET_ACL SET_ACL GET_CHILDREN CREATE2 REMOVE_WATCHES MULTI_READ GET_EPHEMERALS ADD_WATCH"),
        (operations, "GET_ALL_CHILDREN_NUMBER"),
    )
    for name in names.split()
    for code in [getattr(module, name)]
}
WRITES = {rawclient.CREATE, rawclient.DELETE, rawclient.SET_DATA, operations.SET_ACL, operations.CREATE2}
LISTINGS = {operations.GET_CHILDREN, rawclient.GET_CHILDREN2, operations.GET_EPHEMERALS}
WITH_STAT = {rawclient.EXISTS, rawclient.GET_DATA, rawclient.SET_DATA, rawclient.GET_CHILDREN2, operations.CREATE2,
             operations.GET_ACL, operations.SET_ACL}
FAILED_OPERATION = -1
LONGEST_SHOWN = 80


def abridged(data):
    return bytes(data) if len(data) <= LONGEST_SHOWN else f"{len(data)} bytes with CRC {zlib.crc32(data):08x}"


class Transcript:
    def __init__(self, is_keeper_dialect=False):
        self.is_keeper_dialect = is_keeper_dialect
        self.entries = []
        self.zxids = {}

    def zxid(self, value):
        """Numbers zxids in the order of their first appearance."""
        return self.zxids.setdefault(value, f"z{len(self.zxids)}")

    def add_event(self, zxid, body):
        self.entries.append(("event", self.zxid(zxid), *body.unpack(">ii"), abridged(body.buffer())))

    def add_reply(self, code, zxid, error, body):
        entry = [NAMES[code], error]
        if not error:
            entry += [self.zxid(zxid)] if code in WRITES else []
            entry += self.result(code, body)
        self.entries.append((*entry, abridged(body.data[body.at :])))

    def result(self, code, body):
        fields = []
        if code in (rawclient.MULTI, operations.MULTI_READ):
            while not (header := body.unpack(">ibi"))[1]:
                if self.is_keeper_dialect and code == operations.MULTI_READ and header[2]:
                    # In this dialect a failed read keeps its type and has no body.
                    fields.append(((FAILED_OPERATION, *header[1:]), header[2]))
                else:
                    fields.append((header, *self.result(header[0], body)))
        elif code in (rawclient.CREATE, operations.CREATE2, rawclient.GET_DATA):
            data = body.buffer()
            fields.append(data if data is None else abridged(data))
        elif code in LISTINGS:
            names = sorted(bytes(body.buffer()) for _ in range(body.unpack(">i")))
            fields += [len(names), abridged(b" ".join(names))]
        elif code == operations.GET_ACL:
            for _ in range(body.unpack(">i")):
                fields.append((body.unpack(">i"), bytes(body.buffer()), bytes(body.buffer())))
        elif code == FAILED_OPERATION:
            fields.append(body.unpack(">i"))
        if code in WITH_STAT:
            czxid, mzxid, _, _, *versions, owner, length, count, pzxid = body.unpack(">qqqqiiiqiiq")
            fields.append((*map(self.zxid, (czxid, mzxid, pzxid)), *versions, bool(owner), length, count))
        return fields

    def sort_events_of(self, zxid):
        places = [at for at, entry in enumerate(self.entries) if entry[:2] == ("event", self.zxids.get(zxid))]
        for at, entry in zip(places, sorted((self.entries[at] for at in places), key=repr), strict=True):
            self.entries[at] = entry


def parse(frame):
    """The xid, zxid, error and body of a frame without its length."""
    return *struct.unpack_from(">iqi", frame), rawclient.Reader(frame[16:])


def first_difference(expected, found):
    """Compares the transcripts of two runs, by name. None if they are equal."""
    for name, entries in expected.items():
        for at in range(max(len(entries), len(found[name]))):
            apache, aviary = (each[at] if at < len(each) else "nothing" for each in (entries, found[name]))
            if apache != aviary:
                return f"{name}, entry {at}:\n    Apache: {apache}\n    Aviary: {aviary}"
    return None
