"""Reads and deletes what the tables hold, for the testing helpers.

Each job is a generator that yields statements and is sent their results. So it serves sync and async drivers.
"""

import json
import re
from collections.abc import Generator, Iterable
from dataclasses import replace
from functools import partial
from typing import NamedTuple, cast

from . import _missing_tables, _sql, _timers
from ._drivers import Driver
from ._message import Received
from ._mysql import Execute
from ._sql import FIELDS, Statement
from ._timers import Timer

type Job[T] = Generator[Statement, str, T]

# The routes' positions go too, because they refer to the messages.
_DATA_TABLE = re.compile(r"log_\d+|outbox|parked|receipt|inbox|timer|cron|cursor|gap|mark")
_NEWEST = 100  # rows of each table, so that `unhandled` stays quick in a large database

_MYSQL_NOW = "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6))"
_SQLITE_NOW = "(julianday('now') - 2440587.5) * 86400000000"


class Unhandled(NamedTuple):
    """A committed message or timer that a handler has no inbox record of."""

    handler: str
    topic: str
    type: str


def run[T](driver: Driver, job: Job[T]) -> T:
    try:
        statement = next(job)
        while True:
            statement = job.send(driver.run(statement))
    except StopIteration as end:
        return cast(T, end.value)


async def run_async[T](driver: Driver, job: Job[T]) -> T:
    try:
        statement = next(job)
        while True:
            statement = job.send(await driver.run(statement))
    except StopIteration as end:
        return cast(T, end.value)


def read(own: list[Received], schema: str, committed: bool) -> Job[tuple[list[Received], list[Timer]]]:
    """Return the messages and timers for `drain`. `own` is the result of `enqueued`."""
    messages, scheduled = own, _timers.scheduled(schema)
    if committed and (tables := (yield from _postgresql_tables(schema))):
        if not all(tables.get(table, True) for table in (*_logs(tables), "timer")):
            raise RuntimeError(
                "committed=True needs SELECT on Postrider's tables: connect as their owner, or grant the viewer's role"
            )
        rows = " UNION ALL ".join(f"TABLE {{schema}}.{log}" for log in _logs(tables))
        template = _as_json(FIELDS, f"({rows}) AS log", "created_at, seq")
        messages = _sql.parse_enqueued((yield replace(_sql.enqueued(schema), template=template)))
        template = _as_json(f"{FIELDS}, extract(epoch FROM latest)", "{schema}.timer", "created_at")
        scheduled = replace(scheduled, template=template)
    if (yield _timers.may_exist(schema)) != "true":
        return messages, []
    return messages, _timers.parse_scheduled((yield scheduled))


def _as_json(fields: str, source: str, order: str) -> str:
    return f"SELECT coalesce(json_agg(json_build_array({fields}) ORDER BY {order}), {{json}})::text FROM {source}"


def fire(timer: Received, schema: str) -> Job[None]:
    if (yield _timers.cancel(timer.topic, timer.key, timer.type, schema)) == "true":
        yield _timers.enqueue_fired(timer, schema)


def unhandled(handlers: list[str], schema: str) -> Job[list[Unhandled]]:
    """Look at the newest rows that `read` leaves out without `committed`, as far as the login may read them."""
    readable = [table for table, may_read in (yield from _postgresql_tables(schema)).items() if may_read]
    orders = dict.fromkeys(_logs(readable), "seq") | ({"timer": "not_before"} if "timer" in readable else {})
    if not orders or "inbox" not in readable:
        return []
    rows = " UNION ALL ".join(
        f"(SELECT id, topic, type FROM {{schema}}.{table} ORDER BY {order} DESC LIMIT {_NEWEST})"
        for table, order in orders.items()
    )
    template = f"""SELECT coalesce(json_agg(json_build_array(handler, topic, type)), '[]')::text
        FROM ({rows}) AS m, json_array_elements_text({{json}}) AS handler
        WHERE NOT EXISTS (SELECT FROM {{schema}}.inbox AS i WHERE i.consumer = handler AND i.id = m.id)"""
    found = yield Statement(template, schema, handlers, lambda _: "[]", lambda _: "[]")
    return [Unhandled(*row) for row in json.loads(found)]


def reset(schema: str) -> Job[None]:
    tables = json.loads((yield replace(_tables(schema), mysql=_mysql_tables, sqlite=_sqlite_tables)))
    if "inbox" not in tables:
        raise RuntimeError(f"{_missing_tables.PROBLEM}: call postrider.migrate(connection) before reset")
    has_outbox = "log_0" in tables or "outbox" in tables
    if has_outbox and (relay := (yield _running_relay(schema))):
        raise RuntimeError(
            f"reset deletes all messages, but the relay or worker {relay!r} is running on this database: "
            "give the tests their own database, or stop that process. If it was killed, wait until its lease ends"
        )
    names = [table for table in tables if _DATA_TABLE.fullmatch(table)]
    deletes = ", ".join(f"delete_{name} AS (DELETE FROM {{schema}}.{name})" for name in names)
    delete = partial(_delete, names)
    yield Statement(f"WITH {deletes} SELECT {{json}}::text", schema, None, delete, delete)


def _delete(names: list[str], execute: Execute) -> None:
    for name in names:
        execute(f"DELETE FROM postrider_{name}", ())


def _running_relay(schema: str) -> Statement:
    """The result is the name of a relay that has shown a sign of life or holds a lease, or else None."""
    template = """SELECT min(owner) FROM (SELECT {json}) AS given, (
        SELECT owner FROM {schema}.member WHERE expires > clock_timestamp()
        UNION ALL SELECT owner FROM {schema}.cursor WHERE lease_until > clock_timestamp()) AS relays"""
    return Statement(template, schema, None, partial(_owner, _MYSQL_NOW), partial(_owner, _SQLITE_NOW))


def _owner(now: str, execute: Execute) -> str | None:
    for table in "member", "cursor":
        for (owner,) in execute(f"SELECT CAST(owner AS CHAR) FROM postrider_{table} WHERE expires > {now}", ()):
            return str(owner)
    return None


def _postgresql_tables(schema: str) -> Job[dict[str, bool]]:
    """There are none on MySQL and SQLite, where `enqueued` already includes what is committed."""
    return cast(dict[str, bool], json.loads((yield _tables(schema))))


def _tables(schema: str) -> Statement:
    """The result has our tables, and whether the login may read each."""
    # The application can have its own tables in the schema, also with names such as log_2027, timer or outbox.
    template = """SELECT coalesce(json_object_agg(relname, has_table_privilege(c.oid, 'SELECT'))::text, '{{}}')
        FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = relnamespace
            LEFT JOIN pg_type AS payload ON typnamespace = n.oid AND typname = 'message_payload'
        WHERE nspname = {json}->>0 AND relkind = 'r' AND CASE
            WHEN relname = 'inbox'
                THEN EXISTS (SELECT FROM pg_proc WHERE pronamespace = n.oid AND proname = 'inbox_record')
            WHEN relname = 'cron'
                THEN EXISTS (SELECT FROM pg_proc WHERE pronamespace = n.oid AND proname = 'cron_enqueue')
            WHEN relname IN ('parked', 'receipt', 'cursor', 'gap', 'mark', 'member') THEN payload.oid IS NOT NULL
            WHEN relname ~ '^(log_[0-9]+|timer)$'
                THEN EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND atttypid = payload.oid) END"""
    return Statement(template, schema, [schema], lambda _: "{}", lambda _: "{}")


def _mysql_tables(execute: Execute) -> str:
    return _without_prefix(execute("SHOW TABLES", ()))


def _sqlite_tables(execute: Execute) -> str:
    return _without_prefix(execute("SELECT name FROM sqlite_master WHERE type = 'table'", ()))


def _without_prefix(rows: list[tuple[str]]) -> str:
    return json.dumps([name.removeprefix("postrider_") for (name,) in rows if name.startswith("postrider_")])


def _logs(tables: Iterable[str]) -> list[str]:
    return [table for table in tables if table.startswith("log_")]
