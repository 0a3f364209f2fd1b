"""A connection that gives no answer inside the function `transaction`, which also hides its pool."""

import asyncio
import unittest
from contextlib import asynccontextmanager, contextmanager
from unittest import mock
from uuid import uuid4

import asyncpg
import psycopg_pool
import sqlalchemy
from test_own_connections import URL, engine, setUpModule  # noqa: F401 (unittest calls setUpModule)

import postrider
import postrider.aio
from postrider import _deadline


@mock.patch.object(_deadline, "_LIMIT_SECONDS", 1)
class HiddenPools(unittest.TestCase):
    """Each pool has one connection, so the message is handled only if the silent one is replaced."""

    def setUp(self):
        topic = postrider.Topic("t" + uuid4().hex, dict)
        with engine.begin() as connection:
            topic.enqueue(connection, "k", {})
        self.handle = topic.handle(topic.name, max_attempts=1)
        self.statements = ["SELECT pg_sleep(600)"]
        self.attempts = []

    def next_statement(self):
        return self.statements.pop() if self.statements else "SELECT 1"

    def check(self, lend, execute):
        @contextmanager
        def transaction():
            with lend() as connection:
                execute(connection, self.next_statement())
                yield connection

        handler = self.handle(lambda tx, message: self.attempts.append(message.attempt))
        while not self.attempts:  # a single run leaves a retry that is not due
            postrider.work(handler, database_url=URL, transaction=transaction, once=True)
        self.assertEqual(self.attempts, [1])

    def test_psycopg(self):
        with psycopg_pool.ConnectionPool(URL, min_size=1) as pool:
            self.check(pool.connection, lambda connection, sql: connection.execute(sql))

    def test_sqlalchemy(self):
        pooled = sqlalchemy.create_engine(engine.url, pool_size=1, max_overflow=0)
        self.addCleanup(pooled.dispose)
        self.check(pooled.begin, sqlalchemy.Connection.exec_driver_sql)

    def test_asyncpg(self):
        async def handle(tx, message):
            self.attempts.append(message.attempt)

        async def work():
            @asynccontextmanager
            async def transaction():
                async with pool.acquire() as connection:
                    await connection.execute(self.next_statement())
                    yield connection

            async with asyncpg.create_pool(URL, min_size=1, max_size=1) as pool:
                while not self.attempts:
                    await postrider.aio.work(self.handle(handle), database_url=URL, transaction=transaction, once=True)

        asyncio.run(work())
        self.assertEqual(self.attempts, [1])
