"""Scripts/check-api lets wording change, and accepts only the breaks that the changelog announces."""

import importlib.machinery
import importlib.util
import json
import pathlib
import tempfile
import unittest
from unittest import mock

import harness
from harness import contracts

OPTIONS = ["aviary backup", "aviary backup --all", "aviary backup --json", "aviary restore", "aviary restore --json"]


def load_check():
    loader = importlib.machinery.SourceFileLoader("check_api", str(harness.ROOT / "Scripts/check-api"))
    module = importlib.util.module_from_spec(importlib.util.spec_from_loader(loader.name, loader))
    loader.exec_module(module)
    return module


def changelog(text, heading="Upgrading", version="99.0.0"):
    return f"# Changelog\n\n## {version}\n\n### {heading}\n\n{text}\n\n### Fixed\n\n- `backup --all` is faster.\n"


def without(lines, word):
    return [line for line in lines if word not in line]


class Promises(unittest.TestCase):
    def setUp(self):
        self.check = load_check()
        self.baseline = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.object(self.check, "BASELINE", self.baseline))

    def faults(self, file, old, new, notes=None, update=False):
        (self.baseline / f"{file}.txt").write_text("\n".join(old))
        return self.check.check(file, new, self.check.upgrade_steps(notes or changelog("")), update)

    def test_a_tool_may_reword_its_sentences(self):
        old, new = (contracts.outcome("restore data out", 0, text) for text in ("restored 5 nodes\n", "done\n"))
        self.assertEqual([], self.faults("output", old, new))

    def test_the_programs_help_may_be_reworded_but_may_not_lose_an_option(self):
        text = self.check.run(harness.BIN / "aviary", "--experimental-dump-help")

        def promises(edit):
            return list(self.check.command(json.loads(text, object_hook=edit)["command"], ""))

        def reword(entry):
            return entry | {key: "Other words." for key in ("abstract", "discussion") if key in entry}

        def drop_option(entry):
            if entry.get("commandName") == "restore":
                entry["arguments"] = [each for each in entry["arguments"] if each["valueName"] != "json"]
            return entry

        old = promises(dict)
        self.assertEqual([], self.faults("command-line", old, promises(reword)))
        self.assertEqual(["command-line: gone or changed: aviary restore --json"],
                         self.faults("command-line", old, promises(drop_option)))

    def test_no_record_holds_a_tools_own_sentences(self):
        lines = (harness.FIXTURES / "api/output.txt").read_text().splitlines()
        texts = [line for line in lines if ": prints " in line]
        self.assertEqual([], [line for line in texts if not contracts.PROMISED_TEXT.match(line)])

    def test_the_text_of_zkcli_stays(self):
        command = "shell -q -server {server} sync /app"
        old, new = (contracts.outcome(command, 0, text) for text in ("Sync is OK\n", "synced\n"))
        self.assertEqual(1, len(self.faults("output", old, new, changelog("`shell sync` says more."))))

    def test_an_option_may_go_only_if_the_unreleased_upgrade_steps_name_it(self):
        new, step = without(OPTIONS, "--all"), "- `backup --all` is gone."
        self.assertEqual([], self.faults("command-line", OPTIONS, new, changelog(step)))

        silent = {
            "no step": changelog(""),
            "another heading": changelog(step, heading="Changed"),
            "a released version": changelog(step, version="1.1.0"),
            "an earlier section": changelog("") + changelog(step, version="1.1.0"),
            "only its command": changelog("- `backup` copies all files."),
            "a longer name": changelog("- `backup --all-logs` is new."),
        }
        for case, notes in silent.items():
            with self.subTest(case):
                self.assertEqual(["command-line: gone or changed: aviary backup --all"],
                                 self.faults("command-line", OPTIONS, new, notes))

    def test_a_step_for_one_command_does_not_cover_another(self):
        notes = changelog("- `backup --json` is gone.\n- `restore` ends all sessions.")
        self.assertEqual([], self.faults("command-line", OPTIONS, without(OPTIONS, "backup --json"), notes))
        self.assertEqual(1, len(self.faults("command-line", OPTIONS, without(OPTIONS, "restore --json"), notes)))

    def test_one_name_covers_a_whole_command_or_an_option_of_all_commands(self):
        for name in ("backup", "--json"):
            notes = changelog(f"`{name}` is gone.")
            self.assertEqual([], self.faults("command-line", OPTIONS, without(OPTIONS, name), notes))

    def test_each_kind_of_break_needs_its_own_step(self):
        lock, layout = "Lock: struct Lock", "Layout: enum Layout"
        cases = [
            ("AviaryRecipes", [lock, "Lock: func f(_: Int)"], [lock, "Lock: func f()"], "`Lock.f(_:)`", "`Lock`"),
            ("AviaryRecipes", [layout], [layout, "Layout: case both"], "`Layout.both`", "`Layout`"),
            ("configuration", ["admin.nodeAccess"], [], "`admin.nodeAccess=open`", "`admin.serverPort`"),
            ("metrics", ["leader: mntr zk_learners"], [], "`zk_learners`", "`mntr`"),
            ("http", ["GET /a?b=c: 200", "GET /a?b=c: .id is number"], ["GET /a?b=c: 200"], "`id` of `/a`", "`/a`"),
            ("output", ["backup a b: exits with 0"], ["backup a b: exits with 1"], "`backup` exits with 1", "`backup`"),
        ]
        for file, old, new, step, vague in cases:
            with self.subTest(step):
                self.assertEqual([], self.faults(file, old, new, changelog(step)))
                self.assertEqual(1, len(self.faults(file, old, new, changelog(vague))))

    def test_an_update_forgets_only_the_announced_promises(self):
        new = without(without(OPTIONS, "--all"), "restore --json")
        self.faults("command-line", OPTIONS, new, changelog("`backup --all` is gone."), update=True)
        self.assertEqual(without(OPTIONS, "--all"), (self.baseline / "command-line.txt").read_text().splitlines())
