"""What Scripts/bench makes of numbers: python3 -m unittest discover Benchmarks. Nothing is measured."""
import contextlib
import io
import os
import re
import shutil
import socket
import socketserver
import struct
import subprocess
import sys
import tempfile
import threading
import types
import unittest
import unittest.mock
import xml.dom.minidom

from comparison import __main__ as program, pages, results, steal
from comparison.bench import Bench
from comparison.features import measure, rows as feature_rows, traffic
from comparison.features.inputs import Inputs
from comparison.features.relay import Relay
from comparison.load import checked, complaint, median
from comparison.options import BENCHMARKS, DOCS, parse
from comparison.pages import features as features_page, overview
from comparison.plot import lines, rows
from comparison.plot.scale import Linear, Log, label
from comparison.sections import UNITS, failover, memory, neighbours, tls
from comparison.servers import Failed
from comparison.sites import draw, goals

SERVERS = ('aviary', 'apache')
FAILED = [{'failed': 'it broke'}]


def row(value):
    keys = ('ops_per_s', 'p50_us', 'p99_us', 'p999_us', 'max_us', 'cpu_us_per_op', 'seconds', 'rss_mb', 'gap_ms',
            'operations', 'reads', 'kib', 'cpu_seconds', 'cpu_ms_per_s')
    return {key: value for key in keys} | {'session_kept': True, 'lost_writes': 0}


def each(value=7.0, servers=SERVERS):
    return {name: [row(value), row(value * 2), row(value * 3)] for name in servers}


def broken():
    return {'aviary': FAILED, 'apache': [row(5.0)]}


def found(unit):
    """Results of a unit in its shape, with a server that failed in one place."""
    if unit in ('headline', 'four-loops'):
        return {figure.unit: found(figure.unit) for figure in overview.FIGURES}
    kind = unit.removesuffix('-single').removesuffix('-ensemble')
    memory = {what: {'0': 20.0, '1000': 30.0} for what in ('nodes', 'watches', 'sessions')}
    shapes = {
        'workloads': {'get': each(servers=(*SERVERS, 'floor')), 'create': broken()},
        'connections': {w: {'1': each(), '1000': broken()} for w in ('get', 'set')},
        'reads': {'0': each(), '100': broken()},
        'tls': {'cpu': {'get, TLS': each(), 'get, plain': broken()}, 'idle': each()},
        'memory': {name: [memory] for name in SERVERS},
        'start': {'0': {'snapshot': each()}, '1000': {'logs': each(), 'snapshot': each()}},
        'gaps': {'nodes': 5, 'storm': 6, 'children': 7,
                 'gaps': {'rest': each(), 'snapshot': broken(), 'storm': each(), 'listing': each()}},
        'ten-million': {'nodes': 1024, 'heap': '8g', 'servers': {
            'aviary': {'empty_mb': 20.0, 'held': 1024, 'rss_mb': 21.0, 'start_seconds': 2.0},
            'apache': {'empty_mb': 80.0, 'held': 512, 'out_of_memory': True}}},
        'site': {'nodes': 4000, 'mix': each() | {'apache': each(28.0)['apache'], 'old': FAILED}, 'quota': {
            'aviary': {'without': [dict.fromkeys(('create', 'set', 'delete'), 2.0)],
                       'with': [{'create': 2.2, 'set': 3.0, 'delete': 2.0}]}}},
        'quiet-site': {'sessions': 5000, 'writes_per_second': 100, 'loads': {
            'both': each(), 'pings': broken(), 'writes': each() | each(3.5, ['floor'])}},
        'site-start': {'1000': {'start': each(), 'join': each() | {'apache': each(14.0)['apache']}}},
        'neighbours': {'nodes': 2000, 'neighbours': {
            'flood-reads': {'aviary': [row(1000) | {'load_ops_per_s': 90}],
                            'apache': [row(4000) | {'load_ops_per_s': 30}]},
            'close-ephemerals': {'aviary': [row(5000)], 'apache': [row(9000), *FAILED]}},
            'large_close': {'nodes': 9000, 'servers': {
                'aviary': {'gap_ms': 12.5, 'election': True, 'sessions': 3, 'sessions_lost': 1}}}},
        'large-machine': {'workloads': {'get': each(), 'create': broken()}, 'floods': {'flood-reads': each(500)}},
        'etcd': {'set': {'aviary': [row(2.0)], 'etcd': [row(8.0) | {'load_cores': 0.25}]},
                 'get': {'aviary': [row(2.0)], 'etcd': FAILED}},
        'failover': {'kill': each(), 'freeze': each()},
        'saturation': {'3': {'100': each(), '0': broken()}, '5': {'100': each(), '0': each()}},
        'creates': {'3': {'1': each(), '10': broken()}},
        'barriers': {'50': {'200': {s: [row(3.0)] for s in SERVERS}, '400': broken()}},
    }
    return shapes[kind]


def document(unit):
    machine = {'processor': 'P', 'cores': 2, 'memory_gib': 1, 'kernel': '6.1', 'file_system': 'ext4', 'java': '17'}
    return {'unit': unit, 'quick': False, 'rounds': 3, 'seconds': 1.0, 'machine': machine, 'processors': 16,
            'versions': {'aviary': '1.0', 'apache': '3.8.0'}, 'results': found(unit)}


class Page(unittest.TestCase):
    def setUp(self):
        self.out = tempfile.mkdtemp()
        self.addCleanup(shutil.rmtree, self.out)

    def write(self, units=UNITS):
        for unit in units:
            results.save(self.out, unit, document(unit))
        with open(pages.write(self.out, DOCS)) as f:
            return f.read()

    def test_every_unit_has_its_place_and_every_picture_is_there(self):
        text = self.write()
        self.assertNotIn('Not measured', text)
        pictures = re.findall(r'!\[.*?\]\((.*?)\)', text)
        appendix = self.files()['tables.md'].decode()
        for unit in set(UNITS) - {'headline'}:
            self.assertTrue(f'<!-- bench:{unit} ' in text or f'<a id="{unit}">' in appendix, unit)
        pictures += [f'benchmarks/{name}' for name in re.findall(r'!\[.*?\]\((.*?)\)', appendix)]
        self.assertEqual(18, len(pictures))
        for picture in pictures:
            xml.dom.minidom.parse(os.path.join(self.out, picture))

    def test_the_same_numbers_make_the_same_bytes(self):
        first = self.write(), self.files()
        self.assertEqual(first, (self.write(), self.files()))

    def files(self):
        folder = os.path.join(self.out, 'benchmarks')
        found = {}
        for name in os.listdir(folder):
            with open(os.path.join(folder, name), 'rb') as f:
                found[name] = f.read()
        return found

    def test_a_unit_without_data_is_not_measured(self):
        text = self.write(['start'])
        parts = dict(re.findall(r'<!-- bench:(\S+) .*?-->\n(.*?)\n<!-- bench end -->', text, re.S))
        self.assertEqual(set(parts) - {'start', 'summary', 'machine'},
                         {unit for unit, part in parts.items() if part == 'Not measured.'})
        self.assertEqual(len(overview.FIGURES), parts['summary'].count('| not measured |'))

    def test_the_large_machine_has_one_section_which_names_the_real_cores(self):
        self.assertNotIn('bench:large-machine', self.write([]))
        text = self.write(['large-machine'])
        self.assertRegex(text, 'sees 16 processors.*share 2 real cores')
        self.assertIn('| floods reads | 1 | 1 |', text)
        with open(pages.write(self.out, self.out)) as f:
            self.assertEqual(text, f.read())

    def test_the_page_in_docs_is_what_its_json_files_give(self):
        shutil.copytree(os.path.join(DOCS, 'benchmarks'), os.path.join(self.out, 'benchmarks'))
        with open(os.path.join(DOCS, 'benchmarks.md')) as f:
            self.assertEqual(f.read(), self.write([]), 'run Scripts/bench --render')
        with open(os.path.join(DOCS, pages.APPENDIX), 'rb') as f:
            self.assertEqual(f.read(), self.files()['tables.md'], 'run Scripts/bench --render')

    def test_each_unit_states_its_own_versions(self):
        for unit in UNITS:
            self.assertIn('Aviary 1.0 and Apache 3.8.0. ', pages.summary(document(unit)))
        newer = document('start') | {'versions': {'apache': '3.9.5', 'aviary': '2.0'}, 'date': '2026-01-02'}
        self.assertIn('Aviary 2.0 and Apache 3.9.5, 2026-01-02. ', pages.summary(newer))

    def test_the_summary_shows_the_spread_and_the_rounds_of_each_figure(self):
        documents = dict.fromkeys(UNITS) | {
            'workloads-single': document('workloads-single'),
            'tls': document('tls'),
            'failover': document('failover') | {'quick': True}}
        text = overview.part(documents)
        self.assertIn('| pipelined gets per second, one server | 14 (7–21) | 14 (7–21) | 1 | 3 of 1 s |', text)
        self.assertIn('get without TLS, µs | - | 5 | - |', text)
        self.assertIn('is killed, ms | not measured |', text)

    def test_the_summary_plot_inverts_costs_and_not_rates(self):
        measured = document('headline')
        measured['results']['workloads-ensemble'] = {'set': {'aviary': [row(8.0)], 'apache': [row(2.0)]}}
        with unittest.mock.patch.object(rows, 'plot') as plot:
            overview.picture(measured, pages.Plots())
        marks = plot.call_args.args[2]
        self.assertEqual({'aviary': [4]}, marks['pipelined sets per second, three servers'])
        self.assertEqual({'aviary': [0.25]}, marks['CPU per pipelined set, three servers'])

    def test_the_page_has_no_dates_and_no_earlier_release(self):
        with open(os.path.join(DOCS, 'benchmarks.md')) as f:
            self.assertNotRegex(f.read(), r'20\d\d-\d\d-\d\d')
        for unit in UNITS:
            versions = (results.load(DOCS, unit) or {}).get('versions', {})
            self.assertLessEqual(set(versions), {'aviary', 'apache', 'etcd'})

    def test_neighbours_show_ratios_failures_and_the_large_close(self):
        text = pages.summary(document('neighbours-ensemble'))
        self.assertIn('| floods reads | 1 | 1 | 90 | 4 | 4 | 30 | 0.25 | 0.25 | 3 |', text)
        self.assertIn('ephemeral nodes | 5 | 5 | - | - | - | - | - | - | - |', text)
        self.assertIn('Apache failed while the neighbour closes a session with 2,000 ephemeral nodes: it broke.', text)
        self.assertIn('| Aviary | 12.5 | yes | 1 of 3 |', text)

    def test_a_large_site_is_compared_with_every_other_server(self):
        text = pages.summary(document('site-single'))
        self.assertIn('| Apache | 56 | 0.25 | 56 |\n| old | - | - | - |', text)
        self.assertIn('| Aviary | 2, 2.2: 1.1 | 2, 3: 1.5 | 2, 2: 1 |', text)
        self.assertIn('| join | 1,000 | 14 / 28 | 0.5 |', pages.summary(document('site-start')))

    def test_only_the_writes_of_the_quiet_site_have_a_floor(self):
        text = pages.summary(document('quiet-site'))
        self.assertIn('| only 100 writes a second | 14 | 14 | 1 | 7 | 2 |', text)
        self.assertIn('| only 5,000 idle sessions | - | 5 | - | - | - |', text)

    def test_running_out_of_memory_is_a_result(self):
        text = pages.summary(document('ten-million'))
        self.assertIn('| Aviary | 1,024 | 21 | 1,024 | 2 |', text)
        self.assertIn('| Apache | out of memory after 512 | - | - | - |', text)
        self.assertEqual([], results.complaints(found('ten-million')))

    def test_etcd_is_shown_with_the_cost_of_its_load_generator(self):
        text = pages.summary(document('etcd-single'))
        self.assertIn('| set | 2 | 2 | 2 | 2 | 8 | 8 | 8 | 8 | 0.25 | 0.25 | 0.25 | 0.25 |', text)
        self.assertIn('at most 25 % of one core', text)

    def test_a_failed_run_is_a_dash_and_is_complained_of(self):
        self.assertIn('| create | - | - | - | 5 | 5 | 5 | - | - | - | - |', pages.summary(document('workloads-single')))
        self.assertEqual(['u create aviary: it broke'], results.complaints(found('workloads-single'), 'u'))


class Headline(unittest.TestCase):
    """The whole unit, with stand-ins for the servers and the load generators."""

    def measure(self, *words):
        """The page, and the seconds of each load on Apache."""
        out = tempfile.mkdtemp()
        self.addCleanup(shutil.rmtree, out)
        loads = []

        def load(server, seconds):
            if server.name == 'apache':
                loads.append(seconds)
            return row(2.0 if server.name == 'aviary' else 8.0) | {'seconds': seconds}

        @contextlib.contextmanager
        def secure(_bench, name, *_):
            server = types.SimpleNamespace(name=name)
            server.load = server.cost = lambda *arguments: load(server, arguments[-1])['cpu_us_per_op']
            yield server

        def ensemble(_bench, name, *_, **__):
            up = unittest.mock.MagicMock()
            up.name, up.__enter__.return_value = name, up
            return up

        chosen = parse(['--only', 'headline', '--out', out, *words])
        progress = unittest.mock.Mock(elapsed=lambda: 0)
        stand_ins = (
            unittest.mock.patch.object(Bench, 'ensemble', ensemble),
            unittest.mock.patch('comparison.bench.zkload', lambda _tools, up, _words, seconds: load(up, seconds)),
            unittest.mock.patch.object(tls, 'Server', secure),
            unittest.mock.patch.object(memory, 'fill'),
            unittest.mock.patch.object(memory, 'settled', return_value=30.0),
            unittest.mock.patch.object(failover, 'one_round', return_value=row(9.0)),
            unittest.mock.patch('comparison.machine.describe', return_value=document('tls')['machine']),
            contextlib.redirect_stdout(io.StringIO()))
        results.save(out, 'workloads-single', document('workloads-single'))
        with contextlib.ExitStack() as stack:
            for stand_in in stand_ins:
                stack.enter_context(stand_in)
            self.assertEqual([], program.measure('headline', chosen, Bench(chosen, None, progress, out)))
        with open(os.path.join(out, 'benchmarks.md')) as f:
            return f.read(), loads

    def test_one_run_gives_every_figure_of_the_summary(self):
        text, _ = self.measure()
        self.assertNotIn('| not measured |', text)
        self.assertNotIn(overview.FROM_SECTIONS, text)
        self.assertEqual(9, text.count('| 2 (2–2) | 8 (8–8) | 0.25 | 5 of 5 s |'))
        self.assertIn('million nodes, MiB | 30 (30–30) | 30 (30–30) | 1 | 5 |', text)
        self.assertIn('is killed, ms | 9 (9–9) | 9 (9–9) | 1 | 5 |', text)

    def test_shorter_options_still_give_a_warm_up_and_five_rounds_of_five_seconds(self):
        _, loads = self.measure('--rounds', '1', '--seconds', '1')
        self.assertEqual([seconds for cases in (2, 3, 4) for seconds in [10] * cases + [5] * 5 * cases], loads)

    def test_a_quick_run_is_short_and_gives_no_figures(self):
        text, loads = self.measure('--quick')
        self.assertEqual({0.5}, set(loads))
        self.assertEqual(len(overview.FIGURES), text.count('| not measured |'))


class Numbers(unittest.TestCase):
    def test_a_run_that_says_nothing_is_a_failure(self):
        good = {'ops_per_s': 5, 'seconds': 3.1}
        self.assertEqual(good, checked(good, 3))
        self.assertIn('failed', checked({'ops_per_s': 0, 'seconds': 3}, 3))
        self.assertIn('failed', checked({'ops_per_s': 5, 'seconds': 9}, 3))
        self.assertEqual({'failed': '2 errors'}, checked(good | {'errors': 2}, 3))
        self.assertEqual('2 errors', complaint({'errors': 2, 'lost': 0}))
        self.assertEqual(2, median([{'k': 1}, {'k': 2}, {'k': 9}], 'k'))
        self.assertIsNone(median([{'k': 1}, *FAILED], 'k'))

    def test_scales_place_everything_inside(self):
        for values in ([1, 1000], [0, 10, 1e6], [5], [0], [0.031, 0.9], [20, 26.6, 159]):
            for scale in (Linear(values), Log(values)):
                places = [scale.place(v) for v in (*values, *scale.ticks)]
                self.assertTrue(all(-1e-9 <= p <= 1 + 1e-9 for p in places), (scale, values, places))
                self.assertEqual(sorted(scale.ticks), scale.ticks)
                self.assertGreaterEqual(len(scale.ticks), 2)

    def test_labels_are_short(self):
        self.assertEqual(['0', '0.05', '1.5k', '2M'], [label(v) for v in (0, 0.05, 1500, 2e6)])

    def test_there_is_no_plot_of_nothing(self):
        empty = lines.Panel('p', lines.Axis('x'), lines.Axis('y'), {'aviary': []})
        self.assertIsNone(lines.plot('t', [empty]))
        self.assertIsNone(rows.plot('t', 'x', {'a': {'aviary': []}}, {}))


class Steal(unittest.TestCase):
    def share(self, before, after):
        with tempfile.NamedTemporaryFile('w') as stat:
            stat.write(before)
            stat.flush()
            meter = steal.StealMeter(stat.name)
            stat.seek(0)
            stat.write(after)
            stat.flush()
            return meter.share()

    def test_it_is_a_share_of_the_busy_time(self):
        self.assertEqual(0.25, self.share('cpu 5 0 5 9 0 0 0 7 0 0', 'cpu 55 0 30 900 40 0 0 32 0 0'))

    def test_unknown_is_not_shown_as_none_stolen(self):
        self.assertEqual('', steal.note(self.share('', '')))

    def quietest(self, shares, row):
        meters = iter([types.SimpleNamespace(share=lambda share=share: share) for share in shares])
        return steal.quietest(lambda: row, lambda: next(meters))

    def test_a_noisy_round_is_repeated(self):
        self.assertEqual(0.04, self.quietest([0.3, 0.04, 0.0], {})['steal'])
        self.assertEqual(0.1, self.quietest([0.3, 0.2, 0.1, 0.4, 0.2, 0.3, 0.0], {})['steal'])

    def test_a_failure_is_not_repeated(self):
        self.assertEqual({'failed': 'lost', 'steal': 0.3}, self.quietest([0.3, 0.0], {'failed': 'lost'}))

    def test_a_noisy_run_is_marked(self):
        self.assertEqual('CPU steal 2.0 %.', steal.note(0.02))
        self.assertIn('unreliable', steal.note(0.2))


class Neighbours(unittest.TestCase):
    def test_servers_take_turns_and_one_that_failed_sits_out(self):
        calls = []

        def site(name, *outcomes):
            remaining = iter(outcomes)
            return types.SimpleNamespace(name=name, measure=lambda *_: calls.append(name) or next(remaining))

        bench = types.SimpleNamespace(rounds=3, seconds=1, say=lambda _: None)
        sites = [site('a', row(1), row(2), row(3)), site('b', row(4), *FAILED)]
        self.assertEqual({'a': [row(1), row(2), row(3)], 'b': [row(4), *FAILED]},
                         neighbours.compare(bench, sites, 'close-ephemerals'))
        self.assertEqual(['a', 'b', 'b', 'a', 'a'], calls)


class Features(unittest.TestCase):
    def page(self, found):
        """`found` has the figures of Aviary and of Apache at both sizes, by row."""
        def samples(figure):
            return [{'cpu_us_per_op': figure}] if isinstance(figure, int) else figure

        measured = {name: {str(size): dict(zip(SERVERS, map(samples, figures)))
                           for size, figures in zip(feature_rows.ROWS[name].sizes, zip(*servers))}
                    for name, servers in found.items()}
        return features_page.summary(
            document('tls') | {'results': measured, 'seed': 5, 'servers': SERVERS, 'apache': 'apache'})

    def test_a_row_just_within_its_goals_meets_them(self):
        self.assertIn('| 2→3 | 4→6 | 1.5 | 0.5→0.5 | met |', self.page({'get': [(2, 3), (4, 6)]}))

    def test_the_verdict_names_each_missed_goal(self):
        text = self.page({'get': [(2, 2), (3, 9)], 'get-ipv6': [(2, 5), (50, 50)], 'set-watches': [(2, 2), (1, 1)]})
        self.assertEqual(['**Apache**', 'met', '**growth, twice-get**'], re.findall(r'→\S+ \| ([^|→]+) \|$', text, re.M))

    def test_a_failure_is_no_number_and_a_goal_that_was_not_checked_is_not_met(self):
        text = self.page({'get': [(2, FAILED), (8, 8)], 'set': [(2, 2), (FAILED, 8)], 'sync': [(2, 2)]})
        self.assertRegex(text, r'\| get \|.* request \| \*\*failed\*\* \|.*\| \*\*failed\*\* \|\n')
        self.assertEqual(2, text.count('| unknown |'))
        self.assertIn('Aviary failed in get at 5000: it broke.', text)

    def test_round_trips_have_a_limit(self):
        def page(count):
            return self.page({'tree': [([{'cpu_us_per_op': 2, 'round_trips': count}], 2)]})

        self.assertIn('| 60/- | met |', page(60))
        self.assertIn('| 61/- | **round-trips** |', page(61))

    def test_the_cost_of_a_process_without_nodes_is_subtracted(self):
        def reduced(tiny):
            return measure.without_fixed_cost({'a': [{'cpu_us_per_op': 12}]}, 110, {'a': tiny})['a']

        self.assertEqual([{'cpu_us_per_op': 3.2, 'fixed_us': 1000}], reduced([{'cpu_us_per_op': 100}]))
        self.assertIsNone(reduced([{'cpu_us_per_op': 200}])[0]['cpu_us_per_op'])
        self.assertEqual(FAILED, reduced(FAILED))

    def test_the_relay_counts_a_round_trip_for_each_wait(self):
        class Echo(socketserver.BaseRequestHandler):
            def handle(self):
                while data := self.request.recv(100):
                    self.request.sendall(data)

        with socketserver.TCPServer(('127.0.0.1', 0), Echo) as server:
            threading.Thread(target=server.handle_request, daemon=True).start()
            relay = Relay(server.server_address[1])
            with relay.running(), socket.create_connection(relay.server_address, 10) as client, client.makefile('rb') as file:
                for requests in (b'a', b'bcd', b'ef'):
                    client.sendall(requests)
                    self.assertEqual(requests, file.read(len(requests)))
        self.assertEqual(3, relay.round_trips)

    def test_a_seed_determines_the_inputs(self):
        def drawn(seed):
            inputs = Inputs(seed)
            return inputs.tree('/top', 300), inputs.acl(20, 'ipv6')

        self.assertEqual(drawn('a'), drawn('a'))
        self.assertNotEqual(drawn('a'), drawn('b'))
        self.assertEqual([300, 20], [len(set(each)) for each in drawn('a')])

    def test_only_successful_replies_count_as_work(self):
        def play(error, body):
            near, far = socket.socketpair()
            with near, far:
                far.sendall(struct.pack('>iiqi', 16 + len(body), 1, 0, error) + body)
                request = traffic.multi([traffic.delete('/a')])
                traffic.play([traffic.batch(unittest.mock.Mock(socket=near), [request])])

        play(0, bytes(18))
        for error, body in ((-102, b''), (0, bytes(22)), (0, bytes(9))):
            with self.assertRaises(Failed):
                play(error, body)

    def test_a_failed_trial_reports_its_first_error_and_the_others_go_on(self):
        def fail(why):
            raise Failed(why)

        def samples(trial):
            if trial.build.name == 'apache':
                trial.callback(fail, 'no clean-up')
                fail('it broke')
            yield from [{'cpu_us_per_op': 1}] * 5

        builds = [types.SimpleNamespace(name=name) for name in SERVERS]
        self.assertEqual({'aviary': [{'cpu_us_per_op': 1}] * 2, 'apache': FAILED},
                         measure.compare(builds, feature_rows.Row('r', 1, '', '', samples), 1, 0, 2))

    def test_rows_are_chosen_by_pattern_with_their_baselines(self):
        chosen = parse(['--only', 'features', '--rows', 'get-ip*,start-*'])
        self.assertEqual(['get', 'get-ipv4', 'get-ipv6', 'start-log', 'start-snapshot'], [r.name for r in chosen.features])
        with self.assertRaises(SystemExit), contextlib.redirect_stderr(io.StringIO()):
            parse(['--only', 'features', '--rows', 'got'])

    def test_only_a_whole_run_beside_apache_replaces_the_page(self):
        whole = ['--only=features', '--server=aviary', '--server=old=old server {cfg}', '--server=apache']
        self.assertEqual(BENCHMARKS, parse(whole).features_out)
        for words in (whole[:-1], [*whole, '--quick'], [*whole, '--rows=get']):
            self.assertNotEqual(BENCHMARKS, parse(words).features_out)


class Sites(unittest.TestCase):
    site = draw.Site(1, 1, False, 1024, 6, 1500, (draw.Group(10, 1000, 100, 1, 100, 20),))

    def run_of(self, limited=0, apache=(), **own):
        figures = {'lost': 0, 'errors': 0, 'timeouts': 0, 'first_ms': 30.0, 'median_ms': 30.0, 'p99_ms': 40.0}
        return {'aviary': {'groups': [figures | own], 'limited_sockets': limited, 'cores': 0.1},
                'apache': {'groups': [figures | dict(apache)], 'limited_sockets': 0, 'cores': 0.2},
                'old': {'groups': [figures], 'limited_sockets': 0, 'cores': 0.1}}

    def missed(self, *runs, site=site):
        return sorted(goal for _, goal in goals.lasting_misses(site, runs, 'apache'))

    def test_seeds_repeat_their_sites_and_reach_the_ends_of_every_range(self):
        sites = [draw.draw(seed) for seed in range(400)]
        groups = [group for site in sites for group in site.groups]
        self.assertEqual(sites[7], draw.draw(7))
        self.assertEqual(2 * 2 * 3 * 2 * 3, len({site[1:6] for site in [*sites, *map(draw.draw, range(400, 800))]}))
        for key, most in (('clients', 1000), ('value_bytes', 1_000_000), ('pause_ms', 5000), ('trip_ms', 80)):
            self.assertTrue(0.9 * most <= max(getattr(group, key) for group in groups) <= most, key)
        for site in sites:
            self.assertLessEqual(sum(group.cores(site.members, site.has_tls) for group in site.groups), 0.7)

    def test_a_median_misses_only_if_it_does_so_again(self):
        self.assertEqual([], self.missed(self.run_of(median_ms=32.9)))
        self.assertEqual([], self.missed(self.run_of(median_ms=34), self.run_of()))
        self.assertEqual(['median of apache'], self.missed(self.run_of(median_ms=34), self.run_of(median_ms=38)))
        self.assertEqual(['median of apache', 'median of old'], self.missed(self.run_of(median_ms=None)))

    def test_one_timeout_or_loss_misses_unless_apache_has_one_too(self):
        self.assertEqual(['lost', 'timeouts'], self.missed(self.run_of(timeouts=1, lost=1), self.run_of()))
        self.assertEqual([], self.missed(self.run_of(timeouts=1, lost=1, apache={'timeouts': 1, 'lost': 1})))

    def test_only_a_small_server_may_use_up_its_budget_and_even_that_may_lose_nobody(self):
        small = self.site._replace(limit_mib=256)
        self.assertEqual([], self.missed(self.run_of(limited=1, median_ms=99, timeouts=1), site=small))
        self.assertEqual(['lost'], self.missed(self.run_of(limited=1, lost=1), site=small))
        self.assertEqual(['budget'], self.missed(self.run_of(limited=1)))

    def test_the_ratio_leaves_out_the_round_trip(self):
        runs = [(self.site, self.run_of(p99_ms=p99)) for p99 in (25, 40)]
        self.assertAlmostEqual(0.5, goals.mean_ratio(runs, 'apache', 'p99_ms'))

    def test_timeouts_that_the_kernel_does_not_count_are_not_shown_as_none(self):
        self.assertEqual(['timeouts'], self.missed(self.run_of(timeouts=None)))


class CommandLine(unittest.TestCase):
    def test_names_choose_units_and_workloads(self):
        chosen = parse(['--only', 'start,reads,get', '--topology', 'single'])
        self.assertEqual((['reads-single', 'start'], ['get']), (chosen.units, chosen.workloads))
        self.assertEqual((5, 3.0, DOCS), (chosen.rounds, chosen.seconds, chosen.out))

    def test_no_imported_module_takes_an_option_for_itself(self):
        code = 'from comparison import __main__ as program; print(*program.options.parse().servers)'
        said = subprocess.check_output([sys.executable, '-B', '-c', code, '--server', 'aviary'], cwd=BENCHMARKS, text=True)
        self.assertEqual('aviary', said.strip())

    def test_the_default_peer_runs_from_the_jars_of_apache(self):
        self.assertIn("-cp '/some jars/*' ", parse(['--apache', '/some jars']).servers['apache'])
        self.assertEqual('other {cfg}', parse(['--peer', 'other {cfg}']).servers['apache'])

    def test_quick_figures_stay_out_of_docs(self):
        self.assertNotEqual(DOCS, parse(['--quick']).out)

    def test_other_servers_are_refused_for_the_page_in_docs(self):
        with self.assertRaises(SystemExit), contextlib.redirect_stderr(io.StringIO()):
            parse(['--server', 'old=old server {cfg}', '--out', DOCS])

    def test_a_third_server_of_the_large_machine_is_measured_but_not_published(self):
        chosen = parse(['--only=large-machine', '--server=aviary', '--server=apache', '--server=old=x', '--out', DOCS])
        self.assertEqual([*SERVERS, 'old'], list(chosen.servers))
        self.assertEqual({'get': each()}, results.without({'get': each(servers=chosen.servers)}, chosen.unpublished))

    def test_a_single_fault_stays_out_of_docs(self):
        self.assertNotEqual(DOCS, parse(['--fault', 'kill']).out)

    def test_other_servers_and_settings_stay_out_of_docs(self):
        chosen = parse(['--server', 'old=old server {cfg}', '--server', 'apache'])
        self.assertEqual({'old': 'old server {cfg}', 'apache': chosen.peer}, chosen.servers)
        for words in (['--server', 'aviary'], ['--set', 'forceSync=no'], ['--nodes', '5'], ['--processors', '8']):
            self.assertNotEqual(DOCS, parse(words).out)


if __name__ == '__main__':
    unittest.main()
