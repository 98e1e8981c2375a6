"""The thread of every client that keeps writing while a test does something else."""

import contextlib
import threading

import harness

WAIT_SECONDS = 60


class BackgroundWriter:
    """Calls a subclass's `write` repeatedly. An unexpected error ends the thread, and is kept in `fault`."""

    interval_seconds = 0.0
    # Expected errors, after which the writer tries again or ends.
    retries_on: tuple[type[Exception], ...] = ()
    ends_on: tuple[type[Exception], ...] = ()

    def __init__(self):
        self.thread = self.fault = None
        self.ending, self.may_write, self.writing = threading.Event(), threading.Event(), threading.Lock()
        self.may_write.set()

    def start(self):
        self.ending.clear()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self):
        try:
            while self.may_write.wait() and not self.ending.wait(self.interval_seconds):
                with self.writing, contextlib.suppress(*self.retries_on):
                    if self.may_write.is_set():
                        self.write()
        except self.ends_on:
            return
        except Exception as fault:
            self.fault = f"{type(fault).__name__}: {fault}"
            raise

    def written(self):
        return len(self.acknowledged)

    def wait_for_more(self, count=20, seconds=WAIT_SECONDS):
        goal = self.written() + count
        harness.wait_until(lambda: self.written() >= goal or self.fault, seconds, f"that {count} writes succeed")
        assert not self.fault, self.fault

    @contextlib.contextmanager
    def paused(self):
        """No write is in flight inside the block."""
        self.may_write.clear()
        try:
            harness.wait_until(lambda: not self.writing.locked(), WAIT_SECONDS, "that the writer pauses")
            yield
        finally:
            self.may_write.set()

    def stop(self):
        self.ending.set()
        if self.thread:
            self.thread.join(WAIT_SECONDS)
