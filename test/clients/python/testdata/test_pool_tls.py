"""A worker must not start if its pool verifies the server or may do so, and its relay would not."""

import asyncio
import json
import os
import ssl
import unittest
from urllib.parse import urlsplit

import asyncpg
import psycopg
import psycopg_pool
import sqlalchemy
from sqlalchemy.orm import sessionmaker

import postrider
import postrider.aio

URL = json.loads(os.environ["URLS"])["admin"].partition("?")[0]
HANDLER = postrider.Topic("tls", dict).handle("tls")(lambda tx, message: None)
REFUSED = "the relay would not: add (sslmode=verify-full|ssl-mode=VERIFY_IDENTITY)"


def engine(url, **arguments):
    return sqlalchemy.create_engine(url, connect_args=arguments)


class PoolTLS(unittest.TestCase):
    def test_a_pool_that_verifies_more_than_the_url_is_refused(self):
        with_psycopg = URL.replace("postgres:", "postgresql:").replace("postgresql:", "postgresql+psycopg:")
        mysql = "mysql+pymysql://shop@127.0.0.1:1/shop"
        for url, transaction in [
            (URL, psycopg_pool.ConnectionPool(URL, kwargs={"sslmode": "verify-full"}, open=False).connection),
            (URL, psycopg_pool.ConnectionPool(f"{URL}?sslmode=verify-ca", open=False).connection),
            (URL, engine(with_psycopg, sslmode="verify-full").begin),
            (URL, engine(with_psycopg, sslrootcert="system").begin),
            (URL, sqlalchemy.create_engine(f"{with_psycopg}?sslmode=verify-full", poolclass=sqlalchemy.NullPool).begin),
            (URL, sessionmaker(engine(f"{with_psycopg}?sslmode=verify-ca")).begin),
            (URL, engine(with_psycopg, sslmode="require", sslrootcert="ca.pem").begin),
            (f"{URL}?ssl_min_protocol_version=TLSv1.3", engine(with_psycopg, sslmode="verify-full").begin),
            (mysql, engine(mysql, ssl={"ca": "ca.pem"}).begin),
            (mysql, engine(mysql, ssl_ca="ca.pem").begin),
            (mysql, engine(mysql, ssl=ssl.create_default_context()).begin),
        ]:
            with self.subTest(transaction), self.assertRaisesRegex(postrider.WorkerError, REFUSED):
                postrider.work(HANDLER, database_url=url, transaction=transaction, once=True)

    def test_a_hidden_pool_needs_a_choice_unless_the_server_is_on_this_machine(self):
        address = urlsplit(URL).hostname
        remote = f"{URL.replace(f'@{address}', '@server.example')}?hostaddr={address}"

        def connect():
            return psycopg.connect(URL)

        def expect(error, url, transaction):
            with self.subTest(url=url, transaction=transaction), self.assertRaisesRegex(postrider.WorkerError, error):
                postrider.work(HANDLER, database_url=url, transaction=transaction, once=True)

        for hidden in (
            connect,
            sqlalchemy.create_engine("postgresql+psycopg://", creator=connect).begin,
            psycopg_pool.ConnectionPool(lambda: URL, open=False).connection,
        ):
            expect("log in to server.example without verifying it: add sslmode=.*, or sslmode=prefer", remote, hidden)
        connected = "tables are missing"
        expect(connected, f"{remote}&sslmode=prefer", connect)
        expect(connected, URL, connect)
        expect(connected, remote, psycopg_pool.ConnectionPool(URL, open=False).connection)
        expect(connected, remote, None)

    def test_with_asyncpg(self):
        @postrider.Topic("tls", dict).handle("tls")
        async def handler(tx, message):
            pass

        async def start(option, query="", dsn=URL):
            pool = asyncpg.create_pool(dsn, ssl=option)
            await postrider.aio.work(handler, database_url=URL + query, transaction=pool.acquire, once=True)

        for option in (True, "verify-full", ssl.create_default_context()):
            with self.assertRaisesRegex(postrider.WorkerError, REFUSED):
                asyncio.run(start(option))
        with self.assertRaisesRegex(postrider.WorkerError, REFUSED):
            asyncio.run(start(None, dsn=f"{URL}?sslmode=verify-full"))
        with self.assertRaisesRegex(postrider.WorkerError, "cannot connect"):  # a socket needs no TLS
            asyncio.run(start(True, "?host=/nonexistent"))

        trusting = ssl.create_default_context()
        trusting.check_hostname, trusting.verify_mode = False, ssl.CERT_NONE
        for option, query in [(trusting, ""), ("require", ""), (None, ""), (True, "?sslmode=disable")]:
            with self.assertRaisesRegex(postrider.WorkerError, "tables are missing"):  # the relay has connected
                asyncio.run(start(option, query))
