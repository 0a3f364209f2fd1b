"""Chooses the driver for a connection, or says what to pass instead."""

from typing import Any

from ._driver_django import Django
from ._driver_postgres import Asyncpg, AsyncPsycopg, Psycopg, Psycopg2
from ._driver_sqlalchemy import AsyncSQLAlchemy, SQLAlchemy
from ._drivers import MYSQL, Driver, is_instance

_DRIVERS: list[tuple[str, str, type[Driver]]] = [
    ("psycopg", "Connection", Psycopg),
    ("psycopg", "AsyncConnection", AsyncPsycopg),
    ("psycopg2.extensions", "connection", Psycopg2),
    ("asyncpg", "Connection", Asyncpg),  # also the connections of a pool
    ("sqlalchemy", "Connection", SQLAlchemy),
    ("sqlalchemy.orm", "Session", SQLAlchemy),
    ("sqlalchemy.ext.asyncio", "AsyncConnection", AsyncSQLAlchemy),
    ("sqlalchemy.ext.asyncio", "AsyncSession", AsyncSQLAlchemy),
    ("django.db.backends.base.base", "BaseDatabaseWrapper", Django),
    ("django.utils.connection", "ConnectionProxy", Django),
]


def driver_of(tx: Any, *, is_async: bool) -> Driver:
    if is_instance(tx, "sqlalchemy.orm", "scoped_session") or is_instance(
        tx, "sqlalchemy.ext.asyncio", "async_scoped_session"
    ):
        tx = tx()
    given = f"{type(tx).__module__}.{type(tx).__name__}"
    for module, name, driver in _DRIVERS:
        if not is_instance(tx, module, name):
            continue
        if driver.is_async and not is_async:
            raise TypeError(
                f"{given} is async: await the function of the same name in postrider.aio, "
                "or aenqueue, aschedule or acancel"
            )
        if is_async and not driver.is_async:
            raise TypeError(
                f"{given} is not async: call the function of the same name in postrider, or enqueue, schedule or cancel"
            )
        return driver(tx)
    if "sqlite" in given.lower():
        raise TypeError(f"{given} is not supported: on SQLite pass a connection of Django or SQLAlchemy")
    if given.startswith(("tortoise.backends.asyncpg.", "tortoise.backends.psycopg.")):
        raise TypeError(
            "with Tortoise, pass conn of `async with in_transaction() as tx, tx.acquire_connection() as conn:`"
        )
    if any(name in given.lower() for name in (*MYSQL, "asyncmy")):
        raise TypeError(
            f"{given} is not supported: on MySQL and MariaDB pass a connection of SQLAlchemy or Django, "
            "or use the SQL of docs/reference/mysql-sql.md"
        )
    raise TypeError(
        f"{given} is not a connection of psycopg, asyncpg, SQLAlchemy or Django, nor a Session: "
        "pass the one that has your transaction, not a pool, an engine or a cursor"
    )
