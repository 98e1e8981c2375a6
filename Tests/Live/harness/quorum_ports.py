"""Connections to a member's quorum and election ports, as another member would make them."""

import re
import socket
import ssl
import struct

from harness.tls import KEYS

OBSERVER_INFO, LEADER_INFO = 16, 17
NO_ZXID = 0
PROTOCOL_VERSION = 0x10000
# A member that is asked in vain closes the connection, so this is only met by one that hangs.
LONGEST_ANSWER_SECONDS = 20.0


def set_lines(member, *lines):
    """Changes a member's zoo.cfg; `key=` alone takes the key out. Counts from the next start on."""
    keys = {line.partition('=')[0] for line in lines}
    kept = [line for line in member.configuration.read_text().splitlines() if line.partition('=')[0] not in keys]
    added = [line for line in lines if line.partition('=')[2]]
    member.configuration.write_text('\n'.join((*kept, *added)) + '\n')


def ports(member):
    """Where other members reach it: the quorum port and the election port."""
    line = re.search(rf'^server\.{member.identity}=[^:]+:(\d+):(\d+)', member.configuration.read_text(), re.MULTILINE)
    return int(line[1]), int(line[2])


def encrypted(port, certificate=None):
    """A connection to a member's port with TLS; `certificate` is one of the files in KEYS."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    if certificate:
        context.load_cert_chain(KEYS / certificate)
    connection = socket.create_connection(('127.0.0.1', port), LONGEST_ANSWER_SECONDS)
    return context.wrap_socket(connection)


def asks_for_the_tree(connection, identity):
    """What an observer says first, and the type of the leader's answer; nil if there is none."""
    info = struct.pack('>qiq', identity, PROTOCOL_VERSION, 0)
    packet = struct.pack('>iq', OBSERVER_INFO, NO_ZXID) + struct.pack('>i', len(info)) + info + struct.pack('>i', -1)
    try:
        connection.sendall(packet)
        answer = connection.recv(4)
    except OSError:
        return None
    return struct.unpack('>i', answer)[0] if len(answer) == 4 else None
