"""work() with only a URL. This module must not import Django's settings."""

import asyncio
import json
import os
import socket
import sys
import unittest
from unittest import mock
from uuid import uuid4

import asyncpg  # noqa: F401 (these stay imported while a test hides psycopg)
import psycopg2
import sqlalchemy

import postrider
import postrider.aio
from postrider import _connections, _loans

MYSQL = json.loads(os.environ.get("MYSQL", "{}"))
URL = (MYSQL or json.loads(os.environ["URLS"]))["admin"]
DIALECT = "mysql+pymysql" if MYSQL else "postgresql+psycopg"

engine = sqlalchemy.create_engine(sqlalchemy.make_url(URL).set(drivername=DIALECT), poolclass=sqlalchemy.NullPool)


def setUpModule():
    with engine.connect() as connection:
        postrider.migrate(connection, shards=1)
    with engine.begin() as connection:
        connection.exec_driver_sql("CREATE TABLE IF NOT EXISTS lent (topic text, n int)")


class OwnConnections(unittest.TestCase):
    def check(self, package, *, is_async, hidden=()):
        """The second message loses its connection once. The first and the second share one."""
        topic = postrider.Topic("t" + uuid4().hex, dict)
        with engine.begin() as connection:
            for n in range(3):
                topic.enqueue(connection, "k", {"n": n})
        lent = []

        def statements(tx, message):
            self.assertEqual(type(tx).__module__.split(".")[0], package)
            lent.append(tx)
            self.check_socket(tx.sync_connection if MYSQL and is_async else tx)
            yield f"INSERT INTO lent VALUES ('{topic.name}', {message.data['n']})"
            if len(lent) == 2:
                yield "KILL CONNECTION_ID()" if MYSQL else "SELECT pg_terminate_backend(pg_backend_pid())"

        def handle(tx, message):
            for sql in statements(tx, message):
                tx.exec_driver_sql(sql) if MYSQL else tx.cursor().execute(sql)

        async def handle_async(tx, message):
            for sql in statements(tx, message):
                await (tx.exec_driver_sql(sql) if MYSQL else tx.execute(sql))

        handler = topic.handle(topic.name, retry_initial=0.001)(handle_async if is_async else handle)
        url = URL if MYSQL else URL + ("&" if "?" in URL else "?") + "pool_max_conns=4&tcp_user_timeout=90000"
        with mock.patch.dict(sys.modules, dict.fromkeys(hidden)):
            while len(lent) < 4:  # a single run leaves a retry that is not due
                if is_async:
                    asyncio.run(postrider.aio.work(handler, database_url=url, once=True))
                else:
                    postrider.work(handler, database_url=url, once=True)
        with engine.connect() as connection:
            rows = connection.exec_driver_sql(f"SELECT n FROM lent WHERE topic = '{topic.name}' ORDER BY n")
            self.assertEqual(rows.scalars().all(), [0, 1, 2])
        if not MYSQL:
            self.assertIs(lent[0], lent[1])
            self.assertTrue(all(tx.is_closed() if package == "asyncpg" else tx.closed for tx in lent))

    def check_socket(self, tx):
        raw = tx.connection.driver_connection if MYSQL else tx
        with socket.socket(fileno=socket.dup(_loans.descriptor_of(raw))) as own:
            self.assertTrue(own.getsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE))
            if sys.platform == "linux":
                self.assertEqual(own.getsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE), 15)
                limit = own.getsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT)
                self.assertEqual(limit, 120_000 if MYSQL else 90_000)  # the URL's value wins

    def test_an_installed_driver_lends_the_connections(self):
        if MYSQL:
            self.check("sqlalchemy", is_async=False)
            self.check("sqlalchemy", is_async=True)
            return
        self.check("psycopg", is_async=False)
        self.check("psycopg", is_async=True)
        self.check("psycopg2", is_async=False, hidden=["psycopg"])
        self.check("asyncpg", is_async=True, hidden=["psycopg"])

    def test_only_handlers_with_a_transaction_need_a_driver(self):
        topic, seen = postrider.Topic("t" + uuid4().hex, dict), []
        with engine.begin() as connection:
            topic.enqueue(connection, None, {"n": 1})
        with mock.patch.dict(sys.modules, dict.fromkeys(["psycopg", "psycopg2", "sqlalchemy"])):
            postrider.work(
                topic.handle_without_tx(topic.name)(lambda m: seen.append(m.data)), database_url=URL, once=True
            )
            with self.assertRaisesRegex(TypeError, "install (psycopg|sqlalchemy).*or pass transaction="):
                postrider.work(topic.handle(topic.name)(lambda tx, m: None), database_url=URL, once=True)
        self.assertEqual(seen, [{"n": 1}])

    def test_a_connection_with_an_open_transaction_is_never_offered_again(self):
        connection = mock.Mock(["closed", "info", "close"], closed=False)
        connections = _connections._Sync(lambda _: connection, URL)
        with mock.patch.object(connections.idle, "put") as put, connections.transaction():
            connection.info.transaction_status = psycopg2.extensions.TRANSACTION_STATUS_INTRANS
        put.assert_not_called()
        connection.close.assert_called_once()

    def test_a_parameter_that_the_driver_lacks_is_refused_without_the_password(self):
        handler = postrider.Topic("none", dict).handle("none")(lambda tx, message: None)
        url = URL.replace("://", "://hunter2", 1).partition("?")[0] + "?tls=true"
        with self.assertRaisesRegex(TypeError, "database_url.*pass transaction=") as caught:
            postrider.work(handler, database_url=url)
        self.assertNotIn("hunter2", str(caught.exception))

    def test_a_url_that_the_driver_would_not_verify_is_refused(self):
        handler = postrider.Topic("none", dict).handle("none")(lambda tx, message: None)
        for query in ("ssl=true", "sslmode=verify-full&ssl=true&connect_timeout=5"):
            with self.assertRaisesRegex(TypeError, "ssl=true.*sslmode=verify-full|MySQL do not take the parameters"):
                postrider.work(handler, database_url=f"{URL.partition('?')[0]}?{query}")
