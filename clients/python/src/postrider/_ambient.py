"""Looks after what a call uses besides its `tx`: Flask's application context, and other SQLAlchemy sessions."""

import sys
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from functools import partial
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
NOT_COMMITTED = (
    "the handler left uncommitted writes in a SQLAlchemy session that is not its tx: call session.commit() or "
    "session.rollback() in the handler, or pass transaction=Session to work() if that is your scoped_session"
)
_ELSEWHERE = (
    "worker %s: a SQLAlchemy session that the handler used in another thread, or in a task that is still running, has "
    "uncommitted writes. If they are the handler's, they may be lost: commit them before the handler returns"
)

_LIBRARIES = ("postrider", "sqlalchemy", "psycopg", "psycopg2", "psycopg_pool", "asyncpg", "django")

_warned: set[str] = set()  # names of handlers


class Ambient:
    """It belongs to one attempt."""

    def __init__(self, handler: HandlerConfig, *, has_middleware: bool) -> None:
        self.handler = handler
        self.may_commit_later = has_middleware  # whether the application's code surrounds the handler
        self.sessions: Iterable[Any] = ()  # those that the handler has used
        self.error: BaseException | None = None  # for teardown, even if the transaction swallows it
        self.teardowns: list[Teardown] = []  # for `tear_down`
        self.flask = FlaskContext(self.teardowns)
        self.may_tear_down_early = True  # before the transaction ends
        self.uncommitted: list[_other_sessions.Transaction] = []  # when the handler returned
        self.own: list[_other_sessions.Transaction] = []  # those of them that no other thread or task was using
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
        is_own = str(module).partition(".")[0] not in _LIBRARIES
        self.may_tear_down_early = not is_own and not is_scoped
        self.may_commit_later |= is_own
        return manager

    @contextmanager
    def checking_sessions(self, tx: object = None) -> Iterator[None]:
        """Fail if writes of the handler will not commit. Teardown may commit them, so it has to run to show that."""
        with _other_sessions.watching(tx) as self.sessions:
            yield
        self.uncommitted = _other_sessions.with_writes(self.sessions)
        self.own = [other for other in self.uncommitted if other.is_own()]
        if self.flask.callers is None and not self.may_commit_later and self.has_unsaved_writes():
            raise (PermanentError if self.handler.kind is Kind.WITHOUT_TX else RuntimeError)(NOT_COMMITTED)
        if not self.uncommitted or not self.may_tear_down_early or not self.flask.is_current():
            return
        self.flask.pop(None)
        if not _any_rolled_back(self.uncommitted):
            return
        if self.handler.kind is Kind.WITHOUT_TX:  # each retry would repeat the side effect, and lose the writes again
            raise PermanentError(_ROLLED_BACK.format("call db.session.commit() in a handler without a transaction"))
        raise RuntimeError(ROLLED_BACK_BESIDE_TX)

    def has_unsaved_writes(self) -> bool:
        return not all(other.is_committed for other in self.own)

    def roll_back_sessions(self) -> None:
        """Discard what the call has left uncommitted. Otherwise its retry would commit that too."""
        asyncio_extension = sys.modules.get("sqlalchemy.ext.asyncio")
        for session in _other_sessions.leave(self.sessions):
            if asyncio_extension and (proxy := asyncio_extension.async_session(session)):
                self.teardowns.append(partial(_roll_back_async, proxy))
            elif session is not self.flask.callers_session:
                with suppress(Exception):  # a broken connection loses the writes too
                    session.rollback()

    def warn_of_uncommitted(self) -> None:
        if self.handler.name not in _warned and not all(other.is_committed for other in self.uncommitted):
            _warned.add(self.handler.name)
            log.warning(_ELSEWHERE, self.handler.name)


async def _roll_back_async(session: Any) -> None:
    with suppress(Exception):
        await session.rollback()


def _any_rolled_back(transactions: list[_other_sessions.Transaction]) -> bool:
    return any(other.is_ended and not other.is_committed for other in transactions)
