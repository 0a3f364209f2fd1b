"""Prints the median microseconds that writing MESSAGES messages in one transaction takes.

The kinds are one INSERT into a plain table, a Topic's enqueue_many, and its enqueue in a loop.
"""

import json
import os
import statistics
import time
from dataclasses import dataclass

import psycopg

import postrider

KEY_COUNT = 1000
BY_HAND = """INSERT INTO plain_outbox (topic, key, payload)
    SELECT 'orders', key, payload::jsonb FROM unnest(%b::text[], %b::text[]) AS m(key, payload)"""


@dataclass
class Order:
    id: int
    customer: str
    cents: int
    note: str


orders = postrider.Topic("orders", Order)
items = [
    (f"order-{n % KEY_COUNT}", Order(n, f"customer-{n}", 990 + n, "." * 140))
    for n in range(int(os.environ.get("MESSAGES", "10000")))
]


def insert_by_hand(tx: psycopg.Connection) -> None:
    tx.execute(BY_HAND, [[key for key, _ in items], [json.dumps(vars(order)) for _, order in items]])


def enqueue_many(tx: psycopg.Connection) -> None:
    orders.enqueue_many(tx, items)


def enqueue_in_a_loop(tx: psycopg.Connection) -> None:
    for key, order in items:
        orders.enqueue(tx, key, order)


kinds = [insert_by_hand, enqueue_many, enqueue_in_a_loop]
times: list[list[float]] = [[] for _ in kinds]
with psycopg.connect(os.environ["DATABASE_URL"]) as connection:
    end = time.perf_counter() + float(os.environ["SECONDS_TO_RUN"])
    while not times[0] or time.perf_counter() < end:
        for write, taken in zip(kinds, times, strict=True):
            with connection.transaction(force_rollback=True):
                began = time.perf_counter()
                write(connection)
                taken.append(1e6 * (time.perf_counter() - began))
print(json.dumps([statistics.median(taken) for taken in times]))
