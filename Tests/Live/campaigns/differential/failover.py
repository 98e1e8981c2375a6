"""Seeds that kill the leader while their writer has requests in flight. No client of another member may notice."""

import contextlib
import dataclasses
import queue
import time

from campaigns.differential import transcripts
from campaigns.differential.plans import SESSION_SECONDS
from harness import ensembles, rawclient

SEEDS_PER_KILL = 5
# A kill disconnects the leader's own clients, so each such seed has an ensemble to itself while it runs.
MAXIMUM_ENSEMBLES = 4
SIZE, OBSERVERS = 4, (4,)
# From the sending of a write to the kill. The write may be on its way, proposed, or committed.
DELAYS_SECONDS = (0, 0, 0.0002, 0.001, 0.004)


def kills_leader(seed):
    return seed % SEEDS_PER_KILL == 0


def with_long_session(part):
    """A member holds a connection for a quarter of its session timeout, and may then close it."""
    return dataclasses.replace(part, habit=dataclasses.replace(part.habit, session_seconds=SESSION_SECONDS))


class LeaderKill:
    """The kill of one seed. Clients that were planned for the leader use the second follower."""

    def __init__(self, plan, ensemble):
        self.ensemble, self.leader = ensemble, ensemble.wait_for_leader()
        first, second = (voter for voter in ensemble.voters if voter is not self.leader)
        self.members = {"follower": first, "leader": second, "observer": ensemble[OBSERVERS[0]]}
        codes = {*transcripts.WRITES, rawclient.MULTI}
        writes = [at for at, (code, _) in enumerate(plan.writer.pipeline) if code in codes]
        self.request_index = plan.random.choice(writes or [0])
        self.delay_seconds = plan.random.choice(DELAYS_SECONDS)
        self.resubmitted_count = 0

    def strike(self):
        if self.delay_seconds:
            time.sleep(self.delay_seconds)
        self.leader.kill()

    @contextlib.contextmanager
    def during(self, writer):
        """The writer runs its pipeline in this block. Afterwards all other members accept new clients."""
        before = writer.member.monitored("election_resubmitted_requests_total")
        writer.after_sending(self.request_index, self.strike)
        yield
        self.ensemble.wait_for_leader(other_than=self.leader)
        self.ensemble.wait_until_in_step(quiet=False)
        self.resubmitted_count = writer.member.monitored("election_resubmitted_requests_total") - before


class EnsemblePool(contextlib.ExitStack):
    """Ensembles for those of the seeds that kill a leader."""

    def __init__(self, seeds, settings):
        super().__init__()
        self.idle = queue.SimpleQueue()
        for _ in range(min(MAXIMUM_ENSEMBLES, sum(map(kills_leader, seeds)))):
            ensemble = ensembles.Ensemble([ensembles.AVIARY] * SIZE, OBSERVERS, settings)
            self.callback(ensemble.stop)
            self.idle.put(ensemble.start())

    @contextlib.contextmanager
    def kill_for(self, plan):
        ensemble = self.idle.get()
        try:
            # This raises if a member has crashed.
            for member in [each for each in ensemble.members if not each.is_serving() and not each.is_running]:
                member.spawn()
            ensemble.wait_until_in_step(quiet=False)
            yield LeaderKill(plan, ensemble)
        finally:
            self.idle.put(ensemble)
