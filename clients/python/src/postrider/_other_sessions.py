"""Finds writes that a handler leaves uncommitted in a SQLAlchemy Session other than its `tx`.

Only transactions that begin during a handler are watched, which excludes that of `tx`. A read must never fail a call,
so a write inside a SELECT, on a raw cursor, or in some procedures is missed. For the events, see
https://docs.sqlalchemy.org/en/20/orm/session_events.html#transaction-events
"""

import asyncio
import re
import threading
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any
from weakref import WeakSet

from . import _uncommitted
from ._after_import import after_import
from ._drivers import is_instance
from ._session_writes import QUOTED_OR_COMMENT

_KEY = "postrider_transaction"
_WRITE = re.compile(
    r"\s*(INSERT|UPDATE|DELETE|REPLACE|MERGE|WITH\b.*[()]\s*((INSERT|MERGE)\s+INTO|UPDATE\s.*\sSET|DELETE\s.*FROM))\b",
    re.IGNORECASE | re.DOTALL,
)
_WITH = re.compile(r"\s*WITH\b", re.IGNORECASE)
_PROCEDURE = re.compile(r"\s*(CALL|DO)\b", re.IGNORECASE)
_END = re.compile(r"(^|;)\s*(COMMIT|ROLLBACK)\b", re.IGNORECASE)  # also ROLLBACK TO, which may undo every write


class Transaction:
    """The outermost transaction of a Session."""

    def __init__(self) -> None:
        self.has_written = False
        self.is_committed = False
        self.is_ended = False
        self.thread = threading.get_ident()
        self.task = _current_task()

    def is_own(self) -> bool:
        """Whether only the running call can still use it.

        Another thread, as of asyncio.to_thread, may by now serve another call. A task that is running may yet commit.
        """
        is_left = self.task is None or self.task.done() or self.task is _current_task()
        return is_left and self.thread == threading.get_ident()

    def after_execute(self, connection: Any, cursor: Any, statement: str, *_: object) -> None:
        sql = QUOTED_OR_COMMENT.sub(" ", statement)
        if _END.search(sql):
            self.has_written = False
        elif _is_write(sql, connection, cursor) and not _autocommits(connection):
            self.has_written = True

    def on_connection_commit(self, _: object) -> None:
        self.has_written = False


_begun: ContextVar[WeakSet[Any] | None] = ContextVar("postrider_sessions", default=None)
_thread = threading.local()  # its `reading` has the sessions in which its last call has left a transaction with reads


@contextmanager
def watching(tx: object) -> Iterator[WeakSet[Any]]:
    """Collect the sessions that begin a transaction, or can continue one of the thread's last call."""
    sessions = WeakSet(session for session in _own(vars(_thread).pop("reading", ())) if session is not tx)
    token = _begun.set(sessions)
    try:
        yield sessions
    finally:
        _begun.reset(token)


def with_writes(sessions: Iterable[Any]) -> list[Transaction]:
    """Return the open transactions that have something to commit."""
    return [session.info[_KEY] for session in sessions if _KEY in session.info and _has_writes(session)]


def leave(sessions: Iterable[Any]) -> list[Any]:
    """End a call. Return the sessions that need a rollback, because a thread's scoped_session outlives the call."""
    own = _own(sessions)
    unfinished = [session for session in own if not session.is_active or _has_writes(session)]
    if own and not asyncio._get_running_loop():  # whose calls overlap
        _thread.reading = WeakSet(session for session in own if session not in unfinished)
    return unfinished


def _own(sessions: Iterable[Any]) -> list[Any]:
    return [session for session in sessions if _KEY in session.info and session.info[_KEY].is_own()]


def _current_task() -> asyncio.Task[Any] | None:
    return asyncio.current_task() if asyncio._get_running_loop() else None


def _has_writes(session: Any) -> bool:
    if not session.is_active:  # a failed flush has rolled it back
        return False
    return session.info[_KEY].has_written or _uncommitted.has_change(session) or has_unflushed(session)


def has_unflushed(session: Any) -> bool:
    return bool(session.new or session.deleted) or any(session.is_modified(instance) for instance in session.dirty)


def _is_write(sql: str, connection: Any, cursor: Any) -> bool:
    is_postgresql = connection.dialect.name == "postgresql"
    if _PROCEDURE.match(sql):  # one with a result may only read, and on MySQL it may have committed
        return is_postgresql and cursor.description is None and _has_transaction_id(connection)
    if not _WRITE.match(sql) or cursor.rowcount <= 0:
        return False
    if is_postgresql and _WITH.match(sql):  # the rows may be those of its SELECT
        return _has_transaction_id(connection)
    return True


def _has_transaction_id(connection: Any) -> bool:
    """PostgreSQL assigns one at the first write or row lock."""
    return bool(connection.exec_driver_sql("SELECT pg_current_xact_id_if_assigned() IS NOT NULL").scalar())


def _autocommits(connection: Any) -> bool:
    raw = connection.connection.dbapi_connection
    if hasattr(raw, "get_autocommit"):  # MySQL's drivers
        return bool(raw.get_autocommit())
    return getattr(raw, "autocommit", None) is True or bool(connection._is_autocommit_isolation())


def _after_transaction_create(session: Any, transaction: Any) -> None:
    sessions = _begun.get()
    if sessions is None or transaction.parent is not None:
        return
    if not is_instance(session.bind, "sqlalchemy", "Connection"):  # whose owner commits, as with Session(tx)
        sessions.add(session)
        session.info[_KEY] = Transaction()


def _after_begin(session: Any, transaction: Any, connection: Any) -> None:
    from sqlalchemy import event

    if transaction.parent is None and (watched := session.info.get(_KEY)):
        event.listen(connection, "after_cursor_execute", watched.after_execute)
        event.listen(connection, "commit", watched.on_connection_commit)


def _after_commit(session: Any) -> None:
    if not session.in_nested_transaction() and (watched := session.info.get(_KEY)):
        watched.is_committed = True


def _after_transaction_end(session: Any, transaction: Any) -> None:
    if transaction.parent is None and (watched := session.info.pop(_KEY, None)):
        watched.is_ended = True


def _listen() -> None:
    try:
        from sqlalchemy import event
        from sqlalchemy.engine import Connection
        from sqlalchemy.orm import Session
    except Exception:  # a blocked or mocked SQLAlchemy must not affect users of other drivers
        return
    if not hasattr(Connection, "_is_autocommit_isolation"):  # the newest name that the listeners use; 1.3 lacks it
        return
    event.listen(Session, "after_transaction_create", _after_transaction_create)
    event.listen(Session, "after_begin", _after_begin)
    event.listen(Session, "after_commit", _after_commit)
    event.listen(Session, "after_transaction_end", _after_transaction_end)


# Not at the first call of a handler: adding a listener makes a commit raise that is running its own in another thread.
after_import("sqlalchemy.orm", _listen)
