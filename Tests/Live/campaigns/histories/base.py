"""The data that members start with in Scripts/campaign histories. It is created once for each size."""
import random
import shutil
import struct

import harness
from harness import rawclient

ROOT = '/base'
# One multi creates a parent with its children, and must not exceed `jute.maxbuffer`.
MOST_CHILDREN = 1000
MULTIS_IN_FLIGHT = 8
VALUE = b'12345678'


class Base:
    """The data directory of a standalone server with `nodes` nodes."""

    def __init__(self, nodes, directory):
        self.children = min(nodes, MOST_CHILDREN)
        self.parents = nodes // self.children
        server = harness.Server(('preAllocSize=256',), directory=directory)
        try:
            self.write(server.start().client(limit=60.0))
            server.terminate()
        finally:
            server.stop()
        self.files = server.data / 'version-2'

    def write(self, client):
        client.create(ROOT)
        for parent in range(self.parents):
            client.send(rawclient.MULTI, self.family(parent))
            if parent >= MULTIS_IN_FLIGHT:
                self.expect_success(client)
        for _ in range(min(self.parents, MULTIS_IN_FLIGHT)):
            self.expect_success(client)
        client.close_session()

    @staticmethod
    def expect_success(client):
        if error := client.receive().error:
            raise AssertionError(f'creating nodes below {ROOT} failed with {error}')

    def family(self, parent):
        """A multi that creates a parent and its children. Everything but the paths is encoded once, which
        makes a million nodes affordable."""
        create = struct.pack('>ibi', rawclient.CREATE, 0, -1)
        rest = rawclient.buffer(VALUE) + rawclient.acl_list(rawclient.ANYONE) + struct.pack('>i', 0)
        above = f'{ROOT}/{parent}'
        paths = (above, *(f'{above}/{child}' for child in range(self.children)))
        parts = b''.join([create + rawclient.text(path) + rest for path in paths])
        return parts + struct.pack('>ibi', -1, 1, -1)

    def copy_to(self, member):
        shutil.copytree(self.files, member.data / 'version-2')

    def is_complete_at(self, server):
        """Whether a server has every parent with all its children. It reads one child of each."""
        client = server.client(limit=60.0)
        requests = []
        for parent in range(self.parents):
            path = f'{ROOT}/{parent}'
            requests += [client.encode(rawclient.GET_DATA, rawclient.watch_record(one))
                         for one in (path, f'{path}/{random.randrange(self.children)}')]
        client.socket.sendall(b''.join(requests))
        replies = [(client.receive(), client.receive()) for _ in range(self.parents)]
        client.close_session()
        return all(self.is_complete(parent, child) for parent, child in replies)

    def is_complete(self, parent, child):
        if parent.error or child.error or child.body.buffer() != VALUE:
            return False
        parent.body.buffer()
        return parent.body.stat()['numChildren'] == self.children
