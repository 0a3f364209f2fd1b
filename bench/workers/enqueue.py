"""The counterpart of enqueue.js, without pg-boss."""

import json
import os
import statistics
import time
from collections.abc import Callable

import psycopg

import postrider

PAYLOAD = json.loads(os.environ["PAYLOAD"])
BY_HAND = "INSERT INTO plain_outbox (topic, key, payload) VALUES (%s, %s, %s)"

with psycopg.connect(os.environ["DATABASE_URL"]) as tx:
    kinds: list[Callable[[str], object]] = [
        lambda key: None,
        lambda key: tx.execute(BY_HAND, ["orders", key, json.dumps(PAYLOAD)]),
        lambda key: postrider.enqueue(tx, postrider.Message(topic="orders", key=key, payload=PAYLOAD)),
    ]
    times: list[list[float]] = [[] for _ in kinds]
    end = time.perf_counter() + float(os.environ["SECONDS_TO_RUN"])
    while not times[0] or time.perf_counter() < end:
        key = f"order-{len(times[0]) % 10000}"
        for add_message, taken in zip(kinds, times, strict=True):
            began = time.perf_counter()
            with tx.transaction():
                tx.execute("INSERT INTO orders (customer_id) VALUES (%s)", [key])
                add_message(key)
            taken.append(1e6 * (time.perf_counter() - began))
print(json.dumps([statistics.median(taken) for taken in times]))
