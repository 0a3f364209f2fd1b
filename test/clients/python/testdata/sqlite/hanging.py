"""A handler that keeps SQLite's write lock. It has no timeout of its own."""

import os
import threading

from django.db import connection
from store.hangs import sleep_in_sql
from store.models import Note, note, orders

released = threading.Event()


def say(text):
    os.write(1, f"{text}\n".encode())


@orders.handle("invoice", max_attempts=1, concurrency=1)
def bill(tx, message):
    note(message.key)
    if message.key == "in_sql":
        sleep_in_sql()
    elif message.key == "in_iterator":
        note(message.key)
        for _ in Note.objects.iterator(chunk_size=1):
            threading.Event().wait()
    elif message.key == "wakes_up":
        raw = connection.connection
        released.wait()
        for write in lambda: note("too late"), lambda: raw.execute("INSERT INTO store_note (text) VALUES ('too late')"):
            try:
                write()
            except Exception as error:
                say(f"refused: {error}")
    else:
        released.set()
        say(f"handled {message.key}")
