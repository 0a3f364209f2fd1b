"""Keeps messages and data in one transaction when a SQLAlchemy Session has several engines."""

import re
from typing import Any

from ._session_writes import has_several_binds, may_have_written, watch_sessions

_KEY = "postrider_routing"
_WRITE = re.compile(r"\b(INSERT|(?<!FOR )UPDATE|DELETE|REPLACE|MERGE|CALL)\b", re.IGNORECASE)
_OWN_WRITE = re.compile(r"(INSERT INTO|REPLACE INTO|UPDATE|DELETE FROM) postrider_", re.IGNORECASE)

watch_sessions()


def connection_of(session: Any) -> Any:
    """Return the connection that the session writes to."""
    if not has_several_binds(session):
        return session.connection()
    routing = session.info.setdefault(_KEY, _Routing())
    if routing.root is None or routing.root is not session.get_transaction():
        routing.begin(session)
    return session.connection(bind_arguments={"bind": routing.connection})  # joins the current savepoint


def guard_commit(session: Any) -> None:
    """Refuse the commit if all the application's writes turn out to be in another transaction."""
    from sqlalchemy import event

    routing = session.info.get(_KEY)
    if routing is None or routing.has_data or session.twophase:
        return
    routing.guarded = True
    if getattr(routing.root, "_current_fn", None):  # called by a listener of the commit, so we cannot add one
        routing.check()
    elif not event.contains(session, "before_commit", routing.before_commit):
        event.listen(session, "before_commit", routing.before_commit)


class _Routing:
    root: Any = None  # the transaction that the other attributes describe

    def begin(self, session: Any) -> None:
        from sqlalchemy import event, table, update

        # Routers recognize a write by one of these two signs. See "Custom Vertical Partitioning" in
        # https://docs.sqlalchemy.org/en/20/orm/persistence_techniques.html
        flushing, session._flushing = session._flushing, True
        try:
            bind = session.get_bind(mapper=None, clause=update(table("postrider_outbox")))
        finally:
            session._flushing = flushing
        was_used = session.in_transaction() and bind in session.get_transaction()._connections
        self.connection = session.connection(bind_arguments={"bind": bind})
        self.root, self.guarded = session.get_transaction(), False
        # On MySQL any earlier use counts, since a write that we cannot see must not refuse the commit.
        is_postgresql = self.connection.dialect.name == "postgresql"
        self.has_data = was_used and (not is_postgresql or may_have_written(self.connection))
        if not self.has_data:
            event.listen(self.connection, "after_cursor_execute", self.after_execute)

    def after_execute(self, connection: object, cursor: object, statement: str, *_: object) -> None:
        if _WRITE.search(statement) and not _OWN_WRITE.match(statement):
            self.has_data = True

    def before_commit(self, session: Any) -> None:
        if self.guarded and self.root is session.get_transaction() and not session.in_nested_transaction():
            session.flush()
            self.check()

    def check(self) -> None:
        others = {entry[0] for entry in self.root._connections.values()} - {self.connection}
        if not self.has_data and any(may_have_written(other) for other in others):
            raise RuntimeError(
                "this Session has your data in one transaction, and Postrider's message or inbox record in another: "
                'pass session.connection(bind_arguments={"mapper": YourModel}) instead of the session'
            )
