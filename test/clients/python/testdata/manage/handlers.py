"""The project's handlers and producer."""

import os

from django.core import checks
from django.db import connection, transaction

import postrider


def handler(name):
    return {"name": name, "topics": ["orders"], "handler": lambda tx, m: os.write(1, f"{name} got {m.key}\n".encode())}


BILLING = handler("billing")
OTHERS = [handler("mail") | {"settings": {"lease": "2s"}}, handler("audit") | {"concurrency": 1}]
OLD = BILLING | {"schema": "postrider"}


@transaction.atomic
def order(key):
    postrider.enqueue(connection, postrider.Message("orders", {}, key=key))


def check_with_a_query(**_):
    connection.ensure_connection()
    return []


if os.environ.get("CHECK_WITH_A_QUERY"):
    checks.register(check_with_a_query)
