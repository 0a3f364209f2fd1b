"""work() with the real binary."""

import asyncio
import logging
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AsyncExitStack, ExitStack, contextmanager, nullcontext, suppress
from datetime import timedelta
from functools import partial
from pathlib import Path
from unittest import mock
from uuid import uuid4

import asyncpg
import drivers
import psycopg2.pool
import psycopg_pool
import sqlalchemy
from django.db import connections, transaction
from drivers import MYSQL, URLS, admin
from opentelemetry import baggage
from sqlalchemy import orm
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

import postrider
import postrider.aio
from postrider import Message, WorkerError, _budget, _sql
from postrider._driver_choice import driver_of
from postrider.django import database_url

URL = URLS["admin"]
PATIENCE = int(os.environ["PATIENCE_SECONDS"])
SOON = timedelta(milliseconds=100)
MAIN = ["django", "async session"]
OTHERS = ["session"] if MYSQL else ["session", "psycopg", "psycopg2", "async psycopg", "asyncpg"]
KINDS = MAIN + OTHERS + (["engine"] if MYSQL else ["engine", "django pool"])

if not MYSQL:
    connections.settings["pool"] = {**connections.settings["admin"], "OPTIONS": {"pool": {"min_size": 1}}}


def setUpModule():
    postrider.migrate(connections["admin"], shards=1)
    admin("CREATE TABLE IF NOT EXISTS handled (n serial, worker text, step text)")
    unittest.enterModuleContext(mock.patch.object(_budget, "join", noting_lane))
    unittest.addModuleCleanup(expect_no_leak)


lanes = []  # of the workers that have stopped


@contextmanager
def noting_lane(*args: object, join: Callable = _budget.join) -> Iterator[_budget.Lane]:
    with join(*args) as lane:
        try:
            yield lane
        finally:
            lanes.append(lane)


def expect_no_leak() -> None:
    """Calls can outlast their worker, so this waits."""
    deadline = time.monotonic() + PATIENCE
    while taken := [(lane.running, len(lane.waiting)) for lane in lanes if lane.running or lane.waiting]:
        assert time.monotonic() < deadline, f"stopped workers have running and waiting calls: {taken}"
        time.sleep(0.05)


def engine_url(postgresql, mysql):
    return sqlalchemy.make_url(URL).set(drivername=f"mysql+{mysql}" if MYSQL else f"postgresql+{postgresql}", query={})


def execute(tx, sql):
    if hasattr(tx, "get_bind") or hasattr(tx, "exec_driver_sql"):
        return tx.execute(sqlalchemy.text(sql))
    return (tx if hasattr(tx, "execute") else tx.cursor()).execute(sql)


class Worker(logging.Handler):
    """Runs in a thread. Its handler writes a row, and then does what the payload says, but only the first time."""

    pool_size = 5
    work, work_async = staticmethod(postrider.work), staticmethod(postrider.aio.work)

    def __init__(self, kind, steps, **options):
        super().__init__()
        self.kind, self.steps, self.options = kind, steps, options
        self.name = "w" + uuid4().hex
        self.calls, self.lines, self.pids, self.interrupted = Counter(), [], [], 0
        self.stop, self.proceed = threading.Event(), threading.Event()

    def __enter__(self):
        self.send(*self.steps)
        logging.getLogger("postrider").setLevel(logging.INFO)
        logging.getLogger("postrider").addHandler(self)
        route = {"retry": {"max_attempts": 2, "initial": SOON}, "on_failure": "release"}
        given = {"name": self.name, "topics": [self.name], "database_url": URL, "route": route, **self.options}
        run = (lambda given: asyncio.run(self.run_async(given))) if "async" in self.kind else self.run
        self.done = ThreadPoolExecutor().submit(run, given)
        return self

    def __exit__(self, failure, *_):
        if failure:
            self.proceed.set()
        self.stop.set()
        self.done.result(PATIENCE)
        logging.getLogger("postrider").removeHandler(self)
        for pid in self.pids:
            unittest.TestCase().assertRaises(ProcessLookupError, os.kill, pid, 0)

    def emit(self, record):
        self.lines.append(record.getMessage())
        if "relay pid" in record.msg and record.args[0] == self.name:
            self.pids.append(record.args[1])

    def key(self, step):
        return "k"

    def send(self, *steps):
        with transaction.atomic(using="admin"):
            messages = [Message(self.name, step, key=self.key(step), headers={"baggage": "a=b"}) for step in steps]
            postrider.enqueue(connections["admin"], messages)

    def handled(self):
        return [step for (step,) in admin(f"SELECT step FROM handled WHERE worker = '{self.name}' ORDER BY n")]

    def cli(self, *args):
        command = ["postrider", *args, "--route", self.name]
        return subprocess.check_output(command, env={**os.environ, "POSTRIDER_DB": URL}, text=True)

    def until(self, condition):
        deadline = time.monotonic() + PATIENCE
        while not condition():
            assert time.monotonic() < deadline and not self.done.done(), (self.calls, self.lines)
            time.sleep(0.05)

    def run(self, given):
        with ExitStack() as stack:
            if self.kind == "django":
                begin = partial(transaction.atomic, using="admin")
            elif self.kind == "django pool":
                begin = partial(transaction.atomic, using="pool")
                stack.callback(connections["pool"].close_pool)
            elif self.kind in ("session", "engine"):
                url = engine_url("psycopg", "pymysql")
                engine = sqlalchemy.create_engine(url, pool_size=self.pool_size, max_overflow=0)
                stack.callback(engine.dispose)
                sessions = orm.sessionmaker(engine)
                begin = engine.begin if self.kind == "engine" else partial(self.with_statement, sessions)
            elif self.kind == "psycopg":
                pool = psycopg_pool.ConnectionPool(URL, min_size=1, max_size=self.pool_size)
                begin = stack.enter_context(pool).connection
            else:
                pool = psycopg2.pool.ThreadedConnectionPool(1, self.pool_size, URL)
                stack.callback(pool.closeall)
                begin = partial(self.lend, pool)
            self.work(**{"transaction": begin, "handler": self.handle_sync, "stop": self.stop, **given})

    @staticmethod
    @contextmanager
    def lend(pool):
        connection = pool.getconn()
        try:
            yield connection
        finally:
            pool.putconn(connection)

    @staticmethod
    def with_statement(sessions):
        """Return a session that has begun a transaction by itself, and does not commit at its exit."""
        execute(session := sessions(), "SELECT 1")
        return session

    async def run_async(self, given):
        async with AsyncExitStack() as stack:
            if self.kind == "asyncpg":
                pool = asyncpg.create_pool(URL, min_size=1, max_size=self.pool_size)
                begin = (await stack.enter_async_context(pool)).acquire
            elif self.kind == "async psycopg":
                pool = psycopg_pool.AsyncConnectionPool(URL, min_size=1, max_size=self.pool_size, open=False)
                begin = (await stack.enter_async_context(pool)).connection
            else:
                engine = create_async_engine(
                    engine_url("asyncpg", "aiomysql"), pool_size=self.pool_size, max_overflow=0
                )
                stack.push_async_callback(engine.dispose)
                begin = async_sessionmaker(engine).begin
            task = asyncio.create_task(self.work_async(transaction=begin, handler=self.handle_async, **given))
            task.add_done_callback(lambda _: self.stop.set())
            await asyncio.to_thread(self.stop.wait)
            task.cancel()
            with suppress(asyncio.CancelledError):
                await task

    def actions(self, tx, message):
        """Yield the results of the driver's calls, which the async handler awaits."""
        assert baggage.get_baggage("a") == "b"
        step = message.payload.decode()
        yield execute(tx, f"INSERT INTO handled (worker, step) VALUES ('{self.name}', '{step}')")
        self.calls[step] += 1
        if step == "snooze" and self.calls[step] <= 2:  # as often as there are attempts
            raise postrider.Snooze(SOON)
        match self.calls[step] == 1 and step:
            case "raise":
                raise ValueError
            case "exit":
                sys.exit()
            case "permanent":
                raise postrider.PermanentError("no such customer ä")
            case "unavailable":
                raise postrider.UnavailableError
            case "commit":
                yield tx.commit()
            case "swallow":
                with suppress(Exception):
                    yield execute(tx, "ROLLBACK" if MYSQL else "SELECT 1/0")
            case "disconnect":
                yield execute(tx, "KILL CONNECTION_ID()" if MYSQL else "SELECT pg_terminate_backend(pg_backend_pid())")
            case "wait" | "ignore cancellation":
                while not self.proceed.is_set() and not (step == "wait" and self.interrupted):
                    if "async" in self.kind:
                        try:
                            yield asyncio.sleep(0.05)
                        except asyncio.CancelledError:
                            self.interrupted = True
                    else:
                        time.sleep(0.05)
                        self.interrupted = postrider.cancelled()

    def handle_sync(self, tx, message):
        list(self.actions(tx, message))

    async def handle_async(self, tx, message):
        actions = self.actions(tx, message)
        with suppress(StopIteration):
            action = next(actions)
            while True:
                try:
                    await action
                except BaseException as error:
                    action = actions.throw(error)
                else:
                    action = next(actions)


class Handlers(unittest.TestCase):
    def test_each_effect_commits_once_and_in_order(self):
        failures = ["raise", "exit", "unavailable", "commit", "swallow", "disconnect"]
        for kind in MAIN + OTHERS:
            with self.subTest(kind), Worker(kind, ["first", *failures, "snooze", "permanent"]) as w:
                w.until(
                    lambda: (
                        w.calls["permanent"] and "no such customer ä" in w.cli("list", "--state", "failed", "--wide")
                    )
                )
                self.assertEqual(w.handled(), ["first", *failures, "snooze"])
                self.assertEqual(w.calls, {"first": 1, **dict.fromkeys(failures, 2), "snooze": 3, "permanent": 1})

    def test_an_orphan_is_abandoned_and_rolls_back(self):
        for kind in MAIN:
            with self.subTest(kind), Worker(kind, ["first", "ignore cancellation", "last"]) as w:
                w.until(lambda: w.calls["ignore cancellation"] and w.pids)
                os.kill(w.pids[0], signal.SIGKILL)
                w.until(lambda: w.interrupted and "last" in w.handled())
                w.proceed.set()
            self.assertEqual((w.handled(), list(w.calls.values()), len(w.pids)), (w.steps, [1, 2, 1], 2))

    def test_a_key_waits_while_another_transaction_has_its_record(self):
        # Like a batch, _sql.record takes no advisory lock for the message.
        for kind, hold in [*((kind, _sql.try_record) for kind in MAIN), ("django", _sql.record)]:
            with self.subTest(kind), Worker(kind, []) as w:
                message = Message(w.name, "held", key="k", headers={"baggage": "a=b"}, id=uuid4())
                with transaction.atomic(using="writer"):
                    record = hold(w.name, message, "postrider")
                    driver_of(connections["writer"], is_async=False).run(record)
                    with transaction.atomic(using="admin"):
                        postrider.enqueue(connections["admin"], message)
                    w.send("last")
                    w.until(lambda: any("inbox record" in line for line in w.lines))
                    self.assertEqual(w.handled(), [])
                    transaction.set_rollback(True, using="writer")
                w.until(lambda: w.handled() == ["held", "last"])


@unittest.skipIf(MYSQL, "only PostgreSQL has the function")
class ClaimFunction(unittest.TestCase):
    ONE_ATTEMPT = {"retry": {"max_attempts": 1}}

    def test_without_it_the_error_names_the_migration(self) -> None:
        rename = "ALTER FUNCTION postrider.{} RENAME TO {}".format
        step = "tables are missing or outdated: run `postrider migrate up`"
        for kind in MAIN:
            with self.subTest(kind), Worker(kind, [], route=self.ONE_ATTEMPT) as w:
                self.waits(w, rename("inbox_claim", "hidden"), rename("hidden", "inbox_claim"), step)

    def test_without_the_privilege_the_error_names_the_roles_script(self) -> None:
        admin("GRANT SELECT ON postrider.inbox TO pg_write_all_data; GRANT USAGE ON handled_n_seq TO PUBLIC")
        revoke = "REVOKE EXECUTE ON FUNCTION postrider.inbox_claim FROM PUBLIC"
        grant = "GRANT EXECUTE ON FUNCTION postrider.inbox_claim TO PUBLIC"
        with psycopg_pool.ConnectionPool(URL, kwargs={"options": "-c role=pg_write_all_data"}) as pool:
            with Worker("django", [], route=self.ONE_ATTEMPT, transaction=pool.connection) as w:
                self.waits(w, revoke, grant, "postrider migrate print --roles")

    def waits(self, w: Worker, damage: str, repair: str, step: str) -> None:
        """The message has one attempt, so it is handled only if the damage has spent none."""
        w.send("first")
        w.until(w.handled)  # a relay that is still starting would refuse the schema itself
        admin(damage)
        try:
            w.send("last")
            w.until(lambda: any(step in line for line in w.lines))
        finally:
            admin(repair)
        w.until(lambda: w.handled() == ["first", "last"])


class Lifecycle(unittest.TestCase):
    def test_a_stop_waits_for_a_handler(self):
        for kind in MAIN:
            with Worker(kind, ["wait"], shutdown_timeout=timedelta(seconds=PATIENCE)) as w:
                w.until(lambda: w.calls)
                w.stop.set()
                self.assertRaises(TimeoutError, w.done.result, 0.5)
                w.proceed.set()
            self.assertEqual((w.handled(), w.interrupted), (["wait"], False))

    def test_a_stop_cancels_a_slow_handler(self):
        for kind in MAIN:
            with Worker(kind, ["wait"], shutdown_timeout=SOON) as w:
                w.until(lambda: w.calls)
            self.assertEqual((w.handled(), w.interrupted), ([], True))

    def test_django_keeps_connections_and_replaces_stale_ones(self):
        self.enterContext(mock.patch.dict(connections.settings["admin"], CONN_MAX_AGE=None))
        pids = []
        with Worker(
            "django", "ab", concurrency=1, handler=lambda tx, m: pids.append(tx.connection.info.backend_pid)
        ) as w:
            w.until(lambda: len(admin(f"SELECT 1 FROM postrider.inbox WHERE consumer = '{w.name}'")) == 2)
            admin(f"SELECT pg_terminate_backend({pids[0]})")
            w.until(lambda: not admin(f"SELECT 1 FROM pg_stat_activity WHERE pid = {pids[0]}"))
            w.send("c")
            w.until(lambda: len(pids) == 3)
        self.assertEqual([pid == pids[0] for pid in pids], [True, True, False])
        self.assertNotIn("OperationalError", "".join(w.lines))

    def test_django_returns_connections_to_its_pool(self):
        with mock.patch.dict(connections.settings["writer"], OPTIONS={"pool": {"min_size": 1, "timeout": PATIENCE}}):
            begin = partial(transaction.atomic, using="writer")
            with Worker("django", "abcde", transaction=begin, database_url=database_url("writer")) as w:
                w.until(lambda: w.handled() == list("abcde"))
            connections["writer"].close_pool()

    def test_sigterm_stops_all_async_workers(self):
        async def handle(tx, message):
            pass

        async def main():
            given = {"topics": ["none"], "database_url": URL, "transaction": nullcontext, "handler": handle}
            workers = asyncio.gather(postrider.aio.work(name="a", **given), postrider.aio.work(name="b", **given))
            await asyncio.sleep(0)
            self.assertNotEqual(signal.getsignal(signal.SIGTERM), signal.SIG_DFL)
            signal.raise_signal(signal.SIGTERM)
            await asyncio.wait_for(workers, PATIENCE)

        drivers.wait(main())
        self.assertEqual(signal.getsignal(signal.SIGTERM), signal.SIG_DFL)

    def test_mistakes_end_the_worker(self):
        async def async_handler(tx, message):
            pass

        for text, options in {
            "unknown argument 'concurency'": {"concurency": 1},
            "positive int": {"concurrency": 0},
            "pool_size must be": {"pool_size": "10"},
            "timedelta": {"timeout": "5s"},
            "topics is empty": {"topics": []},
            "two arguments": {"handler": lambda message: None},
            "postrider.aio.work": {"handler": async_handler},
            "must be a function": {"transaction": transaction.atomic()},
            "cannot use the argument `transaction`": {"transaction": nullcontext},
            "retyr": {"route": {"retyr": 1}},
            "migrate": {"schema": "missing"},
            "not an executable": {"binary": "./missing"},
            "false does not speak": {"binary": "false"},
            "does not speak": {"binary": "echo"},
        }.items():
            with self.subTest(text), self.assertRaisesRegex((TypeError, ValueError, WorkerError), text):
                with Worker("django", ["first"], **options) as w:
                    w.done.result(PATIENCE)

    def test_mistakes_in_several_handlers_are_refused(self):
        a, b = ({"name": name, "topics": ["t"], "handler": lambda tx, message: None} for name in "ab")
        work = partial(postrider.work, database_url=URL, transaction=transaction.atomic)
        self.assertRaisesRegex(TypeError, "b: unknown key 'timeot'", work, a, {**b, "timeot": SOON})
        self.assertRaisesRegex(TypeError, "'topics' is missing", work, a, {"name": "b"})
        self.assertRaisesRegex(TypeError, "is a mapping", work, [a, b])
        self.assertRaisesRegex(TypeError, "either", work, a, **b)

    def test_the_bundled_binary_goes_before_the_path(self):
        scripts = self.enterContext(tempfile.TemporaryDirectory())
        self.enterContext(mock.patch("sysconfig.get_path", return_value=scripts))
        with mock.patch.dict(os.environ, PATH=scripts), self.assertRaisesRegex(WorkerError, "not found: install the"):
            with Worker("django", []) as w:
                w.done.result(PATIENCE)
        Path(scripts, "postrider").symlink_to(shutil.which("false"))
        with self.assertRaisesRegex(WorkerError, scripts), Worker("django", []) as w:
            w.done.result(PATIENCE)
