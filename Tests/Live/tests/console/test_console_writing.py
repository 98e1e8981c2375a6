"""Logging in to the console, writing after it is unlocked, and those who may not."""
import base64
import unittest

import harness
from harness import admin, browser, rawclient
from harness.browser import KEPT_MILLISECONDS, MARKUP, TOO_WIDE, WIDTHS
from harness.rawclient import EPHEMERAL, GET_DATA, SET_DATA

JSON = {'Content-Type': 'application/json'}
BOB = {'user': 'bob', 'password': 'secret'}
SUPER = dict(zip(('user', 'password'), harness.SUPER_USER.split(':')))
BOBS = ((31, 'auth', ''),)

TYPE = '''
    const [selector, text] = arguments;
    const element = document.querySelector(selector);
    element.value = text;
    element.dispatchEvent(new Event('input', {bubbles: true}));'''
PRESS = "document.body.dispatchEvent(new KeyboardEvent('keydown', {key: arguments[0], bubbles: true}))"


def data(client, path):
    return client.call(GET_DATA, rawclient.watch_record(path)).body.buffer()


class InTheBrowser(browser.Browser):

    def type(self, **fields):
        """Fills the fields of a dialog, by their selectors' last words."""
        for selector, text in fields.items():
            self.browser.execute_script(TYPE, f'dialog {selector}', text)

    def press(self, key):
        self.browser.execute_script(PRESS, key)

    def submit(self):
        self.click('dialog .do')

    def log_in(self, user, password):
        self.click('.account')
        self.wait_for('Log in', 'dialog h1')
        self.browser.execute_script(TYPE, 'dialog [autocomplete=username]', user)
        self.browser.execute_script(TYPE, 'dialog [type=password]', password)
        self.submit()

    def unlock(self):
        self.wait_for('Unlock writing?', 'dialog h1')
        self.submit()

    def test_an_administrator_compares_a_snapshot_of_another_server(self):
        other, console = admin.standalone(harness.SUPER_DIGEST)
        self.addCleanup(other.stop)
        other.start().client().create('/theirs', b'1')
        snapshot = other.directory / 'snapshot'
        headers = {'Authorization': f'digest {harness.SUPER_USER}'}
        snapshot.write_bytes(console.exchange('/commands/snapshot', 'GET', headers)[2])
        self.start(harness.SUPER_DIGEST).client().create('/ours', b'1')
        self.open('compare')
        self.wait_for('What has changed?', 'h1')
        chooser = self.browser.find_element('css selector', 'input[type=file]')
        chooser.send_keys(str(snapshot))
        self.wait_for('This is for administrators. Log in as one.')
        self.log_in(**SUPER)
        self.wait_for('super', '.account')
        self.open('compare')
        self.wait_for('What has changed?', 'h1')
        self.browser.find_element('css selector', 'input[type=file]').send_keys(str(snapshot))
        self.wait_for('1 node added, 1 removed, 0 changed', 'h1')
        self.assertEqual({'/ours', '/theirs'}, set(self.texts('main .change a')))

    def test_it_warns_before_breaking_json_and_before_deleting_a_live_node(self):
        client = self.start().client(timeout_milliseconds=KEPT_MILLISECONDS)
        client.create('/app', b'{"first": 1}')
        client.create('/app/lock', b'held', EPHEMERAL)
        client.create('/plain', b'unowned')
        self.open('tree', path='/app')
        self.wait_for('first', 'pre.data')
        self.press('e')
        self.unlock()
        for old, new, text in (('first', 'second', '["second"]'), ('second', 'third', '["third"'), ('third', 'last', 'last')):
            self.wait_for(old, 'dialog textarea')
            self.type(textarea=text)
            self.submit()
            if new == 'third':
                self.wait_for('not valid JSON', 'dialog')
                self.assertEqual(b'["second"]', data(client, '/app'))
                self.submit()
            self.wait_for(new, 'pre.data')
            self.press('e')
        self.wait_for('last', 'dialog textarea')
        for path, value, text in (('/app', 'last', '1 node below it belongs to a live session'),
                                  ('/plain', 'unowned', 'It has no children.'),
                                  ('/app/lock', 'held', f'belongs to the live session {client.session[0]:#x}')):
            self.click('dialog .quiet')
            self.open('tree', path=path)
            self.wait_for(value, 'pre.data')
            self.browser.execute_script(
                "[...document.querySelectorAll('main button')].find((each) => each.textContent === 'Delete').click()")
            self.wait_for(text, 'dialog')
        self.submit()
        harness.wait_until(lambda: client.call(GET_DATA, rawclient.watch_record('/app/lock')).error)

    def test_somebody_logs_in_unlocks_and_edits(self):
        client = self.start().client(timeout_milliseconds=KEPT_MILLISECONDS)
        client.authenticate('digest', 'bob:secret')
        client.create('/app', b'first\r\nline', acl=BOBS)
        self.open('tree', path='/app')
        self.wait_for('does not let you read it')
        self.log_in('bob', 'guessed')
        self.wait_for('No node knows this user with this password.', 'dialog')
        self.type(**{'[type=password]': 'secret'})
        self.submit()
        self.wait_for('bob', '.account')
        self.wait_for('first', 'pre.data')
        self.press('e')
        self.unlock()
        self.wait_for('first', 'dialog textarea')
        self.type(textarea='second\nline')
        self.submit()
        self.wait_for('second', 'pre.data')
        self.assertEqual(b'second\r\nline', data(client, '/app'))

        # What came between is not overwritten, and what was typed is not lost.
        self.press('e')
        self.wait_for('second', 'dialog textarea')
        client.call(SET_DATA, rawclient.set_record('/app', b'theirs'))
        self.type(textarea='mine')
        self.submit()
        self.wait_for('Somebody has changed this node', 'dialog')
        self.assertEqual(['mine'], self.browser.execute_script(
            "return [...document.querySelectorAll('dialog textarea')].map((area) => area.value)"))
        self.assertEqual(b'theirs', data(client, '/app'))

    def test_nodes_come_and_go(self):
        client = self.start(harness.SUPER_DIGEST).client(timeout_milliseconds=KEPT_MILLISECONDS)
        client.authenticate('digest', 'bob:secret')
        client.create('/app', acl=(*BOBS, (1, 'world', 'anyone')))
        for number in range(3):
            client.create(f'/app/{number}')
        self.open('tree', path='/app')
        self.wait_for('Add child', '.tools')
        self.log_in(**SUPER)
        self.wait_for('super', '.account')
        self.press('a')
        self.unlock()
        self.wait_for('Add a child to /app', 'dialog h1')
        self.type(**{'[required]': MARKUP[0], 'textarea': 'new'})
        self.submit()
        self.wait_for(MARKUP[0], 'h1')
        self.assertEqual(b'new', data(client, f'/app/{MARKUP[0]}'))
        # It has its parent's ACL.
        self.assertEqual(['digest bob may do everything.', 'Everybody may read.'],
                         self.texts('.facts:first-of-type dd:first-of-type div'))
        self.assert_nothing_taken()

        self.open('tree', path='/app')
        self.wait_for('4 children')
        self.browser.execute_script("[...document.querySelectorAll('.tools button')].at(-1).click()")
        self.wait_for('4 nodes below it go with it.', 'dialog')
        self.type(**{'[required]': 'other'})
        self.submit()
        self.wait_for('This is not app.', 'dialog')
        self.type(**{'[required]': 'app'})
        self.submit()
        self.wait_for('app', '.label', absent=True)
        self.assertEqual(rawclient.NO_NODE, client.call(GET_DATA, rawclient.watch_record('/app')).error)

    def test_an_administrator_closes_a_session(self):
        server = self.start(harness.SUPER_DIGEST)
        owner, other = (server.client(timeout_milliseconds=KEPT_MILLISECONDS) for _ in range(2))
        owner.create('/worker', b'', EPHEMERAL)
        self.open('sessions')
        self.wait_for('/worker', 'td')
        self.assertEqual([], self.texts('td button'))
        self.log_in(**SUPER)
        self.wait_for('Close', 'td button')
        self.click(f'[aria-label="Close session {owner.session[0]:#x}"]')
        self.unlock()
        self.wait_for('1 ephemeral node of it will be deleted.', 'dialog')
        self.submit()
        self.wait_for(f'{owner.session[0]:#x}', 'td', absent=True)
        self.assertEqual(rawclient.NO_NODE, other.call(GET_DATA, rawclient.watch_record('/worker')).error)

    def test_dialogs_fit_every_width(self):
        self.start()
        self.addCleanup(self.browser.execute_cdp_cmd, 'Emulation.clearDeviceMetricsOverride', {})
        self.open('tree')
        self.wait_for('Edit', '.tools')
        self.log_in(MARKUP[1], 'secret')
        self.wait_for('No node knows', 'dialog')
        self.browser.execute_script("document.querySelector('dialog').close()")
        self.press('e')
        self.unlock()
        self.wait_for('/', 'dialog.wide h1')
        for width in WIDTHS:
            with self.subTest(f'{width}'):
                self.browser.execute_cdp_cmd('Emulation.setDeviceMetricsOverride', {
                    'width': width, 'height': 800, 'deviceScaleFactor': 1, 'mobile': False})
                self.assertEqual([], self.browser.execute_script(TOO_WIDE.replace("'main,", "'dialog, main,")))
        self.assert_nothing_taken()


@unittest.skipIf(harness.is_apache(), 'Apache has no console')
class ByHTTP(unittest.TestCase):
    """What the pages ask for, and what others try."""

    def start(self, *settings):
        server, self.admin = admin.standalone(*settings)
        self.addCleanup(server.stop)
        return server.start()

    def send(self, call, values, headers=None, server=None):
        return (server or self.admin).send(call, values, headers)

    def log_in(self, values, server=None):
        status, _, cookie = self.send('login', values, server=server)
        self.assertEqual(200, status)
        self.assertEqual(200, self.send('unlock', {}, cookie, server)[0])
        return cookie

    def create(self, path, headers=None, server=None):
        return self.send('create', {'path': path, 'data': base64.b64encode(b'new').decode(),
                                    'acl': 'world:anyone:cdrwa'}, headers, server)

    def test_only_an_unlocked_login_writes(self):
        client = self.start().client()
        self.assertEqual(401, self.create('/a')[0])
        self.assertEqual(401, self.create('/a', {'Authorization': 'digest bob:secret'})[0])
        status, account, cookie = self.send('login', BOB)
        self.assertEqual((200, 'bob', 0), (status, account['user'], account['nodes']))
        self.assertEqual(403, self.create('/a', cookie)[0])
        self.assertEqual(401, self.send('unlock', {}, {'Cookie': cookie['Cookie'][:-1]})[0])
        self.assertEqual(200, self.send('unlock', {}, cookie)[0])
        self.assertEqual(200, self.create('/a', cookie)[0])
        self.assertEqual(409, self.create('/a', cookie)[0])
        self.send('lock', {}, cookie)
        self.assertEqual(403, self.create('/b', cookie)[0])
        self.send('unlock', {}, cookie)
        self.send('logout', {}, cookie)
        self.assertEqual(401, self.create('/b', cookie)[0])
        self.assertEqual(b'new', data(client, '/a'))

    def test_other_pages_cannot_write(self):
        self.start()
        cookie = self.log_in(BOB)
        for headers in ({'Sec-Fetch-Site': 'cross-site'}, {'Sec-Fetch-Site': 'same-site'},
                        {'Origin': 'http://127.0.0.1:1'}, {'Origin': 'null'}, {'Content-Type': 'text/plain'},
                        {'Content-Type': 'application/x-www-form-urlencoded'}, {'Host': 'rebound.example'}):
            with self.subTest(headers):
                self.assertEqual(403, self.admin.exchange('/api/create', 'POST', {**JSON, **cookie, **headers}, b'{}')[0])
        own = {**cookie, 'Origin': self.admin.address}
        self.assertEqual(200, self.create('/a', own)[0])
        self.assertEqual(405, self.admin.ask('/api/node', 'POST', JSON)[0])

    def test_requests_that_make_no_sense_are_refused(self):
        self.start()
        cookie = self.log_in(BOB)
        for call, values in (('create', {}), ('create', {'path': '/a', 'data': '?', 'acl': 'world:anyone:r'}),
                             ('create', {'path': '/a', 'data': '', 'acl': 'anyone'}), ('set', {'path': '/', 'data': ''}),
                             ('delete', {'path': '/a', 'version': 1 << 40, 'below': 0}), ('acl', []),
                             ('login', {'user': 'a:b', 'password': ''}), ('login', {'user': 1})):
            with self.subTest(f'{call} {values}'):
                self.assertEqual(400, self.send(call, values, cookie)[0])
        self.assertEqual(409, self.create('no-path', cookie)[0])
        self.assertEqual(413, self.send('create', {'data': 'x' * (5 << 20)}, cookie)[0])
        self.assertEqual(413, self.send('login', {'user': 'x' * (20 << 10)})[0])
        self.assertEqual(403, self.send('close', {'session': '0x1'}, cookie)[0])

    def test_an_acl_that_would_be_stored_differently_is_refused(self):
        self.start()
        cookie = self.log_in(BOB)
        for acl in ('world:anyone:add', 'digest:bob:x:cdrwa', 'auth::cdrwa,world:anyone:r', 'auth::cdrwa ip:::1:r'):
            for call, values in (('create', {'path': '/a', 'data': ''}), ('acl', {'path': '/', 'version': 0})):
                with self.subTest(f'{call} {acl}'):
                    self.assertEqual(400, self.send(call, {**values, 'acl': acl}, cookie)[0])
        acl = 'auth::cdrwa\r\ndigest:Doe, Jo:hash:r\r\n'
        self.assertEqual(200, self.send('create', {'path': '/a', 'data': '', 'acl': acl}, cookie)[0])

    def test_a_console_can_be_for_reading_only(self):
        self.start('console.readOnly=true')
        _, account, cookie = self.send('login', BOB)
        self.assertTrue(account['readOnly'])
        self.assertEqual(403, self.send('unlock', {}, cookie)[0])
        self.assertEqual(403, self.create('/a', cookie)[0])

    def test_acls_count_and_changes_are_audited(self):
        log = 'audit.log'
        server = self.start('audit.enable=true', f'audit.file={log}')
        client = server.client()
        client.authenticate('digest', 'alice:secret')
        client.create('/closed', b'', acl=((31, 'auth', ''),))
        client.create('/parent')
        client.create('/parent/closed', b'', acl=((31, 'auth', ''),))
        client.create('/parent/closed/child')
        cookie = self.log_in(BOB)
        values = {'path': '/closed', 'data': '', 'version': 0}
        status, answer, _ = self.send('set', values, cookie)
        self.assertEqual((409, 'The ACL does not let you do this.'), (status, answer['error']))
        # Nothing goes if a part of it may not.
        self.assertEqual(409, self.send('delete', {'path': '/parent', 'version': 0, 'below': 2}, cookie)[0])
        self.assertEqual(200, self.send('set', values, self.log_in({**BOB, 'user': 'alice'}))[0])
        text = harness.wait_until(lambda: next(iter(
            [lines for lines in [(server.directory / log).read_text()] if 'user=alice' in lines.splitlines()[-1]]), None),
            what='a line of the audit log')
        self.assertRegex(text, 'user=bob,127.0.0.1\tip=127.0.0.1\toperation=setData\tznode=/closed\tresult=failure')
        self.assertRegex(text.splitlines()[-1], 'operation=setData\tznode=/closed\tresult=success')

    def test_a_follower_forwards(self):
        ensemble, admins = admin.ensemble(3)
        self.addCleanup(ensemble.stop)
        ensemble.start()
        leader = ensemble.leader().identity
        follower = next(server for identity, server in admins.items() if identity != leader)
        cookie = self.log_in(BOB, follower)
        self.assertEqual(200, self.create('/a', cookie, follower)[0])
        ensemble.wait_until_in_step()
        self.assertEqual(200, admins[leader].ask('/api/node?path=/a')[0])
