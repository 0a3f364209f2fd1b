"""Warns when a SQLAlchemy Session drops messages without a commit or a rollback.

Nothing can refuse that: `enqueue` cannot know whether a commit will follow, and closing is a usual way to roll back.
"""

import logging
import sys
import weakref
from typing import Any, Literal, NamedTuple

_KEY = "postrider_uncommitted"
_WARNINGS = {
    "enqueue": "a Session was closed with an uncommitted message for topic %r, which will NOT be sent: "
    "commit the session, or call session.rollback() to discard the message",
    "schedule": "a Session was closed with an uncommitted timer for topic %r, which will NOT fire: "
    "commit the session, or call session.rollback() to discard the timer",
    "cancel": "a Session was closed with an uncommitted cancellation for topic %r, so the timer will STILL fire: "
    "commit the session, or call session.rollback() to keep the timer",
}


class Change(NamedTuple):
    action: Literal["enqueue", "schedule", "cancel"]
    topic: str


def watch(session: Any, change: Change) -> None:
    from sqlalchemy import event

    if getattr(session, "_trans_context_manager", None) is session.get_transaction():
        return  # `with session.begin()` always commits or rolls back
    if _KEY not in session.info:
        session.info[_KEY] = _Pending()
        for name in "after_commit", "after_rollback", "after_transaction_end":
            event.listen(session, name, getattr(session.info[_KEY], name))
        weakref.finalize(session, session.info[_KEY].warn)  # for a session that nobody closes
    pending = session.info[_KEY]
    if not pending.change:
        pending.change, pending.depth = change, _savepoints(session)


def has_change(session: Any) -> bool:
    return _KEY in session.info and session.info[_KEY].change is not None


class _Pending:
    """The oldest uncommitted change. No later one can outlive it."""

    change: Change | None = None
    depth = 0

    def after_commit(self, session: Any) -> None:
        self.depth = min(self.depth, _savepoints(session) - 1)
        if self.depth < 0:
            self.change = None

    def after_rollback(self, session: Any) -> None:
        if _savepoints(session) <= self.depth:
            self.change = None

    def after_transaction_end(self, session: Any, transaction: Any) -> None:
        if transaction.parent is None:
            if not isinstance(sys.exception(), Exception):  # after an error, the rollback is intended
                self.warn()
            self.change = None

    def warn(self) -> None:
        if self.change:
            logging.getLogger("postrider").warning(_WARNINGS[self.change.action], self.change.topic, stack_info=True)


def _savepoints(session: Any) -> int:
    count, transaction = 0, session.get_nested_transaction()
    while transaction is not None:
        count, transaction = count + transaction.nested, transaction.parent
    return count
