"""A few seeds of Scripts/campaign differential: whatever Apache completes, Aviary completes with the same replies."""

import struct
import unittest

import harness
from campaigns.differential import failover, run, transcripts
from campaigns.differential.plans import HABITS, ROLES, Plan
from harness import operations, rawclient
from harness.marks import needs_apache_39, not_in_ci, only_aviary

SEEDS = range(20, 36)


def transcript(*replies):
    """`replies` are pairs of an operation code and a body."""
    result = transcripts.Transcript()
    for code, body in replies:
        result.add_reply(code, 1, rawclient.OK, rawclient.Reader(body))
    return {"writer": result.entries}


def node(data, czxid=1, mzxid=1, ctime=0, version=0):
    stat = struct.pack(">qqqqiiiqiiq", czxid, mzxid, ctime, ctime, version, 0, 0, 0, len(data), 0, czxid)
    return rawclient.GET_DATA, rawclient.buffer(data) + stat


def listing(*names):
    return operations.GET_CHILDREN, struct.pack(">i", len(names)) + b"".join(map(rawclient.text, names))


class Comparison(unittest.TestCase):
    def test_listed_differences_are_ignored(self):
        apache = transcript(node(b"x", 5, 6, ctime=1), listing("a", "b"))
        aviary = transcript(node(b"x", 7, 9, ctime=2), listing("b", "a"))
        self.assertIsNone(transcripts.first_difference(apache, aviary))

    def test_other_differences_are_found(self):
        value = bytes(1000)
        replies = [node(value), listing("a")]
        for wrong in (
            [node(value[1:] + b"x"), listing("a")],
            [node(value, mzxid=2), listing("a")],
            [node(value, version=1), listing("a")],
            [node(value), listing("b")],
            replies[::-1],
            replies[:1],
            replies * 2,
        ):
            self.assertIsNotNone(transcripts.first_difference(transcript(*replies), transcript(*wrong)))

    def test_a_seed_determines_its_plan(self):
        self.assertTrue((Plan(1).writer, Plan(1).watchers) == (Plan(1).writer, Plan(1).watchers))
        self.assertTrue(Plan(1).writer != Plan(2).writer)

    def test_the_seeds_here_cover_every_habit_and_role(self):
        writers = [Plan(seed).writer for seed in SEEDS]
        self.assertLessEqual(set(HABITS), {writer.habit.name for writer in writers})
        self.assertEqual(set(ROLES), {writer.role for writer in writers})


@only_aviary
@needs_apache_39
class BesideApache(unittest.TestCase):
    @not_in_ci
    def test_random_pipelines_get_the_same_replies_and_events(self):
        self.assert_no_difference()

    def test_replies_and_events_are_the_same_over_tls_and_in_keepers_dialect(self):
        with harness.options.applied(tls=True, extensions="requested"):
            self.assert_no_difference()

    @not_in_ci
    def test_a_leader_kill_in_the_middle_of_a_pipeline_changes_no_reply_or_event(self):
        seeds = [seed * failover.SEEDS_PER_KILL for seed in SEEDS]
        with harness.options.applied(tls=True):
            outcomes = list(run.outcomes_with_kills(seeds, len(seeds)))
        self.assert_all_equal(outcomes)
        self.assertTrue(any(each.resubmitted_count for each in outcomes), "no kill met a request in flight")

    def assert_no_difference(self):
        self.assert_all_equal(list(run.outcomes(SEEDS, len(SEEDS))))

    def assert_all_equal(self, outcomes):
        differences = [f"seed {each.seed}: {each.difference}" for each in outcomes if each.difference]
        if differences:
            self.fail("\n".join(differences))
        self.assertGreater(sum(not each.apache_failure for each in outcomes), len(SEEDS) // 2, outcomes)
