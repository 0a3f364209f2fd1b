"""What differs between drivers: whether a transaction is open, how a statement runs, how a block begins.

The checks write nothing, and keep no state in the server's session.

A connection without autocommit that has not begun a transaction has none. The driver would begin
one for us. But after a commit, that would be a transaction apart from the caller's data, which
perhaps nobody commits.
"""

import inspect
import sys
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any, Protocol

from ._sql import Statement

_MYSQL = ("mysql", "mariadb")


class NoTransactionError(RuntimeError):
    """The call needs an open transaction, and got none. It has written nothing."""


class Tx(Protocol):
    """A connection of psycopg, Django or SQLAlchemy, or a Session. Pools and engines cannot commit."""

    def commit(self) -> None: ...


class _AsyncCommits(Protocol):
    def commit(self) -> Awaitable[None]: ...


class _AsyncpgConnection(Protocol):
    def is_in_transaction(self) -> bool: ...


AsyncTx = _AsyncCommits | _AsyncpgConnection


class Driver:
    """In an async driver, `is_open` and `run` return awaitables, and `block` is for `async with`."""

    advice: str  # how to begin a transaction
    is_async = False

    def __init__(self, tx: Any) -> None:
        self.tx = tx

    def is_open(self) -> Any:
        raise NotImplementedError

    def run(self, statement: Statement) -> Any:
        raise NotImplementedError

    def block(self) -> Any:
        """Return a context manager for a transaction, or for a savepoint if one is open."""
        return self.tx.transaction()

    def refusal(self) -> NoTransactionError:
        return NoTransactionError(f"no transaction is open: call this inside {self.advice}")


class Psycopg(Driver):
    advice = "`with conn.transaction():`"

    def is_open(self) -> Any:
        if self.tx.pgconn.pipeline_status:
            with self.tx.pipeline():  # waits for the answers, which have the status
                pass
        return self.has_begun()

    def has_begun(self) -> bool:
        return self.tx.info.transaction_status.name in ("INTRANS", "INERROR")

    def run(self, statement: Statement) -> Any:
        from psycopg import Cursor, rows

        # Not the connection's factories. Not prepared, which a pooler may not support.
        with Cursor(self.tx, row_factory=rows.tuple_row) as cursor:
            return cursor.execute(*statement.unprepared(), prepare=False).fetchall()[0][0]


class AsyncPsycopg(Psycopg):
    advice = "`async with conn.transaction():`"
    is_async = True

    async def is_open(self) -> bool:
        if self.tx.pgconn.pipeline_status:
            async with self.tx.pipeline():
                pass
        return self.has_begun()

    async def run(self, statement: Statement) -> Any:
        from psycopg import AsyncCursor, rows

        async with AsyncCursor(self.tx, row_factory=rows.tuple_row) as cursor:
            await cursor.execute(*statement.unprepared(), prepare=False)
            return (await cursor.fetchall())[0][0]


class Asyncpg(Driver):
    advice = "`async with conn.transaction():`"
    is_async = True

    async def is_open(self) -> bool:
        try:
            return bool(not self.tx.is_closed() and self.tx.is_in_transaction())
        except sys.modules["asyncpg"].InterfaceError:  # it is back in its pool
            return False

    def run(self, statement: Statement) -> Any:
        return self.tx.fetchval(statement.sql("$1"), statement.parameter)


class SQLAlchemy(Driver):
    advice = "`with session.begin():` or `with engine.begin():`, and not with the isolation level AUTOCOMMIT"

    def is_open(self) -> Any:
        if not self.tx.in_transaction():
            return False
        connection = self.tx.connection() if _is(self.tx, "sqlalchemy.orm", "Session") else self.tx
        if connection.dialect.name in _MYSQL:  # its drivers have no common way to tell
            return not connection.exec_driver_sql("SELECT @@autocommit").scalar()
        return not connection.connection.dbapi_connection.autocommit  # begin() does nothing then

    def run(self, statement: Statement) -> Any:
        from sqlalchemy import text

        connection = self.tx
        if _is(self.tx, "sqlalchemy.orm", "Session"):
            # Pending changes go first: their row locks give the messages of a key the order of the commits.
            # A listener of flush events may not flush.
            if self.tx.autoflush and not getattr(self.tx, "_flushing", False):
                self.tx.flush()
            connection = self.tx.connection()
        if connection.dialect.name in _MYSQL:
            return statement.run_on_mysql(partial(self.execute, connection))
        return connection.scalar(text(statement.sql(":p")), {"p": statement.parameter})

    @staticmethod
    def execute(connection: Any, sql: str, parameters: tuple[object, ...]) -> Any:
        result = connection.exec_driver_sql(sql, parameters)
        return result.all() if result.returns_rows else result.rowcount

    def block(self) -> Any:
        return self.tx.begin_nested() if self.tx.in_transaction() else self.tx.begin()


class AsyncSQLAlchemy(SQLAlchemy):
    advice = SQLAlchemy.advice.replace("`with", "`async with")
    is_async = True

    async def is_open(self) -> Any:
        return self.tx.in_transaction() and await self.tx.run_sync(lambda tx: SQLAlchemy(tx).is_open())

    def run(self, statement: Statement) -> Any:
        return self.tx.run_sync(lambda tx: SQLAlchemy(tx).run(statement))


class Django(Driver):
    @property
    def advice(self) -> str:  # type: ignore[override]
        using = "" if self.tx.alias == "default" else f"using={self.tx.alias!r}"
        return f"`with transaction.atomic({using}):`; the transaction of a TestCase does not count"

    def is_open(self) -> Any:
        self.tx.validate_no_broken_transaction()
        # Code that has only the transaction of a TestCase would pass its tests, and fail in production.
        return any(not getattr(block, "_from_testcase", False) for block in self.tx.atomic_blocks)

    def run(self, statement: Statement) -> Any:
        if self.tx.vendor in _MYSQL:
            return statement.run_on_mysql(self.execute)
        with self.tx.cursor() as cursor:
            cursor.execute(*statement.unprepared())
            return cursor.fetchone()[0]

    def execute(self, sql: str, parameters: tuple[object, ...]) -> Any:
        with self.tx.cursor() as cursor:
            cursor.execute(sql, parameters)
            return cursor.fetchall() if cursor.description else cursor.rowcount

    def block(self) -> Any:
        from django.db.transaction import atomic

        return atomic(using=self.tx.alias)


_DRIVERS: list[tuple[str, str, type[Driver]]] = [
    ("psycopg", "Connection", Psycopg),
    ("psycopg", "AsyncConnection", AsyncPsycopg),
    ("asyncpg", "Connection", Asyncpg),  # also the connections of a pool
    ("sqlalchemy", "Connection", SQLAlchemy),
    ("sqlalchemy.orm", "Session", SQLAlchemy),
    ("sqlalchemy.ext.asyncio", "AsyncConnection", AsyncSQLAlchemy),
    ("sqlalchemy.ext.asyncio", "AsyncSession", AsyncSQLAlchemy),
    ("django.db.backends.base.base", "BaseDatabaseWrapper", Django),
    ("django.utils.connection", "ConnectionProxy", Django),
]


def _is(value: object, module: str, name: str) -> bool:
    """Like isinstance, but imports nothing. A module that nobody has imported has no instances."""
    return isinstance(value, getattr(sys.modules.get(module), name, ()))


def driver_of(tx: Any, *, is_async: bool) -> Driver:
    if _is(tx, "sqlalchemy.orm", "scoped_session") or _is(tx, "sqlalchemy.ext.asyncio", "async_scoped_session"):
        tx = tx()
    given = f"{type(tx).__module__}.{type(tx).__name__}"
    for module, name, driver in _DRIVERS:
        if not _is(tx, module, name):
            continue
        if driver.is_async and not is_async:
            raise TypeError(f"{given} is async: await the function of the same name in postrider.aio")
        if is_async and not driver.is_async:
            raise TypeError(f"{given} is not async: call the function of the same name in postrider")
        return driver(tx)
    if any(name in given.lower() for name in (*_MYSQL, "asyncmy")):
        raise TypeError(
            f"{given} is not supported: on MySQL and MariaDB pass a connection of SQLAlchemy or Django, "
            "or use the SQL of docs/reference/mysql-sql.md"
        )
    raise TypeError(
        f"{given} is not a connection of psycopg 3, asyncpg, SQLAlchemy or Django, nor a Session: "
        "pass the one that has your transaction, not a pool, an engine or a cursor"
    )


def call(handler: Callable[..., object], *args: object) -> None:
    """Call a sync handler."""
    _check_finished(handler(*args), "this function needs a handler that is not async")


async def call_async(handler: Callable[..., object], *args: object) -> None:
    result = handler(*args)
    if not inspect.isawaitable(result):
        raise TypeError("the handler is not async: define it with `async def`")
    _check_finished(await result, "await it in the handler")


def _check_finished(result: object, advice: str) -> None:
    """Refuse what a handler returned if that means that its work has not run."""
    if inspect.iscoroutine(result):
        result.close()
    if inspect.isawaitable(result) or inspect.isgenerator(result) or inspect.isasyncgen(result):
        raise TypeError(f"the handler returned {type(result).__name__}, so its work is not done: {advice}")
