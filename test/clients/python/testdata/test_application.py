"""What a worker leaves to the application: connections, child processes and Django's state."""

import asyncio
import multiprocessing
import signal
import subprocess
import sys
import threading
import unittest
from functools import partial
from unittest import mock

import asyncpg
import drivers
import psycopg_pool
import sqlalchemy
from django.core.cache import caches
from django.db import close_old_connections, transaction
from django.utils import timezone, translation
from sqlalchemy import orm
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from test_worker import PATIENCE, URL, Worker, engine_url, setUpModule  # noqa: F401 (unittest calls setUpModule)

import postrider

ONE_ATTEMPT = {"retry": {"max_attempts": 1}}

# async_to_sync runs the coroutine in an executor's thread, for which Python waits at its exit.
STUCK_COMMAND = """
import sys, threading
from datetime import timedelta
from functools import partial
import drivers
from asgiref.sync import async_to_sync
from django.db import transaction
from postrider._work import run

async def hang(tx, message):
    threading.Event().wait()

run(name=sys.argv[1], topics=[sys.argv[1]], handler=lambda *given: async_to_sync(hang)(*given), concurrency=1,
    database_url=drivers.URLS["admin"], transaction=partial(transaction.atomic, using="admin"), exit_when_stuck=True,
    timeout=timedelta(seconds=0.1), route={"retry": {"initial": "10ms"}})
"""


class Processes(unittest.TestCase):
    def test_a_forked_process_gets_the_default_signals(self):
        def handler(tx, message):
            process = multiprocessing.get_context("fork").Process(target=signal.pause)
            process.start()
            process.terminate()
            process.join(PATIENCE)
            codes.append(process.exitcode)
            process.kill()
            signal.raise_signal(signal.SIGTERM)

        codes, w = [], Worker("django", [])
        w.send("fork")
        begin = partial(transaction.atomic, using="admin")
        postrider.work(name=w.name, topics=[w.name], database_url=URL, transaction=begin, handler=handler)
        self.assertEqual(codes, [-signal.SIGTERM])

    def test_a_stuck_command_exits_despite_an_executor(self):
        w = Worker("django", [])
        w.send("hang")
        command = [sys.executable, "-c", STUCK_COMMAND, w.name]
        result = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=False)
        self.assertEqual(result.returncode, 1)
        self.assertRegex(result.stderr, "WorkerError: 4 cancelled calls .* have not returned")


class Django(unittest.TestCase):
    def test_language_and_time_zone_do_not_leak_but_cache_clients_are_kept(self):
        def handler(tx, message):
            seen.append((translation.get_language(), timezone.get_current_timezone_name(), caches["default"]))
            translation.activate("de")
            timezone.activate("Asia/Tokyo")

        seen = []
        with Worker("django", "ab", concurrency=1, handler=handler) as w:
            w.until(lambda: len(seen) == 2)
        self.assertEqual(seen[1], seen[0])

    def test_code_that_expects_no_transaction_gets_advice(self):
        def handler(tx, message):
            w.calls[message.payload] += 1
            if message.payload == b"close":
                close_old_connections()
            with transaction.atomic(using="admin", durable=True):
                pass

        for step, advice in ("close", "remove close_old_connections()"), ("durable", "remove durable=True"):
            with (w := Worker("django", [step], handler=handler, route=ONE_ATTEMPT)):
                w.until(lambda advice=advice: advice in "".join(w.lines))


class Pools(unittest.TestCase):
    def test_the_pool_behind_transaction_is_found(self):
        from postrider._pools import pool_behind

        async def asyncpg_pool():
            return asyncpg.create_pool(URL, min_size=0, max_size=7).acquire

        engine = sqlalchemy.create_engine(engine_url("psycopg", ""), pool_size=4, max_overflow=3)
        async_engine = create_async_engine(engine_url("asyncpg", ""), pool_size=4, max_overflow=3)
        pool = psycopg_pool.ConnectionPool(URL, max_size=7, open=False)
        for begin in [
            pool.connection,
            partial(pool.connection, timeout=1),
            psycopg_pool.AsyncConnectionPool(URL, max_size=7, open=False).connection,
            drivers.wait(asyncpg_pool()),
            engine.begin,
            orm.sessionmaker(engine),
            orm.sessionmaker(engine).begin,
            async_engine.begin,
            async_sessionmaker(async_engine).begin,
        ]:
            self.assertEqual(pool_behind(begin).size, 7, begin)
        self.assertEqual(pool_behind(partial(transaction.atomic, using="pool")).size, 1)
        unlimited = sqlalchemy.create_engine(engine.url, max_overflow=-1)
        for begin in unlimited.begin, transaction.atomic, lambda: pool.connection():
            self.assertIsNone(pool_behind(begin))

    def test_handlers_leave_a_connection_of_a_hidden_pool(self):
        async def check(size, **options):
            async def handle(name, tx, message):
                begun.add(name)
                if len(begun) == 2:
                    asyncio.get_running_loop().call_later(0.3, full.set)  # meanwhile, they take what they may
                await full.wait()
                await pool.execute("SELECT 1")
                finished.append(message)
                if len(finished) == 30:
                    stop.set()

            begun, finished, full, stop = set(), [], asyncio.Event(), asyncio.Event()
            async with asyncpg.create_pool(URL, min_size=0, max_size=size) as pool, asyncio.timeout(PATIENCE):
                given = {"database_url": URL, "topics": [w.name], "stop": stop, **options}
                given["route"] = {"start": "beginning"}  # each would look like the other under a new name
                work = partial(postrider.aio.work, transaction=lambda: pool.acquire(), **given)
                workers = asyncio.gather(*(work(name=w.name + n, handler=partial(handle, n)) for n in "ab"))
                await workers

        for size, options in (10, {}), (3, {"pool_size": 3}):
            w = Worker("asyncpg", [])
            w.key = str
            w.send(*map(str, range(15)))
            with self.assertLogs("postrider") as logs:
                drivers.wait(check(size, **options))
            self.assertEqual("".join(logs.output).count("assumes 10: state it with pool_size="), 0 if options else 2)

    def test_a_pool_timeout_in_a_handler_spends_no_attempt(self):
        def handler(tx, message):
            if not waited.is_set():
                waited.set()
                with engine.connect(), engine.connect():
                    pass
            w.handle_sync(tx, message)

        waited = threading.Event()
        engine = sqlalchemy.create_engine(engine_url("psycopg", ""), pool_size=2, max_overflow=0, pool_timeout=0.01)
        self.addCleanup(engine.dispose)
        with (w := Worker("django", "a", transaction=orm.sessionmaker(engine), handler=handler, route=ONE_ATTEMPT)):
            w.until(w.handled)


class FailureLog(unittest.TestCase):
    def test_repeats_leave_room_for_a_new_error_and_are_counted(self):
        from postrider._failure_log import FailureLog

        failures = FailureLog("billing")
        with self.assertLogs("postrider") as logs, mock.patch("postrider._failure_log.time") as clock:
            clock.monotonic.return_value = 0
            for text in ["old"] * 20 + ["new", *"abcdefgh"]:
                failures.write("id", text)
            self.assertEqual(len(logs.output), 10)
            clock.monotonic.return_value = 60
            failures.write("id", "old")
        self.assertIn("error='new' (15 earlier failures were left out)", logs.output[5])
        self.assertIn("error='old' (4 earlier", logs.output[10])
