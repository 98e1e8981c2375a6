"""Types at a program on a pseudo terminal."""

import fcntl
import os
import pty
import re
import select
import signal
import struct
import subprocess
import termios
import time

import harness

SHELL = [str(harness.BIN / 'aviary'), 'shell']


class Typist:
    """A command on a terminal of 100 columns, and what it shows."""

    def __init__(self, case, hosts, history='', command=(*SHELL, '-server')):
        self.master, slave = pty.openpty()
        fcntl.ioctl(slave, termios.TIOCSWINSZ, struct.pack('HHHH', 30, 100, 0, 0))
        environment = dict(os.environ, LC_ALL='C.UTF-8', AVIARY_HISTORY=history, NO_COLOR='1')
        self.process = subprocess.Popen(
            [*command, hosts], stdin=slave, stdout=slave, stderr=slave, env=environment,
            start_new_session=True)
        os.close(slave)
        self.shown = ''
        case.addCleanup(self.end)

    def type(self, text):
        os.write(self.master, text.encode())

    def expect(self, pattern, seconds=15):
        """Waits until what is shown matches, and takes it off up to the end of the match."""
        end = time.monotonic() + seconds
        while not (found := re.search(pattern, self.plain())):
            left = end - time.monotonic()
            if left < 0 or not select.select([self.master], [], [], left)[0]:
                raise harness.TooLong(f'no {pattern!r} in {self.plain()!r}')
            try:
                self.shown += os.read(self.master, 65536).decode(errors='replace')
            except OSError:
                self.shown += '<end>'
        self.shown = self.plain()[found.end():]
        return found

    def plain(self):
        """Without what moves the cursor, which is as if the line were written anew."""
        return re.sub(r'\x1b\[[0-9;]*[A-Za-z]', '', self.shown).replace('\r', '')

    def run(self, line, pattern):
        self.type(line + '\r')
        return self.expect(pattern)

    def end(self):
        if self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait(10)
        os.close(self.master)
