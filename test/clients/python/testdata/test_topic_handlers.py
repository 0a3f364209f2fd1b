"""The handlers of topics, with the real binary."""

import asyncio
import json
import os
import subprocess
import tempfile
import threading
import time
import unittest
from base64 import b64encode
from collections import defaultdict
from contextlib import closing
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path
from unittest import mock
from uuid import uuid4

from asgiref.sync import sync_to_async
from django.db import connections, transaction
from django.test import override_settings
from drivers import MYSQL, admin
from opentelemetry import baggage
from test_hangs import Misbehaving
from test_worker import KINDS, MAIN, URL, execute, setUpModule  # noqa: F401 (unittest calls setUpModule)

import postrider
import postrider.aio
from postrider import Message, Topic, _sql
from postrider._driver_choice import driver_of
from postrider.django import database_url

ATOMIC = partial(transaction.atomic, using="admin")


@dataclass
class Step:
    name: str


def record(name, id, using="admin"):
    driver_of(connections[using], is_async=False).run(_sql.record(name, Message("", b"", id=id), "postrider"))


class TopicWorker(Misbehaving):
    """Passes each message of a topic to the steps of Misbehaving. All have one key."""

    pool_size = 2

    def __init__(self, kind, steps, **options):
        super().__init__(kind, steps, **options)
        self.topic = Topic(self.name, Step)
        self.ids = defaultdict(uuid4)
        self.seen = []

    def send(self, *steps):
        with ATOMIC():
            for step in steps:
                id = self.ids[step]
                self.topic.enqueue(connections["admin"], "k", Step(step), id=id, headers={"baggage": "a=b"})

    def work(self, name, topics, handler, **options):
        return postrider.work(self.declare(handler), **options)

    def work_async(self, name, topics, handler, **options):
        return postrider.aio.work(self.declare_async(handler), **options)

    def raw(self, message):
        return replace(message, payload=message.data.name.encode())


class BatchWorker(TopicWorker):
    def names(self):
        return [[name for name, *_ in batch] for batch in self.seen]

    def deliver(self, *batches):
        """Return the outcomes of exactly these batches. A script sends them, because the relay's depend on timing."""

        def message(step):
            payload = b64encode(json.dumps({"name": step}).encode()).decode()
            fields = {
                "id": str(self.ids[step]),
                "topic": self.name,
                "key": "k",
                "type": "",
                "content_type": "",
                "headers": {},
                "attempt": 1,
                "last_attempt": False,
                "enqueued_at": "2026-01-05T10:00:00.000000Z",
            }
            return {**fields, "payload": payload}

        script = Path(unittest.enterModuleContext(tempfile.TemporaryDirectory()), "relay")
        script.write_text(SCRIPT)
        script.chmod(0o700)
        with script.with_suffix(".deliveries").open("w") as file:
            for number, steps in enumerate(batches):
                line = {
                    "type": "deliver",
                    "call": number,
                    "handler": self.name,
                    "inbox": self.name,
                    "ask_after_ms": 2**53,
                }
                print(json.dumps({**line, "messages": list(map(message, steps))}), file=file)
        results = script.with_suffix(".results")
        results.touch()
        self.options["binary"] = script
        with self:
            self.until(lambda: results.read_text().count("\n") == len(batches))
        return [json.loads(line)["outcome"] for line in results.read_text().splitlines()]

    def note(self, messages):
        self.seen.append([(m.data.name, m.attempt, m.last_attempt) for m in messages])
        return map(self.raw, messages)

    def declare(self, handler):
        @self.topic.handle_batch(self.name)
        def handle(tx, messages):
            for message in self.note(messages):
                handler(tx, message)

        return handle

    def declare_async(self, handler):
        @self.topic.handle_batch(self.name)
        async def handle(tx, messages):
            for message in self.note(messages):
                await handler(tx, message)

        return handle

    def actions(self, tx, message):
        step = message.data.name
        if hasattr(self, "step_" + step):
            yield from super().actions(tx, message)
            return
        if not MYSQL:  # divides by zero unless the usual limit is back
            yield execute(tx, "SELECT 1 / (current_setting('lock_timeout') = '0')::int")
        yield self.insert(tx, step)
        if step == "poison":
            raise ValueError("bad order")


SCRIPT = """#!/bin/sh
printf '{"type":"hello","version":"%s"}\\n' "$POSTRIDER_PACKAGE_VERSION"
read -r start
while read -r delivery <&3; do
    echo "$delivery"
    read -r result
    printf '%s\\n' "$result" >> "$0.results"
done 3< "$0.deliveries"
read -r stop
"""


class Batches(unittest.TestCase):
    def test_each_driver_records_and_handles_the_new_messages_together(self):
        for kind in KINDS:
            with self.subTest(kind):
                w = BatchWorker(kind, [])
                record(w.name, w.ids["known"])
                holder = connections["writer"]
                holder.set_autocommit(False)
                with closing(holder):
                    record(w.name, w.ids["held"], using="writer")
                    batches = ["known", "b", "a", "b"], ["c", "poison"], ["c", "held"], ["a", "b"], ["c", "d"]
                    self.assertEqual(w.deliver(*batches), ["ok", "error", "held", "ok", "ok"])
                self.assertEqual(w.names(), [["b", "a"], ["c", "poison"], ["c", "d"]])
                self.assertEqual(w.handled(), ["b", "a", "c", "d"])
                self.assertIn("will be split: ValueError: bad order", "".join(w.lines))

    def test_messages_commit_once_and_in_order_around_a_poison_message(self):
        for kind in MAIN:
            with self.subTest(kind), BatchWorker(kind, ["a", "b", "poison", "c"]) as w:
                w.until(lambda: "c" in w.handled())
                self.assertEqual(w.handled(), ["a", "b", "c"])
                self.assertIn([("poison", 2, True)], w.seen)
                self.assertIn(f"message_id={w.ids['poison']} error='ValueError: bad order'", "".join(w.lines))

    def test_a_hung_batch_is_abandoned_and_commits_nothing(self):
        for kind in MAIN:
            with self.subTest(kind), BatchWorker(kind, ["a", "hang"]) as w:
                w.cancel_when_hanging()
                w.until(lambda: w.handled() == ["a", "hang"])
                w.proceed.set()
                w.until(lambda: w.calls["returned"])
                self.assertEqual((w.handled(), w.calls["late"]), (["a", "hang"], 0))


class CallWorker(TopicWorker):
    """The step "wait" ignores its cancellation, and succeeds when the test lets it."""

    def begin(self, message):
        assert baggage.get_baggage("a") == "b"
        self.seen.append((message.data.name, message.attempt))
        if message.data.name == "network":
            raise ConnectionRefusedError("the mail server is down")
        return message.data.name == "wait"

    def declare(self, _):
        @self.topic.handle_without_tx(self.name)
        def call(message):
            waits = self.begin(message)
            while waits and not self.proceed.is_set():
                self.interrupted |= postrider.cancelled()
                time.sleep(0.05)

        return call

    def declare_async(self, _):
        @self.topic.handle_without_tx(self.name)
        async def call(message):
            waits = self.begin(message)
            while waits and not self.proceed.is_set():
                try:
                    await asyncio.sleep(0.05)
                except asyncio.CancelledError:
                    self.interrupted = True

        return call

    def inbox(self):
        return len(admin(f"SELECT 1 FROM postrider.inbox WHERE consumer = '{self.name}'"))


def no_transaction():
    raise AssertionError("a call took a connection")


class Calls(unittest.TestCase):
    def test_a_call_is_retried_and_recorded_only_after_its_success(self):
        for kind in MAIN:
            with self.subTest(kind):
                w = CallWorker(kind, ["known", "network", "a"])
                record(w.name, w.ids["known"])
                with w:
                    w.until(lambda w=w: w.inbox() == 2)
                self.assertEqual(w.seen, [("network", 1), ("network", 2), ("a", 1)])

    def test_a_key_waits_for_a_call_that_is_past_its_timeout_and_a_late_success_counts(self):
        for kind in MAIN:
            with self.subTest(kind), CallWorker(kind, ["wait", "a"], timeout=timedelta(milliseconds=50)) as w:
                w.until(lambda: w.interrupted)
                self.assertEqual(w.seen, [("wait", 1)])
                w.proceed.set()
                w.until(lambda: w.inbox() == 2)
                self.assertEqual([step for step, _ in w.seen].count("wait"), 1)

    def test_a_key_waits_for_the_call_of_a_dead_relay(self):
        with CallWorker("django", ["wait", "a"]) as w:
            w.until(lambda: w.seen)
            w.kill_relay()
            w.until(lambda: "an earlier call has not returned" in w.cli("list", "--wide"))
            self.assertEqual(len(w.seen), 1)
            w.proceed.set()
            w.until(lambda: w.inbox() == 2)

    def test_an_async_call_has_its_own_connection_of_django(self):
        topic, seen, used = new_topic(), [], []

        def set_tenant():
            with connections["admin"].cursor() as cursor:
                cursor.execute("SELECT current_setting('shop.tenant', true)")
                seen.append(cursor.fetchone()[0])
                cursor.execute("SET shop.tenant = 'anna'")
            used.append(connections["admin"].connection)

        @topic.handle_without_tx(topic.name)
        async def handler(message):
            await sync_to_async(set_tenant)()

        with transaction.atomic(using="admin"):
            for _ in range(2):
                topic.enqueue(connections["admin"], "k", Step("a"))
        asyncio.run(postrider.aio.work(handler, database_url=URL, once=True))
        self.assertEqual((seen, [connection.closed for connection in used]), ([None, None], [True, True]))

    def test_a_query_that_hangs_in_its_thread_does_not_keep_an_async_call_running(self):
        topic, second_has_run = new_topic(), threading.Event()

        @topic.handle(topic.name, concurrency=1, max_attempts=1, timeout=0.2, on_failure="release")
        async def handler(tx, message):
            if message.data.name == "hang":
                await sync_to_async(second_has_run.wait)(int(os.environ["PATIENCE_SECONDS"]))
            second_has_run.set()

        async def main():
            stop = asyncio.Event()
            worker = asyncio.create_task(postrider.aio.work(handler, database_url=URL, stop=stop))
            has_run = await asyncio.to_thread(second_has_run.wait, int(os.environ["PATIENCE_SECONDS"]) / 2)
            second_has_run.set()
            stop.set()
            await worker
            return has_run

        with ATOMIC():
            for name in "hang", "second":
                topic.enqueue(connections["admin"], "k", Step(name))
        with mock.patch("postrider._failure_log.log"):
            self.assertTrue(asyncio.run(main()))

    def test_django_connects_only_on_use_commits_at_once_and_replaces_a_stale_connection(self):
        self.enterContext(mock.patch.dict(connections.settings["admin"], CONN_MAX_AGE=None))
        topic, seen = new_topic(), []

        @topic.handle_without_tx(topic.name, concurrency=1, max_attempts=1)
        def call(message):
            connection = connections["admin"]
            seen.append(connection.connection is not None)
            if message.data.name == "query":
                [(pid,)] = admin("SELECT pg_backend_pid()")
                self.assertEqual(connection.connection.info.transaction_status, 0)
                execute(connections["writer"], f"SELECT pg_terminate_backend({pid}, 60000)")
                seen.append("queried")

        send(topic, Step("none"), Step("none"), Step("query"), Step("query"))
        postrider.work(call, database_url=URL, transaction=no_transaction, once=True)
        self.assertEqual(seen, [False, False, False, "queried", True, "queried"])


def new_topic(data=Step):
    return Topic("t" + uuid4().hex, data)


def send(topic, *values):
    with ATOMIC():
        for value in values:
            topic.enqueue(connections["admin"], "k", value)


class Events(unittest.TestCase):
    def work(self, *handlers, **options):
        postrider.work(*handlers, database_url=URL, transaction=ATOMIC, once=True, **options)

    def test_the_events_of_a_key_stay_in_order_and_others_are_ignored(self):
        orders = new_topic()
        refunds, notes = orders.event("refund", dict), orders.event("note", dict)
        for topic, value in (orders, Step("a")), (notes, {}), (orders, Step("b")), (refunds, {}), (orders, Step("c")):
            send(topic, value)
        single, batches, raw = [], [], []
        self.work(
            *(
                topic.handle(orders.name, ignore=["*"])(lambda tx, m: single.append(m.data))
                for topic in (orders, refunds)
            ),
            *(
                topic.handle_batch(orders.name + "s", ignore=ignore)(lambda tx, ms: batches.extend(m.data for m in ms))
                for topic, ignore in ((orders, ["note"]), (refunds, ["unused"]))
            ),
            {"name": orders.name + "r", "topics": [orders.name], "handler": lambda tx, m: raw.append(m)},
        )
        self.assertEqual(single, [Step("a"), Step("b"), {}, Step("c")])
        self.assertEqual(batches, single)
        self.assertEqual(admin(f"SELECT count(*) FROM postrider.inbox WHERE consumer = '{orders.name}'"), [(4,)])
        self.assertEqual([(m.attempt, m.last_attempt) for m in raw], [(1, False)] * 5)
        self.assertLess(abs(datetime.now(UTC) - raw[0].enqueued_at), timedelta(hours=1))

    def test_an_old_handler_loses_no_message_of_a_newer_producer(self):
        @dataclass
        class NewStep(Step):
            added: int

        old = new_topic()
        old.event("refund", Step)  # to declare a type is not to ignore it
        new = Topic(old.name, NewStep)
        refunds = new.event("refund", Step)
        send(new, NewStep("a", 1))
        send(refunds, Step("b"))
        send(new, NewStep("c", 2))
        seen = []

        def handle(tx, message):
            seen.append(message.data)

        with self.assertLogs("postrider") as logs:
            self.work(old.handle(old.name, retry_initial=3600)(handle))
        self.assertIn('type "refund": deploy one, or add the option ignore=["refund"]', "".join(logs.output))
        self.assertEqual(seen, [Step("a")])
        retry = ["postrider", "retry", "--route", old.name, "--state", "retrying", "--yes"]
        subprocess.run(retry, env={**os.environ, "POSTRIDER_DB": URL}, check=True, capture_output=True)
        self.work(new.handle(old.name)(handle), refunds.handle(old.name)(handle))
        self.assertEqual(seen, [Step("a"), Step("b"), NewStep("c", 2)])

    def test_a_single_run_includes_follow_ups_in_djangos_transaction(self):
        topic, seen = new_topic(), []

        @topic.handle(topic.name)
        def handle(tx, message):
            seen.append((message.data.name, tx.in_atomic_block, admin("SHOW lock_timeout")))
            if message.data.name == "first":
                topic.enqueue(tx, None, Step("second"))

        send(topic, Step("first"))
        postrider.work(handle, handle, database_url=database_url("admin"), once=True)
        self.assertEqual(seen, [("first", True, [("0",)]), ("second", True, [("0",)])])
        elsewhere = partial(postrider.work, handle, database_url=URL.partition("?")[0] + "_other")
        self.assertRaisesRegex(TypeError, "none of Django's databases", elsewhere)

    def test_topics_and_workers_agree_on_the_schema(self):
        postrider.migrate(connections["admin"], schema="elsewhere", shards=1)
        usual, seen = new_topic(), []
        named = Topic(usual.name, Step, schema="elsewhere")
        with override_settings(POSTRIDER={"SCHEMA": "elsewhere"}):
            send(usual, Step("setting"))
        send(named, Step("argument"))
        send(usual, Step("default"))
        handler = named.handle_without_tx(usual.name)(lambda m: seen.append(m.data.name))
        self.work(handler)
        self.assertEqual(seen, ["setting", "argument"])
        self.assertRaisesRegex(
            ValueError, "elsewhere and postrider", self.work, handler, usual.handle_without_tx("b")(print)
        )
        self.assertRaisesRegex(ValueError, "elsewhere and third", self.work, handler, schema="third")

    def test_a_call_has_the_default_timeout_unless_that_is_off(self):
        topic, timeouts = new_topic(), []
        send(topic, Step("a"))

        def timeout_of(name, own, **defaults):
            def note(message):
                timeouts.append(postrider._attempt._current.get().timeout_ms)

            self.work(topic.handle_without_tx(topic.name + name, start="beginning", **own)(note), **defaults)
            return timeouts.pop()

        self.assertEqual(timeout_of("default", {}), 600_000)
        self.assertIsNone(timeout_of("off", {"timeout": None}, timeout=30))
        self.assertIsNone(timeout_of("all-off", {}, timeout=None))

    def test_the_relay_takes_every_option(self):
        topic = new_topic()
        handler = topic.handle_without_tx(
            topic.name,
            **{"max_attempts": 3, "retry_initial": 0.5, "retry_factor": 3, "retry_max": timedelta(minutes=1)},
            **{"concurrency": 2, "timeout": 30, "rate": 10, "total_rate": 20, "order": "key", "on_failure": "hold"},
            **{"start": "now", "tenant_header": "tenant", "inbox_retention": timedelta(days=1)},
        )(lambda message: None)
        real = postrider._relay.Child.send
        with mock.patch.object(postrider._relay.Child, "send", autospec=True, side_effect=real) as sent:
            self.work(handler, route={"retry": {"jitter": 0}})
        [started] = sent.call_args_list[0].kwargs["handlers"]
        self.assertEqual(started["timeout_ms"], 30000)
        retry = {"jitter": 0, "max_attempts": 3, "initial": "500ms", "factor": 3, "max": "60000ms"}
        limits = {"concurrency": 2, "rate": 10, "total_rate": 20, "inbox_retention": "86400000ms"}
        others = {"order": "key", "on_failure": "hold", "start": "now", "tenant_header": "tenant"}
        self.assertEqual(started["route"], {"retry": retry, **limits, **others})

    def test_handlers_that_cannot_share_a_route_are_refused(self):
        orders = new_topic()
        refunds = orders.event("refund", dict)
        first = orders.handle("a", max_attempts=2)(print)
        for text, second in {
            "two kinds": refunds.handle_without_tx("a")(print),
            "both take topic": orders.handle("a")(print),
            "differ in the option max_attempts": refunds.handle("a", max_attempts=3)(print),
            "same name": {"name": "a", "topics": ["t"], "handler": print},
            "outermost decorator": print,
            "positional argument": {"name": "b", "topics": ["t"], "handler": first},
        }.items():
            with self.subTest(text):
                self.assertRaisesRegex((TypeError, ValueError), text, self.work, first, second)
