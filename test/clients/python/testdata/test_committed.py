"""`drain` after a commit, and `reset`, on each database and driver."""

import threading
import unittest
import warnings
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from queue import Queue

import drivers
from django.db import connections
from drivers import MYSQL, SQLITE, admin, wait
from test_database import rolled_back

import postrider
from postrider import Message, NoTransactionError, Topic
from postrider.django import database_url
from postrider.testing import Clock, adrain, areset, drain, reset

POSTGRESQL = not MYSQL and not SQLITE
PREFIX = "postrider." if POSTGRESQL else "postrider_"
KINDS = [drivers.SQLAlchemy, drivers.Session, drivers.AsyncSessionOnAsyncpg, drivers.Django]

orders = Topic("orders", int)


def setUpModule():
    postrider.migrate(connections["admin"])


def count(table):
    return admin(f"SELECT count(*) FROM {PREFIX}{table}")[0][0]


class Base:
    kind = drivers.Django

    def setUp(self):
        self.driver, self.seen = self.kind("admin"), []
        self.is_async = self.driver.api is not postrider
        self.addCleanup(self.driver.disconnect)
        self.enterContext(warnings.catch_warnings(action="error", category=RuntimeWarning))
        self.reset()

    def reset(self, **options):
        wait((areset if self.is_async else reset)(self.driver.tx, **options))

    def drain(self, tx, **options):
        def bill(tx, message):
            self.seen.append(message.data)

        async def bill_async(tx, message):
            bill(tx, message)

        handler = orders.handle("billing")(bill_async if self.is_async else bill)
        return wait((adrain if self.is_async else drain)(tx, handler, **options))

    def commit(self, *numbers, topic="orders"):
        for number in numbers:
            with self.driver.begin() as tx:
                self.driver.enqueue(tx, Message(topic, number, key=number))

    def commit_timer(self, number):
        with self.driver.begin() as tx:
            self.driver.schedule(tx, Message("orders", number, key=1, not_before=datetime.now(UTC) + timedelta(1)))


class EachDriver(Base):
    def test_committed_messages_are_handled_once_and_in_order(self):
        self.commit(1, 2, 3, 4)
        with self.driver.begin() as tx:
            self.driver.enqueue(tx, Message("orders", 5))
            self.assertEqual(self.drain(tx, committed=True), 5)
        self.commit(6)
        with self.driver.begin() as tx:
            self.assertEqual(self.drain(tx, committed=True), 1)
        self.assertEqual(self.seen, [1, 2, 3, 4, 5, 6])

    def test_a_committed_timer_fires_when_it_is_due(self):
        clock = Clock()
        self.commit_timer(1)
        for expected in 0, 1, 0:
            with self.driver.begin() as tx:
                self.assertEqual(self.drain(tx, committed=True, clock=clock), expected)
            clock.advance(timedelta(2))

    def test_a_forgotten_option_is_never_silent(self):
        for commit in self.commit, self.commit_timer:
            self.reset()
            commit(1)
            with rolled_back(self.driver) as tx:
                later = datetime.now(UTC) + timedelta(2)
                if POSTGRESQL:
                    with self.assertWarnsRegex(RuntimeWarning, "topic 'orders'.*'billing'.*pass committed=True"):
                        self.assertEqual(self.drain(tx, now=later), 0)
                    self.assertEqual(self.drain(tx, committed=False), 0)
                else:
                    self.assertEqual(self.drain(tx, now=later), 1)
        self.assertRaisesRegex(NoTransactionError, "no transaction", self.drain, self.driver.tx)

    def test_reset_deletes_messages_timers_and_records(self):
        self.commit(1)
        with self.driver.begin() as tx:
            self.drain(tx, committed=True)
        self.commit(2)
        self.commit_timer(3)
        self.reset()
        self.assertEqual((count("inbox"), count("timer")), (0, 0))
        with self.driver.begin() as tx:
            self.assertEqual(self.drain(tx, committed=True), 0)


class WithAWorker(Base, unittest.TestCase):
    def test_reset_is_refused_until_the_worker_stops(self):
        handled, stop, url = Queue(), threading.Event(), database_url("admin")

        @orders.handle_without_tx("mail")
        def mail(message):
            handled.put(message.data)
            if message.data == 1:
                raise postrider.PermanentError("this holds the key")

        self.commit(1)
        with ThreadPoolExecutor() as threads:
            worker = threads.submit(postrider.work, mail, database_url=url, stop=stop)
            worker.add_done_callback(lambda _: handled.put(worker.exception()))
            try:
                self.assertEqual(handled.get(), 1)
                self.assertRaisesRegex(RuntimeError, "relay or worker '.+' is running", self.reset)
            finally:
                stop.set()
        self.assertIsNone(handled.get())
        self.assertEqual(count("parked"), 1)

        self.reset()
        self.assertEqual(count("parked"), 0)
        with self.driver.begin() as tx:
            orders.enqueue(tx, 1, 2)
        postrider.work(mail, database_url=url, once=True)
        self.assertEqual(list(handled.queue), [2])


class OnPostgreSQL(Base, unittest.TestCase):
    def test_no_warning_for_what_is_handled_or_foreign_or_beside_own_messages(self):
        self.commit(1)
        with rolled_back(self.driver) as tx:
            orders.enqueue(tx, 1, 2, not_before=datetime.now(UTC) + timedelta(1))
            self.assertEqual(self.drain(tx), 0)
        self.commit(2, topic="other")
        for committed, expected in (True, 1), (None, 0):
            with self.driver.begin() as tx:
                self.assertEqual(self.drain(tx, committed=committed), expected)

    def test_without_a_transaction_the_error_names_the_option(self):
        with self.assertRaises(NoTransactionError) as caught:
            self.drain(self.driver.tx)
        self.assertIn("pass committed=True", caught.exception.__notes__[0])

    def test_a_login_that_may_not_read_messages(self):
        self.commit(1)
        with drivers.Django("writer").begin() as tx:
            self.assertEqual(self.drain(tx), 0)
            self.assertRaisesRegex(RuntimeError, "needs SELECT", self.drain, tx, committed=True)

    def test_reset_keeps_the_tables_of_the_application(self):
        for schema, inbox_only, tables in ('Odd "%s {ä}', False, ["outbox", "log_2027"]), ("shop", True, ["mark"]):
            self.assertRaisesRegex(RuntimeError, "tables are missing", self.reset, schema=schema)
            postrider.migrate(self.driver.tx, schema=schema, inbox_only=inbox_only)
            names = ['"{}".{}'.format(schema.replace('"', '""'), table) for table in tables]
            for name in names:
                admin(f"CREATE TABLE {name} AS SELECT 1 AS id")
            self.reset(schema=schema)
            self.assertEqual([admin(f"TABLE {name}") for name in names], [[(1,)]] * len(names))


def load_tests(loader, tests, pattern):
    cases = [WithAWorker, OnPostgreSQL] if POSTGRESQL else [WithAWorker]
    for kind in drivers.ALL if POSTGRESQL else KINDS:
        cases.append(type(kind.__name__, (EachDriver, unittest.TestCase), {"kind": kind}))
    return unittest.TestSuite(map(loader.loadTestsFromTestCase, cases))
