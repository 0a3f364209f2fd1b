"""Creates and upgrades the tables. schema.json is generated from the Go source."""

import json
from contextlib import suppress
from importlib.resources import files

from . import _mysql, _sqlite, _sqlite_schema
from ._message import check_text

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

    def for_postgresql(self, own_transaction: bool) -> list[str]:
        script = "\n".join(self.scripts["postgresql"][self.part])
        return [_READ_COMMITTED, script] if own_transaction else [script]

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
