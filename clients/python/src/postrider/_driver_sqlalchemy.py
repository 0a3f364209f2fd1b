"""The drivers for SQLAlchemy's connections and sessions."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from functools import partial
from typing import Any

from . import _after_commit, _deadlocks, _session_routing, _sqlite, _uncommitted
from ._drivers import (
    MYSQL,
    ROLLED_BACK,
    Driver,
    NoTransactionError,
    check_database,
    is_instance,
    override,
    without_commit,
)
from ._schema import Migration
from ._sql import Statement

_NO_CLOSE = (
    "a handler runs in the transaction of this session, so it must not end the session: remove close(), remove() or "
    "the `with` around the session"
)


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
        if self.is_sqlite():
            _sqlite.check_version(self.used.dialect.server_version_info)
        return self.used

    def is_open(self) -> Any:
        if not self.autobegin and not self.sync.in_transaction():
            return False
        # First, because the statements below would count as the application's writes.
        if self.is_for_change and self.is_session and _after_commit.has_only_read(self.sync):
            raise NoTransactionError(_after_commit.refusal(is_async=self.is_async))
        connection = self.connection()
        if connection.dialect.name in MYSQL:
            if _deadlocks.lost_in_sqlalchemy(connection, partial(self.execute, connection)):
                raise NoTransactionError(ROLLED_BACK)
            return not connection.exec_driver_sql("SELECT @@autocommit").scalar()  # its drivers have no common flag
        if self.is_sqlite():
            # By default the driver sends BEGIN only before a write. A savepoint without it would commit at its release.
            # See https://docs.sqlalchemy.org/en/20/dialects/sqlite.html#sqlite-transactions
            _sqlite.lock(partial(self.execute, connection))
            return connection.connection.driver_connection.in_transaction
        return not connection.connection.dbapi_connection.autocommit  # begin() does nothing then

    def run(self, statement: Statement) -> Any:
        from sqlalchemy import text

        if self.must_flush(statement):
            self.sync.flush()
        connection = self.connection()
        if self.is_session and (statement.needs_data or self.autobegin):  # PostgreSQL gets these as a SELECT
            _after_commit.note_intent(self.sync)
        if self.is_session and statement.needs_data:
            _session_routing.guard_commit(self.sync)
        if connection.dialect.name in MYSQL:
            result = statement.run_on_mysql(partial(self.execute, connection))
        elif self.is_sqlite():
            result = statement.run_on_sqlite(partial(self.execute, connection))
        else:
            result = connection.scalar(text(statement.sql(":p")), {"p": statement.parameter})
        if self.is_session and statement.change:
            _uncommitted.watch(self.sync, statement.change)
        return result

    def must_flush(self, statement: Statement) -> bool:
        if not self.is_session or getattr(self.sync, "_flushing", False):  # a listener of flush events may not flush
            return False
        if self.sync.autoflush:
            return True
        # On MySQL a message takes its place in the order now, so the locks of the changed rows must come first.
        is_enqueue = statement.change is not None and statement.change.action == "enqueue"
        return is_enqueue and self.connection().dialect.name in MYSQL

    def command(self, sql: str) -> Any:
        self.connection().exec_driver_sql(sql)

    def outer_connection(self) -> Any:
        # See "Joining a Session into an External Transaction" in
        # https://docs.sqlalchemy.org/en/20/orm/session_transaction.html
        if not self.is_session or self.sync.in_transaction() or self.sync.join_transaction_mode == "control_fully":
            return None
        is_joined = is_instance(self.sync.bind, "sqlalchemy", "Connection") and self.sync.bind.in_transaction()
        return self.tx.bind if is_joined else None

    @contextmanager
    def forbid_commit(self) -> Iterator[None]:
        if not self.is_session:
            with without_commit(self.sync):
                yield
            return
        close = self.tx.close

        def refuse_close() -> Any:
            """After remove(), a scoped_session would make a new session, which could commit in each attempt."""
            if sys.exception() is outer_error:
                raise RuntimeError(_NO_CLOSE)
            return close()  # the handler is failing, and its own error says more

        outer_error = sys.exception()
        with without_commit(self.sync, self.used), override(self.tx, "close", refuse_close):
            yield

    def needs_commit(self) -> bool:
        return getattr(self.sync, "_trans_context_manager", None) is None

    def raw_connection(self) -> Any:
        return None if self.used is None else self.used.connection.driver_connection

    def is_mysql(self) -> bool:
        return self.used.dialect.name in MYSQL

    def is_sqlite(self) -> bool:
        return bool(self.used.dialect.name == "sqlite")

    @staticmethod
    def execute(connection: Any, sql: str, parameters: tuple[object, ...]) -> Any:
        if connection.dialect.name == "sqlite":
            sql = sql.replace("%s", "?")
        result = connection.exec_driver_sql(sql, parameters)
        return result.all() if result.returns_rows else result.rowcount

    def block(self) -> Any:
        return self.tx.begin_nested() if self.tx.in_transaction() else self.tx.begin()

    def migrate(self, migration: Migration) -> Any:
        own_transaction = not self.sync.in_transaction()
        begin = self.sync.begin if own_transaction else nullcontext

        def run_step(statements: list[str]) -> int:
            with begin():
                last = [self.connection().exec_driver_sql(sql) for sql in statements][-1]
                return len(last.all()) if last.returns_rows else 0

        with begin():  # a Session tells its database only in a transaction
            connection = self.connection()
            if connection.dialect.name in MYSQL:
                migration.run_on_mysql(partial(self.execute, connection))
                return
            if self.is_sqlite():
                migration.run_on_sqlite(partial(self.execute, connection))
                return
        migration.run_on_postgresql(run_step, own_transaction)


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
