"""Tests for Django's runner, with POSTRIDER = {"SCHEMA": "Out box", "SHARDS": 2}."""

import threading
from datetime import timedelta
from unittest import mock

import handlers
from django.core import checks
from django.core.exceptions import ImproperlyConfigured
from django.core.management import CommandError, call_command
from django.db import connection, connections, transaction
from django.test import SimpleTestCase, TransactionTestCase, override_settings
from django.utils import timezone

import postrider
from postrider.django import database_url
from postrider.testing import drain

ONE, TWO = {}, {}


def ids(**options):
    return [message.id for message in checks.run_checks(**options) if not message.is_silenced()]


def execute(sql):
    with connection.cursor() as cursor:
        cursor.execute(sql)


def count(table):
    with connection.cursor() as cursor:
        cursor.execute(f'SELECT count(*) FROM "Out box".{table}')
        return cursor.fetchone()[0]


class Checks(SimpleTestCase):
    def test_routers(self):
        self.assertEqual(ids(), [])
        with override_settings(DATABASE_ROUTERS=[object()]):
            self.assertEqual(ids(), ["postrider.W001"])
            with override_settings(SILENCED_SYSTEM_CHECKS=["postrider.W001"]):
                self.assertEqual(ids(), [])

    def test_other_databases(self):
        for vendor, want in ("oracle", "postrider.W002"), ("mysql", "postrider.W003"):
            with mock.patch.object(connections["default"], "vendor", vendor):
                self.assertEqual(ids(), [want])

    def test_setting(self):
        for ignored in "a text", {"shards": 8}:
            with override_settings(POSTRIDER=ignored):
                self.assertEqual(ids(), ["postrider.W003"])
        for key, values in {"SHARDS": [0, 65, "8", True], "SCHEMA": ["", "pg_x", "ä" * 32, " a", "$a$", 1]}.items():
            for value in values:
                with self.subTest(value), override_settings(POSTRIDER={key: value}):
                    self.assertEqual(ids(), ["postrider.E001"])


class Options(SimpleTestCase):
    def test_options_of_the_call_must_agree(self):
        for key, one, two in [
            ("settings", {"settings": {"lease": "2s"}}, {"settings": {"lease": "3s"}}),
            ("database_url", {"database_url": "postgres://a:secret@db/shop"}, {}),
            ("transaction", {}, {"transaction": transaction.atomic}),
            ("schema", {"settings": {"schema": "other"}}, {}),
        ]:
            with mock.patch.dict(ONE, handlers.BILLING | one), mock.patch.dict(TWO, handlers.handler("mail") | two):
                with self.assertRaisesRegex(CommandError, f"cases.ONE and cases.TWO differ in '{key}'") as caught:
                    call_command("postrider_work", "cases.ONE", "cases.TWO")
                self.assertNotIn("secret", str(caught.exception))


class Schema(TransactionTestCase):
    def test_each_call_uses_the_setting_and_the_flush_empties_it(self):
        with transaction.atomic():
            postrider.lock_keys(connection, "a")
            handlers.order("a")
            self.assertEqual(drain(connection, **handlers.BILLING), 1)
        self.assertEqual(postrider.forget(connection, "billing", timedelta(days=1)), 0)
        self.assertEqual((count("log_0") + count("log_1"), count("inbox")), (1, 1))
        call_command("flush", interactive=False)
        self.assertEqual((count("log_0") + count("log_1"), count("inbox")), (0, 0))

    def test_the_flush_deletes_timers_and_also_works_without_their_table(self):
        with transaction.atomic():
            postrider.schedule(connection, postrider.Message("orders", {}, key="a", not_before=timezone.now()))
        self.assertEqual(count("timer"), 1)
        call_command("flush", interactive=False)
        self.assertEqual(count("timer"), 0)
        execute('ALTER TABLE "Out box".timer RENAME TO hidden')
        self.addCleanup(execute, 'ALTER TABLE "Out box".hidden RENAME TO timer')
        handlers.order("a")
        call_command("flush", interactive=False)
        self.assertEqual(count("log_0") + count("log_1"), 0)

    def test_reversing_the_migrations_keeps_timers(self):
        with transaction.atomic():
            postrider.schedule(connection, postrider.Message("orders", {}, key="a", not_before=timezone.now()))
        call_command("migrate", "postrider", "zero", verbosity=0)
        call_command("migrate", "postrider", verbosity=0)
        self.assertEqual(count("timer"), 1)

    def test_work_uses_the_setting(self):
        begins = [transaction.atomic, lambda: transaction.atomic()]
        for begin, url in zip(begins, [database_url() + "?application_name=other", database_url()], strict=True):
            handlers.order("a")
            stop, before = threading.Event(), count("inbox")
            worker = handlers.BILLING | {"handler": lambda tx, m, stop=stop: stop.set()}
            postrider.work(**worker, database_url=url, transaction=begin, stop=stop)
            self.assertEqual(count("inbox"), before + 1)

    def test_an_argument_wins(self):
        with self.assertRaisesRegex(Exception, '"postrider" does not exist'), transaction.atomic():
            postrider.enqueue(connection, postrider.Message("orders", {}), schema="postrider")

    def test_an_invalid_schema_is_not_replaced_by_the_default(self):
        with override_settings(POSTRIDER={"SCHEMA": ""}):
            self.assertRaises(ImproperlyConfigured, handlers.order, "a")

    def test_other_shards_warn_and_block_no_upgrade(self):
        self.assertEqual(ids(databases=["default"]), [])
        with override_settings(POSTRIDER={"SCHEMA": "Out box", "SHARDS": 8}):
            postrider.migrate(connection)
            self.assertEqual(ids(databases=["default"]), ["postrider.W004"])

    def test_a_removed_setting_warns_of_messages_that_it_leaves(self):
        with override_settings(POSTRIDER={}):
            self.assertEqual(ids(databases=["default"]), [])
        handlers.order("a")
        with override_settings(POSTRIDER={}):
            self.assertEqual(ids(databases=["default"]), ["postrider.W005"])
