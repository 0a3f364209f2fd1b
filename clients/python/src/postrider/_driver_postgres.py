"""The drivers for connections of psycopg, psycopg2 and asyncpg."""

import sys
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from typing import Any

from ._drivers import INERROR, INTRANS, NO_COMMIT, Driver, without_commit
from ._schema import Migration
from ._sql import Statement


class Psycopg(Driver):
    advice = "`with conn.transaction():`"

    def is_open(self) -> Any:
        if self.tx.pgconn.pipeline_status:
            with self.tx.pipeline():  # waits for the answers, which have the status
                pass
        return self.has_begun()

    def has_begun(self) -> bool:
        return self.tx.pgconn.transaction_status in (INTRANS, INERROR)

    def forbid_commit(self) -> AbstractContextManager[None]:
        return without_commit(self.tx)

    def is_known_intact(self) -> bool:
        # Outside of a block, the handler could have called rollback() and begun another transaction.
        return not self.needs_commit() and self.tx.pgconn.transaction_status == INTRANS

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
        def run_step(statements: list[str]) -> int:
            with self.block():
                cursors = [self.command(sql) for sql in statements]
            return int(cursors[-1].rowcount)  # in a pipeline it is known only now

        migration.run_on_postgresql(run_step, own_transaction=not self.is_open())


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
        async def run_step(statements: list[str]) -> int:
            async with self.block():
                cursors = [await self.command(sql) for sql in statements]
            return int(cursors[-1].rowcount)

        await migration.arun_on_postgresql(run_step, own_transaction=not await self.is_open())


class Psycopg2(Driver):
    advice = "`with conn:`"

    def is_open(self) -> bool:
        if self.tx.closed:
            return False
        if self.tx.info.transaction_status in (INTRANS, INERROR):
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
        self.execute(f"DECLARE {cursor} CURSOR WITH HOLD FOR SELECT current_setting('{NO_COMMIT}')")
        try:
            yield
        except self.tx.ProgrammingError as error:
            if NO_COMMIT in str(error):
                raise RuntimeError(f"{NO_COMMIT}: remove commit()") from error
            raise
        self.execute(f"CLOSE {cursor}")

    def needs_commit(self) -> bool:
        return True

    def migrate(self, migration: Migration) -> None:
        def run_step(statements: list[str]) -> int:
            with self.block(), self.tx.cursor() as cursor:
                for sql in statements:
                    cursor.execute(sql)
                return int(cursor.rowcount)

        migration.run_on_postgresql(run_step, own_transaction=not self.is_open())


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

        async def run_step(statements: list[str]) -> int:
            async with self.block() if own_transaction else nullcontext():
                tags = [await self.tx.execute(sql) for sql in statements]
            command, _, rows = tags[-1].partition(" ")  # such as "SELECT 1"
            return int(rows) if command == "SELECT" else 0

        await migration.arun_on_postgresql(run_step, own_transaction)
