"""An ensemble whose membership changes through `aviary ensemble`."""

import json
import os
import subprocess

import harness
from harness import ensembles

SETTINGS = ('reconfigEnabled=true', 'standaloneEnabled=false', '4lw.commands.whitelist=*')
LONGEST_COMMAND_SECONDS = 120


class Changing(ensembles.Ensemble):
    """Some servers are members from the beginning, and others only know of those."""

    def __init__(self, members, others=()):
        super().__init__([])
        kinds = [*members, *others]
        places = {n: [self.ports.next() for _ in range(3)] for n in range(1, len(kinds) + 1)}
        self.lines = {n: f'127.0.0.1:{quorum}:{election};127.0.0.1:{client}'
                      for n, (quorum, election, client) in places.items()}
        first = range(1, len(members) + 1)
        for n, kind in enumerate(kinds, 1):
            known = [f'server.{m}={self.lines[m]}' for m in first if n in first]
            self.members.append(ensembles.Member(self, n, kind, (*ensembles.SETTINGS, *SETTINGS, *known), places[n][2]))
        self.first = self.members[:len(members)]

    def start(self):
        for member in self.first:
            (member.data / 'initialize').touch()
            member.spawn()
        self.wait_until_serving(self.first)
        return self

    def join(self, identity):
        """Starts a server that knows of those that run, and of itself."""
        known = [member.identity for member in self.running] + [identity]
        with open(self[identity].configuration, 'a', encoding='utf-8') as file:
            file.writelines(f'server.{n}={self.lines[n]}\n' for n in known)
        self[identity].spawn()

    def line(self, identity):
        return f'{identity}={self.lines[identity]}'

    def command(self, *words, login=harness.SUPER_USER):
        """The exit status of `aviary ensemble`, and what it prints."""
        program = harness.command_line(harness.server_template(), '')[0]
        hosts = ','.join(member.hosts for member in self.running)
        run = subprocess.run(
            [program, 'ensemble', *map(str, words), '--server', hosts], capture_output=True, text=True, check=False,
            timeout=LONGEST_COMMAND_SECONDS, env={**os.environ, 'AVIARY_AUTH': f'digest:{login}'})
        return run.returncode, run.stdout + run.stderr

    def roles(self):
        """What the ensemble says of each member."""
        status, text = self.command('status', '--json')
        if status:
            raise AssertionError(text)
        return {member['id']: member['role'] for member in json.loads(text)['members']}
