from django.db import connection
from django.utils.functional import SimpleLazyObject

from .models import note, orders, refunds
from .tasks import write

lazy = SimpleLazyObject(lambda: 1 / 0)


@orders.handle("billing")
def bill(tx, message):
    note(f"bill {message.key}")
    write.enqueue(f"receipt {message.key}")


@refunds.handle("billing")
def refund(tx, message):
    note(f"refund {message.key}")


@orders.handle_without_tx("mail", ignore=["order.refunded"])
def mail(message):
    note(f"mail {message.key}, atomic: {connection.in_atomic_block}")


@orders.handle_batch("stats", ignore=["*"])
def count(tx, messages):
    for message in messages:
        note(f"count {message.key}, atomic: {connection.in_atomic_block}")


audit = {"name": "audit", "topics": ["orders"], "handler": lambda tx, message: note(f"audit {message.key}")}
ALL = [bill, refund, mail, count, audit]
