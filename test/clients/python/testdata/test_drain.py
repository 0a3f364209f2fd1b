"""postrider.testing."""

from datetime import UTC, datetime, timedelta

import django.test
import drivers
from django.db import connections, transaction
from test_database import NEVER, Failure, fail, rolled_back

import postrider
from postrider import Message
from postrider.testing import adrain, drain


class Drain(django.test.TestCase):
    databases = {"admin"}

    def drain(self, *messages, **options):
        seen = []
        with transaction.atomic(using="admin"):
            postrider.enqueue(connections["admin"], messages)
        worker = {"name": "billing", "topics": ["**"], "handler": lambda tx, m: seen.append(m.topic), **options}
        return drain(connections["admin"], **worker), seen

    def test_each_matching_message_is_handled_once_for_each_name(self):
        messages = [Message(topic, 0, key=1) for topic in ("a.b", "a.b.c", "axb", "c.d.e", "c")]
        self.assertEqual(self.drain(*messages, topics=["a.*", "c.**"], concurrency=2), (2, ["a.b", "c.d.e"]))
        self.assertEqual(self.drain(), (3, ["a.b.c", "axb", "c"]))
        self.assertEqual(self.drain(name="shipping", topics="c"), (1, ["c"]))

    def test_several_handlers_get_their_topics_and_each_others_messages(self):
        def bill(tx, message):
            seen.append(("billing", message.topic))
            postrider.enqueue(tx, Message("invoices", 0))

        seen = []
        mail = {"name": "mail", "topics": ["**"], "handler": lambda tx, m: seen.append(("mail", m.topic))}
        billing = {"name": "billing", "topics": ["orders"], "handler": bill, "timeout": timedelta(1)}
        with transaction.atomic(using="admin"):
            postrider.enqueue(connections["admin"], Message("orders", 0))
        self.assertEqual(drain(connections["admin"], mail, billing), 3)
        self.assertEqual(seen, [("mail", "orders"), ("billing", "orders"), ("mail", "invoices")])

    def test_only_due_messages_are_handled(self):
        at = datetime.now(UTC) + timedelta(1)
        self.assertEqual(self.drain(Message("late", 0, not_before=at), Message("early", 0, expires=at)), (1, ["early"]))
        self.assertEqual(self.drain(name="shipping", now=at), (1, ["late"]))

    def test_a_failure_propagates_and_is_undone(self):
        self.assertRaises(Failure, self.drain, NEVER, handler=lambda tx, m: (postrider.enqueue(tx, NEVER), fail()))
        self.assertEqual(self.drain(), (1, ["never"]))

    def test_endless_follow_ups_end(self):
        with self.assertRaisesRegex(RuntimeError, "100 rounds"):
            self.drain(NEVER, handler=lambda tx, m: postrider.enqueue(tx, NEVER))

    def test_async_with_follow_ups(self):
        async def count_down(tx, m):
            if m.json():
                await postrider.aio.enqueue(tx, Message("never", m.json() - 1))

        driver = drivers.AsyncSessionOnAsyncpg("admin")
        self.addCleanup(driver.disconnect)
        with rolled_back(driver) as tx:
            driver.enqueue(tx, Message("never", 2))
            self.assertEqual(drivers.wait(adrain(tx, name="billing", topics=["never"], handler=count_down)), 3)
