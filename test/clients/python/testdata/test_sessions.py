"""A Session of SQLAlchemy begins transactions by itself, and can have several engines."""

import gc
import unittest
from contextlib import suppress
from uuid import uuid4

import drivers
from drivers import admin, wait
from second_bind import SecondBind
from sqlalchemy import Update, event, orm, select, text
from test_database import NEVER, Failure, delivery, fail
from test_libraries import Effect

import postrider


class Sessions(unittest.TestCase):
    def open(self, kind=drivers.Session):
        driver = kind("admin")
        self.addCleanup(driver.disconnect)
        return driver

    def test_closing_with_an_uncommitted_message_warns(self):
        with self.assertLogs("postrider") as logs, self.open().tx as session:
            session.add(order := Effect(id=str(uuid4())))
            postrider.enqueue(session, postrider.Message("never", order.id))
        self.assertRegex(logs.output[0], "'never', which will NOT be sent")

    def test_lock_keys_may_be_the_first_call(self):
        for kind in drivers.SQLALCHEMY:
            with self.subTest(kind):
                driver = self.open(kind)
                driver.lock_keys(driver.tx, "a")
                locks = "SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()"
                self.assertEqual(wait(driver.execute(driver.tx, locks)).scalar(), 1)
                wait(driver.tx.rollback())

    def test_only_a_forgotten_commit_warns(self):
        connection = self.open(drivers.SQLAlchemy).tx
        connection.begin()  # never committed
        steps = {
            "enqueue": lambda s: postrider.enqueue(s, NEVER),
            "savepoint": lambda s: s.begin_nested(),
            "release": lambda s: s.get_nested_transaction().commit(),
            "undo": lambda s: s.get_nested_transaction().rollback(),
            "commit": lambda s: s.commit(),
            "rollback": lambda s: s.rollback(),
            "raise": lambda s: fail(),
        }
        quiet = [
            "enqueue commit",
            "enqueue rollback",
            "enqueue raise",
            "savepoint enqueue undo",
            "savepoint enqueue commit",
        ]
        loud = [
            "savepoint enqueue release",
            "enqueue savepoint enqueue undo",
            "savepoint enqueue release savepoint undo",
        ]
        for case in quiet + loud:
            with self.subTest(case), (self.assertLogs if case in loud else self.assertNoLogs)("postrider"):
                with suppress(Failure), orm.Session(connection, join_transaction_mode="create_savepoint") as session:
                    session.connection()
                    for step in case.split():
                        steps[step](session)
        with self.assertLogs("postrider"):
            session.connection()
            postrider.enqueue(session, NEVER)
            del session
            gc.collect()

    def test_a_router_gets_the_message_on_its_writer(self):
        writer, reader = self.open().engine, self.open().engine
        for is_write in lambda s, clause: s._flushing, lambda s, clause: isinstance(clause, Update):

            class Routing(orm.Session):
                def get_bind(self, mapper=None, clause=None, is_write=is_write):
                    return writer if is_write(self, clause) else reader

            with Routing() as session:
                session.execute(select(Effect))
                postrider.enqueue(session, NEVER)
                self.assertEqual(len(postrider.enqueued(session.connection(bind_arguments={"bind": writer}))), 1)
                session.rollback()

    def test_data_and_message_in_different_transactions_do_not_commit(self):
        sessions, id = orm.sessionmaker(self.open().engine, binds={Effect: self.open().engine}), str(uuid4())

        def save(session, *_):
            session.add(Effect(id=id))

        def enqueue(session):
            postrider.enqueue(session, NEVER)

        for steps in (
            [save, enqueue],
            [enqueue, save],
            [save, lambda s: event.listen(s, "before_commit", enqueue)],
            [lambda s: postrider.once(s, "billing", delivery(), save)],
        ):
            with self.assertRaisesRegex(RuntimeError, "bind_arguments"), sessions.begin() as session:
                for step in steps:
                    step(session)
        self.assertEqual(admin(f"SELECT 1 FROM effects WHERE id = '{id}'"), [])
        with sessions.begin() as session:
            connection = session.connection(bind_arguments={"mapper": Effect})
            postrider.once(connection, "billing", delivery(), lambda *_: save(session))
        self.assertEqual(admin(f"SELECT 1 FROM effects WHERE id = '{id}'"), [(1,)])

    def test_a_session_may_also_use_another_engine(self):
        sessions, id = orm.sessionmaker(self.open().engine, binds={Effect: self.open().engine}), str(uuid4())
        insert = text(f"INSERT INTO effects VALUES ('{id}')")
        for handler in lambda s, m: s.execute(select(Effect)), lambda s, m: (s.execute(insert), s.add(Effect(id=id))):
            with sessions.begin() as session:
                self.assertRaises(
                    Failure, postrider.once, session, "c", delivery(), lambda s, m: (s.execute(insert), fail())
                )
                postrider.once(session, "billing", delivery(), handler)
        self.assertEqual(admin(f"SELECT count(*) FROM effects WHERE id = '{id}'"), [(2,)])


class SecondBindOnSQLite(SecondBind, unittest.TestCase):
    def second_url(self):
        return "sqlite://"
