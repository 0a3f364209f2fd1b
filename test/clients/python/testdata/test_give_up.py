"""How give-up functions are declared, and what they get. test/clients/contract checks when they are called."""

import asyncio
import unittest
from datetime import UTC, datetime
from functools import partial

from django.db import connections
from drivers import admin
from test_topic_handlers import ATOMIC, Step, new_topic, send
from test_worker import URL, setUpModule  # noqa: F401 (unittest calls setUpModule)

import postrider
import postrider.aio
from postrider import Failure

FAILED = Failure("failed", "PermanentError: declined")
EXPIRED = Failure("expired", "the message expired before it was handled")


def decline(*arguments):
    last = arguments[-1]
    for message in last if isinstance(last, list) else [last]:
        if message.json()["name"] == "declined":
            raise postrider.PermanentError("declined")
        assert message.failure is None


def as_async(function):
    async def call(*arguments):
        function(*arguments)

    return call


def work(*handlers, **options):
    postrider.work(*handlers, database_url=URL, transaction=ATOMIC, once=True, **options)


def work_async(*handlers, **options):
    asyncio.run(postrider.aio.work(*handlers, database_url=URL, once=True, **options))


class GiveUp(unittest.TestCase):
    def test_each_kind_gets_the_message_alone_and_its_key_goes_on(self):
        for run, define in (work, lambda function: function), (work_async, as_async):
            with self.subTest(run.__name__):
                self.check_each_kind(run, define)

    def check_each_kind(self, run, define):
        topic = new_topic()
        seen = {kind: [] for kind in ("handle", "handle_without_tx", "handle_batch", "untyped")}

        def give_up(kind):
            return define(lambda *given: seen[kind].append((given[-1].data, given[-1].failure, given[-1].last_attempt)))

        send(topic, Step("declined"))
        with ATOMIC():
            topic.enqueue(connections["admin"], "k", Step("late"), expires=datetime.now(UTC))
        send(topic, Step("next"))
        *typed, _ = seen
        run(*(getattr(topic, kind)(topic.name + kind, give_up=give_up(kind))(define(decline)) for kind in typed))
        untyped = {"name": topic.name, "topics": [topic.name], "route": {"start": "beginning"}}
        run(**untyped, handler=define(decline), give_up=give_up("untyped"))
        for kind in typed:
            self.assertEqual(seen[kind], [(Step("declined"), FAILED, True), (Step("late"), EXPIRED, True)], kind)
        self.assertEqual(seen["untyped"], [(None, FAILED, True), (None, EXPIRED, True)])
        self.assertEqual(admin(f"SELECT count(*) FROM postrider.inbox WHERE consumer LIKE '{topic.name}%'"), [(12,)])

    def test_the_function_belongs_to_one_event_type(self):
        orders, seen = new_topic(), []
        refunds, notes = orders.event("refund", Step), orders.event("note", Step)
        for topic in orders, notes, refunds:
            send(topic, Step("declined"))
        work(
            orders.handle(orders.name, give_up=lambda tx, m: seen.append(("order", m.type)))(decline),
            refunds.handle(orders.name, give_up=lambda tx, m: seen.append(("refund", m.type)))(decline),
            notes.handle(orders.name, on_failure="release")(decline),
        )
        self.assertEqual(seen, [("order", ""), ("refund", "refund")])

    def test_mistakes_are_refused_before_a_message_needs_the_function(self):
        topic, awaited = new_topic(), as_async(decline)
        untyped = {"name": "a", "topics": ["t"], "handler": decline}
        for text, declare in {
            r"a: give_up must .* give_up\(tx, message\)": lambda: topic.handle_batch("a", give_up=lambda m: 0)(decline),
            r"one argument: give_up\(message\)": lambda: topic.handle_without_tx("a", give_up=lambda tx, m: 0)(decline),
            "give_up must be a function": lambda: topic.handle("a", give_up=True)(decline),
            "like its handler, with `def`": lambda: topic.handle("a", give_up=awaited)(decline),
            "like its handler, with `async def`": lambda: topic.handle("a", give_up=partial(decline))(awaited),
            "a: give_up must be defined like": lambda: work({**untyped, "give_up": awaited}),
            "give_up belongs to one handler": lambda: work(untyped, give_up=decline),
        }.items():
            with self.subTest(text):
                self.assertRaisesRegex(TypeError, text, declare)
