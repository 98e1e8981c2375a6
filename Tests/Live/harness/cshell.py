"""What `aviary cshell` and Apache's cli_mt have in common."""

import os
import shutil
import unittest

import harness

PLACES = ('/usr/lib/zookeeper/bin/cli_mt', '/usr/bin/cli_mt', '/usr/local/bin/cli_mt')
CLI = shutil.which('cli_mt') or next(filter(os.path.exists, PLACES), None)

DATE = r'\w{3} \w{3} [ \d]\d \d\d:\d\d:\d\d \d{4}'

needs_cli = unittest.skipUnless(CLI, 'cli_mt is not installed (Debian package zookeeper-bin)')

CSHELL = [str(harness.BIN / 'aviary'), 'cshell']

# What is typed, and the lines that answer, in order and nothing between; zxids depend on the
# server's history, so they are captured and compared with each other.
TRANSCRIPT = (
    ('ls /', (r'time = \d+ msec', '/: rc = 0', '\tzookeeper', r'time = \d+ msec')),
    ('create /foo', (r'Creating \[/foo\] node',
                     'Watcher CHILD_EVENT state = CONNECTED_STATE for path /',
                     r'\[/foo\]: rc = 0', '\tname = /foo')),
    ('ls /', (r'time = \d+ msec', '/: rc = 0', '\tzookeeper', '\tfoo', r'time = \d+ msec')),
    ('get /foo', (r'time = \d+ msec', '/foo: rc = 0', ' value_len = 3', 'new', 'Stat:',
                  rf'\tctime = {DATE}', r'\tczxid=(?P<created>[0-9a-f]+)', rf'\tmtime={DATE}',
                  r'\tmzxid=(?P<unchanged>[0-9a-f]+)', '\tversion=0\taversion=0',
                  '\tephemeralOwner = 0')),
    ('set /foo bar', ('Watcher CHANGED_EVENT state = CONNECTED_STATE for path /foo',
                      '/foo: rc = 0 Stat:',
                      rf'\tctime = {DATE}', r'\tczxid=(?P<still>[0-9a-f]+)', rf'\tmtime={DATE}',
                      r'\tmzxid=(?P<changed>[0-9a-f]+)', '\tversion=1\taversion=0',
                      '\tephemeralOwner = 0')),
)
