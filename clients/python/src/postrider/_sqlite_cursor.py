"""A cursor of Django's SQLite backend that holds a lock whenever SQLite works for it."""

import sqlite3
from collections.abc import Callable
from contextlib import AbstractContextManager
from typing import Any

from django.db.backends.sqlite3.base import SQLiteCursorWrapper


def _locked(method: Callable[..., Any]) -> Callable[..., Any]:
    def call(cursor: _LockedCursor, *args: object, **keywords: object) -> object:
        with cursor.lock:
            return method(cursor, *args, **keywords)

    return call


class _LockedCursor(SQLiteCursorWrapper):  # type: ignore[misc]  # Django has no types
    lock: AbstractContextManager[object]

    execute = _locked(SQLiteCursorWrapper.execute)
    executemany = _locked(SQLiteCursorWrapper.executemany)
    fetchone = _locked(SQLiteCursorWrapper.fetchone)
    fetchmany = _locked(SQLiteCursorWrapper.fetchmany)
    fetchall = _locked(SQLiteCursorWrapper.fetchall)
    __next__ = _locked(SQLiteCursorWrapper.__next__)


def locked_cursor(connection: sqlite3.Connection, lock: AbstractContextManager[object]) -> sqlite3.Cursor:
    cursor = connection.cursor(factory=_LockedCursor)
    cursor.lock = lock
    return cursor
