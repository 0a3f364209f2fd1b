"""The functions for async connections: psycopg's AsyncConnection, asyncpg, and SQLAlchemy's asyncio.

Each does the same as the function of its name in `postrider`.
"""

from collections.abc import Awaitable, Callable, Iterable
from datetime import datetime, timedelta
from typing import Any, overload
from uuid import UUID

from . import _missing_tables, _mysql, _sql, _timers
from ._driver_choice import driver_of
from ._drivers import AsyncTx, Driver
from ._handler import call_async, for_consumer
from ._json import Encoder
from ._message import Key, Message, Received, TimerKey
from ._receivers import webhook_app
from ._schema import Migration
from ._work_async import work

__all__ = [
    "AsyncTx",
    "cancel",
    "enqueue",
    "enqueued",
    "forget",
    "lock_keys",
    "migrate",
    "once",
    "schedule",
    "webhook_app",
    "work",
]


async def _open(tx: AsyncTx, *, autobegin: bool = False, is_for_change: bool = False) -> Driver:
    driver = driver_of(tx, is_async=True)
    driver.autobegin, driver.is_for_change = autobegin, is_for_change
    if not await driver.is_open():
        raise driver.refusal()
    return driver


@overload
async def enqueue(tx: AsyncTx, message: Message, /, *, schema: str = ..., encoder: Encoder = ...) -> UUID: ...
@overload
async def enqueue(
    tx: AsyncTx, messages: Iterable[Message], /, *, schema: str = ..., encoder: Encoder = ...
) -> list[UUID]: ...
async def enqueue(
    tx: AsyncTx, messages: Message | Iterable[Message], /, *, schema: str = "postrider", encoder: Encoder = None
) -> UUID | list[UUID]:
    """Write a message, or several in their order, and return the id or ids. They are sent if tx commits."""
    statement, ids = _sql.enqueue(messages, schema, encoder)
    await _write(tx, statement)
    return ids


async def schedule(
    tx: AsyncTx,
    message: Message,
    /,
    *,
    latest: datetime | None = None,
    schema: str = "postrider",
    encoder: Encoder = None,
) -> UUID:
    """Create a timer, or replace the waiting one of the same topic, key and type. Return its message's id."""
    statement, id = _timers.schedule(message, latest, schema, encoder)
    await _write(tx, statement)
    return id


async def cancel(tx: AsyncTx, /, topic: str, key: TimerKey, type: str = "", *, schema: str = "postrider") -> bool:
    """Delete a waiting timer. If this returns True and tx commits, its message is never sent."""
    return bool(await _write(tx, _timers.cancel(topic, key, type, schema)) == "true")


async def _write(tx: AsyncTx, statement: _sql.Statement) -> Any:
    with _missing_tables.explained(statement.schema):
        driver = await _open(tx, is_for_change=True)
        if statement.large_payload and await driver.run(_sql.refuses_large_payloads(statement.schema)) == "true":
            raise statement.large_payload
        return await driver.run(statement)


async def lock_keys(tx: AsyncTx, keys: Key | Iterable[Key], /, *, schema: str = "postrider") -> None:
    """Wait for other transactions that have locked one of the keys, and hold the locks until tx ends."""
    await (await _open(tx, autobegin=True)).run(_sql.lock_keys(keys, schema))


async def once[T: AsyncTx, M: Message](
    tx: T, consumer: str, message: M, handler: Callable[[T, M], Awaitable[object]], /, *, schema: str = "postrider"
) -> bool:
    """Record the message in the consumer's inbox and await handler(tx, message). For a duplicate, return False."""
    function = for_consumer(handler)
    statement, driver = _sql.record(consumer, message, schema), await _open(tx)
    with _mysql.explain_lost_savepoint():
        async with driver.block():
            if await driver.run(statement) != "true":
                return False
            with driver.forbid_commit():
                await call_async(function, tx, message)
            if not await driver.is_open() or await driver.run(_sql.is_lost(statement)) != "false":
                raise RuntimeError("the handler has ended the transaction")
            return True
    raise RuntimeError("the handler has rolled the transaction back")


async def forget(connection: AsyncTx, consumer: str, older_than: timedelta, /, *, schema: str = "postrider") -> int:
    """Delete the consumer's old inbox records, and return their number. This needs no open transaction."""
    statement, driver = _sql.forget(consumer, older_than, schema), driver_of(connection, is_async=True)
    total = 0
    while True:
        async with driver.block():
            deleted = int(await driver.run(statement))
        if not deleted:
            return total
        total += deleted


async def migrate(
    connection: AsyncTx, /, *, schema: str = "postrider", shards: int | None = None, inbox_only: bool = False
) -> None:
    """Create or upgrade Postrider's tables. It is safe to run this repeatedly and concurrently."""
    await driver_of(connection, is_async=True).migrate(Migration(schema, shards, inbox_only))


async def enqueued(tx: AsyncTx, /, *, schema: str = "postrider") -> list[Received]:
    """Return what this transaction has enqueued. It is for tests."""
    driver = await _open(driver_of(tx, is_async=True).outer_connection() or tx)
    return _sql.parse_enqueued(await driver.run(_sql.enqueued(schema)))
