"""The manual as a site, in a browser."""

import functools
import http.server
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
        cls.browser.set_window_size(1280, 900)

    def test_the_search_finds_the_swift_guides_the_changelog_and_the_runbooks(self):
        for words, page in (("LeaderLatch", "Leaders"), ("ledgers", "CHANGELOG"), ("disk full", "operate")):
            self.browser.get(f"{self.address}/?q={words}")
            self.wait_for("", f'.md-search-result__link[href*="/{page}.html"]')

    def test_the_names_of_alerts_stay_on_one_line(self):
        self.browser.get(f"{self.address}/operate.html")
        count, broken = self.browser.execute_script(BROKEN_ALERTS)
        self.assertGreater(count, 20)
        self.assertEqual(0, broken)
