"""Which certificates of clients the doctor reports. The tests move the server's clock instead of waiting."""

import unittest

from harness import certificates, operations, process_faults, rawclient
from harness.certificates import DAY, aviary, gets_session
from harness.marks import only_aviary

GAUGE = "zk_tls_client_certificate_days_left"


@only_aviary
@unittest.skipUnless(process_faults.compiler(), "there is no C compiler")
class ClientExpiry(certificates.CertificateCase):
    def setUp(self):
        super().setUp()
        self.clock = process_faults.Conditions(self.folder / "clock", process_faults.library())
        self.server = self.secure_server(*self.folder.stores())
        self.server.environment = self.clock.environment
        self.server.start()

    def issue(self, name, first_day, last_day, by="ca"):
        """Every certificate has the same subject."""
        self.folder.issue(name, by, subject="/CN=app", valid=(first_day * DAY - 60, last_day * DAY))
        return self.folder.context(name)

    def connect(self, context):
        client = rawclient.RawClient(("127.0.0.1", self.server.secure_port), tls=context, limit=60)
        self.addCleanup(client.abandon)
        return client

    def doctor(self, status):
        """Its output. The alert's gauge must agree with its status."""
        run = aviary("doctor", self.server.hosts, "--seconds", "0", "--only", "certificates")
        self.assertEqual(status, run.returncode, run.stdout)
        self.assertEqual(status != 0, GAUGE in self.server.words("mntr"))
        return run.stdout

    def test_a_certificate_that_is_renewed_in_time_raises_nothing(self):
        for first_day, last_day in ((0, 1), (0, 7), (0, 30), (-61, 29)):
            self.connect(self.issue("app", first_day, last_day))
        self.assertIn("1 check found nothing", self.doctor(0))

    def test_connecting_in_the_last_days_is_reported(self):
        self.connect(self.issue("app", -85, 5.5))
        self.assertIn("expires in 5 days", self.doctor(1))

    def test_an_outlasted_certificate_is_info_until_its_client_is_refused(self):
        old, new = self.issue("old", 0, 7), self.issue("new", 5, 12)
        client = self.connect(old)
        self.clock.become(clock_seconds=8 * DAY)
        self.assertEqual(rawclient.OK, client.call(*operations.exists("/")).error)
        self.assertRegex(self.doctor(0), "info .*has expired")

        client.close_session()
        self.assertFalse(gets_session(self.server.secure_port, old))
        self.assertRegex(self.doctor(1), "serious .*has expired")

        self.connect(new)
        self.doctor(0)

    def test_a_stranger_with_a_known_name_raises_nothing(self):
        self.connect(self.issue("app", -85, 5)).close_session()
        self.clock.become(clock_seconds=8 * DAY)
        self.assertFalse(gets_session(self.server.secure_port, self.issue("stranger", -85, 5, by=None)))
        self.assertIn("1 check found nothing", self.doctor(0))
