"""Commits the messages of each line of the input in one transaction, and then prints a line."""

import json
import os
import sys
from dataclasses import dataclass

import psycopg

import postrider


@dataclass
class Order:
    n: int


assert postrider.__file__.startswith(os.environ.get("PYTHONPATH", "")), f"{postrider.__file__} is another package"
orders = postrider.Topic("orders", Order)

with psycopg.connect(os.environ["DATABASE_URL"], autocommit=True) as connection:
    for line in sys.stdin:
        with connection.transaction():
            for message in json.loads(line):
                connection.execute("INSERT INTO written VALUES (%(n)s, 'orders', %(key)s)", message)
                orders.enqueue(connection, message["key"], Order(message["n"]))
        print("committed", flush=True)
