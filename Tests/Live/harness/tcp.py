"""What the kernel knows of a client's connection."""

import socket
import struct


def window(client):
    """`tcpi_snd_wnd`: what the server has offered to take."""
    return struct.unpack_from("I", client.socket.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 232), 228)[0]
