"""Tasks that outlast their timeout."""

import asyncio
import os
import socket
import time

from asgiref.sync import sync_to_async
from django.db import connection, transaction

import postrider

from .models import Note, note
from .tasks import task


def sleep_in_sql():
    with connection.cursor() as cursor:
        if connection.vendor == "sqlite":
            cursor.execute("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) SELECT count(*) FROM n")
        # MySQL's SLEEP alone would return 1 instead of an error.
        cursor.execute(
            "SELECT 1 FROM store_note WHERE SLEEP(3600)" if connection.vendor == "mysql" else "SELECT pg_sleep(3600)"
        )


@task
def in_sql():
    with transaction.atomic():
        note("rolled back")
        sleep_in_sql()


@task
def in_late_sql():
    while not postrider.cancelled():
        time.sleep(0.1)
    time.sleep(0.1)
    sleep_in_sql()


@task
async def in_sql_of_coroutine():
    await sync_to_async(sleep_in_sql)()


@task
async def in_sleep():
    try:
        await asyncio.sleep(3600)
    finally:
        await Note.objects.acreate(text="cleaned up")


@task
def in_socket_read():
    silent, reading = socket.socketpair()
    with silent, reading:
        reading.recv(1)


@task
def in_commit():
    with connection.cursor() as cursor:
        cursor.execute("SET synchronous_commit = on")
    note("no standby has this")


@task
def in_pooled_commit():
    with connection.cursor() as cursor:
        cursor.execute(
            "INSERT INTO store_note (text) SELECT %s FROM set_config('synchronous_commit', 'on', true)",
            ["no standby has this"],
        )


@task
def report():
    os.write(1, f"notes: {list(Note.objects.values_list('text', flat=True))}\n".encode())
