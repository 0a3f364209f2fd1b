"""The functions for sync connections. aio.py has the same for async ones."""

import inspect
import sys
from collections.abc import Callable, Iterable
from datetime import datetime, timedelta
from typing import Any, overload
from uuid import UUID

from . import _django_settings, _missing_tables, _mysql, _sql, _timers
from ._django_tables import shards_for_new_tables
from ._driver_choice import driver_of
from ._driver_django import Django
from ._drivers import Driver, Tx
from ._handler import call, for_consumer
from ._json import Encoder
from ._message import Key, Message, Received, TimerKey
from ._schema import Migration


def _open(tx: Tx, *, autobegin: bool = False, is_for_change: bool = False) -> Driver:
    driver = driver_of(tx, is_async=False)
    driver.autobegin, driver.is_for_change = autobegin, is_for_change
    if not driver.is_open():
        raise driver.refusal()
    return driver


def _schema(tx: Tx, given: str | None) -> str:
    """Without an argument, a connection of Django uses the schema of Django's settings."""
    if given is not None:
        return given
    if "django.db" in sys.modules and isinstance(driver := driver_of(tx, is_async=False), Django):
        return _django_settings.schema(driver.tx) or _django_settings.DEFAULT_SCHEMA
    return _django_settings.DEFAULT_SCHEMA


@overload
def enqueue(tx: Tx, message: Message, /, *, schema: str | None = ..., encoder: Encoder = ...) -> UUID: ...
@overload
def enqueue(
    tx: Tx, messages: Iterable[Message], /, *, schema: str | None = ..., encoder: Encoder = ...
) -> list[UUID]: ...
def enqueue(
    tx: Tx, messages: Message | Iterable[Message], /, *, schema: str | None = None, encoder: Encoder = None
) -> UUID | list[UUID]:
    """Write a message, or several in their order, and return the id or ids. They are sent if tx commits.

    `encoder` converts values that JSON lacks, like `default` or `cls` of json.dumps.

    A Session of SQLAlchemy is flushed first if it has autoflush, and on MySQL and MariaDB always.

    After NoTransactionError, TypeError or ValueError nothing is written. After an error of the database, roll back.
    """
    statement, ids = _sql.enqueue(messages, _schema(tx, schema), encoder)
    _write(tx, statement)
    return ids


def schedule(
    tx: Tx, message: Message, /, *, latest: datetime | None = None, schema: str | None = None, encoder: Encoder = None
) -> UUID:
    """Create a timer, or replace the waiting one of the same topic, key and type. Return its message's id.

    The message needs a key and `not_before`, at which a relay enqueues it. No replacement can postpone the timer
    beyond `latest`. If tx rolls back, nothing changes. The errors are those of `enqueue`.
    """
    statement, id = _timers.schedule(message, latest, _schema(tx, schema), encoder)
    _write(tx, statement)
    return id


def cancel(tx: Tx, /, topic: str, key: TimerKey, type: str = "", *, schema: str | None = None) -> bool:
    """Delete a waiting timer. If this returns True and tx commits, its message is never sent.

    False means that the timer has fired, or was never scheduled. The errors are those of `enqueue`.
    """
    return bool(_write(tx, _timers.cancel(topic, key, type, _schema(tx, schema))) == "true")


def _write(tx: Tx, statement: _sql.Statement) -> Any:
    with _missing_tables.explained(statement.schema):
        driver = _open(tx, is_for_change=True)
        if statement.large_payload and driver.run(_sql.refuses_large_payloads(statement.schema)) == "true":
            raise statement.large_payload
        return driver.run(statement)


def lock_keys(tx: Tx, keys: Key | Iterable[Key], /, *, schema: str | None = None) -> None:
    """Wait for other transactions that have locked one of the keys, and hold the locks until tx ends.

    Call it once, with all keys, before you read what the order of the messages depends on.
    """
    _open(tx, autobegin=True).run(_sql.lock_keys(keys, _schema(tx, schema)))


def once[T: Tx, M: Message](
    tx: T, consumer: str, message: M, handler: Callable[[T, M], None], /, *, schema: str | None = None
) -> bool:
    """Record the message in the consumer's inbox and call handler(tx, message). For a duplicate, return False.

    If the handler raises, its changes and the record are rolled back, even if you commit tx
    afterwards. The handler must not end tx. Acknowledge the message after the commit.
    The handler of a Topic gets the message with its data.

    While another consumer holds the message, this waits 10 seconds and raises.
    """
    function = for_consumer(handler)
    if inspect.iscoroutinefunction(handler):
        raise TypeError("the handler is async: use postrider.aio.once, with an async connection")
    statement, driver = _sql.record(consumer, message, _schema(tx, schema)), _open(tx)
    with _mysql.explain_lost_savepoint(), driver.block():
        if driver.run(statement) != "true":
            return False
        with driver.forbid_commit():
            call(function, tx, message)
        # The record must still be there. This also fails if the handler has hidden an error of the database.
        if not driver.is_open() or driver.run(_sql.is_lost(statement)) != "false":
            raise RuntimeError("the handler has ended the transaction")
        return True
    raise RuntimeError("the handler has rolled the transaction back")  # the block swallows psycopg.Rollback


def forget(connection: Tx, consumer: str, older_than: timedelta, /, *, schema: str | None = None) -> int:
    """Delete the consumer's old inbox records, and return their number.

    This needs no open transaction. Without one, it commits each page of records by itself.
    """
    statement = _sql.forget(consumer, older_than, _schema(connection, schema))
    driver = driver_of(connection, is_async=False)
    total = 0
    while True:
        with driver.block():
            deleted = int(driver.run(statement))
        if not deleted:
            return total
        total += deleted


def migrate(
    connection: Tx, /, *, schema: str | None = None, shards: int | None = None, inbox_only: bool = False
) -> None:
    """Create or upgrade Postrider's tables. It is safe to run this repeatedly and concurrently.

    It joins an open transaction, or else commits its own. On MySQL it always commits, as DDL does.

    Without an open transaction, an upgrade on PostgreSQL commits in steps, so that it holds producers up only
    briefly. If a step fails, call it again.
    """
    driver, schema = driver_of(connection, is_async=False), _schema(connection, schema)
    if isinstance(driver, Django) and shards is None and not inbox_only:
        shards = shards_for_new_tables(driver.tx, schema)
    driver.migrate(Migration(schema, shards, inbox_only))


def enqueued(tx: Tx, /, *, schema: str | None = None) -> list[Received]:
    """Return what this transaction has enqueued. It is for tests, and also works in Django's TestCase.

    On MySQL and SQLite it also returns committed messages that no relay has seen yet.
    """
    driver = driver_of(driver_of(tx, is_async=False).outer_connection() or tx, is_async=False)
    if not (driver.tx.in_atomic_block if isinstance(driver, Django) else driver.is_open()):
        raise driver.refusal("both this and the code that enqueues")
    return _sql.parse_enqueued(driver.run(_sql.enqueued(_schema(tx, schema))))
