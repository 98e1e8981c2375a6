"""One run of Scripts/campaign histories: starts an ensemble whose members have different data."""
import math
import re
import time
import zlib

from campaigns.histories.choices import GROWTH
from harness import ensembles
from harness.steady_writer import SteadyWriter

ZXID = re.compile('0x[0-9a-f]+')
SOME_WRITES = 5
LONGEST_WAIT_SECONDS = 30.0
BETWEEN_POLLS_SECONDS = 0.01
# A member that doesn't serve after this time and twice `initLimit`, while the others do, stays out.
SETTLING_SECONDS = 3.0
# A member that answers clients has reached the other members after this time.
HEARING_SECONDS = 1.0


class Run:
    """`complaints` has a line for each violation."""

    def __init__(self, choices, base, directory):
        self.choices, self.base = choices, base
        directory.mkdir()
        self.began = time.monotonic()
        self.events = directory / 'events.log'
        self.ensemble = ensembles.Ensemble([ensembles.AVIARY] * len(choices.identities),
                                           settings=choices.settings, directory=directory)
        self.writer = SteadyWriter(self.ensemble.members, choices.seed)
        self.complaints = []
        # State of the current start, by member: when it started and first answered, checksums of its files
        # before, the length of its log before, and its mode.
        self.started, self.ready, self.files, self.log_at, self.modes = {}, {}, {}, {}, {}
        # When the last of them changed.
        self.changed = self.began
        # Identities of members without data, and of those that stayed out at the last start.
        self.empty, self.out = set(choices.empty), set()
        # For each start, the seconds between the first moment at which a leader was possible and a leader.
        self.leader_after = []
        # Whether members without data were allowed to found an ensemble, which alone excuses a loss.
        self.may_have_founded = False
        self.note(choices)

    def note(self, what):
        with open(self.events, 'a') as events:
            print(f'{time.strftime("%H:%M:%S", time.gmtime())} {time.monotonic() - self.began:7.3f} {what}',
                  file=events)

    def complain(self, line):
        self.note(line)
        self.complaints.append(line)

    def run(self):
        for member in self.ensemble.members:
            if self.choices.kind != GROWTH or member.identity not in self.empty:
                self.base.copy_to(member)
        if self.choices.kind != GROWTH:
            self.serve_and_lose_disks()
        else:
            self.writer.start()
        for number, starts in enumerate(self.choices.starts):
            if number > 0:
                self.end_all()
            self.start_all(starts)
            if self.complaints:
                return

    def stop(self):
        self.writer.stop()
        self.ensemble.stop()

    # An ensemble with data, and its end

    def serve_and_lose_disks(self):
        for member in self.ensemble.members:
            member.spawn()
        self.ensemble.wait_until_serving()
        self.writer.start()
        if self.choices.late:
            self.write_some()
            self.ensemble[self.choices.late].kill()
            self.note(f'member {self.choices.late} killed')
        self.end_all()
        for identity in self.empty:
            self.ensemble[identity].lose_data()

    def end_all(self):
        """Kills all members at once, after those that serve have all writes."""
        self.write_some()
        with self.writer.paused():
            for identity in self.out:
                self.ensemble[identity].kill()
            self.ensemble.wait_until_in_step()
            self.note(f'{len(self.writer.acknowledged)} writes acknowledged, up to '
                      f'{self.ensemble.leader().zxid():#x}; all members killed')
            self.ensemble.kill_all()

    def write_some(self):
        self.writer.wait_for_more(SOME_WRITES, LONGEST_WAIT_SECONDS)

    # The start

    def start_all(self, starts):
        """Returns when each member serves or stays out."""
        waiting, first, led = list(starts), time.monotonic(), len(self.leader_after)
        self.started, self.ready, self.modes = {}, {}, dict.fromkeys(self.ensemble.members)
        end = first + waiting[-1][0] + self.choices.init_seconds + LONGEST_WAIT_SECONDS
        while waiting or not self.is_settled():
            if waiting and time.monotonic() >= first + waiting[0][0]:
                self.start(self.ensemble[waiting.pop(0)[1]])
            for member in self.ensemble.running:
                self.poll(member)
            if len(self.leader_after) == led and 'leader' in self.modes.values():
                self.note_leader()
            if time.monotonic() > end:
                self.complain('no majority serves: ' + self.states())
                return
            time.sleep(BETWEEN_POLLS_SECONDS)
        self.out = {member.identity for member, mode in self.modes.items() if not mode}
        self.empty.clear()

    def start(self, member):
        self.files[member] = checksums(member)
        self.log_at[member] = len(member.log_text())
        self.changed = self.started[member] = time.monotonic()
        member.spawn()
        self.note(f'member {member.identity} started')

    def poll(self, member):
        answer = member.try_words('srvr')
        if answer and member not in self.ready:
            self.ready[member] = time.monotonic()
        mode = member.mode() if 'Mode: ' in answer else None
        if mode != self.modes[member]:
            self.modes[member] = mode
            self.changed = time.monotonic()
            self.note(f'member {member.identity}: {mode or "not serving"}')

    def leader_possible(self, since):
        """The first moment at which Sources/Zab/protocol.md allows a leader, if each member took part from its time in
        `since`. One that stayed out before does not count."""
        times = {member.identity: since.get(member, math.inf) for member in self.ensemble.members}
        complete = [at for identity, at in times.items() if identity not in self.empty | self.out]
        return min(self.majority_at(complete), max(times.values()), self.founding_possible(since))

    def founding_possible(self, since):
        """When a majority without data has waited for `foundingWait`; never if it has heard a member with data."""
        empty = [at for member, at in since.items() if member.identity in self.empty]
        at = self.majority_at(empty) + self.choices.init_seconds
        heard = min((at for member, at in self.ready.items() if member.identity not in self.empty), default=math.inf)
        return math.inf if self.choices.founds_with_all or heard + HEARING_SECONDS < at else at

    def majority_at(self, times):
        count = len(self.ensemble.members)
        return sorted([*times, *[math.inf] * count])[count // 2]

    def note_leader(self):
        now = time.monotonic()
        if now < self.leader_possible(self.started):
            self.complain('a leader was elected while a member that may have the only copy was absent')
        self.may_have_founded |= self.founding_possible(self.started) <= now
        self.leader_after.append(max(0.0, now - self.leader_possible(self.ready)))

    def is_settled(self):
        out = [member for member, mode in self.modes.items() if not mode]
        if len(out) > len(self.modes) // 2 or 'leader' not in self.modes.values():
            return False
        seconds = SETTLING_SECONDS + 2 * self.choices.init_seconds
        return all(map(self.reason, out)) or time.monotonic() > self.changed + seconds

    def reason(self, member):
        """The last line in which a member compared its history with the leader's, or nil."""
        leader = next(other.identity for other, mode in self.modes.items() if mode == 'leader')
        return next((line for line in reversed(self.log_lines(member))
                     if f'peer={leader} ' in line + ' ' and len(set(ZXID.findall(line))) > 1), None)

    def log_lines(self, member):
        """Those of the current start."""
        return member.log_text()[self.log_at[member]:].splitlines()

    def states(self):
        return ', '.join(f'member {member.identity}: {member.mode() or "not serving"}'
                         for member in self.ensemble.members)


def checksums(member):
    """Of each file of a member, without the space reserved at the end of a log.

    `newest-log` is left out: it has no data, and a standalone server deletes it when it starts as a member.
    """
    return {path.name: zlib.crc32(path.read_bytes().rstrip(b'\0'))
            for path in (member.data / 'version-2').glob('*') if path.name != 'newest-log'}
