"""postrider.testing."""

from datetime import UTC, datetime, timedelta

import django.test
import drivers
from django.db import connections, transaction
from test_database import NEVER, Failure, fail, rolled_back
from vectors import VECTORS

import postrider
from postrider import Message, Topic
from postrider.testing import Clock, adrain, drain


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


class DrainTopics(django.test.TestCase):
    databases = {"admin"}

    def setUp(self):
        self.tx, self.topic, self.seen = connections["admin"], Topic("never", dict), []

    def send(self, *names, key="k", topic=None, **fields):
        with transaction.atomic(using="admin"):
            for name in names:
                (topic or self.topic).enqueue(self.tx, key, {"name": name}, **fields)

    def note(self, message):
        self.seen.append((message.data["name"], message.attempt, message.last_attempt))
        if message.data["name"] == "poison":
            fail()

    def names(self):
        return [name for name, *_ in self.seen]

    def test_each_kind_gets_its_events_once(self):
        refunds = self.topic.event("refund", dict)
        self.send("a", "b", "c")
        self.send("d", topic=refunds)
        handlers = [
            refunds.handle("billing", ignore=[""])(lambda tx, m: self.seen.append(m.data["name"])),
            refunds.handle_without_tx("mail", ignore=["*"])(lambda m: self.seen.append(len(self.tx.atomic_blocks))),
            self.topic.handle_batch("stats", batch_size=2, ignore=["refund"])(lambda tx, ms: self.seen.append(len(ms))),
        ]
        self.assertEqual([drain(self.tx, *handlers) for _ in range(2)], [5, 0])
        self.assertEqual(self.seen, [2, 1, "d", len(self.tx.atomic_blocks)])
        self.send("e", topic=Topic("never", dict, type="created"))
        missing = r'no function for topic "never", type "created": .* ignore=\["created"\]'
        self.assertRaisesRegex(ValueError, missing, drain, self.tx, *handlers)

    def test_a_batch_calls_each_function_on_consecutive_messages_of_its_type(self):
        refunds, notes = self.topic.event("refund", dict), self.topic.event("note", dict)
        for name, topic in zip("abcde", [self.topic, notes, self.topic, refunds, self.topic], strict=True):
            self.send(name, topic=topic)
        declare = self.topic.handle_batch("stats", ignore=["note"])
        stats = declare(lambda tx, ms: self.seen.append([m.data["name"] for m in ms]))
        drain(self.tx, stats, refunds.handle_batch("stats")(lambda tx, ms: self.seen.append(len(ms))))
        self.assertEqual(self.seen, [["a", "c"], 1, ["e"]])

    def test_retries_run_up_to_the_last_attempt(self):
        self.send("poison", "next")
        mail, failures = self.topic.handle_without_tx("mail", max_attempts=2, on_failure="release")(self.note), []
        self.assertRaises(Failure, drain, self.tx, mail)
        self.seen.clear()
        self.assertEqual(drain(self.tx, mail, failures=failures), 1)
        self.assertEqual(self.seen, [("poison", 1, False), ("poison", 2, True), ("next", 1, False)])
        self.assertEqual([type(error) for error in failures], [Failure])

    def test_a_batch_is_split_around_a_poison_message(self):
        self.send("a", "poison", "b")
        declare = self.topic.handle_batch("stats", max_attempts=1, on_failure="release")
        stats = declare(lambda tx, ms: list(map(self.note, ms)))
        failures = []
        self.assertEqual((drain(self.tx, stats, failures=failures), len(failures)), (2, 1))
        self.assertEqual(self.names(), ["a", "poison", "a", "poison", "b"])
        self.assertEqual([last for *_, last in self.seen], [False, False, True, True, True])

    def test_a_clock_makes_snoozes_and_delays_due_and_lets_messages_expire(self):
        @self.topic.handle("billing")
        def bill(tx, message):
            self.note(message)
            if len(self.seen) == 1:
                raise postrider.Snooze(timedelta(hours=2))

        in_an_hour, clock = datetime.now(UTC) + timedelta(hours=1), Clock()
        self.send("snoozed")
        self.send("expired", expires=in_an_hour)
        self.send("delayed", key="other", not_before=in_an_hour)
        for expected in ["snoozed"], ["snoozed", "delayed"], ["snoozed", "delayed", "snoozed"]:
            drain(self.tx, bill, clock=clock)
            self.assertEqual(self.seen, [(name, 1, False) for name in expected])
            clock.advance(timedelta(hours=1))

    def test_a_scheduled_message_takes_its_place_in_the_key_without_a_drain_at_its_time(self):
        clock = Clock()
        self.send("scheduled", not_before=datetime.now(UTC) + timedelta(hours=1))
        self.send("before")
        clock.advance(timedelta(hours=2))
        self.send("after")
        drain(self.tx, self.topic.handle_without_tx("mail")(self.note), clock=clock)
        self.assertEqual(self.names(), ["before", "scheduled", "after"])

    def test_durations_can_be_seconds(self):
        self.send("a")
        self.assertEqual(drain(self.tx, self.topic.handle_without_tx("mail")(self.note), timeout=0.5), 1)
        self.assertEqual(postrider.Snooze(1.5).delay, timedelta(seconds=1.5))
        for delay in True, "1", float("nan"), 1e30:
            self.assertRaisesRegex(TypeError, "number of seconds", postrider.Snooze, delay)

    def test_async_handlers_of_each_kind(self):
        async def note(*arguments):
            self.seen.append(len(arguments))

        driver = drivers.Asyncpg("admin")
        self.addCleanup(driver.disconnect)
        handlers = [
            self.topic.handle("a")(note),
            self.topic.handle_without_tx("b")(note),
            self.topic.handle_batch("c")(note),
        ]
        with rolled_back(driver) as tx:
            for _ in range(2):
                drivers.wait(self.topic.aenqueue(tx, 1, {}))
            self.assertEqual([drivers.wait(adrain(tx, *handlers)) for _ in range(2)], [6, 0])
        self.assertEqual(self.seen, [2, 1, 2, 2, 1])


class LikeTheRelay(django.test.TestCase):
    """Runs the section "helpers" of clients/vectors.json."""

    databases = {"admin"}

    def test_each_scenario(self):
        self.assertGreater(len(VECTORS["helpers"]), 10)
        for index, case in enumerate(VECTORS["helpers"]):
            with self.subTest(case["name"]):
                self.play(Topic(f"scenario{index}", str), case)

    def play(self, topic, case):
        outcomes = {names: iter(listed) for names, listed in case.get("outcomes", {}).items()}
        errors = {"error": Failure, "permanent": postrider.PermanentError, "snooze": lambda _: postrider.Snooze(1200)}

        def handle(tx, messages):
            names, failure = " ".join(m.data for m in messages), messages[0].failure
            outcome = next(outcomes.get(f"give up {names}" if failure else names, iter([])), "ok")
            attempts = [f"{m.data} #{m.attempt}{' last' if m.last_attempt else ''}" for m in messages]
            if failure:
                attempts.append(f"given up as {failure.state}")
            calls.append(f"{', '.join(attempts)}: {outcome}")
            if outcome != "ok":
                raise errors[outcome](names)

        def handle_one(*arguments):
            handle(None, arguments[-1:])

        options = case["handler"] | {"give_up": handle_one if case["handler"].get("give_up") else None}
        if "batch_size" in options:
            handler = topic.handle_batch("steps", **options)(handle)
        else:
            handler = topic.handle_without_tx("steps", **options)(handle_one)
        clock = Clock()
        for step in case["steps"]:
            calls, failures = [], []
            self.write(topic, step)
            clock.advance(timedelta(seconds=step.get("advance", 0)))
            drain(connections["admin"], handler, clock=clock, failures=failures)
            self.assertEqual(sorted(calls, key=lambda call: call[0]), step.get("calls", []), step)
            self.assertEqual([str(error.__cause__ or error) for error in failures], step.get("failed", []), step)

    def write(self, topic, step):
        tx, now = connections["admin"], datetime.now(UTC)
        fields = {"notBefore": "not_before", "expires": "expires", "latest": "latest"}
        with transaction.atomic(using="admin"):
            for action in "enqueue", "schedule":
                for m in step.get(action, []):
                    times = {fields[name]: now + timedelta(seconds=m[name]) for name in fields if name in m}
                    getattr(topic, action)(tx, m["name"][0].strip("_"), m["name"], **times)
            if "cancel" in step:
                topic.cancel(tx, step["cancel"])
