"""JAAS files, `java.env`, keytabs and flags as deployment tools write them, read by Aviary and by Apache 3.9."""
import hashlib
import re
import shlex
import subprocess
import unittest

import harness
from harness import gssapi, rawclient
from harness.gssapi import SASL
from harness.marks import needs_apache_39, only_aviary, only_in_full
from harness.realm import MODULE, SASL_PROVIDER, Realm, needs_kdc

DIGEST = 'org.apache.zookeeper.server.auth.DigestLoginModule required'
FOREIGN = 'com.sun.security.auth.module.UnixLoginModule required'
LOGIN = '-Djava.security.auth.login.config='
REQUIRE = '-Dzookeeper.sessionRequireClientSASLAuth=true'
BOTH = f'{LOGIN}$ZOOCFGDIR/jaas {REQUIRE}'
PASSWORDS = ('pw', '${secret}', 'p\tw', 'ptw')
ANONYMOUS = 'anonymous'
REFUSES_TO_START = 'does not start'
TICKET = 'a ticket'
SERVICE = 'zookeeper/localhost'
# As zkEnv.sh and zkServer.sh do it.
APACHE_SCRIPT = ('ZOOCFGDIR=${1%/*}; for name in zookeeper-env.sh java.env; do '
                 '[ ! -f "$ZOOCFGDIR/$name" ] || . "$ZOOCFGDIR/$name"; done; '
                 'exec java -Xmx128m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC $SERVER_JVMFLAGS $JVMFLAGS -cp "$0/*" '
                 'org.apache.zookeeper.server.quorum.QuorumPeerMain "$1"')


def section(options, module=DIGEST):
    return f'Server {{\n  {module} {options};\n}};\n'


def jaas(text, flags=''):
    return {'jaas': text, 'java.env': f'JVMFLAGS="{BOTH} {flags}"\n'}


def script(text, name='java.env', **others):
    return {'jaas': section('user_app="pw"'), name: text + '\n', **others}


def keytab(*entries, options=f'keyTab="${{folder}}/keytab" principal="{SERVICE}"'):
    """Each entry has a principal, a key version and a password. The KDC has version 2, from the password `new`."""
    commands = ''.join(f'addent -password -p {name} -k {version} -e aes256-cts\n{password}\n'
                       for name, version, password in entries)
    login = section(f'useKeyTab=true storeKey=true doNotPrompt=true {options}', f'{MODULE} required')
    return {**jaas(login, '-Dfolder=$ZOOCFGDIR -Djava.security.krb5.conf=$KRB5_CONFIG'), 'ktutil': commands}


CURRENT = (SERVICE, 2, 'new')
# The files, who gets in at Apache, and who gets in at Aviary if that differs.
FORMS = {
    'a quoted password': (jaas(section('user_app="pw"')), ['pw']),
    'no quotes': (jaas(section('user_app=pw')), ['pw']),
    'comments and CRLF': (jaas('/* a */\r\n// b\r\n' + section('user_app = "pw"').replace('\n', '\r\n')), ['pw']),
    'a client section first': (jaas(f'Client {{ {DIGEST} username=a password=b; }};' + section('user_app=pw')), ['pw']),
    'a property': (jaas(section('user_app="${secret}"'), '-Dsecret=pw'), ['pw']),
    'part of a property': (jaas(section('user_app="p${secret}"'), '-Dsecret=w'), ['pw']),
    'a missing property': (jaas(section('user_app="${secret}"')), REFUSES_TO_START),
    'an empty property': (jaas(section('user_app="${secret}"'), '-Dsecret='), REFUSES_TO_START),
    'an escape': (jaas(section(r'user_app="p\tw"')), ['p\tw']),
    'two modules': (jaas(section(f'user_web=a; {DIGEST} user_app=pw')), ['pw']),
    'one user twice': (jaas(section(f'user_app=ptw; {DIGEST} user_app=pw')), ['pw']),
    'an unknown module': (jaas(section('user_app=pw', FOREIGN)), [], REFUSES_TO_START),
    'another section': (jaas(f'Own {{ {DIGEST} user_app=pw; }};', '-Dzookeeper.sasl.serverconfig=Own'), ['pw']),
    'a URL': (script(f'JVMFLAGS="{LOGIN}file:$ZOOCFGDIR/jaas {REQUIRE}"'), ['pw']),
    'a URL with slashes': (script(f'JVMFLAGS="{LOGIN}file://$ZOOCFGDIR/jaas {REQUIRE}"'), ['pw']),
    'two equals signs': (script(f'JVMFLAGS="{LOGIN}=$ZOOCFGDIR/jaas {REQUIRE}"'), ['pw']),
    'optional logins': (script(f'JVMFLAGS={LOGIN}$ZOOCFGDIR/jaas'), [ANONYMOUS, 'pw']),
    'export': (script(f'#!/bin/bash\nexport SERVER_JVMFLAGS="{BOTH}" # SASL'), ['pw']),
    'zookeeper-env.sh': (script(f'export SERVER_JVMFLAGS="{BOTH}"', 'zookeeper-env.sh'), ['pw']),
    'both files': (script(f'JVMFLAGS="$JVMFLAGS {REQUIRE}"',
                          **{'zookeeper-env.sh': f'JVMFLAGS={LOGIN}$ZOOCFGDIR/jaas'}), ['pw']),
    'appending': (script(f'JVMFLAGS={REQUIRE}\nJVMFLAGS+=" {LOGIN}${{ZOOCFGDIR}}/jaas"'), ['pw']),
    'continued lines': (script(f'JVMFLAGS="-Xms8m \\\n  {BOTH}\n"'), ['pw']),
    'a default': (script(f'JVMFLAGS="${{JVMFLAGS:-{BOTH}}}"'), ['pw']),
    'a variable of its own': (script(f'AUTH="{BOTH}"; export JVMFLAGS="-Xms8m $AUTH"'), ['pw']),
    'a sourced file': (script('source "$ZOOCFGDIR/more"', more=f'JVMFLAGS="{BOTH}"'), ['pw']),
    'an argument file': (script(f'JVMFLAGS="{LOGIN}$ZOOCFGDIR/jaas @$ZOOCFGDIR/more"', more=f'# SASL\n{REQUIRE}'),
                         ['pw']),
    'the later flag': (script(f'SERVER_JVMFLAGS={REQUIRE.replace("true", "false")}\nJVMFLAGS="{BOTH}"'), ['pw']),
    'harmless commands': (script(f'umask 027\nJVMFLAGS="{BOTH} -Dstarted=$(date +%s)"'), ['pw']),
    'a harmless condition': (script(f'JVMFLAGS="{BOTH}"\nif true; then JVMFLAGS="$JVMFLAGS -Xms8m"; fi'), ['pw']),
    'a comment': (script(f'# JVMFLAGS="{BOTH}"'), [ANONYMOUS]),
    'a condition': (script(f'[ -f "$ZOOCFGDIR/jaas" ] && JVMFLAGS="{BOTH}"'), ['pw'], REFUSES_TO_START),
    'the output of a command': (script(f'JVMFLAGS=$(echo {BOTH})'), ['pw'], REFUSES_TO_START),
    "Java's own variable": (script(f'export JAVA_TOOL_OPTIONS="{BOTH}"'), ['pw'], REFUSES_TO_START),
    'a keytab': (keytab(CURRENT), [TICKET]),
    'another key version': (keytab((SERVICE, 1, 'new')), [TICKET]),
    'an old and a new key': (keytab((SERVICE, 1, 'old'), CURRENT), [TICKET]),
    'a keytab of several services': (keytab(('HTTP/localhost', 5, 'web'), CURRENT), [TICKET]),
    'a principal with its realm': (keytab(CURRENT, options=f'keyTab="${{folder}}/keytab" '
                                                           f'principal="{SERVICE}@AVIARY.TEST"'), [TICKET]),
    'a keytab with a prefix': (keytab(CURRENT, options=f'keyTab="FILE:${{folder}}/keytab" principal="{SERVICE}"'),
                               [TICKET]),
    'only an old key': (keytab((SERVICE, 1, 'old')), REFUSES_TO_START, []),
    "only another service's key": (keytab(('HTTP/localhost', 2, 'new')), REFUSES_TO_START),
}


def logs_in(client, password):
    """SASL DIGEST-MD5, RFC 2831."""
    def md5(text):
        return hashlib.md5(text.encode('latin-1'))

    reply = client.call(SASL, rawclient.buffer(b''))
    if reply.error or not (challenge := reply.body.buffer()):
        return False
    realm, uri, nonce = 'zk-sasl-md5', 'zookeeper/zk-sasl-md5', re.search('nonce="(.*?)"', challenge.decode())[1]
    secret = md5(md5(f'app:{realm}:{password}').digest().decode('latin-1') + f':{nonce}:n').hexdigest()
    proof = md5(f'{secret}:{nonce}:00000001:n:auth:{md5("AUTHENTICATE:" + uri).hexdigest()}').hexdigest()
    answer = (f'charset=utf-8,username="app",realm="{realm}",nonce="{nonce}",nc=00000001,cnonce="n",'
              f'digest-uri="{uri}",response={proof},qop=auth')
    return client.call(SASL, rawclient.text(answer)).error == rawclient.OK


def gets_in(server, password, realm):
    client = server.client()
    try:
        if password == ANONYMOUS:
            return client.create('/node').error == rawclient.OK
        if password == TICKET:
            gssapi.Caller(realm, 'alice', SERVICE).log_in(client)
            return client.create('/node').error == rawclient.OK
        return logs_in(client, password)
    except OSError:
        return False
    finally:
        client.abandon()


def admitted(files, template, realm):
    server = harness.Server((SASL_PROVIDER,), template=template)
    try:
        for name, text in files.items():
            (server.directory / name).write_text(text)
        if 'ktutil' in files:
            subprocess.run(['ktutil'], input=f'{files["ktutil"]}wkt {server.directory}/keytab\nquit\n', text=True,
                           check=True, capture_output=True)
        server.start()
        logins = [TICKET] if 'ktutil' in files else PASSWORDS
        return [login for login in (ANONYMOUS, *logins) if gets_in(server, login, realm)]
    except harness.StartRefused:
        return REFUSES_TO_START
    finally:
        server.stop()


@only_aviary
@needs_kdc
class Forms(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.realm = Realm()
        cls.addClassCleanup(cls.realm.stop)
        cls.realm.administer(SERVICE, 'addprinc', '-pw', 'old')
        cls.realm.administer(SERVICE, 'cpw', '-pw', 'new')

    def test_aviary_admits_those_whom_apache_admits_or_does_not_start(self):
        for name, (files, *expected) in FORMS.items():
            with self.subTest(name):
                self.assertEqual(expected[-1], admitted(files, harness.DEFAULT, self.realm))

    @only_in_full
    @needs_apache_39
    def test_apache_admits_the_expected_users_for_each_login_file(self):
        template = shlex.join(['bash', '-c', APACHE_SCRIPT, harness.OTHER_JARS]) + ' {cfg}'
        for name, (files, expected, *_) in FORMS.items():
            with self.subTest(name):
                self.assertEqual(expected, admitted(files, template, self.realm))
