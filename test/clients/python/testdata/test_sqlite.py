"""What must hold on SQLite, with Django and SQLAlchemy."""

import os
import re
import sqlite3
import subprocess
import tempfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from datetime import timedelta
from pathlib import Path
from unittest import mock
from uuid import uuid4

import drivers
import sqlalchemy
import test_database
import test_drain
import test_limits
import test_timers
from django.db import IntegrityError, connection, connections, transaction
from drivers import SQLITE, admin
from sqlalchemy import orm
from test_database import NEVER, Failure, delivery, fail, rolled_back

import postrider
from postrider import Message, NoTransactionError
from postrider.django import database_url
from postrider.testing import drain

postrider.migrate(connections["admin"])
admin("CREATE TABLE IF NOT EXISTS effects (id text UNIQUE)")


def binary(*arguments):
    return subprocess.run(["postrider", *arguments], capture_output=True, text=True, check=True).stdout


class Checks:
    setUp = test_timers.DriverChecks.setUp
    role = "writer"
    fire = test_timers.Tester.fire

    def count(self, id):
        effects = admin(f"SELECT count(*) FROM effects WHERE id = '{id}'")
        return admin(f"SELECT count(*) FROM postrider_inbox WHERE id = x'{id.hex}'")[0][0], effects[0][0]

    def test_once_takes_effect_only_with_the_commit(self):
        m = delivery()
        insert = f"INSERT INTO effects VALUES ('{m.id}')"
        with rolled_back(self.driver) as tx:
            self.assertIs(self.driver.once(tx, "billing", m, self.driver.handler(insert)), True)
        with self.driver.begin() as tx:
            self.assertRaises(Failure, self.driver.once, tx, "billing", m, self.driver.handler(insert, fail))
        self.assertEqual(self.count(m.id), (0, 0))
        for is_new in True, False:
            with self.driver.begin() as tx:
                self.assertIs(self.driver.once(tx, "billing", m, self.driver.handler(insert)), is_new)
        self.assertEqual(self.count(m.id), (1, 1))

    def test_forget(self):
        name = str(uuid4())
        admin(f"""WITH RECURSIVE series(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM series WHERE n < 502)
            INSERT INTO postrider_inbox SELECT '{name}', randomblob(16),
                (CAST((julianday('now') - 2440587.5) * 86400 AS INTEGER) - min(n, 2) * 86400) * 1000000 FROM series""")
        self.assertEqual(self.driver.forget(self.driver.tx, name, timedelta(hours=36)), 501)
        self.assertEqual(admin(f"SELECT count(*) FROM postrider_inbox WHERE consumer = '{name}'"), [(1,)])

    def test_a_schema_is_refused(self):
        with self.driver.begin() as tx:
            self.assertRaisesRegex(ValueError, "no schemas", self.driver.enqueue, tx, NEVER, schema="shop")


for checks in test_database.Writer, test_timers.Writer, test_timers.Tester:
    for name in dir(checks):
        if name.startswith("test_") and name not in ("test_committed_is_sent", "test_lock_keys_locks"):
            setattr(Checks, name, getattr(checks, name))


class Transactions(unittest.TestCase):
    def test_autocommit_is_no_transaction(self):
        engine = sqlalchemy.create_engine(f"sqlite:///{SQLITE}", isolation_level="AUTOCOMMIT")
        self.addCleanup(engine.dispose)
        with engine.begin() as tx:
            self.assertRaises(NoTransactionError, postrider.enqueue, tx, NEVER)

    def test_a_transaction_that_sqlite_has_rolled_back_takes_nothing(self):
        def hide_a_rollback(tx, message):
            with suppress(IntegrityError), tx.cursor() as cursor:
                cursor.execute("INSERT OR ROLLBACK INTO effects VALUES ('twice'), ('twice')")

        m = delivery()
        with transaction.atomic():
            hide_a_rollback(connection, m)
            self.assertRaisesRegex(NoTransactionError, "SQLite has ended", postrider.enqueue, connection, NEVER)
        with self.assertRaisesRegex(NoTransactionError, "SQLite has ended"), transaction.atomic():
            postrider.once(connection, "billing", m, hide_a_rollback)
        self.assertEqual(Checks.count(self, m.id), (0, 0))

    def test_each_write_waits_for_another_writer(self):
        """After a read, SQLite would fail at once."""
        for write in (
            lambda: postrider.enqueue(connection, NEVER),
            lambda: postrider.schedule(connection, test_timers.timer()),
            lambda: postrider.lock_keys(connection, "a"),
        ):
            with closing(sqlite3.connect(SQLITE, check_same_thread=False)) as other:
                other.execute("BEGIN IMMEDIATE")
                release = threading.Timer(0.2, other.rollback)
                with suppress(Failure), transaction.atomic():
                    release.start()
                    write()
                    release.join()
                    other.execute("PRAGMA busy_timeout = 0")
                    self.assertRaisesRegex(sqlite3.OperationalError, "locked", other.execute, "BEGIN IMMEDIATE")
                    fail()

    def test_a_large_payload_is_refused_before_any_write(self):
        test_limits.Sizes.check(
            self, drivers.Django, [("large-payloads", test_limits.orders, 1, {"a": "x" * 2**24}, {})]
        )


class OwnFile(unittest.TestCase):
    def setUp(self):
        self.dir = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def engine(self, name="a.db", **options):
        engine = sqlalchemy.create_engine(f"sqlite:///{self.dir / name}", **options)
        self.addCleanup(engine.dispose)
        return engine

    def url(self, name="a.db"):
        return f"--db=sqlite:{self.dir / name}"

    def migrate(self, name="a.db", **options):
        with self.engine(name).connect() as conn:
            postrider.migrate(conn, **options)

    def sql(self, script, name="a.db"):
        with closing(sqlite3.connect(self.dir / name)) as db:
            db.executescript(script)

    def dump(self, name="a.db"):
        with closing(sqlite3.connect(self.dir / name)) as db:
            return sorted(db.iterdump())

    def test_the_tables_are_those_of_the_binary(self):
        for index, (options, flags) in enumerate([({}, "--shards=1"), ({"shards": 3}, "--shards=3")]):
            self.migrate(f"a{index}.db", **options)
            self.migrate(f"a{index}.db")
            binary("migrate", "up", flags, self.url(f"b{index}.db"))
            self.assertEqual(self.dump(f"a{index}.db"), self.dump(f"b{index}.db"))
        self.migrate(inbox_only=True)
        binary("migrate", "up", "--inbox-only", self.url("b.db"))
        self.assertEqual(self.dump(), self.dump("b.db"))
        self.migrate()
        self.assertEqual(self.dump(), self.dump("a0.db"))

    def test_the_tables_of_the_first_release_are_upgraded_like_by_the_binary(self):
        for name in "a.db", "b.db":
            (self.dir / name).write_bytes(Path(os.environ["FIRST_RELEASE"]).read_bytes())
        self.migrate()
        binary("migrate", "up", self.url("b.db"))
        self.assertEqual(self.dump(), self.dump("b.db"))

    def test_a_migration_that_fails_changes_nothing(self):
        self.sql("CREATE TABLE postrider_timer (mine)")
        before = self.dump()
        self.assertRaisesRegex(Exception, "already exists", self.migrate)
        self.assertEqual(self.dump(), before)

    def test_concurrent_migrations(self):
        def migrate(_):
            with self.engine(connect_args={"timeout": 300}).connect() as conn:
                postrider.migrate(conn)

        with ThreadPoolExecutor(8) as threads:
            list(threads.map(migrate, range(8)))
        self.migrate("b.db")
        self.assertEqual(self.dump(), self.dump("b.db"))

    def test_tables_that_cannot_be_migrated(self):
        self.migrate()
        self.assertRaisesRegex(RuntimeError, "created with 1 shards", self.migrate, shards=2)
        self.sql("UPDATE postrider_meta SET value = 99 WHERE name = 'version'")
        self.migrate()
        self.sql("UPDATE postrider_meta SET value = 99 WHERE name = 'compatible_from'")
        self.assertRaisesRegex(RuntimeError, "version 99", self.migrate)
        self.sql("DELETE FROM postrider_meta")
        self.assertRaisesRegex(RuntimeError, "schema-only dump: run `postrider migrate up`", self.migrate)
        binary("migrate", "up", self.url())
        self.migrate()

    def test_missing_tables_are_explained(self):
        with self.assertRaises(Exception) as caught, self.engine().begin() as tx:
            postrider.enqueue(tx, NEVER)
        self.assertIn("postrider.migrate", caught.exception.__notes__[0])

    def test_keys_have_the_shards_of_the_binary_and_sent_messages_are_not_drained(self):
        def shards():
            found = (re.match(r"INSERT INTO \"postrider_log_(\d)\".*,'t','(.*?)'", line) for line in self.dump())
            return [match.groups() for match in found if match]

        keys = ["a", "b", "c", "d", "ä😀"]
        self.migrate(shards=7)
        with self.engine().begin() as tx:
            postrider.enqueue(tx, [Message("t", key, key=key) for key in keys])
            self.assertCountEqual([m.key for m in postrider.enqueued(tx)], keys)
        ours = shards()
        for key in keys:
            binary("send", self.url(), "--topic=t", f"--key={key}", "--payload={}")
        self.assertCountEqual(shards(), 2 * ours)
        self.assertEqual(len(binary("relay", self.url(), "--once", "--to=stdout:").splitlines()), 10)
        with self.engine().begin() as tx:
            self.assertEqual(postrider.enqueued(tx), [])

    def test_drain_with_a_session_in_memory_commits_nothing(self):
        def bill(tx, message):
            tx.execute(sqlalchemy.text("INSERT INTO invoices VALUES (1)"))

        engine = sqlalchemy.create_engine("sqlite://")
        self.addCleanup(engine.dispose)
        with engine.begin() as conn:
            postrider.migrate(conn)
            conn.exec_driver_sql("CREATE TABLE invoices (id)")
        with orm.Session(engine) as session:
            session.begin()
            postrider.enqueue(session, NEVER)
            self.assertEqual(drain(session, name="billing", topics="never", handler=bill), 1)
            session.rollback()
            self.assertEqual(session.scalar(sqlalchemy.text("SELECT count(*) FROM invoices")), 0)

    def test_what_cannot_work_says_why(self):
        with closing(sqlite3.connect(":memory:")) as bare:
            self.assertRaisesRegex(TypeError, "on SQLite pass .* Django or SQLAlchemy", postrider.enqueue, bare, NEVER)
        self.migrate()
        engine = self.engine()
        with engine.begin() as tx:
            postrider.enqueue(tx, NEVER)
        worker = {"name": "a", "topics": "never", "handler": print, "database_url": f"sqlite:{self.dir / 'a.db'}"}
        with self.assertLogs("postrider"), self.assertRaisesRegex(postrider.WorkerError, "only Django"):
            postrider.work(**worker, transaction=engine.begin)
        with mock.patch("postrider._django_settings.has_databases", return_value=False):
            self.assertRaisesRegex(TypeError, "only Django", postrider.work, **worker)
        self.assertEqual([line for line in self.dump() if 'INTO "postrider_inbox"' in line], [])

    def test_database_url(self):
        for name, want in (Path("a b.db"), f"{Path.cwd()}/a b.db"), ("file:///a%20b.db?cache=shared", "/a b.db"):
            with mock.patch.dict(connections["default"].settings_dict, NAME=name):
                self.assertEqual(database_url(), f"sqlite:{want}")
        for name in ":memory:", "file:memorydb_default?mode=memory&cache=shared":
            with mock.patch.dict(connections["default"].settings_dict, NAME=name):
                self.assertRaisesRegex(ValueError, "in memory.*drain", database_url)


class Drain(test_drain.Drain):
    test_async_with_follow_ups = None  # its second connection would wait for the transaction of the TestCase


class DrainTopics(test_drain.DrainTopics):
    test_async_handlers_of_each_kind = None  # it needs asyncpg


def load_tests(loader, tests, pattern):
    for case in test_drain.LikeTheRelay, test_timers.Drain:
        tests.addTests(loader.loadTestsFromTestCase(case))
    for kind in drivers.SQLAlchemy, drivers.Session, drivers.AsyncSessionOnAsyncpg, drivers.Django:
        case = type(kind.__name__, (Checks, unittest.TestCase), {"kind": kind})
        tests.addTests(loader.loadTestsFromTestCase(case))
    return tests
