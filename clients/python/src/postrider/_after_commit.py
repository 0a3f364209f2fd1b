"""Recognizes a SQLAlchemy Session in which only a read has begun a transaction after a commit.

`refresh` does that, and so does an expired attribute. A message would be alone in that transaction, apart from the data
that has committed, and closing the session would drop it.
"""

from typing import Any
from weakref import WeakSet

from . import _session_writes
from ._after_import import after_import

# The identity maps of sessions that have committed. close() has no event, but it replaces the map, so a session that is
# closed and used for the next request starts anew.
_committed: WeakSet[Any] = WeakSet()
# Transactions after a commit that may have sent no write, and yet do more than read.
_intended: WeakSet[Any] = WeakSet()


def refusal(*, is_async: bool) -> str:
    await_, async_ = ("await ", "async ") if is_async else ("", "")
    return (
        "the Session has already committed, and has only read since, so closing it would drop this change: move this "
        f"call before the commit that saves your data. For a transaction of its own, write `{await_}session.rollback()`"
        f" and then `{async_}with session.begin():` around it"
    )


def has_only_read(session: Any) -> bool:
    if not _began_after_commit(session):
        return False
    transaction = session.get_transaction()
    is_committing = getattr(transaction, "_current_fn", None)  # the caller is a listener of the commit
    if is_committing or transaction in _intended or session.new or session.dirty or session.deleted:
        return False
    return not any(_has_written(entry) for entry in set(transaction._connections.values()))


def note_intent(session: Any, *_: object) -> None:
    """Count the transaction as one that writes. A flush does, even if its objects happen to be unchanged."""
    if _began_after_commit(session):
        _intended.add(session.get_transaction())


def _began_after_commit(session: Any) -> bool:
    if session.identity_map not in _committed:
        return False
    transaction = session.get_transaction()
    return transaction is not None and transaction.origin.name == "AUTOBEGIN"


def _has_written(entry: tuple[Any, Any, bool, bool]) -> bool:
    connection, _, _, is_own = entry
    # PostgreSQL also knows of a write inside a SELECT. But in a test's outer transaction it would count earlier writes.
    return _session_writes.has_sent_write(connection) or (is_own and _session_writes.may_have_written(connection))


def _after_commit(session: Any) -> None:
    if not session.in_nested_transaction():
        _committed.add(session.identity_map)


def _after_begin(session: Any, transaction: Any, connection: Any) -> None:
    if transaction.parent is None and _began_after_commit(session):
        _session_writes.watch(connection)


def _listen() -> None:
    try:
        from sqlalchemy import event
        from sqlalchemy.orm import Session, SessionTransactionOrigin  # noqa: F401 (`origin` exists since 2.0)
    except Exception:  # an old, blocked or mocked SQLAlchemy must not affect users of other drivers
        return
    event.listen(Session, "after_commit", _after_commit)
    event.listen(Session, "after_begin", _after_begin)
    event.listen(Session, "before_flush", note_intent)


after_import("sqlalchemy.orm", _listen)
