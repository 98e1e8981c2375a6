"""What servers say by HTTP: metrics, admin commands and the console, each on a port of its own."""
import http.client
import json
import re
import ssl
from collections.abc import Iterator
from typing import Any

import harness
from harness import ensembles

ADMIN_SETTINGS = ('admin.enableServer=true', 'admin.serverAddress=127.0.0.1')
SAMPLE = re.compile(r'^(\w+)(?:\{(.*)\})? (\S+)$')


class Metrics:
    """A page for Prometheus: the type of each family, and the labels of each sample."""

    def __init__(self, text: str) -> None:
        self.text = text
        self.types: dict[str, str] = {}
        self.samples: dict[str, list[str]] = {}
        for line in text.splitlines():
            if line.startswith('# TYPE '):
                _, _, name, kind = line.split()
                if name in self.types:
                    raise ValueError(f'{name} is there twice')
                self.types[name] = kind
            elif not line.startswith('#'):
                found = SAMPLE.match(line)
                if not found:
                    raise ValueError(f'this is no sample: {line}')
                self.samples.setdefault(found[1], []).append(found[2] or '')


class Admin:
    """The admin server of one server under test."""

    def __init__(self, port: int, tls: ssl.SSLContext | None = None) -> None:
        """`tls` has the certificate of whoever asks, if any."""
        self.port = port
        self.tls = tls
        self.address = f'http{"s" if tls else ""}://127.0.0.1:{port}'

    def connect(self) -> http.client.HTTPConnection | None:
        """Nil: nobody listens yet. The port for clients, for which a start waits, is opened first."""
        connection = (http.client.HTTPSConnection('127.0.0.1', self.port, timeout=20, context=self.tls)
                      if self.tls else http.client.HTTPConnection('127.0.0.1', self.port, timeout=20))
        try:
            connection.connect()
        except ConnectionRefusedError:
            return None
        return connection

    def ask(self, path: str, method: str = 'GET',
            headers: dict[str, str] | None = None) -> tuple[int, dict[str, str], str]:
        """The status, the headers and the body."""
        status, answered, body = self.exchange(path, method, headers or {})
        return status, answered, body.decode()

    def exchange(self, path: str, method: str, headers: dict[str, str],
                 body: bytes | None = None) -> tuple[int, dict[str, str], bytes]:
        connection = harness.wait_until(self.connect, what=f'that {self.address} answers')
        try:
            connection.request(method, path, body, headers)
            response = connection.getresponse()
            return response.status, dict(response.getheaders()), response.read()
        finally:
            connection.close()

    def send(self, call: str, values: Any, headers: dict[str, str] | None = None) -> tuple[int, Any, dict[str, str]]:
        """What a page of the console sends: the status, the answer, and the cookie as the next request has it."""
        status, answered, body = self.exchange(
            f'/api/{call}', 'POST', {'Content-Type': 'application/json', **(headers or {})}, json.dumps(values).encode())
        return status, json.loads(body), {'Cookie': answered.get('Set-Cookie', '').partition(';')[0]}

    def command(self, name: str) -> Any:
        return json.loads(self.ask(f'/commands/{name}')[2])

    def metrics(self) -> Metrics:
        return Metrics(self.ask('/metrics')[2])


def standalone(*settings: str) -> tuple[harness.Server, Admin]:
    """A server that is yet to be started."""
    port = harness.free_port()
    return harness.Server((*ADMIN_SETTINGS, f'admin.serverPort={port}', *settings)), Admin(port)


def ensemble(size: int, observers: tuple[int, ...] = ()) -> tuple[ensembles.Ensemble, dict[int, Admin]]:
    """An ensemble that is yet to be started, and the admin server of each member by its id."""
    members = ensembles.Ensemble([ensembles.AVIARY] * size, observers, ADMIN_SETTINGS)
    admins = {}
    for member in members.members:
        admins[member.identity] = Admin(members.ports.next())
        with open(member.configuration, 'a', encoding='utf-8') as file:
            file.write(f'admin.serverPort={admins[member.identity].port}\n')
    return members, admins


def differences(recorded: Any, own: Any, path: str = '') -> Iterator[str]:
    """Where keys or types of two values of JSON differ. Keys that are ids or paths differ by nature."""
    if type(recorded) is not type(own):
        yield f'{path}: {type(own).__name__}, not {type(recorded).__name__}'
    elif isinstance(recorded, list):
        if recorded and own:
            yield from differences(recorded[0], own[0], f'{path}[]')
    elif isinstance(recorded, dict):
        if all(key.isdecimal() or key.startswith('/') for key in (*recorded, *own)):
            yield from differences(list(recorded.values()), list(own.values()), path)
            return
        prefix = f'{path}.' if path else ''
        for key in recorded.keys() - own.keys():
            yield f'{prefix}{key}: missing'
        for key in own.keys() - recorded.keys():
            yield f'{prefix}{key}: added'
        for key in recorded.keys() & own.keys():
            yield from differences(recorded[key], own[key], prefix + key)
