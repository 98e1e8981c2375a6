"""For random inputs, `--dry-run` says what `import`, `data restore-subtree` and `restore` then do."""
import json
import random
import re
import shutil

import harness
from harness import rawclient
from harness.marks import FULL, only_aviary
from harness.tools import ToolCase

SEEDS = range(150 if FULL else 12)
SMALL_LIMIT = 4000
OPEN = [['cdrwa', 'world', 'anyone']]
# With these, a client without a login cannot create children, advance a counter, write, or create the node at all.
AWKWARD = ([['rwa', 'world', 'anyone']], [['crwa', 'world', 'anyone']], [['cdr', 'world', 'anyone']],
           [['cdrwa', 'auth', '']], [['cdrwa', 'nonsense', 'x']])


def random_paths(draw, count):
    """Parents first, below ''. Some have the names of sequential nodes."""
    paths = ['']
    for _ in range(count):
        name = draw.choice(('a', 'b', 'c', f'item-{draw.randrange(40):010}'))
        paths.append(f'{draw.choice(paths)}/{name}')
    return list(dict.fromkeys(paths))


@only_aviary
class Previews(ToolCase):

    def setUp(self):
        super().setUp()
        self.server = harness.Server((f'jute.maxbuffer={SMALL_LIMIT}', 'maxSessionTimeout=300000', 'snapCount=40',
                                      'autopurge.purgeInterval=0', 'preAllocSize=64', harness.SUPER_DIGEST))
        self.addCleanup(self.server.stop)
        self.client = self.server.start().client(timeout_milliseconds=300_000)
        self.client.authenticate('digest', harness.SUPER_USER)

    def tree(self, path):
        """The data and stat of each node."""
        reply = self.client.call(rawclient.GET_DATA, rawclient.watch_record(path))
        if reply.error:
            return {}
        found = {path: (reply.body.buffer(), reply.body.stat())}
        names = self.client.call(rawclient.GET_CHILDREN2, rawclient.watch_record(path)).body
        for name in [names.text() for _ in range(names.unpack('>i'))]:
            found |= self.tree(f'{path}/{name}')
        return found

    def preview_and_run(self, top, *words):
        """Returns the preview, and the nodes that the run created and overwrote."""
        before = self.tree(top)
        preview = self.run_tool(*words[:-2], '--dry-run', *words[-2:])
        self.assertEqual(before, self.tree(top))
        run = self.run_tool(*words)
        self.assertEqual((preview.returncode, preview.stderr), (run.returncode, run.stderr))
        after = self.tree(top)
        if run.returncode:
            self.assertEqual(before, after)
        self.assertEqual(set(), before.keys() - after.keys())
        created = after.keys() - before.keys()
        overwritten = {path for path in before if before[path][1]['version'] != after[path][1]['version']}

        def creations(tree):
            return sum((stat['cversion'] + stat['numChildren']) // 2 for _, stat in tree.values())
        temporary = creations(after) - creations(before) - len(created - {top})
        self.assertEqual(sum(map(int, re.findall(r'deletes (\d+) temporary', preview.stderr))), temporary)
        return preview, created, overwritten

    def random_lines(self, draw, paths):
        lines = [{'path': path or '/', 'data': f'{draw.random()}', 'acl': OPEN,
                  'createdChildren': draw.choice((0, 0, 0, 30, 30, 400))} for path in paths]
        for line in draw.sample(lines, draw.choice((0, 1, 1))):
            line.update(draw.choice((
                {'acl': draw.choice(AWKWARD)}, {'acl': draw.choice(AWKWARD)}, {'kind': 'container'},
                {'kind': 'ttl', 'ttlMilliseconds': 600_000}, {'data': 'x' * draw.randrange(3900, 4100)},
                {'path': line['path'].rstrip('/') + '/orphan/child'})))
        return [{'format': 2, **line} for line in lines]

    def test_a_dry_run_of_import_predicts_the_real_run(self):
        outcomes = set()
        for seed in SEEDS:
            draw, top = random.Random(seed), f'/import-{seed}'
            paths = random_paths(draw, 10)
            for path in paths[:draw.choice((0, 0, 3, 6))]:
                self.client.create(top + path, b'old', draw.choice((0,) * 9 + (rawclient.EPHEMERAL,)))
            lines = self.random_lines(draw, paths)
            (self.folder / 'nodes').write_text(''.join(json.dumps(line) + '\n' for line in lines))
            options = [option for option in ('--overwrite', '--skip-counters')
                       if draw.random() < (0.8 if option == '--overwrite' else 0.2)]
            with self.subTest(seed=seed):
                preview, created, overwritten = self.preview_and_run(
                    top, 'shell', '-q', '--server', self.server.hosts, 'import', *options, top, 'nodes')
                outcomes.add(preview.returncode)
                if preview.returncode == 0:
                    self.assertEqual([len(created), len(overwritten)], [*map(int, re.findall(r'\d+', preview.stdout))])
                    self.assertEqual({top + line['path'].rstrip('/'): line['data'].encode() for line in lines},
                                     {path: data for path, (data, _) in self.tree(top).items()
                                      if path in created | overwritten})
        self.assertEqual({0, 1}, outcomes)

    def change(self, draw, top, count):
        """Makes random writes, and returns the zxids of those that succeed."""
        zxids = []
        for path in random_paths(draw, count):
            acl = draw.choice((rawclient.ANYONE,) * 12 + ([(1, 'world', 'anyone')],))
            replies = [self.client.create(top + path, b'%d' % draw.randrange(3), acl=acl)]
            if replies[0].error:
                replies.append(draw.choice((
                    lambda path=path: self.client.call(rawclient.DELETE, rawclient.version_record(top + path)),
                    lambda path=path: self.client.call(rawclient.SET_DATA, rawclient.set_record(top + path, b'set')),
                ))())
            zxids += [reply.zxid for reply in replies if not reply.error]
        return zxids

    def test_a_dry_run_of_restore_subtree_predicts_the_real_run(self):
        actions = set()
        for seed in SEEDS:
            draw, top = random.Random(seed), f'/subtree-{seed}'
            zxid = draw.choice(self.change(draw, top, 12)[-4:])
            self.change(draw, top, 12)
            for path in sorted(self.tree(top), reverse=True):
                if draw.random() < 0.5:
                    self.client.call(rawclient.DELETE, rawclient.version_record(path))
            options = [option for option in ('--overwrite', '--skip-counters', f'--auth=digest:{harness.SUPER_USER}')
                       if draw.random() < 0.5]
            with self.subTest(seed=seed):
                preview, created, overwritten = self.preview_and_run(
                    top, 'data', 'restore-subtree', '--json', '--server', self.server.hosts, '--to-zxid', hex(zxid),
                    *options, self.server.configuration, top)
                listed = [json.loads(line) for line in preview.stdout.splitlines()]
                for action, paths in (('create', created), ('overwrite', overwritten)):
                    self.assertEqual(paths, {each['path'] for each in listed if each['action'] == action})
                actions |= {each['action'] for each in listed}
        self.assertEqual({'create', 'overwrite', 'keep'}, actions)

    def test_a_dry_run_of_restore_predicts_the_real_run(self):
        draw = random.Random(0)
        self.client.create('/owned', flags=rawclient.EPHEMERAL)
        zxids = [zxid for _ in range(8) for zxid in self.change(draw, '/app', 15)]
        self.ends(0, 'backup', '--all', self.server.configuration, 'backup')
        outcomes = set()
        for seed in SEEDS:
            draw = random.Random(seed)
            options = [*draw.choice(((), ('--to-zxid', hex(draw.choice(zxids))), ('--to-zxid', hex(zxids[-1] + 99)))),
                       *draw.choice(((), ('--subtree', '/app/a'), ('--subtree', '/app', '--as', '/old/app'))),
                       *draw.choice((('--epoch', 50_000 + seed), ('--keep-zxid',))),
                       *draw.choice(((), ('--drop-ephemerals',)))]
            shutil.rmtree(self.folder / 'new', ignore_errors=True)
            with self.subTest(seed=seed, options=options):
                preview = self.run_tool('restore', 'backup', 'new', '--json', '--dry-run', *options)
                self.assertFalse((self.folder / 'new').exists())
                run = self.run_tool('restore', 'backup', 'new', '--json', *options)
                self.assertEqual((preview.returncode, preview.stderr), (run.returncode, run.stderr))
                outcomes.add(run.returncode)
                if run.returncode:
                    self.assertFalse((self.folder / 'new').exists())
                    continue
                promised = json.loads(preview.stdout)
                self.assertEqual({**promised, 'written': True}, json.loads(run.stdout))
                found = self.value('data', 'verify', 'new')
                for key in ('digest', 'nodes', 'ephemerals', 'dataBytes', 'sessions'):
                    self.assertEqual(promised[key], found[key], key)
        self.assertEqual({0, 1}, outcomes)
