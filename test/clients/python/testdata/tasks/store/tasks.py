import threading
from datetime import timedelta

import django
from django.db import connection

import postrider

from .models import Note, note

if django.VERSION >= (6,):
    from django.tasks import task
else:
    from django_tasks import task


@task
def write(text, suffix=""):
    note(text + suffix)
    return object()  # which JSON lacks


@task
async def write_async(text):
    await Note.objects.acreate(text=text)


@task(takes_context=True)
def fail(context, times):
    note(f"attempt {context.attempt}, atomic: {connection.in_atomic_block}")
    if context.attempt <= times:
        raise ValueError("not yet")


both_are_running = threading.Barrier(2)


@task
def meet():
    both_are_running.wait(60)
    note("met")


@task
def reject():
    raise postrider.PermanentError("never")


@task
def snooze():
    raise postrider.Snooze(timedelta(hours=1))


@task
def forget_to_await():
    return write_async.func("lost")


def plain():
    note("plain")


misnamed = task(plain)
