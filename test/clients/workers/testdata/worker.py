"""Records each message in the table effects. A message with the key "poison" kills the process."""

import asyncio
import json
import os
import signal
import sys
import time

import postrider
import postrider.aio

NAME, URL = sys.argv[1], os.environ["DATABASE_URL"]
MYSQL = URL.startswith("mysql")
INSERT = "INSERT INTO effects (worker, k, n) VALUES (%s, %s, %s)"
OPTIONS = {
    "name": NAME,
    "topics": ["orders"],
    "database_url": URL,
    "binary": os.environ["BINARY"],
    "route": json.loads(os.environ["ROUTE"]),
}


def row(message):
    if message.key == "poison":
        os.kill(os.getpid(), signal.SIGKILL)
    return NAME, message.key, message.json()


def handle(tx, message):
    (tx.exec_driver_sql if MYSQL else tx.execute)(INSERT, row(message))
    time.sleep(0.05)


async def handle_async(tx, message):
    if MYSQL:
        await tx.exec_driver_sql(INSERT, row(message))
    else:
        await tx.execute(INSERT % ("$1", "$2", "$3"), *row(message))
    await asyncio.sleep(0.05)


def main():
    if MYSQL:
        from sqlalchemy import create_engine

        engine = create_engine(URL.replace("mysql", "mysql+pymysql", 1).partition("?")[0])
        postrider.work(transaction=engine.begin, handler=handle, **OPTIONS)
    else:
        from psycopg_pool import ConnectionPool

        with ConnectionPool(URL) as pool:
            postrider.work(transaction=pool.connection, handler=handle, **OPTIONS)


async def main_async():
    if MYSQL:
        from sqlalchemy.ext.asyncio import create_async_engine

        engine = create_async_engine(URL.replace("mysql", "mysql+aiomysql", 1).partition("?")[0])
        await postrider.aio.work(transaction=engine.begin, handler=handle_async, **OPTIONS)
        await engine.dispose()
    else:
        import asyncpg

        async with asyncpg.create_pool(URL, min_size=1) as pool:
            await postrider.aio.work(transaction=pool.acquire, handler=handle_async, **OPTIONS)


if NAME == "asyncio":
    asyncio.run(main_async())
else:
    main()
