"""One transaction of a worker: inbox record, handler, commit, and the outcome for the relay."""

import asyncio
import traceback
from collections.abc import Callable, Iterator
from contextlib import AsyncExitStack, ExitStack, contextmanager
from contextvars import ContextVar
from datetime import timedelta
from typing import Any

from . import _mysql, _sql
from ._drivers import Driver, NoTransactionError, call, call_async, driver_of, is_instance
from ._errors import PermanentError, Snooze, UnavailableError, WorkerError
from ._message import continue_trace
from ._outage import is_outage
from ._relay import Call, Relay, log

_MAX_ERROR_LENGTH = 2000
_MAX_RECONNECTS = 2
_MAX_SNOOZE = timedelta(days=3650)
_HELD = "another transaction holds its inbox record; if its process is frozen, resume or stop it"
_HOOK_FAILED = "worker %s: message %s is committed, but an on_commit function failed and will not be retried"
_ENDED = "the handler has ended the transaction, or has swallowed a database error"

_current: ContextVar[Call | None] = ContextVar("postrider_call", default=None)
_connections_in_use: dict[int, "Attempt"] = {}


def cancelled() -> bool:
    """Tell a worker's handler that its transaction will be rolled back, so that it can return early."""
    current = _current.get()
    return current is not None and current.cancelled


class _Held(Exception):
    pass


class Attempt:
    """Unlike `once`, this owns the whole transaction, so it never rolls back to a savepoint."""

    def __init__(self, relay: Relay, call: Call, transaction: Callable[[], Any], handler: Callable[..., Any]) -> None:
        self.relay, self.call, self.transaction, self.handler = relay, call, transaction, handler
        self.name, self.schema = relay.config["name"], relay.config["settings"].get("schema") or "postrider"
        self.error: BaseException | None = None
        self.handler_started = False
        self.reconnects = 0

    def run(self) -> None:
        committed: list[bool] = []
        try:
            with ExitStack() as stack, self.keeping_error():
                manager = self.transaction()
                tx = stack.enter_context(manager)
                if is_instance(manager, "django.db.transaction", "Atomic"):  # which yields nothing
                    from django.db.transaction import get_connection

                    tx = get_connection(manager.using)
                    tx.on_commit(lambda: committed.append(True))  # runs before those of the handler
                driver = stack.enter_context(self.exclusive(driver_of(tx, is_async=False)))
                if not driver.is_open():
                    stack.enter_context(driver.block())
                    if not driver.is_open():
                        raise driver.refusal()
                if self.is_new(driver.run(_sql.try_record(self.name, self.call.message, self.schema))):
                    with self.handling(driver):
                        call(self.handler, tx, self.call.message)
                    if not driver.is_known_intact():
                        if not driver.is_open() or driver.run(self.is_lost()) != "false":
                            raise RuntimeError(_ENDED)
                    self.check_cancelled()
                    if driver.needs_commit():
                        tx.commit()
        except BaseException as error:
            if committed:
                log.exception(_HOOK_FAILED, self.name, self.call.message.id)
            else:
                self.error = self.error or error

    async def run_async(self) -> None:
        try:
            async with AsyncExitStack() as stack:
                with self.keeping_error():
                    tx = await stack.enter_async_context(self.transaction())
                    driver = stack.enter_context(self.exclusive(driver_of(tx, is_async=True)))
                    if not await driver.is_open():
                        await stack.enter_async_context(driver.block())
                        if not await driver.is_open():
                            raise driver.refusal()
                    if self.is_new(await driver.run(_sql.try_record(self.name, self.call.message, self.schema))):
                        with self.handling(driver, asyncio.current_task()):
                            await call_async(self.handler, tx, self.call.message)
                        if not driver.is_known_intact():
                            if not await driver.is_open() or await driver.run(self.is_lost()) != "false":
                                raise RuntimeError(_ENDED)
                        self.check_cancelled()
                        if driver.needs_commit():
                            await tx.commit()
        except (Exception, asyncio.CancelledError, SystemExit) as error:
            self.error = self.error or error

    @contextmanager
    def keeping_error(self) -> Iterator[None]:
        """The transaction's context manager may swallow the error, or replace it with that of the rollback."""
        try:
            self.check_cancelled()
            with _mysql.explain_lost_savepoint():
                yield
        except BaseException as error:
            self.error = error
            raise

    @contextmanager
    def exclusive(self, driver: Driver) -> Iterator[Driver]:
        key = id(driver.tx)
        if _connections_in_use.setdefault(key, self) is not self:
            raise TypeError("it gave the same connection to two handlers: use a pool")
        try:
            yield driver
        finally:
            del _connections_in_use[key]

    @contextmanager
    def handling(self, driver: Driver, task: asyncio.Task[Any] | None = None) -> Iterator[None]:
        self.check_cancelled()
        self.handler_started = True
        self.call.interrupt = task.cancel if task else None  # never during a commit or rollback
        token = _current.set(self.call)
        try:
            with driver.forbid_commit(), continue_trace(self.call.message.headers):
                yield
        finally:
            self.call.interrupt = None
            _current.reset(token)

    def check_cancelled(self) -> None:
        if self.call.cancelled:
            raise RuntimeError("the handler was cancelled")

    def is_new(self, recorded: str) -> bool:
        if recorded == "held":
            raise _Held
        return recorded == "true"

    def is_lost(self) -> _sql.Statement:
        return _sql.is_lost(_sql.record(self.name, self.call.message, self.schema), _mysql.release_mark)

    def reconnect(self) -> bool:
        """Prepare another run if the connection was stale, as idle ones are after an outage."""
        if self.handler_started or self.reconnects == _MAX_RECONNECTS or not is_outage(self.error):
            return False
        self.error = None
        self.reconnects += 1
        return True

    def report(self) -> None:
        self.call.finish({"outcome": "ok"} if self.error is None else self.failure(self.error))

    def failure(self, error: BaseException) -> dict[str, object]:
        while isinstance(error, BaseExceptionGroup) and len(error.exceptions) == 1:  # as from a TaskGroup
            error = error.exceptions[0]
        if self.call.cancelled:
            return {"outcome": "error", "error": "the handler was cancelled"}
        if isinstance(error, _Held):
            return {"outcome": "held", "error": _HELD}
        if isinstance(error, Snooze):
            delay = min(max(error.delay, timedelta(0)), _MAX_SNOOZE) // timedelta(milliseconds=1)
            return {"outcome": "snooze", "delay_ms": delay, "error": str(error)[:_MAX_ERROR_LENGTH]}
        if not self.handler_started and isinstance(error, TypeError | NoTransactionError):
            fatal = WorkerError(f"worker {self.name}: cannot use the argument `transaction`: {error}")
            fatal.__cause__ = error
            self.relay.stop(fatal)
        if not self.handler_started or isinstance(error, UnavailableError):
            outcome = "unavailable"  # the relay logs this
        elif isinstance(error, PermanentError):
            outcome = "permanent"
        else:
            outcome = "disconnected" if is_outage(error) else "error"
            log.error("worker %s: the handler failed for message %s", self.name, self.call.message.id, exc_info=error)
        if is_instance(error, "sqlalchemy.exc", "StatementError"):  # its text includes the statement's parameters
            error = getattr(error, "orig", None) or error
        text = "".join(traceback.format_exception_only(error)).strip().removeprefix("postrider._errors.")
        return {"outcome": outcome, "error": text[:_MAX_ERROR_LENGTH]}
