"""Tests of what a task gets from other code: its arguments, and its connection."""

import functools
from datetime import UTC, datetime, timedelta
from unittest import mock

from django.db import IntegrityError, connection, transaction
from django.test import TestCase, TransactionTestCase
from store import tasks
from store.models import note, orders, publish
from store.tasks import task
from task_cases import backend, listed, notes, work

import postrider
from postrider.django import find_handlers
from postrider.testing import drain


def supplying_text(function):
    @functools.wraps(function)
    def supply(**kwargs):
        return function("supplied", **kwargs)

    return supply


@task
@transaction.atomic
def write_atomically(text: OnlyForTypeCheckers):  # noqa: F821
    note(text)


@task
@supplying_text
def write_supplied(text, suffix=""):
    note(text + suffix)


def adding_one(function):
    @functools.wraps(function)
    def add():
        return function("supplied") + 1

    return add


@task
@adding_one
def fail_afterwards(text):
    return text


def locking(function):
    @functools.wraps(function)
    def lock(*args, **kwargs):
        (lambda text: text)(*args, **kwargs)  # computes the key
        return function(*args, **kwargs)

    return lock


@task
@locking
def write_locked(text):
    note(text)


@task
def call_wrongly():
    note()


@task
def execute(sql):
    with connection.cursor() as cursor:
        cursor.execute(sql)


def note_and_change_session():
    with connection.cursor() as cursor:
        cursor.execute("SHOW search_path")
        note("changed" if "tenant" in cursor.fetchone()[0] else "new")
        cursor.execute("SET search_path = tenant, public")


@task
def change_session():
    note_and_change_session()


def enqueue_from_other_code(task, *args, **kwargs):
    payload = {"task": task.module_path, "queue": "default", "args": args, "kwargs": kwargs}
    with transaction.atomic():
        return postrider.enqueue(connection, postrider.Message("tasks.default", payload))


class Worker(TransactionTestCase):
    @backend(OPTIONS={"max_attempts": 1})
    def test_a_new_argument_waits_for_a_newer_worker(self):
        id = enqueue_from_other_code(tasks.write, "a", urgent=True)
        with self.assertLogs("postrider", "WARNING") as logs:
            work("--queue", "default")
        self.assertRegex(logs.output[0], "store.tasks.write.*urgent")
        self.assertIn(str(id), listed("retrying"))

    @backend(OPTIONS={"concurrency": 1})
    def test_a_task_inherits_no_session(self):
        for _ in range(2):
            change_session.enqueue()
        self.assertEqual(work("--queue", "default"), ["new", "new"])

    @backend(OPTIONS={"concurrency": 1})
    def test_conn_max_age_keeps_the_connection(self):
        for _ in range(2):
            change_session.enqueue()
        with mock.patch.dict(connection.settings_dict, CONN_MAX_AGE=None):
            self.assertEqual(work("--queue", "default"), ["changed", "new"])

    def test_a_handler_inherits_no_session(self):
        for _ in range(2):
            publish(orders, 1)
        self.assertEqual(work("store.test_handlers.change_session"), ["new", "new"])

    def test_what_a_failing_handler_calls_commits_once(self) -> None:
        publish(orders, 1)
        with self.assertLogs("postrider"):
            for _ in range(20):  # a run can end before a retry is due
                if work("store.test_handlers.fail_twice", "--queue", "default"):
                    break
        self.assertEqual(work("--queue", "default"), ["async", "atomic", "task", "task of async code"])


class InATestCase(TestCase):
    def drain(self):
        drain(connection, *find_handlers())

    def check(self, error, task, *args, **kwargs):
        with self.subTest(task.name, args=args, kwargs=kwargs), transaction.atomic():
            enqueue_from_other_code(task, *args, **kwargs)
            with mock.patch("postrider.django._task_run.log"), self.assertRaises(error):
                self.drain()
            transaction.set_rollback(True)

    def test_arguments_that_do_not_fit_wait(self):
        for function in tasks.write, tasks.write_async, tasks.fail, write_atomically, write_supplied, write_locked:
            self.check(postrider.Snooze, function, "a", language="de")
            self.check(postrider.Snooze, function, "a", "b", "c")
        self.check(postrider.Snooze, tasks.write)
        self.check(postrider.Snooze, write_supplied, "a")

    def test_they_wait_only_for_an_hour(self):
        with mock.patch("postrider.django._task_run.datetime") as clock:
            clock.now.return_value = datetime.now(UTC) + timedelta(hours=2)
            self.check(TypeError, tasks.write, "a", language="de")

    def test_a_type_error_inside_a_task_does_not_wait(self):
        self.check(TypeError, call_wrongly)
        self.check(TypeError, tasks.write, "a", suffix=1)
        self.check(TypeError, write_supplied, suffix=1)
        self.check(TypeError, fail_afterwards)

    def test_a_decorator_may_supply_arguments(self):
        write_supplied.enqueue(suffix="!")
        self.drain()
        self.assertEqual(notes(), ["supplied!"])

    def test_an_argument_that_contains_itself(self):
        argument = []
        argument.append(argument)
        self.assertRaisesRegex(ValueError, "store.tasks.write.*nested too deeply", tasks.write.enqueue, argument)

    def test_a_deferred_constraint_fails_a_task(self):
        with transaction.atomic():
            execute.call("CREATE TABLE replies (note int REFERENCES store_note DEFERRABLE INITIALLY DEFERRED)")
            execute.enqueue("INSERT INTO replies VALUES (-1)")
            self.assertRaises(IntegrityError, self.drain)
            transaction.set_rollback(True)
