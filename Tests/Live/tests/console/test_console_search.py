"""The console's search, export and live updates give each login what it may read, and nothing else."""
import json
import pathlib
import subprocess
import tempfile
import unittest
import urllib.parse

import harness
from harness import admin, browser, rawclient
from harness.browser import DATA, KEPT_MILLISECONDS, MARKUP
from harness.rawclient import CREATE, DELETE, EPHEMERAL, GET_CHILDREN2, MULTI, SET_DATA

OWN = [(31, 'auth', '')]
PUBLISHED = [*OWN, (1, 'world', 'anyone')]
BOB = {'Authorization': 'digest bob:secret'}
EVE = {'Authorization': 'digest eve:secret'}
PLOTTED = "return document.querySelector('.chart path').getAttribute('d').match(/[ML][\\d.]+/g) ?? []"


def bobs_client(server):
    client = server.client(timeout_milliseconds=KEPT_MILLISECONDS)
    client.authenticate('digest', 'bob:secret')
    return client


def shell(server, *words):
    return subprocess.run([harness.BIN / 'aviary', 'shell', '--quiet', '--server', server.hosts, '--auth',
                           'digest:bob:secret', *map(str, words)], check=True, capture_output=True, text=True,
                          timeout=60).stdout


@unittest.skipIf(harness.is_apache(), 'Apache has no console')
class ByHTTP(unittest.TestCase):

    def setUp(self):
        self.server, self.admin = admin.standalone(f'maxSessionTimeout={KEPT_MILLISECONDS}')
        self.addCleanup(self.server.stop)
        self.client = bobs_client(self.server.start())
        for path, data, acl in (('/app', b'', PUBLISHED), ('/app/Needle', b'\xff\x00', rawclient.ANYONE),
                                ('/app/private', b'a needle', OWN), ('/app/private/needle', b'', rawclient.ANYONE),
                                ('/app/text', b'x' * 99 + b'NEEDLE', rawclient.ANYONE)):
            self.assertEqual(rawclient.OK, self.client.create(path, data, acl=acl).error)

    def get(self, call, headers=None, status=200, **query):
        answered, _, body = self.admin.ask(f'/api/{call}?{urllib.parse.urlencode(query)}', headers=headers)
        self.assertEqual(status, answered, body)
        return body

    def search(self, headers=None, **query):
        found = json.loads(self.get('search', headers, **query))
        return {match['path']: match['excerpt'] for match in found['matches']}, found['unreadable'], found['limit']

    def test_search_finds_readable_names_and_data(self):
        public = {'/app/Needle': None, '/app/text': '…' + 'x' * 40 + 'NEEDLE'}
        private = {'/app/private': 'a needle', '/app/private/needle': None}
        self.assertEqual((public, 1, None), self.search(EVE, text='needle'))
        self.assertEqual((public | private, 0, None), self.search(BOB, text='needle'))
        self.assertEqual((private, 0, None), self.search(BOB, text='needle', path='/app/private'))
        for status, query in ((403, {'path': '/app/private'}), (404, {'path': '/none'}), (404, {'path': 'app//'}),
                              (400, {'text': ''}), (400, {'text': 'x' * 257})):
            self.get('search', status=status, **{'text': 'needle', **query})
        self.client.call(MULTI, rawclient.multi_record(
            [(CREATE, rawclient.create_record(f'/many-{number}', b'')) for number in range(201)]))
        matches, _, limit = self.search(text='many')
        self.assertEqual((200, 'matches'), (len(matches), limit))

    def test_an_export_matches_the_shell_export_and_can_be_imported(self):
        exported = self.get('export', BOB, path='/app')
        self.assertCountEqual(shell(self.server, 'export', '/app').splitlines(), exported.splitlines())
        self.client.create('/app/Needle/worker', b'', EPHEMERAL)
        partial = self.get('export', path='/')
        lines = [json.loads(line) for line in partial.splitlines()]
        self.assertEqual({'unreadable': 1, 'ephemeral': 1, 'passwordHashes': 1}, lines[0]['omitted'])
        self.assertCountEqual(['/', '/app', '/app/Needle', '/app/text'], [line['path'] for line in lines])
        self.assertIn(['cdrwa', 'digest', 'bob:x'], lines[1]['acl'])

        file = self.server.directory / 'export.jsonl'
        file.write_text(self.get('export', BOB, path='/app'))
        shell(self.server, 'import', '/copy', file)
        self.assertIn('"omitted":{"ephemeral":1},', file.read_text())
        self.assertCountEqual(file.read_text().replace('"omitted":{"ephemeral":1},', '').splitlines(),
                              self.get('export', BOB, path='/copy').splitlines())

    def test_an_export_is_refused_with_a_reason(self):
        self.client.create('/worker', b'', EPHEMERAL)
        self.assertIn('Ephemeral', self.get('export', status=409, path='/worker'))
        self.get('export', status=403, path='/app/private')
        for number in range(8):
            self.client.create(f'/app/{number}', b'x' * 1_000_000)
        self.assertIn('aviary shell export', self.get('export', status=413, path='/app'))

    def stream(self, headers):
        connection = harness.wait_until(self.admin.connect)
        self.addCleanup(connection.close)
        connection.request('GET', '/api/events', headers=headers)
        stream = connection.getresponse()
        stream.readline()
        return stream

    def heard(self, *streams):
        """The paths that each was told of since the last call."""
        last = self.client.create('/last-', flags=rawclient.SEQUENCE).body.text()
        all_paths = []
        for stream in streams:
            paths = set()
            while last not in paths:
                line = stream.readline()
                self.assertTrue(line)
                if line.startswith(b'data: {"changes"'):
                    paths |= {change['path'] for change in json.loads(line[6:])['changes']}
            all_paths.append(paths - {'/', last})
        return all_paths

    def test_changes_reach_only_those_who_may_read_them(self):
        cookie = self.admin.send('login', {'user': 'bob', 'password': 'secret'})[2]
        self.client.create('/secret', acl=OWN)
        streams = [self.stream(headers) for headers in (cookie, EVE, {})]
        self.client.call(SET_DATA, rawclient.set_record('/app/private/needle', b'new'))
        self.client.call(DELETE, rawclient.version_record('/secret'))
        self.assertEqual([{'/app/private/needle', '/secret'}, set(), set()], self.heard(*streams))
        self.admin.send('logout', {}, cookie)
        self.client.call(SET_DATA, rawclient.set_record('/app/private', b'new'))
        self.assertEqual([set()], self.heard(streams[0]))


class InTheBrowser(browser.Browser):

    def start_as_bob(self):
        server = self.start()
        self.log_in_as('bob', 'secret')
        return bobs_client(server)

    def test_protected_nodes_update_live(self):
        client = self.start_as_bob()
        client.create('/app', b'first', acl=OWN)
        client.call(GET_CHILDREN2, rawclient.watch_record('/app', watch=True))
        self.open('tree', path='/app')
        self.wait_for('first', 'pre.data')
        self.wait_for('standalone', '.live')
        client.call(SET_DATA, rawclient.set_record('/app', b'second'))
        self.wait_for('second', 'pre.data')
        self.open('watches')
        self.wait_for('children', 'td')
        self.open('activity')
        self.wait_for('/app', 'main a')
        # The chart begins when the page did, less than a minute ago.
        points = harness.wait_until(lambda: self.browser.execute_script(PLOTTED))
        age = self.browser.execute_script('return performance.now() / 1000')
        self.assertGreaterEqual(float(points[0][1:]), 100 - 100 * age / 60)
        self.assertEqual(['2', '1', '0', '−60 s', '−45 s', '−30 s', '−15 s', 'now'], self.texts('.chart span'))

    def test_a_search_leads_to_a_node_and_its_export(self):
        client = self.start_as_bob()
        client.create('/app')
        client.create(f'/app/{MARKUP[0]}', DATA.encode(), EPHEMERAL)
        self.open('search', text='onerror')
        self.wait_for('1 match', 'h1')
        self.assertEqual([f'/app/{MARKUP[0]}'], self.texts('.matches a'))
        self.wait_for('<img src=/stolen', '.matches td')
        self.assert_nothing_taken()
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.browser.execute_cdp_cmd('Browser.setDownloadBehavior', {'behavior': 'allow', 'downloadPath': folder.name})
        self.open('tree', path='/app')
        self.wait_for('Export', '.tools')
        self.click('.export')
        self.wait_for('It omits 1 ephemeral node.', 'dialog')
        file = pathlib.Path(folder.name) / 'app.jsonl'
        harness.wait_until(lambda: file.exists() and file.read_text())
        self.assertEqual('/', json.loads(file.read_text())['path'])
