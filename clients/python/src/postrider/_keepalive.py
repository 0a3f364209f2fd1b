"""Makes the kernel break a connection of the worker whose packets are lost."""

import socket
from contextlib import suppress
from typing import Any
from urllib.parse import parse_qsl

from ._loans import descriptor_of

# By libpq's name. tcp_user_timeout is long, because it also ends a large request that a healthy server does not read
# while it waits for a lock.
_OPTIONS = {
    "keepalives": (socket.SOL_SOCKET, "SO_KEEPALIVE", 1),
    "keepalives_idle": (socket.IPPROTO_TCP, "TCP_KEEPIDLE", 15),
    "keepalives_interval": (socket.IPPROTO_TCP, "TCP_KEEPINTVL", 15),
    "tcp_user_timeout": (socket.IPPROTO_TCP, "TCP_USER_TIMEOUT", 120_000),
}
# With this type, Python does not apply its default timeout to the descriptor.
_UNCHANGED_MODE = socket.SOCK_STREAM | getattr(socket, "SOCK_NONBLOCK", 0)


def keep_alive(connection: Any, url: str) -> Any:
    """Set the options on the driver's connection, and return it. A value in the URL wins."""
    given = dict(parse_qsl(url.partition("?")[2]))
    with suppress(OSError, AttributeError):
        borrowed = socket.socket(type=_UNCHANGED_MODE, fileno=descriptor_of(connection))
        for parameter, (level, name, default) in _OPTIONS.items():
            with suppress(OSError, AttributeError, ValueError):  # not every system or socket has the option
                borrowed.setsockopt(level, getattr(socket, name), int(given.get(parameter, default)))
        borrowed.detach()
    return connection
