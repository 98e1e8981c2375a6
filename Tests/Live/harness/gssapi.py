"""The caller's side of SASL GSSAPI on MIT's library, with the choices that real clients do not offer."""

import ctypes
import functools
import itertools
from ctypes import byref, c_char_p, c_size_t, c_uint32, c_void_p

from harness import rawclient
from harness.realm import Realm

SASL = 102
AUTH_FAILED = -115
NO_LAYER, ENCRYPTION = 1, 4
MUTUAL, INTEGRITY = 2, 32
INITIATE = 1
ERROR_BITS, CONTINUE_NEEDED = 0xFFFF0000, 1

caches = itertools.count()


class Buffer(ctypes.Structure):
    _fields_ = (('length', c_size_t), ('value', c_void_p))


class Store(ctypes.Structure):
    _fields_ = (('count', c_uint32), ('pairs', c_void_p))


@functools.cache
def library() -> ctypes.CDLL:
    return ctypes.CDLL('libgssapi_krb5.so.2')


def call(function: str, *arguments: object) -> int:
    minor = c_uint32()
    major: int = getattr(library(), f'gss_{function}')(byref(minor), *arguments)
    if major & ERROR_BITS:
        raise AssertionError(f'gss_{function} failed: major {major:#x}, minor {minor.value:#x}')
    return major


def given(data: bytes) -> object:
    copy = ctypes.create_string_buffer(data, len(data))
    return byref(Buffer(len(data), ctypes.cast(copy, c_void_p)))


def name(principal: str) -> c_void_p:
    result = c_void_p()
    call('import_name', given(principal.encode()), c_void_p.in_dll(library(), 'GSS_KRB5_NT_PRINCIPAL_NAME'),
         byref(result))
    return result


class Caller:
    """Fetches its ticket when it is made. Without `mutual` it behaves as Java's client, with it as kazoo."""

    def __init__(self, realm: Realm, principal: str, service: str, mutual: bool = False, act_as: str = '',
                 layer: int = NO_LAYER) -> None:
        words = ['client_keytab', str(realm.keytab(principal)), 'ccache', f'MEMORY:{next(caches)}']
        pairs = (c_char_p * len(words))(*[word.encode() for word in words])
        self.credential, self.context = c_void_p(), c_void_p()
        call('acquire_cred_from', name(principal), -1, c_void_p.in_dll(library(), 'gss_mech_set_krb5'), INITIATE,
             byref(Store(len(words) // 2, ctypes.addressof(pairs))), byref(self.credential), None, None)
        self.service = name(service if '@' in service else f'{service}@{realm.name}')
        self.flags = INTEGRITY | (MUTUAL if mutual else 0)
        self.choice = bytes([layer, 0, 0, 0]) + act_as.encode()
        self.is_negotiating, self.is_done = True, False
        self.offer = b''
        self.first = self.step(b'')

    def step(self, challenge: bytes) -> bytes:
        output = Buffer()
        if self.is_negotiating:
            major = call('init_sec_context', self.credential, byref(self.context), self.service, None, self.flags, 0,
                         None, given(challenge), None, byref(output), None, None)
            self.is_negotiating = bool(major & CONTINUE_NEEDED)
        else:
            call('unwrap', self.context, given(challenge), byref(output), None, None)
            self.offer, self.is_done = ctypes.string_at(output.value, output.length), True
            call('wrap', self.context, 0, 0, given(self.choice), None, byref(output))
        return ctypes.string_at(output.value, output.length)

    def log_in(self, client: rawclient.RawClient) -> list[tuple[int, bytes | None]]:
        """The error and the token of each reply."""
        replies = [send(client, self.first)]
        while not self.is_done and (challenge := replies[-1][1]):
            replies.append(send(client, self.step(challenge)))
        return replies


def send(client: rawclient.RawClient, token: bytes) -> tuple[int, bytes | None]:
    reply = client.call(SASL, rawclient.buffer(token))
    return reply.error, reply.body.buffer()
