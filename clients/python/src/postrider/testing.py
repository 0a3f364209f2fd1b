"""Runs handlers in tests, without the binary and without a commit."""

import re
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any
from uuid import UUID

from . import aio
from ._drivers import AsyncTx, Tx, driver_of
from ._message import Received, continue_trace, encode_time
from ._options import Options, handler_list, topic_list
from ._sync import enqueued, once

__all__ = ["adrain", "drain"]

_MAX_ROUNDS = 100
_WORKER_ARGUMENTS = {"name", "topics", "handler", "database_url", "transaction", "stop", *Options.__optional_keys__}


def drain(
    tx: Tx,
    /,
    *handlers: Mapping[str, Any],
    name: str | None = None,
    topics: Iterable[str] | None = None,
    handler: Callable[[Any, Received], None] | None = None,
    now: datetime | None = None,
    schema: str | None = None,
    **ignored: object,
) -> int:
    """Run the handlers on the messages that the open transaction has enqueued, and return the number of calls.

    It takes handlers like `work`, and ignores its other arguments. Each gets the messages of its topics once. That
    includes messages that handlers enqueue, but none that are expired or not due at `now`. A handler's exception
    undoes its changes and propagates.
    """
    backlog = _Backlog(handler_list(handlers, name, topics, handler), now, schema, ignored)
    handled = 0
    while deliveries := backlog.take(enqueued(tx, schema=backlog.schema)):
        for consumer, message in deliveries:
            # `once` does not accept the transaction of a TestCase
            with driver_of(tx, is_async=False).block(), continue_trace(message.headers):
                handled += once(tx, consumer.name, message, consumer.function, schema=backlog.schema)
    return handled


async def adrain(
    tx: AsyncTx,
    /,
    *handlers: Mapping[str, Any],
    name: str | None = None,
    topics: Iterable[str] | None = None,
    handler: Callable[[Any, Received], Awaitable[object]] | None = None,
    now: datetime | None = None,
    schema: str = "postrider",
    **ignored: object,
) -> int:
    """Like `drain`, for an async connection and handlers."""
    backlog = _Backlog(handler_list(handlers, name, topics, handler), now, schema, ignored)
    handled = 0
    schema = backlog.schema or schema
    while deliveries := backlog.take(await aio.enqueued(tx, schema=schema)):
        for consumer, message in deliveries:
            with continue_trace(message.headers):
                handled += await aio.once(tx, consumer.name, message, consumer.function, schema=schema)
    return handled


def _check_arguments(names: Iterable[str]) -> None:
    if unknown := sorted(set(names) - _WORKER_ARGUMENTS):
        raise TypeError(f"unknown argument {unknown[0]!r}")


class _Consumer:
    def __init__(self, given: Mapping[str, Any]) -> None:
        _check_arguments(given)
        self.name: str = given["name"]
        self.function: Callable[..., Any] = given["handler"]
        escaped = (re.escape(topic) for topic in topic_list(given["topics"]))
        patterns = (topic.replace(r"\*\*", ".*").replace(r"\*", "[^.]*") for topic in escaped)
        self.topics = re.compile("|".join(patterns), re.DOTALL)


class _Backlog:
    def __init__(
        self, handlers: Sequence[Mapping[str, Any]], now: datetime | None, schema: str | None, ignored: Iterable[str]
    ) -> None:
        _check_arguments(ignored)
        encode_time("now", now)
        self.consumers = [_Consumer(given) for given in handlers]
        # The mappings of postrider_work can have any argument of `work`.
        self.schema: str | None = next((given["schema"] for given in handlers if "schema" in given), schema)
        self.now = now
        self.seen: set[UUID] = set()
        self.rounds = 0

    def take(self, messages: list[Received]) -> list[tuple[_Consumer, Received]]:
        """Return the new messages that each handler would get from a worker, with the fields that it would get."""
        now = self.now or datetime.now(UTC)
        due = [
            m
            for m in messages
            if m.id not in self.seen
            if (m.not_before is None or m.not_before <= now) and (m.expires is None or now < m.expires)
        ]
        self.seen.update(m.id for m in due)
        deliveries = [
            (consumer, replace(m, headers=dict(m.headers), not_before=None, expires=None))
            for m in due
            for consumer in self.consumers
            if consumer.topics.fullmatch(m.topic)
        ]
        self.rounds += 1
        if deliveries and self.rounds > _MAX_ROUNDS:
            topic = deliveries[0][1].topic
            raise RuntimeError(f"after {_MAX_ROUNDS} rounds a handler still enqueues to the topic {topic!r}")
        return deliveries
