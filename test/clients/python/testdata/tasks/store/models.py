from django.db import connection, models, transaction

import postrider

orders = postrider.Topic("orders", dict)
refunds = orders.event("order.refunded", dict)


class Note(models.Model):
    text = models.TextField()


def note(text):
    Note.objects.create(text=text)


@transaction.atomic
def publish(topic, key):
    topic.enqueue(connection, key, {})
