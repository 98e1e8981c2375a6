"""The random choices of a run of Scripts/campaign histories. They depend on its seed alone."""
import random

GROWTH, LOSS = 'growth', 'loss'
KINDS = (GROWTH, LOSS)
SIZES = (100, 1_000, 10_000, 100_000, 1_000_000)
TICK_MILLISECONDS = 100
SYNC_LIMIT = 50
# Both `foundingWait`, which a majority without data waits for the others, and `initLimit`.
INIT_SECONDS = 1.5
INIT_SECONDS_PER_NODE = 5e-6
# A run with this many nodes takes about twice as long, and is drawn half as often.
NODES_OF_A_LONG_RUN = 250_000


class Choices:

    def __init__(self, kind, seed, members=3, sizes=SIZES):
        draw = random.Random(f'{kind} {seed}')
        self.kind = kind
        self.seed = seed
        self.identities = range(1, members + 1)
        self.nodes = draw.choices(sizes, [1 / (1 + size / NODES_OF_A_LONG_RUN) for size in sizes])[0]
        self.init_seconds = round(INIT_SECONDS + self.nodes * INIT_SECONDS_PER_NODE, 1)
        count = members - 1 if kind == GROWTH else draw.randint(1, members - 1)
        self.empty = sorted(draw.sample(self.identities, count))
        # This member ended before the last writes. At least one other still has them.
        full = [one for one in self.identities if one not in self.empty]
        self.late = draw.choice(full) if len(full) > 1 and draw.random() < 0.5 else None
        # Every third ensemble is stopped after its first start, and started again with the data it has then.
        self.starts = [self.draw_starts(draw) for _ in range(draw.choice((1, 1, 2)))]
        self.founds_with_all = draw.random() < 0.5

    def draw_starts(self, draw):
        """(seconds after the first start, identity) for each member. The next member may start at the same
        time, while the others start, while they wait for it, or after they have stopped waiting."""
        at, starts = 0.0, []
        for identity in draw.sample(self.identities, len(self.identities)):
            starts.append((round(at, 2), identity))
            at += draw.choice((0.0, draw.uniform(0, 0.3), draw.uniform(0, self.init_seconds),
                               self.init_seconds + draw.uniform(0.1, 1)))
        return starts

    @property
    def settings(self):
        return (f'tickTime={TICK_MILLISECONDS}', f'syncLimit={SYNC_LIMIT}',
                f'initLimit={round(self.init_seconds * 1000 / TICK_MILLISECONDS)}',
                f'foundingWait={round(self.init_seconds * 1000)}',
                f'foundWithAllVoters={str(self.founds_with_all).lower()}')

    def __str__(self):
        notes = {identity: f'{identity} (empty)' for identity in self.empty} | {self.late: f'{self.late} (late)'}
        first, *again = self.starts
        line = ', '.join(f'{notes.get(identity, identity)} at {at} s' for at, identity in first)
        for starts in again:
            line += '; again ' + ', '.join(f'{identity} at {at} s' for at, identity in starts)
        if self.founds_with_all:
            line += '; foundWithAllVoters'
        return f'{self.kind} {self.seed}: {self.nodes} nodes; {line}'
