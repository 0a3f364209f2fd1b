"""Timers with each driver and ORM, and in postrider.testing. No timer or message outlives its test."""

import os
import unittest
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from functools import partial
from itertools import product
from urllib.parse import urlsplit
from uuid import uuid4

import django.test
import drivers
from django.db import connections, transaction
from drivers import MYSQL, SQLITE, URLS, admin, wait
from sqlalchemy import orm
from test_database import Failure, fail, rolled_back

import postrider
from postrider import Message, NoTransactionError, Topic
from postrider.testing import Clock, adrain, drain

MINUTE, HOUR = timedelta(minutes=1), timedelta(hours=1)
TABLE = "postrider_timer" if MYSQL or SQLITE else "postrider.timer"


@dataclass
class Step:
    name: str


steps = Topic("never", Step)
reminders = steps.event("reminder", Step)


def after(delay):
    return datetime.now(UTC) + delay


def timer(**fields):
    return Message("never", "text", **{"key": "k", "not_before": after(HOUR), **fields})


class DriverChecks:
    def setUp(self):
        self.driver = self.kind(self.role)
        self.addCleanup(self.driver.disconnect)
        self.addCleanup(admin, f"DELETE FROM {TABLE}")
        self.is_async = self.driver.api is postrider.aio


class Writer(DriverChecks):
    role = "writer"

    def test_the_last_committed_action_counts(self):
        def stored():
            return [bytes(payload) for (payload,) in admin(f"SELECT payload FROM {TABLE}")]

        with rolled_back(self.driver) as tx:
            self.driver.schedule(tx, timer())
        self.assertEqual(stored(), [])
        for payload in "first", "second":
            with self.driver.begin() as tx:
                self.driver.schedule(tx, replace(timer(), payload=payload))
        with rolled_back(self.driver) as tx:
            self.assertIs(self.driver.cancel(tx, "never", "k"), True)
        self.assertEqual(stored(), [b"second"])
        with self.driver.begin() as tx:
            for other in ("other", "k"), ("never", "K"), ("never", "k "), ("never", "k", "type"):
                self.assertIs(self.driver.cancel(tx, *other), False)
            self.assertEqual([self.driver.cancel(tx, "never", "k") for _ in range(2)], [True, False])
        self.assertEqual(stored(), [])

    def test_each_event_of_a_topic_has_its_own_timer(self):
        schedule, cancel = (Topic.aschedule, Topic.acancel) if self.is_async else (Topic.schedule, Topic.cancel)
        id = uuid4()
        with self.driver.begin() as tx:
            self.assertEqual(wait(schedule(reminders, tx, 7, Step("a"), not_before=after(HOUR), id=id)), id)
            self.assertIs(wait(cancel(steps, tx, 7)), False)
            self.assertIs(wait(cancel(reminders, tx, "7")), True)

    def test_bad_input_leaves_the_transaction_usable(self):
        schedule = Topic.aschedule if self.is_async else Topic.schedule
        with self.driver.begin() as tx:
            untyped, cancel = partial(self.driver.schedule, tx), partial(self.driver.cancel, tx)

            def typed(data, **fields):
                wait(schedule(steps, tx, "k", data, **{"not_before": after(HOUR), **fields}))

            for error, call in [
                ("key is empty", partial(untyped, timer(key=None))),
                ("key is empty", partial(untyped, timer(key=""))),
                ("not_before is not set", partial(untyped, timer(not_before=None))),
                ("not_before has no time zone", partial(untyped, timer(not_before=datetime.now()))),
                ("latest has no time zone", partial(untyped, timer(), latest=datetime.now())),
                ("latest must be a datetime", partial(untyped, timer(), latest=HOUR)),
                ("expires is not after", partial(untyped, timer(expires=after(MINUTE)))),
                ("a message is a postrider.Message", partial(untyped, [timer()])),
                ("field name must be a str", partial(typed, Step(1))),
                ("not_before is not set", partial(typed, Step("a"), not_before=None)),
                ("unknown argument 'last'.*latest", partial(typed, Step("a"), last=after(HOUR))),
                ("key is empty", partial(cancel, "never", None)),
                ("topic is empty", partial(cancel, "", "k")),
                ("type contains a NUL", partial(cancel, "never", "k", "\0")),
            ]:
                with self.subTest(error), self.assertRaisesRegex((TypeError, ValueError), error):
                    call()
            self.assertRaisesRegex(ValueError, "at most 1024", untyped, timer(key="k" * 1025))
            self.assertRaisesRegex(ValueError, "at most 1024", cancel, "never", "k" * 1025)
            self.assertIs(cancel("never", "k"), False)

    def test_they_need_a_transaction_of_the_same_kind(self):
        self.assertRaises(NoTransactionError, self.driver.schedule, self.driver.tx, timer())
        self.assertRaises(NoTransactionError, self.driver.cancel, self.driver.tx, "never", "k")
        other = postrider if self.is_async else postrider.aio
        with self.driver.begin() as tx:
            self.assertRaisesRegex(TypeError, "async: .*schedule", lambda: wait(other.schedule(tx, timer())))
            self.assertRaisesRegex(TypeError, "async: .*cancel", lambda: wait(other.cancel(tx, "never", "k")))


class Tester(DriverChecks):
    role = "admin" if MYSQL else "writer"  # the least with which `enqueued` works

    def fire(self, tx, now, **options):
        async def unused(tx, message):
            pass

        handler = unused if self.is_async else print
        wait((adrain if self.is_async else drain)(tx, name="a", topics="other", handler=handler, now=now, **options))
        return self.driver.enqueued(tx, **options)

    def test_a_fired_timer_is_the_message_that_enqueue_writes(self):
        texts = ["%s '\\", "ä😀 :p"]  # psycopg has a separate statement for ASCII
        for text, replaces in product(texts, [False, True]):
            fields = {"key": text, "type": text, "headers": {text: text}, "expires": after(3 * HOUR), "id": uuid4()}
            message = Message("never", bytes([0, 255, 92]), **fields)
            with rolled_back(self.driver) as tx:
                self.driver.enqueue(tx, message)
                want = self.driver.enqueued(tx)
            with rolled_back(self.driver) as tx:
                if replaces:
                    self.driver.schedule(tx, timer(key=text, type=text, not_before=after(MINUTE)))
                self.driver.schedule(tx, replace(message, not_before=after(2 * HOUR)), latest=after(HOUR))
                self.assertEqual(self.fire(tx, after(HOUR - MINUTE)), [])
                self.assertEqual(self.fire(tx, after(HOUR)), want)
                self.assertIs(self.driver.cancel(tx, "never", text, text), False)

    def test_a_replaced_timer_leaves_nothing_behind(self) -> None:
        old = timer(content_type="text/csv", headers={"a": "b"}, expires=after(3 * HOUR))
        new = replace(timer(id=uuid4()), payload=b"")
        with rolled_back(self.driver) as tx:
            self.driver.schedule(tx, new)
            [want] = self.fire(tx, after(HOUR))
        with rolled_back(self.driver) as tx:
            self.driver.schedule(tx, old)
            self.driver.schedule(tx, new)
            self.assertEqual(self.fire(tx, after(HOUR)), [want])


class Owner(DriverChecks):
    role = "admin"
    fire = Tester.fire

    def test_another_schema(self):
        schema = os.environ["ODD_SCHEMA"]
        with rolled_back(self.driver) as tx:
            id = self.driver.schedule(tx, timer(), schema=schema)
            self.assertIs(self.driver.cancel(tx, "never", "k"), False)
            self.assertEqual([m.id for m in self.fire(tx, after(HOUR), schema=schema)], [id])


class OldSchema(DriverChecks):
    role = "admin"
    fire = Tester.fire

    def setUp(self):
        super().setUp()
        if MYSQL:
            admin("RENAME TABLE postrider_timer TO hidden")
            self.addCleanup(admin, "RENAME TABLE hidden TO postrider_timer")
            return
        functions = """SELECT proname, oidvectortypes(proargtypes) FROM pg_proc
            WHERE pronamespace = 'postrider'::regnamespace AND proname ~ '^(schedule|cancel)'"""
        for name, types in admin(functions):
            admin(f"ALTER FUNCTION postrider.{name}({types}) RENAME TO hidden_{name}")
            self.addCleanup(admin, f"ALTER FUNCTION postrider.hidden_{name}({types}) RENAME TO {name}")

    def test_only_timers_need_the_migration(self):
        for call, arguments in (self.driver.schedule, [timer()]), (self.driver.cancel, ["never", "k"]):
            with self.assertRaises(Exception) as caught, self.driver.begin() as tx:
                call(tx, *arguments)
            text = " ".join([str(caught.exception), *getattr(caught.exception, "__notes__", [])])
            self.assertRegex(text, "missing or outdated: .*migrate")
        with rolled_back(self.driver) as tx:
            self.assertEqual(self.fire(tx, after(HOUR)), [])


class OldGrants(unittest.TestCase):
    if MYSQL:

        def test_migrate_refuses_until_a_user_may_create_timers(self):
            name, url = "old_" + uuid4().hex[:8], urlsplit(URLS["admin"])
            admin(f"CREATE DATABASE {name}")
            self.addCleanup(admin, f"DROP DATABASE {name}")
            URLS["new_admin"] = url._replace(path=name).geturl()
            URLS["old_owner"] = url._replace(path=name, netloc=f"{name}@{url.hostname}:{url.port}").geturl()

            def call(role, function, *arguments):
                driver = drivers.SQLAlchemy(role)
                self.addCleanup(driver.disconnect)
                with driver.begin() as tx:
                    function(tx, *arguments)

            call("new_admin", postrider.migrate)
            admin(f"DROP TABLE {name}.postrider_timer")
            admin(f"UPDATE {name}.postrider_meta SET value = 2 WHERE name = 'version'")
            admin(f"CREATE USER {name}")
            admin(f"GRANT SELECT ON {name}.* TO {name}")
            admin(f"GRANT ALL ON {name}.postrider_meta TO {name}")
            with self.assertRaisesRegex(RuntimeError, "may not change a table.*migrate print --roles"):
                call("old_owner", postrider.migrate)
            call("new_admin", postrider.migrate)
            call("new_admin", postrider.schedule, timer())

    def test_only_timers_need_the_privileges(self):
        if MYSQL:
            user, url = "old_" + uuid4().hex[:8], urlsplit(URLS["admin"])
            admin(f"CREATE USER {user}")
            self.addCleanup(admin, f"DROP USER {user}")
            admin(f"GRANT SELECT, INSERT ON postrider_outbox TO {user}")
            URLS["old"] = url._replace(netloc=f"{user}@{url.hostname}:{url.port}").geturl()
        else:
            user, URLS["old"] = urlsplit(URLS["writer"]).username, URLS["writer"]
            functions = "EXECUTE ON FUNCTION postrider.schedule_bytes, postrider.cancel(text, text, text)"
            admin(f"REVOKE {functions} FROM {user}")
            self.addCleanup(admin, f"GRANT {functions} TO {user}")
        driver = drivers.SQLAlchemy("old")
        self.addCleanup(driver.disconnect)
        for call, arguments in (driver.schedule, [timer()]), (driver.cancel, ["never", "k"]):
            with self.assertRaises(Exception) as caught, driver.begin() as tx:
                call(tx, *arguments)
            self.assertIn("migrate print --roles", caught.exception.__notes__[0])
        with rolled_back(driver) as tx:
            self.assertEqual(drain(tx, name="a", topics="other", handler=print), 0)


class Sessions(unittest.TestCase):
    def setUp(self):
        self.driver = drivers.Session("admin")
        self.addCleanup(self.driver.disconnect)

    def test_closing_without_a_commit_warns(self):
        for warning, call in [
            ("will NOT fire", lambda session: postrider.schedule(session, timer())),
            ("will STILL fire", lambda session: postrider.cancel(session, "never", "k")),
        ]:
            with self.assertLogs("postrider") as logs, self.driver.tx as session:
                session.connection()
                call(session)
            self.assertIn(warning, logs.output[0])

    def test_a_timer_does_not_commit_apart_from_the_data(self):
        self.addCleanup(admin, f"DELETE FROM {TABLE}")
        second = drivers.Session("admin")
        self.addCleanup(second.disconnect)
        for call in lambda s: postrider.schedule(s, timer()), lambda s: postrider.cancel(s, "never", "k"):
            with orm.Session(self.driver.engine, binds={object: second.engine}) as session:
                elsewhere = session.connection(bind_arguments={"bind": second.engine})
                elsewhere.exec_driver_sql("INSERT INTO effects VALUES ('')")
                call(session)
                self.assertRaisesRegex(RuntimeError, "bind_arguments", session.commit)
                session.rollback()


class Drain(django.test.TestCase):
    databases = {"admin"}

    def setUp(self):
        self.tx, self.clock, self.actions = connections["admin"], Clock(), {}

    def schedule(self, name, delay, key=None, **fields):
        with transaction.atomic(using="admin"):
            steps.schedule(self.tx, key or name, Step(name), not_before=after(delay), **fields)

    def enqueue(self, name, **fields):
        with transaction.atomic(using="admin"):
            steps.enqueue(self.tx, None, Step(name), **fields)

    def cancel(self, key):
        with transaction.atomic(using="admin"):
            self.assertTrue(steps.cancel(self.tx, key))

    def advance(self, duration, **options):
        """Return the names of the steps that were handled. Each runs its action."""
        seen = []

        @steps.handle("billing")
        def handle(tx, message):
            seen.append(message.data.name)
            self.actions.get(message.data.name, lambda: None)()

        self.clock.advance(duration)
        self.assertLessEqual(drain(self.tx, handle, clock=self.clock, **options), len(seen))
        return seen

    def test_the_transaction_of_the_test_case_does_not_count(self):
        self.assertRaisesRegex(NoTransactionError, "TestCase", steps.cancel, self.tx, "k")
        self.assertRaisesRegex(NoTransactionError, "TestCase", postrider.schedule, self.tx, timer())

    def test_timers_fire_once_and_in_the_order_of_their_times(self):
        self.schedule("second", 2 * HOUR)
        self.schedule("first", HOUR)
        self.schedule("third", 3 * HOUR)
        self.schedule("expired", HOUR, expires=after(HOUR + MINUTE))
        self.assertEqual(self.advance(HOUR - MINUTE), [])
        self.assertEqual(self.advance(HOUR + MINUTE), ["first", "second"])
        self.assertEqual([self.advance(HOUR) for _ in range(2)], [["third"], []])

    def test_a_cancelled_replaced_or_rolled_back_timer_does_not_fire(self):
        self.schedule("cancelled", HOUR)
        self.schedule("replaced", HOUR, key="k")
        self.assertEqual(self.advance(MINUTE), [])
        self.cancel("cancelled")
        self.schedule("replacement", 2 * HOUR, key="k")
        with self.assertRaises(Failure), transaction.atomic(using="admin"):
            self.schedule("rolled back", HOUR)
            self.cancel("k")
            fail()
        self.assertEqual([self.advance(HOUR) for _ in range(2)], [[], ["replacement"]])

    def test_latest_holds_until_the_timer_fires(self):
        self.schedule("a", HOUR, key="k", latest=after(2 * HOUR))
        self.schedule("b", 5 * HOUR, key="k", latest=after(6 * HOUR))
        self.schedule("c", 5 * HOUR, key="k")
        self.assertEqual([self.advance(HOUR) for _ in range(2)], [[], ["c"]])
        self.schedule("d", 2 * HOUR, key="k")
        self.assertEqual([self.advance(HOUR) for _ in range(2)], [[], ["d"]])

    def test_what_comes_earlier_can_cancel_a_timer(self):
        for name in "a", "b":
            self.schedule(name, 2 * HOUR)
        self.enqueue("message")
        self.schedule("timer", HOUR)
        self.enqueue("delayed", not_before=after(HOUR + MINUTE))
        self.actions = {"message": partial(self.cancel, "a"), "timer": partial(self.cancel, "b")}
        self.assertEqual(self.advance(3 * HOUR), ["message", "timer", "delayed"])

    def test_a_handler_reschedules_its_timer_from_now(self):
        self.actions["tick"] = lambda: self.schedule("tick", HOUR, expires=after(HOUR + MINUTE))
        self.schedule("tick", HOUR)
        self.assertEqual([self.advance(HOUR / 2) for _ in range(6)], [[], ["tick"]] * 3)

    def test_skipped_time_counts_from_when_a_timer_was_set(self):
        for skip in self.advance, self.clock.advance:  # with a drain, and without
            skip(HOUR)
            self.schedule("a", HOUR / 2, expires=after(HOUR))
            self.assertEqual([self.advance(n * MINUTE) for n in (0, 20, 10)], [[], [], ["a"]])
            skip(HOUR)
            self.schedule("b", HOUR / 2)
            self.schedule("expired", MINUTE, expires=after(2 * MINUTE))
            self.assertEqual(self.advance(HOUR / 2), ["b"])

    def test_skipped_time_counts_from_when_latest_was_set(self):
        self.clock.advance(2 * HOUR)
        frozen = after(HOUR)  # what a test that freezes datetime.now() gives each time
        for delay, latest in product([HOUR / 2, HOUR], [None, frozen]):  # a debounce, and a throttle
            fired = []
            for step in range(1, 5):
                self.schedule("index", delay, latest=latest or after(HOUR))
                fired += [step for _ in self.advance(20 * MINUTE)]
            self.assertEqual(fired, [3])
            self.cancel("index")

    def test_skipped_time_counts_from_when_a_message_was_enqueued(self):
        self.clock.advance(HOUR)
        self.enqueue("delayed", not_before=after(HOUR / 2))
        self.enqueue("fresh", expires=after(10 * MINUTE))
        self.enqueue("expired", not_before=after(25 * MINUTE), expires=after(26 * MINUTE))
        self.enqueue("lasting", expires=datetime(9999, 12, 31, 23, 30, tzinfo=UTC))
        self.assertEqual([self.advance(n * MINUTE) for n in (0, 20, 10)], [["fresh", "lasting"], [], ["delayed"]])

    def test_what_is_older_than_the_clock_counts_from_its_start(self):
        self.schedule("a", HOUR)
        self.clock = Clock()
        self.assertEqual(self.advance(HOUR), ["a"])

    if not MYSQL and not SQLITE:

        def test_a_timer_from_sql_counts_from_the_drain_before_it(self):
            self.advance(2 * HOUR)
            with self.tx.cursor() as cursor:
                cursor.execute(
                    """SELECT postrider.schedule(
                        topic => 'never', key => 'k', payload => '{"name":"a"}', not_before => %s)""",
                    [after(HOUR)],
                )
            self.assertEqual([self.advance(HOUR / 2) for _ in range(2)], [[], ["a"]])

    def test_now_is_absolute(self):
        start, hours = after(HOUR), iter(range(1, 9))

        @steps.handle("billing")
        def tick(tx, message):
            steps.schedule(tx, "tick", Step("tick"), not_before=start + next(hours) * HOUR)

        self.clock.advance(HOUR)  # which the calls below do not use
        self.schedule("tick", HOUR / 2)
        self.assertEqual([drain(self.tx, tick, now=start + n * HOUR) for n in (0, 0.5, 1, 3)], [1, 0, 1, 2])
        again = steps.handle("again")(lambda tx, message: self.schedule("tick", HOUR))
        self.assertRaisesRegex(RuntimeError, "pass clock=", drain, self.tx, again, now=start + 9 * HOUR)

    def test_a_handler_debounces_with_a_limit(self):
        def edit():
            self.enqueue("edit")
            return self.advance(4 * MINUTE)

        self.actions["edit"] = lambda: self.schedule("index", 5 * MINUTE, latest=after(10 * MINUTE))
        self.advance(HOUR)
        self.assertEqual([edit() for _ in range(4)], [["edit"], ["edit"], ["edit"], ["edit", "index"]])

    def test_a_failed_handler_schedules_nothing(self):
        self.actions["poison"] = lambda: (self.schedule("undone", MINUTE), fail())
        self.schedule("poison", HOUR)
        self.assertRaises(Failure, self.advance, HOUR)
        self.actions.clear()
        self.assertEqual(self.advance(HOUR), ["poison"])

    def test_only_an_endless_chain_is_stopped(self):
        for key in range(1, 103):
            self.schedule("many", HOUR, key=key)
        self.assertEqual(len(self.advance(HOUR)), 102)
        self.actions["again"] = partial(self.schedule, "again", -MINUTE)
        self.enqueue("again")
        self.assertRaisesRegex(RuntimeError, "100 rounds", self.advance, HOUR)


class Isolation(unittest.TestCase):
    def test_drain_leaves_the_timers_of_other_transactions(self):
        self.addCleanup(admin, f"DELETE FROM {TABLE}")
        test, other = drivers.Psycopg("admin"), drivers.Psycopg("admin")
        self.addCleanup(test.disconnect)
        self.addCleanup(other.disconnect)
        with other.begin() as tx:
            postrider.schedule(tx, timer(key="earlier"))
        with rolled_back(test) as own:
            postrider.schedule(own, timer(key="own"))
            with other.begin() as tx:
                postrider.schedule(tx, timer(key="later"))
            keys = []
            drain(own, name="a", topics="never", handler=lambda tx, m: keys.append(m.key), now=after(HOUR))
            self.assertEqual(keys, ["own"])


def load_tests(loader, tests, pattern):
    tests = unittest.TestSuite(loader.loadTestsFromTestCase(case) for case in (OldGrants, Sessions, Drain))
    if MYSQL:
        kinds = [drivers.SQLAlchemy, drivers.Session, drivers.AsyncSQLAlchemy, drivers.Django]
        groups = [Writer, Tester, OldSchema]
    else:
        kinds, groups = drivers.ALL, [Writer, Tester, OldSchema, Owner]
        tests.addTests(loader.loadTestsFromTestCase(Isolation))
    for checks in groups:
        for kind in kinds:
            case = type(f"{kind.__name__} {checks.__name__}", (checks, unittest.TestCase), {"kind": kind})
            tests.addTests(loader.loadTestsFromTestCase(case))
    return tests
