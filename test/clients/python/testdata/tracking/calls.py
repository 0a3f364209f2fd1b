"""Handlers that fail in each way. Each failing call sets a tag of its own, and prints what Sentry must get for it."""

import asyncio
import os
import sys
import threading
import time
from functools import partial
from uuid import uuid4

import psycopg
import sentry_sdk

import postrider
import postrider.aio

URL = os.environ["DATABASE_URL"]
PATIENCE = int(os.environ["PATIENCE_SECONDS"])
# Above the limit of the log.
COUNTS = {"plain": 12, "commit": 3, "slow": 2, "mail": 12, "batch": 2, "snooze": 3, "lenient": 1}
DUPLICATE = "INSERT INTO checked_at_commit VALUES (1), (1)"

sentry_sdk.set_tag("call", "none")  # creates a scope that all calls inherit

topics = {name: postrider.Topic(name, dict) for name in COUNTS}
tagged = {name: threading.Event() for name in ("plain", "mail")}


def tag(handler, error):
    call = uuid4().hex
    sentry_sdk.set_tag("call", call)
    os.write(1, f"expect: {handler} {call} {error}\n".encode())


def overlap(handler):
    """Wait until calls of two handlers have set their tags, so that a shared scope would mix them up."""
    tagged[handler].set()
    for event in tagged.values():
        event.wait(PATIENCE)


def plain(tx, message):
    tag("plain", "ValueError")
    overlap("plain")
    raise ValueError("the same text each time")


def commit(tx, message):
    tag("commit", "UniqueViolation" if isinstance(tx, psycopg.Connection) else "IntegrityError")
    tx.cursor().execute(DUPLICATE)


def slow(tx, message):
    tag("slow", "TimeoutError")
    while not postrider.cancelled():
        time.sleep(0.02)


def mail(message):
    tag("mail", "PermanentError")
    overlap("mail")
    raise postrider.PermanentError("no such address")


def batch(tx, messages):
    tag("batch", "KeyError")
    raise KeyError("price")


def lenient(tx, message):
    tag("lenient", "ValueError")
    raise ValueError("declined")


def give_up(tx, message):
    tag("lenient", f"given up: {message.failure.error}")


def snooze(tx, message):
    raise postrider.Snooze(3600)


async def commit_async(tx, message):
    tag("commit", "UniqueViolation")
    await tx.execute(DUPLICATE)


async def slow_async(tx, message):
    tag("slow", "TimeoutError")
    await asyncio.Event().wait()


async def plain_async(tx, message):
    tag("plain", "ValueError")
    await asyncio.to_thread(overlap, "plain")
    raise ValueError("the same text each time")


async def mail_async(message):
    tag("mail", "PermanentError")
    tagged["mail"].set()
    while not tagged["plain"].is_set():  # noqa: ASYNC110 (the calls of plain can occupy all threads)
        await asyncio.sleep(0.02)
    raise postrider.PermanentError("no such address")


async def batch_async(tx, messages):
    batch(tx, messages)


async def lenient_async(tx, message):
    lenient(tx, message)


async def give_up_async(tx, message):
    give_up(tx, message)


async def snooze_async(tx, message):
    snooze(tx, message)


def declare(suffix=""):
    for name, topic in topics.items():
        kind = {
            "mail": topic.handle_without_tx,
            "batch": topic.handle_batch,
            "slow": partial(topic.handle, timeout=0.1),
            "lenient": partial(topic.handle, give_up=globals()["give_up" + suffix]),
        }
        yield kind.get(name, topic.handle)(name, max_attempts=1)(globals()[name + suffix])


def prepare():
    with psycopg.connect(URL) as connection:
        postrider.migrate(connection, shards=1)
        connection.execute("CREATE TABLE checked_at_commit (n int UNIQUE DEFERRABLE INITIALLY DEFERRED)")
        for name, count in COUNTS.items():
            for _ in range(count):
                topics[name].enqueue(connection, None, {})


HANDLERS = list(declare())

if __name__ == "__main__":
    from tracking import report

    prepare()
    if sys.argv[1] == "asyncio":
        asyncio.run(postrider.aio.work(*declare("_async"), database_url=URL, once=True, middleware=[report]))
    else:
        postrider.work(*HANDLERS, database_url=URL, once=True, middleware=[report])
