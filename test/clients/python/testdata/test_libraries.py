"""What only one library can get wrong."""

import unittest
from contextlib import suppress
from uuid import uuid4

import asyncpg
import django.test
import drivers
import psycopg
import psycopg_pool
import tortoise.transactions
import wrapt
from django.db import DatabaseError, connection, connections, transaction
from drivers import URLS, admin, enter, wait
from opentelemetry import baggage, context, trace
from sqlalchemy import event, orm
from test_database import NEVER, Failure, delivery, fail, rolled_back

import postrider
from postrider import Message, NoTransactionError


class Base(orm.DeclarativeBase):
    pass


class Effect(Base):
    __tablename__ = "effects"
    id: orm.Mapped[str] = orm.mapped_column(primary_key=True)


class Libraries(unittest.TestCase):
    def open(self, kind, role="writer"):
        driver = kind(role)
        self.addCleanup(driver.disconnect)
        return driver

    def test_pools_and_engines_are_refused_while_a_transaction_is_open_beside_them(self):
        for kind in [drivers.Asyncpg, *drivers.SQLALCHEMY]:
            driver = self.open(kind)
            pool = driver.pool if kind is drivers.Asyncpg else driver.engine
            with self.subTest(kind), rolled_back(driver):
                self.assertRaisesRegex(TypeError, "not a pool", driver.enqueue, pool, NEVER)
        with psycopg_pool.ConnectionPool(URLS["writer"], min_size=1) as pool:
            self.assertRaisesRegex(TypeError, "not a pool", postrider.enqueue, pool, NEVER)

    def test_begin_is_no_transaction_with_autocommit(self):
        for kind in drivers.SQLALCHEMY:
            driver = self.open(kind)
            driver.disconnect()
            driver.tx = driver.connect(driver.engine.execution_options(isolation_level="AUTOCOMMIT"))
            with self.subTest(kind), driver.begin() as tx:
                self.assertRaises(NoTransactionError, driver.enqueue, tx, NEVER)

    def test_connections_that_are_closed_or_released_are_refused(self):
        for kind in (drivers.Psycopg, drivers.AsyncPsycopg, drivers.Asyncpg, drivers.SQLAlchemy, drivers.Session):
            driver = self.open(kind)
            wait(driver.execute(driver.tx, "BEGIN" if kind in (drivers.AsyncPsycopg, drivers.Asyncpg) else "SELECT 1"))
            driver.enqueue(driver.tx, NEVER)  # a transaction that the driver has begun by itself counts
            if kind is drivers.Asyncpg:
                wait(driver.tx.execute("ROLLBACK"))
            wait(driver.pool.release(driver.tx) if kind is drivers.Asyncpg else driver.tx.close())
            with self.subTest(kind):
                self.assertRaises(NoTransactionError, driver.enqueue, driver.tx, NEVER)

    def test_asyncpg_behind_a_tracing_proxy(self):
        async def check():
            conn = wrapt.ObjectProxy(await asyncpg.connect(URLS["writer"]))  # as ddtrace wraps it
            self.addCleanup(conn.terminate)
            await conn.execute("BEGIN")
            await postrider.aio.enqueue(conn, NEVER)
            self.assertEqual(len(await postrider.aio.enqueued(conn)), 1)

        wait(check())

    def test_the_error_for_tortoise_names_a_line_that_works(self):
        async def check():
            await tortoise.Tortoise.init(db_url=URLS["writer"].split("?")[0], modules={"shop": [__name__]})
            with self.assertRaises(Failure):
                async with tortoise.transactions.in_transaction() as tx, tx.acquire_connection() as conn:
                    with self.assertRaisesRegex(TypeError, r"tx.acquire_connection\(\) as conn"):
                        await postrider.aio.enqueue(tx, NEVER)
                    await postrider.aio.enqueue(conn, NEVER)
                    self.assertEqual(len(await postrider.aio.enqueued(conn)), 1)
                    fail()
            await tortoise.Tortoise.close_connections()

        wait(check())

    def test_pipeline(self):
        for kind in (drivers.PsycopgAutocommit, drivers.AsyncPsycopg):
            driver = self.open(kind)
            if kind is drivers.PsycopgAutocommit:
                driver.tx.cursor_factory = psycopg.Cursor
            with self.subTest(kind), enter(driver.tx.pipeline()):
                wait(driver.tx.execute("SELECT 1"))
                self.assertRaises(NoTransactionError, driver.enqueue, driver.tx, NEVER)
                with rolled_back(driver) as tx:
                    wait(tx.execute("SELECT 1"))
                    driver.enqueue(tx, NEVER)
                    self.assertEqual(len(driver.enqueued(tx)), 1)

    def test_a_handler_that_hides_its_rollback_is_no_success(self):
        def rolls_back(tx, m):
            raise psycopg.Rollback

        def swallows(tx, m):
            with suppress(DatabaseError), transaction.atomic(using="consumer", savepoint=False):
                tx.cursor().execute("SELECT 1/0")

        for kind, handler in {
            drivers.Psycopg: rolls_back,
            drivers.Django: swallows,
            drivers.Session: lambda tx, m: tx.rollback(),
        }.items():
            driver = self.open(kind, "consumer")
            with self.subTest(kind), driver.begin() as tx:
                self.assertRaisesRegex(Exception, "transaction", postrider.once, tx, "billing", delivery(), handler)

    def test_a_session_drops_the_objects_of_a_handler_that_fails(self):
        id = str(uuid4())
        with self.open(drivers.Session, "consumer").begin() as session, self.assertRaises(Failure):
            postrider.once(session, "billing", delivery(), lambda tx, m: (tx.add(Effect(id=id)), fail()))
        self.assertEqual(admin(f"SELECT 1 FROM effects WHERE id = '{id}'"), [])

    def test_a_session_flushes_first_and_may_enqueue_while_it_flushes(self):
        with rolled_back(self.open(drivers.Session, "admin")) as session:
            event.listen(session, "after_flush", lambda s, _: postrider.enqueue(s, Message("never", 1, key="k")))
            session.add(Effect(id="a"))
            postrider.enqueue(session, Message("never", 2, key="k"))
            self.assertEqual([m.json() for m in postrider.enqueued(session)], [1, 2])

    def test_atomic_of_another_database_does_not_count(self):
        with transaction.atomic(), self.assertRaisesRegex(NoTransactionError, "using='writer'"):
            postrider.enqueue(connections["writer"], NEVER)

    def test_on_commit_is_too_late(self):
        with self.assertRaises(NoTransactionError), transaction.atomic():
            transaction.on_commit(lambda: postrider.enqueue(connection, NEVER))

    def test_trace_context(self):
        span = trace.NonRecordingSpan(trace.SpanContext(0xABC, 0xDEF, False, trace.TraceFlags(1)))
        self.addCleanup(context.detach, context.attach(baggage.set_baggage("a", "b", trace.set_span_in_context(span))))
        with rolled_back(self.open(drivers.Psycopg)) as tx:
            postrider.enqueue(tx, [Message("never", 1, key=1), Message("never", 2, key=1, headers={"baggage": "own"})])
            parent = {"traceparent": f"00-{0xABC:032x}-{0xDEF:016x}-01"}
            want = [parent | {"baggage": "a=b"}, parent | {"baggage": "own"}]
            self.assertEqual([m.headers for m in postrider.enqueued(tx)], want)


class InDjangosTestCase(django.test.TestCase):
    def test_code_without_atomic_fails_as_in_production(self):
        self.assertRaises(NoTransactionError, postrider.enqueue, connection, NEVER)

    def test_enqueued_sees_what_a_block_has_left(self):
        with transaction.atomic():
            id = postrider.enqueue(connection, NEVER)
        self.assertEqual([m.id for m in postrider.enqueued(connection)], [id])

    def test_the_next_test_sees_none_of_it(self):
        self.assertEqual(postrider.enqueued(connection), [])
