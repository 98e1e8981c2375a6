"""Plays a script in zkCli or in `aviary shell`, and masks what differs between any two runs."""

import codecs
import itertools
import os
import re
import selectors
import subprocess
import time

import harness

MAIN = 'org.apache.zookeeper.ZooKeeperMain'
JAR = harness.JARS.split(':')[1]
# Without a logger the client's own log stays out of stderr.
SILENT = '/usr/share/java/slf4j-nop.jar'
JAVA = ['java', '-Xmx128m', *harness.QUICK_JVM, '-Dfile.encoding=UTF-8', '-cp', f'{SILENT}:{JAR}', MAIN]
ENVIRONMENT = dict(os.environ, LC_ALL='C.UTF-8', TZ='UTC')
DATE = r'\w{3} \w{3} \d\d \d\d:\d\d:\d\d \w+ \d{4}'
DELETEALL_FAILED = 'Failed to delete some node(s) in the subtree!\n'
LONGEST_COMMAND_SECONDS = 40


class Zkcli:
    """The shell without a terminal, with stdout and stderr apart."""

    def __init__(self, hosts, command=JAVA):
        self.process = subprocess.Popen(
            [*command, '-server', hosts], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=subprocess.PIPE, env=ENVIRONMENT)
        self.markers = itertools.count()
        self.text = {'stdout': '', 'stderr': ''}
        self.decoders = {
            name: codecs.getincrementaldecoder('utf-8')('replace') for name in self.text}
        self.selector = selectors.DefaultSelector()
        self.selector.register(self.process.stdout, selectors.EVENT_READ, 'stdout')
        self.selector.register(self.process.stderr, selectors.EVENT_READ, 'stderr')

    def type(self, line):
        self.process.stdin.write(line.encode() + b'\n')
        self.process.stdin.flush()

    def read(self, seconds):
        """Adds to `text` what both streams have, waiting for the first of it; false at the end."""
        while self.selector.get_map() and (ready := self.selector.select(seconds)):
            for key, _ in ready:
                more = os.read(key.fd, 65536)
                self.text[key.data] += self.decoders[key.data].decode(more)
                if not more:
                    self.selector.unregister(key.fileobj)
            seconds = 0
        return bool(self.selector.get_map())

    def take(self, name, pattern):
        """Waits until the stream matches, and takes it off; returns what came before the match and
        the match itself."""
        end = time.monotonic() + LONGEST_COMMAND_SECONDS
        while not (found := re.search(pattern, self.text[name])):
            if time.monotonic() > end or not self.read(max(0.0, end - time.monotonic())):
                raise harness.TooLong(f'no {pattern!r} in {self.text}')
        before = self.text[name][:found.start()]
        self.text[name] = self.text[name][found.end():]
        return before, found.group()

    def run(self, line):
        """What the command prints on stdout and stderr, with the events that come before the
        answer to a later sync: callbacks and events have one thread in the client."""
        marker = f'/marker-{next(self.markers)}'
        self.type(line)
        self.type('sync /')
        self.type(f'stat {marker}')
        errors, _ = self.take('stderr', rf'Node does not exist: {marker}\n')
        # What stdout got before that line of stderr is in the pipe by now.
        self.read(0)
        output, paced, later = self.text['stdout'].rpartition('Sync is OK\n')
        if not paced or later:
            raise AssertionError(f'after {line!r}: {self.text}')
        self.text['stdout'] = ''
        return output, errors

    def run_until(self, line, pattern):
        """The same, without questions to the server: until stdout matches."""
        self.type(line)
        before, match = self.take('stdout', pattern)
        return before + match, ''

    def finish(self):
        """Ends the input, and returns the exit code."""
        self.process.stdin.close()
        return self.process.wait(LONGEST_COMMAND_SECONDS)

    def end(self):
        if self.process.poll() is None:
            self.process.kill()
            self.process.wait(10)
        for stream in (self.process.stdin, self.process.stdout, self.process.stderr):
            stream.close()


class Mask:
    """Replaces what differs between any two runs."""

    def __init__(self, port):
        self.port = port
        self.sessions = {}

    def session(self, found):
        number = self.sessions.setdefault(found.group(2), len(self.sessions) + 1)
        return f'{found.group(1)}<session {number}>'

    def lines(self, line, text):
        text = re.sub(rf'(?m)^([cm]time) = {DATE}$', r'\1 = <date>', text)
        text = re.sub(r'(ephemeralOwner = )(0x1[0-9a-f]{10,})', self.session, text)
        text = text.replace(f':{self.port}', ':<port>')
        if line.startswith('deleteall'):
            text = text.replace(DELETEALL_FAILED, '')
        if line.startswith('getEphemerals'):
            text = re.sub(r'\[(/.*)\]', lambda found: str(sorted(found.group(1).split(', '))), text)
        lines = text.splitlines()
        unordered = line == 'whoami' or line.startswith('removewatches')
        return sorted(lines) if unordered else lines

    def prefixed(self, line, output, errors):
        return (*('out: ' + each for each in self.lines(line, output)),
                *('err: ' + each for each in self.lines(line, errors)))


def commands(text):
    for line in text.splitlines():
        if line := line.strip():
            line, _, pattern = line.partition(' => ')
            yield line, pattern


def play(server, script, command=JAVA):
    """Runs the sections, and returns for each its lines, and the shell's exit code."""
    members = server.directory / 'members'
    members.write_text(''.join(f'server.{number}=127.0.0.1:288{number}:388{number};218{number}\n'
                               for number in (1, 2, 3)))
    shell = Zkcli(server.hosts, command)
    mask = Mask(server.port)
    transcript = {}
    try:
        shell.take('stdout', r'WatchedEvent state:SyncConnected type:None path:null[^\n]*\n')
        for section, text in script.items():
            transcript[section] = []
            for line, pattern in commands(text):
                typed = line.replace('HOST', server.hosts).replace('MEMBERS', str(members))
                output, errors = shell.run_until(typed, pattern) if pattern else shell.run(typed)
                transcript[section].append((line, mask.prefixed(line, output, errors)))
        transcript[section].append(('end of input', (f'exit code {shell.finish()}',)))
    finally:
        shell.end()
    return transcript


def shoot(server, words, command=JAVA):
    """Runs one command on the command line."""
    arguments = [word.replace('HOST', server.hosts) for word in words]
    run = subprocess.run([*command, *arguments], stdin=subprocess.DEVNULL, capture_output=True,
                         text=True, errors='replace', timeout=LONGEST_COMMAND_SECONDS,
                         env=ENVIRONMENT)
    printed = Mask(server.port).prefixed(words[-1], run.stdout, run.stderr)
    return f'exit code {run.returncode}', *printed
