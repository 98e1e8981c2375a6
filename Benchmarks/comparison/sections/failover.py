"""How long an ensemble of three takes no writes after a fault of its leader.

A client with one session writes every 5 ms through whichever server answers, and keeps the session
when it moves. The gap is the longest time between two acknowledged writes around the fault. In the
end every server left must hold every acknowledged write.
"""
import itertools
import signal
import time

from harness import rawclient
from harness.background_writer import BackgroundWriter

from ..servers import Failed

FAULTS = {'kill': signal.SIGKILL, 'freeze': signal.SIGSTOP}
BETWEEN_WRITES_SECONDS = 0.005
BEFORE_THE_FAULT_SECONDS = 2
AFTER_SECONDS = {'kill': 8, 'freeze': 20}
LONGEST_CHECK_SECONDS = 60


class Writer(BackgroundWriter):
    interval_seconds = BETWEEN_WRITES_SECONDS
    retries_on = (OSError,)

    def __init__(self, members):
        super().__init__()
        self.members, self.acknowledged = itertools.cycle(members), []
        self.session, self.zxid, self.expired = None, 0, False
        self.base = f'/failover-{time.time_ns()}'

    def path(self, number):
        return f'{self.base}-{number}'

    def write(self):
        try:
            self.write_through(next(self.members))
        except rawclient.Refused:
            self.session, self.expired = None, True

    def write_through(self, member):
        client = member.client(session=self.session, last_zxid=self.zxid, limit=1.0)
        self.session = client.session
        with client.socket:
            while not self.ending.is_set():
                reply = client.create(self.path(len(self.acknowledged)), b'x')
                self.zxid = max(self.zxid, reply.zxid)
                # That it exists says that the write before the cut had landed.
                if reply.error not in (rawclient.OK, rawclient.NODE_EXISTS):
                    return
                self.acknowledged.append(time.monotonic())
                time.sleep(BETWEEN_WRITES_SECONDS)

    def gap(self, fault_at):
        pairs = zip(self.acknowledged, self.acknowledged[1:])
        return max((after - before for before, after in pairs if after > fault_at), default=None)


def missing_at(member, writer):
    """How many acknowledged writes a server does not have, once it serves."""
    end = time.monotonic() + LONGEST_CHECK_SECONDS
    paths = [writer.path(n) for n in range(len(writer.acknowledged))]
    while True:
        try:
            client = member.client(limit=5)
            with client.socket:
                client.call(rawclient.SYNC, rawclient.text('/'))
                return sum(client.call(rawclient.EXISTS, rawclient.watch_record(path)).error != 0 for path in paths)
        except (OSError, rawclient.Refused) as error:
            if time.monotonic() > end:
                raise Failed(f'a server that was left serves nobody: {error}') from error
            time.sleep(0.1)


def one_round(ensemble, fault):
    """A row; the ensemble is of no more use afterwards."""
    writer = Writer(ensemble.members)
    writer.start()
    time.sleep(BEFORE_THE_FAULT_SECONDS)
    leader = next((m for m in ensemble.members if m.is_leader()), None)
    if leader is None:
        raise Failed(f'{ensemble.name} has no leader')
    at = time.monotonic()
    leader.process.send_signal(FAULTS[fault])
    time.sleep(AFTER_SECONDS[fault])
    writer.stop()
    missing = sum(missing_at(m, writer) for m in ensemble.members if m is not leader)
    if fault == 'freeze':
        leader.process.send_signal(signal.SIGCONT)
    gap = writer.gap(at)
    row = {'gap_ms': round(gap * 1000, 1)} if gap else {'failed': 'no write was acknowledged after the fault'}
    return row | {'session_kept': not writer.expired, 'lost_writes': missing,
                  'writes': len(writer.acknowledged)}


def measure(bench, _topology):
    """Rows of every round by fault and server."""
    rounds = bench.pick(bench.rounds, 1)
    found = {fault: {name: [] for name in bench.servers} for fault in FAULTS if bench.options.fault in (fault, 'both')}
    for number in range(1, rounds + 1):
        for fault, rows in found.items():
            for name in list(rows)[::1 if number % 2 else -1]:
                with bench.folder('failover') as folder, \
                        bench.ensemble(name, bench.servers[name], 3, folder) as ensemble:
                    rows[name].append(one_round(ensemble, fault))
        bench.say(f'failover: round {number} of {rounds} done')
    return found
