"""A message that is too large or too deep is refused before the database sees it."""

import unittest
from datetime import UTC, datetime
from typing import Any

import drivers
import pydantic
from drivers import MYSQL, wait
from test_database import NEVER, rolled_back

import postrider
from postrider import Message, Topic

MIB = 1 << 20
orders = Topic("never", dict)


def of_size(size):
    return {"a": "x" * (size - len('{"a":""}'))}


class Sizes(unittest.TestCase):
    def check(self, kind, cases):
        driver = kind("admin" if MYSQL.get("mariadb") else "writer")  # MariaDB hides the limit from a writer
        self.addCleanup(driver.disconnect)
        prefix = "" if driver.api is postrider else "a"
        with rolled_back(driver) as tx:
            for want, topic, key, data, headers in cases:
                for name in "enqueue", "schedule":
                    with self.subTest(want, kind=kind, name=name), self.assertRaisesRegex(ValueError, want):
                        wait(
                            getattr(topic, prefix + name)(tx, key, data, headers=headers, not_before=datetime.now(UTC))
                        )
            driver.enqueue(tx, NEVER)

    def test_fields(self):
        cases = [
            ("topic has 256 bytes, at most 255", Topic("ä" * 128, dict), 1, {}, {}),
            ("topic 'never': type has 256 bytes", Topic("never", dict, type="t" * 256), 1, {}, {}),
            ("topic 'never': key has 1025 bytes, at most 1024", orders, "k" * 1025, {}, {}),
            ("headers has 1048577 bytes", orders, 1, {}, {"a": "ä" * (MIB // 2)}),
        ]
        self.check(drivers.Django, cases)

    def test_payload(self):
        cases = [("'never': the payload has 16777217 bytes.*--large-payloads", orders, 1, of_size(16 * MIB + 1), {})]
        for kind in drivers.Django, drivers.AsyncSQLAlchemy:
            self.check(kind, cases)

    def test_no_database_takes_more_than_64_mib(self):
        with rolled_back(drivers.Django("writer")) as tx, self.assertRaisesRegex(ValueError, "send a reference"):
            postrider.enqueue(tx, Message("never", bytes(64 * MIB + 1)))

    def test_what_the_database_takes_is_not_refused(self):
        driver = drivers.Psycopg("admin")
        self.addCleanup(driver.disconnect)
        with rolled_back(driver) as tx:
            full = Message("t" * 255, bytes(16 * MIB), key="k" * 1024, type="t" * 255, headers={"a": "x" * (MIB - 1)})
            postrider.enqueue(tx, full)
            postrider.enqueue(tx, Message("never", bytes(16 * MIB + 1)), schema="large")


class Document(pydantic.BaseModel):
    a: Any


class Depth(unittest.TestCase):
    def test_the_error_names_the_cause(self):
        def nested(depth):
            value = []
            for _ in range(depth):
                value = [value]
            return value

        with rolled_back(drivers.Django("writer")) as tx:
            with self.assertRaisesRegex(ValueError, "nested too deeply"):
                postrider.enqueue(tx, Message("never", nested(100_000)))
            for depth in 220, 300, 100_000:  # pydantic's parser, its serializer, and Python
                with self.subTest(depth), self.assertRaisesRegex(ValueError, "nested too deeply"):
                    Topic("never", Document).enqueue(tx, 1, Document(a=nested(depth)))
