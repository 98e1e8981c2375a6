"""The console's pages about activity, the disk, differences and settings, in a browser."""
import json
import struct

import harness
from harness import browser, rawclient
from harness.browser import DATA, KEPT_MILLISECONDS, MARKUP, TOO_WIDE, WIDTHS
from harness.rawclient import DELETE, SET_DATA

SET_ACL = 7
PAGES = ('activity', 'storage', 'compare', 'settings')
CLOSED = [(31, 'digest', 'somebody:lK75jTNcA+U9vtVEw5vB51mj/w4=')]
READ_ONLY = [(1, 'world', 'anyone')]
PASSWORD = 'a-password-that-nobody-sees'

ROWS_OF_BARS = '''
    const top = (cell) => cell.getBoundingClientRect().top;
    const counts = [...document.querySelectorAll('.bars tr')].map((row) => new Set([...row.cells].map(top)).size);
    return [...new Set(counts)]'''


class ConsolePages(browser.Browser):

    def client(self, *settings):
        return self.start(*settings).client(timeout_milliseconds=KEPT_MILLISECONDS)

    def zxid(self):
        return json.loads(self.admin.ask('/api/state')[2])['zxid']

    def test_an_empty_server_has_a_sentence_on_every_page(self):
        self.start()
        for page, sentence in (('activity', 'Once a client creates, writes or deletes a node'),
                               ('storage', 'The next snapshot is due in'), ('compare', 'What has changed?'),
                               ('settings', 'when the server started.')):
            self.open(page)
            self.wait_for(sentence)

    def test_activity_shows_writes_as_they_happen(self):
        client = self.client()
        self.open('activity')
        self.wait_for('Once a client creates')
        self.wait_for('standalone', '.live')
        client.create('/closed', acl=CLOSED)
        client.create('/app')
        for value in (b'1', b'2', b'3'):
            client.call(SET_DATA, rawclient.set_record('/app', value))
        client.call(DELETE, rawclient.version_record('/app'))
        for verb in ('created', 'written', 'deleted'):
            self.wait_for(verb, '.verb')
        self.wait_for('5 writes ', '#writes')
        self.assertNotIn('/closed', self.texts('main a'))
        self.click('main button')
        client.create('/later')
        self.assertEqual(['Resume'], self.texts('main button'))
        self.click('main button')
        self.wait_for('/later', 'main a')
        self.open('activity', match='late')
        self.wait_for('1 write ', '#writes')
        # The filter does not apply to the load above, which may have sampled /app by now.
        self.assertEqual({'/', '/later'}, set(self.texts('#writes ~ div a')))

    def test_storage_shows_syncs_and_files(self):
        client = self.client()
        client.create('/app')
        self.open('storage')
        self.wait_for('snapshot.0', 'td')
        self.assertIn('log.1', self.texts('td'))
        # Each bar is beside its words.
        self.assertEqual([1], self.browser.execute_script(ROWS_OF_BARS))

    def test_settings_name_their_lines_and_keep_secrets(self):
        server = self.start('forceSync=no', f'superPasword={PASSWORD}', harness.SUPER_DIGEST,
                            f'ssl.keyStore.password={PASSWORD}', 'snapCount=5000')
        with open(server.configuration, encoding='utf-8') as file:
            line = file.read().splitlines().index('snapCount=5000') + 1
        self.open('settings')
        self.wait_for('snapCount', 'td')
        rows = [row.split('\n') for row in self.browser.execute_script(
            "return [...document.querySelectorAll('main tr')].map((row) => [...row.cells].map("
            "(cell) => cell.firstChild?.textContent ?? '').join('\\n'))")]
        found = {key: (value, place) for key, value, place in rows}
        self.assertEqual(('5000', f'line {line}'), found['snapCount'])
        self.assertEqual('(hidden)', found['DigestAuthenticationProvider.superDigest'][0])
        self.assertEqual('', found['superPasword'][0])
        self.assertIn('forceSync', found)
        answer = self.admin.ask('/api/settings')[2]
        self.assertNotIn(PASSWORD, answer)
        self.assertNotIn(harness.SUPER_DIGEST.split('super:')[1], answer)
        self.open('settings', all='')
        self.wait_for('jute.maxbuffer', 'td')

    def test_two_moments_are_compared(self):
        client = self.start_as_superuser().client(timeout_milliseconds=KEPT_MILLISECONDS)
        client.create('/changed', b'{"a": 1, "b": 2}')
        client.create('/removed', b'old')
        client.create('/same')
        before = self.zxid()
        client.call(SET_DATA, rawclient.set_record('/changed', b'{"a": 1, "b": 3}'))
        client.call(DELETE, rawclient.version_record('/removed'))
        client.create('/added', DATA.encode())
        client.create('/closed', b'', acl=CLOSED)
        client.create('/' + MARKUP[0], b'')
        after = self.zxid()
        client.create('/too-late')
        for end in (after, ''):
            self.open('compare', **{'from': before, 'to': end})
            self.wait_for(f'{3 if end else 4} nodes added, 1 removed, 1 changed', 'h1')
        self.assertIn('−   "b": 2', self.texts('.gone'))
        self.assertIn('+   "b": 3', self.texts('.come'))
        self.assertIn(f'+ {DATA}', self.texts('.come'))
        self.assertIn('/closed', self.texts('main a'))
        self.assertIn('/' + MARKUP[0], self.texts('main a'))
        self.assert_nothing_taken()
        self.open('compare', **{'from': 'yesterday'})
        self.wait_for('Enter a zxid')

    def test_the_doctor_says_what_it_finds(self):
        client = self.client()
        client.call(SET_ACL, rawclient.text('/') + rawclient.acl_list(READ_ONLY) + struct.pack('>i', -1))
        self.open('ensemble')
        self.wait_for('Nobody can change the ACL of / any more.', '.finding')

    def test_names_of_strangers_stay_text_and_in_their_place(self):
        client = self.start_as_superuser().client(timeout_milliseconds=KEPT_MILLISECONDS)
        self.open('activity')
        before = self.zxid()
        path = '/' + 'a-long-name-without-an-end' * 5
        for node in (path, f'{path}/{"x" * 200}', *(f'/{name}' for name in MARKUP)):
            client.create(node, DATA.encode())
        self.addCleanup(self.browser.execute_cdp_cmd, 'Emulation.clearDeviceMetricsOverride', {})
        sentences = {'activity': MARKUP[0], 'storage': 'log.1', 'compare': MARKUP[0], 'settings': 'line'}
        for width in WIDTHS:
            self.browser.execute_cdp_cmd('Emulation.setDeviceMetricsOverride', {
                'width': width, 'height': 800, 'deviceScaleFactor': 1, 'mobile': False})
            for page in PAGES:
                with self.subTest(f'{page} at {width}'):
                    self.open(page, **({'from': before} if page == 'compare' else {}))
                    self.wait_for(sentences[page], 'main :is(td, div)')
                    self.assertEqual([], self.browser.execute_script(TOO_WIDE))
                    self.assert_nothing_taken()
