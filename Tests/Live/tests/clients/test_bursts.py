"""A client that reads promptly gets everything, however much a single transaction or request produces."""

import harness
from harness import bulk, operations, rawclient
from harness.bulk import STAMP, stamped
from harness.marks import FULL, only_in_full, timed
from harness.operations import create, multi

# Long names make the same 40 MB out of fewer nodes.
BURST_BYTES = 40_000_000
MULTI_BYTES = 400_000
# What a create takes in a multi, besides its path.
CREATE_BYTES = 50
NODE_DELETED = 2


@timed
class Bursts(harness.ServerCase):
    settings = ("maxSessionTimeout=300000",)

    def client(self):
        client = self.server.client(timeout_milliseconds=300_000, limit=120)
        self.addCleanup(client.abandon)
        return client

    def populate(self, client, parent, name_length, flags=0):
        """Creates children whose paths add up to the burst's size, and returns their number."""
        count = MULTI_BYTES // (len(parent) + name_length + CREATE_BYTES)
        names = [f"{STAMP}{number:0{name_length - len(STAMP)}d}" for number in range(count)]
        batch = multi([create(f"{parent}/{name}", flags=flags) for name in names])
        batches = range(BURST_BYTES // (count * (len(parent) + name_length)))
        bulk.complete(client, [create(parent), *(stamped(batch, number) for number in batches)])
        return count * len(batches)

    def test_all_events_of_a_closing_session_are_delivered(self):
        owner, watcher = self.client(), self.client()
        parent = "/" + "e" * (140 if FULL else 10_000)
        count = self.populate(owner, parent, 12, rawclient.EPHEMERAL)
        bulk.complete(watcher, [operations.add_watch(parent)])
        owner.send(rawclient.CLOSE_SESSION)
        events = {watcher.notification() for _ in range(count)}
        self.assertEqual((count, {NODE_DELETED}), (len(events), {kind for kind, _ in events}))
        bulk.complete(watcher, [operations.sync()])

    @only_in_full
    def test_a_long_listing_behind_a_write_is_delivered(self):
        client = self.client()
        count = self.populate(client, "/l", 20)
        requests = operations.set_data("/l", b"x"), operations.children("/l")
        client.socket.sendall(b"".join(client.encode(*each) for each in requests))
        self.assertEqual(rawclient.OK, client.receive().error)
        self.assertEqual(count, len(set(operations.names(client.receive().body))))
