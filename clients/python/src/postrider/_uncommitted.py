"""Warns when a SQLAlchemy Session drops messages without a commit or a rollback.

Reading an expired attribute after a commit begins a new transaction, which `enqueue` cannot tell from an intended one.
"""

import logging
import sys
import weakref
from typing import Any

_KEY = "postrider_uncommitted"


def watch(session: Any, topic: str) -> None:
    from sqlalchemy import event

    if getattr(session, "_trans_context_manager", None) is session.get_transaction():
        return  # `with session.begin()` always commits or rolls back
    if _KEY not in session.info:
        session.info[_KEY] = _Pending()
        for name in "after_commit", "after_rollback", "after_transaction_end":
            event.listen(session, name, getattr(session.info[_KEY], name))
        weakref.finalize(session, session.info[_KEY].warn)  # for a session that nobody closes
    pending = session.info[_KEY]
    if not pending.topic:
        pending.topic, pending.depth = topic, _savepoints(session)


class _Pending:
    """The oldest uncommitted message. No later one can outlive it."""

    topic = ""
    depth = 0

    def after_commit(self, session: Any) -> None:
        self.depth = min(self.depth, _savepoints(session) - 1)
        if self.depth < 0:
            self.topic = ""

    def after_rollback(self, session: Any) -> None:
        if _savepoints(session) <= self.depth:
            self.topic = ""

    def after_transaction_end(self, session: Any, transaction: Any) -> None:
        if transaction.parent is None:
            if not isinstance(sys.exception(), Exception):  # after an error, the rollback is intended
                self.warn()
            self.topic = ""

    def warn(self) -> None:
        if self.topic:
            logging.getLogger("postrider").warning(
                "a Session was closed with an uncommitted message for topic %r, which will NOT be sent: enqueue "
                "before the commit that saves your data, or call session.rollback() to discard the message",
                self.topic,
                stack_info=True,
            )


def _savepoints(session: Any) -> int:
    count, transaction = 0, session.get_nested_transaction()
    while transaction is not None:
        count, transaction = count + transaction.nested, transaction.parent
    return count
