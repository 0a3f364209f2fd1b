"""Runs handlers in tests, without the binary and without a commit."""

import re
from collections.abc import Awaitable, Callable, Iterable
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any
from uuid import UUID

from . import aio
from ._drivers import AsyncTx, Tx, driver_of
from ._message import Received, encode_time
from ._options import Options, topic_list
from ._sync import enqueued, once

__all__ = ["adrain", "drain"]

_MAX_ROUNDS = 100
_WORKER_ARGUMENTS = {"database_url", "transaction", "stop", *Options.__optional_keys__}


def drain(
    tx: Tx,
    /,
    *,
    name: str,
    topics: Iterable[str],
    handler: Callable[[Any, Received], None],
    now: datetime | None = None,
    schema: str = "postrider",
    **ignored: object,
) -> int:
    """Run the handler once on each message that the open transaction has enqueued, and return their number.

    That includes messages that the handler enqueues, but none that are expired or not due at `now`. A
    handler's exception undoes its changes and propagates. The other arguments of `work` are ignored.
    """
    backlog, handled = _Backlog(topics, now, ignored), 0
    while messages := backlog.take(enqueued(tx, schema=schema)):
        for message in messages:
            with driver_of(tx, is_async=False).block():  # `once` does not accept the transaction of a TestCase
                handled += once(tx, name, message, handler, schema=schema)
    return handled


async def adrain(
    tx: AsyncTx,
    /,
    *,
    name: str,
    topics: Iterable[str],
    handler: Callable[[Any, Received], Awaitable[object]],
    now: datetime | None = None,
    schema: str = "postrider",
    **ignored: object,
) -> int:
    """Like `drain`, for an async connection and handler."""
    backlog, handled = _Backlog(topics, now, ignored), 0
    while messages := backlog.take(await aio.enqueued(tx, schema=schema)):
        for message in messages:
            handled += await aio.once(tx, name, message, handler, schema=schema)
    return handled


class _Backlog:
    def __init__(self, topics: Iterable[str], now: datetime | None, ignored: Iterable[str]) -> None:
        if unknown := sorted(set(ignored) - _WORKER_ARGUMENTS):
            raise TypeError(f"unknown argument {unknown[0]!r}")
        encode_time("now", now)
        patterns = (re.escape(topic).replace(r"\*\*", ".*").replace(r"\*", "[^.]*") for topic in topic_list(topics))
        self.topics = re.compile("|".join(patterns), re.DOTALL)
        self.now = now
        self.seen: set[UUID] = set()
        self.rounds = 0

    def take(self, messages: list[Received]) -> list[Received]:
        """Return the new messages that a worker would get, with the fields that it would get."""
        now = self.now or datetime.now(UTC)
        due = [
            replace(m, not_before=None, expires=None)
            for m in messages
            if m.id not in self.seen and self.topics.fullmatch(m.topic)
            if (m.not_before is None or m.not_before <= now) and (m.expires is None or now < m.expires)
        ]
        self.seen.update(m.id for m in due)
        self.rounds += 1
        if due and self.rounds > _MAX_ROUNDS:
            raise RuntimeError(f"after {_MAX_ROUNDS} rounds the handler still enqueues to its topic {due[0].topic!r}")
        return due
