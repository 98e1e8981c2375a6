"""A browser that looks at the console of a server under test, and what strangers may put into a tree."""
import json
import shutil
import unittest
import urllib.parse

import harness
from harness import admin

webdriver = harness.optional('selenium.webdriver')
HAS_BROWSER = webdriver and shutil.which('chromium') and shutil.which('chromedriver')

# The browser finds no other machine, and asks for none.
OPTIONS = ('--headless=new', '--no-sandbox', '--disable-gpu', '--disable-dev-shm-usage', '--no-first-run',
           '--disable-extensions', '--disable-background-networking', '--disable-component-update', '--disable-sync',
           '--host-resolver-rules=MAP rebound.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1')
WIDTHS = (1280, 800, 390)
LONGEST_WAIT_SECONDS = 30
# Of sessions that must not end while a busy machine takes its time.
KEPT_MILLISECONDS = 300_000

# Names and data of a stranger. A browser that takes any of it for markup or a script sets `window.taken`.
MARKUP = ('<img src=x onerror=window.taken=1>', '<b onclick=window.taken=1>bold', '"\'><script>window.taken=1',
          '&lt;i&gt;', 'javascript:window.taken=1', '${window.taken=1}{{window.taken=1}}')
DATA = ('<script>window.taken=1</script><img src=/stolen onerror="window.taken=1">'
        '<iframe src="javascript:window.taken=1"></iframe><a href="javascript:window.taken=1">link</a>')
TURNED = '\u202egnp.exe'
FOLLOW = "history.pushState(null, '', arguments[0]); dispatchEvent(new PopStateEvent('popstate'))"
WAIT = '''
    const [selector, text, isAbsent, milliseconds, done] = arguments;
    const end = performance.now() + milliseconds;
    const look = () => {
        const isThere = [...document.querySelectorAll(selector)].some((one) => one.textContent.includes(text));
        if (isThere !== isAbsent) done(true);
        else if (performance.now() > end) done(false);
        else setTimeout(look, 50);
    };
    look();'''
FOREIGN_ELEMENTS = '''
    const own = [...document.querySelectorAll('main *, dialog *')];
    return own.filter((element) => ['IMG', 'B', 'I', 'IFRAME', 'SCRIPT', 'OBJECT'].includes(element.tagName)
        || element.getAttributeNames().some((name) => name.startsWith('on'))
        || (element.href ?? '').toString().startsWith('javascript:')).map((element) => element.outerHTML)'''
TOO_WIDE = '''
    return [document.documentElement, ...document.querySelectorAll('main, main > *, .node')]
        .filter((element) => element.scrollWidth > element.clientWidth)
        .map((element) => `${element.tagName}.${element.className} ${element.scrollWidth} ${element.clientWidth}`)'''


@unittest.skipIf(harness.is_apache(), 'Apache has no console')
@unittest.skipUnless(HAS_BROWSER, 'no browser (Debian packages chromium, chromium-driver and python3-selenium)')
class Browser(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        options = webdriver.ChromeOptions()
        options.binary_location = shutil.which('chromium')
        for option in OPTIONS:
            options.add_argument(option)
        options.set_capability('goog:loggingPrefs', {'browser': 'ALL', 'performance': 'ALL'})
        service = webdriver.ChromeService(shutil.which('chromedriver'))
        cls.browser = webdriver.Chrome(service=service, options=options)
        cls.addClassCleanup(cls.browser.quit)
        cls.browser.set_script_timeout(2 * LONGEST_WAIT_SECONDS)
        # The empty page that the browser begins with.
        cls.browser.get_log('performance')

    def start(self, *settings):
        server, self.admin = admin.standalone(f'maxSessionTimeout={KEPT_MILLISECONDS}', *settings)
        self.addCleanup(server.stop)
        self.leave()
        # Before the server goes.
        self.addCleanup(self.check_logs)
        server.start()
        self.admin.ask('/livez')
        return server

    def start_as_superuser(self):
        server = self.start(harness.SUPER_DIGEST)
        self.log_in_as(*harness.SUPER_USER.split(':'))
        return server

    def log_in_as(self, user, password):
        name, value = self.admin.send('login', {'user': user, 'password': password})[2]['Cookie'].split('=', 1)
        self.browser.execute_cdp_cmd('Network.setCookie', {'name': name, 'value': value, 'url': self.admin.address})
        self.addCleanup(self.browser.execute_cdp_cmd, 'Network.clearBrowserCookies', {})

    def leave(self):
        """Forgets the page of an earlier server, and what it asked for."""
        self.browser.get('about:blank')
        self.browser.get_log('performance')

    def check_logs(self):
        """Nothing went elsewhere, and nothing was refused by the page's policy."""
        messages = [json.loads(entry['message'])['message'] for entry in self.browser.get_log('performance')]
        asked = [message['params']['request']['url'] for message in messages
                 if message['method'] == 'Network.requestWillBeSent']
        self.assertTrue(asked)
        self.assertEqual([], [address for address in asked if not address.startswith(self.admin.address + '/')])
        self.assertEqual([], [entry['message'] for entry in self.browser.get_log('browser')
                              if 'Content Security Policy' in entry['message'] or 'Trusted' in entry['message']])

    def open(self, page, **parameters):
        """Follows a link within the console, which takes a fraction of the time of opening it."""
        address = f'{self.admin.address}/?' + urllib.parse.urlencode({'page': page, **parameters})
        if self.browser.current_url.startswith(self.admin.address + '/'):
            self.browser.execute_script(FOLLOW, address)
        else:
            self.browser.get(address)

    def click(self, selector):
        self.browser.execute_script('document.querySelector(arguments[0]).click()', selector)

    def texts(self, selector):
        return self.browser.execute_script(
            'return [...document.querySelectorAll(arguments[0])].map((element) => element.textContent)', selector)

    def wait_for(self, text, selector='main', absent=False):
        """Waits in the browser, which costs a busy machine less than asking it again and again."""
        if not self.browser.execute_async_script(WAIT, selector, text, absent, 1000 * LONGEST_WAIT_SECONDS):
            self.fail(f'{text!r} is {"" if absent else "not "}in {self.texts(selector)}')

    def assert_nothing_taken(self):
        self.assertEqual([], self.browser.execute_script(FOREIGN_ELEMENTS))
        self.assertIsNone(self.browser.execute_script('return window.taken'))
