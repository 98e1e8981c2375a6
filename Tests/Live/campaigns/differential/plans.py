"""What the clients of a seed send, and how they use their sockets.

Only one client of a seed writes, so its replies and all events have one correct order.
"""

import dataclasses
import random
import struct

from harness import operations, rawclient
from harness.operations import add_watch, check, children, create, delete, exists, get, multi, multi_read, set_data
from harness.rawclient import EPHEMERAL, SEQUENCE, text

ROLES = ("leader", "follower", "observer")
HABITS = ("prompt", "slow", "stalling", "send-before-read", "narrow")
# With its path, a value fits into the default jute.maxbuffer.
LARGEST_VALUE = 1_000_000
SESSION_SECONDS, SHORT_SESSION_SECONDS = 120, 6
NOISE = random.Random(0).randbytes(2 * LARGEST_VALUE)


@dataclasses.dataclass(frozen=True)
class Throttle:
    """For `seconds`, one direction of a socket pauses before each burst. Afterwards it runs at full speed."""

    seconds: float = 0
    burst_bytes: int = 0
    pause_seconds: float = 0


@dataclasses.dataclass(frozen=True)
class Habit:
    """How a client uses its socket."""

    name: str = "prompt"
    reading: Throttle = Throttle()
    sending: Throttle = Throttle()
    # Requests in flight; None is unlimited.
    window: int | None = None
    session_seconds: int = SESSION_SECONDS

    @property
    def sends_first(self):
        return self.name == "send-before-read"


@dataclasses.dataclass(frozen=True)
class Part:
    """One client. It completes `setup` before any client sends its `pipeline`."""

    role: str
    habit: Habit
    setup: list
    pipeline: list


class Plan:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.root = f"/seed-{seed}"
        # Watchers read this node while the writer runs, so it never changes.
        self.constant = f"{self.root}/constant"
        self.large, self.wide = f"{self.root}/large", f"{self.root}/wide"
        self.paths = [f"{self.root}/{name}" for name in ("a", "b", "c", "a/x", "a/y", "b/x", "a/x/deep")]
        self.writer = self.draw_writer()
        self.watchers = [self.draw_watcher() for _ in range(self.random.randint(1, 2))]

    def __str__(self):
        parts = [("writer", self.writer), *(("watcher", each) for each in self.watchers)]
        return ", ".join(f"{part.habit.name} {name} at the {part.role}" for name, part in parts)

    def chance(self, probability):
        return self.random.random() < probability

    def draw_habit(self):
        draw = self.random
        name, seconds = draw.choice(HABITS), draw.uniform(0.3, 2)
        trickle = Throttle(seconds, draw.choice((7, 1500, 20_000, 200_000)), 0.04)
        if name == "prompt":
            return Habit(window=draw.choice((4, 16, None, None)))
        if name == "slow" and self.chance(0.15):
            # Only its pings keep the session alive.
            trickle = Throttle(1.5 * SHORT_SESSION_SECONDS, 10_000, 0.1)
            return Habit("very slow", trickle, session_seconds=SHORT_SESSION_SECONDS)
        if name == "slow":
            return Habit(name, trickle)
        if name == "stalling":
            return Habit(name, Throttle(seconds, draw.choice((1000, 3_000_000)), draw.uniform(0.2, 1.5)))
        if name == "narrow":
            return Habit(name, trickle, dataclasses.replace(trickle, burst_bytes=draw.choice((7, 1500, 50_000))))
        return Habit(name)

    def draw_writer(self):
        draw = self.random
        habit = self.draw_habit()
        setup = [create(path) for path in (self.root, self.large, self.wide, *self.paths[: draw.randint(1, 5)])]
        setup.append(create(self.constant, self.value(draw.choice((100, 30_000, 200_000)))))
        runs = [[self.draw_request()] for _ in range(draw.randint(10, 50))]
        bursts = ((0.3, self.large_reads), (0.15, self.long_listings), (0.15, self.large_multi_reads))
        runs += [burst() for probability, burst in bursts if self.chance(probability)]
        if self.chance(0.3 if habit.sends_first else 0.03):
            runs.append(self.writes_behind_reads())
        draw.shuffle(runs)
        pipeline = [request for run in runs for request in run]
        # A client is silent after its closeSession, so it must have the time to read what is left.
        if self.chance(0.3) and habit.session_seconds == SESSION_SECONDS:
            pipeline.append((rawclient.CLOSE_SESSION, b""))
        return Part(draw.choice(ROLES), habit, setup, pipeline)

    def draw_watcher(self):
        draw = self.random
        setup = [operations.barrier(), *(self.draw_watch() for _ in range(draw.randint(1, 5)))]
        if self.chance(0.6):
            setup.append(add_watch(self.root))
        return Part(draw.choice(ROLES), self.draw_habit(), setup, [get(self.constant)] * draw.choice((0, 0, 3, 30)))

    def value(self, size=None):
        if size is None:
            size = self.random.randint(0, self.random.choices((0, 100, 70_000, LARGEST_VALUE), (10, 75, 14, 1))[0])
        start = self.random.randrange(LARGEST_VALUE)
        return NOISE[start : start + size]

    def path(self):
        return self.random.choice(self.paths)

    def parent(self):
        return self.random.choice((self.root, self.wide, *self.paths[:4]))

    def version(self):
        return self.random.choice((-1, -1, -1, -1, 0, 1))

    def draw_request(self):
        weights = {self.draw_write: 30, self.draw_read: 25, self.draw_watch: 15, self.draw_multi: 10,
                   self.draw_multi_read: 8, self.draw_rare: 12}
        return self.random.choices(list(weights), weights.values())[0]()

    def draw_write(self, size=None):
        kind = self.random.choices(("create", "set", "delete"), (4, 4, 2))[0]
        if kind == "create":
            flags = self.random.choice((0, 0, 0, EPHEMERAL, SEQUENCE, EPHEMERAL | SEQUENCE))
            return create(self.path(), self.value(size), flags)
        if kind == "set":
            return set_data(self.path(), self.value(size), self.version())
        return delete(self.path(), self.version())

    def draw_read(self):
        return self.random.choice((get(self.path()), get(self.large), exists(self.path()), children(self.parent())))

    def draw_watch(self):
        persistent = add_watch(self.parent(), self.chance(0.5))
        return self.random.choice(
            (get(self.path(), True), exists(self.path(), True), children(self.parent(), True), persistent)
        )

    def draw_multi(self):
        def part():
            return check(self.path(), self.version()) if self.chance(0.15) else self.draw_write(size)

        size = self.random.choice((0, 10, 100, 20_000))
        return multi([part() for _ in range(self.random.randint(1, 4))])

    def draw_multi_read(self):
        def part():
            return self.random.choice((get, children))(self.random.choice((self.path(), self.parent())))

        return multi_read([part() for _ in range(self.random.randint(1, 6))])

    def draw_rare(self):
        path, any_watch = self.path(), struct.pack(">i", 3)
        return self.random.choice((
            operations.sync(),
            (operations.CREATE2, rawclient.create_record(path, self.value(50))),
            (rawclient.GET_CHILDREN2, rawclient.watch_record(self.parent())),
            (operations.GET_ACL, text(path)),
            (operations.SET_ACL, text(path) + rawclient.acl_list(rawclient.ANYONE) + struct.pack(">i", self.version())),
            (operations.GET_EPHEMERALS, text(self.root)),
            (operations.GET_ALL_CHILDREN_NUMBER, text(self.parent())),
            (operations.REMOVE_WATCHES, text(path) + any_watch),
        ))

    def repetitions(self):
        """With large replies, the highest count exceeds all socket buffers several times."""
        return self.random.choices((3, 10, 50), (5, 3, 2))[0]

    def grow(self):
        return set_data(self.large, self.value(self.random.randint(LARGEST_VALUE // 2, LARGEST_VALUE)))

    def large_reads(self):
        return [self.grow(), *[get(self.large, self.chance(0.3))] * self.repetitions()]

    def large_multi_reads(self):
        reads = multi_read([get(self.large), children(self.root), get(self.large)])
        return [self.grow(), *[reads] * (self.repetitions() // 2)]

    def long_listings(self):
        """Long names make long listings and large events out of few nodes."""
        length = self.random.choice((20, 500, 5000))
        paths = [f"{self.wide}/{number:0{length}d}" for number in range(self.random.randint(50, 150))]
        creates = multi([create(path, flags=self.random.choice((0, EPHEMERAL))) for path in paths])
        return [creates, *[children(self.wide, True)] * self.repetitions(), multi(list(map(delete, paths[::2])))]

    def writes_behind_reads(self):
        """More than the sockets hold, in both directions. Most writes fail, which spares the disks."""
        refused = set_data(self.large, self.value(LARGEST_VALUE), 1 << 30)
        return [self.grow(), *[get(self.large)] * 15, *[refused] * self.random.randint(2, 8), self.grow()]
