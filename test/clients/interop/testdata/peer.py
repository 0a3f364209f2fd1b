"""The peer for Python. ../interop_test.go says what it does."""

import os
import threading
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta, timezone
from typing import Any, NotRequired, TypedDict
from uuid import UUID

import psycopg
from redis import Redis

import postrider

URL = os.environ["DATABASE_URL"]
EPOCH = datetime.fromtimestamp(0, UTC)


@dataclass
class Line:
    sku: str
    tags: list[str]


@dataclass
class Order:
    note: str
    placed_at: datetime
    weight: float
    lines: list[Line]
    coupon: str | None = None

    def __str__(self) -> str:
        milliseconds = (self.placed_at - EPOCH) // timedelta(milliseconds=1)
        lines = " ".join(f"{line.sku}({','.join(line.tags)})" for line in self.lines)
        return f"order: {self.note} | {milliseconds} | {self.weight} | {lines} | {self.coupon or 'none'}"


class Refund(TypedDict):
    cents: int
    reason: NotRequired[str]


orders = postrider.Topic("orders", Order)
refunds = orders.event("order.refunded", Refund)


def insert(tx: psycopg.Connection[Any], handler: str, key: str, data: Order | Refund) -> None:
    summary = str(data) if isinstance(data, Order) else f"refund: {data['cents']}"
    tx.execute("INSERT INTO seen (handler, key, summary) VALUES (%s, %s, %s)", (handler, key, summary))


@orders.handle("python-direct", max_attempts=1, start="beginning")
def handle_order(tx: psycopg.Connection[Any], message: postrider.Received[Order]) -> None:
    insert(tx, "python-direct", message.key, message.data)


@refunds.handle("python-direct")
def handle_refund(tx: psycopg.Connection[Any], message: postrider.Received[Refund]) -> None:
    insert(tx, "python-direct", message.key, message.data)


def enqueue(tx: psycopg.Connection[Any]) -> None:
    """Python writes microseconds, and null for None."""
    placed_at = EPOCH + timedelta(seconds=1790000000)
    in_india = (placed_at + timedelta(microseconds=123456)).astimezone(timezone(timedelta(hours=5, minutes=30)))
    lines = [Line("a", ["new", "süß"]), Line("b", [])]
    orders.enqueue(tx, "python", Order('Größe "L" \\ <&> 日本 📦', in_india, 3.0, lines, "SPRING"))
    orders.enqueue(tx, "python", Order("", placed_at, 0.5, []))
    refunds.enqueue(tx, "python", Refund(cents=2**53 - 1))


def read_stream() -> Iterator[postrider.Received]:
    redis = Redis.from_url(os.environ["REDIS_URL"], protocol=2, socket_timeout=None)
    position = b"0"
    while True:
        [(_, entries)] = redis.xread({"orders": position}, block=0)
        position = entries[-1][0]
        for _, fields in entries:
            yield postrider.Received(
                id=UUID(fields[b"postrider-id"].decode()),
                topic=fields[b"postrider-topic"].decode(),
                key=fields[b"postrider-key"].decode(),
                type=fields.get(b"EventType", b"").decode(),
                payload=fields[b"payload"],
            )


def consume(tx: psycopg.Connection[Any], message: postrider.Received) -> None:
    event = refunds if message.type == refunds.type else orders
    insert(tx, "python-broker", message.key, event.decode(message))


def consume_stream() -> None:
    for consumed, message in enumerate(read_stream(), start=1):
        with connection.transaction():
            postrider.once(connection, "python-broker", message, consume)
        print("consumed", consumed, flush=True)


connection = psycopg.connect(URL, autocommit=True)
with connection.transaction():
    enqueue(connection)
threading.Thread(target=consume_stream, daemon=True).start()
postrider.work(handle_order, handle_refund, database_url=URL, binary=os.environ["BINARY"])
