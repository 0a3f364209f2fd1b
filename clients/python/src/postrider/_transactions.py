"""Opens the `transaction` of a worker."""

from collections.abc import Callable
from contextlib import ExitStack, suppress
from typing import Any

from ._drivers import driver_of, is_instance
from ._sql import Statement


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
        driver = driver_of(enter(stack, transaction()), is_async=False)
        with suppress(_RollBack), driver.block():
            answer = driver.run(statement)
            raise _RollBack
    return answer


async def ask_async(transaction: Callable[[], Any], statement: Statement) -> Any:
    async with transaction() as tx:
        driver = driver_of(tx, is_async=True)
        with suppress(_RollBack):
            async with driver.block():
                answer = await driver.run(statement)
                raise _RollBack
    return answer
