"""The console on a server without users, and the owner of a lock on another member."""

import json
import unittest

import harness
from harness import admin, browser, rawclient
from harness.browser import KEPT_MILLISECONDS, MARKUP
from harness.quorum_ports import set_lines

ANONYMOUS = {"anonymous": True}
READ_ONLY = ((1, "world", "anyone"),)


def data(client, path):
    return client.call(rawclient.GET_DATA, rawclient.watch_record(path)).body.buffer()


class InTheBrowser(browser.Browser):
    def choose(self, label, place=".tools"):
        self.wait_for(label, f"{place} button")
        self.browser.execute_script(
            "[...document.querySelectorAll(arguments[0])]"
            ".find((one) => one.textContent.startsWith(arguments[1])).click()",
            f"{place} button",
            label,
        )

    def append(self, selector, text):
        self.browser.execute_script("document.querySelector(arguments[0]).value += arguments[1]", selector, text)

    def test_a_visitor_logs_in_only_where_the_acl_requires_it(self):
        client = self.start().client(timeout_milliseconds=KEPT_MILLISECONDS)
        client.create("/closed", acl=READ_ONLY)
        self.open("tree", path="/")
        self.choose("Add child")
        self.choose("Unlock", "dialog")
        self.wait_for("Add a child", "dialog h1")
        self.append("dialog input", MARKUP[0])
        self.append("dialog textarea", "new")
        self.choose("Create", "dialog")
        self.wait_for(MARKUP[0], ".node h1")
        self.assertEqual(b"new", data(client, f"/{MARKUP[0]}"))
        self.assert_nothing_taken()

        self.open("tree", path="/closed")
        self.wait_for("closed", ".node h1")
        self.choose("Show history", ".history")
        self.wait_for("set DigestAuthenticationProvider.superDigest in zoo.cfg")
        self.choose("Edit")
        self.wait_for("Log in", "dialog h1")
        self.choose("Cancel", "dialog")
        # The parent's ACL allows this.
        self.choose("Delete")
        self.choose("Delete", "dialog")
        self.wait_for("closed", ".label", absent=True)

        self.wait_for("Anonymous (unlocked)", ".account")
        self.click(".account")
        self.choose("Lock writing", "dialog")
        self.wait_for("Log in", ".account")

    def test_a_long_value_is_edited_and_downloaded_whole(self):
        server = self.start()
        client = server.client(timeout_milliseconds=KEPT_MILLISECONDS)
        value = (b"x" * 79 + b"\n") * 1000
        client.create("/long", value)
        self.open("tree", path="/long")
        self.choose("Edit")
        self.choose("Unlock", "dialog")
        self.wait_for("xxx", "dialog textarea")
        self.append("dialog textarea", "end")
        self.choose("Save", "dialog")
        self.wait_for("version 1")
        self.assertEqual(value + b"end", data(client, "/long"))
        self.browser.execute_cdp_cmd(
            "Browser.setDownloadBehavior", {"behavior": "allow", "downloadPath": str(server.directory)}
        )
        self.choose("Download", ".node")
        file = server.directory / "long.bin"
        harness.wait_until(lambda: file.exists() and file.read_bytes() == value + b"end", what="the download")

    def test_the_timeout_is_exact_and_the_node_count_is_that_of_srvr(self):
        server = self.start()
        self.addCleanup(server.client(timeout_milliseconds=200_000).abandon)
        self.open("sessions")
        self.wait_for("200 seconds", "td")
        self.assertIn("Node count: 5\n", rawclient.ask(server.address, "srvr"))
        self.open("ensemble")
        self.wait_for("Nodes5")

    def test_the_owner_of_a_lock_is_found_on_another_member(self):
        ensemble, admins = admin.ensemble(3)
        self.addCleanup(ensemble.stop)
        self.addCleanup(self.check_logs)
        for member in ensemble.members:
            set_lines(member, f"maxSessionTimeout={KEPT_MILLISECONDS}")
        set_lines(ensemble[3], "4lw.commands.whitelist=srvr,mntr")
        ensemble.start()
        listed, unlisted = (ensemble[member].client(timeout_milliseconds=KEPT_MILLISECONDS) for member in (2, 3))
        listed.create("/lock", flags=rawclient.EPHEMERAL)
        listed.create("/hidden", flags=rawclient.EPHEMERAL, acl=((2, "world", "anyone"),))
        unlisted.create("/other", flags=rawclient.EPHEMERAL)
        self.leave()
        self.admin = admins[1]
        harness.wait_until(lambda: self.admin.ask("/api/node?path=/other")[0] == 200, what="the last node")
        self.open("tree", path="/lock")
        self.wait_for(f"session {listed.session[0]:#x} from 127.0.0.1:{listed.socket.getsockname()[1]}, on server 2")
        self.wait_for("Edit", ".tools")
        self.assertNotIn("Add child", self.texts(".tools button"))
        self.open("tree", path="/other")
        self.wait_for("It may be connected to server 3.")
        self.assertEqual(403, self.admin.ask("/api/owner?path=/hidden")[0])


@unittest.skipIf(harness.is_apache(), "Apache has no console")
class AnonymousUnlocking(unittest.TestCase):
    def start(self, *settings):
        server, self.admin = admin.standalone(*settings)
        self.addCleanup(server.stop)
        server.start()
        self.admin.ask("/livez")
        return server

    def test_a_create_names_its_missing_parent(self):
        self.start()
        cookie = self.admin.send("unlock", ANONYMOUS)[2]
        child = {"path": "/billing/limit", "data": "", "acl": "world:anyone:cdrwa"}
        status, answer, _ = self.admin.send("create", child, cookie)
        self.assertEqual((409, "The parent /billing does not exist. Create it first."), (status, answer["error"]))
        change = {"path": "/billing/limit", "data": "", "version": -1}
        self.assertEqual("There is no such node.", self.admin.send("set", change, cookie)[1]["error"])

    def test_acls_and_the_guard_against_other_sites_still_apply(self):
        self.start().client().create("/closed", acl=READ_ONLY)
        change = {"path": "/", "data": "", "version": -1}
        self.assertEqual(401, self.admin.send("set", change)[0])
        _, account, cookie = self.admin.send("unlock", ANONYMOUS)
        self.assertEqual((None, False), (account["user"], account["administrator"]))
        self.assertEqual(200, self.admin.send("set", change, cookie)[0])
        status, refusal, _ = self.admin.send("set", {**change, "path": "/closed"}, cookie)
        self.assertEqual(409, status)
        self.assertIn("Log in as", refusal["advice"])
        self.assertEqual(401, self.admin.send("close", {"session": "0x1"}, cookie)[0])
        for foreign in (
            {"Sec-Fetch-Site": "cross-site"},
            {"Origin": "http://other.example"},
            {"Host": "other.example"},
            {"Content-Type": "text/plain"},
        ):
            for call, body, own in (("unlock", ANONYMOUS, {}), ("set", change, cookie)):
                headers = {"Content-Type": "application/json", **own, **foreign}
                status, _, _ = self.admin.exchange(f"/api/{call}", "POST", headers, json.dumps(body).encode())
                self.assertEqual(403, status)
        self.admin.send("lock", {}, cookie)
        self.assertEqual(403, self.admin.send("set", change, cookie)[0])

    def test_a_server_that_restricts_logins_or_writing_refuses_anonymous_edits(self):
        for settings, status in (
            (["console.readOnly=true"], 403),
            (["DigestAuthenticationProvider.enabled=false"], 401),
            (["enforce.auth.enabled=true", "enforce.auth.schemes=digest"], 401),
        ):
            with self.subTest(settings[0]):
                self.start(*settings)
                self.assertEqual(status, self.admin.send("unlock", ANONYMOUS)[0])
