"""The statements for SQLite. They write the same rows as store/sqlitestore.

Each function returns the same text as its statement for PostgreSQL in _sql.py or _timers.py. Times are stored as
microseconds since 1970.
"""

import heapq
import json
import random
from base64 import b64decode, b64encode
from collections.abc import Iterable
from datetime import UTC, datetime, timedelta
from hashlib import sha256
from typing import Any
from uuid import UUID

from ._mysql import Execute, all_or_none

MIN_VERSION = (3, 37)  # the first with STRICT tables
ENDED = "SQLite has ended this transaction, as after a full disk or executescript(): roll back, and repeat all of it"
NO_WORKER = (
    "on SQLite, only Django can run handlers with a transaction: "
    "use postrider.testing.drain in tests, and PostgreSQL, MySQL or MariaDB for the worker"
)

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_MICROSECOND = timedelta(microseconds=1)
_FORGET_PAGE = 500
_WHERE_NAME = "WHERE topic = %s AND message_key = %s AND type = %s"


def check_version(version: tuple[int, ...]) -> None:
    if version < MIN_VERSION:
        raise TypeError(
            f"this Python has SQLite {'.'.join(map(str, version))}, but Postrider's tables need 3.37 or later: "
            "upgrade SQLite, or use PostgreSQL, MySQL or MariaDB"
        )


def check_schema(schema: str) -> None:
    if schema != "postrider":
        raise ValueError("SQLite has no schemas: remove the argument schema")


def is_missing_table(error: BaseException) -> bool:
    return "no such table: postrider_" in str(error)  # it has no code of its own


def lock(execute: Execute) -> None:
    """Make the transaction the only writer, without changing a row.

    Call it before a read. A transaction that has read does not wait for another writer, but fails at once:
    https://www.sqlite.org/lang_transaction.html
    """
    execute("DELETE FROM postrider_inbox WHERE 0", ())


def enqueue(rows: list[dict[str, Any]], execute: Execute) -> None:
    lock(execute)
    shards = _shards(execute)
    with all_or_none(len(rows), execute):
        for row in rows:
            insert = f"""INSERT INTO postrider_log_{_shard_of(row["key"], shards)}
                (topic, key, type, id, content_type, headers, payload, expires, not_before)
                VALUES (%s, %s, %s, %s, %s, %s, %s, %s, %s)"""
            execute(insert, (*_name(row), *_content(row), _microseconds(row["not_before"])))


def _shards(execute: Execute) -> int:
    found = execute("SELECT value FROM postrider_meta WHERE name = 'shards'", ())
    if not found:
        raise RuntimeError("Postrider's tables have no shards, as after a schema-only dump: run `postrider migrate up`")
    return int(found[0][0])


def _shard_of(key: str, shards: int) -> int:
    if not key:
        return random.randrange(shards)
    return (int.from_bytes(sha256(key.encode()).digest()[:4]) & 0x7FFFFFFF) % shards


def _name(row: dict[str, Any]) -> tuple[str, str, str]:
    return row["topic"], row["key"], row["type"]


def _content(row: dict[str, Any]) -> tuple[object, ...]:
    id, payload = UUID(row["id"]).bytes, b64decode(row["payload"])
    return id, row["content_type"], row["headers"] or "{}", payload, _microseconds(row["expires"])


def _microseconds(at: str | None) -> int | None:
    return None if at is None else (datetime.fromisoformat(at) - _EPOCH) // _MICROSECOND


def refuses_large_payloads(execute: Execute) -> str:
    lock(execute)
    find = "SELECT 1 FROM sqlite_master WHERE name = 'postrider_log_0' AND instr(sql, 'length(payload) <= 16777216')"
    return "true" if execute(find, ()) else "false"


def schedule(row: dict[str, Any], execute: Execute) -> None:
    lock(execute)
    earlier = execute(f"SELECT latest FROM postrider_timer {_WHERE_NAME}", _name(row))
    limits = [_microseconds(row["latest"]), *(limit for (limit,) in earlier)]
    latest = _earliest(limits)
    due = _earliest([_microseconds(row["not_before"]), latest])
    replace = """REPLACE INTO postrider_timer
        (topic, message_key, type, id, content_type, headers, payload, expires, due, latest)
        VALUES (%s, %s, %s, %s, %s, %s, %s, %s, %s, %s)"""
    execute(replace, (*_name(row), *_content(row), due, latest))


def _earliest(times: list[int | None]) -> int | None:
    return min((at for at in times if at is not None), default=None)


def cancel(name: dict[str, str], execute: Execute) -> str:
    return "true" if execute(f"DELETE FROM postrider_timer {_WHERE_NAME}", _name(name)) else "false"


def has_timers(execute: Execute) -> str:
    return "true" if execute("SELECT 1 FROM sqlite_master WHERE name = 'postrider_timer'", ()) else "false"


def record(consumer: str, id: UUID, execute: Execute) -> str:
    insert = "INSERT INTO postrider_inbox (consumer, id) VALUES (%s, %s) ON CONFLICT DO NOTHING"
    return "true" if execute(insert, (consumer, id.bytes)) else "false"


def record_batch(consumer: str, ids: list[UUID], execute: Execute) -> str:
    return json.dumps([str(id) for id in ids if record(consumer, id, execute) == "true"])


def forget(consumer: str, older_than: timedelta, execute: Execute) -> str:
    delete = f"""DELETE FROM postrider_inbox WHERE consumer = %s AND id IN (SELECT id FROM postrider_inbox
        WHERE consumer = %s AND handled_at <= (julianday('now') - 2440587.5) * 86400000000 - %s LIMIT {_FORGET_PAGE})"""
    return str(execute(delete, (consumer, consumer, older_than // _MICROSECOND)))


def enqueued(execute: Execute) -> str:
    """Return the messages that no route has read. Only those of one shard are in their exact order."""
    shards = []
    for shard in range(_shards(execute)):
        select = f"""SELECT created_at, id, payload, topic, key, type, content_type, headers, not_before, expires
            FROM postrider_log_{shard}
            WHERE seq > (SELECT coalesce(max(pos), 0) FROM postrider_cursor WHERE shard = {shard}) ORDER BY seq"""
        shards.append(execute(select, ()))
    return _as_json(row[1:] for row in heapq.merge(*shards, key=lambda row: row[0]))


def scheduled(execute: Execute) -> str:
    select = """SELECT id, payload, topic, message_key, type, content_type, headers, due, expires, latest
        FROM postrider_timer ORDER BY arrival"""
    return _as_json(execute(select, ()))


def _as_json(rows: Iterable[Any]) -> str:
    messages = []
    for id, payload, topic, key, type, content_type, headers, *times in rows:
        seconds = [None if at is None else at / 1e6 for at in times]
        messages.append([id.hex(), b64encode(payload).decode(), topic, key, type, content_type, headers, *seconds])
    return json.dumps(messages)
