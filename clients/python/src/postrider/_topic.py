"""A topic whose payloads have a type."""

import builtins
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from datetime import datetime
from typing import Any, TypedDict, Unpack, cast
from uuid import UUID

from . import _sync, aio
from ._codec import Codec
from ._drivers import AsyncTx, Tx
from ._event import Event, describe
from ._handler import BatchOptions, Handler, HandlerOptions, Kind, decorator
from ._message import Key, Message, Received, TimerKey, check_text, name_item

type _Result = Awaitable[object] | None
type _GiveUp[T] = Callable[[Any, Received[T]], _Result]


class Fields(TypedDict, total=False):
    """The fields of a Message that a topic leaves to the caller."""

    headers: Mapping[str, str]
    not_before: datetime | None
    expires: datetime | None
    id: UUID | str | None


type _Item[T] = tuple[Key, T] | tuple[Key, T, Fields]


class TimerFields(TypedDict, total=False):
    """The optional fields of a timer's Message."""

    headers: Mapping[str, str]
    expires: datetime | None
    id: UUID | str | None


class Topic[T]:
    """The messages of a topic that have one event type, by default none. Their payloads are JSON.

    `data` is a dataclass, a TypedDict, a pydantic model, or `dict` for any JSON object. TypeError is raised if it has
    a field that JSON cannot carry. `schema` is the PostgreSQL schema of Postrider's tables. Threads may share a topic.
    """

    def __init__(self, name: str, data: builtins.type[T], *, type: str = "", schema: str | None = None) -> None:
        if not check_text("a topic's name", name) or "*" in name:
            raise ValueError(f'topic {name!r}: the name must not be empty or contain "*": use one such as "orders"')
        if schema is not None:
            check_text("schema", schema)
        self._event = _declare(name, data, type, schema)

    @property
    def name(self) -> str:
        return self._event.topic

    @property
    def type(self) -> str:
        """The event type. A consumer compares it with message.type."""
        return self._event.type

    def __repr__(self) -> str:
        return f"<postrider.Topic: {self._event}>"

    def event[E](self, type: str, data: builtins.type[E]) -> Topic[E]:
        """Declare another event type of this topic. Each handler of the topic needs a function for it, or `ignore`."""
        sibling: Topic[E] = Topic.__new__(Topic)
        sibling._event = _declare(self.name, data, type, self._event.schema)
        return sibling

    def enqueue(self, tx: Tx, key: Key, data: T, **fields: Unpack[Fields]) -> UUID:
        """Write a message, and return its id. It is sent if tx commits, after the earlier messages of its key.

        Bad data raises ValueError, which names the field. Nothing is written then, and tx stays usable.
        That includes data that a handler would not get back as it is: a value in a field that is excluded, masked as a
        secret, aliased in only one direction, changed again by a validator or __post_init__, or added by a subclass.
        """
        return _sync.enqueue(tx, self._message(key, data, fields), schema=self._event.schema)

    async def aenqueue(self, tx: AsyncTx, key: Key, data: T, **fields: Unpack[Fields]) -> UUID:
        """Like `enqueue`, for an async connection."""
        return await aio.enqueue(tx, self._message(key, data, fields), schema=self._event.schema or "postrider")

    def enqueue_many(self, tx: Tx, items: Iterable[_Item[T]]) -> list[UUID]:
        """Write all of the messages in their order, or none, and return their ids. This is much faster than a loop.

        An item is (key, data), or (key, data, fields) with a dict of the keywords of `enqueue`. The errors are those
        of `enqueue`, and name the index of the bad item. All items are checked before the first is written.
        After an error of the database, roll back.
        """
        return _sync.enqueue(tx, self._messages(items), schema=self._event.schema)

    async def aenqueue_many(self, tx: AsyncTx, items: Iterable[_Item[T]]) -> list[UUID]:
        """Like `enqueue_many`, for an async connection."""
        return await aio.enqueue(tx, self._messages(items), schema=self._event.schema or "postrider")

    def schedule(
        self,
        tx: Tx,
        key: TimerKey,
        data: T,
        *,
        not_before: datetime,
        latest: datetime | None = None,
        **fields: Unpack[TimerFields],
    ) -> UUID:
        """Create a timer, or replace the key's waiting one of this event type. Return its message's id.

        A relay enqueues the message at `not_before`. No replacement can postpone it beyond `latest`.
        If tx rolls back, nothing changes. The errors are those of `enqueue`.
        """
        message = self._message(key, data, {**fields, "not_before": not_before}, "latest")
        return _sync.schedule(tx, message, latest=latest, schema=self._event.schema)

    async def aschedule(
        self,
        tx: AsyncTx,
        key: TimerKey,
        data: T,
        *,
        not_before: datetime,
        latest: datetime | None = None,
        **fields: Unpack[TimerFields],
    ) -> UUID:
        """Like `schedule`, for an async connection."""
        message = self._message(key, data, {**fields, "not_before": not_before}, "latest")
        return await aio.schedule(tx, message, latest=latest, schema=self._event.schema or "postrider")

    def cancel(self, tx: Tx, key: TimerKey) -> bool:
        """Delete the key's timer of this event type. If this returns True and tx commits, its message is never sent.

        False means that the timer has fired, or was never scheduled.
        """
        return _sync.cancel(tx, self.name, key, self.type, schema=self._event.schema)

    async def acancel(self, tx: AsyncTx, key: TimerKey) -> bool:
        """Like `cancel`, for an async connection."""
        return await aio.cancel(tx, self.name, key, self.type, schema=self._event.schema or "postrider")

    def _messages(self, items: Iterable[_Item[T]]) -> Iterator[Message]:
        for index, item in enumerate(items):
            try:
                match item:
                    case (key, data):
                        message = self._message(key, data, {})
                    case (key, data, {} as fields):
                        message = self._message(key, data, cast(Fields, fields))
                    case _:
                        raise TypeError(f"{self._event}: an item is (key, data), or (key, data, a dict of fields)")
            except (TypeError, ValueError) as error:
                name_item(error, index)
                raise
            yield message

    def _message(self, key: Key, data: T, fields: Fields, *other_keywords: str) -> Message:
        if unknown := sorted(fields.keys() - Fields.__optional_keys__):
            known = ", ".join([*Fields.__annotations__, *other_keywords])
            raise TypeError(f"{self._event}: unknown argument {unknown[0]!r}: the keywords are {known}")
        payload = self._event.encode(data)
        return Message(self.name, payload, key=key, type=self.type, content_type="application/json", **fields)

    def decode(self, message: Received[Any]) -> T:
        """Return the data of a message from a broker or a webhook. Raise ValueError for another type, or bad data."""
        data: T = self._event.decode(message)
        return data

    def handle[C, R: _Result](
        self, name: str, *, give_up: _GiveUp[T] | None = None, **options: Unpack[HandlerOptions]
    ) -> Callable[[Callable[[C, Received[T]], R]], Handler[[C, Received[T]], R]]:
        """Declare function(tx, message) as a handler. Its transaction commits once for each message, in key order.

        `name` names the route and its inbox. Handlers of one name share both, so a key's events stay in order.

        A worker calls give_up(tx, message) when a message of this type would fail or expire, and `message.failure` says
        why. If it returns, the message is done. Either the handler or that function commits, never both.

        With `cron`, a worker enqueues a `Run` on this topic at each time of that expression. Each time gets one
        message, however many workers there are. A topic has one schedule, and all of its handlers get the runs.
        """
        return decorator(Kind.HANDLE, self._event, name, give_up, options)

    def handle_without_tx[R: _Result](
        self, name: str, *, give_up: Callable[[Received[T]], _Result] | None = None, **options: Unpack[HandlerOptions]
    ) -> Callable[[Callable[[Received[T]], R]], Handler[[Received[T]], R]]:
        """Declare function(message) as a handler without a transaction. It runs at least once, in key order.

        give_up(message) runs at least once too, and can follow a call whose effect has happened.
        """
        return decorator(Kind.WITHOUT_TX, self._event, name, give_up, options)

    def handle_batch[C, R: _Result](
        self, name: str, *, give_up: _GiveUp[T] | None = None, **options: Unpack[BatchOptions]
    ) -> Callable[[Callable[[C, list[Received[T]]], R]], Handler[[C, list[Received[T]]], R]]:
        """Declare function(tx, messages) as a handler of several messages in one transaction. Each commits once.

        If it raises, the batch is split. Only the error of a message that was alone spends an attempt.
        give_up(tx, message) gets one message.
        """
        return decorator(Kind.BATCH, self._event, name, give_up, options)


def _declare(topic: str, data: object, type: str, schema: str | None) -> Event:
    check_text("type", type)
    try:
        codec = Codec(data)
    except TypeError as error:
        raise TypeError(f"{describe(topic, type)}: {error}") from None
    return Event(topic, type, schema, codec)
