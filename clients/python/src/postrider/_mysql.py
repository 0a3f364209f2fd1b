"""The statements for MySQL and MariaDB. They lock and write the same rows as store/mysqlstore.

Each function returns the same text as its statement for PostgreSQL in _sql.py. Values travel in
base64, so the connection's character set and sql_mode cannot change them.
"""

import json
from base64 import b64decode, b64encode
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from datetime import UTC, datetime, timedelta
from typing import Any, NamedTuple
from uuid import UUID
from zlib import crc32

# Runs a statement with its parameters. Returns the rows of a SELECT, or else the number of changed rows.
Execute = Callable[[str, tuple[object, ...]], Any]

_KEY_BUCKETS, _INBOX_BUCKETS = 16384, 4096
# In UTF-8 and base64, this stays below max_allowed_packet, which is 16 MiB on MariaDB by default.
_INSERT_CHARACTERS = 1 << 20
_DUPLICATE, _DEADLOCK, _NO_SAVEPOINT, _MARIADB_CHECK_FAILED = 1062, 1213, 1305, 4025
_NO_SUCH_SESSION = 1094
NO_SUCH_TABLE = 1146
DENIED = {1142, 1143}  # a table, a column
LOCK_TIMEOUT = 1205
IDLE_TIMEOUT = 4031  # ER_CLIENT_INTERACTION_TIMEOUT, since MySQL 8.0.24

# These roll the whole transaction back. 1020 is a conflict under MariaDB's innodb_snapshot_isolation.
ROLLBACKS = {_DEADLOCK, 1020}

# The server is full or stops, is read-only, or cannot be reached.
OUTAGES = {1021, 1040, 1053, 1203} | {1290, 1792, 1836} | {1927, 2002, 2003, 2005, 2006, 2013, 4031}

# The tables refuse an empty id. Only MariaDB runs the comment.
GUARDED_ID = "IF(TRUE /*M! AND (@@unique_checks OR @@foreign_key_checks) */, UNHEX(%s), '')"


def code(error: BaseException) -> int | None:
    """Return the number of an error of MySQL, also if SQLAlchemy or Django has wrapped it."""
    error = getattr(error, "orig", error)
    if any(kind.__name__ == "DatabaseError" for kind in type(error).__mro__):
        return next((n for n in (getattr(error, "errno", None), *error.args) if isinstance(n, int)), None)
    return None


def check_schema(schema: str) -> None:
    if schema != "postrider":
        raise ValueError("on MySQL the tables are in the connection's database: remove the argument schema")


def text_value(text: str) -> str:
    return b64encode(text.encode()).decode()


def enqueue(rows: list[dict[str, Any]], execute: Execute) -> None:
    inserts = _split(rows)
    with all_or_none(len(inserts), execute):
        for some in inserts:
            _insert_messages(some, execute)


def _split(rows: list[dict[str, Any]]) -> list[list[dict[str, Any]]]:
    inserts: list[list[dict[str, Any]]] = []
    room = 0
    for row in rows:
        size = sum(len(text) for text in row.values() if text)
        if size > room:
            inserts.append([])
            room = _INSERT_CHARACTERS
        inserts[-1].append(row)
        room -= size
    return inserts


@contextmanager
def all_or_none(statement_count: int, execute: Execute) -> Iterator[None]:
    """On MySQL and SQLite, an error undoes only its own statement, and the caller could commit the earlier ones."""
    if statement_count <= 1 or not _set_savepoint(execute):
        yield
        return
    try:
        yield
    except BaseException:
        with suppress(Exception):  # the transaction is gone, and the first error says why
            execute("ROLLBACK TO postrider_enqueue", ())
            execute("RELEASE SAVEPOINT postrider_enqueue", ())
        raise
    execute("RELEASE SAVEPOINT postrider_enqueue", ())


def _set_savepoint(execute: Execute) -> bool:
    try:
        execute("SAVEPOINT postrider_enqueue", ())
    except Exception as error:
        if "SQL statements in progress" in str(error):  # SQLite, while the caller reads the rows of a RETURNING clause
            return False
        raise
    return True


def _insert_messages(rows: list[dict[str, Any]], execute: Execute) -> None:
    rest = ", FROM_BASE64(%s)" * 6 + ", %s, %s)"
    sql = f"""INSERT INTO postrider_outbox
        (id, topic, message_key, type, content_type, headers, payload, not_before, expires)
        VALUES ({GUARDED_ID}{rest}"""
    insert_guarded(sql + f", (UNHEX(%s){rest}" * (len(rows) - 1), tuple(v for r in rows for v in values(r)), execute)


def refuses_large_payloads(execute: Execute) -> str:
    """MariaDB hides the check from a user with only column privileges. Its own refusal keeps the transaction."""
    find = """SELECT 1 FROM information_schema.check_constraints
        WHERE constraint_schema = DATABASE() AND constraint_name = 'postrider_payload_has_at_most_16777216_bytes'"""
    return "true" if execute(find, ()) else "false"


def insert_guarded(sql: str, parameters: tuple[object, ...], execute: Execute) -> Any:
    """Run an INSERT that has GUARDED_ID, and return the number of affected rows."""
    try:
        return execute(sql, parameters)
    except Exception as error:
        if code(error) == _MARIADB_CHECK_FAILED and "_id_has_16_bytes" in str(error):
            raise RuntimeError(
                "with unique_checks and foreign_key_checks both off, MariaDB would block all other producers: "
                "turn one of them on"
            ) from None
        raise


def values(row: dict[str, Any]) -> Iterator[str | None]:
    yield UUID(row["id"]).hex
    yield from (text_value(row[name]) for name in ("topic", "key", "type", "content_type"))
    yield from (text_value(row["headers"] or "{}"), row["payload"])
    yield from (time_value(row["not_before"]), time_value(row["expires"]))


def time_value(at: str | None) -> str | None:
    return at and str(datetime.fromisoformat(at).astimezone(UTC).replace(tzinfo=None))


def lock_keys(keys: list[str], execute: Execute) -> None:
    if values := ", ".join(f"({n})" for n in sorted({crc32(key.encode()) % _KEY_BUCKETS for key in keys})):
        execute(f"INSERT INTO postrider_key_lock (bucket) VALUES {values} ON DUPLICATE KEY UPDATE bucket = bucket", ())


def record(consumer: str, id: UUID, execute: Execute) -> str:
    # Two transactions that wait for the record itself deadlock if its owner rolls back. So they wait
    # for a bucket, at most 10 seconds. Each server reads that limit from one of the comments.
    lock = """/*M! SET STATEMENT max_statement_time = 10 FOR */
        SELECT /*+ MAX_EXECUTION_TIME(10000) */ bucket FROM postrider_inbox_lock WHERE bucket = %s FOR UPDATE"""
    execute(lock, (crc32(consumer.encode() + id.bytes) % _INBOX_BUCKETS,))
    return _insert_record(consumer, id, execute)


def try_record(consumer: str, id: UUID, execute: Execute) -> str:
    return _without_waiting(lambda: _insert_record(consumer, id, execute), execute)


def try_record_batch(consumer: str, ids: list[UUID], execute: Execute) -> str:
    def insert() -> str:
        new = ids
        if not _insert_records(consumer, ids, execute):  # MySQL cannot say which rows were duplicates
            new = [id for id in ids if _insert_records(consumer, [id], execute)]
        return json.dumps([str(id) for id in new])

    return _without_waiting(insert, execute)


def _without_waiting(insert: Callable[[], str], execute: Execute) -> str:
    # It locks no bucket, so a frozen handler delays only its own message. MySQL's shortest wait is a second.
    execute("SET @postrider_wait = @@innodb_lock_wait_timeout, innodb_lock_wait_timeout = 1 /*M! - 1 */", ())
    restore = "SET innodb_lock_wait_timeout = @postrider_wait"
    try:
        recorded = insert()
    except Exception as error:
        with suppress(Exception):
            execute(restore, ())
        if code(error) in (LOCK_TIMEOUT, _DEADLOCK):
            return "held"
        raise
    execute(restore, ())
    execute("SAVEPOINT postrider_handler", ())
    return recorded


def release_mark(execute: Execute) -> str:
    """Fail if the transaction of try_record has ended."""
    execute("RELEASE SAVEPOINT postrider_handler", ())
    return "false"


class Session(NamedTuple):
    id: int
    client_port: int | None  # None on a Unix socket


def end_session(session: Session | None, execute: Execute) -> None:
    if session is None:
        return
    # After a failover or restart the id belongs to another session, so the client's port must match too.
    host = "localhost" if session.client_port is None else f"%:{session.client_port}"
    if execute("SELECT 1 FROM information_schema.PROCESSLIST WHERE ID = %s AND HOST LIKE %s", (session.id, host)):
        try:
            execute(f"KILL {session.id:d}", ())
        except Exception as error:
            if code(error) != _NO_SUCH_SESSION:
                raise


def exceeds_wait_timeout(seconds: float, execute: Execute) -> str:
    [(limit,)] = execute("SELECT @@wait_timeout", ())
    return "true" if seconds >= limit else "false"


def _insert_record(consumer: str, id: UUID, execute: Execute) -> str:
    return "true" if _insert_records(consumer, [id], execute) else "false"


def _insert_records(consumer: str, ids: list[UUID], execute: Execute) -> bool:
    """Insert all records, or none if one of them exists."""
    insert = "INSERT INTO postrider_inbox (consumer, id) VALUES " + ", ".join(
        ["(FROM_BASE64(%s), UNHEX(%s))"] * len(ids)
    )
    name = text_value(consumer)
    try:
        execute(insert, tuple(value for id in ids for value in (name, id.hex)))
    except Exception as error:
        if code(error) == _DUPLICATE:
            return False
        raise
    return True


@contextmanager
def explain_lost_savepoint() -> Iterator[None]:
    """A deadlock ends the transaction with its savepoints. The error about those would hide the deadlock."""
    try:
        yield
    except Exception as error:
        if code(error) != _NO_SAVEPOINT:
            raise
        earlier = error.__context__
        while earlier and code(earlier) != _DEADLOCK:
            earlier = earlier.__context__
        if earlier:
            raise earlier from earlier.__cause__
        raise RuntimeError("the handler has ended the transaction, or has hidden a deadlock: roll back") from error


def forget(consumer: str, older_than: timedelta, execute: Execute) -> str:
    # A DELETE that scans would wait for the records of running handlers. So it looks each id up.
    is_old = "consumer = FROM_BASE64(%s) AND handled_at <= UTC_TIMESTAMP(6) - INTERVAL %s MICROSECOND"
    given = text_value(consumer), older_than // timedelta(microseconds=1)
    old = execute(f"SELECT HEX(id) FROM postrider_inbox WHERE {is_old} ORDER BY handled_at LIMIT 1000", given)
    delete = f"""DELETE i FROM JSON_TABLE(%s, '$[*]' COLUMNS (id CHAR(32) PATH '$')) AS j
        STRAIGHT_JOIN postrider_inbox AS i FORCE INDEX (PRIMARY) ON i.id = UNHEX(j.id) WHERE {is_old}"""
    return str(execute(delete, (json.dumps([id for (id,) in old]), *given))) if old else "0"


def enqueued(execute: Execute) -> str:
    return read_messages("postrider_outbox", ["not_before", "expires"], "arrival", execute)


def read_messages(table: str, times: list[str], order: str, execute: Execute) -> str:
    seconds = ", ".join(f"TIMESTAMPDIFF(MICROSECOND, '1970-01-01', {column}) / 1e6" for column in times)
    select = f"""SELECT HEX(id), TO_BASE64(payload), TO_BASE64(topic), TO_BASE64(message_key), TO_BASE64(type),
            TO_BASE64(content_type), TO_BASE64(headers), {seconds}
        FROM {table} ORDER BY {order}"""
    return json.dumps([[*r[:2], *(b64decode(text).decode() for text in r[2:7]), *r[7:]] for r in execute(select, ())])
