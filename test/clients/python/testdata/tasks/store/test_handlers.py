"""Handlers that run only if a test names them."""

from asgiref.sync import async_to_sync
from deploy_cases import note_and_change_session
from django.db import transaction

import postrider

from .models import Note, note, orders
from .tasks import write


@orders.handle_without_tx("sessions", concurrency=1)
def change_session(message: postrider.Received[dict]) -> None:
    note_and_change_session()


@orders.handle("failing", retry_initial=0.001)
def fail_twice(tx: postrider.Tx, message: postrider.Received[dict]) -> None:
    transaction.atomic(note)("atomic")
    async_to_sync(Note.objects.all().acreate)(text="async")
    write.enqueue("task")
    async_to_sync(write.aenqueue)("task of async code")
    if message.attempt < 3:
        raise ValueError("a planned failure")
