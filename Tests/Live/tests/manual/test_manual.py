"""The manual's examples, and the promises of earlier releases."""

import re
import unittest

import harness
from harness import manual
from harness.marks import timed

TIME_LIMIT_SECONDS = 1200


@timed
class Pages(harness.ProgramCase):
    def test_the_commands_work_and_the_links_exist(self):
        self.assert_passes("Scripts/test-docs")


class Runbooks(unittest.TestCase):
    def test_every_alert_links_to_the_runbook_of_its_row(self):
        rows = re.findall(r"(?m)^\|.*\|(.*)\| \[.*\]\((.*)#(.*)\) \|$", manual.section("operate.md", "Emergencies"))
        listed = {alert: [(page or "operate.md", anchor)]
                  for alerts, page, anchor in rows for alert in re.findall(r"\w+", alerts)}
        linked = {rule.split()[0]: re.findall(r"(?m)^ +runbook_url: (?:{{.*}})?docs/(.+)#(.+)$", rule)
                  for file in (harness.ROOT / "Packaging/helm").rglob("*.y*ml")
                  for rule in file.read_text().split("- alert:")[1:]}
        self.assertGreater(len(linked), 20)
        self.assertEqual(listed, linked)
        for alert, ((page, anchor),) in linked.items():
            self.assertIn(anchor, manual.anchors(harness.ROOT / "docs" / page), alert)

    def test_the_table_quotes_the_literal_messages_of_the_servers_warnings_and_errors(self):
        quoted = re.findall(r"`([^`]+)`", manual.section("operate.md", "Emergencies"))
        level = r'(?:logger\.|notes\.|findings\.|  )(?:warning|error)\('
        level += r'|\blog\(\s*[^"\n]*(?:\.warning|\.level\(|levelFor)[^"\n]*,'
        call = rf'(?:{level})\s*(?:"""\s*|(?:\w+\s+\? )?")([^"\s]+ [^"]+)'
        folders = ("AviaryServer", "AviaryStorage/Recovery", "AviaryStorage/Startup")
        files = [file for folder in folders for file in (harness.ROOT / "Sources" / folder).rglob("*.swift")]
        messages = [re.sub(r"\\\n *", "", found) for file in [*files, *harness.ROOT.glob("Sources/**/Launcher.swift")]
                    for found in re.findall(call, file.read_text())]
        self.assertGreater(len(messages), 30)

        # A reader recognizes a message by its beginning, or by at least three of its words.
        def is_quoted(message):
            return any(message.startswith(words) or words in message and len(words.split()) >= 3 for words in quoted)
        self.assertEqual([], [each for each in messages if not is_quoted(each)])

    def test_every_row_of_the_table_leads_to_a_section(self):
        links = re.findall(r"(?m)\]\(([^)]*)\) \|$", manual.section("operate.md", "Emergencies"))
        self.assertGreater(len(links), 40)
        self.assertEqual([], [link for link in links if "#" not in link])

    def test_the_sections_that_messages_cite_exist(self):
        cited = {found for file in (harness.ROOT / "Sources").rglob("*.swift")
                 for found in re.findall(r'"([A-Z][\w\' ]+)\\?" in (?:docs/)?([a-z-]+\.md)', file.read_text())}
        self.assertTrue(cited)
        for heading, page in cited:
            self.assertTrue(manual.section(page, heading))


class Interfaces(harness.ProgramCase):
    def test_the_swift_examples_compile(self):
        self.assert_passes("Scripts/check-docc")

    def test_the_interfaces_of_the_last_release_are_kept(self):
        self.assert_passes("Scripts/check-api")
