"""A Session that has committed, and in which a read has begun the next transaction."""

import re
import unittest
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from typing import Any
from uuid import uuid4

import drivers
from django.db import connections
from drivers import MYSQL, SQLITE, admin, enter, wait
from sqlalchemy import String, event, orm, select, text, update
from test_database import delivery

import postrider
from postrider import Message, NoTransactionError, Topic
from postrider.testing import drain, reset

POSTGRESQL = not MYSQL and not SQLITE
MESSAGE = Message("orders", 1, key=1)

orders = Topic("orders", int)


class Base(orm.DeclarativeBase):
    pass


class Order(Base):
    __tablename__ = "committed_orders"
    id: orm.Mapped[str] = orm.mapped_column(String(36), primary_key=True)
    state: orm.Mapped[str] = orm.mapped_column(String(9), default="new")


def setUpModule() -> None:
    postrider.migrate(connections["admin"])
    admin("CREATE TABLE committed_orders (id varchar(36) PRIMARY KEY, state varchar(9))")
    if POSTGRESQL:
        admin("CREATE FUNCTION pay() RETURNS void LANGUAGE sql AS $$ UPDATE committed_orders SET state = 'paid' $$")


def place_order(session: Any) -> Order:
    session.add(order := Order(id=str(uuid4())))
    wait(session.commit())
    wait(session.refresh(order))
    return order


class AfterACommit(unittest.TestCase):
    def open(self, kind: type = drivers.Session) -> Any:
        reset(connections["admin"])
        driver = kind("admin")
        self.addCleanup(driver.disconnect)
        return driver

    def sent(self) -> int:
        driver = drivers.Django("admin")
        with driver.begin() as tx:
            return drain(tx, orders.handle(uuid4().hex)(lambda tx, message: None), committed=True)

    def test_each_change_is_refused_and_the_advice_works(self) -> None:
        timer = Message("orders", 1, key=1, not_before=datetime.now(UTC) + timedelta(1))
        for kind in drivers.Session, drivers.ScopedSessionOnPsycopg2, drivers.AsyncSessionOnAsyncpg:
            with self.subTest(kind):
                driver = self.open(kind)
                session = driver.tx
                place_order(session)
                for call, *arguments in [
                    (driver.enqueue, MESSAGE),
                    (driver.enqueue, [MESSAGE, MESSAGE]),
                    (driver.enqueue, []),
                    (driver.schedule, timer),
                    (driver.cancel, "orders", 1),
                ]:
                    with self.assertRaisesRegex(NoTransactionError, "before the commit") as caught:
                        call(session, *arguments)
                await_, async_ = ("", "") if driver.api is postrider else ("await ", "async ")
                advice = [f"{await_}session.rollback()", f"{async_}with session.begin():"]
                self.assertEqual(re.findall("`(.*?)`", str(caught.exception)), advice)
                wait(session.rollback())
                with enter(session.begin()):
                    wait(session.execute(select(Order)))
                    driver.enqueue(session, MESSAGE)
                self.assertEqual(self.sent(), 1)

    def test_a_test_that_rolls_back_gets_the_same_answers(self) -> None:
        connection = self.open(drivers.SQLAlchemy).tx
        connection.begin()
        connection.execute(text("DELETE FROM committed_orders"))  # only then does SQLite's driver begin
        for mode in "create_savepoint", "rollback_only":
            with self.subTest(mode), orm.Session(connection, join_transaction_mode=mode) as session:
                order = place_order(session)
                self.assertRaises(NoTransactionError, orders.enqueue_many, session, [(1, 1)])
                session.execute(update(Order).filter_by(id=order.id).values(state="paid"))
                orders.enqueue(session, 1, 1)
                session.commit()

    def test_a_transaction_that_is_meant_is_accepted(self) -> None:
        def change_nothing(session: orm.Session, order: Order) -> None:
            order.state = "new"
            session.flush()

        def in_savepoint(session: orm.Session, order: Order) -> None:
            with session.begin_nested():
                session.execute(update(Order).values(state="paid"))

        def next_request(session: orm.Session, order: Order) -> None:
            session.close()
            session.execute(select(Order))

        steps: dict[str, Callable[[orm.Session, Order], object]] = {
            "add": lambda s, o: s.add(Order(id=str(uuid4()))),
            "change": lambda s, o: setattr(o, "state", "paid"),
            "delete": lambda s, o: s.delete(o),
            "no row matches": lambda s, o: s.execute(update(Order).filter_by(id="none").values(state="paid")),
            "lock_keys": lambda s, o: postrider.lock_keys(s, 1),
            "once": lambda s, o: postrider.once(s, "billing", delivery(), lambda *_: None),
            "a flush without a change": change_nothing,
            "savepoint": in_savepoint,
            "close": next_request,
        }
        if POSTGRESQL:
            steps["a write in a SELECT"] = lambda s, o: s.execute(text("SELECT pay()"))
        engine = self.open().engine
        for name, step in steps.items():
            with self.subTest(name), orm.Session(engine) as session:
                step(session, place_order(session))
                orders.enqueue(session, 1, 1)
                orders.enqueue(session, 1, 2)
                session.commit()
        self.assertEqual(self.sent(), 2 * len(steps))

    def test_a_listener_of_the_next_commit_may_enqueue(self) -> None:
        session = self.open().tx
        place_order(session)
        event.listen(session, "before_commit", lambda _: orders.enqueue(session, 1, 1))
        session.commit()
        self.assertEqual(self.sent(), 1)

    def test_a_released_savepoint_is_no_commit(self) -> None:
        session = self.open().tx
        with session.begin_nested():
            session.execute(select(Order))
        orders.enqueue(session, 1, 1)
        session.commit()
        self.assertEqual(self.sent(), 1)
