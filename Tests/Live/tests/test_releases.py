"""An ensemble starts on the directories that an earlier release left behind."""

import base64
import json
import shutil
import unittest

import harness
from harness import ensembles, rawclient
from harness.marks import needs_kazoo

RELEASE = harness.FIXTURES / "releases/a2b7526"


@needs_kazoo
class ReleasedEnsemble(unittest.TestCase):
    def test_every_member_joins_and_serves_the_stored_tree(self):
        ensemble = ensembles.Ensemble([ensembles.AVIARY] * 3)
        self.addCleanup(ensemble.stop)
        for member, name in zip(ensemble.members, ("data", "member-2", "member-3"), strict=True):
            shutil.copytree(RELEASE / name, member.data, dirs_exist_ok=True)
            member.spawn()
        ensemble.wait_until_in_step()
        nodes = map(json.loads, (RELEASE / "expected.jsonl").read_text().splitlines())
        # The other kinds expire, and /zookeeper/config has this ensemble's ports.
        stored = [node for node in nodes if node["kind"] == "persistent" and not node["path"].startswith("/zookeeper")]
        self.assertGreater(len(stored), 100)
        for member in ensemble.members:
            client = member.client()
            client.authenticate("digest", harness.SUPER_USER)
            for node in stored:
                reply = client.call(rawclient.GET_DATA, rawclient.watch_record(node["path"]))
                self.assertEqual(rawclient.OK, reply.error, node["path"])
                self.assertEqual(base64.b64decode(node["data"] or ""), reply.body.buffer() or b"", node["path"])
            client.close_session()
        self.assertEqual([], ensemble.digest_faults())


if __name__ == "__main__":
    harness.main()
