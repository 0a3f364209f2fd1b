"""Looks after what a call uses besides its `tx`: Flask's application context, and other SQLAlchemy sessions."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from . import _other_sessions
from ._drivers import is_instance
from ._errors import PermanentError
from ._flask_context import FlaskContext, Teardown
from ._handler import Kind
from ._options import HandlerConfig
from ._relay import log

_ROLLED_BACK = (
    "the handler left uncommitted writes in a SQLAlchemy session, and Flask's teardown has rolled them back: "
    "{} (see docs/guide/flask.md)"
)
ROLLED_BACK_BESIDE_TX = _ROLLED_BACK.format("pass transaction=db.session to work(), and write through that session")
_NOT_COMMITTED = (
    "worker %s: the handler left uncommitted writes in a SQLAlchemy session that is not its tx, so they may be lost "
    "although the message counts as handled: commit that session in the handler, or write through tx"
)

_LIBRARIES = ("postrider", "sqlalchemy", "psycopg", "psycopg2", "psycopg_pool", "asyncpg", "django")

_warned: set[str] = set()  # names of handlers


class Ambient:
    """It belongs to one attempt."""

    def __init__(self, handler: HandlerConfig) -> None:
        self.handler = handler
        self.error: BaseException | None = None  # for teardown, even if the transaction swallows it
        self.teardowns: list[Teardown] = []  # for `tear_down`
        self.flask = FlaskContext(self.teardowns)
        self.may_tear_down_early = True  # before the transaction ends
        self.uncommitted: list[_other_sessions.Transaction] = []  # when the handler returned
        self.has_lost_writes = False  # in a teardown after the transaction

    @contextmanager
    def app_context(self) -> Iterator[None]:
        """Enter this before `transaction`, which may use the context's session."""
        context = self.flask = FlaskContext(self.teardowns)
        self.error = None
        context.push()
        try:
            yield
        except BaseException as error:
            context.pop(error)
            raise
        still_open = [other for other in self.uncommitted if not other.is_ended]
        context.pop(self.error)
        self.has_lost_writes = _any_rolled_back(still_open)

    async def tear_down(self) -> None:
        """Run the async teardown functions that are due. Call it in the call's task, to which a session may belong."""
        while self.teardowns:
            await self.teardowns.pop(0)()

    def begin(self, transaction: Any) -> Any:
        """Return the context manager of `transaction`, and note whether teardown could interfere with it.

        It would close a scoped session. And the application's own code may commit other sessions after the handler.
        """
        manager = transaction()
        module = getattr(getattr(manager, "func", type(manager)), "__module__", "")  # contextlib's managers have `func`
        is_scoped = is_instance(getattr(transaction, "__self__", transaction), "sqlalchemy.orm", "scoped_session")
        self.may_tear_down_early = str(module).partition(".")[0] in _LIBRARIES and not is_scoped
        return manager

    @contextmanager
    def checking_sessions(self) -> Iterator[None]:
        """Fail if teardown discards writes of the handler. It may also commit them, so it has to run to show that."""
        with _other_sessions.watching() as sessions:
            yield
        self.uncommitted = _other_sessions.with_writes(sessions)
        if not self.uncommitted or not self.may_tear_down_early or not self.flask.is_current():
            return
        self.flask.pop(None)
        if not _any_rolled_back(self.uncommitted):
            return
        if self.handler.kind is Kind.WITHOUT_TX:  # each retry would repeat the side effect, and lose the writes again
            raise PermanentError(_ROLLED_BACK.format("call db.session.commit() in a handler without a transaction"))
        raise RuntimeError(ROLLED_BACK_BESIDE_TX)

    def warn_of_uncommitted(self) -> None:
        """The application may still commit them, as in a later call."""
        if self.handler.name not in _warned and not all(other.is_committed for other in self.uncommitted):
            _warned.add(self.handler.name)
            log.warning(_NOT_COMMITTED, self.handler.name)


def _any_rolled_back(transactions: list[_other_sessions.Transaction]) -> bool:
    return any(other.is_ended and not other.is_committed for other in transactions)
