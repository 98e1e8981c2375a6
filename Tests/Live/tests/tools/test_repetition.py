"""A script may repeat any command that describes a state, and `changed` tells it whether the command did anything."""

import json
import os
import random
import re
import time

from harness import isolated

SEED = int(os.environ.get("REPETITION_SEED", "1"))
STEPS = int(os.environ.get("REPETITION_STEPS", "12"))
TENANTS = ("app", "shop", "my-queue.v2")
LIMITS = ("--connections", "--watches", "--ephemerals", "--nodes", "--bytes", "--requests-per-second")


class Repetition(isolated.IsolatedCase):
    def state(self):
        """Everything that these commands may change."""
        files = {file: (file.read_bytes(), file.stat().st_mtime_ns)
                 for file in self.orders.rglob("*") if file.suffix in (".pem", ".txt", ".md")}
        admin = self.members[0].connect("admin")
        tree = {path: (node["data"], node["acl"], node["mzxid"], node["aversion"])
                for path, node in isolated.read_tree(admin, "/zookeeper").items() if "zookeeper_stats" not in path}
        admin.close_session()
        return files, tree

    def draw(self, chance, added):
        """A command, with its connection options."""
        name = chance.choice(TENANTS)
        kind = chance.choice(("add", "add", "remove", "set", "unset", "init"))
        if kind == "remove" and name in added:
            return "tenant", "remove", name, *self.login()
        if kind == "set":
            return "config", "set", f"tenant.lab.path=/lab{chance.randrange(2)}", *self.login()
        if kind == "unset":
            return "config", "unset", "tenant.lab.path", *self.login()
        if kind == "init":
            return "init", "orders", "--servers", "127.0.0.1", "--clients", f"jobs,tool{chance.randrange(2)}"

        added.add(name)
        limits = [word for limit in chance.sample(LIMITS, 2) for word in (limit, chance.choice((0, 100, 200)))]
        return "tenant", "add", name, *limits, chance.choice(("--feed", "--no-feed")), *self.login()

    def test_drawn_commands_say_whether_they_changed_anything_and_change_nothing_twice(self):
        self.start(count=1)
        chance, added, history = random.Random(SEED), set(), []
        for _ in range(STEPS):
            command = self.draw(chance, added)
            history.append(command)
            before = self.state()
            is_changed = self.value(*command)["changed"]
            after = self.state()
            self.assertEqual(before != after, is_changed, history)
            self.assertIs(False, self.value(*command)["changed"], history)
            self.assertEqual(after, self.state(), history)

    def test_other_commands_and_their_refusals(self):
        self.start(count=1)
        self.check_an_unknown_tenant()
        self.check_reload()
        self.check_renewal()

    def check_an_unknown_tenant(self):
        answer = self.value("tenant", "remove", "nobody", *self.login(), code=1)
        self.assertEqual((False, False), (answer["found"], answer["changed"]))

    def check_reload(self):
        def reload():
            run = self.run_tool("reload", "--json", *self.login())
            self.assertEqual(0, run.returncode, run.stderr)
            self.assertNotIn("c2VjcmV0", run.stdout + run.stderr + self.members[0].log_text())
            answer = json.loads(run.stdout)
            return answer["changed"], answer["restartKeys"]

        file = self.members[0].configuration
        self.assertEqual((False, []), reload())
        file.write_text(file.read_text() + "administrators=x509:CN=jobs,O=orders\n")
        self.assertEqual([(True, []), (False, [])], [reload(), reload()])

        original = file.read_text()
        file.write_text(re.sub(r"superDigest=.*", "superDigest=super:c2VjcmV0c2VjcmV0c2VjcmV0c2U=", original))
        self.assertEqual([(False, ["DigestAuthenticationProvider.superDigest"])] * 2, [reload(), reload()])
        file.write_text(original)
        self.assertEqual((False, []), reload())

    def check_renewal(self):
        # A certificate records the second in which it was issued, also if that second was nearly over.
        time.sleep((0.55 - time.time()) % 1)
        self.value("certificates", "renew", "orders", "--all")
        time.sleep(1)
        command = ("certificates", "renew", "orders", "--issued-before", int(time.time()))
        self.assertEqual([True, False], [self.value(*command)["changed"] for _ in range(2)])
        self.ends(2, "certificates", "renew", "orders", "--issued-before", int(time.time()) + 60)
