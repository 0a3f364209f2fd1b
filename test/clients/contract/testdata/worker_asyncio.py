"""The worker for asyncio: asyncpg's pool, or SQLAlchemy on MariaDB."""

import asyncio
from collections.abc import Callable
from contextlib import AsyncExitStack, nullcontext, suppress
from functools import partial
from typing import Any

import common
from common import DESCRIPTION, MYSQL, URL

import postrider
import postrider.aio

Transaction = Callable[[], Any]

worker_has_returned = asyncio.Event()


async def open_pool() -> Transaction:
    if MYSQL:
        from sqlalchemy.ext.asyncio import create_async_engine

        url = URL.replace("mysql", "mysql+aiomysql", 1).partition("?")[0]
        return create_async_engine(url, pool_size=DESCRIPTION["pool"], max_overflow=0).begin
    import asyncpg

    unprepared = {"statement_cache_size": 0} if DESCRIPTION["pooler"] else {}
    pool = await asyncpg.create_pool(URL, min_size=0, max_size=DESCRIPTION["pool"], **unprepared)
    return pool.acquire


async def execute(tx: Any, statement: str, *values: object) -> None:
    if MYSQL:
        await tx.exec_driver_sql(statement, values)
    else:
        await tx.execute(statement % tuple(f"${i + 1}" for i in range(len(values))), *values)


async def query(transaction: Transaction) -> None:
    async with transaction() as connection:
        await execute(connection, "SELECT 1")


async def wait_for(gate: str, *ignored: type[BaseException]) -> None:
    while not common.is_open(gate):
        if worker_has_returned.is_set():
            raise asyncio.CancelledError  # or asyncio.run would never return
        with suppress(*ignored):
            await asyncio.sleep(common.POLL_SECONDS)


async def handle(transaction: Transaction, name: str, tx: Any, messages: list[postrider.Received]) -> None:
    for message in messages:
        await take_steps(transaction, name, tx, message)


async def take_steps(transaction: Transaction, name: str, tx: Any, message: postrider.Received) -> None:
    with common.steps(name, message) as steps:
        for do, arg in steps:
            match do:
                case "insert":
                    async with transaction() if tx is None else nullcontext(tx) as connection:
                        await execute(connection, common.INSERT, name, message.key, common.payload_of(message).n)
                case "execute":
                    async with transaction() if tx is None else nullcontext(tx) as connection:
                        await execute(connection, arg)
                case "stream":
                    await tx.copy_from_query("SELECT 1", output=lambda _, gate=arg: wait_for(gate))
                case "commit":
                    await execute(tx, "COMMIT")
                case "pool":
                    await query(transaction)
                case "wait":
                    await wait_for(arg)
                case "hang":
                    await wait_for(arg, asyncio.CancelledError)
                case "outlast":
                    with suppress(asyncio.CancelledError):
                        await asyncio.Event().wait()
                    common.say("cancelled", message.key)
                    await wait_for(arg, asyncio.CancelledError)
                case "sleep":
                    await asyncio.sleep(int(arg) / 1000)
                case _:
                    common.take_step(do, arg, message)


async def obey(transaction: Transaction, held: AsyncExitStack, command: str) -> None:
    if command == "query":
        await query(transaction)
    elif command == "hold":
        for _ in range(DESCRIPTION["pool"]):
            await held.enter_async_context(transaction())
    else:
        await held.aclose()


async def main() -> None:
    if DESCRIPTION["framework"]:
        import quart

        await quart.Quart(__name__).app_context().push()
        common.use_globals(quart.g)
    transaction = await open_pool()
    loop, held = asyncio.get_running_loop(), AsyncExitStack()
    common.on_command(lambda command: asyncio.run_coroutine_threadsafe(obey(transaction, held, command), loop).result())
    work = partial(postrider.aio.work, database_url=URL, transaction=transaction, **common.WAIT)
    handlers = common.handlers(partial(handle, transaction))
    if DESCRIPTION["separate"]:
        await asyncio.gather(*(common.separately(work, handler, i)() for i, handler in enumerate(handlers)))
    else:
        await work(*handlers, **common.options())
    await asyncio.sleep(DESCRIPTION["linger_ms"] / 1000)
    worker_has_returned.set()


with common.application():
    asyncio.run(main())
