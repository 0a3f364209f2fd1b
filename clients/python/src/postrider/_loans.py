"""Takes a connection away from a handler that is still running.

Closing it from another thread would free memory that the driver may be using. So the socket is shut down first. That
wakes a blocked read, makes the server roll back, and lets every later statement fail.
"""

import asyncio
import socket
import threading
import traceback
from contextlib import ExitStack, suppress
from typing import Any, NoReturn

from ._driver_django import Django
from ._driver_postgres import Asyncpg, Psycopg, Psycopg2
from ._driver_sqlalchemy import SQLAlchemy
from ._drivers import Driver, is_instance, override
from ._mysql import Session
from ._sqlite import NO_WORKER

_LOCK_SECONDS = 1  # after the shutdown, only a handler that hangs inside copy() or stream() keeps psycopg's lock
_SQLITE_PROGRESS_STEPS = 100_000  # of its virtual machine, which take a few milliseconds


class Loan:
    """The connection of a running handler."""

    # Whether another thread or task may exit the context manager of `transaction`, which returns the connection.
    can_exit_elsewhere = True
    has_session = True  # on a server, where a statement can outlive the connection

    def __init__(self, raw: Any) -> None:
        self.raw = raw
        self.lock = threading.Lock()
        self.is_returned = False  # by the handler, so somebody else may have it
        self.is_revoked = False
        self.mysql_session: Session | None = None  # known after `revoke`
        self.cleanup = ExitStack()
        # The driver closes its descriptor when the connection breaks, and the number is then reused.
        self.descriptor = self.duplicate_descriptor()

    def duplicate_descriptor(self) -> int | None:
        try:
            return socket.dup(descriptor_of(self.raw))
        except Exception:  # an unknown driver, or a broken connection
            return None

    def end(self) -> None:
        self.cleanup.close()
        if self.descriptor is not None:
            socket.close(self.descriptor)

    def watch(self, target: object, method: str) -> None:
        """Notice when the handler calls a method that returns the connection to its pool."""
        original = getattr(target, method)

        def watched(*args: object, **keywords: object) -> object:
            with self.lock:
                self.is_returned = not self.is_revoked
            return original(*args, **keywords)

        self.cleanup.enter_context(override(target, method, watched))

    def can_revoke(self) -> bool:
        return self.descriptor is not None

    def revoke(self) -> None:
        """Make the connection unusable. This does not block."""
        with self.lock:
            self.forbid_reconnect()
            if not self.is_returned:
                self.is_revoked = True
                self.detach()
                self.disconnect()

    def forbid_reconnect(self) -> None:
        pass

    def detach(self) -> None:
        """Keep the handler from returning the connection to its pool."""

    def disconnect(self) -> None:
        if self.descriptor is None:
            return
        with suppress(OSError), socket.socket(fileno=socket.dup(self.descriptor)) as duplicate:
            with suppress(Exception):  # only MySQL's drivers have thread_id
                port = duplicate.getsockname()[1] if duplicate.family.name.startswith("AF_INET") else None
                self.mysql_session = Session(self.raw.thread_id(), port)
            duplicate.shutdown(socket.SHUT_RDWR)

    def discard(self) -> None:
        """After `revoke`, let the driver know that the connection is broken, so that no pool keeps it."""

    async def discard_async(self) -> None:
        self.discard()

    def is_closed(self) -> bool:
        """Whether asyncpg has noticed a disconnection. Unlike other drivers, it then blames the next caller."""
        try:
            return hasattr(self.raw, "is_closed") and bool(self.raw.is_closed())
        except Exception:  # its pool has taken the closed connection back
            return True

    def is_busy(self) -> bool:
        """Whether a statement is running. asyncpg cannot tell, but then refuses the worker's next statement."""
        lock = getattr(self.raw, "lock", None)  # psycopg
        return lock is not None and bool(lock.locked())


def descriptor_of(raw: Any) -> int:
    if hasattr(raw, "fileno"):  # psycopg, psycopg2, mysqlclient
        return int(raw.fileno())
    if hasattr(raw, "_sock"):  # PyMySQL
        return int(raw._sock.fileno())
    transport = getattr(raw, "_transport", None) or raw._writer  # asyncpg, aiomysql
    return int(transport.get_extra_info("socket").fileno())


def unwrapped(connection: Any) -> Any:
    """Return the driver's connection behind what a pool lends."""
    if is_instance(connection, "sqlalchemy.pool", "ConnectionPoolEntry"):
        return connection.driver_connection
    return connection._con if is_instance(connection, "asyncpg.pool", "PoolConnectionProxy") else connection


def drop(raw: Any) -> None:
    """Shut a connection's socket down. Its driver then fails like after any disconnection, and cancels nothing."""
    loan = Loan(raw)
    loan.disconnect()
    loan.end()


def drop_locals(error: BaseException | None) -> None:
    """Close the generators that only a traceback keeps alive.

    One of psycopg's stream() holds the connection's lock, for which the rollback would wait forever.
    """
    seen: set[int] = set()
    while error is not None and id(error) not in seen:
        seen.add(id(error))
        traceback.clear_frames(error.__traceback__)
        error = error.__context__


def _refuse(*_: object, **__: object) -> NoReturn:
    raise RuntimeError("this handler did not return after its cancellation, so it has lost its connection")


def _finish_psycopg(connection: Any) -> None:
    is_locked = connection.lock.acquire(timeout=_LOCK_SECONDS)
    connection.pgconn.finish()  # close() may return it to the pool instead
    if is_locked:
        connection.lock.release()


class _PsycopgLoan(Loan):
    def __init__(self, raw: Any) -> None:
        super().__init__(raw)
        if getattr(getattr(raw, "_pool", None), "close_returns", False):
            self.watch(raw, "close")

    def discard(self) -> None:
        _finish_psycopg(self.raw)

    async def discard_async(self) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(_LOCK_SECONDS), self.raw.lock:
                pass
        self.raw.pgconn.finish()


class _Psycopg2Loan(Loan):
    def discard(self) -> None:
        self.raw.close()  # takes the connection's lock


class _AsyncpgLoan(Loan):
    def duplicate_descriptor(self) -> None:
        return None

    def can_revoke(self) -> bool:
        return True

    def disconnect(self) -> None:
        with suppress(Exception):  # a pool's proxy refuses this once the connection is back
            self.raw.terminate()


class _SQLAlchemyLoan(Loan):
    can_exit_elsewhere = False  # sessions and connections are not thread-safe

    def __init__(self, driver: SQLAlchemy) -> None:
        self.session = driver.sync if driver.is_session else None
        self.connection = driver.used
        self.pooled = self.connection.connection
        super().__init__(self.pooled.driver_connection)
        self.watch(self.connection, "close")
        self.watch(self.connection, "invalidate")

    def forbid_reconnect(self) -> None:
        self.cleanup.enter_context(override(self.connection, "_revalidate_connection", _refuse))
        if self.session is not None:
            self.cleanup.enter_context(override(self.session, "_connection_for_bind", _refuse))

    def detach(self) -> None:
        self.pooled.detach()  # frees its place in the pool

    def is_busy(self) -> bool:
        lock = getattr(self.pooled.dbapi_connection, "_execute_mutex", None)  # of the asyncio adapters
        return super().is_busy() or (lock is not None and bool(lock.locked()))


class _DjangoLoan(Loan):
    """The wrapper belongs to the handler's thread, which ends once an abandoned handler returns."""

    can_exit_elsewhere = False  # atomic looks up the connection of the current thread

    def __init__(self, wrapper: Any) -> None:
        super().__init__(wrapper.connection)
        self.wrapper = wrapper
        self.pool = getattr(wrapper, "pool", None)
        self.close_connection = wrapper._close
        self.cleanup.enter_context(override(wrapper, "_close", self.close_unless_revoked))

    def close_unless_revoked(self) -> None:
        with self.lock:
            if self.is_revoked and self.pool:
                return
            self.is_returned = not self.is_revoked
        self.close_connection()

    def forbid_reconnect(self) -> None:
        self.wrapper.connect = _refuse

    def end(self) -> None:
        super().end()
        if self.is_revoked:  # atomic has yet to exit, and will close the connection
            self.wrapper._close = self.close_unless_revoked

    def discard(self) -> None:
        if self.pool:
            _finish_psycopg(self.raw)
            self.pool.putconn(self.raw)


class _DjangoSQLiteLoan(_DjangoLoan):
    """SQLite has no socket, and no server that would roll back. So this does, and makes the connection read-only."""

    has_session = False

    def __init__(self, wrapper: Any) -> None:
        super().__init__(wrapper)
        # This ends a running statement. interrupt() would also end ours, as long as the handler has an open iterator.
        self.raw.set_progress_handler(lambda: self.is_revoked, _SQLITE_PROGRESS_STEPS)
        self.in_sqlite = threading.RLock()  # between two rows, it keeps the handler from starting again
        self.cleanup.enter_context(override(wrapper, "create_cursor", self.create_cursor))

    def create_cursor(self, name: str | None = None) -> object:
        from ._sqlite_cursor import locked_cursor  # it needs Django

        return locked_cursor(self.wrapper.connection, self.in_sqlite)

    def can_revoke(self) -> bool:
        return True

    def forbid_reconnect(self) -> None:
        super().forbid_reconnect()
        self.wrapper.execute_wrappers.insert(0, _refuse)

    def disconnect(self) -> None:
        with self.in_sqlite, suppress(self.wrapper.Database.Error):  # the handler has closed it
            self.await_statement()  # one that bypasses Django's cursors
            self.raw.execute("PRAGMA query_only = ON")
            self.raw.rollback()

    def await_statement(self) -> None:
        """A running statement holds the connection's mutex, and needs the GIL for the progress handler that ends it.

        In SQLite 3.54, `execute` and `rollback` would wait for that mutex with the GIL, and freeze the process.
        `serialize` waits without it, and then fails because there is no such database.
        """
        with suppress(self.wrapper.Database.Error):
            self.raw.serialize(name="postrider_absent")


def loan_of(driver: Driver) -> Loan:
    match driver:
        case Psycopg():
            return _PsycopgLoan(driver.tx)
        case Psycopg2():
            return _Psycopg2Loan(driver.tx)
        case Asyncpg():
            return _AsyncpgLoan(driver.tx)
        case SQLAlchemy() if driver.is_sqlite():
            raise TypeError(NO_WORKER)
        case SQLAlchemy():
            return _SQLAlchemyLoan(driver)
        case Django():
            return _DjangoSQLiteLoan(driver.tx) if driver.is_sqlite() else _DjangoLoan(driver.tx)
    raise NotImplementedError(type(driver))
