"""Runs three copies of RecipeService on an ensemble, and injects one fault after the other."""
import contextlib
import pathlib
import random
import time
import types
from collections.abc import Iterator

import harness
from campaigns.matrix.world import Program
from campaigns.service import checker
from campaigns.service.checker import BROKEN_LEAD, EXPIRY, LEADER_KILL, UNREADABLE_NODES, Round, State, View
from harness import ensembles, rawclient

PROGRAM = harness.BIN / 'RecipeService'
LETTERS_PER_FAULT = 30
ROUTE_COUNT = 5
LONGEST_RECOVERY_SECONDS = 60.0
SECRETS = ('/app/routes/secret', '/app/discovery/web/secret')
ADMIN_ONLY = [(16, 'world', 'anyone')]


class Violation(Exception):
    """The service broke a promise, or did not recover."""


def schedule(kills: int, others: int, choice: random.Random) -> list[str]:
    """The faults in random order. Unreadable nodes appear in one round, and disappear in a later one."""
    faults = [LEADER_KILL] * kills + [BROKEN_LEAD, EXPIRY, UNREADABLE_NODES, UNREADABLE_NODES] * others
    choice.shuffle(faults)
    return faults


class ServiceRun:

    def __init__(self, kind: str, session_seconds: int, choice: random.Random, directory: pathlib.Path):
        self.choice = choice
        # The manual's code asks for the default timeout, so the servers set it.
        limits = [f'{bound}SessionTimeout={session_seconds * 1000}' for bound in ('min', 'max')]
        # An Apache member that has decided for the wrong leader waits for initLimit, which must not cost a lead.
        limits += ['initLimit=6'] if kind == ensembles.APACHE_39 else []
        self.ensemble = ensembles.Ensemble([kind] * 3, settings=limits, directory=directory)
        self.session_seconds = session_seconds
        no_faults = types.SimpleNamespace(environment={})
        names = [f'copy-{number}' for number in range(1, checker.COPIES + 1)]
        self.copies = [Program(name, [str(PROGRAM), name], self.ensemble.hosts, no_faults, directory)
                       for name in names]
        self.letters: set[str] = set()
        self.routes: dict[str, str] = {}
        self.has_unreadable_nodes = False
        self.state = State()
        # How long the current fault left the ensemble without a leader.
        self.outage_seconds = 0.0

    def start(self) -> None:
        self.ensemble.start()
        with self.operator() as client:
            for path in ('/app', '/app/letters', '/app/routes'):
                expect(client.create(path))
        for copy in self.copies:
            copy.start()
        self.recover(None)

    def stop(self) -> None:
        for copy in self.copies:
            copy.kill()
        self.ensemble.stop()

    def inject(self, fault: str) -> None:
        """Injects a fault while the copies work, and returns once they have recovered."""
        faults = {LEADER_KILL: self.kill_leader, BROKEN_LEAD: self.break_lead, EXPIRY: self.expire_session,
                  UNREADABLE_NODES: self.toggle_unreadable_nodes}
        self.outage_seconds = 0.0
        self.recover(fault, faults[fault]())

    # Faults

    def kill_leader(self) -> None:
        leader = self.ensemble.wait_for_leader()
        self.give_work()
        leader.kill()
        killed = time.monotonic()
        self.ensemble.wait_for_leader(other_than=leader)
        self.outage_seconds = time.monotonic() - killed
        # Some copies have not reconnected yet, and miss the event.
        with self.operator() as client:
            self.change_route(client)
        leader.spawn()
        self.ensemble.wait_until_serving()

    def break_lead(self) -> None:
        self.give_work()
        with self.operator() as client:
            expect(client.call(rawclient.DELETE, rawclient.version_record(f'/app/leader/{self.state.contenders[0]}')))

    def expire_session(self) -> str:
        name = self.choice.choice([self.state.leader, self.choice.choice(self.copies).name])
        victim = next(copy for copy in self.copies if copy.name == name)
        self.give_work()
        victim.pause()
        with self.operator() as client:
            self.change_route(client)
            harness.wait_until(lambda: not self.state.registered <= set(children(client, '/app/discovery/web')),
                               self.session_seconds + LONGEST_RECOVERY_SECONDS, f'that the session of {name} expires')
        victim.go_on()
        return name

    def toggle_unreadable_nodes(self) -> None:
        self.has_unreadable_nodes = not self.has_unreadable_nodes
        self.give_work()
        with self.operator() as client:
            for path in SECRETS:
                if self.has_unreadable_nodes:
                    expect(client.create(path, acl=ADMIN_ONLY))
                else:
                    expect(client.call(rawclient.DELETE, rawclient.version_record(path)))

    # The operator's writes

    @contextlib.contextmanager
    def operator(self) -> Iterator[rawclient.RawClient]:
        client = self.ensemble.wait_for_leader().client(limit=LONGEST_RECOVERY_SECONDS)
        try:
            yield client
        finally:
            client.close_session()

    def give_work(self) -> None:
        """Queues letters, and returns while the copies are sending them."""
        letters = [str(len(self.letters) + number) for number in range(LETTERS_PER_FAULT)]
        self.letters.update(letters)
        creates = [(rawclient.CREATE, rawclient.create_record('/app/letters/qn-', letter.encode(), rawclient.SEQUENCE))
                   for letter in letters]
        rest = self.choice.randrange(LETTERS_PER_FAULT // 3, LETTERS_PER_FAULT)
        with self.operator() as client:
            self.change_route(client)
            expect(client.call(rawclient.MULTI, rawclient.multi_record(creates)))
            harness.wait_until(lambda: len(children(client, '/app/letters')) <= rest, LONGEST_RECOVERY_SECONDS,
                               'that the copies take letters')

    def change_route(self, client: rawclient.RawClient) -> None:
        """Creates, changes or deletes a route."""
        name, value = str(self.choice.randrange(ROUTE_COUNT)), str(self.choice.getrandbits(32))
        path = f'/app/routes/{name}'
        if name not in self.routes:
            expect(client.create(path, value.encode()))
        elif self.choice.random() < 0.5:
            expect(client.call(rawclient.SET_DATA, rawclient.set_record(path, value.encode())))
        else:
            expect(client.call(rawclient.DELETE, rawclient.version_record(path)))
            del self.routes[name]
            return
        self.routes[name] = value

    # Observation

    def recover(self, fault: str | None, victim: str | None = None) -> None:
        routes = frozenset({'routes=', *(f'{name}={value}' for name, value in self.routes.items())})
        deadline = time.monotonic() + LONGEST_RECOVERY_SECONDS
        with self.operator() as client:
            now = self.observe(client)
            round_ = Round(fault, self.state, now, self.letters, routes, self.has_unreadable_nodes, victim)
            while found := checker.complaints(round_, now):
                if now.ended or time.monotonic() > deadline:
                    raise Violation('; '.join(found) + self.slow_failover_note())
                time.sleep(0.2)
                now = self.observe(client)
        self.state = now

    def slow_failover_note(self) -> str:
        if self.outage_seconds < self.session_seconds / 3:
            return ''
        return (f' (inconclusive: the failover took {self.outage_seconds:.1f} s, and a lead survives only a third of '
                'the session timeout; raise --session-seconds)')

    def observe(self, client: rawclient.RawClient) -> State:
        state = State()
        for copy in self.copies:
            read_output(copy, state)
        read_tree(client, state)
        return state


def read_output(copy: Program, state: State) -> None:
    views = {'routes': state.routes, 'instances': state.instances}
    state.routes[copy.name] = state.instances[copy.name] = View()
    if not copy.is_running:
        state.ended.append(f'{copy.name} ended with code {copy.process.returncode}')
    for line in copy.lines():
        match line.split():
            case ['sent', letter]:
                state.sent[letter] += 1
            case ['counted']:
                state.counted += 1
            case ['unknown']:
                state.unknown += 1
            case ['gate']:
                state.gate_runs += 1
            case ['term', term]:
                state.terms[int(term)] = copy.name
            case ['routes' | 'instances' as view, unreadable, *entries]:
                views[view][copy.name] = View(frozenset(entries), int(unreadable))


def read_tree(client: rawclient.RawClient, state: State) -> None:
    state.queued = len(children(client, '/app/letters'))
    state.contenders = sorted(children(client, '/app/leader'), key=lambda name: name[-10:])
    state.registered = frozenset(children(client, '/app/discovery/web')) - {'secret'}
    if counter := node(client, '/app/sent'):
        state.counter = int.from_bytes(counter[0], 'big')
    if plan := node(client, '/app/plan'):
        state.plan_term, state.plan_writes = int(plan[0] or 0), plan[1]['version']
    if gate := node(client, '/app/nightly'):
        state.gate_writes, state.gate_milliseconds = gate[1]['version'] + 1, gate[1]['mtime'] - gate[1]['ctime']


def children(client: rawclient.RawClient, path: str) -> list[str]:
    reply = client.call(rawclient.GET_CHILDREN2, rawclient.watch_record(path))
    return [] if reply.error else [reply.body.text() for _ in range(reply.body.unpack('>i'))]


def node(client: rawclient.RawClient, path: str) -> tuple[bytes, dict[str, int]] | None:
    reply = client.call(rawclient.GET_DATA, rawclient.watch_record(path))
    return None if reply.error else (reply.body.buffer() or b'', reply.body.stat())


def expect(reply: rawclient.Reply) -> None:
    if reply.error:
        raise Violation(f"the operator's write failed with error {reply.error}")
