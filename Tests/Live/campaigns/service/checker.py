"""What must hold of the service once it has recovered from a fault."""
import collections
import dataclasses
from collections.abc import Iterator

COPIES = 3
# As in RecipeService.swift.
GATE_MILLISECONDS = 500
LEADER_KILL, BROKEN_LEAD, UNREADABLE_NODES, EXPIRY = 'leader kill', 'broken lead', 'unreadable nodes', 'expiry'


@dataclasses.dataclass
class View:
    """The contents of one copy's cache or provider."""

    entries: frozenset[str] = frozenset()
    unreadable: int = 0


@dataclasses.dataclass
class State:
    """What the copies have printed since their start, and what the tree held afterwards."""

    ended: list[str] = dataclasses.field(default_factory=list)
    sent: collections.Counter[str] = dataclasses.field(default_factory=collections.Counter)
    # Additions that returned, and that threw `outcomeUnknown`.
    counted: int = 0
    unknown: int = 0
    gate_runs: int = 0
    # The copy that led in each term.
    terms: dict[int, str] = dataclasses.field(default_factory=dict)
    # By copy.
    routes: dict[str, View] = dataclasses.field(default_factory=dict)
    instances: dict[str, View] = dataclasses.field(default_factory=dict)

    queued: int = 0
    counter: int = 0
    # The election's nodes, the leader's first.
    contenders: list[str] = dataclasses.field(default_factory=list)
    plan_term: int = 0
    plan_writes: int = 0
    gate_writes: int = 0
    # From the first write to the last, by the leader's clock.
    gate_milliseconds: int = 0
    registered: frozenset[str] = frozenset()

    @property
    def leader(self) -> str:
        return self.terms[max(self.terms)]

    @property
    def repeats(self) -> int:
        return self.sent.total() - len(self.sent)

    @property
    def uncounted(self) -> int:
        """Letters whose sender never finished adding to the counter."""
        return len(self.sent) - self.counted - self.unknown


@dataclasses.dataclass
class Round:
    """One fault, and what the operator has written so far."""

    # None while the copies start.
    fault: str | None
    before: State
    # Right after the fault.
    after: State
    letters: set[str]
    routes: frozenset[str]
    has_unreadable_nodes: bool = False
    # The copy whose session expired.
    victim: str | None = None


def complaints(round_: Round, now: State) -> list[str]:
    """Empty once the service has recovered, and has broken no promise."""
    checks = (check_letters, check_counter, check_lead, check_gate, check_views)
    return [*now.ended, *(complaint for check in checks for complaint in check(round_, now))]


def check_letters(round_: Round, now: State) -> Iterator[str]:
    if missing := round_.letters - set(now.sent):
        yield f'letters were not sent: {sorted(missing)[:5]}'
    if now.queued:
        yield f'{now.queued} letters stay in the queue'
    # A copy whose session expires may have sent one letter without removing it.
    if now.repeats > round_.before.repeats + (round_.fault == EXPIRY):
        yield f'{now.repeats - round_.before.repeats} letters were sent twice'


def check_counter(round_: Round, now: State) -> Iterator[str]:
    before = round_.before
    excess = (now.counter - now.counted) - (before.counter - before.counted)
    if excess > now.unknown - before.unknown or now.counter > len(now.sent):
        yield f'a letter was counted twice: the counter is {now.counter} after {now.counted} additions'
    if now.counter < now.counted:
        yield f'an addition was lost: the counter is {now.counter} after {now.counted} additions'
    # A copy whose session expires may have removed one letter without counting it.
    if now.uncounted > before.uncounted + (round_.fault == EXPIRY):
        yield f'{now.uncounted - before.uncounted} letters were not counted'


def check_lead(round_: Round, now: State) -> Iterator[str]:
    before = round_.before
    if len(now.contenders) != COPIES:
        yield f'{len(now.contenders)} copies take part in the election'
    if now.plan_term != max(now.terms, default=None) or now.plan_writes <= round_.after.plan_writes:
        yield 'the newest leader does not write the plan'
    if round_.fault is not None:
        expected = int(round_.fault == BROKEN_LEAD or round_.victim == before.leader)
        if (moves := len(now.terms) - len(before.terms)) != expected:
            yield f'the lead moved {moves} times instead of {expected}'


def check_gate(round_: Round, now: State) -> Iterator[str]:
    if now.gate_runs <= round_.after.gate_runs:
        yield 'the gate stays closed'
    if not now.gate_runs <= now.gate_writes <= now.gate_milliseconds // GATE_MILLISECONDS + 1:
        yield f'the gate opened twice in a period: {now.gate_runs} runs in {now.gate_milliseconds} ms'


def check_views(round_: Round, now: State) -> Iterator[str]:
    if len(now.registered) != COPIES:
        yield f'{len(now.registered)} copies are registered'
    # Each session registers under a new id.
    if (restarts := len(round_.before.registered - now.registered)) != (round_.fault == EXPIRY):
        yield f'{restarts} copies lost their registration'
    for name, views, expected in (('cache', now.routes, round_.routes), ('provider', now.instances, now.registered)):
        for copy, view in views.items():
            # Servers send no event for an unreadable node, so a view need not list it yet.
            if view.entries != expected or view.unreadable > round_.has_unreadable_nodes:
                yield f'the {name} of {copy} has {sorted(view.entries)} and {view.unreadable} unreadable nodes'
