"""Swallows a deadlock on MySQL, and enqueues. The argument says when the package is imported."""

import json
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import sqlalchemy

url = sqlalchemy.make_url(json.loads(os.environ["MYSQL"])["admin"]).set(drivername="mysql+pymysql", query={})
engine = sqlalchemy.create_engine(url)
lock = "SELECT 1 FROM postrider_key_lock WHERE bucket = {} FOR UPDATE".format

with engine.connect() as other, ThreadPoolExecutor() as threads, engine.connect() as tx:
    if sys.argv[1] == "after the engine":
        import postrider
    other.exec_driver_sql("INSERT INTO effects VALUES " + ",".join(["('')"] * 50))  # the smaller transaction loses
    other.exec_driver_sql(lock(1))
    tx.exec_driver_sql("INSERT INTO effects VALUES ('')")
    tx.exec_driver_sql(lock(2))
    threads.submit(other.exec_driver_sql, lock(2))
    with suppress(sqlalchemy.exc.OperationalError):
        tx.exec_driver_sql(lock(1))
    if sys.argv[1] == "after the engine":
        tx.exec_driver_sql("INSERT INTO effects VALUES ('')")
    else:
        import postrider
    try:
        postrider.enqueue(tx, postrider.Message("never", ""))
    except postrider.NoTransactionError:
        print("refused")
