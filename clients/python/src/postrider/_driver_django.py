"""The driver for Django's connections."""

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from . import _deadlocks, _sqlite
from ._django_advice import explain_missing_tables
from ._drivers import INTRANS, MYSQL, ROLLED_BACK, Driver, NoTransactionError, check_database, is_instance, override
from ._schema import Migration
from ._sql import Statement

_NO_CLOSE = (
    "a handler runs in a transaction, so it must not close its connection: remove close_old_connections() or close(). "
    "The worker replaces old connections itself. Code that needs no transaction can run in transaction.on_commit"
)
_NO_DURABLE = (
    "a handler already runs in a transaction, which commits when it returns: remove durable=True, "
    "or run that code after the commit with transaction.on_commit"
)


class Django(Driver):
    def __init__(self, tx: Any) -> None:
        is_proxy = is_instance(tx, "django.utils.connection", "ConnectionProxy")  # which all threads share
        super().__init__(sys.modules["django.db"].connections[tx.alias] if is_proxy else tx)
        check_database(self.tx.vendor)
        if self.is_sqlite():
            _sqlite.check_version(self.tx.Database.sqlite_version_info)

    @property
    def advice(self) -> str:  # type: ignore[override]
        using = "" if self.tx.alias == "default" else f"using={self.tx.alias!r}"
        hint = "; the transaction of a TestCase does not count" if self.tx.in_atomic_block else ""
        return f"`with transaction.atomic({using}):`{hint}"

    def is_open(self) -> Any:
        self.tx.validate_no_broken_transaction()
        if self.tx.vendor in MYSQL and self.tx.in_atomic_block and _deadlocks.lost_in_django(self.tx, self.execute):
            raise NoTransactionError(ROLLED_BACK)
        if self.is_sqlite() and self.tx.in_atomic_block and not self.tx.connection.in_transaction:
            raise NoTransactionError(_sqlite.ENDED)
        # Code that has only the transaction of a TestCase would pass its tests, and fail in production.
        return any(not getattr(block, "_from_testcase", False) for block in self.tx.atomic_blocks)

    def run(self, statement: Statement) -> Any:
        try:
            if self.tx.vendor in MYSQL:
                return statement.run_on_mysql(self.execute)
            if self.is_sqlite():
                return statement.run_on_sqlite(self.execute)
            with self.tx.cursor() as cursor:
                cursor.execute(*statement.unprepared())
                return cursor.fetchone()[0]
        except Exception as error:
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

    def raw_connection(self) -> Any:
        return None if self.is_sqlite() else self.tx.connection

    def is_mysql(self) -> bool:
        return self.tx.vendor in MYSQL

    def is_sqlite(self) -> bool:
        return bool(self.tx.vendor == "sqlite")

    def is_known_intact(self) -> bool:
        return bool(
            self.tx.vendor == "postgresql" and self.is_open() and self.tx.connection.info.transaction_status == INTRANS
        )

    def migrate(self, migration: Migration) -> None:
        if self.tx.vendor in MYSQL:
            migration.run_on_mysql(self.execute)
            return
        if self.is_sqlite():
            migration.run_on_sqlite(self.execute)
            return

        def run_step(statements: list[str]) -> int:
            with self.block(), self.tx.cursor() as cursor:
                for sql in statements:
                    cursor.execute(sql, ())
                return int(cursor.rowcount)

        migration.run_on_postgresql(run_step, own_transaction=self.tx.get_autocommit())
