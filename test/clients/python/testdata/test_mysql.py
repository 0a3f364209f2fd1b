"""What must hold on MySQL and MariaDB. test/internal/mysqlclients checks what these tests have committed."""

import subprocess
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import replace
from datetime import timedelta

import drivers
import pymysql
import vectors
from django.db import connections
from drivers import MYSQL, admin, wait
from second_bind import SecondBind
from test_database import NEVER, Consumer, Failure, Pooled, Writer, delivery, fail, rolled_back

import postrider
from postrider import Message, NoTransactionError, _mysql
from postrider._outage import is_outage

TEXT = MYSQL["text"]
SENT = Message("sent", bytes([0, 255, 92]), id=MYSQL["id"], headers={TEXT: TEXT})


@contextmanager
def other_session():
    with pymysql.connect(**connections["admin"].get_connection_params()) as connection:
        yield connection.cursor()


class Checks:
    def setUp(self):
        Consumer.setUp(self)
        self.driver = self.kind(self.role)
        self.addCleanup(self.driver.disconnect)


class Admin(Checks):
    """These run first, because `enqueued` also returns committed messages."""

    role = "admin"
    test_rolled_back_is_not = Writer.test_rolled_back_is_not
    test_several_keep_their_order = Writer.test_several_keep_their_order
    test_vectors = Writer.test_vectors

    def test_refused_before_any_write(self):
        with self.driver.begin() as tx:
            self.assertRaisesRegex(ValueError, "schema", self.driver.enqueue, tx, NEVER, schema="shop")
            for case in vectors.VECTORS["enqueue"]:
                if "refuse" in case:
                    self.assertRaises(ValueError, self.driver.enqueue, tx, [NEVER, vectors.message(case["input"])])
            if MYSQL["mariadb"]:
                wait(self.driver.execute(tx, "SET unique_checks = 0, foreign_key_checks = 0"))
                self.assertRaisesRegex(RuntimeError, "turn one of them on", self.driver.enqueue, tx, NEVER)


class Application(Checks):
    role = "writer"
    once = Consumer.once
    test_outside_a_transaction_is_refused = Pooled.test_outside_a_transaction_is_refused
    test_takes_effect_once = Consumer.test_takes_effect_once

    def check(self, records, effects):
        self.assertEqual(len(admin(f"SELECT 1 FROM postrider_inbox WHERE id = x'{self.m.id.hex}'")), records)
        self.assertEqual(len(admin(f"SELECT 1 FROM effects WHERE id = '{self.m.id}'")), effects)

    def test_committed_is_sent(self):
        name = self.kind.__name__ + TEXT
        with self.driver.begin() as tx:
            wait(self.driver.execute(tx, "SET NAMES latin1, sql_mode = 'NO_BACKSLASH_ESCAPES,ANSI'"))
            self.driver.once(tx, name, SENT, self.driver.handler("DO 0"))
            self.driver.lock_keys(tx, MYSQL["keys"])
            self.driver.enqueue(tx, replace(SENT, key=name))

    def test_locks_the_same_rows_as_go_until_the_end(self):
        def free():
            select = "SELECT 1 FROM {} WHERE bucket = {} FOR UPDATE SKIP LOCKED"
            return [len(admin(select.format(*bucket))) for bucket in MYSQL["buckets"].items()]

        with rolled_back(self.driver) as tx:
            self.driver.lock_keys(tx, [7, TEXT, None, 7])
            self.driver.once(tx, TEXT, SENT, self.driver.handler("DO 0"))
            self.assertEqual(free(), [0, 0])
            if MYSQL["full"] and self.kind is drivers.Django:
                with self.assertRaisesRegex(Exception, "was interrupted"), drivers.Django("admin").begin() as second:
                    postrider.once(second, TEXT, SENT, print)
        self.assertEqual(free(), [1, 1])

    def test_nothing_survives_an_error_that_the_caller_catches(self):
        with self.driver.begin() as tx:
            self.assertRaises(Failure, self.once, tx, fail)
        with self.assertRaisesRegex(RuntimeError, "ended the transaction"), self.driver.begin() as tx:
            self.driver.once(tx, "billing", self.m, self.driver.handler("ROLLBACK"))
        self.check(0, 0)

    def test_a_deadlock_keeps_its_error(self):
        lock = "SELECT 1 FROM postrider_key_lock WHERE bucket = {} FOR UPDATE".format
        with other_session() as other, ThreadPoolExecutor() as threads:
            other.execute("INSERT INTO effects VALUES " + ",".join(["('')"] * 50))  # the smaller transaction loses
            other.execute(lock(1))
            with self.assertRaisesRegex(Exception, "1213"), self.driver.begin() as tx:
                wait(self.driver.execute(tx, lock(2)))
                threads.submit(other.execute, lock(2))
                self.driver.once(tx, "billing", self.m, self.driver.handler(lock(1)))
        self.check(0, 0)

    def test_enqueue_is_refused_after_a_swallowed_deadlock(self):
        lock = "SELECT 1 FROM postrider_key_lock WHERE bucket = {} FOR UPDATE".format
        connections["default"].execute_wrappers.clear()  # as if the package had never seen this connection
        # The driver is new. Only Django needs a first call, because these settings lack the package's app.
        for writes_again in (False, True) if self.kind is drivers.Django else (True, False):
            with other_session() as other, ThreadPoolExecutor() as threads, rolled_back(self.driver) as tx:
                other.execute("INSERT INTO effects VALUES " + ",".join(["('')"] * 50))
                other.execute(lock(1))
                wait(self.driver.execute(tx, self.insert))
                wait(self.driver.execute(tx, lock(2)))
                threads.submit(other.execute, lock(2))
                with self.assertRaisesRegex(Exception, "1213"):
                    wait(self.driver.execute(tx, lock(1)))
                if writes_again:
                    wait(self.driver.execute(tx, self.insert))
                for _ in range(2):
                    self.assertRaisesRegex(NoTransactionError, "deadlock", self.driver.enqueue, tx, NEVER)
        with rolled_back(self.driver) as tx:
            self.driver.enqueue(tx, NEVER)

    def test_forget_does_not_wait_for_a_handler(self):
        admin("""INSERT INTO postrider_inbox
            SELECT 'old', LPAD(bucket, 16, '0'), UTC_TIMESTAMP() - INTERVAL 2 DAY FROM postrider_key_lock LIMIT 1001""")
        with rolled_back(drivers.Django("admin")) as other:
            postrider.once(other, "old", delivery(), lambda tx, m: None)
            deleted = [self.driver.forget(self.driver.tx, "old", timedelta(hours=n)) for n in (49, 47)]
        self.assertEqual(deleted, [0, 1001])

    def test_a_webhook_tells_an_outage_from_a_failure(self):
        def counts_as_outage(*statements):
            with self.assertRaises(Exception) as caught, self.driver.begin() as tx:
                for sql in statements:
                    wait(self.driver.execute(tx, sql))
            return is_outage(caught.exception)

        self.assertFalse(counts_as_outage("SELECT missing"))
        self.assertTrue(counts_as_outage("START TRANSACTION READ ONLY", self.insert))


class Libraries(unittest.TestCase):
    def test_a_bare_driver_is_refused(self):
        with other_session() as cursor:
            self.assertRaisesRegex(TypeError, "on MySQL", postrider.enqueue, cursor.connection, NEVER)

    def test_a_deadlock_is_noticed_with_a_late_import(self) -> None:
        for moment in "after the engine", "after the deadlock":
            with self.subTest(moment):
                output = subprocess.check_output([sys.executable, "late_import.py", moment], text=True)
                self.assertEqual(output, "refused\n")

    def test_begin_is_no_transaction_with_autocommit(self):
        for kind in drivers.SQLAlchemy, drivers.Session, drivers.AsyncSQLAlchemy:
            driver = kind("writer")
            driver.disconnect()
            driver.tx = driver.connect(driver.engine.execution_options(isolation_level="AUTOCOMMIT"))
            self.addCleanup(driver.disconnect)
            with self.subTest(kind), driver.begin() as tx:
                self.assertRaises(NoTransactionError, driver.enqueue, tx, NEVER)


class WorkerSession(unittest.TestCase):
    def test_the_lock_timeout_is_restored_after_each_outcome(self) -> None:
        def expect_restored() -> None:
            own.execute("SELECT @@innodb_lock_wait_timeout")
            self.assertEqual(own.fetchone(), (77,))

        held, new = delivery().id, delivery().id
        with other_session() as own, other_session() as holder:
            own.execute("SET innodb_lock_wait_timeout = 77")
            _mysql.try_record("billing", held, holder.execute)
            for id, outcome in (new, "true"), (new, "false"), (held, "held"):
                self.assertEqual(_mysql.try_record("billing", id, own.execute), outcome)
                expect_restored()
            own.execute("ROLLBACK")
            own.execute("START TRANSACTION READ ONLY")
            self.assertRaisesRegex(pymysql.Error, "READ ONLY", _mysql.try_record_batch, "billing", [new], own.execute)
            expect_restored()


class SecondBindOnMySQL(SecondBind, unittest.TestCase):
    def second_url(self):
        return self.first.url


def load_tests(loader, tests, pattern):
    for checks in Admin, Application:
        for kind in drivers.SQLAlchemy, drivers.Session, drivers.AsyncSQLAlchemy, drivers.Django:
            tests.addTests(
                loader.loadTestsFromTestCase(type(kind.__name__, (checks, unittest.TestCase), {"kind": kind}))
            )
    return tests
