"""An application whose own after_commit hook lasts until a worker thread has made its first call of a handler."""

import os
import threading

import sqlalchemy
from sqlalchemy import orm

import postrider

URL = os.environ["DATABASE_URL"]
sessions = orm.sessionmaker(sqlalchemy.create_engine(sqlalchemy.make_url(URL).set(drivername="postgresql+psycopg")))
orders = postrider.Topic("orders", dict)


@orders.handle("billing")
def bill(tx: object, message: object) -> None:
    print("billed")


@sqlalchemy.event.listens_for(sessions, "after_commit")
def notify(session: orm.Session) -> None:
    if session.info.get("is_request"):
        worker = threading.Thread(target=lambda: postrider.work(bill, database_url=URL, once=True))
        worker.start()
        worker.join()


with sessions() as session:
    postrider.migrate(session, shards=1)
with sessions(info={"is_request": True}) as session, session.begin():
    orders.enqueue(session, 7, {})
print("committed")
