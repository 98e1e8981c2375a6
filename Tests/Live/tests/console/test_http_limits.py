"""What one visitor of the admin port can cost. The server has 700 MiB, and serves clients and `/livez` throughout."""

import contextlib
import json
import resource
import socket
import unittest

import harness
from harness import admin, rawclient

SUPERUSER = {"Authorization": f"digest {harness.SUPER_USER}"}
HOST = " HTTP/1.1\r\nHost: localhost\r\n"
JSON = "Content-Type: application/json\r\n"


class Limits(unittest.TestCase):
    def start(self, *settings):
        self.server, self.http = admin.standalone(harness.SUPER_DIGEST, "forceSync=no", *settings)
        self.addCleanup(self.server.stop)
        self.server.start()
        self.http.ask("/livez")
        resource.prlimit(self.server.process.pid, resource.RLIMIT_DATA, (700 << 20,) * 2)
        self.client = self.server.client(timeout_milliseconds=40_000, limit=60)

    def tearDown(self):
        self.assertEqual(200, self.http.ask("/livez")[0])
        self.assertEqual(rawclient.OK, self.server.client().create("/after").error)

    def dial(self, text=""):
        connection = socket.create_connection(("127.0.0.1", self.http.port), 60)
        self.addCleanup(connection.close)
        connection.sendall(text.encode())
        return connection

    def test_the_server_stops_reading_from_a_client_that_reads_no_responses(self):
        self.start()
        connection = self.dial()
        connection.settimeout(2)
        with self.assertRaises(TimeoutError):
            for _ in range(2000):
                connection.sendall(f"GET /console/tree.js{HOST}\r\n".encode() * 1000)

    def test_large_responses_that_nobody_reads_share_a_budget(self):
        self.start()
        for number in range(20):
            self.client.create(f"/{number}{'n' * 1_000_000}")
        statuses = {self.dial(f"GET /api/children{HOST}\r\n").recv(12)[-3:] for _ in range(5)}
        self.assertEqual({b"200", b"503"}, statuses)
        self.assertLess(len(self.http.ask("/metrics")[2]) + len(self.server.words("mntr")), 200_000)

    def test_unfinished_requests_make_room_for_a_health_check(self):
        self.start()
        for _ in range(300):
            self.dial("GET /li")
        harness.wait_until(lambda: "more than 128 connections" in self.server.log_text())

    def test_a_request_sent_byte_by_byte_times_out(self):
        self.start("admin.idleTimeout=2000")
        connection = self.dial("GET /")
        with self.assertRaises(ConnectionError):
            harness.wait_until(lambda: connection.sendall(b"a"), 30)

    def test_oversized_logins_are_refused_and_a_login_flood_keeps_the_operator_logged_in(self):
        self.start()
        own = self.http.send("login", {"user": "super", "password": "secret"})[2]
        for length, status in {4_000_000: 413, 1000: 400}.items():
            self.assertEqual(status, self.http.send("login", {"user": "u" * length, "password": "x"}, own)[0])
        for number in range(150):
            self.http.send("login", {"user": f"u{number}", "password": "x"})
        self.assertEqual("super", json.loads(self.http.ask("/api/login", headers=own)[2])["user"])

    def test_large_logs_are_not_compared_but_have_a_history(self):
        self.start("snapCount=10000000")
        last = [self.client.create(f"/{number}", bytes(1_000_000)).zxid for number in range(240)][-1]

        def comparison():
            return json.loads(self.http.ask(f"/api/compare?from={last - 1:#x}&to={last:#x}", headers=SUPERUSER)[2])

        self.assertIn("too large", harness.wait_until(lambda: comparison().get("error")))
        for number in range(240):
            self.client.call(rawclient.DELETE, rawclient.version_record(f"/{number}"))
        self.assertIn("too large", harness.wait_until(lambda: comparison().get("error"), 60))
        history = json.loads(self.http.ask("/api/history?path=/239", headers=SUPERUSER)[2])
        self.assertEqual(["deleted", "created"], [change["kind"] for change in history["changes"]])

    def test_guessing_is_throttled_counted_and_logged_on_every_port(self):
        self.start()

        def by_header(n):
            return self.http.ask("/api/login", headers={"Authorization": f"digest super:header{n}"})[0] == 429

        def by_form(n):
            return self.http.send("login", {"user": "super", "password": f"form{n}"})[0] == 429

        def by_client(n):
            client = self.server.client()
            with contextlib.closing(client.socket), contextlib.suppress(ConnectionError):
                return not client.authenticate("digest", f"super:client{n}")
            return True

        guesses = sum(next(n for n in range(1, 5000) if guess(n)) for guess in (by_header, by_form, by_client))
        self.assertIn(f"zk_auth_failed_count\t{guesses}\n", self.server.words("mntr"))
        self.assertIn("Authentication failed for scheme: digest, user: super", self.server.log_text())
        harness.wait_until(lambda: self.http.ask("/api/history", headers=SUPERUSER)[0] == 200)

    def test_no_name_makes_a_metric_appear_twice(self):
        self.start()
        for name in ("(other)", "_other_", "a b", "a_b", "é", "e\u0301", *range(100)):
            self.client.create(f"/{name}")
        for page, separator in ((self.http.ask("/metrics")[2], " "), (self.server.words("mntr"), "\t")):
            keys = [line.rpartition(separator)[0] for line in page.splitlines() if not line.startswith("#")]
            self.assertEqual(len(keys), len(set(keys)))

    def test_unusual_requests_get_the_right_http_status_and_headers(self):
        self.start()
        foreign = "Sec-Fetch-Site: cross-site\r\nSec-Fetch-Mode: navigate\r\n"
        for request, pattern in {
            f"GET http://localhost/livez{HOST}": r"200 OK.*Date: \w{3}, \d\d \w{3} \d{4} [\d:]{8} GMT",
            "GET /livez HTTP/1.1\r\n": "400",
            f"GET /{'a' * 20_000}{HOST}": "431",
            f"DELETE /api/events{HOST}": "405",
            "GET /api/events HTTP/1.0\r\n": "200(?!.*chunked)",
            f"GET /commands/snapshot{HOST}": "401.*WWW-Authenticate",
            f"GET /{HOST}{foreign}": "200",
            f"GET /commands/srst{HOST}{foreign}": "403",
            f"POST /api/login{HOST}{JSON}Expect: 100-continue\r\nContent-Length: 9999999999\r\n": "413",
            f"POST /api/login{HOST}{JSON}Transfer-Encoding: chunked\r\n\r\n5000\r\n{'a' * 0x5000}": "413",
        }.items():
            self.assertRegex(self.dial(request + "\r\n").recv(4096).decode(), f"(?s)^HTTP/1.. {pattern}", request[:60])
        self.assertTrue(self.dial(f"HEAD /api/events{HOST}\r\n").makefile("rb").read().endswith(b"chunked\r\n\r\n"))
        pipelined = self.dial(f"GET /livez{HOST}\r\nGET /none{HOST}\r\nGET /{HOST}\r\n" * 5 + "GET / HTTP/1.0\r\n\r\n")
        self.assertEqual(11, pipelined.makefile("rb").read().count(b"HTTP/1.1 200"))
