"""mypy checks this file; nothing runs it. It also fails if a line that ignores an error has none."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any, TypedDict, assert_type
from uuid import UUID

import asyncpg
import psycopg
import psycopg_pool
import pydantic

from postrider import Call, Failure, Handler, Received, Run, Topic, aio, once, work
from postrider.testing import adrain, drain


@dataclass
class Order:
    id: int


class Refund(TypedDict):
    cents: int


class Parcel(pydantic.BaseModel):
    grams: int


orders = Topic("orders", Order)
refunds = orders.event("order.refunded", Refund)
parcels = Topic("parcels", Parcel)
anything = Topic("anything", dict[str, Any])


def payloads(tx: psycopg.Connection, pool: psycopg_pool.ConnectionPool, message: Received) -> None:
    assert_type(orders.enqueue(tx, 1, Order(1), headers={"tenant": "a"}), UUID)
    assert_type(orders.decode(message), Order)
    assert_type(refunds.decode(message), Refund)
    refunds.enqueue(tx, 1, {"cents": 1})
    anything.enqueue(tx, None, {"cents": 1})
    orders.enqueue(tx, 1, Parcel(grams=1))  # type: ignore[arg-type]
    parcels.enqueue(tx, 1, Order(1))  # type: ignore[arg-type]
    refunds.enqueue(tx, 1, {"cents": "1"})  # type: ignore[typeddict-item]
    orders.enqueue(tx, 1, Order(1), expires=5)  # type: ignore[arg-type]
    assert_type(orders.enqueue_many(tx, [(1, Order(1)), ("a", Order(2), {"headers": {"a": "b"}})]), list[UUID])
    orders.enqueue_many(tx, ((n, Order(n)) for n in range(3)))
    orders.enqueue_many(tx, [(1, Parcel(grams=1))])  # type: ignore[list-item]
    orders.enqueue_many(tx, [(1, Order(1), {"expires": 5})])  # type: ignore[typeddict-item]
    orders.enqueue(pool, 1, Order(1))  # type: ignore[arg-type]


async def async_payloads(tx: asyncpg.Connection, sync: psycopg.Connection) -> None:
    assert_type(await orders.aenqueue(tx, 1, Order(1)), UUID)
    await orders.aenqueue(tx, 1, {"id": 1})  # type: ignore[arg-type]
    assert_type(await orders.aenqueue_many(tx, [(1, Order(1))]), list[UUID])
    await orders.aenqueue(sync, 1, Order(1))  # type: ignore[arg-type]
    orders.enqueue(tx, 1, Order(1))  # type: ignore[arg-type]


async def timers(tx: psycopg.Connection, other: asyncpg.Connection, at: datetime) -> None:
    assert_type(orders.schedule(tx, 1, Order(1), not_before=at, latest=at, expires=at), UUID)
    assert_type(await orders.aschedule(other, 1, Order(1), not_before=at), UUID)
    assert_type((orders.cancel(tx, 1), await orders.acancel(other, 1)), tuple[bool, bool])
    orders.schedule(tx, 1, Order(1))  # type: ignore[call-arg]
    orders.schedule(tx, None, Order(1), not_before=at)  # type: ignore[arg-type]
    orders.schedule(tx, 1, Parcel(grams=1), not_before=at)  # type: ignore[arg-type]
    orders.schedule(tx, 1, Order(1), not_before=timedelta(1))  # type: ignore[arg-type]
    orders.cancel(other, 1)  # type: ignore[arg-type]
    orders.acancel(other, 1)  # type: ignore[unused-coroutine]


@orders.handle("billing")
def bill(tx: psycopg.Connection, message: Received[Order]) -> None:
    assert_type((message.data, message.attempt, message.last_attempt), tuple[Order, int, bool])


@orders.handle_without_tx("mail", max_attempts=5, timeout=30)
def mail(message: Received[Order]) -> None: ...


def mark_failed(tx: psycopg.Connection, message: Received[Order]) -> None:
    assert_type(message.failure, Failure | None)


@contextmanager
def report(call: Call) -> Iterator[None]:
    yield


@orders.handle_batch("stats", batch_size=500, give_up=mark_failed, ignore=["*"])
def count(tx: psycopg.Connection, messages: list[Received[Order]]) -> None: ...


@refunds.handle("billing")
async def refund(tx: asyncpg.Connection, message: Received[Refund]) -> None: ...


def wrong_handlers() -> None:
    def of_refunds(tx: psycopg.Connection, message: Received[Refund]) -> None: ...

    orders.handle("a")(of_refunds)  # type: ignore[arg-type]
    orders.handle("a")(mail)  # type: ignore[arg-type]
    orders.handle_without_tx("a")(bill)  # type: ignore[arg-type]
    orders.handle_batch("a")(bill)  # type: ignore[arg-type]
    orders.handle("a", batch_size=1)  # type: ignore[call-arg]
    orders.handle("a", order="fifo")  # type: ignore[arg-type]
    orders.handle("a", ignore="order.refunded")  # type: ignore[arg-type]
    Topic("cleanup", Run).handle_batch("a", cron="@daily", time_zone="Europe/Berlin")
    orders.handle("a", cron=3)  # type: ignore[arg-type]
    orders.handle("a", give_up=of_refunds)  # type: ignore[arg-type]
    orders.handle_without_tx("a", give_up=of_refunds)  # type: ignore[arg-type]


async def workers(tx: psycopg.Connection, other: asyncpg.Connection, message: Received[Order]) -> None:
    handlers: list[Handler] = [bill, mail, count]
    work(*handlers, database_url="", once=True, middleware=[report])
    work(bill, mail, count, database_url="")
    await aio.work(refund, database_url="")
    drain(tx, bill, mail, count)
    await adrain(other, refund)
    once(tx, "billing", message, bill)
    bill(tx, message)
    bill(other, message)  # type: ignore[arg-type]
    work(refund, database_url="")  # type: ignore[arg-type]
    await aio.work(bill, database_url="")  # type: ignore[arg-type]
