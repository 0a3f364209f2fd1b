"""Shares SQLite's only write lock between a Django worker's handlers, its relay and the application."""

import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import cache
from typing import Any

from . import _seconds, _sqlite
from ._handler import Kind
from ._options import Config, HandlerConfig
from ._pools import django_connection_behind
from ._relay import log

# Writers that wait for the lock have no queue. Each tries again after at most 100 ms (sqliteDefaultBusyCallback in
# SQLite's main.c), so only a longer pause is sure to let one in.
_TURN_SECONDS, _PAUSE_SECONDS = 0.5, 0.11
# After a long transaction, the relay has several writes to catch up on.
_PAUSE_PER_SECOND = 0.2
_DEFAULT_LEASE_SECONDS = 15
# One call runs, and the next is ready. More would only wait, and delay a stop.
_MAX_CONCURRENCY = 2
_TIMED_OUT = (
    "handler %s has held SQLite's write lock for %.3g s, a third of the setting `lease`, and is cancelled so that the "
    "relay can renew the lease: move slow work to a task or handle_without_tx, or raise `lease`"
)


@dataclass
class _Span:
    began_at: float
    ended_at: float | None  # None while the transaction runs, and after it was abandoned


class Writer:
    """The transactions of all handlers on one database. The worker's budget runs one at a time."""

    def __init__(self, alias: str) -> None:
        self.alias = alias
        self.turn = 0
        self.last = _Span(0, 0)

    @contextmanager
    def transaction(self) -> Iterator[Any]:
        from django.db import connections, transaction

        self.pause_between_turns()
        span = self.last = _Span(time.monotonic(), None)
        connection = connections[self.alias]
        try:
            with transaction.atomic(using=self.alias):
                yield connection
        finally:
            span.ended_at = time.monotonic()
            connection.close()  # a kept one would go on writing to a file that has been deleted or replaced

    def pause_between_turns(self) -> None:
        """The turns follow the clock, so that several workers pause together."""
        turn = int(time.time() / _TURN_SECONDS)
        if turn == self.turn:
            return
        self.turn = turn
        ended_at = time.monotonic() if self.last.ended_at is None else self.last.ended_at
        pause = max(_PAUSE_SECONDS, (ended_at - self.last.began_at) * _PAUSE_PER_SECOND)
        time.sleep(max(ended_at + pause - time.monotonic(), 0))


_writer_of = cache(Writer)


def behind(transaction: object) -> Writer | None:
    """Return None unless `transaction` is Django's `atomic` on SQLite."""
    connection = django_connection_behind(transaction)
    if connection is None or connection.vendor != "sqlite":
        return None
    _sqlite.check_version(connection.Database.sqlite_version_info)
    return _writer_of(connection.alias)


def with_limits(config: Config) -> Config:
    """A handler that held the lock until the lease had lapsed would repeat forever, without spending an attempt."""
    return replace(config, handlers=[_limited(handler, _limit_ms(config)) for handler in config.handlers])


def explain_timeout(config: Config, handler: HandlerConfig) -> None:
    """Say where the timeout comes from, unless it is the handler's own."""
    if handler.kind is not Kind.WITHOUT_TX and handler.timeout_ms == _limit_ms(config):
        log.warning(_TIMED_OUT, handler.name, _limit_ms(config) / 1000)


def _limit_ms(config: Config) -> int:
    lease_seconds = _seconds.parse(str(config.settings.get("lease"))) or _DEFAULT_LEASE_SECONDS
    return round(lease_seconds * 1000 / 3)


def _limited(handler: HandlerConfig, limit_ms: int) -> HandlerConfig:
    if handler.kind is Kind.WITHOUT_TX:
        return handler
    route = {**handler.route, "concurrency": min(handler.concurrency, _MAX_CONCURRENCY)}
    return replace(handler, route=route, timeout_ms=min(handler.timeout_ms or limit_ms, limit_ms))
