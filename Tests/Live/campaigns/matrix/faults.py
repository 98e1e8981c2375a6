"""What happens to an ensemble and the programs that use it, one fault at a time.

Each fault is a function with a beginning and an end. In between it lets the time pass by `go_on`, during which
what must never be is looked for, or waits by `until_well` for those who are left to go on without the others.
"""
import time
from collections.abc import Callable, Iterable
from typing import Protocol

from campaigns.matrix.world import OBSERVER, TIMEOUT_SECONDS, Program, World
from harness import proxied, rawclient

SLOW_SYNC_MILLISECONDS = 500
LATE_SECONDS = 0.3
HOUR = 3600
# How soon a session may end that is over, on a busy machine.
LONGEST_EXPIRY_SECONDS = 60.0


class Course(Protocol):
    """A run of all systems."""

    world: World
    # A process of each system, if it can the one that has what there is once.
    victims: list[Program]

    def go_on(self, seconds: float) -> None: ...

    def until_well(self, without: Iterable[Program] = ()) -> None: ...


class NotAFault(Exception):
    """What should go wrong does not, or the ensemble itself does not bear it."""


def client_killed(course: Course) -> None:
    for program in course.victims:
        program.kill()
    course.until_well(without=course.victims)
    for program in course.victims:
        program.start()


def client_paused(course: Course) -> None:
    for program in course.victims:
        program.pause()
    course.go_on(2 * TIMEOUT_SECONDS)
    course.until_well(without=course.victims)
    for program in course.victims:
        program.go_on()


def client_cut_off(course: Course) -> None:
    links = [flow for program in course.victims for flow in course.world.to_members(program)]
    course.world.links.order('cut', links)
    course.go_on(2 * TIMEOUT_SECONDS)
    course.until_well(without=course.victims)
    course.world.links.order('mend', links)


def client_not_heard(course: Course) -> None:
    """One way: it hears the servers. What it sends arrives late."""
    links = [flow for program in course.victims for flow in course.world.to_members(program)]
    course.world.links.order('hold', links)
    course.go_on(2 * TIMEOUT_SECONDS)
    course.until_well(without=course.victims)
    course.world.links.order('release', links)


def client_hears_nothing(course: Course) -> None:
    """The other way. Its session may live on, since servers hear it try again and again."""
    links = [flow for program in course.victims for flow in course.world.from_members(program)]
    course.world.links.order('hold', links)
    course.go_on(2 * TIMEOUT_SECONDS)
    course.world.links.order('release', links)


def its_server_killed(course: Course) -> None:
    for member in course.world.servers_of(course.victims):
        without(course, member)


def leader_killed(course: Course) -> None:
    without(course, course.world.leader())


def observer_killed(course: Course) -> None:
    without(course, course.world.ensemble[OBSERVER])


def without(course: Course, member: proxied.TorturedMember) -> None:
    member.kill()
    course.go_on(TIMEOUT_SECONDS / 2)
    course.until_well()
    course.world.start_again(member)


def rolling_restart(course: Course) -> None:
    for member in course.world.ensemble.members:
        member.ask_to_end()
        member.end_in_time()
        if member.ended_badly:
            raise NotAFault(member.ended_badly)
        course.world.start_again(member)
        course.go_on(0.5)


def majority_lost(course: Course) -> None:
    ensemble = course.world.ensemble
    leader = course.world.leader()
    lost = [leader, next(member for member in ensemble.voters if member is not leader)]
    for member in lost:
        member.kill()
    course.go_on(3 * TIMEOUT_SECONDS)
    for member in lost:
        member.spawn()
    ensemble.wait_until_serving()


def leader_not_heard(course: Course) -> None:
    """One way: the leader hears the others, but they do not hear it."""
    ensemble = course.world.ensemble
    leader = course.world.leader()
    flows = [[leader.identity, member.identity] for member in ensemble.members if member is not leader]
    ensemble.proxy.order('hold', flows)
    course.go_on(2 * TIMEOUT_SECONDS)
    course.until_well()
    ensemble.proxy.order('release', flows)
    ensemble.wait_until_serving()


def slow_disks(course: Course) -> None:
    """Where only the leader's is slow, the others are a majority and all go on. When all are slow, a write takes
    so long that sessions and leads of these short timeouts may end."""
    world = course.world
    leader = world.leader()
    world.conditions[leader].become(sync_milliseconds=SLOW_SYNC_MILLISECONDS)
    course.go_on(TIMEOUT_SECONDS)
    course.until_well()
    for conditions in world.conditions.values():
        conditions.become(sync_milliseconds=SLOW_SYNC_MILLISECONDS)
    client = leader.client()
    began = time.monotonic()
    client.create('/slow', flags=rawclient.EPHEMERAL)
    taken = time.monotonic() - began
    client.close_session()
    if taken < SLOW_SYNC_MILLISECONDS / 1000:
        raise NotAFault(f'a write takes {taken:.2f} s though each sync takes {SLOW_SYNC_MILLISECONDS} ms')
    course.go_on(2 * TIMEOUT_SECONDS)
    for conditions in world.conditions.values():
        conditions.become()


def late_packets(course: Course) -> None:
    """All that is sent takes longer, and some of it comes after its sender has gone elsewhere. No packet comes
    twice: TCP sees to that."""
    world = course.world
    world.ensemble.proxy.order('delay', world.ensemble.flows(
        (one.identity, other.identity) for one in world.ensemble.members for other in world.ensemble.members
        if one.identity < other.identity), LATE_SECONDS / 3)
    links = [flow for program in world.programs.values()
             for flow in (*world.to_members(program), *world.from_members(program))]
    world.links.order('delay', links, LATE_SECONDS)
    course.go_on(TIMEOUT_SECONDS)
    late = [flow for program in course.victims for flow in world.to_members(program)]
    for _ in range(2):
        world.links.order('hold', late)
        course.go_on(0.8 * TIMEOUT_SECONDS)
        world.links.order('release', late)
        course.go_on(0.2 * TIMEOUT_SECONDS)
    world.links.order('heal')
    world.ensemble.proxy.order('heal')


def wrong_clocks(course: Course) -> None:
    """The leader's clock and those of programs go an hour ahead, then an hour behind. No session ends by that,
    and one that is over ends nevertheless."""
    leader = course.world.leader()
    conditions = [course.world.conditions[leader], *(program.conditions for program in course.victims)]
    for seconds in (HOUR, -HOUR):
        living, over = (leader.client(timeout_milliseconds=int(TIMEOUT_SECONDS * 1000)) for _ in range(2))
        living.create('/living', flags=rawclient.EPHEMERAL)
        for one in conditions:
            one.become(clock_seconds=seconds)
        over.create('/over', flags=rawclient.EPHEMERAL)
        created = read(living, '/over')
        if not created or abs(created['ctime'] / 1000 - time.time() - seconds) > HOUR / 2:
            raise NotAFault(f"the leader's clock is not {seconds} s ahead")
        over.abandon()
        end = time.monotonic() + LONGEST_EXPIRY_SECONDS
        while read(living, '/over'):
            if time.monotonic() > end:
                raise NotAFault(f'a session lives on, with the clock {seconds} s off')
            time.sleep(0.1)
        if not read(living, '/living'):
            raise NotAFault('a session ended with the change of a clock')
        living.close_session()
        course.go_on(TIMEOUT_SECONDS)
    course.until_well()
    for one in conditions:
        one.become()


def read(client: rawclient.RawClient, path: str) -> dict[str, int] | None:
    """The node's stat; nil if there is none."""
    reply = client.call(rawclient.GET_DATA, rawclient.watch_record(path))
    if reply.error:
        return None
    reply.body.buffer()
    return reply.body.stat()


FAULTS: dict[str, Callable[[Course], None]] = {
    'client killed': client_killed,
    'client paused': client_paused,
    'client cut off': client_cut_off,
    'client not heard': client_not_heard,
    'client hears nothing': client_hears_nothing,
    'its server killed': its_server_killed,
    'leader killed': leader_killed,
    'observer killed': observer_killed,
    'leader not heard': leader_not_heard,
    'rolling restart': rolling_restart,
    'majority lost': majority_lost,
    'slow disks': slow_disks,
    'late packets': late_packets,
    'wrong clocks': wrong_clocks,
}

