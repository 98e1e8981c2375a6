"""Members and clients that are far from each other, with the default timeouts."""

import select
import time

from harness import operations, rawclient
from harness.deployment import CLIENTS, DeploymentCase, children, routes, wait
from harness.marks import timed

ONE_WAY_SECONDS = 0.04
LONGER_THAN_A_TEST_SECONDS = 3600
WRITES = 5


@timed
class Distances(DeploymentCase):
    def connect(self, host):
        client = host.client(timeout_milliseconds=40_000)
        self.addCleanup(client.abandon)
        return client

    def test_a_sync_at_a_distant_follower_sees_the_write_that_the_others_have_just_committed(self):
        leader, near, far = self.deploy()
        writer, reader, epoch = self.connect(leader), self.connect(far), leader.epoch()
        with self.delaying(routes(far, [leader, near]), ONE_WAY_SECONDS) as line:
            began = time.monotonic()
            for number in range(WRITES):
                writer.create(f"/{number}")
                self.assertIn(str(number), children(reader))
            print(f"benchmark: a write, and a sync {2000 * ONE_WAY_SECONDS:.0f} ms of round trip away: "
                  f"{1000 * (time.monotonic() - began) / WRITES:.0f} ms")
        self.assertGreaterEqual(line.packet_count, 2 * WRITES)
        self.assertEqual(epoch, leader.epoch())

    def test_a_distant_clients_write_is_overtaken_and_takes_effect_before_its_reply_arrives(self):
        leader, follower, _ = self.deploy()
        near, far = self.connect(leader), self.connect(follower)
        with self.delaying([(follower, CLIENTS)], LONGER_THAN_A_TEST_SECONDS):
            with self.delaying([(CLIENTS, follower)], LONGER_THAN_A_TEST_SECONDS):
                far.send(*operations.create("/far"))
                near.create("/near")
                self.assertEqual({"near"}, children(near))
            wait(lambda: "far" in children(near), "that the delayed write is applied")
            near.create("/later")
            self.assertEqual([], select.select([far.socket], [], [], 0)[0])
        self.assertEqual(rawclient.OK, far.receive().error)
