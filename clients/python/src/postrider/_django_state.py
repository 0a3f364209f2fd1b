"""Does for a handler's thread what Django does around a request."""

import sys
import threading
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager, suppress
from typing import Any

from ._django_settings import has_databases

_thread = threading.local()


def _is_configured() -> bool:
    return "django.db" in sys.modules and bool(sys.modules["django.conf"].settings.configured)


def open_connections() -> list[Any]:
    """Return the connections to servers that this thread has kept."""
    kept = sys.modules["django.db"].connections.all(initialized_only=True) if _is_configured() else []
    return [connection for connection in kept if connection.connection is not None and connection.vendor != "sqlite"]


def release_connections(*, exiting: bool = False, in_transaction: bool = True) -> None:
    """Close this thread's connections like Django after a request."""
    if not _is_configured():
        return
    for connection in sys.modules["django.db"].connections.all(initialized_only=True):
        if connection.in_atomic_block and not in_transaction:
            continue
        connection.queries_log.clear()
        with suppress(Exception):  # Django drops the connection even if closing it fails
            if exiting or connection.settings_dict["OPTIONS"].get("pool"):
                connection.close()
            else:
                connection.close_if_unusable_or_obsolete()


@asynccontextmanager
async def own_thread() -> AsyncIterator[None]:
    """Give an async call's queries a thread and connections of their own, unless CONN_MAX_AGE allows their reuse."""
    databases = sys.modules["django.db"].connections.settings.values() if has_databases() else []
    if all(database["CONN_MAX_AGE"] != 0 for database in databases):
        yield
        return
    from asgiref.sync import SyncToAsync, ThreadSensitiveContext, sync_to_async

    async with ThreadSensitiveContext() as context:
        try:
            yield
        finally:
            if context in SyncToAsync.context_to_thread_executor:  # the call has used the thread
                await sync_to_async(release_connections)(exiting=True)


@contextmanager
def checking_health() -> Iterator[None]:
    """Let Django test a kept connection before its first use, so that a stale one does not fail the message."""
    kept = sys.modules["django.db"].connections.all(initialized_only=True) if _is_configured() else []
    for connection in kept:
        connection.health_check_enabled = True
        connection.health_check_done = False
    try:
        yield
    finally:
        for connection in kept:
            connection.health_check_enabled = connection.settings_dict["CONN_HEALTH_CHECKS"]


@contextmanager
def thread_caches() -> Iterator[None]:
    """Give a message the cache clients of its thread.

    Django keeps them in context variables. So a copy of the caller's context would share the caller's clients, which
    are not all thread-safe, or else connect again for each message.
    """
    if not _is_configured() or "django.core.cache" not in sys.modules:
        yield
        return
    caches = sys.modules["django.core.cache"].caches
    own = vars(_thread).setdefault("caches", {})
    for alias in caches:
        if alias in own:
            caches[alias] = own[alias]
        else:
            with suppress(AttributeError):
                del caches[alias]
    try:
        yield
    finally:
        for alias in caches:
            if hasattr(caches._connections, alias):
                own[alias] = caches[alias]
