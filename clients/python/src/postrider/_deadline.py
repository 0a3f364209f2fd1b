"""Limits the wait for our own statements on a call's connection. See "Dead connections" in clients/PROTOCOL.md."""

import inspect
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import wraps
from typing import Any

from . import _django_state, _loans
from ._drivers import Driver

_LIMIT_SECONDS = 10  # counted one by one, so that a blocked event loop does not use them up

# A pool can ping a connection before it lends it, and `transaction` can send BEGIN. These methods return it earlier.
_LENDERS = [
    ("psycopg_pool", "ConnectionPool", "_getconn_unchecked"),
    ("psycopg_pool", "AsyncConnectionPool", "_getconn_unchecked"),
    ("asyncpg", "Pool", "_acquire"),
    ("sqlalchemy.pool", "QueuePool", "_do_get"),
]

_current: ContextVar[Deadline | None] = ContextVar("postrider_deadline", default=None)
_borrowers: dict[int, Deadline] = {}  # by the id of the driver's connection


class Deadline:
    """Runs until the inbox record is written, and again once the call is cancelled. Any thread may use it."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.seconds_left: int | None = None  # None while it does not run
        self.has_expired = False
        self.is_claiming = False
        self.connection: Any = None
        self.pool: Any = None
        self.wrappers: list[Any] = []  # Django's connections of the thread, which it pings in `atomic`

    @contextmanager
    def transaction(self, *, is_async: bool) -> Iterator[None]:
        """Start the deadline for each connection that this thread or task borrows, until `stop`."""
        token = _current.set(self)
        self.wrappers = [] if is_async else _django_state.open_connections()
        self.seconds_left, self.is_claiming = _LIMIT_SECONDS, True
        try:
            yield
        finally:
            self.stop()
            self.watch(None)
            _current.reset(token)

    def watch(self, connection: Any, pool: Any = None) -> None:
        """Start again for the driver's connection. With None, the call has no connection, or waits for one."""
        with self.lock:
            if _borrowers.get(id(self.connection)) is self:
                _borrowers.pop(id(self.connection), None)
            self.connection, self.pool, self.wrappers = connection, pool or self.pool, []
            if connection is not None:
                _borrowers[id(connection)] = self
                self.seconds_left = _LIMIT_SECONDS

    def cancel(self) -> None:
        """A call that is cancelled before its handler does not wait. Any other gets time for its commit or rollback."""
        with self.lock:
            if self.is_claiming:
                self.drop()
            self.seconds_left = _LIMIT_SECONDS

    def stop(self) -> None:
        with self.lock:
            self.seconds_left, self.is_claiming, self.wrappers = None, False, []

    def tick(self, discard_idle: Callable[[Any], None]) -> None:
        """Count one second."""
        with self.lock:
            if self.seconds_left is None:
                return
            self.seconds_left -= 1
            if self.seconds_left >= 0 or not self.connections():
                return
            self.seconds_left, self.has_expired = None, True
            discard_idle(self.pool)  # each might cost the same wait
            self.drop()

    def drop(self) -> None:
        for connection in self.connections():
            _loans.drop(connection)

    def connections(self) -> list[Any]:
        if self.connection is None:
            return [wrapper.connection for wrapper in self.wrappers if wrapper.connection is not None]
        return [self.connection] if _borrowers.get(id(self.connection)) is self else []


def watch(connection: Any, pool: Any = None) -> None:
    """Note that the current thread or task has got a connection. None means that it waits for one."""
    connection = _loans.unwrapped(connection)
    deadline = _current.get()
    if deadline and deadline.is_claiming:
        deadline.watch(connection, pool)
    else:  # no call may drop it any more
        _borrowers.pop(id(connection), None)


def watch_driver(driver: Driver) -> Driver:
    """Note the driver's connection, in case no pool has."""
    if (connection := driver.raw_connection()) is not None:
        watch(connection)
    return driver


def watch_pools() -> None:
    """Have the pools of the imported libraries report what they lend, also where a function hides them."""
    for module, name, method in _LENDERS:
        kind = getattr(sys.modules.get(module), name, None)
        lend = getattr(kind, method, None)
        if lend and not hasattr(lend, "postrider_watches"):
            setattr(kind, method, _watching(lend))


def _watching(lend: Any) -> Any:
    def lend_sync(pool: Any, *args: Any, **keywords: Any) -> Any:
        watch(None)
        lent = lend(pool, *args, **keywords)
        watch(lent, pool)
        return lent

    async def lend_async(pool: Any, *args: Any, **keywords: Any) -> Any:
        watch(None)
        lent = await lend(pool, *args, **keywords)
        watch(lent, pool)
        return lent

    watching: Any = wraps(lend)(lend_async if inspect.iscoroutinefunction(lend) else lend_sync)
    watching.postrider_watches = True
    return watching
