"""`drain` and `adrain` with ignored types, give-up functions and middleware."""

import unittest
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from datetime import UTC, datetime, timedelta

import drivers
from drivers import wait
from test_database import NEVER, Failure, fail, rolled_back

import postrider
from postrider import Message, Topic
from postrider.testing import adrain, drain

orders = Topic("orders", int)
refunds = orders.event("refund", int)
tag = ContextVar("tag", default=None)

KINDS = "handle", "handle_batch", "handle_without_tx"


class Checks:
    def setUp(self):
        self.driver, self.seen, self.failures = self.kind("admin"), [], []
        self.addCleanup(self.driver.disconnect)
        self.tx = self.enterContext(rolled_back(self.driver))

    def send(self, payload, **fields):
        self.driver.enqueue(self.tx, Message("orders", payload, key=1, **fields))

    def drain(self, *handlers, **options):
        return wait((drain if self.driver.api is postrider else adrain)(self.tx, *handlers, **options))

    def function(self, body):
        """Return a function for any kind of handler, which calls `body` with each message."""

        def call(*arguments):
            for message in arguments[-1] if isinstance(arguments[-1], list) else arguments[-1:]:
                body(message)

        async def call_async(*arguments):
            call(*arguments)

        return call if self.driver.api is postrider else call_async

    def declare(self, body, kind="handle", topic=orders, give_up=None, **options):
        declare = getattr(topic, kind)(kind, give_up=give_up and self.function(give_up), **options)
        return declare(self.function(body))

    def note(self, message):
        self.seen.append(message.data)

    def note_failure(self, message):
        self.seen.append((message.attempt, message.last_attempt, message.failure.state, message.failure.error))

    @contextmanager
    def watch(self, call):
        tag.set("middleware")
        try:
            yield
        except Exception as error:
            self.seen.append((type(error), tag.get()))
            raise
        self.seen.append((call.handler, [bool(message.failure) for message in call.messages]))

    def test_an_ignored_message_gets_no_call_and_no_record(self):
        self.send(1, type="refund")
        self.send(2)
        self.assertEqual(self.drain(self.declare(self.note, ignore=["refund"]), middleware=[self.watch]), 1)
        self.assertEqual(self.drain(self.declare(self.note), self.declare(self.note, topic=refunds)), 1)
        self.assertEqual(self.seen, [2, ("handle", [False]), 1])

    def test_a_missing_function_raises_also_with_failures_and_is_never_given_up(self):
        self.send(1, type="refund")
        self.send(2)
        handler = self.declare(self.note, give_up=self.note_failure, max_attempts=2)
        with self.assertRaisesRegex(ValueError, r'add the option ignore=\["refund"\]'):
            self.drain(handler, failures=self.failures, middleware=[self.watch])
        self.assertEqual((self.seen, self.failures), ([], []))

    def test_each_kind_is_given_up_once_and_only_with_failures(self):
        self.send(1)
        for kind in KINDS:
            handler = self.declare(lambda m: fail(), kind, give_up=self.note_failure, max_attempts=2)
            with self.assertRaises(Failure) as raised:
                self.drain(handler)
            self.assertIn("failures=", raised.exception.__notes__[0])
            self.assertEqual([self.drain(handler, failures=self.failures) for _ in range(2)], [1, 0])
        self.assertEqual((self.seen, self.failures), ([(3, True, "failed", "test_database.Failure")] * 3, []))

    def test_an_expired_message_is_given_up_without_failures(self):
        at = datetime.now(UTC) + timedelta(1)
        self.send(1, expires=at)
        functions = {"handler": self.function(self.note), "give_up": self.function(self.note_failure)}
        self.assertEqual(self.drain(name="billing", topics=["orders"], **functions, now=at), 1)
        self.assertEqual(self.seen, [(1, True, "expired", "the message expired before it was handled")])

    def test_a_failed_give_up_function_is_undone_and_reports_both_errors(self):
        self.send(1)
        give_up = self.driver.handler("SELECT postrider.enqueue_message('never', '1')", then=lambda: 1 / 0)
        handler = orders.handle("billing", give_up=give_up, max_attempts=1)(self.function(lambda m: fail()))
        self.assertEqual(self.drain(handler, failures=self.failures), 0)
        both = "test_database.Failure; then its give-up function failed: ZeroDivisionError: division by zero"
        self.assertEqual(list(map(str, self.failures)), [both])
        self.assertNotIn(NEVER.topic, [message.topic for message in self.driver.enqueued(self.tx)])

    def test_an_undecodable_payload_fails_with_one_error_that_middleware_sees(self):
        self.send("no number")
        handler = self.declare(self.note, give_up=self.note_failure, max_attempts=1)
        self.assertEqual(self.drain(handler, failures=self.failures, middleware=[self.watch]), 0)
        [error] = self.failures
        self.assertNotIn("give-up", str(error))
        self.assertEqual(self.seen, [(type(error), "middleware")] * 2)

    def test_middleware_surrounds_each_call_in_its_context_and_cannot_hide_an_error(self):
        self.send(1)
        for kind in KINDS:
            self.seen.clear()
            handler = self.declare(lambda m: (tag.set("handler"), fail()), kind, give_up=self.note, max_attempts=1)
            middleware = [self.watch, lambda call: suppress(Failure)]
            handled = [self.drain(handler, failures=self.failures, middleware=middleware) for _ in range(2)]
            self.assertEqual((handled, self.seen), ([1, 0], [(Failure, "handler"), 1, (kind, [True])]))
        self.assertIsNone(tag.get())
        self.assertRaisesRegex(TypeError, "must be a list", self.drain, handler, middleware=self.watch)

    def test_an_error_of_middleware_after_a_success_is_retried_as_in_a_worker(self):
        @contextmanager
        def fail_once(call):
            yield
            if call.messages[0].attempt == 1:
                fail()

        self.send(1)
        for kind in KINDS:
            self.seen.clear()
            handler, options = self.declare(self.note, kind), {"middleware": [self.watch, fail_once]}
            self.assertEqual([self.drain(handler, failures=self.failures, **options) for _ in range(2)], [1, 0])
            again = [1] if kind == "handle_without_tx" else []
            self.assertEqual(self.seen, [1, (Failure, "middleware"), *again, (kind, [False])])


class Sync(Checks, unittest.TestCase):
    kind = drivers.Django


class Async(Checks, unittest.TestCase):
    kind = drivers.Asyncpg
