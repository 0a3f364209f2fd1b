"""Handlers that use an ambient SQLAlchemy session, such as Flask's. This module must not import Django's settings."""

import asyncio
import inspect
import itertools
import logging
import os
import socket
import subprocess
import threading
import unittest
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager, contextmanager, suppress
from contextvars import ContextVar, copy_context
from functools import partial
from uuid import uuid4

import flask_sqlalchemy_lite
import quart
import sqlalchemy
from flask import Flask, current_app, g
from flask_sqlalchemy import SQLAlchemy
from sqlalchemy import orm, text
from sqlalchemy.ext.asyncio import async_scoped_session, async_sessionmaker, create_async_engine
from test_own_connections import MYSQL, URL, engine

import postrider
import postrider.aio
from postrider import _pools
from postrider.testing import adrain, drain

PATIENCE = int(os.environ["PATIENCE_SECONDS"])
ASYNC_URL = engine.url.set(drivername="mysql+aiomysql") if MYSQL else engine.url

db = SQLAlchemy()


class Row(db.Model):
    __tablename__ = "flask_rows"
    id = db.Column(db.Integer, primary_key=True)
    topic = db.Column(db.String(40), index=True)
    n = db.Column(db.Integer)


def setUpModule():
    with engine.connect() as connection:
        postrider.migrate(connection, shards=1)
    db.metadata.create_all(engine)
    with engine.begin() as connection:
        create = "CREATE PROCEDURE {}(name TEXT) BEGIN {}; END"
        insert = "INSERT INTO flask_rows (topic, n) VALUES (name, 0)"
        if MYSQL:
            connection.exec_driver_sql(create.format("add_row", insert))
            connection.exec_driver_sql(create.format("commit_row", insert + "; COMMIT"))
            connection.exec_driver_sql(create.format("read_one", "SELECT 1"))
        else:
            connection.exec_driver_sql(f"CREATE PROCEDURE add_row(name text) LANGUAGE sql AS '{insert}'")
            connection.exec_driver_sql("CREATE PROCEDURE read_one(INOUT name text) LANGUAGE sql AS 'SELECT name'")


class Case(unittest.TestCase):
    def setUp(self):
        self.name = "t" + uuid4().hex
        self.topic = postrider.Topic(self.name, dict)
        self.lines = []
        handler = logging.Handler(logging.WARNING)
        handler.emit = lambda record: self.lines.append(record.getMessage())
        # The relay also warns of the test server's settings, but only it logs a permanent error.
        handler.addFilter(lambda record: record.module != "_relay" or "uncommitted" in record.getMessage())
        logging.getLogger("postrider").addHandler(handler)
        self.addCleanup(logging.getLogger("postrider").removeHandler, handler)

    def send(self, count=1):
        with engine.begin() as connection:
            for n in range(count):
                self.topic.enqueue(connection, n, {"n": n})

    def row(self, n=0):
        return Row(topic=self.name, n=n)

    def rows(self):
        with engine.connect() as connection:
            return sorted(connection.scalars(sqlalchemy.select(Row.n).filter_by(topic=self.name)))

    def handled(self):
        inbox = "postrider_inbox" if MYSQL else "postrider.inbox"
        with engine.connect() as connection:
            return connection.scalar(text(f"SELECT count(*) FROM {inbox} WHERE consumer = '{self.name}'"))

    def handler(self, kind, function):
        """The function takes only a message. No retry is due during the test."""
        declare = getattr(self.topic, kind)(self.name, retry_initial=3600, retry_max=3600)
        if kind == "handle_without_tx":
            return declare(lambda message: function(message))
        return declare(lambda tx, given: function(given[0] if kind == "handle_batch" else given))

    def work(self, handler, **options):
        postrider.work(handler, database_url=URL, once=True, **options)

    def work_async(self, handler, **options):
        asyncio.run(postrider.aio.work(handler, database_url=URL, once=True, **options))

    def expect_success(self, rows):
        self.assertEqual((self.rows(), self.lines), (rows, []))
        self.assertGreater(self.handled(), 0)

    def expect_failure(self, advice):
        self.assertEqual((self.rows(), self.handled()), ([], 0))
        self.assertIn(advice, "\n".join(self.lines))

    def work_through_two_failures(self, kind: str, function: Callable[[bool], object], **options: object) -> None:
        """The function learns whether its attempt will succeed. All attempts of a sync one have the same thread."""

        def end(message: postrider.Received) -> None:
            if message.attempt < 3:
                raise ValueError("a planned failure")
            stop.set()

        def job(*arguments: postrider.Received) -> None:
            function(arguments[-1].attempt == 3)
            end(arguments[-1])

        async def async_job(*arguments: postrider.Received) -> None:
            await function(arguments[-1].attempt == 3)
            end(arguments[-1])

        is_async = inspect.iscoroutinefunction(function)
        stop = asyncio.Event() if is_async else threading.Event()
        declare = getattr(self.topic, kind)(self.name, retry_initial=0.001, concurrency=1)
        self.send()
        options |= {"database_url": URL, "stop": stop}
        if is_async:
            asyncio.run(asyncio.wait_for(postrider.aio.work(declare(async_job), **options), PATIENCE))
            return
        timer = threading.Timer(PATIENCE, stop.set)
        timer.start()
        self.addCleanup(timer.cancel)
        postrider.work(declare(job), **options)


class InFlask(Case):
    def setUp(self):
        super().setUp()
        self.app = Flask(__name__)
        self.app.config["SQLALCHEMY_DATABASE_URI"] = engine.url
        self.app.config["SQLALCHEMY_BINDS"] = {"auto": {"url": engine.url, "isolation_level": "AUTOCOMMIT"}}
        db.init_app(self.app)
        self.enterContext(self.app.app_context())
        for own in db.engines.values():
            self.addCleanup(own.dispose)

    def run_one(self, function, kind="handle", **options):
        self.send()
        with suppress(postrider.WorkerError):  # a single run reports a failed message
            self.work(self.handler(kind, function), **options)

    def each(self, values):
        """Give each value a fresh topic and application."""
        for value in values:
            self.doCleanups()
            self.setUp()
            yield value

    def test_a_view_cannot_enqueue_after_its_commit(self) -> None:
        db.session.add(row := self.row())
        db.session.commit()
        with self.assertRaisesRegex(postrider.NoTransactionError, "before the commit"):
            self.topic.enqueue(db.session, row.id, {})

    def test_a_function_that_a_failing_handler_calls_commits_once(self) -> None:
        def save(succeeds: bool) -> None:
            with db.session.begin_nested():
                db.session.add(self.row())
            with self.assertRaises(sqlalchemy.exc.InvalidRequestError), db.session.begin():
                pass
            self.assertRaisesRegex(RuntimeError, "must not commit", db.session.commit)

        self.work_through_two_failures("handle", save, transaction=db.session)
        self.assertEqual(self.rows(), [0])

    def test_a_rollback_does_not_undo_another_call(self):
        def job(message):
            db.session.add(self.row(message.data["n"]))
            both.wait()
            if message.data["n"] == 0:
                db.session.rollback()
            both.wait()
            if message.data["n"] == 1:
                db.session.commit()

        both = threading.Barrier(2, timeout=PATIENCE)
        for kind in self.each(["handle", "handle_without_tx"]):
            self.send(2)
            self.work(self.handler(kind, job))
            self.expect_success([1])

    def test_async_calls_have_their_own_sessions(self):
        async def job(tx, message):
            sessions.append(db.session())

        sessions = [db.session()]
        self.send(2)
        self.work_async(self.topic.handle(self.name)(job))
        self.assertEqual(len(set(sessions)), 3)

    def test_a_forgotten_commit_fails_the_call(self):
        def flush(message):
            db.session.add(self.row())
            db.session.flush()

        def in_savepoint(message):
            with db.session.begin_nested():
                db.session.add(self.row())

        def enqueue(message):
            db.session.begin()
            postrider.enqueue(db.session, postrider.Message("other", {}))

        def insert(message):
            db.session.execute(text(f"INSERT INTO flask_rows (topic) VALUES ('{self.name}')"))

        def add(message):
            db.session.add(self.row())

        cases = [("handle", write) for write in (add, flush, in_savepoint, enqueue, insert)]
        for kind, write in self.each([*cases, ("handle_batch", add), ("handle_without_tx", flush)]):
            self.run_one(write, kind)
            self.expect_failure("db.session.commit()" if kind == "handle_without_tx" else "transaction=db.session")

    def run_sql(self, *statements: str) -> None:
        def job(message: object) -> None:
            for sql in statements:
                db.session.execute(text(sql.format(f"'{self.name}'")))

        self.run_one(job, "handle_without_tx")

    def test_a_forgotten_commit_fails_wherever_the_verb_is(self) -> None:
        insert = "INSERT INTO flask_rows (topic) VALUES ({})"
        statements = [f"/* it's a note */ -- another\n{insert}"]
        if not MYSQL:
            statements += [
                "CALL add_row({})",
                "WITH x AS (SELECT {} AS t)\nINSERT INTO flask_rows (topic) SELECT t FROM x",
                f"WITH x AS ({insert} RETURNING id) SELECT * FROM x",
                'WITH x AS (SELECT 1) UPDATE "flask_rows" SET n = 1 WHERE topic = {} || 2',
                "WITH x AS (DELETE FROM flask_rows WHERE topic = {} || 2 RETURNING id) SELECT * FROM x",
                f"DO $$ BEGIN {insert}; END $$",
            ]
        for sql in self.each(statements):
            with engine.begin() as connection:
                connection.execute(sqlalchemy.insert(Row).values(topic=self.name + "2"))
            with self.subTest(sql):
                self.run_sql(sql)
                self.expect_failure("db.session.commit()")

    def test_statements_that_lose_nothing_need_no_commit(self) -> None:
        reads = [
            "WITH x AS (SELECT 1 AS merge) SELECT (replace('a', 'a', ') DELETE FROM y')), max(merge) FROM x",
            "/* INSERT */ WITH x AS (SELECT 1) -- (INSERT INTO y\nSELECT * FROM x FOR\nUPDATE",
            "CALL read_one({})",
        ]
        if MYSQL:
            reads += ["DO 0"]
        else:
            reads += [
                "DO $$ BEGIN PERFORM 1; END $$",
                "WITH x AS (INSERT INTO flask_rows (topic) SELECT {} WHERE false) SELECT 1",
                "WITH x AS (SELECT id FROM flask_rows FOR NO KEY UPDATE) SELECT count(*) FROM x",
                "WITH x AS (UPDATE flask_rows SET n = 1 WHERE topic = {} RETURNING id) SELECT * FROM x",
                "EXPLAIN (COSTS OFF) DELETE FROM flask_rows",
                "LOCK TABLE flask_rows IN ACCESS SHARE MODE",
            ]
        self.run_sql(*reads)
        self.expect_success([])
        commits = [["CALL add_row({})", "/* a note */ COMMIT"]] + ([["CALL commit_row({})"]] if MYSQL else [])
        for statements in self.each(commits):
            self.run_sql(*statements)
            self.expect_success([0])

    def test_a_call_without_lost_writes_succeeds(self):
        def read(message):
            db.session.scalars(sqlalchemy.select(Row).filter_by(topic=self.name).with_for_update()).all()

        def update_nothing(message):
            db.session.execute(sqlalchemy.update(Row).filter_by(topic=self.name).values(n=1))

        def undo_savepoint(message):
            savepoint = db.session.begin_nested()
            db.session.add(self.row())
            db.session.flush()
            savepoint.rollback()

        def commit_and_read(message):
            db.session.add(row := self.row())
            db.session.commit()
            row.n = row.n

        def commit_connection(message):
            db.session.execute(sqlalchemy.insert(Row).values(topic=self.name, n=0))
            db.session.connection().commit()

        def autocommit(message):
            insert = sqlalchemy.insert(Row).values(topic=self.name, n=0)
            db.session.execute(insert, bind_arguments={"bind": db.engines["auto"]})

        writers = [commit_and_read, commit_connection, autocommit]
        for function in self.each([read, update_nothing, undo_savepoint, *writers]):
            self.run_one(function)
            self.expect_success([0] if function in writers else [])
            self.assertEqual(db.engine.pool.checkedout(), 0)

    def test_a_teardown_function_may_commit(self):
        def job(message):
            db.session.add(self.row(message.data["n"]))
            if message.data["n"] == 1:
                raise ValueError("its row must not be committed")

        for kind in self.each(["handle", "handle_without_tx"]):
            self.app.teardown_appcontext(lambda error: error or db.session.commit())
            self.send(2)
            with suppress(postrider.WorkerError):
                self.work(self.handler(kind, job))
            self.assertEqual((self.rows(), self.handled()), ([0], 1))

    def test_the_session_can_be_the_transaction(self):
        @contextmanager
        def in_own_context():
            with self.app.app_context(), db.session.begin():
                yield db.session

        for kind, transaction in self.each(itertools.product(["handle", "handle_batch"], [db.session, in_own_context])):
            self.run_one(lambda message: db.session.add(self.row()), kind, transaction=transaction)
            self.expect_success([0])
        self.assertEqual(_pools.pool_behind(db.session).size, 15)

    def test_the_applications_transaction_may_commit_another_session(self):
        @contextmanager
        def both():
            with engine.begin() as connection:
                yield connection
                db.session.commit()

        self.run_one(lambda message: db.session.add(self.row()), transaction=both)
        self.expect_success([0])

    def test_teardown_does_not_close_the_transaction(self):
        def job(message):
            db.session.add(self.row())
            audit.add(self.row(1))

        def commit_audit(error):
            audit.commit()
            audit.remove()

        audit = orm.scoped_session(orm.sessionmaker(engine))
        self.app.teardown_appcontext(commit_audit)
        self.run_one(job, transaction=db.session)
        self.expect_success([0, 1])

    def test_a_forgotten_commit_is_reported_with_any_transaction(self):
        @contextmanager
        def own():
            with engine.begin() as connection:
                yield connection

        for transaction in self.each([lambda: engine.begin(), orm.sessionmaker(engine).begin]):
            self.run_one(lambda message: db.session.add(self.row()), transaction=transaction)
            self.expect_failure("transaction=db.session")
        for kind in self.each(["handle", "handle_batch"]):
            self.run_one(lambda message: db.session.add(self.row()), kind, transaction=own)
            self.assertRegex(
                "\n".join(self.lines), "messages failed.*Complete its work by hand.*transaction=db.session"
            )
            retry = ["postrider", "retry", "--route", self.name, "--state", "failed", "--yes"]
            answer = subprocess.run(retry, env=os.environ | {"POSTRIDER_DB": URL}, capture_output=True, text=True)
            self.assertIn("its handler has committed only a part of its work", answer.stdout + answer.stderr)

    def test_the_applications_transaction_does_not_discard_another_session_silently(self):
        @contextmanager
        def discarding():
            with engine.begin() as connection:
                yield connection
            db.session.rollback()

        self.run_one(lambda message: db.session.add(self.row()), transaction=discarding)
        self.assertEqual(self.handled(), 1)
        self.assertRegex("\n".join(self.lines), "Complete its work by hand.*uncommitted writes")

    def test_a_change_of_the_callers_object_is_not_lost_silently(self):
        def job(message):
            g.row.n += 1
            if flushes:
                orm.object_session(g.row).flush()
            try:
                db.session.commit()
            except postrider.UnavailableError as error:
                errors.append(str(error))
                raise
            finally:
                stop.set()

        for flushes in self.each([False, True]):  # noqa: B007 (job reads it)
            errors, stop = [], threading.Event()
            g.row = self.row()
            db.session.add(g.row)
            db.session.commit()
            self.send()
            postrider.work(self.handler("handle", job), database_url=URL, stop=stop)
            self.assertEqual(self.handled(), 0)
            self.assertIn("let handlers load the objects", errors[0])

    def test_a_call_may_read_the_callers_object(self):
        def job(message):
            db.session.add(self.row(g.row.n + 1))
            db.session.commit()

        g.row = self.row()
        db.session.add(g.row)
        db.session.commit()
        self.run_one(job)
        self.expect_success([0, 1])

    def test_a_handler_may_leave_its_own_context_pushed(self):
        def job(message):
            self.app.app_context().push()
            db.session.add(self.row())
            db.session.commit()

        self.run_one(job)
        self.expect_success([0])

    def test_a_call_reads_the_callers_g_and_closes_only_its_own(self):
        def job(message):
            seen.append((current_app.name, g.db, g.get("db"), "db" in g))
            g.cache = "own"

        seen, closed = [], []
        self.app.teardown_appcontext(lambda _: closed.append((g.pop("db", None), g.pop("cache", None))))
        g.db = "caller's"
        self.run_one(job)
        self.assertEqual(seen, [(self.app.name, "caller's", "caller's", True)])
        self.assertEqual((closed, g.db), ([(None, "own")], "caller's"))

    def test_a_failing_teardown_repeats_no_call_and_keeps_no_connection(self):
        self.app.teardown_appcontext(lambda _: g.db)
        g.db = "caller's"
        self.run_one(lambda message: db.session.scalar(text("SELECT 1")), "handle_without_tx")
        self.assertEqual((self.handled(), db.engine.pool.checkedout()), (1, 0))
        self.assertIn("teardown function", self.lines[0])

    def test_teardown_of_a_plain_scoped_session(self):
        session = orm.scoped_session(orm.sessionmaker(engine))
        self.app.teardown_appcontext(lambda _: session.remove())
        self.run_one(lambda message: session.add(self.row()))
        self.expect_failure("transaction=db.session")

    def test_flask_sqlalchemy_lite(self):
        async def job(tx, message):
            pass

        app = Flask(__name__)
        app.config["SQLALCHEMY_ENGINES"] = {"default": {"url": engine.url, "poolclass": sqlalchemy.NullPool}}
        lite = flask_sqlalchemy_lite.SQLAlchemy(app)
        with app.app_context():
            lite.session.scalar(text("SELECT 1"))
            self.run_one(lambda message: lite.session.add(self.row()))
            self.expect_failure("rolled them back")
            self.lines.clear()
            handler = self.topic.handle(self.name + "async", start="beginning")(job)
            self.work_async(handler)  # it has an async teardown function
            self.assertEqual(self.lines, [])


class Isolation(Case):
    """Each call notes the tenant that it finds, and then sets its own."""

    def setUp(self):
        super().setUp()
        self.tenant, self.g = ContextVar("tenant", default=None), g
        self.seen, self.torn_down, self.tasks = [], [], []

    def note(self):
        self.seen.append((self.tenant.get(), self.g.get("tenant"), self.g.get("shared")))

    def job(self, message):
        self.note()
        self.tenant.set(message.key)
        self.g.tenant = message.key

    async def async_job(self, *arguments):
        self.tasks.append(asyncio.current_task())
        self.job(arguments[-1])

    async def tear_down(self, error):
        await asyncio.sleep(0)
        if self.tasks and "tenant" in self.g:  # after an async call
            self.assertIn(asyncio.current_task(), self.tasks)
        self.torn_down.append((self.g.get("tenant"), self.g.get("shared")))

    def expect_isolation(self):
        self.note()
        self.assertEqual((self.seen, self.lines), ([(None, None, "caller's")] * 3, []))

    def expect_teardown(self):
        self.expect_isolation()
        self.assertEqual(sorted(self.torn_down), [("0", None), ("1", None)])

    def in_quart(self, work):
        async def main():
            async with app.app_context():
                self.g.shared = "caller's"
                await work(database_url=URL, once=True, concurrency=1)
                self.expect_teardown()

        app, self.g = quart.Quart(__name__), quart.g
        app.teardown_appcontext(self.tear_down)
        self.send(2)
        asyncio.run(main())

    def test_quart(self):
        self.in_quart(partial(postrider.aio.work, self.topic.handle(self.name)(self.async_job)))

    def test_quart_tears_down_before_a_failed_call_takes_another_connection(self):
        @asynccontextmanager
        async def transaction():
            most.append(len(lent))
            lent.append(quart.g.setdefault("connection", object()))
            async with async_engine.begin() as connection:
                yield connection

        async def fail(tx, message):
            raise ValueError("no")

        async def release(error):
            if "connection" in quart.g:
                lent.remove(quart.g.connection)

        async def main():
            async with app.app_context():
                handler = self.topic.handle(self.name, max_attempts=1)(fail)
                with suppress(postrider.WorkerError):  # a single run reports a failed message
                    await postrider.aio.work(handler, database_url=URL, transaction=transaction, once=True)

        app, lent, most = quart.Quart(__name__), [], []
        app.teardown_appcontext(release)
        async_engine = create_async_engine(ASYNC_URL, poolclass=sqlalchemy.NullPool)
        self.send()
        asyncio.run(main())
        self.assertEqual((most, lent), ([0, 0], []))

    def test_quart_with_a_worker_in_a_thread(self):
        self.in_quart(partial(asyncio.to_thread, postrider.work, self.handler("handle", self.job)))

    def test_flask_with_an_async_teardown_function(self):
        app = Flask(__name__)
        app.teardown_appcontext(self.tear_down)
        self.send(2)
        with app.app_context():
            g.shared = "caller's"
            self.work_async(self.topic.handle(self.name)(self.async_job), concurrency=1)
            self.expect_teardown()

    def test_the_language_with_an_asgiref_that_changes_its_storage_in_place(self):
        def job(message):
            self.seen.append(storage.get()["language"])
            storage.get()["language"] = "de"

        storage = ContextVar("asgiref.local")  # as in its version 3.8
        storage.set({"language": "en"})
        self.send(2)
        self.work(self.handler("handle", job), concurrency=1)
        self.assertEqual(self.seen, ["en", "en"])

    def test_drain(self):
        for kind in "handle", "handle_without_tx":
            self.seen.clear()
            with Flask(__name__).app_context(), engine.connect() as connection, connection.begin() as transaction:
                g.shared = "caller's"
                for n in range(2):
                    self.topic.enqueue(connection, n, {})
                drain(connection, self.handler(kind, self.job))
                self.assertEqual([tenant for tenant, *_ in self.seen] + [self.tenant.get()], [None] * 3)
                transaction.rollback()

    def test_adrain_with_a_session_of_the_tests_task(self):
        async def main():
            async with quart.Quart(__name__).app_context(), session.begin() as transaction:
                self.g.shared = "caller's"
                for n in range(2):
                    await postrider.aio.enqueue(session, postrider.Message(self.name, {}, key=n))
                await adrain(session, self.topic.handle(self.name)(self.async_job))
                self.assertEqual([tenant for tenant, *_ in self.seen] + [self.tenant.get()], [None] * 3)
                await transaction.rollback()

        async_engine = create_async_engine(ASYNC_URL, poolclass=sqlalchemy.NullPool)
        session, self.g = async_scoped_session(async_sessionmaker(async_engine), asyncio.current_task), quart.g
        asyncio.run(main())


class WithoutFlask(Case):
    def test_a_forgotten_commit_fails_the_call(self) -> None:
        session = orm.scoped_session(orm.sessionmaker(engine))
        for kind in "handle", "handle_without_tx":
            self.doCleanups()
            self.setUp()
            self.send(2)
            handler = self.handler(kind, lambda message: session.add(self.row()))
            self.work(handler, concurrency=1)
            self.expect_failure("transaction=Session")

    def test_a_forgotten_async_commit_fails_the_call(self) -> None:
        async def job(message: object) -> None:
            session.add(self.row())
            await session.flush()
            sessions.append(session())

        session, sessions = self.async_session(), []
        self.send()
        self.work_async(self.topic.handle_without_tx(self.name)(job))
        self.expect_failure("transaction=Session")
        self.assertFalse(sessions[0].in_transaction())

    def test_middleware_may_commit_but_must(self) -> None:
        @contextmanager
        def ending(call: postrider.Call) -> Iterator[None]:
            yield
            if call.messages[0].key == "0":
                session.commit()
            session.remove()

        session = orm.scoped_session(orm.sessionmaker(engine))
        self.send(2)
        handler = self.handler("handle_without_tx", lambda message: session.add(self.row(message.data["n"])))
        self.work(handler, middleware=[ending])
        self.assertEqual((self.rows(), self.handled()), ([0], 1))

    def test_a_session_of_another_thread_only_warns(self) -> None:
        async def job(message: object) -> None:
            await asyncio.to_thread(session.add, self.row())

        session = orm.Session(engine)
        self.send()
        self.work_async(self.topic.handle_without_tx(self.name)(job))
        self.assertEqual((self.handled(), len(self.lines)), (1, 1))
        self.assertIn("another thread", self.lines[0])

    def test_a_task_that_outlives_the_call_keeps_its_session(self) -> None:
        async def audit() -> None:
            async with session() as own:
                own.add(self.row())
                await own.flush()
                written.set()
                await ended.wait()
                await own.commit()

        async def job(message: object) -> None:
            tasks.append(asyncio.create_task(audit()))
            await written.wait()

        async def main() -> None:
            await postrider.aio.work(self.topic.handle_without_tx(self.name)(job), database_url=URL, once=True)
            ended.set()
            await tasks[0]

        session, written, ended, tasks = self.async_session(), asyncio.Event(), asyncio.Event(), []
        self.send()
        asyncio.run(main())
        self.assertEqual((self.rows(), self.handled()), ([0], 1))

    def test_a_commit_that_a_finished_task_has_forgotten_fails_the_call(self) -> None:
        async def save() -> None:
            session.add(self.row())

        async def job(message: object) -> None:
            await asyncio.create_task(save())

        session = self.async_session()
        self.send()
        self.work_async(self.topic.handle_without_tx(self.name)(job))
        self.expect_failure("transaction=Session")

    def test_a_rollback_in_another_thread_does_not_fail_the_call(self) -> None:
        @contextmanager
        def meanwhile(call: postrider.Call) -> Iterator[None]:
            yield
            executor.submit(session.rollback).result()

        def job(message: object) -> None:
            executor.submit(copy_context().run, session.scalar, text("SELECT 1")).result()
            executor.submit(session.add, self.row()).result()  # as another call does

        session, executor = orm.scoped_session(orm.sessionmaker(engine)), self.enterContext(ThreadPoolExecutor(1))
        self.send()
        self.work(self.handler("handle_without_tx", job), middleware=[meanwhile])
        self.assertEqual(self.handled(), 1)

    def test_a_retry_does_not_commit_what_failed_attempts_have_added(self) -> None:
        def save(succeeds: bool) -> None:
            if attempts:
                session.add(self.row())
            attempts.append(session.scalar(text("SELECT 1")))  # the first one leaves only an open transaction
            if succeeds:
                session.commit()

        session, attempts = orm.scoped_session(orm.sessionmaker(engine)), []
        self.work_through_two_failures("handle_without_tx", save)
        self.assertEqual(self.rows(), [0])

    def test_a_function_that_a_failing_handler_calls_commits_once(self) -> None:
        async def save_async(succeeds: bool) -> None:
            async_session.add(self.row(1))
            await async_session.flush()

        session, async_session = orm.scoped_session(orm.sessionmaker(engine)), self.async_session()
        self.work_through_two_failures(
            "handle", lambda _: (session.add(self.row()), session.flush()), transaction=session
        )
        self.work_through_two_failures("handle", save_async, transaction=async_session)
        self.assertEqual(self.rows(), [0, 1])

    def async_session(self):
        async_engine = create_async_engine(ASYNC_URL, poolclass=sqlalchemy.NullPool)
        return async_scoped_session(async_sessionmaker(async_engine), asyncio.current_task)

    def test_a_handler_cannot_replace_the_session_of_its_transaction(self) -> None:
        def save(tx: object, message: object) -> None:
            session.remove()
            session.add(self.row())
            session.commit()

        async def save_async(tx: object, message: object) -> None:
            await async_session.remove()
            async_session.add(self.row())
            await async_session.commit()

        def snooze(tx: object, message: object) -> None:
            with session():
                raise postrider.Snooze(3600)

        session, async_session = orm.scoped_session(orm.sessionmaker(engine)), self.async_session()
        self.send()
        self.work(self.topic.handle(self.name + "snooze")(snooze), transaction=session)
        self.assertEqual(self.lines, [])
        self.work(self.topic.handle(self.name, start="beginning")(save), transaction=session)
        self.expect_failure("must not end the session")
        self.lines.clear()
        handler = self.topic.handle(self.name + "async", start="beginning")(save_async)
        self.work_async(handler, transaction=async_session)
        self.expect_failure("must not end the session")

    def test_a_second_worker_cannot_give_a_name_to_another_function(self) -> None:
        def first(message: object) -> None:
            other = self.topic.handle_without_tx(self.name)(lambda message: None)
            with self.assertRaisesRegex(ValueError, "give every handler its own name"):
                self.work(other)

        self.send()
        self.work(self.topic.handle_without_tx(self.name, max_attempts=1)(first))
        self.expect_success([])

    def test_a_scoped_session_can_be_the_transaction(self):
        async def job(tx, message):
            async_session.add(self.row(1))

        session, async_session = orm.scoped_session(orm.sessionmaker(engine)), self.async_session()
        self.send()
        self.work(self.handler("handle", lambda message: session.add(self.row())), transaction=session)
        self.send()
        self.work_async(self.topic.handle(self.name)(job), transaction=async_session)
        self.expect_success([0, 1])

    def test_a_session_on_the_handlers_connection_needs_no_commit(self):
        def job(tx, message):
            sessions.append(orm.Session(tx))
            sessions[0].add(self.row())
            sessions[0].flush()

        sessions = []
        self.send()
        self.work(self.topic.handle(self.name)(job), transaction=engine.begin)
        self.expect_success([0])

    def test_a_taken_address_has_advice_that_works(self):
        handler = self.handler("handle_without_tx", lambda message: None)
        with socket.create_server(("127.0.0.1", 0)) as taken:
            options = {"database_url": URL, "stop": threading.Event()}
            with self.assertRaisesRegex(postrider.WorkerError, 'already in use.*gunicorn.*set it to "off"') as caught:
                postrider.work(handler, settings={"http": f"127.0.0.1:{taken.getsockname()[1]}"}, **options)
        self.assertNotIn("--http", str(caught.exception))
        self.work(handler, settings={"http": "off"})
