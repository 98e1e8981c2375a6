"""`aviary doctor` finds nothing in ten healthy ensembles, of Aviary's servers, of Apache's, and of both."""
import contextlib
import json
import re
import subprocess
import threading
import unittest
from collections.abc import Iterator

import harness
from harness import doctor, ensembles, private_network, rawclient
from harness.ensembles import APACHE_39, AVIARY
from harness.marks import needs_apache_39, not_in_ci, timed
from harness.tls import KEYS, SecureServer

PIPELINED = 10
# A busy machine that keeps a server waiting for a shorter tick would be worth a finding.
TICK = 'tickTime=2000'
# In memory, preallocating the default 64 MiB takes CPU time, which would count as a slow first fsync.
SMALL_LOG = 'preAllocSize=256'


class Healthy(unittest.TestCase):
    # Findings that are not problems.
    remarks: list[str] = []

    def start(self, server: harness.Server) -> harness.Server:
        self.addCleanup(server.stop)
        return server.start()

    def ensemble(self, *kinds: str, observers: tuple[int, ...] = ()) -> ensembles.Ensemble:
        ensemble = ensembles.Ensemble(kinds, observers, [TICK], doctor.directory_in_memory(self.addCleanup))
        self.addCleanup(ensemble.stop)
        return ensemble.start()

    def assert_healthy(self, hosts: str, *options: str) -> None:
        self.assertEqual(self.remarks, doctor.findings(hosts, options=options))

    def assert_healthy_after_restarts(self, ensemble: ensembles.Ensemble) -> None:
        """Of all members, one after the other."""
        ensemble[1].write_many('/data', 500)
        for member in ensemble.members:
            ensemble.restart(member)
        self.assert_healthy(ensemble.hosts)

    def assert_healthy_under_load(self, ensemble: ensembles.Ensemble) -> None:
        with load(ensemble[1]):
            self.assert_healthy(ensemble.hosts)


@contextlib.contextmanager
def load(server: harness.Server) -> Iterator[None]:
    """Somebody writes all the time."""
    client = server.client()
    client.create('/load')
    is_over = threading.Event()

    def write() -> None:
        while not is_over.is_set():
            for _ in range(PIPELINED):
                client.send(rawclient.SET_DATA, rawclient.set_record('/load', bytes(100)))
            for _ in range(PIPELINED):
                client.receive()
    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()
        client.close_session()


@timed
@unittest.skipIf(harness.is_apache(), 'Apache has tests of its own')
class HealthyAviary(Healthy):

    def test_a_server_that_is_alone(self) -> None:
        directory = doctor.directory_in_memory(self.addCleanup)
        self.assert_healthy(self.start(harness.Server([SMALL_LOG], directory=directory)).hosts)

    def test_a_server_without_a_whitelist_is_examined_completely_from_its_own_machine(self) -> None:
        with private_network.private_network():
            directory = doctor.directory_in_memory(self.addCleanup)
            server = harness.Server(['clientPortAddress=0.0.0.0', SMALL_LOG], directory=directory)
            written = server.configuration.read_text()
            server.configuration.write_text(re.sub(r'4lw.*\n', '', written))
            self.start(server)
            run = subprocess.run([doctor.PROGRAM, 'doctor', '--json', '--seconds', '0', server.hosts], check=False,
                                 capture_output=True, text=True, timeout=doctor.LONGEST_SECONDS)
            self.assertEqual((0, ''), (run.returncode, run.stdout))
            for host, word in ((private_network.ADDRESS, 'diagmntr'), ('127.0.0.1', 'mntr'), ('127.0.0.1', 'diagdump')):
                self.assertIn('not in the whitelist', rawclient.ask((host, server.port), word))
            server.configuration.write_text(re.sub(r'(4lw.*=).*', r'\1', written))
            self.assertIn('not in the whitelist', rawclient.ask(server.restart().address, 'diagmntr'))

    def test_a_server_with_tls(self) -> None:
        server = self.start(SecureServer([SMALL_LOG], directory=doctor.directory_in_memory(self.addCleanup)))
        tls = ('--ca', f'{KEYS}/ca.pem', '--cert', f'{KEYS}/client.pem')
        subprocess.run([doctor.PROGRAM, 'shell', '-server', server.secure_hosts, *tls, 'setAcl', '/', 'auth::cdrwa'],
                       check=True, capture_output=True, timeout=doctor.LONGEST_SECONDS)
        self.assert_healthy(server.secure_hosts, *tls)

    def test_three_members_that_have_just_begun(self) -> None:
        self.assert_healthy(self.ensemble(AVIARY, AVIARY, AVIARY).hosts)

    def test_five_members_that_were_restarted_in_turn(self) -> None:
        self.assert_healthy_after_restarts(self.ensemble(*[AVIARY] * 5))

    def test_three_members_and_two_observers_under_load(self) -> None:
        self.assert_healthy_under_load(self.ensemble(*[AVIARY] * 5, observers=(4, 5)))


@not_in_ci
@needs_apache_39
class HealthyApache(Healthy):

    def test_a_server_that_is_asked_for_the_first_time(self) -> None:
        """It allows only the word srvr, as it does by default."""
        directory = doctor.directory_in_memory(self.addCleanup)
        server = harness.Server(['4lw.commands.whitelist=srvr', SMALL_LOG], ensembles.APACHE_39_COMMAND, directory)
        self.assert_healthy(self.start(server).hosts)

    def test_three_members_that_were_restarted_in_turn(self) -> None:
        self.assert_healthy_after_restarts(self.ensemble(APACHE_39, APACHE_39, APACHE_39))

    def test_three_members_and_an_observer_under_load(self) -> None:
        self.assert_healthy_under_load(self.ensemble(*[APACHE_39] * 4, observers=(4,)))

    def test_a_member_of_apache_that_follows_aviary(self) -> None:
        self.remarks = ["keeper-extensions: ClickHouse Keeper's extensions are off because of server 1."]
        self.assert_healthy_after_restarts(self.ensemble(APACHE_39, AVIARY, AVIARY))

    def test_members_of_aviary_that_follow_and_observe_apache(self) -> None:
        self.remarks = ["keeper-extensions: ClickHouse Keeper's extensions are off because of server 3."]
        self.assert_healthy_under_load(self.ensemble(AVIARY, AVIARY, APACHE_39, AVIARY, observers=(4,)))
