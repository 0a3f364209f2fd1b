"""The refusal of commit() in a handler prints a `with` statement. These tests run it."""

import re
import unittest

import drivers
from django.db import connections
from drivers import MYSQL, SQLITE, admin, wait
from sqlalchemy import orm, text
from sqlalchemy.ext.asyncio import AsyncSession, async_sessionmaker
from test_database import Failure

import postrider
from postrider import Message, Topic
from postrider.django import database_url
from postrider.testing import adrain, drain, reset

orders = Topic("orders", int)

# Its first attempt fails after the session's commit.
HANDLER = """
{async_}def bill(tx, message):
    {advice}
        {await_}session.execute(text(f"INSERT INTO joined VALUES ({{message.attempt}})"))
        {await_}session.commit()
    if message.attempt == 1:
        raise Failure
"""


def setUpModule():
    postrider.migrate(connections["admin"])
    admin("CREATE TABLE joined (attempt int)")


class Advice:
    def setUp(self):
        reset(connections["admin"])
        admin("DELETE FROM joined")
        self.driver = self.kind("admin")
        self.addCleanup(self.driver.disconnect)
        self.is_async = self.driver.api is not postrider
        with self.driver.begin() as tx:
            self.driver.enqueue(tx, Message("orders", 1))

    def drain(self, handler, **options):
        with self.driver.begin() as tx:
            return wait((adrain if self.is_async else drain)(tx, handler, committed=True, **options))

    def advised_handler(self):
        async def commit_async(tx, message):
            await tx.commit()

        with self.assertRaisesRegex(RuntimeError, "must not commit") as caught:
            self.drain(orders.handle("billing")(commit_async if self.is_async else lambda tx, message: tx.commit()))
        [advice] = re.findall("`(.*?)`", str(caught.exception))
        async_, await_ = ("async ", "await ") if self.is_async else ("", "")
        names = {"Session": orm.Session, "AsyncSession": AsyncSession, "text": text, "Failure": Failure}
        exec(HANDLER.format(advice=advice, async_=async_, await_=await_), names)
        return orders.handle("billing")(names["bill"])

    def test_in_drain(self):
        self.assertEqual(self.drain(self.advised_handler(), failures=[]), 1)
        self.assertEqual(list(admin("SELECT * FROM joined")), [(2,)])


class AdviceWithAWorker(Advice):
    def test_in_a_worker(self):
        sessions = (async_sessionmaker if self.is_async else orm.sessionmaker)(self.driver.engine)
        options = {"database_url": database_url("admin"), "route": {"retry": {"initial": "1ms"}}, "once": True}
        handler = self.advised_handler()
        for _ in range(20):  # `once` does not wait for a retry that is not due
            self.driver.work(handler, transaction=sessions.begin, **options)
            if admin("SELECT * FROM joined"):
                break
        self.assertEqual(list(admin("SELECT * FROM joined")), [(2,)])


def load_tests(loader, tests, pattern):
    for_sessions = Advice if SQLITE else AdviceWithAWorker  # on SQLite, a worker does not take a Session
    checks = {drivers.Session: for_sessions, drivers.AsyncSessionOnAsyncpg: for_sessions}
    if not SQLITE and not MYSQL:
        checks |= {drivers.SQLAlchemy: Advice, drivers.AsyncSQLAlchemy: Advice}
    cases = [type(kind.__name__, (base, unittest.TestCase), {"kind": kind}) for kind, base in checks.items()]
    return unittest.TestSuite(map(loader.loadTestsFromTestCase, cases))
