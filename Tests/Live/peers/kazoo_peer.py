"""Takes part in one of kazoo's recipes: the same words and lines as those of RecipePeer."""
import statistics
import sys
import threading
import time

import harness  # noqa: F401  (applies the option --tls to kazoo)
from kazoo.client import KazooClient

HOSTS, RECIPE, PATH = sys.argv[1:4]
WORDS = sys.argv[4:]


def say(line):
    print(line, flush=True)


def party(client):
    kind = client.ShallowParty if WORDS[0] == 'shallow' else client.Party
    return kind(PATH, WORDS[1] if len(WORDS) > 1 else None)


def join(client):
    member = party(client)
    member.join()
    say('in')
    sys.stdin.readline()
    member.leave()


def members(client):
    say(' '.join(sorted(f'{member}=' for member in party(client))))


def barrier(client):
    say('waits')
    client.Barrier(PATH).wait()


def double(client):
    both = client.DoubleBarrier(PATH, int(WORDS[0]))
    for turn in range(int(WORDS[1])):
        both.enter()
        say(f'in {turn}')
        sys.stdin.readline()
        both.leave()
        say(f'out {turn}')
        sys.stdin.readline()


def put(client):
    for item in WORDS[1:]:
        client.Queue(PATH).put(item.encode())


def take(client):
    queue = client.Queue(PATH)
    for _ in range(int(WORDS[1])):
        while (item := queue.get()) is None:
            time.sleep(0.01)
        say(item.decode())


def count(client):
    counter = client.Counter(PATH, support_curator=WORDS[0] == 'int32')
    for _ in range(int(WORDS[1])):
        counter += 1
    say(counter.value)


def handover(client):
    """COUNT. Prints two medians in microseconds."""
    rounds = int(WORDS[0])
    other = KazooClient(HOSTS)
    other.start()
    client.create(PATH)
    times = []
    for number in range(rounds):
        created = threading.Event()
        client.exists(f'{PATH}/{number}', watch=lambda event, created=created: created.set())
        start = time.perf_counter()
        other.create_async(f'{PATH}/{number}')
        created.wait()
        times.append(time.perf_counter() - start)
    say(f'notification {statistics.median(times) * 1e6:.0f}')
    ends, times, finished = [], [], threading.Event()

    def contend(session):
        lock = session.Lock(f'{PATH}/lock', 'x')
        for _ in range(rounds):
            with lock:
                if ends:
                    times.append(time.perf_counter() - ends.pop())
                while len(lock.contenders()) < 2 and not finished.is_set():
                    time.sleep(0.001)
                # The watch of the one who waits is set a moment later.
                time.sleep(0.003)
                if not finished.is_set():
                    ends.append(time.perf_counter())
        finished.set()

    threads = [threading.Thread(target=contend, args=(session,)) for session in (client, other)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    say(f'handover {statistics.median(times) * 1e6:.0f}')
    other.stop()


if __name__ == '__main__':
    zk = KazooClient(HOSTS)
    zk.start()
    globals()[RECIPE](zk)
    say('done')
    zk.stop()
