"""A base class for tests of `aviary tenant`."""

import contextlib

from harness import operations, rawclient
from harness.isolated import IsolatedCase, acls

SETTINGS = "/zookeeper/config/settings"


class TenantCase(IsolatedCase):
    def tenant(self, *words, client="admin"):
        return self.ends(0, "tenant", *words, *self.login(client))

    def listed(self):
        return {row["name"]: row for row in self.lines("tenant", "list", *self.login())}

    def settings(self):
        admin = self.connect("admin")
        admin.call(*operations.sync())
        reply = admin.call(*operations.get(SETTINGS))
        return [] if reply.error else reply.body.buffer().decode().splitlines()

    def state(self):
        """All that a refused command must leave as it is. The settings' node may come to exist, empty."""
        tree = acls(self.connect("admin"), "/zookeeper/quota")
        top = operations.names(self.connect("admin").call(*operations.children("/")).body)
        return tree, sorted(top), self.settings(), sorted((self.orders / "clients").rglob("*"))

    def assert_refused(self, reason, *words, client="admin"):
        before = self.state()
        run = self.run_tool("tenant", *words, *self.login(client))
        self.assertEqual(1, run.returncode, run.stdout + run.stderr)
        self.assertRegex(run.stderr, reason)
        self.assertEqual(before, self.state())

    def is_admitted(self, client, member=None):
        with contextlib.suppress(OSError, rawclient.Refused):
            (member or self.running[0]).connect(client).close_session()
            return True
        return False
