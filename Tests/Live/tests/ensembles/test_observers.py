"""An observer beside the application that uses it: what stays on its machine, and what its end costs."""
import select
import time
import unittest

import harness
from harness import ensembles, proxied, rawclient
from harness.ensembles import AVIARY
from harness.marks import needs_kazoo
from harness.rawclient import CREATE, EPHEMERAL, GET_CHILDREN2, GET_DATA

if harness.optional('kazoo'):
    from harness.roundtrip import done

OBSERVER = 4
READS = 3000
READS_WHILE_HELD = 30
FEWEST_BYTES_OF_A_REQUEST = 40
DELAY_SECONDS = 0.2
SESSION_MILLISECONDS = 3000


@needs_kazoo
class Observers(unittest.TestCase):
    """Three voters and an observer, with a network between them that can be slowed down and cut."""

    def setUp(self):
        self.ensemble = proxied.TorturedEnsemble([AVIARY] * 4, observers=(OBSERVER,))
        self.addCleanup(self.ensemble.stop)
        self.ensemble.start()
        self.observer = self.ensemble[OBSERVER]
        self.links = self.ensemble.flows([(OBSERVER, voter.identity) for voter in self.ensemble.voters])

    def read_many(self, client, count):
        for n in range(count):
            done(client.call((GET_DATA, GET_CHILDREN2)[n % 2], rawclient.watch_record('/read', n % 3 == 0)))

    def test_reads_stay_on_the_machine_and_writes_wait_for_the_leader(self):
        client = self.observer.client(timeout_milliseconds=ensembles.KEPT_MILLISECONDS)
        done(client.create('/read', b'data'))
        before = self.ensemble.proxy.order('count')['bytes']
        self.read_many(client, READS)
        sent = self.ensemble.proxy.order('count')['bytes'] - before
        self.assertLess(sent, READS * FEWEST_BYTES_OF_A_REQUEST / 4, 'more than pings went over the network')
        writer = self.observer.client(timeout_milliseconds=ensembles.KEPT_MILLISECONDS)
        self.ensemble.proxy.order('hold', self.links)
        writer.send(CREATE, rawclient.create_record('/held', b''))
        self.read_many(client, READS_WHILE_HELD)
        self.assertEqual([], select.select([writer.socket], [], [], 0)[0], 'a write was answered without the leader')
        self.ensemble.proxy.order('release', self.links)
        done(writer.receive())
        self.ensemble.proxy.order('delay', self.links, DELAY_SECONDS)
        began = time.monotonic()
        done(client.create('/written'))
        self.assertGreater(time.monotonic() - began, 2 * DELAY_SECONDS)

    def test_sessions_outlive_an_observer_that_comes_back_in_time(self):
        leader = self.ensemble.leader().client(timeout_milliseconds=ensembles.KEPT_MILLISECONDS)
        client = self.observer.client(timeout_milliseconds=ensembles.KEPT_MILLISECONDS)
        done(client.create('/kept', b'', EPHEMERAL))
        self.observer.kill()
        self.observer.spawn()
        self.ensemble.wait_until_serving()
        again = self.observer.client(session=client.session, timeout_milliseconds=ensembles.KEPT_MILLISECONDS)
        self.assertEqual(client.session, again.session)
        short = self.observer.client(timeout_milliseconds=SESSION_MILLISECONDS)
        done(short.create('/lost', b'', EPHEMERAL))
        self.observer.kill()
        harness.wait_until(lambda: leader.call(GET_DATA, rawclient.watch_record('/lost')).error == rawclient.NO_NODE,
                           ensembles.LONGEST_WAIT_SECONDS, 'that the session ends whose observer stays away')
        done(leader.call(GET_DATA, rawclient.watch_record('/kept')))

    def test_an_observer_that_is_cut_off_serves_nobody_and_harms_nobody(self):
        leader = self.ensemble.leader()
        writer = leader.client(timeout_milliseconds=ensembles.KEPT_MILLISECONDS)
        client = self.observer.client(timeout_milliseconds=ensembles.BRIEFLY_HELD_MILLISECONDS, limit=30)
        self.ensemble.proxy.order('cut', self.links)
        client.send(CREATE, rawclient.create_record('/while-cut-off', b''))
        with self.assertRaises(ConnectionError):
            self.fail(f'it is answered with {client.receive().error}')
        harness.wait_until(lambda: self.observer.mode() is None, ensembles.LONGEST_WAIT_SECONDS,
                           'that the observer serves nobody')
        for n in range(50):
            done(writer.create(f'/meanwhile-{n}'))
        self.assertEqual(leader, self.ensemble.leader())
        self.ensemble.proxy.order('mend', self.links)
        self.ensemble.wait_until_serving()
        again = self.observer.client(session=client.session, timeout_milliseconds=ensembles.KEPT_MILLISECONDS)
        done(again.call(GET_DATA, rawclient.watch_record('/meanwhile-49')))
