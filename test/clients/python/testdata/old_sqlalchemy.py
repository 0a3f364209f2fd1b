"""An application that uses psycopg2 with this package, and an old SQLAlchemy beside it."""

import os

import psycopg2
import sqlalchemy
import sqlalchemy.dialects.mysql  # the package adds a listener to this dialect if it can
from sqlalchemy import orm

import postrider

URL = os.environ["DATABASE_URL"]
sessions = orm.sessionmaker(sqlalchemy.create_engine(URL.replace("postgres://", "postgresql://")))
orders = postrider.Topic("orders", dict)


def commit(sql):
    session = sessions()
    session.execute(sqlalchemy.text(sql))
    session.commit()
    session.close()


@orders.handle("billing", max_attempts=1)
def bill(tx, message):
    commit("INSERT INTO notes VALUES ('in a handler')")


if sqlalchemy.__version__.startswith("1.3"):
    events = sessions().dispatch
    assert not any(getattr(events, name) for name in events._event_names), "the import has added a listener"
commit("CREATE TABLE notes AS SELECT 'after the import' AS note")
connection = psycopg2.connect(URL)
postrider.migrate(connection, shards=1)
with connection:
    orders.enqueue(connection, 7, {})
postrider.work(bill, database_url=URL, once=True)
commit("INSERT INTO notes VALUES ('after the worker')")
print(sqlalchemy.__version__, sessions().execute(sqlalchemy.text("SELECT count(*) FROM notes")).scalar())
