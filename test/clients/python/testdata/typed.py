"""mypy checks this file; nothing runs it. It also fails if a line that ignores an error has none."""

from typing import assert_type
from uuid import UUID

import asyncpg
import psycopg
import psycopg_pool
from sqlalchemy import Connection, Engine
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine, AsyncSession
from sqlalchemy.orm import Session, sessionmaker

from postrider import Message, Received, aio, enqueue, lock_keys, once, work

m = Message("orders", {}, key=1)


def handle(tx: Session, message: Received) -> None:
    assert_type((message.id, message.key, message.payload), tuple[UUID, str, bytes])


async def handle_async(tx: Session | AsyncSession, message: Received) -> None: ...


def transactions(tx: psycopg.Connection | Connection | Session, session: Session, received: Received) -> None:
    assert_type(enqueue(tx, m), UUID)
    assert_type(enqueue(tx, [m]), list[UUID])
    lock_keys(tx, ["a", 1])
    once(session, "billing", received, handle)
    once(session, "billing", received, handle_async)  # type: ignore[arg-type]


async def async_transactions(
    tx: psycopg.AsyncConnection | asyncpg.Connection | AsyncConnection | AsyncSession,
    pooled: asyncpg.pool.PoolConnectionProxy,
    session: AsyncSession,
    received: Received,
) -> None:
    assert_type(await aio.enqueue(tx, m), UUID)
    await aio.enqueue(pooled, m)
    await aio.once(session, "billing", received, handle_async)


async def pools(
    a: psycopg_pool.ConnectionPool,
    b: Engine,
    c: sessionmaker[Session],
    d: psycopg_pool.AsyncConnectionPool,
    e: asyncpg.Pool,
    f: AsyncEngine,
) -> None:
    enqueue(a, m)  # type: ignore[call-overload]
    enqueue(b, m)  # type: ignore[call-overload]
    enqueue(c, m)  # type: ignore[call-overload]
    await aio.enqueue(d, m)  # type: ignore[call-overload]
    await aio.enqueue(e, m)  # type: ignore[call-overload]
    await aio.enqueue(f, m)  # type: ignore[call-overload]


async def workers(a: psycopg_pool.ConnectionPool, b: sessionmaker[Session], c: asyncpg.Pool, d: AsyncEngine) -> None:
    work(name="n", topics=["t"], database_url="", transaction=a.connection, handler=handle, concurrency=2)
    work(name="n", topics=["t"], database_url="", transaction=b.begin, handler=handle_async)  # type: ignore[arg-type]
    await aio.work(name="n", topics=["t"], database_url="", transaction=c.acquire, handler=handle_async)
    await aio.work(name="n", topics=["t"], database_url="", transaction=d.begin, handler=handle_async)


async def mixed(a: psycopg.AsyncConnection, b: asyncpg.Connection, c: AsyncSession, d: Session) -> None:
    enqueue(a, m)  # type: ignore[call-overload]
    enqueue(b, m)  # type: ignore[call-overload]
    enqueue(c, m)  # type: ignore[call-overload]
    await aio.enqueue(d, m)  # type: ignore[call-overload]
