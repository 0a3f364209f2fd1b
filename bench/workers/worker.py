"""Usage: worker.py CONTENDER. It is the counterpart of worker.js."""

import asyncio
import itertools
import os
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import procrastinate
import psycopg
from psycopg_pool import AsyncConnectionPool, ConnectionPool

import postrider
import postrider.aio

URL, TRANSACTIONS = os.environ["DATABASE_URL"], int(os.environ["TRANSACTIONS"])
# The worker leaves a quarter of its pool to the application, so TRANSACTIONS of these connections are used.
POOL_SIZE = TRANSACTIONS + max(TRANSACTIONS // 3, 1)
INVOICE = "INSERT INTO invoices (order_id, n) VALUES (%(key)s, %(n)s)"
INVOICES = "INSERT INTO invoices (order_id, n) SELECT * FROM unnest(%s::text[], %s::integer[])"
NOTED = """INSERT INTO invoices SELECT key, n, to_timestamp(at)
    FROM unnest(%s::text[], %s::integer[], %s::float8[]) AS _ (key, n, at)"""
BATCH_SIZE = int(os.environ["BATCH_SIZE"])
RECORD = "INSERT INTO postrider.inbox (consumer, id) VALUES ('billing', %(id)s) ON CONFLICT DO NOTHING"
OPTIONS: dict[str, Any] = {
    "name": "billing",
    "topics": ["orders"],
    "database_url": URL,
    "binary": os.environ["BINARY"],
    "concurrency": TRANSACTIONS,
}


@dataclass
class Order:
    n: int
    id: str
    key: str
    note: str


ORDERS = postrider.Topic("orders", Order)


def columns(messages: list[postrider.Received[Order]]) -> tuple[list[str], list[int]]:
    return [m.data.key for m in messages], [m.data.n for m in messages]


def orders() -> list[dict[str, Any]]:
    with psycopg.connect(URL) as connection:
        return [order for [order] in connection.execute("SELECT to_json(source) FROM source ORDER BY n")]


def fill_outbox() -> None:
    with psycopg.connect(URL) as tx, tx.transaction():
        messages = [postrider.Message(topic="orders", key=o["key"], payload=o) for o in orders()]
        postrider.enqueue(tx, messages)
    input("filled\n")


def run_threads() -> None:
    def bill(tx: psycopg.Connection[Any], message: postrider.Received) -> None:
        tx.execute(INVOICE, message.json())

    fill_outbox()
    with ConnectionPool(URL, min_size=TRANSACTIONS, max_size=POOL_SIZE) as pool:
        postrider.work(transaction=pool.connection, handler=bill, **OPTIONS)


async def run_asyncio() -> None:
    async def bill(tx: psycopg.AsyncConnection[Any], message: postrider.Received) -> None:
        await tx.execute(INVOICE, message.json())

    fill_outbox()
    async with AsyncConnectionPool(URL, min_size=TRANSACTIONS, max_size=POOL_SIZE, open=False) as pool:
        await postrider.aio.work(transaction=pool.connection, handler=bill, **OPTIONS)


def run_threads_batches() -> None:
    @ORDERS.handle_batch("billing", batch_size=BATCH_SIZE, concurrency=TRANSACTIONS)
    def bill(tx: psycopg.Connection[Any], messages: list[postrider.Received[Order]]) -> None:
        tx.execute(INVOICES, columns(messages))

    fill_outbox()
    with ConnectionPool(URL, min_size=TRANSACTIONS, max_size=POOL_SIZE) as pool:
        postrider.work(bill, transaction=pool.connection, database_url=URL, binary=OPTIONS["binary"])


async def run_asyncio_batches() -> None:
    @ORDERS.handle_batch("billing", batch_size=BATCH_SIZE, concurrency=TRANSACTIONS)
    async def bill(tx: psycopg.AsyncConnection[Any], messages: list[postrider.Received[Order]]) -> None:
        await tx.execute(INVOICES, columns(messages))

    fill_outbox()
    async with AsyncConnectionPool(URL, min_size=TRANSACTIONS, max_size=POOL_SIZE, open=False) as pool:
        await postrider.aio.work(bill, transaction=pool.connection, database_url=URL, binary=OPTIONS["binary"])


class Notes:
    """A call without a transaction only notes its order. The last one writes all invoices, with their calls' times."""

    def __init__(self) -> None:
        self.rows: list[tuple[str, int, float]] = []
        self.numbers = itertools.count(1)
        self.total = int(os.environ["MESSAGES"])

    def add(self, order: Order) -> None:
        self.rows.append((order.key, order.n, time.time()))
        if next(self.numbers) >= self.total:
            with psycopg.connect(URL) as connection:
                connection.execute(NOTED, [list(column) for column in zip(*self.rows, strict=True)])


def run_threads_calls() -> None:
    notes = Notes()

    @ORDERS.handle_without_tx("mail", concurrency=TRANSACTIONS)
    def mail(message: postrider.Received[Order]) -> None:
        notes.add(message.data)

    fill_outbox()
    postrider.work(mail, database_url=URL, binary=OPTIONS["binary"])


async def run_asyncio_calls() -> None:
    notes = Notes()

    @ORDERS.handle_without_tx("mail", concurrency=TRANSACTIONS)
    async def mail(message: postrider.Received[Order]) -> None:
        notes.add(message.data)

    fill_outbox()
    await postrider.aio.work(mail, database_url=URL, binary=OPTIONS["binary"])


async def run_procrastinate() -> None:
    # Async tasks and this concurrency are from its how-to guide on concurrency.
    concurrency = 30
    app = procrastinate.App(connector=procrastinate.PsycopgConnector(conninfo=URL, max_size=concurrency))
    pool = AsyncConnectionPool(URL, min_size=TRANSACTIONS, open=False)

    @app.task(name="bill")
    async def bill(**order: Any) -> None:
        async with pool.connection() as tx:
            if (await tx.execute(RECORD, order)).rowcount == 1:
                await tx.execute(INVOICE, order)

    async with app.open_async(), pool:
        await app.schema_manager.apply_schema_async()
        await bill.batch_defer_async(*orders())
        await asyncio.to_thread(input, "filled\n")
        await app.run_worker_async(concurrency=concurrency)


CONTENDERS: dict[str, Callable[[], None]] = {
    "threads": run_threads,
    "threads-batches": run_threads_batches,
    "threads-calls": run_threads_calls,
    "asyncio-calls": lambda: asyncio.run(run_asyncio_calls()),
    "asyncio": lambda: asyncio.run(run_asyncio()),
    "asyncio-batches": lambda: asyncio.run(run_asyncio_batches()),
    "procrastinate": lambda: asyncio.run(run_procrastinate()),
}
CONTENDERS[sys.argv[1]]()
