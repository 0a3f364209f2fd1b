"""Notices that MySQL has rolled back a transaction whose error the application swallowed.

SQLAlchemy and Django turn autocommit off, so the next statement silently begins another transaction. Their
error hooks see the deadlock. If it came before those were installed, only the driver's status flag shows it.
"""

from collections.abc import Callable
from typing import Any

from . import _mysql
from ._after_import import after_import

_IN_TRANSACTION = 1  # SERVER_STATUS_IN_TRANS of the protocol
_LOST = "postrider_lost_transaction"


def _status_shows_rollback(raw: Any, execute: _mysql.Execute) -> bool:
    """PyMySQL and aiomysql keep the status of the last OK packet. An error does not update it."""
    if not getattr(raw, "server_status", 0) & _IN_TRANSACTION:
        return False
    execute("DO 0", ())
    return not raw.server_status & _IN_TRANSACTION


def lost_in_sqlalchemy(connection: Any, execute: _mysql.Execute) -> bool:
    if _LOST not in connection.info:  # this transaction may be older than the hook
        lost = _status_shows_rollback(connection.connection.driver_connection, execute)
        connection.info[_LOST] = lost and connection.get_transaction()
    return connection.info[_LOST] is connection.get_transaction()


def _watch_sqlalchemy() -> None:
    try:
        from sqlalchemy import event
        from sqlalchemy.dialects.mysql.base import MySQLDialect
    except Exception:  # a blocked or mocked SQLAlchemy must not affect users of other drivers
        return
    if hasattr(MySQLDialect.dispatch, "handle_error"):  # since SQLAlchemy 2.0
        event.listen(MySQLDialect, "handle_error", _on_sqlalchemy_error)


def _on_sqlalchemy_error(context: Any) -> None:
    if context.connection is not None and _mysql.code(context.original_exception) in _mysql.ROLLBACKS:
        context.connection.info[_LOST] = context.connection.get_transaction() or False


def lost_in_django(connection: Any, execute: _mysql.Execute) -> bool:
    watch_django(connection)
    if connection.errors_occurred and _status_shows_rollback(connection.connection, execute):
        connection.on_commit(_lost_marker)
    return any(_lost_marker in entry for entry in connection.run_on_commit)


def watch_django(connection: Any, **_: object) -> None:
    if connection.vendor == "mysql" and _django_wrapper not in connection.execute_wrappers:
        connection.execute_wrappers.insert(0, _django_wrapper)  # execute_wrapper() pops from the end


def _django_wrapper(execute: Callable[..., object], sql: str, params: object, many: bool, context: Any) -> object:
    try:
        return execute(sql, params, many, context)
    except Exception as error:
        if _mysql.code(error) in _mysql.ROLLBACKS and context["connection"].in_atomic_block:
            context["connection"].on_commit(_lost_marker)
        raise


def _lost_marker() -> None:
    """Django keeps a commit hook exactly as long as its transaction."""


# Not at our first call on an engine, because the deadlock can come before it.
after_import("sqlalchemy.dialects.mysql.base", _watch_sqlalchemy)
