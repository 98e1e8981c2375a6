"""`aviary migrate export` and `import`. Apache's and Aviary's servers stand in for Keeper."""

import contextlib
import json
import socket
import struct
import threading

import harness
from harness import rawclient
from harness.marks import needs_apache
from harness.tools import ToolCase

COUNTERS = {"/log": 612_345_678, "/blocks": 4321, "/empty": 7}
STAT_BYTES, CVERSION_OFFSET, NUM_CHILDREN_OFFSET = 68, 36, 56
GET_ACL, EXISTS = 6, rawclient.EXISTS
ENDS_WITH_STAT = (EXISTS, rawclient.GET_DATA, GET_ACL, rawclient.GET_CHILDREN2)


def frames(connection):
    with contextlib.suppress(OSError, struct.error), connection.makefile("rb") as stream:
        while head := stream.read(4):
            yield bytearray(head + stream.read(struct.unpack(">i", head)[0]))


def relay(listener, server, cversion_of, on_request):
    """Passes one connection on, with the `cversion` that `cversion_of` gives for each counter."""
    codes = {}
    with listener, listener.accept()[0] as client, socket.create_connection(server.address) as upstream:
        def replies():
            for frame in frames(upstream):
                if codes.get(bytes(frame[4:8])) in ENDS_WITH_STAT and len(frame) > STAT_BYTES:
                    cversion, children = (struct.unpack_from(">i", frame, offset - STAT_BYTES)[0]
                                          for offset in (CVERSION_OFFSET, NUM_CHILDREN_OFFSET))
                    struct.pack_into(">i", frame, CVERSION_OFFSET - STAT_BYTES, cversion_of((cversion + children) // 2))
                with contextlib.suppress(OSError):
                    client.sendall(frame)

        threading.Thread(target=replies, daemon=True).start()
        for frame in frames(client):
            code = codes[bytes(frame[4:8])] = struct.unpack_from(">i", frame, 8)[0]
            on_request(code)
            upstream.sendall(frame)


class Move(ToolCase):
    def server(self, export=None, template=None):
        server = harness.Server(template=template)
        self.addCleanup(server.stop)
        if export:
            self.ends(0, "migrate", "import", export, server.configuration)
        return server.start()

    def source(self, template=None):
        """A server whose counters are too high to reach by creating nodes."""
        seed = self.server()
        for path in COUNTERS:
            seed.client().create(path)
        self.ends(0, "migrate", "export", "seed", "--server", seed.hosts)
        nodes = [json.loads(line) for line in (self.folder / "seed").read_text().splitlines()]
        for node in nodes[1:]:
            node["stat"]["counter"] = COUNTERS[node["path"]] - (node["path"] != "/empty")
        (self.folder / "seed").write_text("\n".join(map(json.dumps, nodes)))
        source = self.server("seed", template)
        self.client = source.client(timeout_milliseconds=40_000)
        acl = [(1, "world", "anyone"), (31, "ip", "127.0.0.1")]
        self.entry = self.client.create("/log/é-", b"\xff\0", rawclient.SEQUENCE, acl).body.text()
        self.client.call(rawclient.SET_DATA, rawclient.set_record("/log", b"second version"))
        self.client.create("/blocks/lock", flags=rawclient.EPHEMERAL)
        return source

    def proxy(self, server, cversion_of, on_request=lambda _: None):
        listener = socket.create_server(("127.0.0.1", 0))
        threading.Thread(target=relay, args=(listener, server, cversion_of, on_request), daemon=True).start()
        return f"127.0.0.1:{listener.getsockname()[1]}"

    def read(self, client):
        return [(client.call(rawclient.GET_DATA, rawclient.watch_record(path)).body.buffer(),
                 client.call(GET_ACL, rawclient.text(path)).body.data) for path in ("/log", self.entry, "/empty")]

    def assert_moves_exactly(self, hosts, file="tree"):
        before = self.read(self.client)
        self.assertEqual({"nodes": 5, "droppedEphemerals": 1}, self.value("migrate", "export", file, "--server", hosts))
        target = self.server(file).client()
        self.assertEqual((before, before), (self.read(self.client), self.read(target)))
        for path, counter in COUNTERS.items():
            self.assertEqual(f"{path}/{counter:010}", target.create(f"{path}/", flags=rawclient.SEQUENCE).body.text())

    @needs_apache
    def test_data_acls_stats_and_counters_are_exact(self):
        self.assert_moves_exactly(self.source("apache").hosts)

    def test_counters_are_exact_whatever_cversion_says(self):
        source = self.source()
        for name, cversion_of in (("converted", lambda counter: counter), ("written", lambda counter: 3 * counter)):
            self.assert_moves_exactly(self.proxy(source, cversion_of), name)

    def test_an_export_of_a_changing_tree_is_refused(self):
        source = self.source()

        def write_at_the_last_moment(code):
            if code == EXISTS:
                self.client.call(rawclient.SET_DATA, rawclient.set_record(self.entry, b""))

        self.ends(1, "migrate", "export", "tree", "--server", self.proxy(source, lambda _: 0, write_at_the_last_moment))
        self.assertEqual([], list(self.folder.glob("tree*")))

    def test_an_incomplete_or_foreign_export_is_refused(self):
        source = self.source()
        lines = (self.folder / "seed").read_text().splitlines()
        of_shell = self.ends(0, "shell", "-q", "--server", source.hosts, "export", "/").splitlines()
        masked = json.dumps(json.loads(lines[-1]) | {"acl": [["cdrwa", "digest", "app:x"]]})
        for wrong in ([], lines[:-1], lines[1:], [*lines[:-1], lines[1]], [*lines[:-1], lines[-1][:-9]], of_shell,
                      [*lines[:-1], masked]):
            (self.folder / "wrong").write_text("\n".join(wrong))
            self.ends(1, "migrate", "import", "wrong", "new")
            self.assertFalse((self.folder / "new").exists())
        self.ends(2, "migrate", "import", "seed", source.configuration)
