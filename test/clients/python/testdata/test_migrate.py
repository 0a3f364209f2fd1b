"""migrate() and the Django app. The database is empty at first, and test_worker then uses its tables."""

import json
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from importlib.resources import files
from unittest import mock

import drivers
from django.db import connections
from django.db.migrations.loader import MigrationLoader
from django.test import override_settings
from drivers import MYSQL, admin
from test_database import NEVER, rolled_back

import postrider
from postrider.django import database_url


class Migrate(unittest.TestCase):
    def test_concurrent_runs(self):
        barrier = threading.Barrier(2)

        def migrate(kind):
            driver = kind("admin")
            barrier.wait()
            postrider.migrate(driver.tx, shards=1)
            with rolled_back(driver) as tx:
                postrider.enqueue(tx, NEVER)
                self.assertEqual(len(postrider.enqueued(tx)), 1)
            driver.disconnect()

        with ThreadPoolExecutor() as threads:
            list(threads.map(migrate, [drivers.Django, drivers.Session]))

    def test_each_driver(self):
        for kind in [drivers.SQLAlchemy, drivers.AsyncSQLAlchemy, drivers.Django] if MYSQL else drivers.ALL:
            with self.subTest(kind):
                driver = kind("admin")
                self.addCleanup(driver.disconnect)
                driver.migrate(driver.tx, shards=1)
                self.assertRaisesRegex(Exception, "shards", driver.migrate, driver.tx, shards=2)
                if MYSQL:
                    continue
                schema = f'{kind.__name__} "%s :p ä'
                exists = f"SELECT 1 FROM pg_tables WHERE schemaname = '{schema}' AND tablename = 'inbox'"
                with rolled_back(driver) as tx:
                    driver.migrate(tx, schema=schema, inbox_only=True)
                self.assertFalse(admin(exists))
                driver.migrate(driver.tx, schema=schema, inbox_only=True)
                self.assertTrue(admin(exists))

    def test_wrong_arguments(self):
        for options in {"shards": 0}, {"shards": "4"}, {"shards": 65}, {"shards": 1, "inbox_only": True}:
            self.assertRaisesRegex(ValueError, "shards", postrider.migrate, connections["admin"], **options)


class DjangoApp(unittest.TestCase):
    @override_settings(INSTALLED_APPS=["postrider.django"])
    def test_each_schema_version_has_a_migration(self):
        graph, schema = MigrationLoader(None).graph, json.loads((files("postrider") / "schema.json").read_bytes())
        [last] = graph.leaf_nodes("postrider")
        want = {name: schema[name]["version"] for name in ("postgresql", "mysql", "sqlite")}
        self.assertEqual(graph.nodes[last].versions, want, "add a migration to postrider/django/migrations")

    def test_database_url(self):
        def url(host, **options):
            given = {"NAME": "a b", "USER": "u", "PASSWORD": "@/?", "HOST": host, "PORT": 1, "OPTIONS": options}
            with mock.patch.dict(connections["default"].settings_dict, given):
                return database_url().partition("://u:%40%2F%3F@")[2]

        self.assertEqual(url("::1", isolation_level=1), "[::1]:1/a%20b")
        self.assertRaisesRegex(ValueError, "database_url", url, "db", ssl=object())
        if MYSQL:
            self.assertEqual(url("/s"), "localhost:1/a%20b?socket=%2Fs")
            self.assertEqual(url("db", ssl={"ca": "c"}), "db:1/a%20b?ssl-ca=c&ssl_mode=VERIFY_IDENTITY")
            with mock.patch.object(connections["default"].Database, "__name__", "MySQLdb"):  # mysqlclient
                self.assertEqual(url("db", ssl={"ca": "c"}), "db:1/a%20b?ssl-ca=c&ssl_mode=VERIFY_CA")
                self.assertEqual(url("db", ssl=True), "db:1/a%20b?ssl_mode=REQUIRED")
        else:
            self.assertEqual(url("/s"), "/a%20b?host=%2Fs&port=1")
            self.assertEqual(url("db", sslmode="require", assume_role="r"), "db:1/a%20b?sslmode=require&role=r")
