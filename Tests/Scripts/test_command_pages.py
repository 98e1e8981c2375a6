"""How the site's command reference is made from help texts. Tests/Live/tests/manual/test_site.py checks the result."""

import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "Scripts/support"))
import command_pages
import program_help

SITE = pathlib.Path(__file__).resolve().parents[2] / "Scripts/site"


class Text(unittest.TestCase):
    def test_characters_with_a_meaning_in_markdown_are_escaped(self) -> None:
        self.assertEqual("log.&#60;zxid&#62; &#124; &#42;a&#42; &#91;b&#93;(c) &#38;lt; &#96;",
                         command_pages.inline("log.<zxid> | *a* [b](c) &lt; `"))

    def test_a_paragraph_does_not_become_a_list(self) -> None:
        self.assertEqual(["&#45; a", "1&#46; b"], [command_pages.inline(text) for text in ("- a", "1. b")])

    def test_quoted_commands_and_options_become_code(self) -> None:
        self.assertEqual("Run `aviary log <dir>` with `--dry-run`.",
                         command_pages.inline("Run `aviary log <dir>` with --dry-run."))

    def test_pages_of_the_manual_become_links(self) -> None:
        self.assertEqual("See [docs/shell.md&#35;a-b](../../docs/shell.md#a-b), or [access.md](../../docs/access.md).",
                         command_pages.inline("See docs/shell.md#a-b, or access.md."))
        self.assertEqual("[Tests/simulation.md](../../Tests/simulation.md)",
                         command_pages.inline("Tests/simulation.md"))

    def test_a_page_that_an_example_names_is_linked_below_it(self) -> None:
        self.assertEqual("See [docs/shell.md](../../docs/shell.md).",
                         command_pages.discussion("Examples:\n  one\n      As in docs/shell.md.")["Examples"][-1])

    def test_other_files_do_not_become_links(self) -> None:
        text = "README.md, notes.md and app/access.md"
        self.assertEqual(text, command_pages.inline(text))


class Sections(unittest.TestCase):
    def test_paragraphs_go_below_their_headings(self) -> None:
        text = "First.\n\nWith --json: a.\n\nExamples:\n  one\n      Why.\n\nExit status: 0 done.\n\nLast."
        self.assertEqual({
            "Description": ["First.", "Last."],
            "JSON output": ["With `--json`: a."],
            "Examples": ["``` { .text .literal }\none\n    Why.\n```"],
            "Exit status": ["| status | meaning |\n| --- | --- |\n| 0 | done |"],
        }, command_pages.discussion(text))

    def test_only_the_first_sentence_of_the_exit_statuses_becomes_a_table(self) -> None:
        self.assertEqual(["| status | meaning |\n| --- | --- |\n| 0 | done; or nearly |\n| 2 | no zoo.cfg |",
                          "With `--follow`: 0 stopped; 2 failed."],
                         command_pages.exit_statuses(
                             "0 done; or nearly; 2 no zoo.cfg. With --follow: 0 stopped; 2 failed."))

    def test_a_line_of_the_shells_help_is_never_dropped(self) -> None:
        with self.assertRaisesRegex(ValueError, "not an option: More"):
            program_help.parse_shell_command("ls path\nLists.\nMore.\n")


class Script(unittest.TestCase):
    def test_without_a_built_program_it_says_what_to_run(self) -> None:
        with tempfile.TemporaryDirectory() as empty:
            done = subprocess.run([SITE], env=os.environ | {"AVIARY_BIN": empty}, capture_output=True,
                                  text=True, check=False)
        self.assertEqual(1, done.returncode)
        self.assertIn("Run Scripts/build first", done.stderr)
