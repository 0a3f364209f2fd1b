"""Each driver and ORM behind one sync interface, so that one test serves all.

The connections have the codecs and factories that would change a result if the package used them.
"""

import asyncio
import inspect
import json
import os
import sys
import uuid
from contextlib import contextmanager
from urllib.parse import urlsplit

import django
from django.conf import settings
from django.db import connections, transaction

import postrider
import postrider.aio

SQLITE = os.environ.get("SQLITE")  # the path of a file
if MYSQL := json.loads(os.environ.get("MYSQL", "{}")):
    import pymysql

    pymysql.install_as_MySQLdb()
    URLS = {"admin": MYSQL["admin"], "writer": MYSQL["application"]}
elif SQLITE:
    URLS = {"admin": f"sqlite:///{SQLITE}", "writer": f"sqlite:///{SQLITE}"}
else:
    URLS = json.loads(os.environ["URLS"])  # admin, writer, consumer, and pooled: the writer behind PgBouncer
PSYCOPG2 = bool(os.environ.get("PSYCOPG2"))

if PSYCOPG2:
    sys.modules["psycopg"] = None  # Django prefers it
else:
    import asyncpg
    import psycopg
    import psycopg2.extras
    import sqlalchemy
    from psycopg.rows import dict_row
    from sqlalchemy import orm
    from sqlalchemy.ext import asyncio as sqlalchemy_asyncio


def database(url):
    if SQLITE:
        return {"ENGINE": "django.db.backends.sqlite3", "NAME": SQLITE}
    u = urlsplit(url)
    login = {"USER": u.username, "PASSWORD": u.password, "HOST": u.hostname, "PORT": u.port}
    return {"ENGINE": "django.db.backends." + ("mysql" if MYSQL else "postgresql"), "NAME": u.path[1:], **login}


settings.configure(DATABASES={"default": database(URLS["writer"])} | {k: database(v) for k, v in URLS.items()})
django.setup()
loop = asyncio.new_event_loop()


def wait(result):
    return loop.run_until_complete(result) if inspect.isawaitable(result) else result


@contextmanager
def enter(manager):
    if not hasattr(manager, "__aenter__"):
        with manager as value:
            yield value
        return
    value = wait(manager.__aenter__())
    try:
        yield value
    except BaseException:
        wait(manager.__aexit__(*sys.exc_info()))
        raise
    wait(manager.__aexit__(None, None, None))


def admin(sql):
    with connections["admin"].cursor() as cursor:
        cursor.execute(sql)
        return cursor.fetchall() if cursor.description else None


class Driver:
    api = postrider

    def __getattr__(self, name):
        return lambda *args, **options: wait(getattr(self.api, name)(*args, **options))

    @contextmanager
    def begin(self):
        with enter(self.tx.transaction()):
            yield self.tx

    def execute(self, tx, sql):
        return tx.execute(sql)

    def disconnect(self):
        wait(self.tx.close())

    def handler(self, sql, then=lambda: None):
        def handle(tx, message):
            self.execute(tx, sql)
            then()

        async def handle_async(tx, message):
            await self.execute(tx, sql)
            then()

        return handle if self.api is postrider else handle_async


class Psycopg(Driver):
    def __init__(self, role):
        self.tx = psycopg.connect(URLS[role], row_factory=dict_row, cursor_factory=psycopg.RawCursor)


class PsycopgAutocommit(Driver):
    def __init__(self, role):
        self.tx = psycopg.connect(URLS[role], autocommit=True, cursor_factory=psycopg.ClientCursor)


class Psycopg2(Driver):
    def __init__(self, role):
        self.tx = psycopg2.connect(URLS[role], cursor_factory=psycopg2.extras.RealDictCursor)

    def begin(self):
        return self.tx

    def execute(self, tx, sql):
        tx.cursor().execute(sql)


class AsyncPsycopg(Driver):
    api = postrider.aio

    def __init__(self, role):
        factories = {"row_factory": dict_row, "cursor_factory": psycopg.AsyncRawCursor}
        self.tx = wait(psycopg.AsyncConnection.connect(URLS[role], autocommit=True, **factories))


class Asyncpg(Driver):
    api = postrider.aio

    def __init__(self, role):
        async def connect():
            self.pool = await asyncpg.create_pool(URLS[role], min_size=1, statement_cache_size=0)
            self.tx = await self.pool.acquire()
            for name in ("json", "jsonb"):
                await self.tx.set_type_codec(name, schema="pg_catalog", encoder=json.dumps, decoder=json.loads)

        wait(connect())

    def disconnect(self):
        self.pool.terminate()


class SQLAlchemy(Driver):
    dialect = "psycopg"

    def __init__(self, role):
        url = sqlalchemy.make_url(URLS[role]).set(drivername="postgresql+" + self.dialect, query={})
        # What the manuals of the drivers advise behind PgBouncer.
        arguments = {
            "psycopg": {"prepare_threshold": None},
            "asyncpg": {"statement_cache_size": 0, "prepared_statement_name_func": lambda: uuid.uuid4().hex},
        }.get(self.dialect, {})
        if self.dialect == "asyncpg":
            arguments["prepared_statement_cache_size"] = 0
        if MYSQL:
            url, arguments = url.set(drivername="mysql+pymysql" if self.api is postrider else "mysql+aiomysql"), {}
        if SQLITE:
            url, arguments = url.set(drivername="sqlite" if self.api is postrider else "sqlite+aiosqlite"), {}
        create = sqlalchemy.create_engine if self.api is postrider else sqlalchemy_asyncio.create_async_engine
        self.engine = create(url, connect_args=arguments)
        self.tx = self.connect(self.engine)

    def connect(self, engine):
        return wait(engine.connect())

    @contextmanager
    def begin(self):
        with enter(self.tx.begin()):
            yield self.tx

    def execute(self, tx, sql):
        return tx.execute(sqlalchemy.text(sql))

    def disconnect(self):
        super().disconnect()
        wait(self.engine.dispose())


class Session(SQLAlchemy):
    def connect(self, engine):
        return orm.Session(engine)


class ScopedSessionOnPsycopg2(SQLAlchemy):
    dialect = "psycopg2"

    def connect(self, engine):
        return orm.scoped_session(orm.sessionmaker(engine))


class AsyncSQLAlchemy(SQLAlchemy):
    api = postrider.aio


class AsyncSessionOnAsyncpg(AsyncSQLAlchemy):
    dialect = "asyncpg"

    def connect(self, engine):
        return sqlalchemy_asyncio.AsyncSession(engine)


class Django(Driver):
    def __init__(self, role):
        self.tx = django.db.connection if role == "writer" else connections[role]

    @contextmanager
    def begin(self):
        with transaction.atomic(using=self.tx.alias):
            yield self.tx

    def execute(self, tx, sql):
        with tx.cursor() as cursor:
            cursor.execute(sql)


class DjangoOnPsycopg2(Django):
    pass


SQLALCHEMY = [SQLAlchemy, Session, ScopedSessionOnPsycopg2, AsyncSQLAlchemy, AsyncSessionOnAsyncpg]
ALL = (
    [DjangoOnPsycopg2]
    if PSYCOPG2
    else [Psycopg, PsycopgAutocommit, Psycopg2, AsyncPsycopg, Asyncpg, *SQLALCHEMY, Django]
)
