"""The runs of Scripts/campaign histories, one after the other, and what they come to."""
import pathlib
import shutil
import statistics
import sys
import tempfile
import time

import harness
from campaigns.histories.base import Base
from campaigns.histories.choices import Choices
from campaigns.histories.judgement import judge
from campaigns.histories.run import Run

WIDTH = 110


class Series:

    def __init__(self, members=3, sizes=None, keep=False):
        self.members, self.sizes, self.keep = members, sizes, keep
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix='aviary-histories-'))
        self.bases = {}
        self.count = self.stayed_out = 0
        self.failed, self.leader_after = [], []
        self.began = time.monotonic()

    def base(self, nodes):
        if nodes not in self.bases:
            directory = self.directory / f'base-{nodes}'
            directory.mkdir()
            self.bases[nodes] = Base(nodes, directory)
        return self.bases[nodes]

    def run(self, kind, seed):
        """The complaints, and a line that sums it up."""
        choices = Choices(kind, seed, self.members, **({'sizes': self.sizes} if self.sizes else {}))
        base, began = self.base(choices.nodes), time.monotonic()
        directory = self.directory / f'{kind}-{seed}'
        run = Run(choices, base, directory)
        try:
            run.run()
            if not run.complaints:
                judge(run)
        except (harness.TooLong, harness.StartRefused, AssertionError, OSError) as error:
            run.complain(f'{type(error).__name__}: {error}')
        finally:
            run.stop()
        self.count += 1
        self.stayed_out += bool(run.out)
        self.leader_after += run.leader_after
        if run.complaints:
            self.failed.append(f'{kind} {seed}')
        elif not self.keep:
            shutil.rmtree(directory)
        out = f'; {", ".join(map(str, sorted(run.out)))} out' if run.out else ''
        waits = ', '.join(f'{seconds:.1f}' for seconds in run.leader_after) or 'none'
        return run.complaints, f'{choices}{out}; leader after {waits} s; {time.monotonic() - began:.1f} s'

    def progress(self, of):
        """On a terminal, one line that says how far it is."""
        if sys.stdout.isatty():
            seconds = time.monotonic() - self.began
            left = seconds / self.count * (of - self.count) if self.count else 0
            line = f'{self.count} of {of} runs, {len(self.failed)} failed, {seconds:.0f} s, {left:.0f} s to go'
            print(line.ljust(WIDTH)[:WIDTH], end='\r', flush=True)

    def summary(self):
        waits = self.leader_after or [0.0]
        text = (f'{self.count} runs in {time.monotonic() - self.began:.0f} s, {len(self.failed)} failed; in '
                f'{self.stayed_out} a member stayed out; a leader came {statistics.median(waits):.2f} s after '
                f'one was possible (median; longest {max(waits):.2f} s)')
        if self.failed:
            text += f'\nfailed: {", ".join(self.failed)}'
        if self.failed or self.keep:
            text += f'\nlogs and data: {self.directory}'
        return text

    def stop(self):
        """Keeps what shows why a run failed, and not the data that each began with."""
        if not self.failed and not self.keep:
            return shutil.rmtree(self.directory, ignore_errors=True)
        for nodes in self.bases:
            shutil.rmtree(self.directory / f'base-{nodes}', ignore_errors=True)
