"""What must hold for each driver and ORM. drivers_test.go checks afterwards what the relay sends."""

import os
import threading
import time
import unittest
from contextlib import contextmanager, suppress
from dataclasses import replace
from datetime import datetime, timedelta
from enum import Enum
from uuid import UUID, uuid4

import drivers
import vectors
from django.db import DatabaseError, connections
from drivers import admin

import postrider
from postrider import Message, NoTransactionError

NEVER = Message("never", "This message must not be sent.")


class Failure(Exception):
    pass


def fail():
    raise Failure


@contextmanager
def rolled_back(driver):
    with suppress(Failure), driver.begin() as tx:
        yield tx
        fail()


def delivery():
    return Message("orders", b"", id=uuid4())


class Pooled:
    def test_committed_is_sent(self):
        messages = []
        for case in vectors.VECTORS["enqueue"]:
            if "refuse" not in case:
                m = vectors.message(case["input"])
                headers = {**m.headers, "case": f"{type(self).__name__}: {case['name']}"}
                messages.append(replace(m, id=None, not_before=None, headers=headers))
        for some in [*messages[:7], messages[7:]]:  # psycopg prepares a statement after five calls
            with self.driver.begin() as tx:
                self.driver.enqueue(tx, some)

    def test_outside_a_transaction_is_refused(self):
        def check():
            tx = self.driver.tx
            self.assertRaises(NoTransactionError, self.driver.enqueue, tx, NEVER)
            if not isinstance(self.driver, drivers.SQLAlchemy):
                self.assertRaises(NoTransactionError, self.driver.lock_keys, tx, ["a"])
            self.assertRaises(NoTransactionError, self.driver.enqueued, tx)
            self.assertRaises(NoTransactionError, self.driver.once, tx, "c", delivery(), self.driver.handler("wrong"))

        check()
        with self.driver.begin() as tx:
            self.driver.lock_keys(tx, [])
        check()
        with rolled_back(self.driver) as tx:
            self.driver.lock_keys(tx, [])
        check()


class Writer(Pooled):
    def test_one_message_is_stored_like_one_of_several(self):
        at = datetime.fromisoformat("2200-01-01T00:00:00.000001+01:00")
        full = replace(delivery(), key="%s '\\", type="t", headers={"a": "\0"})
        full = replace(full, not_before=at, expires=at + timedelta(1))
        for message in [full, replace(full, topic=Enum("Topic", {"NAME": "value"}, type=str).NAME)]:
            with rolled_back(self.driver) as tx:
                self.driver.enqueue(tx, message)
                self.driver.enqueue(tx, [message, message])
                one, *several = self.driver.enqueued(tx)
                self.assertEqual([one, one], several)

    def test_rolled_back_is_not(self):
        with rolled_back(self.driver) as tx:
            id = self.driver.enqueue(tx, NEVER)
            self.assertEqual([m.id for m in self.driver.enqueued(tx)], [id])
            self.assertEqual(id.version, 7)

    def test_several_keep_their_order(self):
        with rolled_back(self.driver) as tx:
            self.assertEqual(self.driver.enqueue(tx, []), [])
            self.assertEqual(self.driver.enqueued(tx), [])
            ids = self.driver.enqueue(tx, (Message("never", n, key="k") for n in range(20)))
            self.assertEqual([(m.id, m.json()) for m in self.driver.enqueued(tx)], [(ids[n], n) for n in range(20)])
            self.assertEqual(len(set(self.driver.enqueue(tx, [NEVER] * 3))), 3)

    def test_vectors(self):
        good = [case for case in vectors.VECTORS["enqueue"] if "refuse" not in case]
        with rolled_back(self.driver) as tx:
            ids = self.driver.enqueue(tx, [vectors.message(case["input"]) for case in good])
            want = {id: vectors.received(case["message"], id) for id, case in zip(ids, good, strict=True)}
            self.assertEqual({m.id: m for m in self.driver.enqueued(tx)}, want)
        for case in vectors.VECTORS["enqueue"]:
            if "refuse" in case:
                with self.assertRaisesRegex(Exception, "bytes|empty|NUL|expires"), self.driver.begin() as tx:
                    self.driver.enqueue(tx, [NEVER, vectors.message(case["input"])])

    def test_what_cannot_arrive_exactly_is_refused_before_any_write(self):
        wrong = [Message("never", p) for p in ([float("nan")], "\ud800", ["\ud800"], [{"a": {1: 2}}], {1}, [b""])]
        wrong += [replace(NEVER, key=key) for key in (True, 1.5, b"a", ["a"], "\ud800")]
        wrong += [replace(NEVER, headers=headers) for headers in ({"a": 1}, {"a": "\ud800"})]
        wrong += [replace(NEVER, not_before=datetime.now()), replace(NEVER, id="4711"), {"topic": "never"}]
        with self.driver.begin() as tx:
            for m in wrong:
                with self.subTest(ascii(m)), self.assertRaises((TypeError, ValueError)):
                    self.driver.enqueue(tx, [NEVER, m])
            self.assertEqual(self.driver.enqueued(tx), [])

    def test_sync_and_async_do_not_mix(self):
        other = postrider.aio if self.driver.api is postrider else postrider
        with self.driver.begin() as tx, self.assertRaisesRegex(TypeError, "async: "):
            drivers.wait(other.enqueue(tx, NEVER))

    def test_lock_keys_locks(self):
        def lock(key, timeout):
            admin(f"SELECT set_config('lock_timeout', '{timeout}', true); SELECT postrider.lock_keys('{key}')")

        id = UUID("22b80b92-fdea-4c2c-8f9d-bdfb0c7bf324")
        with self.driver.begin() as tx:
            self.driver.lock_keys(tx, ["a", 'b,"}', 42, id])
            self.driver.lock_keys(tx, "one")
            for key in ("a", 'b,"}', 42, id, "one"):
                self.assertRaisesRegex(DatabaseError, "lock timeout", lock, key, "1ms")
            lock("o", "1min")
        lock("a", "1min")


class Consumer:
    def setUp(self):
        self.m = delivery()
        self.insert = f"INSERT INTO effects VALUES ('{self.m.id}')"

    def once(self, tx, then=lambda: None, consumer="billing"):
        return self.driver.once(tx, consumer, self.m, self.driver.handler(self.insert, then))

    def check(self, records, effects):
        found = [
            admin(f"SELECT count(*) FROM {t} WHERE id = '{self.m.id}'")[0][0] for t in ("postrider.inbox", "effects")
        ]
        self.assertEqual(found, [records, effects])

    def test_takes_effect_once(self):
        with rolled_back(self.driver) as tx:
            self.assertIs(self.once(tx), True)
        for new in (True, False):
            with self.driver.begin() as tx:
                self.assertIs(self.once(tx), new)
        self.check(1, 1)
        with self.driver.begin() as tx:
            self.assertIs(self.once(tx, consumer="shipping"), True)

    def test_nothing_survives_an_error_that_the_caller_catches(self):
        with self.driver.begin() as tx:
            self.assertRaises(Failure, self.once, tx, fail)
            with self.assertRaisesRegex(Exception, "division by zero"):
                self.driver.once(tx, "billing", self.m, self.driver.handler("SELECT 1/0"))
        self.check(0, 0)
        with self.driver.begin() as tx:
            self.assertRaises(Failure, self.once, tx, fail)
            self.assertIs(self.once(tx), True)
        self.check(1, 1)

    def test_an_error_that_the_handler_hides_does_not_spoil_the_transaction(self):
        divide = self.driver.handler("SELECT 1/0")

        def hide(tx, m):
            with suppress(Exception):
                divide(tx, m)

        async def hide_async(tx, m):
            with suppress(Exception):
                await divide(tx, m)

        with self.driver.begin() as tx:
            with self.assertRaisesRegex(Exception, "transaction"):
                self.driver.once(tx, "billing", self.m, hide if self.driver.api is postrider else hide_async)
            self.assertIs(self.once(tx), True)
        self.check(1, 1)

    def test_a_handler_cannot_commit_halfway(self):
        def handle(tx, m):
            self.driver.execute(tx, self.insert)
            tx.commit()

        async def handle_async(tx, m):
            await self.driver.execute(tx, self.insert)
            await tx.commit()

        with self.assertRaisesRegex(Exception, "commit|atomic"), self.driver.begin() as tx:
            self.driver.once(tx, "billing", self.m, handle if self.driver.api is postrider else handle_async)
        self.check(0, 0)

    def test_a_handler_that_does_not_run_is_refused(self):
        async def nothing(tx, m):
            pass

        async def forgets_await(tx, m):
            return nothing(tx, m)

        def generator(tx, m):
            yield

        sync = self.driver.api is postrider
        with self.driver.begin() as tx:
            for handler in [generator, *([nothing, lambda *a: nothing(*a)] if sync else [forgets_await, lambda *a: 0])]:
                self.assertRaisesRegex(TypeError, "handler", self.driver.once, tx, "billing", self.m, handler)
            self.assertRaisesRegex(TypeError, "an id", self.driver.once, tx, "billing", NEVER, self.driver.handler(""))
        self.check(0, 0)

    def test_forget(self):
        name = str(self.m.id)
        admin(f"""INSERT INTO postrider.inbox (consumer, id, handled_at)
            SELECT '{name}', gen_random_uuid(), now() - interval '1 day' * least(n, 2)
            FROM generate_series(1, 1002) n""")
        self.assertRaisesRegex(ValueError, "timedelta", self.driver.forget, self.driver.tx, name, 30)
        self.assertRaisesRegex(ValueError, "under an hour", self.driver.forget, self.driver.tx, name, timedelta(0, 90))
        self.assertEqual(self.driver.forget(self.driver.tx, name, timedelta(hours=36)), 1001)
        self.assertEqual(admin(f"SELECT count(*) FROM postrider.inbox WHERE consumer = '{name}'"), [(1,)])


class Owner:
    def test_another_schema(self):
        schema = os.environ["ODD_SCHEMA"]
        with rolled_back(self.driver) as tx:
            self.driver.lock_keys(tx, "a", schema=schema)
            self.driver.enqueue(tx, NEVER, schema=schema)
            self.assertEqual(self.driver.enqueued(tx), [])
            [m] = self.driver.enqueued(tx, schema=schema)
            self.assertTrue(self.driver.once(tx, "c", m, self.driver.handler("SELECT 1"), schema=schema))
            self.assertEqual(self.driver.forget(tx, "c", timedelta(days=1), schema=schema), 0)
            self.assertTrue(self.driver.once(tx, "c", m, self.driver.handler("SELECT 1")))


class Race(unittest.TestCase):
    def test_a_second_consumer_waits_for_the_first(self):
        m, results = delivery(), []

        def consume(handler):
            with drivers.Django("consumer").begin() as tx:
                results.append(postrider.once(tx, "billing", m, handler))
            connections["consumer"].close()

        second = threading.Thread(target=consume, args=[lambda tx, m: fail()])

        def first(tx, m):
            second.start()
            waiting = "SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'"
            deadline = time.monotonic() + 300
            while second.is_alive() and not admin(waiting):
                self.assertLess(time.monotonic(), deadline)
                time.sleep(0.02)

        consume(first)
        second.join()
        self.assertEqual(results, [True, False])


def load_tests(loader, tests, pattern):
    for driver in drivers.ALL:
        for role, checks in {"writer": Writer, "pooled": Pooled, "consumer": Consumer, "admin": Owner}.items():
            members = {
                "setUpClass": classmethod(lambda cls, d=driver, r=role: setattr(cls, "driver", d(r))),
                "tearDownClass": classmethod(lambda cls: cls.driver.disconnect()),
            }
            tests.addTests(
                loader.loadTestsFromTestCase(type(f"{driver.__name__} {role}", (checks, unittest.TestCase), members))
            )
    return tests
