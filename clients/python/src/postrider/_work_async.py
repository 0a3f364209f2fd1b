"""The worker for async handlers, which run as tasks of the caller's event loop."""

import asyncio
import signal
from collections.abc import Awaitable, Callable, Iterable
from contextlib import AbstractAsyncContextManager
from contextvars import copy_context
from functools import partial
from typing import Any, Unpack

from . import _binary, _signals
from ._attempt import Attempt
from ._drivers import AsyncTx
from ._message import Received
from ._options import Options, check_functions, relay_config
from ._relay import Call, Relay, log
from ._work import POLL_SECONDS, ROLLBACK_SECONDS, STILL_RUNNING


async def work(
    *,
    name: str,
    topics: Iterable[str],
    database_url: str,
    transaction: Callable[[], AbstractAsyncContextManager[AsyncTx]],
    handler: Callable[[Any, Received], Awaitable[object]],
    stop: asyncio.Event | None = None,
    **options: Unpack[Options],
) -> None:
    """Await handler(tx, message) for each message of the topics. The arguments are those of `postrider.work`.

    This runs until its task is cancelled or `stop` is set, and then lets running handlers finish. Without
    `stop` it also returns after SIGTERM, unless the application handles that signal.
    """
    check_functions(transaction, handler, is_async=True)
    config = relay_config(name, topics, database_url, options)
    tasks: set[asyncio.Task[None]] = set()
    slots = asyncio.Semaphore(config["route"]["concurrency"])  # a new child does not count the old one's calls

    def dispatch(call: Call) -> None:
        task = asyncio.create_task(serve(call))
        tasks.add(task)
        task.add_done_callback(tasks.discard)

    async def serve(call: Call) -> None:
        attempt = Attempt(relay, call, transaction, handler)
        async with slots:
            await attempt.run_async()
            while attempt.reconnect():
                await attempt.run_async()
        attempt.report()

    schedule = partial(asyncio.get_running_loop().call_soon_threadsafe, context=copy_context())
    relay = Relay(_binary.find(options.get("binary")), config, dispatch, schedule)
    with _signals.trap([signal.SIGTERM] if not stop and _signals.is_unclaimed(signal.SIGTERM) else []) as trap:
        relay.start()
        try:
            await _until(lambda: not relay.is_alive() or (stop.is_set() if stop else trap.caught))
        finally:
            relay.stop()
            try:
                await _until(lambda: not relay.is_alive())
            finally:
                relay.kill()  # in case of a second cancellation
            if tasks and (running := (await asyncio.wait(tasks, timeout=ROLLBACK_SECONDS))[1]):
                log.warning(STILL_RUNNING, name, len(running))
                for task in running:
                    task.cancel()
    if relay.error:
        raise relay.error


async def _until(condition: Callable[[], bool]) -> None:
    while not condition():  # noqa: ASYNC110 (neither a thread's end nor a signal can be awaited)
        await asyncio.sleep(POLL_SECONDS)
