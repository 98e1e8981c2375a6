"""A base class for tests of the command-line tools."""

import json
import os
import pathlib
import subprocess
import tempfile
import unittest

import harness

LONGEST_RUN_SECONDS = 60
# Before a command, this makes permissions apply to root too.
UNPRIVILEGED = () if os.geteuid() else ('setpriv', '--bounding-set=-dac_override,-dac_read_search', '--inh-caps=-all')


def binary():
    return harness.command_line(harness.server_template(), '{cfg}')[0]


class ToolCase(unittest.TestCase):

    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix='aviary-tools-')
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def run_tool(self, *words):
        return subprocess.run([binary(), *map(str, words)], text=True, capture_output=True,
                              timeout=LONGEST_RUN_SECONDS, cwd=self.folder)

    def ends(self, code, *words):
        """Runs a tool that must end with the code; returns what it printed."""
        run = self.run_tool(*words)
        self.assertEqual(code, run.returncode, f'{words}\n{run.stdout[-2000:]}\n{run.stderr}')
        if code == 2:
            self.assertNotEqual('', run.stderr, words)
        return run.stdout

    def lines(self, *words, code=0):
        return [json.loads(line) for line in self.ends(code, *words, '--json').splitlines()]

    def value(self, *words, code=0):
        values = self.lines(*words, code=code)
        self.assertEqual(1, len(values))
        return values[0]
