"""Runs faults on systems: all systems at a time share an ensemble, and bear one fault after the other."""
import contextlib
import random
import shutil
import time
from collections.abc import Callable, Iterable

import harness
from campaigns.matrix.faults import FAULTS, NotAFault
from campaigns.matrix.systems import SYSTEMS, System
from campaigns.matrix.world import Program, Reader, View, World

BETWEEN_LOOKS_SECONDS = 0.25
LONGEST_RECOVERY_SECONDS = 90.0


class Team:
    """The processes of one system."""

    def __init__(self, system: System, programs: list[Program], reader: Reader):
        self.system = system
        self.programs = programs
        self.reader = reader
        self.broken_since = 0.0
        self.work: dict[str, object] | None = None
        # Nobody waits for it any more during this fault.
        self.is_given_up = False
        self.complaints: list[str] = []

    def view(self, away: Iterable[Program] = ()) -> View | None:
        nodes = self.reader.read(self.system.roots)
        absent = set(away)
        present = [program for program in self.programs
                   if program.is_wanted and not program.is_paused and program not in absent]
        return None if nodes is None else View(nodes, present)

    def begin_anew(self) -> None:
        """After what it did not bear, other processes go on."""
        self.complaints = []
        if self.is_given_up:
            self.is_given_up = False
            for program in self.programs:
                program.kill()
                program.start()

    def complain(self, what: str) -> None:
        if what not in self.complaints:
            self.complaints.append(what)

    def look(self, away: Iterable[Program] = ()) -> View | None:
        """Looks for what must never be."""
        for program in self.programs:
            code = program.keep_alive()
            if code is not None and code not in self.system.codes:
                self.complain(f'{program.name} ended by itself with code {code}: {program.lines()[-1:]}')
        view = self.view(away)
        if view is None:
            return None
        if not (broken := self.system.broken(view)):
            self.broken_since = 0.0
        else:
            self.broken_since = self.broken_since or time.monotonic()
            if time.monotonic() - self.broken_since >= self.system.patience_seconds:
                self.complain(f'{self.system.never}: {broken}')
        return view

    def begin_waiting(self) -> None:
        self.work = None

    def missing(self, away: Iterable[Program]) -> str:
        """What is not yet well, since `begin_waiting`."""
        view = self.look(away)
        if view is None:
            return 'nobody can read the tree'
        now = self.system.work(view)
        if self.work is None:
            self.work = now
        if missing := self.system.missing(view):
            return missing
        standing = [what for what, value in now.items() if self.work.get(what) == value]
        return f'{standing} stand still' if standing else ''


class MatrixRun:

    def __init__(self, names: list[str], seed: int, say: Callable[[str], None]):
        self.random = random.Random(seed)
        self.say = say
        systems = {name: SYSTEMS[name]() for name in names}
        words = {f'{name}-{number}': [name, *own] for name, system in systems.items()
                 for number, own in enumerate(system.words(), 1)}
        self.world = World(words)
        reader = Reader(self.world.ensemble.members)
        self.teams = [
            Team(system, [one for key, one in self.world.programs.items() if key.startswith(f'{name}-')], reader)
            for name, system in systems.items()]
        self.victims: list[Program] = []

    def start(self) -> None:
        self.world.ensemble.start()
        client = self.world.leader().client()
        for team in self.teams:
            team.system.prepare(client)
        client.close_session()
        for program in self.world.programs.values():
            program.start()

    def stop(self, keep: bool = False) -> None:
        self.world.stop()
        if keep:
            self.say(f'what all have written: {self.world.directory}')
        else:
            shutil.rmtree(self.world.directory, ignore_errors=True)

    # What a fault uses

    def go_on(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            for team in self.teams:
                team.look()
            time.sleep(BETWEEN_LOOKS_SECONDS)

    def until_well(self, without: Iterable[Program] = ()) -> None:
        away = list(without)
        end = time.monotonic() + LONGEST_RECOVERY_SECONDS
        waiting = {team: '' for team in self.teams if not team.is_given_up}
        for team in waiting:
            team.begin_waiting()
        while waiting and time.monotonic() < end:
            waiting = {team: missing for team in waiting if (missing := team.missing(away))}
            time.sleep(BETWEEN_LOOKS_SECONDS)
        for team, missing in waiting.items():
            team.is_given_up = True
            team.complain(f'after {LONGEST_RECOVERY_SECONDS:.0f} s{" without some" if away else ""}: {missing}')

    # Faults

    def bear(self, name: str) -> dict[str, list[str]]:
        """What was wrong with each system during a fault and after it."""
        for team in self.teams:
            team.begin_anew()
        self.victims = [self.victim(team) for team in self.teams]
        try:
            FAULTS[name](self)
        except (NotAFault, harness.TooLong, harness.StartRefused, OSError) as error:
            self.mend()
            for team in self.teams:
                team.complain(f'the ensemble: {error!r}')
        self.until_well()
        for member in self.world.ensemble.members:
            if crashes := member.crashes():
                raise NotAFault(f'member {member.identity} crashed: {crashes[:3]}')
        return {team.system.program: team.complaints for team in self.teams}

    def victim(self, team: Team) -> Program:
        """Mostly who has what there is once; any other must not be missed either."""
        view = team.view()
        holder = team.system.holder(view) if view and self.random.random() < 0.7 else 0
        return next((program for program in team.programs if program.pid == holder), self.random.choice(team.programs))

    def mend(self) -> None:
        """Ends whatever a fault has left."""
        for proxy in (self.world.links, self.world.ensemble.proxy):
            proxy.order('heal')
        for conditions in [*self.world.conditions.values(), *(one.conditions for one in self.world.programs.values())]:
            conditions.become()
        for member in self.world.ensemble.members:
            if not member.is_running:
                member.spawn()
        for program in self.world.programs.values():
            program.go_on()
            if not program.is_running:
                program.start()
        with contextlib.suppress(harness.TooLong, harness.StartRefused):
            self.world.ensemble.wait_until_serving()
