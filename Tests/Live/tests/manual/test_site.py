"""The manual as a site, in a browser."""

import functools
import html
import http.server
import re
import subprocess
import threading

import harness
from harness.browser import Browser
from harness.marks import not_in_ci

# Scripts/site installs MkDocs.
DOWNLOADS = True
BROKEN_ALERTS = """
    const alerts = [...document.querySelectorAll('td code')]
        .filter((each) => /^(Aviary|ZooKeeper)\\w+$/.test(each.textContent));
    return [alerts.length, alerts.filter((each) => each.getClientRects().length > 1).length]"""
CUT_OFF = """
    return [document.documentElement, ...document.querySelectorAll('.md-typeset__scrollwrap, .md-typeset table')]
        .filter((each) => each.scrollWidth > each.clientWidth + 1).map((each) => each.innerText.slice(0, 80))"""
COMMANDS = harness.ROOT / ".build/site/commands"


def printed(*words):
    return subprocess.check_output([harness.BIN / "aviary", *words], text=True)


def helps(*words):
    """The words and the `--help` of a command and of all below it. The site is made from the JSON instead."""
    text = printed(*words, "--help")
    yield words, text
    for listing in re.findall(r"(?m)^[A-Z ]*SUBCOMMANDS:\n((?:  .*\n)+)", text):
        for name in re.findall(r"(?m)^  ([\w-]+)", listing):
            yield from helps(*words, name)


def shown(page):
    """The text of a page of the command reference."""
    article = re.search(r"(?s)<article.*</article>", (COMMANDS / f"{page}.html").read_text())[0]
    return html.unescape(re.sub(r"<[^>]*>", "", article))


def missing(text, page):
    """The words of a help text that a page lacks, with their brackets, pipes and asterisks."""
    def words(each):
        return set(re.findall(r"[^\s.,;:()`¶]+", each))

    return words(text) - words(page)


@not_in_ci
class Site(Browser):
    @classmethod
    def setUpClass(cls):
        subprocess.run([harness.ROOT / "Scripts/site"], check=True)
        handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=harness.ROOT / ".build/site")
        server = cls.enterClassContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        cls.addClassCleanup(server.shutdown)
        cls.address = f"http://127.0.0.1:{server.server_port}"
        super().setUpClass()

    def setUp(self):
        self.resize(1280)

    def resize(self, width):
        """A window cannot be as narrow as a phone."""
        self.browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride",
                                     {"width": width, "height": 900, "deviceScaleFactor": 1, "mobile": width < 500})

    def test_the_search_finds_the_swift_guides_the_changelog_and_the_runbooks(self):
        for words, page in (("LeaderLatch", "Leaders"), ("ledgers", "CHANGELOG"), ("disk full", "operate")):
            self.browser.get(f"{self.address}/?q={words}")
            self.wait_for("", f'.md-search-result__link[href*="/{page}.html"]')

    def test_the_names_of_alerts_stay_on_one_line(self):
        self.browser.get(f"{self.address}/operate.html")
        count, broken = self.browser.execute_script(BROKEN_ALERTS)
        self.assertGreater(count, 20)
        self.assertEqual(0, broken)

    def test_no_table_is_cut_off_on_a_laptop_or_a_phone(self):
        for width in (1400, 390):
            self.resize(width)
            for page in ("index", "access", "operate", "configuration", "metrics", "commands/aviary-backup"):
                with self.subTest(width=width, page=page):
                    self.browser.get(f"{self.address}/{page}.html")
                    self.assertEqual([], self.browser.execute_script(CUT_OFF))

    def test_every_command_has_a_page_with_all_of_its_help(self):
        index = (COMMANDS / "index.html").read_text()
        sidebar, _, article = index.partition("<article")
        commands = list(helps())
        self.assertGreater(len(commands), 50)
        for words, text in commands:
            page = "-".join(("aviary", *words))
            with self.subTest(page):
                # Headings and the pointer to further help have no place on the page.
                text = re.sub(r"(?m)^[A-Z ]+:|^Examples?:|^  See '.*' for detailed help.|\(default\)", "", text)
                self.assertEqual(set(), missing(text, shown(page)))
                self.assertIn(f'href="{page}.html"', sidebar)
                self.assertIn(f'href="{page}.html"', article)

    def test_every_command_of_the_shell_is_shown_with_all_of_its_help(self):
        sections = dict(re.findall(r"(?ms)^(\w+)¶$(.*?)(?=^\w+¶$|\Z)", shown("shell-commands")))
        names = re.findall(r"(?m)^(\w+)  ", printed("shell", "--quiet", "help"))
        self.assertGreater(len(names), 20)
        self.assertEqual(names, list(sections))
        for name in names:
            self.assertEqual(set(), missing(printed("shell", "--quiet", "help", name), sections[name]), name)

    def test_the_search_finds_options_json_fields_and_the_shells_commands(self):
        for words, page in (("--cursor-file", "aviary-changes"), ("--to-zxid", "aviary-log"),
                            ("droppedEphemerals", "aviary-restore"), ("getAllChildrenNumber", "shell-commands")):
            self.browser.get(f"{self.address}/?q={words}")
            self.wait_for("", f'.md-search-result__link[href*="/commands/{page}.html"]')

    def test_the_manual_and_the_command_reference_link_to_each_other(self):
        for page, target in (("index", "commands/index.html"), ("commands/aviary-server", "../ensemble.html")):
            self.browser.get(f"{self.address}/{page}.html")
            self.assertTrue(self.texts(f'article a[href="{target}"]'), page)
