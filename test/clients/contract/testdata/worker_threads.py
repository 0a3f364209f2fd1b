"""The worker for Python with threads: psycopg's pool, or SQLAlchemy on MariaDB."""

from contextlib import closing, nullcontext
from functools import partial
from types import SimpleNamespace
from typing import Any

import common
from common import DESCRIPTION, MYSQL, URL

import postrider

if MYSQL:
    from sqlalchemy import create_engine

    engine = create_engine(URL.replace("mysql", "mysql+pymysql", 1).partition("?")[0], pool_size=DESCRIPTION["pool"])
    transaction = engine.begin
elif DESCRIPTION["psycopg2"]:
    import psycopg2

    def transaction() -> Any:
        return closing(psycopg2.connect(URL))

else:
    from psycopg_pool import ConnectionPool

    unprepared = {"prepare_threshold": None} if DESCRIPTION["pooler"] else {}
    check = ConnectionPool.check_connection if DESCRIPTION["pings"] else None
    pool = ConnectionPool(URL, min_size=0, max_size=DESCRIPTION["pool"], kwargs=unprepared, check=check, open=True)
    transaction = pool.connection


def execute(tx: Any, *statement: object) -> None:
    """Without tx, borrow a connection."""
    with transaction() if tx is None else nullcontext(tx) as connection:
        (connection.exec_driver_sql if MYSQL else connection.cursor().execute)(*statement)


def stream(tx: Any, gate: str) -> None:
    if DESCRIPTION["psycopg2"]:
        upload = SimpleNamespace(write=lambda _: list(common.rows_after(gate)))
        tx.cursor().copy_expert("COPY (SELECT 1) TO STDOUT", upload)
    else:
        tx.cursor().executemany("SELECT %s", common.rows_after(gate))


def query() -> None:
    execute(None, "SELECT 1")


def handle(name: str, tx: Any, messages: list[postrider.Received]) -> None:
    for message in messages:
        take_steps(name, tx, message)


def take_steps(name: str, tx: Any, message: postrider.Received) -> None:
    with common.steps(name, message) as steps:
        for do, arg in steps:
            match do:
                case "insert":
                    execute(tx, common.INSERT, (name, message.key, common.payload_of(message).n))
                case "execute":
                    execute(tx, arg)
                case "stream":
                    stream(tx, arg)
                case "commit":
                    tx.commit()
                case "pool":
                    query()
                case _:
                    common.take_step(do, arg, message)


with common.application():
    if DESCRIPTION["framework"]:
        import flask

        flask.Flask(__name__).app_context().push()
        common.use_globals(flask.g)
    common.obey_commands(transaction, query)
    work = partial(postrider.work, database_url=URL, transaction=transaction, **common.WAIT)
    handlers = common.handlers(handle)
    if DESCRIPTION["separate"]:
        common.run_separately([common.separately(work, handler, i) for i, handler in enumerate(handlers)])
    else:
        work(*handlers, **common.options())
