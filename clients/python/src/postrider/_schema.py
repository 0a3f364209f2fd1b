"""Creates and upgrades the tables. schema.json is generated from the Go source."""

import json
from collections.abc import Awaitable, Callable
from contextlib import suppress
from importlib.resources import files

from . import _mysql, _sqlite, _sqlite_schema
from ._message import check_text
from ._sql import quote_schema

# Above this level, the loser of two concurrent migrations would not see the winner's tables.
_READ_COMMITTED = "SET TRANSACTION ISOLATION LEVEL READ COMMITTED"

_MAX_SHARDS = 64
_LOCK_RETRIES = 30
_DENIED = (
    "this user may not change a table of the outbox: migrate as their owner. If its role is older than the table, "
    "first run the script of `postrider migrate print --roles` as an administrator"
)


class Migration:
    def __init__(self, schema: str, shards: int | None, inbox_only: bool) -> None:
        if shards is not None and (type(shards) is not int or not 1 <= shards <= _MAX_SHARDS):
            raise ValueError(f"shards must be an int from 1 to {_MAX_SHARDS}")
        if shards and inbox_only:
            raise ValueError("an inbox has no shards: remove shards or inbox_only")
        text = files("postrider").joinpath("schema.json").read_text("utf-8")
        text = text.replace("__SCHEMA_HEX__", check_text("schema", schema).encode().hex())
        self.scripts = json.loads(text.replace("__SHARDS__", str(shards or 0)))
        self.schema, self.part = schema, "inbox" if inbox_only else "migrate"
        self.shards = shards

    def run_on_postgresql(self, run_step: Callable[[list[str]], int], own_transaction: bool) -> None:
        """`run_step` runs statements in the open transaction, or else in one of their own.

        It returns the number of rows that the last one has selected.
        """
        script, install = self._steps(own_transaction)
        run_step(script)
        while install and run_step(install) > 0:
            pass

    async def arun_on_postgresql(self, run_step: Callable[[list[str]], Awaitable[int]], own_transaction: bool) -> None:
        script, install = self._steps(own_transaction)
        await run_step(script)
        while install and await run_step(install) > 0:
            pass

    def _steps(self, own_transaction: bool) -> tuple[list[str], list[str]]:
        """Return the script, and the step to repeat after it for as long as it selects a row.

        Under load, nobody gets the locks of all message tables at once. So that step adds one table's trigger.
        """
        begin = [_READ_COMMITTED] if own_transaction else []
        script = "\n".join(self.scripts["postgresql"][self.part])
        install = f"SELECT 1 WHERE {quote_schema(self.schema)}.commit_install()"
        return [*begin, script], [] if self.part == "inbox" else [*begin, install]

    def run_on_sqlite(self, execute: _mysql.Execute) -> None:
        _sqlite.check_schema(self.schema)
        if self.part == "inbox":
            _sqlite_schema.create_inbox(self.scripts["sqlite"], execute)
        else:
            _sqlite_schema.migrate(self.scripts["sqlite"], self.shards, execute)

    def run_on_mysql(self, execute: _mysql.Execute) -> None:
        """MySQL has no anonymous blocks, so queries return the statements that remain to be run."""
        _mysql.check_schema(self.schema)
        try:
            for sql in self.scripts["mysql"][self.part]:
                rows = execute(sql, ())
                for row in () if isinstance(rows, int) else rows:
                    action, text = (value if isinstance(value, str) else value.decode() for value in row)
                    if action == "fail":
                        raise RuntimeError(text)
                    _run_when_unlocked(text, execute)
        except Exception:
            with suppress(Exception):
                self.clean_up(execute)
            raise
        self.clean_up(execute)

    def clean_up(self, execute: _mysql.Execute) -> None:
        for sql in self.scripts["mysql"]["cleanup"]:
            execute(sql, ())


def _run_when_unlocked(sql: str, execute: _mysql.Execute) -> None:
    for retries_left in reversed(range(_LOCK_RETRIES)):
        try:
            execute(sql.replace("%", "%%"), ())
            return
        except Exception as error:
            if _mysql.code(error) in _mysql.DENIED:
                raise RuntimeError(_DENIED) from error
            if _mysql.code(error) != _mysql.LOCK_TIMEOUT or not retries_left:
                raise
        execute("DO SLEEP(2)", ())  # unlike time.sleep, this does not block an event loop
