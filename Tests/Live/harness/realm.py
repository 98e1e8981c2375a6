"""A Kerberos realm with MIT's KDC on loopback. It reads and changes no system file."""

import atexit
import contextlib
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import tempfile
import unittest
from collections.abc import Iterator

import harness

PATH = os.pathsep.join([os.environ.get('PATH', ''), '/usr/sbin'])
MODULE = 'com.sun.security.auth.module.Krb5LoginModule'
SASL_PROVIDER = 'authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider'
# Its users may use the services of the main realm.
TRUSTED = 'OTHER.TEST'

is_installed = all(shutil.which(program, path=PATH) for program in ('krb5kdc', 'kadmin.local', 'kinit'))
needs_kdc = unittest.skipUnless(is_installed, "MIT's KDC is not installed (Debian package krb5-kdc)")
needs_kazoo_kerberos = unittest.skipUnless(
    harness.optional('kazoo') and harness.optional('kerberos'), 'the Python package pykerberos is not installed')


class Realm:
    """While it runs, this process and its children use it, through their environment."""

    def __init__(self, name: str = 'AVIARY.TEST', address: str = '127.0.0.1') -> None:
        self.name, self.address = name, address
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix='aviary-realm-'))
        self.configuration = self.directory / 'krb5.conf'
        self.port = harness.free_port()
        self.keytabs: dict[str, pathlib.Path] = {}
        self.configuration.write_text(self.configuration_text())
        os.environ.update(KRB5_CONFIG=str(self.configuration), KRB5_KDC_PROFILE=os.devnull,
                          KRB5CCNAME=f'FILE:{self.directory}/tickets')
        for realm in (name, TRUSTED):
            self.run('kdb5_util', '-r', realm, '-P', 'only-for-tests', 'create', '-s')
            self.run('kadmin.local', '-r', realm, 'addprinc', '-pw', 'only-for-tests', f'krbtgt/{name}@{TRUSTED}')
        self.kdc = subprocess.Popen(['krb5kdc', '-n', '-r', name, '-r', TRUSTED], env=dict(os.environ, PATH=PATH),
                                    stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        atexit.register(self.stop)
        harness.wait_until(self.is_listening, what='that the KDC listens')

    def configuration_text(self) -> str:
        address = f'{self.address}:{self.port}'
        realms = [f'{realm} = {{\nkdc = {address}\ndatabase_name = {self.directory}/{realm}.db\n'
                  f'key_stash_file = {self.directory}/{realm}.stash\n}}' for realm in (self.name, TRUSTED)]
        return '\n'.join([
            '[libdefaults]', f'default_realm = {self.name}', 'dns_lookup_kdc = false', 'dns_lookup_realm = false',
            'dns_canonicalize_hostname = false', 'rdns = false', 'qualify_shortname = ""', 'udp_preference_limit = 1',
            '[domain_realm]', f'localhost = {self.name}',
            '[kdcdefaults]', f'kdc_listen = {address}', f'kdc_tcp_listen = {address}', 'kdc_tcp_listen_backlog = 64',
            '[logging]', f'kdc = FILE:{self.directory}/kdc.log', '[realms]', *realms, ''])

    def is_listening(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex((self.address, self.port)) == 0

    def stop(self) -> None:
        self.kdc.kill()
        self.kdc.wait()
        shutil.rmtree(self.directory, ignore_errors=True)

    @staticmethod
    def run(*words: object) -> None:
        subprocess.run([str(word) for word in words], env=dict(os.environ, PATH=PATH), check=True,
                       stdin=subprocess.DEVNULL, capture_output=True)

    def keytab(self, principal: str, *options: str) -> pathlib.Path:
        """Creates the principal on first use, with these options of `addprinc`."""
        if principal not in self.keytabs:
            self.keytabs[principal] = self.directory / f'{len(self.keytabs)}.keytab'
            self.administer(principal, 'addprinc', '-randkey', *options)
            self.add_key(principal)
        return self.keytabs[principal]

    def add_key(self, principal: str) -> None:
        """Gives the principal a new key. Its keytab keeps the old ones."""
        self.administer(principal, 'ktadd', '-k', self.keytabs[principal])

    def administer(self, principal: str, *words: object) -> None:
        self.run('kadmin.local', '-r', principal.partition('@')[2] or self.name, *words, principal)

    def kinit(self, principal: str) -> None:
        self.run('kinit', '-kt', self.keytab(principal), principal)

    def section(self, name: str, principal: str, keytab: object = None) -> str:
        """A section of a JAAS file."""
        return (f'{name} {{\n  {MODULE} required\n  useKeyTab=true storeKey=true\n'
                f'  keyTab="{keytab or self.keytab(principal)}"\n  principal="{principal}";\n}};\n')

    def file(self, text: str) -> pathlib.Path:
        with tempfile.NamedTemporaryFile('w', dir=self.directory, suffix='.conf', delete=False) as file:
            file.write(text)
        return pathlib.Path(file.name)

    def java_flags(self, jaas: str) -> list[str]:
        return [f'-Djava.security.auth.login.config={self.file(jaas)}',
                f'-Djava.security.krb5.conf={self.configuration}']

    def issued(self, principal: str, service: str) -> int:
        """How many tickets for the service the KDC has issued to the principal."""
        lines = (self.directory / 'kdc.log').read_text().splitlines()
        ending = f' {principal}@{self.name} for {service}@{self.name}'
        return sum('ISSUE' in line and line.endswith(ending) for line in lines)

    def waiting_requests(self) -> int:
        """How many connections to the KDC are open."""
        rows = [line.split() for line in pathlib.Path('/proc/net/tcp').read_text().splitlines()[1:]]
        established = '01'
        return sum(row[2].endswith(f':{self.port:04X}') and row[3] == established for row in rows)

    @contextlib.contextmanager
    def frozen(self) -> Iterator[None]:
        """The KDC accepts connections, and answers nothing."""
        self.kdc.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.kdc.send_signal(signal.SIGCONT)
