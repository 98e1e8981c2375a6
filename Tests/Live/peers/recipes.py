"""Starts a participant in a recipe, in Swift, Python or Java."""

import contextlib
import os
import pathlib
import shutil
import subprocess
import sys
import threading

import harness
from peers import FOLDER, java_class

PEER = pathlib.Path(os.environ.get('RECIPE_PEER') or harness.BIN / 'RecipePeer')
JARS = os.environ.get('CURATOR_JARS', '')
COMMANDS = {
    'swift': [PEER],
    'kazoo': [sys.executable, FOLDER / 'kazoo_peer.py'],
    'curator': ['java', '-Dlog4j2.level=OFF'],
}


def missing(language):
    """Why there is no such client, or nothing."""
    if language == 'kazoo' and harness.optional('kazoo') is None:
        return 'kazoo is not installed'
    if language == 'curator':
        if shutil.which('java') is None:
            return 'there is no Java'
        if not any(pathlib.Path(JARS or os.devnull).glob('curator-recipes-*.jar')):
            return 'CURATOR_JARS names no directory with the jars of Curator'
    return None


class Peer:
    """A process that takes part in a recipe."""

    jvm_flags: tuple[str, ...] = harness.QUICK_JVM

    def __init__(self, language, hosts, *words):
        program = [*self.jvm_flags, *java_class('CuratorPeer', JARS)] if language == 'curator' else []
        command = [str(word) for word in (*COMMANDS[language], *program, hosts, *words)]
        self.language = language
        self.lines = []
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        stderr=subprocess.DEVNULL, text=True)
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            self.lines.append(line.rstrip('\n'))

    def wait_for(self, line):
        harness.wait_until(lambda: line in self.lines or self.process.poll() is not None, 60,
                           f'{line!r} of {self.language}')
        if line not in self.lines:
            self.reader.join(5)
        if line not in self.lines:
            raise AssertionError(f'{self.language} ended after {self.lines}')

    def end(self):
        """Lets it go on, and returns what it said before it was done."""
        with contextlib.suppress(BrokenPipeError):
            self.process.stdin.write('\n')
            self.process.stdin.close()
        self.wait_for('done')
        self.process.wait(30)
        self.reader.join(5)
        return self.lines[:-1]

    def stop(self):
        if self.process.poll() is None:
            self.process.kill()
        self.process.wait(30)
        self.process.stdout.close()
