"""The connections of a worker that was given a URL and no `transaction`."""

import importlib
import importlib.util
import os
import re
import sys
import threading
import time
from collections import deque
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from contextlib import asynccontextmanager, contextmanager
from functools import partial
from typing import Any
from urllib.parse import urlsplit

from . import _django_settings, _pooler, _sqlite
from ._keepalive import keep_alive

_ADVICE = "pass transaction=, such as pool.connection or engine.begin"
_IDLE = 0  # libpq's PQTRANS_IDLE
_MAX_IDLE_SECONDS = 30  # as in the relay's pool: a proxy may silently drop a connection after an idle minute
_DRIVER_IN_SCHEME = re.compile(r"^(\w+)\+\w+:")  # as in postgresql+psycopg://
_MYSQL_SCHEMES = ("mysql", "mariadb")
_SQLALCHEMY_DIALECTS = {"MySQLdb": "mysqldb"}

# Parameters of the relay's driver, which Python's drivers refuse.
_RELAY_PARAMETERS = ("pool_", "default_query_exec_mode=", "statement_cache_capacity=", "description_cache_capacity=")


class Connections:
    """Opens connections on demand, and keeps them for the next message. The worker limits their number.

    `transaction` is what the argument of that name would be. In an async worker, the other methods are awaited.
    """

    def transaction(self) -> Any:
        raise NotImplementedError

    def close_unused(self) -> Any:
        """Close connections that have been idle for too long. The worker calls this several times a second."""
        raise NotImplementedError

    def close(self) -> Any:
        raise NotImplementedError


class _Idle:
    """The idle connections of a pool. Any thread may use it."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.entries: deque[tuple[float, Any]] = deque()  # since when, and which; the oldest first

    def put(self, connection: Any) -> None:
        with self.lock:
            self.entries.append((time.monotonic(), connection))

    def take_newest(self) -> Any:
        with self.lock:
            return self.entries.pop()[1] if self.entries else None

    def take_older(self, seconds: float) -> list[Any]:
        taken = []
        with self.lock:
            while self.entries and time.monotonic() - self.entries[0][0] >= seconds:
                taken.append(self.entries.popleft()[1])
        return taken


class _Sync(Connections):
    def __init__(self, connect: Callable[[str], Any], url: str) -> None:
        self.connect, self.url = connect, url
        self.idle = _Idle()
        self.is_closed = False

    @contextmanager
    def transaction(self) -> Iterator[Any]:
        connection = self.idle.take_newest() or keep_alive(self.connect(self.url), self.url)
        try:
            yield connection
        finally:
            if _is_idle(connection) and not self.is_closed:
                self.idle.put(connection)
            else:  # no other thread may get it, because it can have an open transaction
                connection.close()
                self.close_idle()  # after an outage, the others are broken too

    def close_idle(self, seconds: float = 0) -> None:
        for connection in self.idle.take_older(seconds):
            connection.close()

    def close_unused(self) -> None:
        self.close_idle(_MAX_IDLE_SECONDS)

    def close(self) -> None:
        self.is_closed = True
        self.close_idle()


class _Async(Connections):
    def __init__(self, connect: Callable[[str], Any], url: str) -> None:
        self.connect, self.url = connect, url
        self.idle = _Idle()
        self.is_closed = False

    @asynccontextmanager
    async def transaction(self) -> AsyncIterator[Any]:
        connection = self.idle.take_newest() or keep_alive(await self.connect(self.url), self.url)
        try:
            yield connection
        finally:
            self.idle.put(connection)
            if self.is_closed or not _is_idle(connection):
                await self.close_idle()

    async def close_idle(self, seconds: float = 0) -> None:
        for connection in self.idle.take_older(seconds):
            if hasattr(connection, "terminate"):  # asyncpg, whose close() waits for the server
                connection.terminate()
            else:
                await connection.close()

    async def close_unused(self) -> None:
        await self.close_idle(_MAX_IDLE_SECONDS)

    async def close(self) -> None:
        self.is_closed = True
        await self.close_idle()


class _Engine(Connections):
    """SQLAlchemy cannot close single idle connections. While some are in use, `pool_recycle` replaces the old ones."""

    def __init__(self, engine: Any) -> None:
        from sqlalchemy import event

        event.listen(engine.pool, "connect", lambda _, entry: keep_alive(entry.driver_connection, ""))
        self.engine = engine
        self.used_at = time.monotonic()

    def transaction(self) -> Any:
        self.used_at = time.monotonic()
        return self.engine.begin()

    def is_unused(self) -> bool:
        is_idle = self.engine.pool.checkedin() > 0 and self.engine.pool.checkedout() == 0
        return is_idle and time.monotonic() - self.used_at >= _MAX_IDLE_SECONDS

    def close_unused(self) -> Any:
        if self.is_unused():
            self.close()

    def close(self) -> Any:
        return self.engine.dispose()


class _AsyncEngine(_Engine):
    async def close_unused(self) -> None:
        if self.is_unused():
            await self.close()


def _is_idle(connection: Any) -> bool:
    if hasattr(connection, "is_in_transaction"):  # asyncpg
        return not connection.is_closed() and not connection.is_in_transaction()
    return not connection.closed and connection.info.transaction_status == _IDLE


def open_for(url: str, *, is_async: bool) -> Connections:
    """This does not connect yet. It raises TypeError if no installed driver takes the URL."""
    if _django_settings.has_databases() and not is_async:
        # With other connections than Django's, the writes of its ORM would commit apart from the inbox record.
        raise TypeError(
            "database_url is none of Django's databases: pass transaction=transaction.atomic, or that of your pool"
        )
    url = _DRIVER_IN_SCHEME.sub(r"\1:", url)
    if url.startswith("sqlite:"):
        raise TypeError(_sqlite.NO_WORKER)
    if url.startswith(_MYSQL_SCHEMES):
        return _for_mysql(url, is_async=is_async)
    url = _without_relay_parameters(url)
    # libpq takes ssl=true for sslmode=require, even after a stricter mode.
    if re.search(r"[?&]ssl=true(&|$)", url) and "sslmode=require" not in url:
        raise TypeError(
            "with ssl=true in database_url, Python's drivers do not verify the server: replace it by "
            "sslmode=verify-full and sslrootcert=FILE, or by sslmode=require to accept any certificate"
        )
    driver = importlib.import_module(_choose(["psycopg", "asyncpg"] if is_async else ["psycopg", "psycopg2"]))
    if driver.__name__ == "asyncpg":
        return _Async(partial(_pooler.connect_asyncpg, driver), url)
    parse = driver.conninfo.conninfo_to_dict if driver.__name__ == "psycopg" else driver.extensions.parse_dsn
    try:
        parse(url)
    except driver.Error:  # its text may contain the password
        raise TypeError(f"{driver.__name__} does not accept database_url: correct it, or {_ADVICE}") from None
    if is_async:
        return _Async(partial(_pooler.connect_async_psycopg, driver), url)
    if driver.__name__ == "psycopg":
        return _Sync(partial(_pooler.connect_psycopg, driver), url)
    return _Sync(driver.connect, url)  # psycopg2 prepares no statements


def _choose(modules: Sequence[str]) -> str:
    """Prefer a driver that the application has imported to one that is only installed."""
    for name in modules:
        if sys.modules.get(name):
            return name
    for name in modules:
        if importlib.util.find_spec(name):
            return name
    raise TypeError(f"the handlers need connections: install {' or '.join(modules)}, or {_ADVICE}")


def _without_relay_parameters(url: str) -> str:
    base, _, query = url.partition("?")
    kept = [parameter for parameter in query.split("&") if parameter and not parameter.startswith(_RELAY_PARAMETERS)]
    return f"{base}?{'&'.join(kept)}" if kept else base


def _for_mysql(url: str, *, is_async: bool) -> Connections:
    if urlsplit(url).query:  # to ignore them could turn TLS off
        raise TypeError(f"Python's drivers for MySQL do not take the parameters of database_url: {_ADVICE}")
    _choose(["sqlalchemy"])
    driver = _choose(["aiomysql"] if is_async else ["pymysql", "MySQLdb"])
    import sqlalchemy

    address = sqlalchemy.make_url(url).set(drivername=f"mysql+{_SQLALCHEMY_DIALECTS.get(driver, driver)}")
    if address.password is None:
        address = address.set(password=os.environ.get("MYSQL_PWD"))  # as the relay does
    options: dict[str, Any] = {
        "pool_size": 0,  # no limit
        "pool_recycle": _MAX_IDLE_SECONDS,
        "isolation_level": "READ COMMITTED",
    }
    if not is_async:
        return _Engine(sqlalchemy.create_engine(address, **options))
    from sqlalchemy.ext.asyncio import create_async_engine

    return _AsyncEngine(create_async_engine(address, **options))
