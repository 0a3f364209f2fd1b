"""A key's messages follow their commits, although a Session without autoflush holds its changes back."""

import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from uuid import uuid4

import drivers
from django.db import connections, transaction
from drivers import MYSQL, admin, wait
from sqlalchemy import event, orm
from test_database import rolled_back

import postrider
from postrider import Message
from postrider.testing import drain

PATIENCE_SECONDS = 120

if MYSQL:
    TABLES = ["postrider_outbox"]
    WAITING = "SELECT 1 FROM information_schema.PROCESSLIST WHERE DB = DATABASE() AND INFO LIKE 'UPDATE accounts%'"
    STORED = "SELECT CAST(type AS CHAR) FROM postrider_outbox WHERE message_key = '{}' ORDER BY arrival"
else:
    TABLES = [f"postrider.log_{shard}" for shard in range(4)]
    WAITING = "SELECT 1 FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid))"
    STORED = f"SELECT type FROM (TABLE {' UNION ALL TABLE '.join(TABLES)}) AS m WHERE key = '{{}}' ORDER BY seq"


class Base(orm.DeclarativeBase):
    pass


class Account(Base):
    __tablename__ = "accounts"
    id: orm.Mapped[str] = orm.mapped_column(primary_key=True)
    state: orm.Mapped[str]


def setUpModule() -> None:
    admin("CREATE TABLE accounts (id varchar(36) PRIMARY KEY, state text)")


def tearDownModule() -> None:
    for table in TABLES:
        admin(f"DELETE FROM {table} WHERE topic = 'ordered'")


class WithoutAutoflush:
    kind: type[drivers.SQLAlchemy]

    def setUp(self) -> None:
        self.driver = self.kind("admin")
        self.addCleanup(self.driver.disconnect)
        self.session: orm.Session = getattr(self.driver.tx, "sync_session", self.driver.tx)
        self.session.autoflush = False
        self.key = str(uuid4())

    def message(self, type: str) -> Message:
        return Message("ordered", {}, key=self.key, type=type)

    def stored(self) -> list[str]:
        return [type for (type,) in admin(STORED.format(self.key))]

    def change_and_enqueue(self) -> None:
        with self.driver.begin() as tx:
            wait(tx.get(Account, self.key)).state = "second"
            self.driver.enqueue(tx, self.message("second"))

    def test_the_last_message_agrees_with_the_row(self) -> None:
        admin(f"INSERT INTO accounts VALUES ('{self.key}', 'new')")
        with ThreadPoolExecutor() as threads, transaction.atomic(using="admin"):
            admin(f"UPDATE accounts SET state = 'first' WHERE id = '{self.key}'")
            second = threads.submit(self.change_and_enqueue)
            deadline = time.monotonic() + PATIENCE_SECONDS
            while not admin(WAITING) and not second.done():
                self.assertLess(time.monotonic(), deadline, "the session does not wait for the row")
                time.sleep(0.01)
            postrider.enqueue(connections["admin"], self.message("first"))
        second.result()
        self.assertEqual(list(admin(f"SELECT state FROM accounts WHERE id = '{self.key}'")), [("second",)])
        self.assertEqual(self.stored(), ["first", "second"])

    def test_listeners_may_enqueue_during_a_flush(self) -> None:
        def enqueue_at(target: Any, name: str) -> None:
            def listener(*_: object) -> None:
                postrider.enqueue(self.session, self.message(name))

            event.listen(target, name, listener)
            self.addCleanup(event.remove, target, name, listener)

        names = ["before_flush", "before_insert", "after_insert", "after_flush", "after_flush_postexec"]
        for name in names:
            enqueue_at(Account if "insert" in name else self.session, name)
        with self.driver.begin() as tx:
            tx.add(Account(id=self.key, state="new"))
            self.driver.enqueue(tx, self.message("own"))
        self.assertEqual(self.stored(), [*names, "own"] if MYSQL else ["own", *names])

    def test_lock_keys_comes_before_the_locks_of_rows(self) -> None:
        with rolled_back(self.driver) as tx:
            tx.add(account := Account(id=self.key, state="new"))
            self.driver.lock_keys(tx, self.key)
            self.assertIn(account, tx.new)


class Sync(WithoutAutoflush, unittest.TestCase):
    kind = drivers.Session


class Async(WithoutAutoflush, unittest.TestCase):
    kind = drivers.AsyncSessionOnAsyncpg  # on MySQL it uses aiomysql


@unittest.skipIf(MYSQL, "MySQL has no trigger at commit")
class Drain(unittest.TestCase):
    def test_it_leaves_the_trigger_to_the_commit(self) -> None:
        """The trigger shows by using up the budget of a sleeping relay."""
        topic = postrider.Topic("ordered", dict)
        with rolled_back(drivers.Django("admin")) as tx:
            admin("CREATE TABLE deferring (id int UNIQUE DEFERRABLE)")
            admin("SELECT setval('postrider.wake_budget', 1)")
            topic.enqueue(tx, "drained", {})
            self.assertEqual(drain(tx, topic.handle("a")(lambda tx, message: None)), 1)
            self.assertEqual(admin("SELECT last_value FROM postrider.wake_budget"), [(1,)])

    def test_a_handler_may_drop_a_deferrable_constraint(self) -> None:
        topic = postrider.Topic("ordered", dict)
        with rolled_back(drivers.Django("admin")) as tx:
            admin("CREATE TABLE deferring (id int UNIQUE DEFERRABLE)")
            topic.enqueue(tx, "drained", {})

            @topic.handle("a")
            def drop(tx: Any, message: Any) -> None:
                admin("DROP TABLE deferring")

            self.assertEqual(drain(tx, drop), 1)
