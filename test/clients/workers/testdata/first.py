"""A new user's first program: an order, and the invoice that a handler writes for it."""

import os
import threading

from psycopg_pool import ConnectionPool

import postrider

url, stop = os.environ["DATABASE_URL"], threading.Event()


def bill(tx, message):
    tx.execute("INSERT INTO invoices VALUES (%s)", [message.key])
    stop.set()


with ConnectionPool(url) as pool, pool.connection() as connection:
    postrider.migrate(connection)
    with connection.transaction():
        connection.execute("CREATE TABLE invoices (order_id text)")
        postrider.enqueue(connection, postrider.Message(topic="orders", key="4711", payload={}))
    postrider.work(
        name="billing", topics=["orders"], database_url=url, transaction=pool.connection, handler=bill, stop=stop
    )
    print(connection.execute("TABLE invoices").fetchone()[0])
