"""Handlers and a task of which every fifth call fails once, and an application that writes beside them."""

import os
import time

from django.db import connection, transaction
from store.models import Note, note, orders
from store.tasks import task

running = set()


def write(name, message):
    running.add(name)
    try:
        assert running == {name}, running
        note(f"{name} {message.key} {message.data['n']}")
        time.sleep(float(os.environ.get("CALL_SECONDS", "0")))
        if message.data["n"] % 5 == 0 and message.attempt == 1:
            raise ValueError("the first attempt fails")
    finally:
        running.remove(name)


@orders.handle("invoice", retry_initial=0.001)
def bill(tx, message):
    write("invoice", message)


@orders.handle_batch("total", retry_initial=0.001, batch_size=3)
def count(tx, messages):
    for message in messages:
        write("total", message)


@task
def receipt(n):
    with transaction.atomic():
        Note.objects.get_or_create(text=f"receipt {n}")


@transaction.atomic
def place(count):
    for n in range(count):
        orders.enqueue(connection, n % 20, {"n": n})
        if n % 10 == 0:
            receipt.enqueue(n)


def serve():
    """Read and write, like a view."""
    print("serving")
    while True:
        with transaction.atomic():
            note(f"request {Note.objects.count()}")
        time.sleep(0.05)


def check(count):
    texts = [text.split() for text in Note.objects.order_by("id").values_list("text", flat=True)]
    for name in "invoice", "total":
        for key in range(20):
            got = [int(words[2]) for words in texts if words[:2] == [name, str(key)]]
            assert got == list(range(key, count, 20)), (name, key, got)
    assert sum(words[0] == "receipt" for words in texts) == count // 10
