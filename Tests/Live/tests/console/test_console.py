"""The console in a browser: it shows what is there, as it happens, and takes nothing for markup."""
from harness import browser, operations, rawclient
from harness.browser import DATA, KEPT_MILLISECONDS, MARKUP, TOO_WIDE, TURNED, WIDTHS
from harness.rawclient import DELETE, EPHEMERAL, GET_DATA, SET_DATA

PAGES = ('ensemble', 'tree', 'sessions', 'watches')


class Console(browser.Browser):

    def test_an_empty_server_has_a_sentence_on_every_page(self):
        self.start()
        for page, sentence in (('ensemble', 'Standalone server, serving clients.'),
                               ('tree', 'The data of this node is empty.'), ('sessions', 'Nobody is connected to this server.'),
                               ('watches', 'No client of this server watches')):
            self.open(page)
            self.wait_for(sentence)
        self.open('tree', path='/none')
        self.wait_for('There is no such node.')

    def test_a_tenant_s_use_is_shown_against_its_limits(self):
        server = self.start('tenant.app.path=/app', 'tenant.app.requestsPerSecond=2000', 'tenant.app.ephemerals=7')
        client = server.client(timeout_milliseconds=KEPT_MILLISECONDS)
        client.create('/app')
        client.create('/app/lock', flags=EPHEMERAL)
        client.create('/zookeeper/quota/app')
        client.create('/zookeeper/quota/app/zookeeper_limits', b'count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=50')
        client.create('/zookeeper/quota/app/zookeeper_stats', b'count=0,bytes=0')
        self.open('sessions')
        for cell in ('1 of 7', '2 of 50', '0 of 2,000'):
            self.wait_for(cell, 'td')

    def test_the_tree_follows_writes(self):
        client = self.start().client(timeout_milliseconds=KEPT_MILLISECONDS)
        self.open('tree')
        self.wait_for('zookeeper', '.label')
        client.create('/app', b'first')
        self.wait_for('app', '.label')
        self.open('tree', path='/app')
        self.wait_for('first', 'pre.data')
        client.call(SET_DATA, rawclient.set_record('/app', b'second'))
        self.wait_for('second', 'pre.data')
        client.create('/other')
        self.wait_for('other', '.label')
        client.call(DELETE, rawclient.version_record('/other'))
        self.wait_for('other', '.label', absent=True)

    def test_a_node_shows_its_data_owner_and_watchers(self):
        server = self.start_as_superuser()
        owner, watcher = (server.client(timeout_milliseconds=KEPT_MILLISECONDS) for _ in range(2))
        owner.create('/worker', b'{"host": "w1"}', EPHEMERAL)
        watcher.call(GET_DATA, rawclient.watch_record('/worker', watch=True))
        port = owner.socket.getsockname()[1]
        self.open('tree', path='/worker')
        self.wait_for('"host": "w1"', 'pre.data')
        facts = dict(zip(self.texts('.facts dt'), self.texts('.facts dd')))
        self.assertIn(f'session {owner.session[0]:#x} from 127.0.0.1:{port}', facts['Owner'])
        self.assertEqual(f'session {watcher.session[0]:#x}', facts['Watched by'])
        self.assertEqual('Everybody may do everything.', facts['Access'])
        self.click('.history button')
        self.wait_for('created', '.history td')
        self.wait_for(f'{owner.session[0]:#x}', '.history td')
        self.open('sessions')
        self.wait_for(f'{owner.session[0]:#x}', 'td')
        self.wait_for('/worker', 'td')
        self.open('watches')
        self.wait_for(f'{watcher.session[0]:#x}', 'td')

    def test_a_recursive_watch_above_a_node_counts_among_its_watchers(self):
        server = self.start_as_superuser()
        watcher = server.client(timeout_milliseconds=KEPT_MILLISECONDS)
        watcher.create('/worker', b'data')
        watcher.call(*operations.add_watch('/'))
        self.open('tree', path='/worker')
        self.wait_for(f'session {watcher.session[0]:#x}', '.facts dd')

    def test_json_is_shown_digit_for_digit(self):
        client = self.start().client(timeout_milliseconds=KEPT_MILLISECONDS)
        client.create('/ids', rb'{"id":144115359874547713, "2":[1.10,1e400,{ }],"2":"a, \"[b]\u0041"}')
        self.open('tree', path='/ids')
        self.wait_for('"id"', 'pre.data')
        self.assertEqual(['{', '  "id": 144115359874547713,', '  "2": [', '    1.10,', '    1e400,', '    {}', '  ],',
                          r'  "2": "a, \"[b]\u0041"', '}'], self.texts('pre.data')[0].split('\n'))

    def test_a_link_into_a_large_parent_selects_the_node(self):
        client = self.start().client(timeout_milliseconds=KEPT_MILLISECONDS)
        paths = ('/zz', *(f'/zz/n{number:03}' for number in range(900)), '/zz/n599/leaf')
        for path in paths:
            client.send(rawclient.CREATE, rawclient.create_record(path, b''))
        for _ in paths:
            client.receive()
        selected = '[aria-selected=true] .label'
        self.open('tree', path='/zz/n599/leaf')
        self.wait_for('leaf', selected)
        for key, name in (('j', 'n600'), ('End', 'n899'), ('k', 'n898'), ('Home', '/')):
            self.browser.execute_script(
                "document.body.dispatchEvent(new KeyboardEvent('keydown', {key: arguments[0], bubbles: true}))", key)
            self.wait_for(name, selected)

    def test_names_and_data_of_strangers_stay_text(self):
        client = self.start().client(timeout_milliseconds=KEPT_MILLISECONDS)
        client.authenticate('digest', f'{MARKUP[0]}:secret')
        for name in (*MARKUP, TURNED):
            self.assertEqual(rawclient.OK, client.create('/' + name, DATA.encode(), EPHEMERAL).error)
            client.call(GET_DATA, rawclient.watch_record('/' + name, watch=True))
        for name in MARKUP[:2]:
            self.open('tree', path='/' + name)
            self.wait_for(name, 'h1')
            self.wait_for(DATA, 'pre.data')
            self.assertEqual(set(), set(MARKUP) - set(self.texts('.label')))
            self.assert_nothing_taken()
        # As it is written it would look like exe.png.
        self.open('tree', path='/' + TURNED)
        self.wait_for(r'\u202egnp.exe', 'h1')
        self.assertIn(r'\u202egnp.exe', self.texts('.label'))
        self.assertNotIn('\u202e', self.browser.execute_script('return document.body.innerText'))
        self.open('tree', path='/none' + MARKUP[0])
        self.wait_for('There is no such node.')
        self.assert_nothing_taken()
        for page in ('sessions', 'watches'):
            self.open(page)
            self.wait_for(MARKUP[0], 'td')
            self.assert_nothing_taken()
            self.assertNotIn('\u202e', self.browser.execute_script('return document.body.innerText'))

    def test_no_page_scrolls_sideways(self):
        client = self.start_as_superuser().client(timeout_milliseconds=KEPT_MILLISECONDS)
        path = '/' + 'a-long-name-without-an-end' * 5
        for node in (path, f'{path}/{"x" * 200}'):
            client.create(node, b'x' * 500)
            client.call(GET_DATA, rawclient.watch_record(node, watch=True))
        client.create(f'{path}/e', b'', EPHEMERAL)
        self.addCleanup(self.browser.execute_cdp_cmd, 'Emulation.clearDeviceMetricsOverride', {})
        for width in WIDTHS:
            self.browser.execute_cdp_cmd('Emulation.setDeviceMetricsOverride', {
                'width': width, 'height': 800, 'deviceScaleFactor': 1, 'mobile': False})
            for page in PAGES:
                with self.subTest(f'{page} at {width}'):
                    self.open(page, **({'path': path} if page == 'tree' else {}))
                    self.wait_for({'ensemble': 'Watches', 'tree': 'Created', 'sessions': '1 session',
                                   'watches': '2 nodes watched'}[page])
                    if page == 'tree':
                        self.click('.history button')
                        self.wait_for('created', '.history td')
                    self.assertEqual([], self.browser.execute_script(TOO_WIDE))
