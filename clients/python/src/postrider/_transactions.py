"""Opens the `transaction` of a worker."""

import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from typing import Any

from ._deadline import watch_driver
from ._driver_choice import driver_of
from ._drivers import is_instance
from ._sql import Statement

_POOL_WAIT_SECONDS = 30  # as long as the pools of psycopg and SQLAlchemy wait by default
_POOL_POLL_SECONDS = 0.1


class _RollBack(Exception):
    pass


def enter(stack: ExitStack, manager: Any) -> Any:
    """Enter the context manager, and return its connection."""
    tx = stack.enter_context(manager)
    if is_instance(manager, "django.db.transaction", "Atomic"):  # which yields nothing
        from django.db.transaction import get_connection

        return get_connection(manager.using)
    return tx


def ask(transaction: Callable[[], Any], statement: Statement) -> Any:
    """Return the statement's result, and roll it back."""
    with ExitStack() as stack:
        driver = watch_driver(driver_of(enter(stack, transaction()), is_async=False))
        with suppress(_RollBack), driver.block():
            answer = driver.run(statement)
            raise _RollBack
    return answer


def ask_when_free(transaction: Callable[[], Any], statement: Callable[[], Statement]) -> Any:
    """Like `ask`, but also wait for a pool of psycopg2, which raises at once when it is exhausted."""
    deadline = time.monotonic() + _POOL_WAIT_SECONDS
    while True:
        try:
            return ask(transaction, statement())
        except Exception as error:
            is_exhausted = is_instance(error, "psycopg2.pool", "PoolError") and "exhausted" in str(error)
            if not is_exhausted or time.monotonic() > deadline:
                raise
        time.sleep(_POOL_POLL_SECONDS)


async def ask_async(transaction: Callable[[], Any], statement: Statement) -> Any:
    async with transaction() as tx:
        driver = watch_driver(driver_of(tx, is_async=True))
        with suppress(_RollBack):
            async with driver.block():
                answer = await driver.run(statement)
                raise _RollBack
    return answer
