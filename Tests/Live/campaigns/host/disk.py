"""Disks with a volatile write cache, which QEMU reaches by the network block device protocol."""

import contextlib
import errno
import mmap
import re
import socket
import struct
import threading
from random import Random

# XFS needs at least 300 MB.
SIZE_BYTES = 400 << 20
SECTOR_BYTES, PAGE_BYTES = 512, 4096
READ, WRITE, FLUSH = 0, 1, 3
SUPPORTS_FLUSH = 0b101
GREETING = b"NBDMAGIC" + struct.pack(">QQI124x", 0x420281861253, SIZE_BYTES, SUPPORTS_FLUSH)
REQUEST, REPLY, REPLY_MAGIC = struct.Struct(">6xHQQI"), struct.Struct(">IIQ"), 0x67446698
SNAPSHOT_MAGIC = b"ZKSN"
FINISHED_SNAPSHOT = re.compile(rb"snapshot\.(?<!tmp\.snapshot\.)[0-9a-f]+")


def starts_snapshot(_, body):
    return body.startswith(SNAPSHOT_MAGIC)


def renames_snapshot(disk, body):
    """Whether this is the first write with a snapshot's final name, which the journal records just before a purge."""
    return not disk.snapshot_names.issuperset(FINISHED_SNAPSHOT.findall(body))


class PowerSupply:
    """Fails for all its disks at once, during a flush.

    The disks then answer nothing until `drain`. After that they pretend to work, so that the guest can unmount
    them without a reboot. `restore` returns them to their contents at the failure.
    """

    def __init__(self):
        self.random, self.disks = Random(), []
        self.lock, self.failed, self.answering = threading.Lock(), threading.Event(), threading.Event()
        self.answering.set()
        self.flushes_left, self.trigger, self.watched = 0, None, None

    def fail_at(self, disk, flush, trigger=None):
        """The flushes count from the first write that `trigger` accepts, or else from now."""
        with self.lock:
            self.watched, self.flushes_left, self.trigger = disk, flush, trigger

    def observe(self, disk, kind, body):
        if disk is not self.watched:
            return
        if self.trigger:
            if self.trigger(disk, body):
                self.trigger = None
        elif kind == FLUSH:
            self.flushes_left -= 1
            if self.flushes_left == 0:
                self.fail()

    def fail(self):
        """Needs the lock."""
        self.watched = None
        self.answering.clear()
        for disk in self.disks:
            disk.persist_some(self.random)
        self.failed.set()

    def drain(self):
        self.answering.set()

    def restore(self):
        with self.lock:
            if self.failed.is_set():
                for disk in self.disks:
                    disk.lose_cache()
            self.watched = None
            self.failed.clear()


class Disk:
    def __init__(self, path, power):
        self.power, self.refuses_writes = power, False
        self.data = mmap.mmap(-1, SIZE_BYTES)
        # By offset: the durable contents of the sectors that were written since the last flush.
        self.durable = {}
        self.snapshot_names = set()
        self.drive = f"file=nbd:unix:{path},format=raw,if=virtio,werror=report"
        self.is_connected = False
        self.listener = socket.create_server(str(path), family=socket.AF_UNIX)
        power.disks.append(self)
        threading.Thread(target=self.serve, daemon=True).start()

    def persist_some(self, random):
        share, grain = random.random(), random.choice((SECTOR_BYTES, PAGE_BYTES))
        kept = {piece for piece in sorted({offset // grain for offset in self.durable}) if random.random() < share}
        self.durable = {offset: old for offset, old in self.durable.items() if offset // grain not in kept}

    def lose_cache(self):
        for offset, old in self.durable.items():
            self.data[offset:offset + SECTOR_BYTES] = old
        self.durable = {}

    def serve(self):
        while True:
            with self.listener.accept()[0] as connection, contextlib.suppress(OSError):
                self.is_connected = True
                self.converse(connection)
            self.is_connected = False

    def converse(self, connection):
        connection.sendall(GREETING)
        stream = connection.makefile("rb")
        while len(header := stream.read(REQUEST.size)) == REQUEST.size:
            kind, handle, offset, size = REQUEST.unpack(header)
            body = stream.read(size) if kind == WRITE else b""
            with self.power.lock:
                self.power.observe(self, kind, body)
                error = self.execute(kind, offset, body)
            self.power.answering.wait()
            content = self.data[offset:offset + size] if kind == READ else b""
            connection.sendall(REPLY.pack(REPLY_MAGIC, error, handle) + content)

    def execute(self, kind, offset, body):
        if self.refuses_writes and kind != READ:
            return errno.EIO
        if kind == WRITE:
            for sector in range(offset, offset + len(body), SECTOR_BYTES):
                self.durable.setdefault(sector, self.data[sector:sector + SECTOR_BYTES])
            self.data[offset:offset + len(body)] = body
            self.snapshot_names.update(FINISHED_SNAPSHOT.findall(body))
        elif kind == FLUSH and not self.power.failed.is_set():
            self.durable = {}
        return 0
