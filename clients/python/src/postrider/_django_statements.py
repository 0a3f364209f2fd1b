"""Cancels the statement that a handler without a transaction is running on one of Django's connections."""

import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from contextlib import closing, contextmanager, suppress
from typing import Any

from . import _loans
from ._django_state import _is_configured
from ._relay import log

_VENDORS = ("postgresql", "mysql", "sqlite")
# A statement that has not ended so long after its cancellation is on a connection that no longer answers.
_DROP_SECONDS = 3
# The time between two looks at the commits that wait for a standby.
_LOOK_AGAIN_SECONDS = 1
_SILENT = (
    "a database connection of a handler has stopped answering, so it is dropped after the handler's timeout; "
    "if this repeats, check the proxy, pooler or firewall between the application and the database"
)

# In autocommit mode, a statement includes its commit. Cancelling the wait for a standby would make that commit
# visible. A pooler hides the process id, so behind one, the statement's text and age must match. It can be younger on
# the server, after a wait in the pooler's queue. With track_activities off, neither is known.
_WAITS_FOR_STANDBY = """SELECT pid FROM pg_stat_activity
    WHERE datname = current_database() AND wait_event = 'SyncRep' AND CASE
        WHEN %(pid)s IN (SELECT pid FROM pg_stat_activity) THEN pid = %(pid)s
        ELSE query_start IS NULL
            OR strpos(query, %(text)s) > 0 AND extract(epoch FROM clock_timestamp() - query_start) <= %(age)s + 2
        END"""
# The server shows only the beginning of a long statement.
_COMPARED_CHARACTERS = 100

# After a failover or behind a proxy, the id belongs to another session. So the statement's age must match too.
_MYSQL_WAITS_FOR_REPLICA = """SELECT COALESCE(STATE, '') LIKE '%%semi-sync%%' FROM information_schema.PROCESSLIST
    WHERE ID = %s AND DB = DATABASE() AND COMMAND = 'Query' AND ABS(TIME - %s) <= 2"""


@contextmanager
def cancelling(timeout: Future[None], seconds: float) -> Iterator[None]:
    """Cancel this thread's statement when `timeout` is done. Each later one gets `seconds`, so it can clean up."""
    connections = [connection for connection in _connections() if connection.vendor in _VENDORS]
    watchers = [_Watcher(connection, timeout, seconds) for connection in connections]
    for watcher in watchers:
        watcher.connection.execute_wrappers.append(watcher)
        timeout.add_done_callback(watcher.cancel_running)
    try:
        yield
    finally:
        for watcher in watchers:
            watcher.connection.execute_wrappers.remove(watcher)


def _connections() -> Iterator[Any]:
    connections: Any = sys.modules["django.db"].connections if _is_configured() else {}
    for alias in connections:
        with suppress(Exception):  # this process may lack the driver of a database that it never uses
            yield connections[alias]


class _Watcher:
    """One of Django's execute wrappers. The commit of an atomic block does not pass through them."""

    def __init__(self, connection: Any, timeout: Future[None], seconds: float) -> None:
        self.connection, self.timeout, self.seconds = connection, timeout, seconds
        self.lock = threading.Lock()  # keeps a cancellation from hitting the next statement
        self.began: float | None = None  # of the running statement
        self.sql: object = None

    def __call__(self, execute: Callable[..., object], sql: object, *arguments: object) -> object:
        self.sql = sql
        self.began = time.monotonic()
        timer = self.cancel_after(self.seconds, self.began) if self.timeout.done() else None
        try:
            return execute(sql, *arguments)
        finally:
            if timer:
                timer.cancel()
            with self.lock:
                self.began = None

    def cancel_running(self, _: object) -> None:
        if began := self.began:
            self.cancel_after(0, began)

    def cancel_after(self, seconds: float, began: float) -> threading.Timer:
        timer = threading.Timer(seconds, self.cancel, args=(began,))
        timer.daemon = True
        timer.start()
        return timer

    def cancel(self, began: float) -> None:
        """Use a connection of its own, because hung handlers may have all of Django's pool."""
        with self.lock:
            if self.began != began:
                return
            if self.connection.vendor == "sqlite":
                self.connection.connection.interrupt()
                return
        try:
            other = self.connection.Database.connect(**self.connection.get_connection_params())
            with closing(other), closing(other.cursor()) as cursor, self.lock:
                if self.began != began:
                    return
                if self.connection.vendor == "mysql":
                    must_end = _cancel_on_mysql(self.connection.connection, cursor, age=time.monotonic() - began)
                else:
                    must_end = self.cancel_on_postgresql(cursor, began)
            if must_end:
                time.sleep(_DROP_SECONDS)
                self.drop(began)
        except Exception as error:
            log.warning("cannot cancel the statement of a handler that has timed out, so it may still run: %s", error)

    def cancel_on_postgresql(self, cursor: Any, began: float) -> bool:
        """Return False if the statement may go on for now."""
        running = self.connection.connection
        text = self.sql.partition("%")[0].strip()[:_COMPARED_CHARACTERS] if isinstance(self.sql, str) else ""
        age = time.monotonic() - began
        cursor.execute(_WAITS_FOR_STANDBY, {"pid": running.info.backend_pid, "text": text, "age": age})
        if cursor.fetchone():
            self.cancel_after(_LOOK_AGAIN_SECONDS, began)  # the commit may be that of a similar statement
            return False
        getattr(running, "cancel_safe", running.cancel)()  # psycopg has the former since 3.2
        return True

    def drop(self, began: float) -> None:
        with self.lock:
            if self.began == began:
                log.warning(_SILENT)
                _loans.drop(self.connection.connection)


def _cancel_on_mysql(running: Any, cursor: Any, age: float) -> bool:
    """Return False if the statement may go on."""
    cursor.execute(_MYSQL_WAITS_FOR_REPLICA, (running.thread_id(), age))
    session = cursor.fetchone()
    if session and session[0]:
        return False
    if session:
        cursor.execute(f"KILL QUERY {running.thread_id():d}")
    return True
