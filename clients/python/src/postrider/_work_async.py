"""The worker for async handlers, which run as tasks of the caller's event loop."""

import asyncio
import gc
import inspect
import signal
import traceback
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Iterator, Mapping
from contextlib import AbstractAsyncContextManager, suppress
from functools import partial
from types import FrameType
from typing import Any, Unpack

from . import _django_state, _pools, _signals
from ._attempt import Attempt, State
from ._deadline import Deadline
from ._drivers import AsyncTx
from ._handler import Handler
from ._message import Received
from ._options import Config, Options, configure
from ._relay import log
from ._surrounded import Surrounded
from ._worker import POLL_SECONDS, ROLLBACK_SECONDS, STILL_RUNNING, Route, Worker

_DROP_SECONDS = 1  # how long a task may take to notice that its connection was dropped


async def work(
    *handlers: Handler[..., Awaitable[object]] | Mapping[str, Any],
    database_url: str,
    transaction: Callable[[], AbstractAsyncContextManager[AsyncTx]] | None = None,
    name: str | None = None,
    topics: Iterable[str] | None = None,
    handler: Callable[[Any, Received], Awaitable[object]] | None = None,
    give_up: Callable[[Any, Received], Awaitable[object]] | None = None,
    stop: asyncio.Event | None = None,
    **options: Unpack[Options],
) -> None:
    """Run async handlers, each in key order. The arguments are those of `postrider.work`.

    This runs until its task is cancelled or `stop` is set, and then lets running handlers finish. Without
    `stop` it also returns after SIGTERM, unless the application handles that signal.
    """
    config = configure(handlers, name, topics, handler, give_up, database_url, transaction, options)
    await _TaskWorker(config, transaction).run(stop)


class _TaskWorker(Worker):
    def __init__(self, config: Config, transaction: Callable[[], Any] | None) -> None:
        super().__init__(config, transaction, is_async=True)
        self.loop = asyncio.get_running_loop()
        self.tasks: set[asyncio.Task[None]] = set()
        self.task_of: dict[Attempt, asyncio.Task[None]] = {}

    async def run(self, stop: asyncio.Event | None) -> None:
        signals = [signal.SIGTERM] if not stop and _signals.is_unclaimed(signal.SIGTERM) else []
        with self.registered(), _signals.trap(signals) as trap:
            self.relay.start()
            clock = self.loop.create_task(self.keep_time())
            try:
                while self.relay.is_alive() and not (stop.is_set() if stop else trap.caught):
                    await asyncio.sleep(POLL_SECONDS)
                    if self.own_connections:
                        await self.own_connections.close_unused()
            finally:
                try:
                    await self.shut_down()
                finally:
                    clock.cancel()
        self.raise_error()

    async def keep_time(self) -> None:
        while True:
            await asyncio.sleep(1)
            self.tick()

    async def shut_down(self) -> None:
        self.relay.stop()
        try:
            await _until(lambda: not self.relay.is_alive())
        finally:
            self.relay.kill()  # in case of a second cancellation
        deadline = self.loop.time() + ROLLBACK_SECONDS
        await _until(lambda: not self.awaited_tasks() or self.loop.time() > deadline)
        await self.drop_commits()
        if self.tasks:
            log.warning(STILL_RUNNING, self.config.name, len(self.tasks))
        for task in self.tasks:
            task.cancel()
        if self.own_connections:
            await self.own_connections.close()

    async def drop_commits(self) -> None:
        """A cancelled task would cancel its commit, and so make one visible that waits for a standby."""
        ending = {attempt: task for attempt, task in self.task_of.items() if attempt.state is State.ENDING}
        for attempt in ending:
            attempt.deadline.drop()
        if ending:
            await asyncio.wait(ending.values(), timeout=_DROP_SECONDS)

    def awaited_tasks(self) -> set[asyncio.Task[None]]:
        return self.tasks - {task for attempt, task in self.task_of.items() if attempt.state is State.ABANDONED}

    def schedule(self, function: Callable[[], object]) -> None:
        with suppress(RuntimeError):  # the event loop is closed
            self.loop.call_soon_threadsafe(function)

    def spawn(self, coroutine: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        task = self.copy_context().run(self.loop.create_task, coroutine)
        self.tasks.add(task)
        task.add_done_callback(self.tasks.discard)
        return task

    def start(self, route: Route, attempt: Attempt) -> None:
        self.schedule(partial(self.start_task, route, attempt))

    def start_task(self, route: Route, attempt: Attempt) -> None:
        task = self.task_of[attempt] = self.spawn(self.serve(route, attempt))
        task.add_done_callback(lambda _: self.task_of.pop(attempt))

    async def serve(self, route: Route, attempt: Attempt) -> None:
        async with _django_state.own_thread():  # it may wait for a query that hangs, so the call ends first
            await (Surrounded(attempt) if self.config.middleware else attempt).run_async()
            await attempt.ambient.tear_down()
            attempt.end_sessions()
            await attempt.ambient.tear_down()  # the rollbacks of async sessions
            if attempt.state is State.ABANDONED:
                route.abandoned.discard(attempt)
            else:
                self.finish(route, attempt)

    def interrupt(self, attempt: Attempt) -> None:
        def cancel_task() -> None:
            if attempt.state is State.RUNNING:  # never during a commit or rollback
                self.task_of[attempt].cancel()

        self.schedule(cancel_task)

    def abandon(self, route: Route, attempt: Attempt) -> None:
        self.schedule(lambda: self.spawn(self.take_over(route, attempt)))

    async def take_over(self, route: Route, attempt: Attempt) -> None:
        if attempt.seize(route.abandoned):
            stack = self.stack_of(attempt)
            await attempt.return_connection_async()
            self.finish_abandoned(route, attempt, stack)
            await attempt.end_session_async(self.ticking(Deadline()))

    def stack_of(self, attempt: Attempt) -> traceback.StackSummary:
        task = self.task_of.get(attempt)
        frames = _frames_of(task.get_coro() if task else None)
        return traceback.StackSummary.extract((frame, frame.f_lineno) for frame in frames)

    def discard_idle(self, pool: Any) -> None:
        async def discard() -> None:
            with suppress(Exception):  # the pool is closed
                if inspect.isawaitable(result := _pools.discard_idle(pool)):
                    await result

        self.spawn(discard())


def _frames_of(awaitable: Any) -> Iterator[FrameType]:
    """Follow the awaits, from the outermost. Task.get_stack returns only that one."""
    while awaitable is not None:
        if frame := getattr(awaitable, "cr_frame", None):
            yield frame
            awaitable = awaitable.cr_await
        elif frame := getattr(awaitable, "ag_frame", None):
            yield frame
            awaitable = awaitable.ag_await
        else:  # a step of an async generator, as in a context manager, has no attribute for its generator
            awaitable = next(filter(inspect.isasyncgen, gc.get_referents(awaitable)), None)


async def _until(condition: Callable[[], bool]) -> None:
    while not condition():  # noqa: ASYNC110 (neither a thread's end nor a signal can be awaited)
        await asyncio.sleep(POLL_SECONDS)
