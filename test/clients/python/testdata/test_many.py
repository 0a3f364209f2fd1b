"""A list of messages is written in its order, and completely or not at all."""

import unittest
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from unittest import mock
from uuid import uuid4

import drivers
from django.db import connections
from drivers import MYSQL, SQLITE, admin, wait
from test_database import rolled_back

import postrider
from postrider import Message, NoTransactionError, Topic
from postrider.testing import drain

MIB = 1 << 20


@dataclass
class Order:
    id: int
    note: str = "ä"


orders = Topic("many", Order)

if MYSQL:
    KINDS = [drivers.SQLAlchemy, drivers.Session, drivers.AsyncSQLAlchemy, drivers.Django]
    TABLES = ["postrider_outbox"]
    REFUSE = """CREATE TRIGGER refuse_{0} BEFORE INSERT ON {0} FOR EACH ROW
        IF NEW.message_key = 'refused' THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'refused'; END IF"""
elif SQLITE:
    KINDS = [drivers.SQLAlchemy, drivers.Session, drivers.AsyncSQLAlchemy, drivers.Django]
    postrider.migrate(connections["admin"])
    [(shards,)] = admin("SELECT value FROM postrider_meta WHERE name = 'shards'")
    TABLES = [f"postrider_log_{shard}" for shard in range(int(shards))]
    REFUSE = """CREATE TRIGGER refuse_{0} BEFORE INSERT ON {0} WHEN NEW.key = 'refused'
        BEGIN SELECT RAISE(ABORT, 'refused'); END"""
else:
    KINDS = drivers.ALL
    TABLES = [f"postrider.log_{shard}" for shard in range(4)]
    REFUSE = "ALTER TABLE {0} ADD CONSTRAINT refused CHECK (key <> 'refused')"


def stored_count():
    return sum(admin(f"SELECT count(*) FROM {table} WHERE topic = 'many'")[0][0] for table in TABLES)


def setUpModule():
    for table in TABLES:
        admin(REFUSE.format(table))


def tearDownModule():
    for table in TABLES:
        admin(f"DROP TRIGGER refuse_{table}" if MYSQL or SQLITE else f"ALTER TABLE {table} DROP CONSTRAINT refused")


class Checks:
    role = "admin"

    def setUp(self):
        self.driver = self.kind(self.role)
        self.addCleanup(self.driver.disconnect)
        self.enterContext(mock.patch("postrider._mysql._INSERT_CHARACTERS", 1000))  # a few messages a statement

    def enqueue_many(self, tx, items):
        return wait((orders.enqueue_many if self.driver.api is postrider else orders.aenqueue_many)(tx, items))

    def enqueued(self, tx):
        return [m for m in self.driver.enqueued(tx) if m.topic == "many"]

    def test_order_and_fields(self):
        at = datetime(2200, 1, 1, tzinfo=UTC)
        fields = {"headers": {"a": "b"}, "not_before": at, "expires": at + timedelta(1), "id": uuid4()}
        with rolled_back(self.driver) as tx:
            ids = self.enqueue_many(tx, ((7, Order(n)) for n in range(30)))
            ids += self.enqueue_many(tx, [[7, Order(30)], (7, Order(31), fields)])
            messages = self.enqueued(tx)
        got = [(m.id, m.key, m.content_type, orders.decode(m)) for m in messages]
        self.assertEqual(got, [(ids[n], "7", "application/json", Order(n)) for n in range(32)])
        self.assertEqual({name: getattr(messages[-1], name) for name in fields}, fields)

    def test_an_empty_list_needs_a_transaction(self):
        self.assertRaises(NoTransactionError, self.enqueue_many, self.driver.tx, [])
        with rolled_back(self.driver) as tx:
            self.assertEqual((self.enqueue_many(tx, []), self.enqueued(tx)), ([], []))

    def test_a_bad_item_is_named_and_nothing_is_written(self):
        with rolled_back(self.driver) as tx:
            for index, (error, text, item) in enumerate(
                [
                    (ValueError, "field id must be an int", (1, Order("1"))),
                    (ValueError, "key has 1025 bytes", ("k" * 1025, Order(1))),
                    (ValueError, "key contains a lone surrogate", ("\ud800", Order(1))),
                    (ValueError, "a header contains a lone surrogate", (1, Order(1), {"headers": {"a": "\ud800"}})),
                    (ValueError, "id is not a UUID", (1, Order(1), {"id": "4711"})),
                    (ValueError, "expires has no time zone", (1, Order(1), {"expires": datetime.now()})),
                    (TypeError, "a key is a str", (Order(1), Order(1))),
                    (TypeError, "unknown argument 'type'", (1, Order(1), {"type": "a"})),
                    *((TypeError, "an item is", item) for item in (Order(1), "ab", (1,), (1, Order(1), None))),
                ]
            ):
                with self.subTest(text), self.assertRaisesRegex(error, f"^item {index}: .*{text}"):
                    self.enqueue_many(tx, [(1, Order(1))] * index + [item, (1, Order(1))])
            self.assertEqual(self.enqueued(tx), [])

    def test_a_refusal_by_the_database_leaves_none_to_commit(self):
        keys = [*range(30), "refused"]
        for write in (
            lambda tx: self.enqueue_many(tx, [(key, Order(1)) for key in keys]),
            lambda tx: self.driver.enqueue(tx, [Message("many", {}, key=key) for key in keys]),
        ):
            with self.driver.begin() as tx:
                self.assertRaisesRegex(Exception, "refused", write, tx)
            self.assertEqual(stored_count(), 0)


class Pooled(Checks):
    """PgBouncer has no prepared statements, and psycopg would prepare one at its sixth call."""

    role = "pooled"

    def test_many_calls_on_each_server_connection(self):
        enqueue = orders.enqueue if self.driver.api is postrider else orders.aenqueue
        for _ in range(2):  # the second client gets the server connection of the first, and would use the same names
            driver = self.kind(self.role)
            self.addCleanup(driver.disconnect)
            with driver.begin() as tx:
                for n in range(8):
                    wait(enqueue(tx, 1, Order(n)))
                    self.enqueue_many(tx, [(1, Order(n)), (2, Order(n))])
        self.assertEqual(stored_count(), 2 * 8 * 3)
        for table in TABLES:
            admin(f"DELETE FROM {table} WHERE topic = 'many'")


class Once(unittest.TestCase):
    def setUp(self):
        self.tx = self.enterContext(rolled_back(drivers.Django("admin")))

    def test_a_list_may_be_larger_than_a_packet_of_mariadb(self):
        def refuse_a_large_packet(execute, sql, parameters, many, context):
            """The tests' servers take more than the default."""
            if MYSQL:
                self.assertLess(len(sql) + len(str(parameters)), 16 * MIB)
            return execute(sql, parameters, many, context)

        with self.tx.execute_wrapper(refuse_a_large_packet):
            orders.enqueue_many(self.tx, [(n, Order(n, "x" * MIB)) for n in range(13)])
        self.assertEqual(stored_count(), 13)

    if SQLITE:

        def test_a_list_inside_a_returning_loop(self):
            self.tx.cursor().execute("CREATE TABLE looped (id)")
            for (n,) in self.tx.cursor().execute("INSERT INTO looped VALUES (1), (2), (3) RETURNING id"):
                orders.enqueue_many(self.tx, [(n, Order(1)), (n, Order(2))])
            self.assertEqual(stored_count(), 6)

    def test_a_large_payload_is_named(self):
        with self.assertRaisesRegex(ValueError, "^item 1: .*--large-payloads"):
            orders.enqueue_many(self.tx, [(1, Order(1)), (1, Order(1, "x" * 16 * MIB))])
        self.assertEqual(stored_count(), 0)

    def test_drain_sees_the_messages(self):
        seen = []
        orders.enqueue_many(self.tx, [(1, Order(n)) for n in range(3)])
        drain(self.tx, orders.handle("a")(lambda tx, message: seen.append(message.data.id)))
        self.assertEqual(seen, [0, 1, 2])


def load_tests(loader, tests, pattern):
    for kind in KINDS:
        checks = Checks if MYSQL or SQLITE else Pooled
        case = type(kind.__name__, (checks, unittest.TestCase), {"kind": kind})
        tests.addTests(loader.loadTestsFromTestCase(case))
    return tests
