"""What each driver needs when a handler hangs, outlasts the server's limit, or goes around its transaction."""

import asyncio
import os
import signal
import time
import unittest
from contextlib import ExitStack, suppress
from datetime import timedelta

from django.db import connections, transaction
from drivers import MYSQL, admin
from test_worker import KINDS, Worker, execute, setUpModule  # noqa: F401 (unittest calls setUpModule)

ONE_ATTEMPT = {"retry": {"max_attempts": 1}}
SLOW = "SELECT BENCHMARK(1000000000000, MD5('a'))" if MYSQL else "SELECT pg_sleep(3600)"


class Misbehaving(Worker):
    """Each step has its own key, and the pool has one connection."""

    pool_size = 1

    def key(self, step):
        return step

    def insert(self, tx, step):
        return execute(tx, f"INSERT INTO handled (worker, step) VALUES ('{self.name}', '{step}')")

    def hang(self):
        while not self.proceed.is_set():
            with suppress(asyncio.CancelledError):
                yield asyncio.sleep(0.05) if "async" in self.kind else time.sleep(0.05)

    def actions(self, tx, message):
        step = message.payload.decode()
        self.calls[step] += 1
        try:
            yield self.insert(tx, step)
            yield from getattr(self, "step_" + step)(tx)
        finally:
            self.calls["returned"] += 1

    def step_next(self, tx):
        yield from ()

    def step_hang(self, tx):
        """Hang, and then try everything that could get a working connection and commit."""
        yield from self.hang()
        for reset in "rollback", "close", "connect" if "django" in self.kind else "rollback":
            with suppress(Exception):
                yield getattr(tx, reset)()
            with suppress(Exception):
                yield self.insert(tx, "late")
                self.calls["late"] += 1
                yield execute(tx, "COMMIT")

    def step_stream(self, tx):
        """psycopg holds the connection's lock meanwhile."""
        rows = tx.cursor().stream("SELECT generate_series(1, 2)")
        yield anext(rows) if "async" in self.kind else next(rows)
        yield from self.hang()

    def step_slow(self, tx):
        with suppress(asyncio.CancelledError):
            yield execute(tx, SLOW)

    def step_commit(self, tx):
        yield execute(tx, "COMMIT")
        raise ValueError("halfway")

    def step_forget(self, tx):
        self.task = asyncio.ensure_future(execute(tx, "SELECT SLEEP(0.2)" if MYSQL else "SELECT pg_sleep(0.2)"))
        self.task.add_done_callback(lambda task: task.exception())
        yield from ()

    def step_hook(self, tx):
        transaction.on_commit(lambda: list(self.hang()), using=tx.alias)
        yield from ()

    def failed(self):
        return self.cli("list", "--state", "failed", "--wide")


class Drivers(unittest.TestCase):
    def start(self, kinds, step, **options):
        """Run the workers at the same time, because they mostly wait."""
        stack = self.enterContext(ExitStack())
        workers = [stack.enter_context(Misbehaving(kind, [step], route=ONE_ATTEMPT, **options)) for kind in kinds]
        for w in workers:
            stack.callback(w.stop.set)
            stack.callback(w.proceed.set)
        return workers

    def expect_failure(self, w, text):
        w.until(lambda: w.calls and text in w.failed())

    def expect_next(self, w, before=()):
        w.send("next")
        w.until(lambda: "next" in w.handled())
        self.assertEqual(w.handled(), [*before, "next"], w.kind)

    def test_an_abandoned_handler_frees_its_connection_and_cannot_commit(self):
        workers = self.start(KINDS, "hang", timeout=timedelta(seconds=1), concurrency=1)
        for w in workers:
            self.expect_failure(w, "abandoned")
            self.expect_next(w)
            w.proceed.set()
            w.until(lambda w=w: w.calls["returned"] == w.calls["hang"] + w.calls["next"])
            self.assertEqual((w.handled(), w.calls["late"]), (["next"], 0), w.kind)
        self.assertIn("in hang", "".join(workers[0].lines))  # the log has the handler's stack

    @unittest.skipIf(MYSQL, "psycopg")
    def test_a_handler_that_hangs_inside_the_driver_frees_its_connection(self):
        for w in self.start(["psycopg", "async psycopg"], "stream", timeout=timedelta(seconds=1)):
            self.expect_failure(w, "abandoned")
            self.expect_next(w)

    def test_a_hung_commit_hook_frees_its_connection(self):
        [w] = self.start(["django" if MYSQL else "django pool"], "hook", timeout=timedelta(seconds=1), concurrency=1)
        w.until(lambda: any("on_commit function has not returned" in line for line in w.lines))
        self.expect_next(w, ["hook"])
        self.assertNotIn("abandoned", w.failed())

    @unittest.skipUnless(MYSQL, "on PostgreSQL, the relay ends the session")
    def test_a_slow_statement_is_killed(self):
        for w in self.start(["django", "session"], "slow", timeout=timedelta(seconds=1)):
            self.expect_failure(w, "abandoned")
            self.expect_next(w)
        w.until(lambda: not admin("SELECT 1 FROM information_schema.PROCESSLIST WHERE INFO LIKE 'SELECT BENCH%'"))

    @unittest.skipIf(MYSQL, "PostgreSQL's statement")
    def test_a_slow_statement_is_ended_after_the_relay_has_died(self):
        with Misbehaving("session", ["slow"], shutdown_timeout=timedelta(milliseconds=1)) as w:
            sleeping = f"SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND query = '{SLOW}'"
            w.until(lambda: w.pids and admin(sleeping))
            [first] = admin(sleeping)
            os.kill(w.pids[0], signal.SIGKILL)
            w.until(lambda: first not in admin(sleeping))

    @unittest.skipUnless(MYSQL, "MySQL's setting")
    def test_wait_timeout_spends_an_attempt(self):
        def begin():
            execute(connections["admin"], "SET wait_timeout = 1")
            return transaction.atomic(using="admin")

        def handler(tx, message):
            w.calls["idle"] += 1
            time.sleep(1.5)  # the server's clock cannot be faked
            execute(tx, "SELECT 1")

        with (w := Misbehaving("django", ["idle"], route=ONE_ATTEMPT, transaction=begin, handler=handler)):
            self.expect_failure(w, "wait_timeout")

    def test_an_error_after_a_commit_in_sql_fails_the_message(self):
        for w in self.start(["django", "async session"], "commit"):
            self.expect_failure(w, "committed with an SQL statement")

    def test_an_unfinished_query_fails_the_attempt(self):
        for w in self.start([kind for kind in KINDS if "async" in kind], "forget"):
            self.expect_failure(w, "operation is in progress" if w.kind == "asyncpg" else "still running")
            self.expect_next(w)
