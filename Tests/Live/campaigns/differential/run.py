"""Runs seeds on an ensemble of each kind, many at a time, and compares the transcripts."""

import concurrent.futures
import contextlib
import dataclasses
import os
import threading
import time
from unittest import mock

import harness
from campaigns.differential import failover, transcripts
from campaigns.differential.clients import Client, Incomplete
from campaigns.differential.plans import ROLES, SESSION_SECONDS, Plan
from harness import ensembles, operations, rawclient

# The smallest ensemble that has every role.
SIZE, OBSERVERS = 3, (3,)
# The seeds saturate the machine, and a member that lags for that reason must not drop its clients.
SETTINGS = ("syncLimit=120", "preAllocSize=16384")
# Apache keeps all unread replies on its heap.
APACHE_HEAP = "-Xmx1g"
POLL_SECONDS, LONGEST_START_SECONDS = 0.5, 200
CLOSE = (rawclient.CLOSE_SESSION, b"")


@dataclasses.dataclass(frozen=True)
class Outcome:
    seed: int
    # What Aviary did differently, if anything.
    difference: str | None = None
    # Why there is nothing to compare with, if Apache did not complete the seed.
    apache_failure: str | None = None
    compared_entries: int = 0
    # The writer's requests that its member submitted again; None if no leader was killed.
    resubmitted_count: int | None = None


@contextlib.contextmanager
def members_by_role(kinds):
    """Starts an ensemble of each kind, and yields a dictionary of its members for each."""
    with contextlib.ExitStack() as stack:
        started = [ensembles.Ensemble([kind] * SIZE, OBSERVERS, SETTINGS) for kind in kinds]
        for ensemble in started:
            stack.callback(ensemble.stop)
            for member in ensemble.members:
                member.template = member.template.replace("-Xmx256m", APACHE_HEAP)
                (member.data / "initialize").touch()
                member.spawn()

        def all_serve():
            # Each question takes CPU time from a JVM that is starting.
            time.sleep(POLL_SECONDS)
            return all(member.is_serving() for ensemble in started for member in ensemble.members)

        harness.wait_until(all_serve, LONGEST_START_SECONDS, "that all members serve")
        yield [{member.mode(): member for member in ensemble.members} for ensemble in started]


@contextlib.contextmanager
def standalone_apache():
    """Yields one server for all roles. It only supplies the right replies, so it is spared TLS and syncs."""
    settings = (*ensembles.SETTINGS, *SETTINGS, "forceSync=no")
    with mock.patch.dict(os.environ, AVIARY_TEST_TLS=""):
        server = harness.Server(settings, ensembles.APACHE_39_COMMAND.replace("-Xmx256m", APACHE_HEAP))
    try:
        yield dict.fromkeys(ROLES, server.start(LONGEST_START_SECONDS))
    finally:
        server.stop()


def watch(client, part, is_ready, is_written):
    try:
        client.run(part.setup)
    finally:
        is_ready.set()
    client.run(part.pipeline, part.habit, until=is_written.is_set)
    client.run([operations.barrier(), CLOSE])


def read_tree(client, root):
    """Adds a tree to the client's transcript, and returns its paths."""
    client.run([operations.barrier()])
    paths, level = [], [root]
    while level:
        paths += level
        listings = zip(level, client.ask(list(map(operations.children, level))), strict=True)
        level = [f"{path}/{name}" for path, body in listings if body.data for name in sorted(operations.names(body))]
    client.run([*map(operations.get, paths), CLOSE])
    return paths


def play(plan, members, kill=None):
    """Returns the entries of each transcript by its name."""
    with contextlib.ExitStack() as stack:

        def connect(name, role, seconds, **options):
            client = Client(name, members[role], seconds, **options)
            stack.callback(client.socket.close)
            return client

        writer = connect("writer", plan.writer.role, plan.writer.habit.session_seconds)
        writer.run(plan.writer.setup)
        is_written = threading.Event()
        watchers, futures = [], []
        with concurrent.futures.ThreadPoolExecutor(len(plan.watchers)) as pool:
            try:
                for number, part in enumerate(plan.watchers, 1):
                    is_ready = threading.Event()
                    seconds = part.habit.session_seconds
                    watchers.append(connect(f"watcher {number}", part.role, seconds, separates_events=True))
                    futures.append(pool.submit(watch, watchers[-1], part, is_ready, is_written))
                    writer.run([], until=lambda is_ready=is_ready: is_ready.wait(0.1))
                with kill.during(writer) if kill else contextlib.nullcontext():
                    writer.run(plan.writer.pipeline, plan.writer.habit)
                if not writer.is_closing:
                    writer.run([CLOSE])
            finally:
                is_written.set()
        for future in futures:
            future.result()
        reader = connect("final tree", plan.watchers[0].role, SESSION_SECONDS)
        deletes = operations.multi(list(map(operations.delete, reversed(read_tree(reader, plan.root)))))
        # Until Apache's leader has applied a closeSession, it counts that session's ephemeral nodes as children.
        cleaner = connect("cleanup", "leader", SESSION_SECONDS)
        cleaner.run([deletes, CLOSE])
    for client in (writer, *watchers):
        client.events.sort_events_of(writer.last_zxid)
    found = {client.name: client.replies.entries for client in (writer, *watchers, reader, cleaner)}
    return found | {f"events of {client.name}": client.events.entries for client in watchers}


def compare(seed, plan, apache, aviary, kill=None):
    failures = (Incomplete, OSError, rawclient.Refused, harness.TooLong)
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        control, tested = pool.submit(play, plan, apache), pool.submit(play, plan, aviary, kill)
    try:
        expected = control.result()
    except failures as error:
        return Outcome(seed, apache_failure=f"{plan}\n  {error}")
    try:
        difference = transcripts.first_difference(expected, tested.result())
    except failures as error:
        difference = str(error)
    title = f"{plan}, leader killed at request {kill.request_index}" if kill else plan
    return Outcome(seed, difference and f"{title}\n  {difference}", None, sum(map(len, expected.values())),
                   kill and kill.resubmitted_count)


def in_parallel(run_seed, seeds, jobs):
    pool = concurrent.futures.ThreadPoolExecutor(jobs)
    try:
        yield from pool.map(run_seed, seeds)
    finally:
        pool.shutdown(wait=False, cancel_futures=True)


def outcomes(seeds, jobs, tested=ensembles.AVIARY):
    """Yields the outcome of each seed, in order."""
    with members_by_role((ensembles.APACHE_39, tested)) as (apache, aviary):
        yield from in_parallel(lambda seed: compare(seed, Plan(seed), apache, aviary), seeds, jobs)


def outcomes_with_kills(seeds, jobs):
    """The same beside a standalone Apache, while some seeds kill Aviary's leader."""
    def run_seed(seed):
        plan = Plan(seed)
        if not failover.kills_leader(seed):
            return compare(seed, plan, apache, steady)
        plan.writer, *plan.watchers = map(failover.with_long_session, (plan.writer, *plan.watchers))
        with pool.kill_for(plan) as kill:
            return compare(seed, plan, apache, kill.members, kill)

    with (standalone_apache() as apache, members_by_role([ensembles.AVIARY]) as (steady,),
          failover.EnsemblePool(seeds, SETTINGS) as pool):
        yield from in_parallel(run_seed, seeds, jobs)
