"""What every section is given: the servers, the options, and a place for their files."""
import tempfile

from .load import LONGEST_WARM_UP_SECONDS, SIZES, Tools, by_turns, zkload
from .sections.storage import HEAP, fill, zkload_counting_snapshots
from .servers import Ensemble

# At most so many for what repeats itself closely and takes long.
FEW_ROUNDS = 3


class Bench:
    def __init__(self, options, ports, progress, directory):
        self.options = options
        self.servers = options.servers  # name and command, in the order of the columns
        self.rounds, self.seconds, self.is_quick = options.rounds, options.seconds, options.quick
        self.warm_up_seconds = min(LONGEST_WARM_UP_SECONDS, self.seconds)
        self.processors = options.processors
        self.ports, self.progress = ports, progress
        self.directory = directory
        self.tools = Tools(directory)
        self.versions = {}
        self.started = []

    @property
    def few_rounds(self):
        return min(self.rounds, FEW_ROUNDS)

    def pick(self, full, quick):
        return quick if self.is_quick else full

    def folder(self, prefix):
        return tempfile.TemporaryDirectory(prefix=prefix + '-', dir=self.directory)

    def ensemble(self, name, command, size, folder, start=True, settings=(), **more):
        ensemble = Ensemble(name, command, size, folder, self.ports, [*self.options.set, *settings], **more)
        self.started.append(ensemble)
        if self.processors:
            for member in ensemble.members:
                member.see_processors(self.processors)
        if start:
            ensemble.start()
            self.note_version(ensemble)
        return ensemble

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for ensemble in self.started:
            ensemble.kill()

    def note_version(self, ensemble):
        if ensemble.name not in self.versions and ensemble.name != 'floor':
            self.versions[ensemble.name] = ensemble.version()

    def compare(self, topology, cases, label, with_floor=False, **more):
        """Rows of zkload for cases on servers that all run at the same time; see by_turns."""
        size = topology if isinstance(topology, int) else SIZES[topology]
        kinds = list(self.servers.items())
        if with_floor and size == 1:
            kinds.append(('floor', self.tools.path('floor') + ' {port}'))
        if self.options.nodes:
            more['heap'] = HEAP
        with self.folder('compare') as folder:
            up = []
            try:
                for name, command in kinds:
                    up.append(self.ensemble(name, command, size, folder, **more))
                    if self.options.nodes and name != 'floor':
                        fill(self, up[-1], self.options.nodes)
                load = zkload_counting_snapshots if self.options.nodes else zkload
                return by_turns(self.tools, up, cases, self.rounds, self.seconds, self.progress, label, load,
                                self.warm_up_seconds)
            finally:
                for ensemble in up:
                    ensemble.kill()

    def say(self, text):
        self.progress.line(text)
