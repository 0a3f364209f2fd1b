"""Tests of the task backend and postrider_work, for Django's runner."""

import io
import json
import subprocess
import sys
import tempfile
from datetime import UTC, datetime, timedelta
from importlib import import_module
from pathlib import Path
from unittest import mock

import django
from asgiref.sync import sync_to_async
from django.conf import settings
from django.core import checks
from django.core.management import CommandError, call_command
from django.db import connection, connections, transaction
from django.test import SimpleTestCase, TestCase, TransactionTestCase, modify_settings, override_settings
from django.utils import timezone
from store import tasks
from store.models import Note, orders, publish, refunds

import postrider
from postrider.django import database_url, find_handlers
from postrider.testing import Clock, drain

if django.VERSION >= (6,):
    from django.tasks import signals, task_backends
    from django.tasks.exceptions import InvalidTask
else:
    from django_tasks import signals, task_backends
    from django_tasks.exceptions import InvalidTaskError as InvalidTask


def backend(**entries):
    return override_settings(TASKS={"default": settings.TASKS["default"] | entries})


def notes():
    return sorted(Note.objects.values_list("text", flat=True))


def work(*arguments):
    call_command("postrider_work", "--once", *arguments, stdout=io.StringIO())
    return notes()


def work_without_database():
    with mock.patch("postrider._work.run"), mock.patch("postrider.django._checks.compare_tables", return_value=[]):
        call_command("postrider_work", "--once", stdout=io.StringIO())


def declaring(name, topic="orders"):
    return f"from store.models import {topic}\n@{topic}.handle_without_tx({name!r})\ndef handle(message): pass"


def listed(state, *flags):
    command = ["postrider", "list", "--db", database_url(), "--state", state, "--json", *flags]
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout


def enqueue_by_path(path):
    payload = {"task": path, "queue": "default", "args": [], "kwargs": {}}
    with transaction.atomic():
        postrider.enqueue(connection, postrider.Message("tasks.default", payload))


def receive(test, signal, function):
    signal.connect(function, weak=False)
    test.addCleanup(signal.disconnect, function)


class Worker(TransactionTestCase):
    def test_tasks_commit_with_the_caller(self):
        tasks.write.enqueue("alone", suffix="!")
        with transaction.atomic():
            tasks.write.enqueue("committed")
        with transaction.atomic():
            tasks.write.enqueue("rolled back")
            transaction.set_rollback(True)
        tasks.write.using(run_after=timezone.now() + timedelta(hours=1)).enqueue("later")
        tasks.write_async.enqueue("async")
        self.assertEqual(work(), ["alone!", "async", "committed"])

    def test_tasks_of_one_queue_run_at_the_same_time(self):
        tasks.meet.enqueue()
        tasks.meet.enqueue()
        self.assertEqual(work("--queue", "default"), ["met", "met"])

    def test_the_relay_gets_the_worker_setting(self):
        with override_settings(POSTRIDER={"WORKER": {"settings": {"lease": "soon"}}}), self.assertLogs("postrider"):
            self.assertRaisesRegex(CommandError, "lease", work)

    def test_attempts_and_failures(self):
        finished = []
        receive(self, signals.task_finished, lambda task_result, **_: finished.append(task_result))
        failing, rejected, snoozed = tasks.fail.enqueue(99), tasks.reject.enqueue(), tasks.snooze.enqueue()
        with self.assertLogs(level="ERROR"):
            for _ in range(20):  # a run can end before a retry is due
                work("--queue", "default")
                if len(notes()) >= 3:
                    break
        self.assertEqual(notes(), [f"attempt {n}, atomic: False" for n in (1, 2, 3)])
        for result, want in (failing, ["READY", "READY", "FAILED"]), (rejected, ["FAILED"]), (snoozed, ["READY"]):
            self.assertEqual([seen.status for seen in finished if seen.id == result.id], want)
        failed = listed("failed", "--type", "store.tasks.fail")
        self.assertIn(failing.id, failed)
        self.assertNotIn(rejected.id, failed)

    @backend(OPTIONS={"max_attempts": 1})
    def test_an_unknown_task_waits_for_a_newer_worker(self):
        result = tasks.write.enqueue("new")
        with mock.patch.dict(vars(tasks)), self.assertLogs("postrider", "WARNING") as logs:
            del tasks.write
            self.assertEqual(work("--queue", "default"), [])
        self.assertIn("store.tasks.write", logs.output[0])
        self.assertIn(result.id, listed("retrying"))
        with connection.cursor() as cursor:  # as if it were far back in a large backlog
            if connection.vendor == "postgresql":
                cursor.execute("UPDATE postrider.parked SET due_at = due_at + interval '1 hour'")
            else:
                cursor.execute("UPDATE postrider_parked SET due = due + 3600000000")
        self.assertEqual(work("--queue", "default"), ["new"])

    def test_all_kinds_of_handler_are_found(self):
        publish(orders, 1)
        want = ["audit 1", "bill 1", "count 1, atomic: True", "mail 1, atomic: False", "receipt 1"]
        self.assertEqual(work(), want)

    def test_a_subset_keeps_the_handlers_of_one_name_together(self):
        publish(orders, 1)
        publish(refunds, 1)
        tasks.write.using(queue_name="mail").enqueue("letter")
        self.assertEqual(work("store.handlers.bill", "--queue", "mail"), ["bill 1", "letter", "refund 1"])


class InATestCase(TestCase):
    def drain(self, **options):
        drain(connection, *find_handlers(), **options)
        return notes()

    def test_handlers_and_their_tasks(self):
        publish(orders, 1)
        self.assertEqual([text.split()[0] for text in self.drain()], ["audit", "bill", "count", "mail", "receipt"])

    async def test_aenqueue(self):
        await tasks.write_async.aenqueue("async")
        self.assertEqual(await sync_to_async(self.drain)(), ["async"])

    def test_run_after(self):
        for use_tz in True, False:
            with self.subTest(use_tz), override_settings(USE_TZ=use_tz, TIME_ZONE="Asia/Tokyo"):
                text, clock = f"aware: {use_tz}", Clock()
                tasks.write.using(run_after=timezone.now() + timedelta(hours=2)).enqueue(text)
                clock.advance(timedelta(hours=1))
                self.assertNotIn(text, self.drain(clock=clock))
                clock.advance(timedelta(hours=2))
                self.assertIn(text, self.drain(clock=clock))

    @backend(OPTIONS={})
    def test_a_task_has_ten_attempts(self):
        failures = []
        tasks.fail.enqueue(99)
        with self.assertLogs(level="ERROR"):
            self.assertEqual(len(self.drain(failures=failures)), 10)
        self.assertEqual([str(error) for error in failures], ["not yet"])

    def test_signals(self):
        seen = []
        for signal in signals.task_enqueued, signals.task_started, signals.task_finished:
            receive(self, signal, lambda task_result, **_: seen.append((task_result.id, task_result.status)))
        receive(self, signals.task_finished, lambda **_: 1 / 0)
        result = tasks.write.enqueue("once")
        with self.assertLogs("django.dispatch", "ERROR"):
            self.assertEqual(self.drain(), ["once"])
        self.assertEqual(seen, [(result.id, status) for status in ("READY", "RUNNING", "SUCCESSFUL")])

    def test_only_tasks_run(self):
        for path in "store.tasks.plain", "store.tasks.Note", "this.s", "os.abort", "django.__main__.x", ".a", "a":
            with self.subTest(path), transaction.atomic(), self.assertLogs("postrider", "WARNING"):
                enqueue_by_path(path)
                self.assertRaises(postrider.Snooze, self.drain)
                self.assertEqual(notes(), [])
                transaction.set_rollback(True)
        self.assertFalse({"this", "django.__main__"} & sys.modules.keys())

    def test_an_unknown_task_fails_after_an_hour(self):
        enqueue_by_path("store.tasks.removed")
        with mock.patch("postrider.django._task_run.datetime") as clock:
            clock.now.return_value = datetime.now(UTC) + timedelta(hours=2)
            self.assertRaisesRegex(LookupError, "store.tasks.removed", self.drain)

    def test_unfinished_work_is_an_error(self):
        tasks.forget_to_await.enqueue()
        with self.assertRaisesRegex(TypeError, "work is not done"):
            self.drain()

    def test_what_is_refused_writes_nothing(self):
        self.assertRaisesRegex(InvalidTask, "priority", tasks.write.using, priority=1)
        self.assertRaisesRegex(InvalidTask, "Queue", tasks.write.using, queue_name="unknown")
        self.assertRaisesRegex(InvalidTask, "store.tasks.plain", tasks.misnamed.enqueue)
        with transaction.atomic():
            for argument in float("nan"), {1: 2}, "\ud800", object():
                self.assertRaises((TypeError, ValueError), tasks.write.enqueue, argument)
            self.assertEqual(postrider.enqueued(connection), [])
        self.assertFalse(task_backends["default"].supports_get_result)
        self.assertRaises(NotImplementedError, tasks.write.enqueue("a").refresh)

    def test_arguments_must_fit_the_task(self):
        self.assertRaisesRegex(TypeError, "store.tasks.write.*'text'", tasks.write.enqueue)
        self.assertRaisesRegex(TypeError, "too many", tasks.fail.enqueue, 1, 2)
        self.assertRaisesRegex(TypeError, r"using\(queue_name=", tasks.write.enqueue, "a", queue_name="mail")
        self.assertRaisesRegex(TypeError, r"using\(run_after=", tasks.write.enqueue, "a", run_after=timezone.now())
        self.assertEqual(postrider.enqueued(connection), [])

    def test_drain_explains_a_task(self):
        self.assertRaisesRegex(TypeError, "find_handlers", drain, connection, tasks.write)

    def test_a_single_run_cannot_see_an_open_transaction(self):
        self.assertRaisesRegex(CommandError, "drain", work)

    def test_stored_form(self):
        two = override_settings(TASKS=settings.TASKS | {"bulk": settings.TASKS["default"]})
        with two:
            tasks.write.using(backend="bulk", queue_name="mail").enqueue("a", suffix="b")
            self.assertEqual(self.drain(), ["ab"])
        (message,) = postrider.enqueued(connection)
        self.assertEqual((message.topic, message.type, message.headers), ("tasks.bulk.mail", "store.tasks.write", {}))
        self.assertFalse(message.key, "with a key, a failed task would block the later ones")
        want = {"task": "store.tasks.write", "queue": "mail", "args": ["a"], "kwargs": {"suffix": "b"}}
        self.assertEqual(json.loads(message.payload), want)

    def test_any_queue_name_survives_a_later_list(self):
        with backend(QUEUES=[]):
            tasks.write.using(queue_name="any name").enqueue("one")
            self.assertEqual(self.drain(), ["one"])
            tasks.write.using(queue_name="any name").enqueue("two")
        self.assertEqual(self.drain(), ["one", "two"])


class OtherDatabase(TransactionTestCase):
    databases = {"default", "other"}

    @backend(OPTIONS={"database": "other"})
    def test_a_backend_uses_its_own_database(self):
        with transaction.atomic(using="other"):
            tasks.write.enqueue("rolled back")
            transaction.set_rollback(True, using="other")
        tasks.write.enqueue("committed")
        self.assertRaisesRegex(CommandError, "no queue 'default'", work, "--queue", "default")
        self.assertEqual(work("--database", "other", "--queue", "default"), ["committed"])


class Configuration(SimpleTestCase):
    def ids(self):
        return [message.id for message in checks.run_checks()]

    def install(self, files):
        """Add an app that has these files."""
        root = self.enterContext(tempfile.TemporaryDirectory())
        for name, text in {"__init__.py": "", **files}.items():
            file = Path(root, "extra", name)
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(text)
        self.enterContext(mock.patch.object(sys, "path", [root, *sys.path]))
        self.enterContext(mock.patch.dict(sys.modules))
        self.enterContext(modify_settings(INSTALLED_APPS={"append": "extra"}))

    def test_checks(self):
        self.assertEqual(self.ids(), [])
        for entries in [
            {"OPTIONS": {"MAX_ATTEMPTS": 3}},
            {"OPTIONS": {"max_attempts": 0}},
            {"OPTIONS": {"database": "unknown"}},
            {"OPTIONS": []},
            {"OPTIONS": {"give_up": print}},
            {"OPTIONS": {"cron": "@daily"}},
            {"OPTIONS": {"ignore": ["*"]}},
            {"QUEUES": ["default", "a queue"]},
        ]:
            with self.subTest(entries), backend(**entries):
                self.assertEqual(self.ids(), ["postrider.E002"])
        for worker in (
            [],
            {"once": True},
            {"shutdown_timeout": "5s"},
            {"middleware": "a.b"},
            {"settings": {"schema": "other"}},
        ):
            with self.subTest(worker), override_settings(POSTRIDER={"WORKER": worker}):
                self.assertEqual(self.ids(), ["postrider.E001"])
        with mock.patch.object(connections["default"], "vendor", "oracle"):
            self.assertEqual(self.ids(), ["postrider.W006"])
        with modify_settings(INSTALLED_APPS={"remove": "postrider.django"}):
            self.assertEqual([error.id for error in task_backends["default"].check()], ["postrider.E003"])

    def test_an_import_error_is_not_swallowed(self):
        self.install({"handlers.py": "\nimport missing_library"})
        self.assertRaisesRegex(CommandError, r"missing_library.*handlers.py, line 2", work)

    def test_a_package_of_handlers(self):
        files = {"handlers/a.py": declaring("a"), "handlers/deep/b.py": declaring("b")}
        self.install({"handlers/__init__.py": "", "handlers/tests.py": "1 / 0", **files})
        self.assertLessEqual({"a", "b"}, {getattr(handler, "name", None) for handler in find_handlers()})

    def test_handlers_beside_models_and_tasks(self):
        self.install({"models.py": declaring("a"), "tasks.py": declaring("b")})
        self.assertLessEqual({"a", "b"}, {getattr(handler, "name", None) for handler in find_handlers()})

    def test_lazy_imports(self) -> None:
        files = {"billing.py": declaring("a"), "tasks/mail.py": declaring("b"), "pdf.py": "import missing_library"}
        handlers = "lazy import missing_library\nlazy from .billing import handle\nlazy from .pdf import render"
        self.install({"handlers.py": handlers, "tasks/__init__.py": "lazy from .mail import orders", **files})
        with self.assertLogs("postrider", "WARNING"):
            self.assertLessEqual({"a", "b"}, {getattr(handler, "name", None) for handler in find_handlers()})

    def test_a_handler_that_cannot_be_imported_is_not_skipped(self) -> None:
        broken = "import missing_library\n" + declaring("a")
        for files, error in [
            ({"tasks.py": broken}, "missing_library.*tasks.py"),
            ({"handlers.py": "lazy from .billing import handle", "billing.py": broken}, "missing_library.*billing.py"),
            ({"handlers.py": "lazy from .biling import handle"}, "extra.biling"),
        ]:
            with self.subTest(error):
                self.install(files)
                self.assertRaisesRegex(CommandError, error, work_without_database)
            self.doCleanups()

    def test_tasks_for_another_queue_are_skipped(self) -> None:
        self.install({"tasks.py": "import missing_library"})
        with self.assertLogs("postrider", "WARNING") as logs:
            work_without_database()
        self.assertRegex(logs.output[0], "extra.tasks.*missing_library")

    def test_a_handler_that_would_not_run_is_refused_unless_it_is_a_tests(self) -> None:
        self.install({"views.py": declaring("a"), "tests.py": declaring("b"), "handlers.py": ""})
        import_module("extra.tests")
        work_without_database()
        import_module("extra.views")
        with self.assertRaisesRegex(CommandError, "extra.views.handle would not run") as caught:
            work_without_database()
        exec(str(caught.exception).split("`")[-2], vars(import_module("extra.handlers")))
        work_without_database()

    def test_a_handler_that_a_view_passes_to_once_needs_no_worker(self) -> None:
        view = "\ndef receive(message):\n    postrider.once(connections['default'], str('a'), message, handle)\n"
        self.install({"views.py": declaring("a") + view})
        import_module("extra.views")
        work_without_database()

    def test_a_route_does_not_run_without_one_of_its_handlers(self):
        self.install({"views.py": declaring("mail", topic="refunds")})
        import_module("extra.views")
        self.assertRaisesRegex(CommandError, "extra.views.handle is part of the route", work_without_database)

    def test_a_decorated_handler_is_not_missed(self):
        text = "from django.db import transaction\nfrom store import handlers\nmail = transaction.atomic(handlers.mail)"
        self.install({"handlers.py": text})
        self.assertRaisesRegex(CommandError, "extra.handlers.mail would never run", work)

    def test_wrong_arguments(self):
        self.assertRaisesRegex(CommandError, "it has default, mail", work, "--queue", "male")
        self.assertRaisesRegex(CommandError, "has no handlers", work, "store.models")
        self.assertRaisesRegex(CommandError, "expected a module", work, "store.tasks.write")
        self.assertRaisesRegex(CommandError, "call_command", call_command, "postrider_work", "--reload")
        with override_settings(POSTRIDER={"WORKER": {"middleware": ["store.missing"]}}):
            self.assertRaisesRegex(CommandError, r'"middleware"\]: cannot import .store.missing', work)
        with override_settings(TASKS={}, INSTALLED_APPS=["postrider.django"]):
            self.assertRaisesRegex(CommandError, "found no handlers and no tasks", work)
