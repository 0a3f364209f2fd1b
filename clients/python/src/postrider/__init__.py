"""The transactional outbox and the inbox of Postrider, for psycopg, SQLAlchemy 2 and Django.

Declare a `Topic`, enqueue to it in your transaction, and pass its handlers to `work`.
`postrider.aio` has the same functions for async connections, also those of asyncpg.
"""

from ._attempt import cancelled
from ._cron import Run
from ._decode import from_kafka, from_sqs
from ._drivers import NoTransactionError, Tx
from ._errors import PermanentError, Snooze, UnavailableError, WorkerError
from ._handler import Handler
from ._message import Failure, Message, Received
from ._middleware import Call
from ._receivers import webhook_view
from ._sync import cancel, enqueue, enqueued, forget, lock_keys, migrate, once, schedule
from ._topic import Topic
from ._webhook import WebhookError, verify_webhook
from ._work import work

__all__ = [
    "Call",
    "Failure",
    "Handler",
    "Message",
    "NoTransactionError",
    "PermanentError",
    "Received",
    "Run",
    "Snooze",
    "Topic",
    "Tx",
    "UnavailableError",
    "WebhookError",
    "WorkerError",
    "cancel",
    "cancelled",
    "enqueue",
    "enqueued",
    "forget",
    "from_kafka",
    "from_sqs",
    "lock_keys",
    "migrate",
    "once",
    "schedule",
    "verify_webhook",
    "webhook_view",
    "work",
]
