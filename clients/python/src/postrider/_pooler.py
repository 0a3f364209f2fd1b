"""Connects to PostgreSQL, and turns prepared statements off unless the connection is direct.

A prepared statement belongs to one server process, and a pooler can give each transaction to another. At login, the
server tells the client its process id, for cancel requests. A pooler has to make one up. See BackendKeyData in
https://www.postgresql.org/docs/current/protocol-flow.html
"""

from typing import Any


def _is_process(pid: int) -> str:
    """Return a query that has one row if this process runs it."""
    return f"SELECT WHERE pg_catalog.pg_backend_pid() = {pid:d}"


def connect_psycopg(psycopg: Any, url: str) -> Any:
    connection = psycopg.connect(url, autocommit=True)
    try:
        if connection.execute(_is_process(connection.info.backend_pid), prepare=False).rowcount == 0:
            connection.prepare_threshold = None
        connection.autocommit = False
    except BaseException:
        connection.close()
        raise
    return connection


async def connect_async_psycopg(psycopg: Any, url: str) -> Any:
    connection = await psycopg.AsyncConnection.connect(url, autocommit=True)
    try:
        cursor = await connection.execute(_is_process(connection.info.backend_pid), prepare=False)
        if cursor.rowcount == 0:
            connection.prepare_threshold = None
        await connection.set_autocommit(False)
    except BaseException:
        await connection.close()
        raise
    return connection


async def connect_asyncpg(asyncpg: Any, url: str) -> Any:
    connection = await asyncpg.connect(url)
    try:
        status = await connection.execute(_is_process(connection.get_server_pid()))  # unprepared, without arguments
    except BaseException:
        connection.terminate()
        raise
    if status == "SELECT 1":
        return connection
    connection.terminate()  # only a new connection takes the option
    return await asyncpg.connect(url, statement_cache_size=0)
