"""The connections of a worker that was given a URL and no `transaction`."""

import importlib
import importlib.util
import os
import re
import sys
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from contextlib import asynccontextmanager, contextmanager, suppress
from functools import partial
from queue import Empty, LifoQueue
from typing import Any
from urllib.parse import urlsplit

from . import _django_settings

_ADVICE = "pass transaction=, such as pool.connection or engine.begin"
_IDLE = 0  # libpq's PQTRANS_IDLE
_DRIVER_IN_SCHEME = re.compile(r"^(\w+)\+\w+:")  # as in postgresql+psycopg://
_MYSQL_SCHEMES = ("mysql", "mariadb")
_SQLALCHEMY_DIALECTS = {"MySQLdb": "mysqldb"}

# Parameters of the relay's driver, which Python's drivers refuse.
_RELAY_PARAMETERS = ("pool_", "default_query_exec_mode=", "statement_cache_capacity=", "description_cache_capacity=")


class Connections:
    """Opens connections on demand, and keeps them for the next message. The worker limits their number.

    `transaction` is what the argument of that name would be. In an async worker, `close` returns an awaitable.
    """

    def transaction(self) -> Any:
        raise NotImplementedError

    def close(self) -> Any:
        raise NotImplementedError


class _Sync(Connections):
    def __init__(self, connect: Callable[[], Any]) -> None:
        self.connect = connect
        self.idle: LifoQueue[Any] = LifoQueue()
        self.is_closed = False

    @contextmanager
    def transaction(self) -> Iterator[Any]:
        try:
            connection = self.idle.get_nowait()
        except Empty:
            connection = self.connect()
        try:
            yield connection
        finally:
            if _is_idle(connection) and not self.is_closed:
                self.idle.put(connection)
            else:  # no other thread may get it, because it can have an open transaction
                connection.close()
                self.close_idle()  # after an outage, the others are broken too

    def close_idle(self) -> None:
        with suppress(Empty):
            while True:
                self.idle.get_nowait().close()

    def close(self) -> None:
        self.is_closed = True
        self.close_idle()


class _Async(Connections):
    def __init__(self, connect: Callable[[], Any]) -> None:
        self.connect = connect
        self.idle: list[Any] = []
        self.is_closed = False

    @asynccontextmanager
    async def transaction(self) -> AsyncIterator[Any]:
        connection = self.idle.pop() if self.idle else await self.connect()
        try:
            yield connection
        finally:
            self.idle.append(connection)
            if self.is_closed or not _is_idle(connection):
                await self.close_idle()

    async def close_idle(self) -> None:
        connections, self.idle = self.idle, []
        for connection in connections:
            if hasattr(connection, "terminate"):  # asyncpg, whose close() waits for the server
                connection.terminate()
            else:
                await connection.close()

    async def close(self) -> None:
        self.is_closed = True
        await self.close_idle()


class _Engine(Connections):
    def __init__(self, engine: Any) -> None:
        self.engine = engine

    def transaction(self) -> Any:
        return self.engine.begin()

    def close(self) -> Any:
        return self.engine.dispose()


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
    if url.startswith(_MYSQL_SCHEMES):
        return _for_mysql(url, is_async=is_async)
    url = _without_relay_parameters(url)
    driver = importlib.import_module(_choose(["psycopg", "asyncpg"] if is_async else ["psycopg", "psycopg2"]))
    if driver.__name__ == "asyncpg":
        return _Async(partial(driver.connect, url))
    parse = driver.conninfo.conninfo_to_dict if driver.__name__ == "psycopg" else driver.extensions.parse_dsn
    try:
        parse(url)
    except driver.Error:  # its text may contain the password
        raise TypeError(f"{driver.__name__} does not accept database_url: correct it, or {_ADVICE}") from None
    if is_async:
        return _Async(partial(driver.AsyncConnection.connect, url))
    return _Sync(partial(driver.connect, url))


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
    options: dict[str, Any] = {"pool_size": 0, "isolation_level": "READ COMMITTED"}  # 0 means no limit
    if not is_async:
        return _Engine(sqlalchemy.create_engine(address, **options))
    from sqlalchemy.ext.asyncio import create_async_engine

    return _Engine(create_async_engine(address, **options))
