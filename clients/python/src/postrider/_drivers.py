"""What differs between drivers: whether a transaction is open, how a statement runs, how a block begins.

The checks write nothing, and keep no state in the server's session.

A connection without autocommit that has not begun a transaction has none. The driver would begin
one for us. But after a commit, that would be a transaction apart from the caller's data, which
perhaps nobody commits.
"""

import inspect
import sys
from collections.abc import Awaitable, Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext, suppress
from functools import partial
from typing import Any, Protocol

from . import _deadlocks, _session_routing, _uncommitted
from ._schema import Migration
from ._sql import Statement

_MYSQL = ("mysql", "mariadb")
_INTRANS, _INERROR = 2, 3  # libpq's PGTransactionStatusType
_NO_COMMIT = "a handler must not commit, because its changes must commit together with the inbox record"
_NO_CLOSE = (
    "a handler runs in a transaction, so it must not close its connection: remove close_old_connections() or close(). "
    "The worker replaces old connections itself. Code that needs no transaction can run in transaction.on_commit"
)
_NO_DURABLE = (
    "a handler already runs in a transaction, which commits when it returns: remove durable=True, "
    "or run that code after the commit with transaction.on_commit"
)
_ROLLED_BACK = "the server has rolled this transaction back, as after a deadlock: roll back, and repeat all of it"


class NoTransactionError(RuntimeError):
    """The call needs an open transaction, and got none. It has written nothing."""


class Tx(Protocol):
    """A connection of psycopg, Django or SQLAlchemy, or a Session. Pools and engines cannot commit.

    Like AsyncTx, it has no query methods. Use it for a parameter that you only pass on to this package.
    """

    def commit(self) -> None: ...


class _AsyncCommits(Protocol):
    def commit(self) -> Awaitable[None]: ...


class _AsyncpgConnection(Protocol):
    def is_in_transaction(self) -> bool: ...


AsyncTx = _AsyncCommits | _AsyncpgConnection


class Driver:
    """In an async driver, `is_open`, `run`, `command` and `migrate` are awaited, and `block` is for `async with`."""

    advice: str  # how to begin a transaction
    is_async = False
    autobegin = False  # whether is_open may let SQLAlchemy begin the transaction

    def __init__(self, tx: Any) -> None:
        self.tx = tx

    def is_open(self) -> Any:
        raise NotImplementedError

    def run(self, statement: Statement) -> Any:
        raise NotImplementedError

    def command(self, sql: str) -> Any:
        """Run SQL that has no placeholders and no result."""
        return self.tx.execute(sql)

    def migrate(self, migration: Migration) -> Any:
        raise NotImplementedError

    def block(self) -> Any:
        """Return a context manager for a transaction, or for a savepoint if one is open."""
        return self.tx.transaction()

    def forbid_commit(self) -> AbstractContextManager[None]:
        """Return a context manager in which commit() raises, unless the driver's `block` already ensures that."""
        return nullcontext()

    def is_known_intact(self) -> bool:
        """Whether the driver can tell, without a round trip, that the transaction has neither failed nor ended."""
        return False

    def needs_commit(self) -> bool:
        """Whether no `with` block is known to commit the open transaction."""
        return False

    def on_commit(self, function: Callable[[], None]) -> None:
        """Call the function after the commit, if the application's code can run there too."""

    def is_mysql(self) -> bool:
        return False

    def outer_connection(self) -> Any:
        """Return the connection whose transaction goes on, if tx has joined it and has ended its own part."""
        return None

    def refusal(self, what: str = "this") -> NoTransactionError:
        return NoTransactionError(f"no transaction is open: call {what} inside {self.advice}")


@contextmanager
def override(target: object, name: str, replacement: Callable[..., object]) -> Iterator[None]:
    """Replace a method of one object."""
    attributes = vars(target)
    previous = attributes.get(name)
    attributes[name] = replacement
    try:
        yield
    finally:
        del attributes[name]
        if previous:
            attributes[name] = previous


@contextmanager
def _without_commit(*targets: object) -> Iterator[None]:
    def refuse() -> None:
        raise RuntimeError(f"{_NO_COMMIT}: remove commit(), or use a Session's flush()")

    with ExitStack() as stack:
        for target in targets:
            stack.enter_context(override(target, "commit", refuse))
        yield


def check_database(kind: str) -> None:
    if kind in ("sqlite", "oracle", "mssql", "microsoft"):
        raise TypeError(f"this connection is to {kind}: the package needs PostgreSQL, MySQL or MariaDB, also in tests")


class Psycopg(Driver):
    advice = "`with conn.transaction():`"

    def is_open(self) -> Any:
        if self.tx.pgconn.pipeline_status:
            with self.tx.pipeline():  # waits for the answers, which have the status
                pass
        return self.has_begun()

    def has_begun(self) -> bool:
        return self.tx.pgconn.transaction_status in (_INTRANS, _INERROR)

    def forbid_commit(self) -> AbstractContextManager[None]:
        return _without_commit(self.tx)

    def is_known_intact(self) -> bool:
        # Outside of a block, the handler could have called rollback() and begun another transaction.
        return not self.needs_commit() and self.tx.pgconn.transaction_status == _INTRANS

    def needs_commit(self) -> bool:
        return getattr(self.tx, "_num_transactions", None) == 0

    def run(self, statement: Statement) -> Any:
        from psycopg import Cursor, rows

        # Not the connection's factories. Not prepared, which a pooler may not support.
        with Cursor(self.tx, row_factory=rows.tuple_row) as cursor:
            return cursor.execute(*statement.unprepared(), prepare=False).fetchall()[0][0]

    def command(self, sql: str) -> Any:
        return self.tx.execute(sql, prepare=False)

    def migrate(self, migration: Migration) -> Any:
        statements = migration.for_postgresql(own_transaction=not self.is_open())
        with self.block():
            for sql in statements:
                self.tx.execute(sql, prepare=False)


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

    async def migrate(self, migration: Migration) -> None:
        statements = migration.for_postgresql(own_transaction=not await self.is_open())
        async with self.block():
            for sql in statements:
                await self.tx.execute(sql, prepare=False)


class Psycopg2(Driver):
    advice = "`with conn:`"

    def is_open(self) -> bool:
        if self.tx.closed:
            return False
        if self.tx.info.transaction_status in (_INTRANS, _INERROR):
            return True
        # `with conn:` defers BEGIN until the first statement. It shows only by refusing to nest.
        with suppress(self.tx.ProgrammingError), self.tx:
            return False
        return True

    def run(self, statement: Statement) -> Any:
        return self.execute(*statement.unprepared())[0][0]

    def command(self, sql: str) -> None:
        self.execute(sql)

    def execute(self, sql: str, parameters: object = None) -> Any:
        with self.tx.cursor(cursor_factory=sys.modules["psycopg2.extensions"].cursor) as cursor:
            cursor.execute(sql, parameters)
            return cursor.fetchall() if cursor.description else cursor.rowcount

    def block(self) -> Any:
        return self.savepoint() if self.is_open() else self.tx

    @contextmanager
    def savepoint(self) -> Iterator[None]:
        self.execute("SAVEPOINT postrider")
        try:
            yield
        except BaseException:
            with suppress(self.tx.Error):  # the transaction is gone or aborted, and the first error says why
                self.execute("ROLLBACK TO postrider; RELEASE postrider")
            raise
        self.execute("RELEASE postrider")

    @contextmanager
    def forbid_commit(self) -> Iterator[None]:
        # The methods of this C type cannot be replaced. But COMMIT evaluates a holdable cursor, and this one fails.
        cursor = f"postrider_{id(self)}"
        self.execute(f"DECLARE {cursor} CURSOR WITH HOLD FOR SELECT current_setting('{_NO_COMMIT}')")
        try:
            yield
        except self.tx.ProgrammingError as error:
            if _NO_COMMIT in str(error):
                raise RuntimeError(f"{_NO_COMMIT}: remove commit()") from error
            raise
        self.execute(f"CLOSE {cursor}")

    def needs_commit(self) -> bool:
        return True

    def migrate(self, migration: Migration) -> None:
        statements = migration.for_postgresql(own_transaction=not self.is_open())
        with self.block():
            for sql in statements:
                self.execute(sql)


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

    async def migrate(self, migration: Migration) -> None:
        own_transaction = not await self.is_open()
        async with self.block() if own_transaction else nullcontext():
            for sql in migration.for_postgresql(own_transaction):
                await self.tx.execute(sql)


class SQLAlchemy(Driver):
    advice = "`with session.begin():` or `with engine.begin():`, and not with the isolation level AUTOCOMMIT"

    def __init__(self, tx: Any) -> None:
        super().__init__(tx)
        self.sync: Any = getattr(tx, "sync_session", None) or getattr(tx, "sync_connection", tx)
        self.is_session = is_instance(self.sync, "sqlalchemy.orm", "Session")
        self.used: Any = None  # the connection of the last statement

    def connection(self) -> Any:
        self.used = _session_routing.connection_of(self.sync) if self.is_session else self.sync
        check_database(self.used.dialect.name)
        return self.used

    def is_open(self) -> Any:
        if not self.autobegin and not self.sync.in_transaction():
            return False
        connection = self.connection()
        if connection.dialect.name in _MYSQL:
            if _deadlocks.lost_in_sqlalchemy(connection, partial(self.execute, connection)):
                raise NoTransactionError(_ROLLED_BACK)
            return not connection.exec_driver_sql("SELECT @@autocommit").scalar()  # its drivers have no common flag
        return not connection.connection.dbapi_connection.autocommit  # begin() does nothing then

    def run(self, statement: Statement) -> Any:
        from sqlalchemy import text

        # Pending changes go first: their row locks give the messages of a key the order of the commits.
        # A listener of flush events may not flush.
        if self.is_session and self.sync.autoflush and not getattr(self.sync, "_flushing", False):
            self.sync.flush()
        connection = self.connection()
        if self.is_session and statement.needs_data:
            _session_routing.guard_commit(self.sync)
        if connection.dialect.name in _MYSQL:
            result = statement.run_on_mysql(partial(self.execute, connection))
        else:
            result = connection.scalar(text(statement.sql(":p")), {"p": statement.parameter})
        if self.is_session and statement.change:
            _uncommitted.watch(self.sync, statement.change)
        return result

    def command(self, sql: str) -> Any:
        self.connection().exec_driver_sql(sql)

    def outer_connection(self) -> Any:
        # See "Joining a Session into an External Transaction" in
        # https://docs.sqlalchemy.org/en/20/orm/session_transaction.html
        if not self.is_session or self.sync.in_transaction() or self.sync.join_transaction_mode == "control_fully":
            return None
        is_joined = is_instance(self.sync.bind, "sqlalchemy", "Connection") and self.sync.bind.in_transaction()
        return self.tx.bind if is_joined else None

    def forbid_commit(self) -> AbstractContextManager[None]:
        return _without_commit(self.sync, self.used) if self.is_session else _without_commit(self.sync)

    def needs_commit(self) -> bool:
        return getattr(self.sync, "_trans_context_manager", None) is None

    def is_mysql(self) -> bool:
        return self.used.dialect.name in _MYSQL

    @staticmethod
    def execute(connection: Any, sql: str, parameters: tuple[object, ...]) -> Any:
        result = connection.exec_driver_sql(sql, parameters)
        return result.all() if result.returns_rows else result.rowcount

    def block(self) -> Any:
        return self.tx.begin_nested() if self.tx.in_transaction() else self.tx.begin()

    def migrate(self, migration: Migration) -> Any:
        own_transaction = not self.sync.in_transaction()
        with self.sync.begin() if own_transaction else nullcontext():
            connection = self.connection()
            if connection.dialect.name in _MYSQL:
                migration.run_on_mysql(partial(self.execute, connection))
            else:
                for sql in migration.for_postgresql(own_transaction):
                    connection.exec_driver_sql(sql)


class AsyncSQLAlchemy(SQLAlchemy):
    advice = SQLAlchemy.advice.replace("`with", "`async with")
    is_async = True

    async def is_open(self) -> Any:
        return await self.tx.run_sync(lambda _: SQLAlchemy.is_open(self))

    def run(self, statement: Statement) -> Any:
        return self.tx.run_sync(lambda _: SQLAlchemy.run(self, statement))

    def command(self, sql: str) -> Any:
        return self.tx.run_sync(lambda _: SQLAlchemy.command(self, sql))

    def migrate(self, migration: Migration) -> Any:
        return self.tx.run_sync(lambda _: SQLAlchemy.migrate(self, migration))


class Django(Driver):
    def __init__(self, tx: Any) -> None:
        is_proxy = is_instance(tx, "django.utils.connection", "ConnectionProxy")  # which all threads share
        super().__init__(sys.modules["django.db"].connections[tx.alias] if is_proxy else tx)
        check_database(self.tx.vendor)

    @property
    def advice(self) -> str:  # type: ignore[override]
        using = "" if self.tx.alias == "default" else f"using={self.tx.alias!r}"
        hint = "; the transaction of a TestCase does not count" if self.tx.in_atomic_block else ""
        return f"`with transaction.atomic({using}):`{hint}"

    def is_open(self) -> Any:
        self.tx.validate_no_broken_transaction()
        if self.tx.vendor in _MYSQL and self.tx.in_atomic_block and _deadlocks.lost_in_django(self.tx, self.execute):
            raise NoTransactionError(_ROLLED_BACK)
        # Code that has only the transaction of a TestCase would pass its tests, and fail in production.
        return any(not getattr(block, "_from_testcase", False) for block in self.tx.atomic_blocks)

    def run(self, statement: Statement) -> Any:
        try:
            if self.tx.vendor in _MYSQL:
                return statement.run_on_mysql(self.execute)
            with self.tx.cursor() as cursor:
                cursor.execute(*statement.unprepared())
                return cursor.fetchone()[0]
        except Exception as error:
            from .django._advice import explain_missing_tables

            explain_missing_tables(error, self.tx.alias)
            raise

    def command(self, sql: str) -> None:
        self.execute(sql, ())

    def execute(self, sql: str, parameters: tuple[object, ...]) -> Any:
        with self.tx.cursor() as cursor:
            cursor.execute(sql, parameters)
            return cursor.fetchall() if cursor.description else cursor.rowcount

    def block(self) -> Any:
        from django.db.transaction import atomic

        return atomic(using=self.tx.alias)

    @contextmanager
    def forbid_commit(self) -> Iterator[None]:
        # atomic refuses commit(). This explains the other ways in which code expects to have no transaction.
        def refuse_close() -> None:
            raise RuntimeError(_NO_CLOSE)

        try:
            with override(self.tx, "close", refuse_close):
                yield
        except RuntimeError as error:
            if str(error).startswith("A durable atomic block cannot be nested"):  # it has no class of its own
                raise RuntimeError(_NO_DURABLE) from error
            raise

    def on_commit(self, function: Callable[[], None]) -> None:
        self.tx.on_commit(function)

    def is_mysql(self) -> bool:
        return self.tx.vendor in _MYSQL

    def is_known_intact(self) -> bool:
        return bool(
            self.tx.vendor == "postgresql" and self.is_open() and self.tx.connection.info.transaction_status == _INTRANS
        )

    def migrate(self, migration: Migration) -> None:
        if self.tx.vendor in _MYSQL:
            migration.run_on_mysql(self.execute)
            return
        statements = migration.for_postgresql(own_transaction=self.tx.get_autocommit())
        with self.block():
            for sql in statements:
                self.execute(sql, ())


_DRIVERS: list[tuple[str, str, type[Driver]]] = [
    ("psycopg", "Connection", Psycopg),
    ("psycopg", "AsyncConnection", AsyncPsycopg),
    ("psycopg2.extensions", "connection", Psycopg2),
    ("asyncpg", "Connection", Asyncpg),  # also the connections of a pool
    ("sqlalchemy", "Connection", SQLAlchemy),
    ("sqlalchemy.orm", "Session", SQLAlchemy),
    ("sqlalchemy.ext.asyncio", "AsyncConnection", AsyncSQLAlchemy),
    ("sqlalchemy.ext.asyncio", "AsyncSession", AsyncSQLAlchemy),
    ("django.db.backends.base.base", "BaseDatabaseWrapper", Django),
    ("django.utils.connection", "ConnectionProxy", Django),
]


def is_instance(value: object, module: str, name: str) -> bool:
    """Like isinstance, but imports nothing. A module that nobody has imported has no instances."""
    kind = getattr(sys.modules.get(module), name, ())
    # asyncpg's metaclass ignores __class__, which is how a proxy such as ddtrace's tells its type.
    return isinstance(value, kind) or issubclass(value.__class__, kind)


def is_task(value: object) -> bool:
    """Whether it is a Task of Django, or of the backport django-tasks."""
    return is_instance(value, "django.tasks.base", "Task") or is_instance(value, "django_tasks.base", "Task")


def driver_of(tx: Any, *, is_async: bool) -> Driver:
    if is_instance(tx, "sqlalchemy.orm", "scoped_session") or is_instance(
        tx, "sqlalchemy.ext.asyncio", "async_scoped_session"
    ):
        tx = tx()
    given = f"{type(tx).__module__}.{type(tx).__name__}"
    for module, name, driver in _DRIVERS:
        if not is_instance(tx, module, name):
            continue
        if driver.is_async and not is_async:
            raise TypeError(
                f"{given} is async: await the function of the same name in postrider.aio, "
                "or aenqueue, aschedule or acancel"
            )
        if is_async and not driver.is_async:
            raise TypeError(
                f"{given} is not async: call the function of the same name in postrider, or enqueue, schedule or cancel"
            )
        return driver(tx)
    if "sqlite" in given.lower():
        check_database("sqlite")
    if given.startswith(("tortoise.backends.asyncpg.", "tortoise.backends.psycopg.")):
        raise TypeError(
            "with Tortoise, pass conn of `async with in_transaction() as tx, tx.acquire_connection() as conn:`"
        )
    if any(name in given.lower() for name in (*_MYSQL, "asyncmy")):
        raise TypeError(
            f"{given} is not supported: on MySQL and MariaDB pass a connection of SQLAlchemy or Django, "
            "or use the SQL of docs/reference/mysql-sql.md"
        )
    raise TypeError(
        f"{given} is not a connection of psycopg, asyncpg, SQLAlchemy or Django, nor a Session: "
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
