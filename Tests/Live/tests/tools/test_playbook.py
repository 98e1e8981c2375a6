"""The first run of the Ansible playbook, with the manual's inventory. `Scripts/campaign playbook` has later changes."""

import re

import harness
from harness import manual, packages
from harness.playbook import PlaybookCase

TIME_LIMIT_SECONDS = 1800


class FirstRun(PlaybookCase):
    """Not `timed`: Ansible is as busy as a compiler, so the inventory raises the leader's timeout."""

    def inventory(self) -> str:
        (text,) = re.findall(r"(?ms)^```yaml\n(.*?)^```$", manual.section("ansible.md", "Install an ensemble"))
        text = re.sub(r"/home/ops/\S+\.deb", str(self.package), text).replace("/home/ops", str(self.orders.parent))
        return re.sub(r"aviary_settings:\n( +- )", r"\g<0>leaderTimeout=30000\n\1", text)

    def test_it_installs_an_ensemble_and_a_second_run_changes_nothing(self) -> None:
        self.package = packages.build(harness.BIN / "aviary", self.folder)
        first = self.play()
        self.assertEqual(0, first.status, first.summary())

        self.assert_second_run_changes_nothing()
        for name in self.members:
            self.assert_runs(self.machine(name), "aviary")
        self.assert_runs(self.machine(self.keepers[0]), "aviary-backup")
        limits = {row["name"]: row["limits"] for row in self.ask("tenant list")}
        self.assertEqual(({}, 50), (limits["app"], limits["jobs"]["connections"]))
