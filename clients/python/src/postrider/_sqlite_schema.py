"""Creates and upgrades the tables on SQLite, from the section of schema.json that store/sqlitestore generates."""

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any

from ._mysql import Execute
from ._sqlite import is_missing_table

_DEFAULT_SHARDS = 1  # more would bring nothing with one writer, and `drain` could not keep the order of enqueueing
_CREATE_META = """CREATE TABLE IF NOT EXISTS postrider_meta (
\tname  TEXT    PRIMARY KEY,
\tvalue INTEGER NOT NULL
) STRICT, WITHOUT ROWID"""
# Every version so far lets the programs of all earlier ones go on. The generator of schema.json checks that.
_SET_META = "REPLACE INTO postrider_meta (name, value) VALUES ('shards', %s), ('version', %s), ('compatible_from', 1)"


def create_inbox(section: dict[str, Any], execute: Execute) -> None:
    with _savepoint(execute):
        _run_script(section["inbox"], execute)


def migrate(section: dict[str, Any], wanted_shards: int | None, execute: Execute) -> None:
    known = section["version"]
    with _savepoint(execute):
        meta = _locked_meta(execute)
        version, shards = meta.get("version", 0), meta.get("shards") or wanted_shards or _DEFAULT_SHARDS
        if meta.get("compatible_from", version) > known:
            raise RuntimeError(f"Postrider's tables have version {version}, this package supports {known}: upgrade it")
        if wanted_shards not in (None, shards):
            raise RuntimeError(
                f"the outbox was created with {shards} shards, which cannot be changed to {wanted_shards}"
            )
        if version >= known:
            return
        for step in section["steps"][version:]:
            _run_script(step["once"], execute)
            for shard in range(shards):
                _run_script([line.replace("{shard}", str(shard)) for line in step["per_shard"]], execute)
        execute(_SET_META, (shards, known))


def _locked_meta(execute: Execute) -> dict[str, int]:
    """Become the only writer before the first read, so that a concurrent migration is awaited."""
    try:
        execute("DELETE FROM postrider_meta WHERE 0", ())
    except Exception as error:
        if not is_missing_table(error):
            raise
        execute(_CREATE_META, ())
    meta = {name: value for name, value in execute("SELECT name, value FROM postrider_meta", ())}
    if not meta and execute("SELECT 1 FROM sqlite_master WHERE name = 'postrider_cursor'", ()):
        raise RuntimeError(
            "Postrider's tables have no version, as after a schema-only dump: run `postrider migrate up`"
        )
    return meta


def _run_script(lines: list[str], execute: Execute) -> None:
    """Run one statement at a time, because executescript would commit the open transaction."""
    from sqlite3 import complete_statement  # Python can be built without this module

    statement = ""
    for line in lines:
        statement += line + "\n"
        if complete_statement(statement):
            execute(statement, ())
            statement = ""


@contextmanager
def _savepoint(execute: Execute) -> Iterator[None]:
    """Outside of a transaction, a savepoint is one."""
    execute("SAVEPOINT postrider_migration", ())
    try:
        yield
    except BaseException:
        with suppress(Exception):  # SQLite has already rolled back, and the first error says why
            execute("ROLLBACK TO postrider_migration", ())
            execute("RELEASE postrider_migration", ())
        raise
    execute("RELEASE postrider_migration", ())
