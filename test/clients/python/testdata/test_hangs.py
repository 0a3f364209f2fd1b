"""What each driver needs when a handler hangs, outlasts the server's limit, or goes around its transaction."""

import asyncio
import os
import signal
import time
import unittest
from contextlib import ExitStack, suppress

import sqlalchemy
from django.db import connections, transaction
from drivers import MYSQL, admin
from test_worker import KINDS, Worker, execute, setUpModule  # noqa: F401 (unittest calls setUpModule)

ONE_ATTEMPT = {"retry": {"max_attempts": 1}}
SLOW = "SELECT BENCHMARK(1000000000000, MD5('a'))" if MYSQL else "SELECT pg_sleep(3600)"
RUNNING_SLOW = (
    "SELECT 1 FROM information_schema.PROCESSLIST WHERE DB = DATABASE() AND INFO LIKE 'SELECT BENCHMARK%'"
    if MYSQL
    else f"SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND query = '{SLOW}'"
)


class Misbehaving(Worker):
    """Each step has its own key, and misbehaves only the first time. The pool has one connection."""

    pool_size = 1

    def key(self, step):
        return step

    def insert(self, tx, step):
        return execute(tx, f"INSERT INTO handled (worker, step) VALUES ('{self.name}', '{step}')")

    def hang(self):
        self.calls["hanging"] += 1
        while not self.proceed.is_set():
            with suppress(asyncio.CancelledError):
                yield asyncio.sleep(0.05) if "async" in self.kind else time.sleep(0.05)

    def actions(self, tx, message):
        step = message.payload.decode()
        self.calls[step] += 1
        yield self.insert(tx, step)
        if self.calls[step] == 1:
            yield from getattr(self, "step_" + step)(tx)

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
        self.calls["returned"] += 1

    def step_stream(self, tx):
        """psycopg holds the connection's lock meanwhile."""
        rows = tx.cursor().stream("SELECT generate_series(1, 2)")
        yield anext(rows) if "async" in self.kind else next(rows)
        yield from self.hang()

    def step_leave(self, tx):
        """Raise while a result is half read."""
        sql = "SELECT * FROM information_schema.collations AS a, information_schema.character_sets AS b"
        if self.kind == "asyncpg":
            rows = aiter(tx.cursor(sql, prefetch=1))
        elif self.kind == "psycopg2":
            rows = tx.cursor("named")
            rows.execute(sql)
        elif "psycopg" in self.kind:
            rows = tx.cursor().stream(sql)
        elif "django" in self.kind:
            rows = tx.chunked_cursor()
            rows.execute(sql)
        elif self.kind == "async session":
            stream = asyncio.ensure_future(tx.stream(sqlalchemy.text(sql)))
            yield stream
            rows = stream.result()
        else:
            rows = tx.execute(sqlalchemy.text(sql), execution_options={"stream_results": True})
        yield anext(rows) if "async" in self.kind else next(iter(rows))
        raise ValueError("the real error")

    def step_slow(self, tx):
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

    def kill_relay(self):
        """Cancel the handler. Unlike a timeout, this cannot come too early, and leaves the session to the package."""
        self.until(lambda: self.pids)
        os.kill(self.pids[0], signal.SIGKILL)

    def cancel_when_hanging(self):
        self.until(lambda: self.calls["hanging"])
        self.kill_relay()

    def failed(self):
        return self.cli("list", "--state", "failed", "--wide")


class Drivers(unittest.TestCase):
    def start(self, kinds, step, **options):
        """Run the workers at the same time, because they mostly wait."""
        stack = self.enterContext(ExitStack())
        workers = [stack.enter_context(Misbehaving(kind, [step], **options)) for kind in kinds]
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
        workers = self.start(KINDS, "hang", concurrency=1)
        for w in workers:
            w.cancel_when_hanging()
        for w in workers:
            w.until(w.handled)
            w.proceed.set()
            w.until(lambda w=w: w.calls["returned"])
            self.assertEqual((w.handled(), w.calls["late"]), (["hang"], 0), w.kind)
        self.assertIn("in hang", "".join(workers[0].lines))  # the log has the handler's stack
        self.assertNotIn("cannot end the session", "".join(workers[0].lines))

    @unittest.skipIf(MYSQL, "psycopg")
    def test_a_handler_that_hangs_inside_the_driver_frees_its_connection(self):
        workers = self.start(["psycopg", "async psycopg"], "stream")
        for w in workers:
            w.cancel_when_hanging()
        for w in workers:
            w.until(lambda w=w: w.handled() == ["stream"])

    def test_an_error_beside_an_open_result_is_recorded(self):
        for w in self.start(KINDS, "leave", route=ONE_ATTEMPT):
            w.until(lambda w=w: any(w.name in line and "the real error" in line for line in w.lines))
            self.expect_next(w)

    def test_a_hung_commit_hook_frees_its_connection(self):
        [w] = self.start(["django" if MYSQL else "django pool"], "hook", concurrency=1)
        w.cancel_when_hanging()
        self.expect_next(w, ["hook"])
        self.assertIn("on_commit function has not returned", "".join(w.lines))

    def test_a_slow_statement_is_ended(self):
        workers = self.start(["django", "session"], "slow")
        workers[0].until(lambda: len(admin(RUNNING_SLOW)) == len(workers))
        for w in workers:
            w.kill_relay()
        for w in workers:
            w.until(lambda w=w: w.handled() == ["slow"] and not admin(RUNNING_SLOW))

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
        for w in self.start(["django", "async session"], "commit", route=ONE_ATTEMPT):
            self.expect_failure(w, "committed with an SQL statement")

    def test_an_unfinished_query_fails_the_attempt(self):
        for w in self.start([kind for kind in KINDS if "async" in kind], "forget", route=ONE_ATTEMPT):
            self.expect_failure(w, "operation is in progress" if w.kind == "asyncpg" else "still running")
            self.expect_next(w)
