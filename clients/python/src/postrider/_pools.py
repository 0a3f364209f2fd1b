"""Finds the connection pool behind a worker's `transaction`."""

import sys
from dataclasses import dataclass
from functools import partial
from typing import Any

from ._drivers import is_instance


@dataclass(frozen=True)
class Pool:
    identity: object
    size: int
    is_shared: bool = True  # with the application


ASSUMED_SIZE = 10  # asyncpg's default; its pool waits forever for a connection
_HIDDEN = Pool(None, 0)


def pool_behind(transaction: Any, if_hidden: Pool | None = None) -> Pool | None:
    """Return None if the pool has no limit, and `if_hidden` if a function of the application hides it."""
    if connection := django_connection_behind(transaction):
        return _pool_of(connection.pool) if getattr(connection, "pool", None) else None
    pool = _pool_of(source_of(transaction))
    return if_hidden if pool is _HIDDEN else pool


def source_of(transaction: Any) -> Any:
    """Return the object that lends the connections, as far as it can be followed. Usually that is a pool."""
    if isinstance(transaction, partial):
        transaction = transaction.func
    return _unwrap(getattr(transaction, "__self__", transaction))


def hidden_pool(database_url: str, size: int) -> Pool:
    """All hidden pools of one database count as one, because they may be. Handlers leave one connection free."""
    database = database_url.partition("?")[0].partition("://")[2].rpartition("@")[2]
    return Pool(sys.intern(database), max(size - 1, 1), is_shared=False)


def django_connection_behind(transaction: Any) -> Any:
    """Return None unless `transaction` is Django's `atomic`, perhaps inside a partial."""
    alias = None
    if isinstance(transaction, partial):
        alias = transaction.args[0] if transaction.args else transaction.keywords.get("using")
        transaction = transaction.func
    module = sys.modules.get("django.db.transaction")
    return module.get_connection(alias) if module and transaction is module.atomic else None


def discard_idle(pool: Any) -> Any:
    """Have a pool replace its connections. The result is awaitable if the pool is async.

    SQLAlchemy does that by itself after a disconnection, and psycopg's pool cannot before its version 3.3.
    """
    method = getattr(pool, "drain", None) or getattr(pool, "expire_connections", None)
    return method() if method else None


def is_psycopg_pool(pool: Any) -> bool:
    return any(is_instance(pool, "psycopg_pool", name) for name in ("ConnectionPool", "AsyncConnectionPool"))


def _unwrap(owner: Any) -> Any:
    if is_instance(owner, "sqlalchemy.orm", "scoped_session"):
        db: Any = getattr(owner.session_factory, "kw", {}).get("db")
        if is_instance(db, "flask_sqlalchemy", "SQLAlchemy"):  # its sessions have no bind
            return _unwrap(db.engines.get(None))
        return _unwrap(owner.session_factory)
    if is_instance(owner, "sqlalchemy.orm", "sessionmaker"):
        return _unwrap(owner.kw.get("bind"))
    if is_instance(owner, "sqlalchemy.ext.asyncio", "async_sessionmaker"):
        return _unwrap(owner.kw.get("bind"))
    if is_instance(owner, "sqlalchemy", "Engine") or is_instance(owner, "sqlalchemy.ext.asyncio", "AsyncEngine"):
        return _unwrap(owner.pool)
    return owner


def _pool_of(owner: Any) -> Pool | None:
    size = _size(owner)
    if size is None:
        return _HIDDEN
    return Pool(owner, size) if size > 0 else None


def _size(pool: Any) -> int | None:
    """Return 0 for a pool without a limit, and None for an unknown object."""
    if is_psycopg_pool(pool):
        return int(pool.max_size)  # 0 in a null pool without a limit
    if is_instance(pool, "asyncpg", "Pool"):
        return int(pool.get_max_size())
    if is_instance(pool, "sqlalchemy.pool", "QueuePool"):
        overflow = getattr(pool, "_max_overflow", -1)  # -1 means no limit
        return int(pool.size() + overflow) if overflow >= 0 else 0
    return 0 if is_instance(pool, "sqlalchemy.pool", "Pool") else None
