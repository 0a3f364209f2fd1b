"""How schedules are declared. test/clients/contract checks when their runs arrive."""

import unittest
from datetime import UTC, datetime
from zoneinfo import ZoneInfo

from django.core.management import CommandError, call_command
from django.db import connections
from django.test import override_settings
from drivers import admin
from pydantic import BaseModel
from test_give_up import as_async, work, work_async
from test_topic_handlers import ATOMIC, Step
from test_worker import setUpModule  # noqa: F401 (unittest calls setUpModule)

from postrider import Run, Topic, WorkerError
from postrider.django.management.commands.postrider_work import Command
from postrider.testing import drain, reset


class Model(BaseModel):
    at: datetime


def nothing(*arguments):
    pass


nine = Topic("cron.nine", Run).handle_without_tx("nine", cron="0 9 * * *")(nothing)


class DjangosTimeZone(unittest.TestCase):
    def test_a_schedule_needs_its_zone_wherever_it_is_declared(self):
        raw = {"name": "nine", "topics": ["cron.nine"], "handler": nothing, "cron": "0 9 * * *"}
        both = r'handler nine: .*\(its default\): add time_zone="America/Chicago" for local time, or time_zone="UTC"'
        self.assertRaisesRegex(ValueError, both, work, nine)
        self.assertRaisesRegex(ValueError, both, work, raw | {"time_zone": ""})
        self.assertRaisesRegex(ValueError, both, work, **raw)
        self.assertRaisesRegex(ValueError, both, work_async, raw | {"handler": as_async(nothing)})
        self.assertRaisesRegex(CommandError, both, call_command, Command(), "test_cron.nine", once=True)
        with ATOMIC():
            self.assertRaisesRegex(ValueError, both, drain, connections["admin"], nine)
            for zone in ("America/Chicago", "UTC"):
                drain(connections["admin"], raw | {"time_zone": zone})

    def test_only_utc_is_no_choice(self):
        with ATOMIC():
            for zone in ("UTC", "Etc/UTC", "GMT"):
                with override_settings(TIME_ZONE=zone):
                    drain(connections["admin"], nine)
            for zone, advice in {"Europe/London": 'add time_zone="Europe/London"', None: "add a place"}.items():
                with override_settings(TIME_ZONE=zone):
                    self.assertRaisesRegex(ValueError, advice, drain, connections["admin"], nine)


class Cron(unittest.TestCase):
    def setUp(self):
        self.enterContext(override_settings(TIME_ZONE="UTC"))

    def test_a_schedule_belongs_to_one_topic_and_type_and_a_single_run_enqueues_what_is_due(self):
        seen = {}

        def note(message):
            seen[message.topic] = (message.type, message.data)

        yearly = {"cron": "@yearly", "time_zone": ZoneInfo("Asia/Tokyo")}
        schedules = {
            Topic("cron.run", Run).event("new year", Run): yearly,
            Topic("cron.model", Model): yearly,
            Topic("cron.dict", dict): {"cron": "0 0 1 7 *"},
            Topic("cron.none", Step): {"cron": None},
        }

        def handlers(function):
            return [topic.handle_without_tx("cron", **options)(function) for topic, options in schedules.items()]

        work(*handlers(note))
        self.assertEqual(seen, {})
        admin("UPDATE postrider.cron SET reached = '2000-01-01'")
        work_async(*handlers(as_async(note)))
        at = seen["cron.run"][1].at
        self.assertEqual(at, datetime(at.year, 12, 31, 15, tzinfo=UTC))
        self.assertRegex(seen.pop("cron.dict")[1]["at"], r"^\d+-07-01T00:00:00Z$")
        self.assertEqual(seen, {"cron.run": ("new year", Run(at)), "cron.model": ("", Model(at=at))})
        reset(connections["admin"])  # or the next test's worker would make up for a missed time
        self.assertEqual(admin("SELECT topic FROM postrider.cron"), [])

    def test_drain_takes_handlers_with_cron(self):
        topic, seen = Topic("cron.drained", Run), []
        run = Run(datetime(2027, 1, 8, 2, tzinfo=UTC))
        typed = topic.handle("cron-typed", cron="* * * * *")(lambda tx, message: seen.append(message.data))
        raw = {"name": "cron-raw", "topics": [topic.name], "handler": nothing, "cron": "* * * * *"}
        with ATOMIC():
            topic.enqueue(connections["admin"], None, run)
            self.assertEqual(drain(connections["admin"], typed, raw), 2)
            self.assertEqual(drain(connections["admin"], **raw | {"name": "cron-keywords"}), 1)
        self.assertEqual(seen, [run])

    def test_mistakes_stop_the_start(self):
        def purge(data=Run, **options):
            return Topic("cleanup", data).handle("purge", **options)(nothing)

        raw = {"name": "raw", "topics": ["cleanup"], "handler": nothing}
        for text, options in {
            "cron must be a str": {"cron": 3},
            "time_zone needs cron": {"time_zone": "UTC"},
            "time_zone must be a str or a ZoneInfo": {"cron": "@daily", "time_zone": UTC},
        }.items():
            with self.subTest(text):
                self.assertRaisesRegex(TypeError, f"handler purge: {text}", purge, **options)
                self.assertRaisesRegex(TypeError, f"handler raw: {text}", work, raw | options)
                self.assertRaisesRegex(TypeError, f"handler raw: {text}", work, **raw, **options)
        self.assertRaisesRegex(TypeError, "cron belongs to one handler", work, purge(), cron="@daily")
        with self.assertRaisesRegex(ValueError, r'purge has cron, .*:00Z"\}: .* postrider.Run.*field name is missing'):
            work(purge(Step, cron="@daily"))
        for text, handlers in {
            'handler "purge": cron expression "": it needs 5 fields': [purge(cron="")],
            'handler "purge": time_zone: time zone "Berlin" is unknown': [purge(cron="@daily", time_zone="Berlin")],
            'write "0 8 . . WED" if Sunday is 0': [purge(cron="0 8 ? * 3")],
            'time_zone: time zone "EST" is not a place: write "America': [purge(cron="@daily", time_zone="EST")],
            'two schedules, .* "purge" and .* "raw"': [purge(cron="@daily"), raw | {"cron": "@hourly"}],
            'handler "raw": cron needs exactly one topic': [raw | {"topics": ["a", "b"], "cron": "@daily"}],
        }.items():
            with self.subTest(text), self.assertLogs("postrider", "ERROR"):
                self.assertRaisesRegex(WorkerError, text, work, *handlers)
