"""What middleware sees of a worker's calls, and what it can change."""

import asyncio
import threading
import unittest
from contextlib import asynccontextmanager, closing, contextmanager, suppress

from django.db import IntegrityError, connections
from drivers import admin
from opentelemetry import baggage, context
from test_topic_handlers import ATOMIC, BatchWorker, CallWorker, Step, new_topic, record, send
from test_worker import MAIN, URL, Worker, setUpModule  # noqa: F401 (unittest calls setUpModule)

import postrider


class Watcher:
    """A middleware that notes each call's exception, or None."""

    def __init__(self):
        self.errors = []

    @contextmanager
    def __call__(self, call):
        try:
            yield
        except BaseException as error:
            self.errors.append(error)
            raise
        self.errors.append(None)

    def kinds(self):
        return [error and type(error) for error in self.errors]


@contextmanager
def meddle(call):
    """Raise before the step "refused", after a success, and instead of any exception."""
    if b"refused" in call.messages[0].payload:
        raise postrider.PermanentError("refused")
    try:
        yield
    except BaseException as error:
        raise postrider.UnavailableError("replaced") from error
    raise OSError("too late")


class Outcomes(unittest.TestCase):
    def outcomes(self, kind, *middleware):
        w = BatchWorker(kind, [], middleware=middleware)
        holder = connections["writer"]
        holder.set_autocommit(False)
        with closing(holder):
            record(w.name, w.ids["held"], using="writer")
            return w, w.deliver(["a", "b"], ["poison"], ["commit"], ["held"], ["refused"])

    def test_swallowing_an_error_hides_it_from_nobody(self):
        for kind in MAIN:
            with self.subTest(kind):
                outer = Watcher()
                _, outcomes = self.outcomes(kind, outer, lambda call: suppress(BaseException))
                self.assertEqual(outcomes, ["ok", "error", "permanent", "held", "ok"])
                self.assertEqual(outer.kinds(), [None, ValueError, ValueError, asyncio.CancelledError, None])

    def test_its_error_is_the_calls_unless_that_was_held_or_has_committed_halfway(self):
        for kind in MAIN:
            with self.subTest(kind):
                outer = Watcher()
                w, outcomes = self.outcomes(kind, outer, meddle)
                self.assertEqual(outcomes, ["error", "unavailable", "permanent", "held", "permanent"])
                self.assertEqual(w.handled(), ["a", "b", "commit"])
                self.assertIsInstance(outer.errors[0], OSError)

    def test_a_call_is_retried_if_the_commit_of_its_middleware_fails(self):
        topic, watcher = new_topic(), Watcher()
        admin("CREATE TABLE invoices (id int PRIMARY KEY, corrects int REFERENCES invoices INITIALLY DEFERRED)")
        self.addCleanup(admin, "DROP TABLE invoices")

        def bill(tx, message):
            tx.cursor().execute("INSERT INTO invoices VALUES (%s, 2)", [message.attempt])

        send(topic, Step("a"))
        handler = topic.handle(topic.name, give_up=bill, max_attempts=1)(bill)  # the second call needs no wait
        middleware = [watcher, lambda call: ATOMIC()]
        postrider.work(handler, database_url=URL, transaction=ATOMIC, once=True, middleware=middleware)
        self.assertEqual((watcher.kinds(), admin("TABLE invoices")), ([IntegrityError, None], [(2, 2)]))

    def test_its_atomic_commits_the_writes_of_a_handler_without_a_transaction(self):
        topic = new_topic()

        @topic.handle_without_tx(topic.name)
        def note(message):
            connections["admin"].cursor().execute("INSERT INTO handled (worker) VALUES (%s)", [topic.name])

        send(topic, Step("a"))
        postrider.work(note, database_url=URL, once=True, middleware=[lambda call: ATOMIC()])
        self.assertEqual(admin(f"SELECT count(*) FROM handled WHERE worker = '{topic.name}'"), [(1,)])

    def test_after_its_error_only_a_handler_without_a_transaction_runs_again(self):
        @contextmanager
        def fail_once(call):
            yield
            if call.messages[0].attempt == 1:
                raise OSError("too late")

        for kind in MAIN:
            watcher = Watcher()
            with self.subTest(kind), Worker(kind, ["a"], middleware=[watcher, fail_once]) as w:
                w.until(lambda watcher=watcher: None in watcher.errors)
                self.assertEqual((watcher.kinds(), w.handled()), ([OSError, None], ["a"]))
            with self.subTest(kind), CallWorker(kind, ["a"], middleware=[fail_once]) as w:
                w.until(lambda w=w: w.inbox() == 1)
                self.assertEqual(w.seen, [("a", 1), ("a", 2)])

    def test_a_stop_is_no_failure_but_an_exit_is(self):
        for kind in MAIN:
            watcher = Watcher()
            with self.subTest(kind):
                with Worker(kind, ["exit", "wait"], middleware=[watcher], shutdown_timeout=0.05) as w:
                    w.until(lambda w=w: w.calls["wait"])
                self.assertEqual(watcher.kinds(), [RuntimeError, None, asyncio.CancelledError])

    def test_it_can_replace_the_error_of_a_handler_without_a_transaction(self):
        @contextmanager
        def give_no_second_try(call):
            try:
                yield
            except ConnectionRefusedError as error:
                raise postrider.PermanentError("no mail today") from error

        for kind in MAIN:
            with self.subTest(kind), CallWorker(kind, ["network", "a"], middleware=[give_no_second_try]) as w:
                w.until(lambda w=w: w.inbox() == 1)
                self.assertEqual(w.seen, [("network", 1), ("a", 1)])


class Surroundings(unittest.TestCase):
    def test_it_surrounds_handlers_and_give_up_functions_in_their_thread_and_trace(self):
        topic, seen, watcher, error = new_topic(), [], Watcher(), postrider.PermanentError()

        @contextmanager
        def trace(call):
            [message] = call.messages
            seen.append((call.handler, message.attempt, bool(message.failure), baggage.get_baggage("a")))
            token = context.attach(baggage.set_baggage("thread", threading.get_ident()))
            try:
                yield
            finally:
                context.detach(token)

        def note(tx, message):
            seen.append(baggage.get_baggage("thread") == threading.get_ident())

        @topic.handle(topic.name, give_up=note, ignore=["*"])
        def handle(tx, message):
            note(tx, message)
            raise error

        send(topic.event("ignored", Step), Step("a"))
        with ATOMIC():
            topic.enqueue(connections["admin"], "k", Step("b"), headers={"baggage": "a=b"})
        postrider.work(handle, database_url=URL, transaction=ATOMIC, once=True, middleware=[watcher, trace])
        self.assertEqual(seen, [(topic.name, 1, False, "b"), True, (topic.name, 2, True, "b"), True])
        self.assertEqual(watcher.errors, [error, None])

    def test_what_would_fail_every_call_is_refused(self):
        def undecorated(call):
            yield

        @asynccontextmanager
        async def awaited(call):
            yield

        handler = new_topic().handle_without_tx("a")(print)
        for text, middleware in {
            "must be a list": meddle,
            r"middleware\[1\] must be a function that takes the call": [meddle, lambda call, next: None],
            r"middleware\[0\] must be a function": ["tracking.report"],
            "decorate it with": [undecorated],
            "is async": [awaited],
        }.items():
            with self.subTest(text), self.assertRaisesRegex(TypeError, text):
                postrider.work(handler, database_url=URL, transaction=ATOMIC, once=True, middleware=middleware)
