"""The worker's own connections: behind PgBouncer, and when idle. This module must not import Django's settings."""

import asyncio
import json
import os
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock
from uuid import uuid4

from test_own_connections import MYSQL, URL, engine, setUpModule  # noqa: F401 (unittest calls setUpModule)

import postrider
import postrider.aio
from postrider import _connections

PATIENCE = int(os.environ["PATIENCE_SECONDS"])
POOLED = json.loads(os.environ.get("URLS", "{}")).get("pooled")
DRIVERS = ["sync", "async"] if MYSQL else ["sync", "async", "async asyncpg"]


def send(count):
    topic = postrider.Topic("t" + uuid4().hex, dict)
    with engine.begin() as connection:
        for n in range(count):
            topic.enqueue(connection, n, {"n": n})
    return topic


def work(driver, topic, sql, seen, **options):
    """Each call appends its attempt and the result of `sql` to `seen`, or only its attempt if the query fails."""

    def handle(tx, message):
        seen.append(call := [message.attempt])
        call.append((tx.exec_driver_sql(sql) if MYSQL else tx.execute(sql)).fetchone()[0])

    async def handle_async(tx, message):
        seen.append(call := [message.attempt])
        if MYSQL:
            call.append((await tx.exec_driver_sql(sql)).scalar())
        else:
            call.append(
                await tx.fetchval(sql) if "asyncpg" in driver else (await (await tx.execute(sql)).fetchone())[0]
            )

    declare = topic.handle(topic.name, concurrency=options.pop("concurrency", 1))
    with mock.patch.object(_connections, "_choose", wraps=_connections._choose) as choose:
        if "asyncpg" in driver:
            choose.return_value = "asyncpg"
        if driver == "sync":
            postrider.work(declare(handle), **options)
        else:
            asyncio.run(postrider.aio.work(declare(handle_async), **options))


@unittest.skipIf(MYSQL, "needs PostgreSQL")
class PreparedStatements(unittest.TestCase):
    def count_prepared(self, driver, url, **options):
        seen, count = [], 60  # psycopg prepares a statement at its sixth use on a connection
        sql = "SELECT count(*) FROM pg_prepared_statements WHERE statement LIKE '%" + uuid4().hex + "%'"
        work(driver, send(count), sql, seen, database_url=url, once=True, **options)
        self.assertEqual([(call[0], len(call)) for call in seen], [(1, 2)] * count)
        return max(call[1] for call in seen)

    def test_none_behind_a_pooler(self):
        for driver in DRIVERS:
            with self.subTest(driver):
                self.assertEqual(self.count_prepared(driver, POOLED, concurrency=4), 0)

    def test_a_direct_connection_keeps_them(self):
        for driver in DRIVERS:
            with self.subTest(driver):
                self.assertEqual(self.count_prepared(driver, URL), 1)


class IdleConnections(unittest.TestCase):
    def until(self, condition):
        deadline = time.monotonic() + PATIENCE
        while not condition():
            self.assertLess(time.monotonic(), deadline, "the condition never came true")
            time.sleep(0.05)

    def is_connected(self, id):
        sessions = "information_schema.processlist WHERE id" if MYSQL else "pg_stat_activity WHERE pid"
        with engine.connect() as connection:
            return connection.exec_driver_sql(f"SELECT count(*) FROM {sessions} = {id}").scalar() > 0

    def check(self, driver):
        topic, seen, stop = send(1), [], threading.Event()
        sql = "SELECT CONNECTION_ID()" if MYSQL else "SELECT pg_backend_pid()"
        with ThreadPoolExecutor() as executor:
            done = executor.submit(work, driver, topic, sql, seen, database_url=URL, stop=stop)
            try:
                self.until(lambda: seen and len(seen[0]) == 2)
                self.until(lambda: not self.is_connected(seen[0][1]))
                with engine.begin() as connection:
                    topic.enqueue(connection, None, {})
                self.until(lambda: len(seen) == 2 and len(seen[1]) == 2)
            finally:
                stop.set()
            done.result()
        self.assertEqual([call[0] for call in seen], [1, 1])

    def test_they_are_closed(self):
        for driver in DRIVERS:
            with self.subTest(driver), mock.patch.object(_connections, "_MAX_IDLE_SECONDS", 0.2, create=True):
                self.check(driver)

    def test_one_in_regular_use_does_not_keep_the_others(self):
        connections = _connections._Sync(lambda _: mock.Mock(["closed", "info", "close"], closed=False), URL)
        with mock.patch.object(_connections, "time") as clock:
            clock.monotonic.return_value = 0
            with connections.transaction() as used, connections.transaction() as spare:
                used.info.transaction_status = spare.info.transaction_status = 0
            for clock.monotonic.return_value in range(0, 60, 10):  # noqa: B020
                with connections.transaction():
                    pass
                connections.close_unused()
        self.assertEqual((used.close.call_count, spare.close.call_count), (0, 1))
