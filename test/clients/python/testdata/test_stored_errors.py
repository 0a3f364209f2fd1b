"""What a relay stores of each library's errors."""

import asyncio
import copy
import json
import os
import subprocess
import unittest
from contextlib import closing, suppress
from unittest import mock

import asyncpg
import psycopg
import psycopg2
import sqlalchemy
from django.db import connections, transaction
from drivers import URLS, admin
from sqlalchemy import orm
from sqlalchemy.ext.asyncio import create_async_engine

import postrider

URL = URLS["admin"]
CUSTOMERS = ["Elm Street", 'O\'Elm - "Lane"\nrear', "Elm Road " * 300]
INSERT = "INSERT INTO addresses VALUES (%s)"
CAUSE = 'new row for relation "addresses" violates check constraint "deliverable"'
OF_PSYCOPG = f"psycopg.errors.CheckViolation: {CAUSE}"
OF_ASYNCPG = f"asyncpg.exceptions.CheckViolationError: {CAUSE}"

engine = sqlalchemy.create_engine(
    sqlalchemy.make_url(URL).set(drivername="postgresql+psycopg"), poolclass=sqlalchemy.NullPool
)


class Base(orm.DeclarativeBase):
    pass


class Address(Base):
    __tablename__ = "addresses"
    street = sqlalchemy.Column(sqlalchemy.Text, primary_key=True)


def with_driver(driver, statement=INSERT):
    def fail(street):
        with closing(driver.connect(URL)) as connection:
            connection.cursor().execute(statement, [street])

    return fail


def with_asyncpg(statement):
    async def fail(street):
        connection = await asyncpg.connect(URL)
        try:
            await connection.execute(statement, street)
        finally:
            await connection.close()

    return lambda street: asyncio.run(fail(street))


def with_session(street):
    with orm.Session(engine) as session, session.begin():
        session.add(Address(street=street))


def with_failed_session(street):
    with orm.Session(engine) as session:
        session.add(Address(street=street))
        with suppress(sqlalchemy.exc.IntegrityError):
            session.flush()
        session.connection()


async def with_async_engine(street):
    url = engine.url.set(drivername="postgresql+asyncpg", query={})
    async with create_async_engine(url, poolclass=sqlalchemy.NullPool).begin() as connection:
        await connection.execute(sqlalchemy.insert(Address).values(street=street))


def wrapping(wrap, *, has_cause=True):
    def fail(street):
        try:
            with_session(street)
        except sqlalchemy.exc.IntegrityError as error:
            raise wrap(error) from (error if has_cause else None)

    return fail


def raising(error, cause_of):
    def fail(street):
        raise copy.copy(error) from cause_of(street)

    return fail


# A function that fails for a customer, and the end of the text that is stored for all of them.
CASES = {
    "psycopg": (with_driver(psycopg), OF_PSYCOPG),
    "psycopg2": (with_driver(psycopg2), f"psycopg2.errors.CheckViolation: {CAUSE}"),
    "the server quotes the statement": (with_driver(psycopg2, "SELECT nope, %s"), 'column "nope" does not exist'),
    "the server quotes the value": (with_driver(psycopg, "SELECT %s::int"), 'syntax for type integer: "…"'),
    "asyncpg": (with_asyncpg(INSERT % "$1"), OF_ASYNCPG),
    "asyncpg refuses the value": (with_asyncpg("SELECT $1::int"), "invalid input for query argument $1)"),
    "asyncpg refuses a UUID": (with_asyncpg("SELECT $1::uuid"), "invalid input for query argument $1)"),
    "django": (lambda street: connections["admin"].cursor().execute(INSERT, [street]), OF_PSYCOPG),
    "session": (with_session, OF_PSYCOPG),
    "failed session": (with_failed_session, CAUSE),
    "async engine": (lambda street: asyncio.run(with_async_engine(street)), OF_ASYNCPG),
    "wrapped": (wrapping(lambda _: ValueError("cannot bill")), f"{OF_PSYCOPG} (ValueError: cannot bill)"),
    "repeated": (
        wrapping(lambda error: postrider.PermanentError(f"cannot bill: {error}")),
        f"{OF_PSYCOPG} (PermanentError: cannot bill: …)",
    ),
    "chosen words": (raising(postrider.PermanentError("invalid UUID in id"), ValueError), "invalid UUID in id"),
    "a short cause": (raising(ValueError("order 1041"), lambda _: KeyError(1)), "KeyError: 1 (ValueError: order 1041)"),
    "not mapped": (lambda _: orm.Session(engine).add({}), "Class 'builtins.dict' is not mapped)"),
    "without its cause": (wrapping(postrider.PermanentError, has_cause=False), CAUSE),
}


class StoredErrors(unittest.TestCase):
    def test_an_error_has_the_cause_and_is_the_same_for_each_customer(self):
        postrider.migrate(connections["admin"], shards=1)
        admin("CREATE TABLE addresses (street text CONSTRAINT deliverable CHECK (street = ''))")
        topic = postrider.Topic("addresses", dict)
        with transaction.atomic(using="admin"):
            for name in CASES:
                for street in CUSTOMERS:
                    topic.enqueue(connections["admin"], name, {"street": street})

        @topic.handle_without_tx("addresses", max_attempts=1, on_failure="release")
        def handler(message):
            CASES[message.key][0](message.data["street"])

        with mock.patch("postrider._failure_log.log"):
            postrider.work(handler, database_url=URL, once=True)
        command = ["postrider", "list", "--route", "addresses", "--state", "failed", "--limit", "100", "--json"]
        failed = json.loads(subprocess.check_output(command, env=os.environ | {"POSTRIDER_DB": URL}))["messages"]
        self.assertEqual(len(failed), len(CASES) * len(CUSTOMERS))
        for name, (_, want) in CASES.items():
            with self.subTest(name):
                texts = list({message["error"] for message in failed if message["key"] == name})
                self.assertEqual([text[-len(want) :] for text in texts], [want])
                self.assertNotIn("Elm", texts[0])
