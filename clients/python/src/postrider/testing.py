"""Runs handlers in tests, without the binary."""

import warnings
from collections.abc import Awaitable, Callable, Coroutine, Generator, Iterable, Iterator, Mapping
from contextlib import AsyncExitStack, ExitStack, contextmanager, nullcontext
from contextvars import copy_context
from datetime import datetime
from functools import partial
from types import coroutine
from typing import Any, cast

from . import _constraints, _middleware, _sql, _stored, aio
from ._backlog import Backlog, Clock, Delivery
from ._dispatch import Step, Typed
from ._driver_choice import driver_of
from ._drivers import AsyncTx, Driver, NoTransactionError, Tx
from ._handler import Handler, Kind, call, call_async
from ._message import Received, continue_trace
from ._options import HandlerConfig, handler_list
from ._sync import _schema, enqueued, once
from ._transactions import ask, ask_async

__all__ = ["Clock", "adrain", "areset", "drain", "reset"]


def drain(
    tx: Tx,
    /,
    *handlers: Handler[..., None] | Mapping[str, Any],
    name: str | None = None,
    topics: Iterable[str] | None = None,
    handler: Callable[[Any, Received], None] | None = None,
    give_up: Callable[[Any, Received], None] | None = None,
    committed: bool | None = None,
    now: datetime | None = None,
    clock: Clock | None = None,
    failures: list[Exception] | None = None,
    schema: str | None = None,
    **options: Any,
) -> int:
    """Run the handlers on the messages that the open transaction has enqueued, and return how many they handled.

    It takes the arguments of `work`. Each handler gets the messages of its topics once. That includes messages that
    handlers enqueue, but none that are ignored, expired or not due at `now`, or at the time of `clock`. The
    transaction's timers fire when they are due, one after the other, so the handler of one can cancel the next.

    `committed=True` adds the messages and timers of committed transactions, as is always so on MySQL and SQLite.
    Without it, this warns if it finds only such messages. `committed=False` turns the warning off.

    A handler's exception undoes its transaction and propagates. With `failures` it is retried instead, and the
    exception of its last attempt is appended to that list. With `clock`, retries and snoozes wait until they are due.
    A message that would fail or expire goes to its give-up function. If that returns, it counts as handled.

    Each call starts with a copy of the test's context variables.
    Deferred constraints are checked after each call, except those that were violated before it.
    """
    given = handler_list(handlers, name, topics, handler, give_up, options)
    backlog = Backlog(given, options, now, clock, failures, schema, default_schema=partial(_schema, tx, None))
    handled = 0
    driver = driver_of(tx, is_async=False)
    schema = backlog.schema

    def refill() -> bool:
        with _explain_committed():
            own = enqueued(tx, schema=schema)
        return backlog.refill(*_stored.run(driver, _stored.read(own, schema, bool(committed))))

    with ExitStack() as stack:
        if driver.outer_connection():
            stack.callback(driver.tx.commit)  # ends only the Session's part, which the first statement begins
        while refill():
            if timer := backlog.take_timer():
                _stored.run(driver, _stored.fire(timer, schema))
            _constraints.run(driver, _constraints.NOTE)
            for delivery in backlog.deliveries():
                with backlog.settling(delivery), continue_trace(delivery.trace_headers):
                    handled += copy_context().run(_deliver, driver, tx, delivery, backlog)
                if delivery.handler.kind is Kind.WITHOUT_TX:  # its rows stay, so a retry could not succeed
                    _constraints.run(driver, _constraints.CHECK)
        if committed is None and not backlog.has_found_any:
            _warn_of_committed(backlog, _stored.run(driver, _stored.unhandled(backlog.names, schema)))
    return handled


async def adrain(
    tx: AsyncTx,
    /,
    *handlers: Handler[..., Awaitable[object]] | Mapping[str, Any],
    name: str | None = None,
    topics: Iterable[str] | None = None,
    handler: Callable[[Any, Received], Awaitable[object]] | None = None,
    give_up: Callable[[Any, Received], Awaitable[object]] | None = None,
    committed: bool | None = None,
    now: datetime | None = None,
    clock: Clock | None = None,
    failures: list[Exception] | None = None,
    schema: str | None = None,
    **options: Any,
) -> int:
    """Like `drain`, for an async connection and handlers."""
    given = handler_list(handlers, name, topics, handler, give_up, options)
    backlog = Backlog(given, options, now, clock, failures, schema, default_schema=lambda: None)
    handled = 0
    driver = driver_of(tx, is_async=True)
    schema = backlog.schema

    async def refill() -> bool:
        with _explain_committed():
            own = await aio.enqueued(tx, schema=schema)
        return backlog.refill(*await _stored.run_async(driver, _stored.read(own, schema, bool(committed))))

    async with AsyncExitStack() as stack:
        if driver.outer_connection():
            stack.push_async_callback(driver.tx.commit)
        while await refill():
            if timer := backlog.take_timer():
                await _stored.run_async(driver, _stored.fire(timer, schema))
            await _constraints.run_async(driver, _constraints.NOTE)
            for delivery in backlog.deliveries():
                with backlog.settling(delivery), continue_trace(delivery.trace_headers):
                    handled += await _in_copied_context(_deliver_async(driver, tx, delivery, backlog))
                if delivery.handler.kind is Kind.WITHOUT_TX:
                    await _constraints.run_async(driver, _constraints.CHECK)
        if committed is None and not backlog.has_found_any:
            _warn_of_committed(backlog, await _stored.run_async(driver, _stored.unhandled(backlog.names, schema)))
    return handled


def reset(connection: Tx, /, *, schema: str | None = None) -> None:
    """Delete all messages, timers, schedules and inbox records, so that a test starts clean. Only for test databases.

    It joins an open transaction, or else commits its own. It raises RuntimeError while a relay or worker is running.
    """
    driver = driver_of(connection, is_async=False)
    with driver.block():
        _stored.run(driver, _stored.reset(_schema(connection, schema)))


async def areset(connection: AsyncTx, /, *, schema: str = "postrider") -> None:
    """Like `reset`, for an async connection."""
    driver = driver_of(connection, is_async=True)
    async with driver.block():
        await _stored.run_async(driver, _stored.reset(schema))


@contextmanager
def _explain_committed() -> Iterator[None]:
    try:
        yield
    except NoTransactionError as error:
        error.add_note("If the code under test commits, begin a transaction after it, and pass committed=True to drain")
        raise


def _warn_of_committed(backlog: Backlog, unhandled: list[_stored.Unhandled]) -> None:
    """This is no error, because the messages may be those of another test."""
    if missed := next(filter(backlog.would_take, unhandled), None):
        warnings.warn(
            f"drain found nothing in its transaction, but topic {missed.topic!r} has a committed message or timer that "
            f"{missed.handler!r} has not handled: pass committed=True if the code under test commits, "
            "or else committed=False",
            RuntimeWarning,
            stacklevel=3,
        )


@coroutine
def _in_copied_context(steps: Coroutine[Any, Any, int]) -> Generator[Any, None, int]:
    """Await the coroutine. A new task would have a copy too, but not the test's async_scoped_session."""
    context = copy_context()
    try:
        awaited = context.run(steps.send, None)
        while True:
            try:
                yield awaited
            except BaseException as error:  # such as the task's cancellation
                awaited = context.run(steps.throw, error)
            else:
                awaited = context.run(steps.send, None)
    except StopIteration as end:
        return cast(int, end.value)


def _deliver(driver: Driver, tx: Tx, delivery: Delivery, backlog: Backlog) -> int:
    handler, schema = delivery.handler, backlog.schema
    lend = partial(nullcontext, tx)
    new = [
        m
        for m in delivery.messages
        if backlog.progress(handler, m).has_begun or ask(lend, _sql.record(handler.name, m, schema)) == "true"
    ]
    if not new:
        return 0

    def handle(tx: Tx, _: Received) -> None:
        for message in new[1:]:
            driver.run(_sql.record(handler.name, message, schema))
        for function, argument in steps:
            call(function, tx, argument)

    with _surrounded(handler, new, backlog) as steps:
        if handler.kind is Kind.WITHOUT_TX:
            call(*steps[0])
        else:
            with driver.block():  # `once` does not accept the transaction of a TestCase
                once(tx, handler.name, new[0], handle, schema=schema)
                _constraints.run(driver, _constraints.CHECK)
    if handler.kind is Kind.WITHOUT_TX:  # as the relay does, only after the middleware has succeeded
        with driver.block():
            driver.run(_sql.record(handler.name, new[0], schema))
    return len(new)


async def _deliver_async(driver: Driver, tx: AsyncTx, delivery: Delivery, backlog: Backlog) -> int:
    handler, schema = delivery.handler, backlog.schema
    lend = partial(nullcontext, tx)
    new = [
        m
        for m in delivery.messages
        if backlog.progress(handler, m).has_begun
        or await ask_async(lend, _sql.record(handler.name, m, schema)) == "true"
    ]
    if not new:
        return 0

    async def handle(tx: AsyncTx, _: Received) -> None:
        for message in new[1:]:
            await driver.run(_sql.record(handler.name, message, schema))
        for function, argument in steps:
            await call_async(function, tx, argument)

    with _surrounded(handler, new, backlog) as steps:
        if handler.kind is Kind.WITHOUT_TX:
            await call_async(*steps[0])
        else:
            async with driver.block():
                await aio.once(tx, handler.name, new[0], handle, schema=schema)
                await _constraints.run_async(driver, _constraints.CHECK)
    if handler.kind is Kind.WITHOUT_TX:
        async with driver.block():
            await driver.run(_sql.record(handler.name, new[0], schema))
    return len(new)


@contextmanager
def _surrounded(handler: HandlerConfig, messages: list[Received], backlog: Backlog) -> Iterator[list[Step]]:
    """Enter the middleware, and decode the messages inside it."""
    dispatch = handler.dispatch
    if isinstance(dispatch, Typed):
        # This raises if a function is missing. In a worker the relay notices that, so no middleware does.
        dispatch.steps([message for message in messages if dispatch.declaration_of(message) is None])
    for message in messages:
        backlog.progress(handler, message).has_begun = True
    with _middleware.around(backlog.middleware, handler.name, messages):
        yield dispatch.steps(messages)
