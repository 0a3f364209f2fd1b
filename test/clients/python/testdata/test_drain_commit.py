"""`drain` never commits. These tests cover the places where a commit would matter."""

import unittest
from contextlib import ExitStack

import drivers
from drivers import admin, enter, wait
from sqlalchemy import orm
from sqlalchemy.ext.asyncio import AsyncSession
from test_database import rolled_back

import postrider
from postrider import NoTransactionError, Topic
from postrider.testing import adrain, drain

orders = Topic("never", dict)

ORPHAN = "INSERT INTO children (parent) VALUES (1)"
PARENT = "INSERT INTO parents VALUES (1)"


def setUpModule():
    admin("""CREATE TABLE parents (id int PRIMARY KEY);
        CREATE TABLE children (
            id serial PRIMARY KEY,
            parent int CONSTRAINT "has a % parent" REFERENCES parents DEFERRABLE INITIALLY DEFERRED,
            guardian int CONSTRAINT has_guardian REFERENCES parents DEFERRABLE INITIALLY DEFERRED,
            name text CONSTRAINT one_name UNIQUE DEFERRABLE INITIALLY IMMEDIATE)""")
    unittest.addModuleCleanup(admin, "DROP TABLE children, parents")


class Checks(unittest.TestCase):
    def connect(self):
        self.driver = self.kind("admin")
        self.addCleanup(self.driver.disconnect)

    def execute(self, sql):
        return wait(self.driver.execute(self.tx, sql))

    def send(self):
        self.driver.enqueue(self.tx, postrider.Message("never", {}))

    def drain(self, handler, **options):
        return wait((drain if self.driver.api is postrider else adrain)(self.tx, handler, **options))

    def handler(self, sql, kind="handle", **options):
        run = self.driver.handler(sql)
        return getattr(orders, kind)(kind, **options)(
            (lambda message: run(self.tx, message)) if kind == "handle_without_tx" else run
        )


class Constraints(Checks):
    def setUp(self):
        self.connect()
        self.tx = self.enterContext(rolled_back(self.driver))
        self.send()

    def test_a_violation_fails_each_kind_of_handler(self):
        for kind in "handle", "handle_batch", "handle_without_tx":
            with self.subTest(kind):
                self.assertRaisesRegex(Exception, "violates.*has a % parent", self.drain, self.handler(ORPHAN, kind))
        self.execute(PARENT)  # the transaction is usable

    def test_a_violation_is_undone_and_retried(self):
        failures = []
        self.assertEqual(self.drain(self.handler(ORPHAN, max_attempts=2), failures=failures), 0)
        self.assertEqual(len(failures), 1)
        self.execute("SET CONSTRAINTS ALL IMMEDIATE")

    def test_no_retry_hides_a_violation_without_a_transaction(self):
        handler = self.handler(ORPHAN, "handle_without_tx")
        self.assertRaisesRegex(Exception, "has a % parent", self.drain, handler, failures=[])

    def test_a_handler_may_repair_its_violation(self):
        self.assertEqual(self.drain(self.handler(f"DO $$ BEGIN {ORPHAN}; {PARENT}; END $$")), 1)

    def test_a_fixture_fails_no_handler_and_hides_no_other_constraint(self):
        self.execute("INSERT INTO children (guardian) VALUES (2)")
        self.assertRaisesRegex(Exception, "has a % parent", self.drain, self.handler(ORPHAN))
        self.assertEqual(self.drain(self.handler(PARENT)), 1)
        self.assertRaisesRegex(Exception, "has_guardian", self.execute, "SET CONSTRAINTS ALL IMMEDIATE")

    def test_the_modes_stay(self):
        self.drain(self.handler("SELECT 1"))
        self.execute(ORPHAN)
        self.assertRaisesRegex(Exception, "one_name", self.execute, "INSERT INTO children (name) VALUES ('a'), ('a')")

    def test_the_modes_of_the_test_stay(self):
        self.execute("SET CONSTRAINTS one_name DEFERRED")
        self.execute("SET CONSTRAINTS has_guardian IMMEDIATE")
        self.drain(self.handler("SELECT 1"))
        self.execute("INSERT INTO children (name) VALUES ('a'), ('a')")
        self.assertRaisesRegex(Exception, "has_guardian", self.execute, "INSERT INTO children (guardian) VALUES (2)")


class Child(orm.declarative_base()):
    __tablename__ = "children"
    id: orm.Mapped[int] = orm.mapped_column(primary_key=True)
    parent: orm.Mapped[int | None]
    guardian: orm.Mapped[int | None]


class Sessions(Checks):
    def join(self, stack, mode):
        """Follow SQLAlchemy's recipe for tests."""
        connection = stack.enter_context(enter(self.driver.engine.connect()))
        wait(connection.begin())
        session = orm.Session if self.driver.api is postrider else AsyncSession
        self.tx = stack.enter_context(enter(session(connection, join_transaction_mode=mode)))

    def endpoint(self):
        with enter(self.tx.begin()):
            self.send()

    def setUp(self):
        self.connect()

    def test_after_the_commit_of_an_endpoint(self):
        for mode in "create_savepoint", "conditional_savepoint", "rollback_only":
            with self.subTest(mode), ExitStack() as stack:
                self.join(stack, mode)
                self.endpoint()
                self.assertEqual(len(self.driver.enqueued(self.tx)), 1)
                self.assertRaisesRegex(Exception, "has a % parent", self.drain, self.handler(ORPHAN))
                self.endpoint()
                self.assertEqual(self.drain(self.handler("INSERT INTO children DEFAULT VALUES")), 2)
                self.endpoint()
                self.assertEqual(self.execute("SELECT count(*) FROM children").scalar(), 2)
            self.assertEqual(admin("SELECT * FROM children"), [])

    def test_no_session_commits_the_transaction_of_the_test(self):
        self.join(self.enterContext(ExitStack()), "control_fully")
        self.assertRaises(NoTransactionError, self.drain, self.handler(PARENT))

    def test_objects_that_are_not_flushed(self):
        self.tx = self.enterContext(rolled_back(self.driver))
        getattr(self.tx, "sync_session", self.tx).autoflush = False
        self.send()
        self.tx.add(Child(guardian=2))
        add = self.driver.handler("SELECT 1", then=lambda: self.tx.add(Child(parent=1)))
        self.assertRaisesRegex(Exception, "has a % parent", self.drain, orders.handle("billing")(add))


def load_tests(loader, tests, pattern):
    tests = unittest.TestSuite()
    for checks, kinds in (Constraints, drivers.ALL), (Sessions, [drivers.Session, drivers.AsyncSessionOnAsyncpg]):
        for kind in kinds:
            tests.addTests(loader.loadTestsFromTestCase(type(kind.__name__, (checks,), {"kind": kind})))
    return tests
