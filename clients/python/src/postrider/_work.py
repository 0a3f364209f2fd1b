"""The worker for sync handlers, which run in threads."""

import os
import signal
import sys
import threading
import time
import traceback
from collections.abc import Callable, Iterable, Mapping
from contextlib import AbstractContextManager, suppress
from functools import partial
from typing import Any, Unpack

from . import _django_settings, _django_state, _pools, _signals
from ._attempt import Attempt, State
from ._deadline import Deadline
from ._handler import Handler
from ._message import Received
from ._options import Config, Options, configure
from ._relay import log
from ._side_effect import SideEffect
from ._surrounded import Surrounded
from ._threads import Job, Threads
from ._worker import POLL_SECONDS, ROLLBACK_SECONDS, STILL_RUNNING, Route, Worker

_EXIT_SECONDS = 5  # how long the interpreter of a dedicated worker may take to exit


def work(
    *handlers: Handler[..., None] | Mapping[str, Any],
    database_url: str,
    transaction: Callable[[], AbstractContextManager[Any]] | None = None,
    name: str | None = None,
    topics: Iterable[str] | None = None,
    handler: Callable[[Any, Received], None] | None = None,
    give_up: Callable[[Any, Received], None] | None = None,
    stop: threading.Event | None = None,
    **options: Unpack[Options],
) -> None:
    """Run the handlers of topics, each in key order.

    Without `transaction`, the handlers get connections of an installed driver to `database_url`, or Django's if it has
    that database. `transaction` returns a context manager for a connection or a transaction, as pool.connection,
    Session.begin and Django's transaction.atomic do.

    Handlers leave part of a pool free for the application. For that, the worker recognizes psycopg's and asyncpg's
    pools, SQLAlchemy's engines and session makers, and Django's `pool` option, also inside a functools.partial.
    For any other pool, it assumes `pool_size` connections, by default 10.
    Each call gets its own copy of the caller's context variables, and its own application context of Flask or Quart
    if the caller has one.

    A handler for raw messages is a mapping with `name`, `topics` and `handler`, and optionally `give_up`, `cron`,
    `time_zone` and its own `concurrency`, `timeout` (a timedelta) and `route`. Its `route` replaces single keys of the
    worker's. A single mapping can be given as keywords instead.

    Each `middleware` gets a `Call`, and returns a context manager that surrounds it, including its commit. It sees the
    call's exception. One that it raises is the call's, also after a success. Swallowing one changes nothing.

    This blocks until `stop` is set or, without `stop`, until SIGINT or SIGTERM. It then lets running
    handlers finish. With `once`, it returns when nothing is due.
    It raises WorkerError if the worker cannot start or continue.
    """
    if transaction is None:
        transaction = _django_settings.transaction_for(database_url)
    config = configure(handlers, name, topics, handler, give_up, database_url, transaction, options)
    _ThreadWorker(config, transaction).run(stop)


def run(
    *handlers: Handler[..., None] | Mapping[str, Any],
    database_url: str,
    transaction: Callable[[], AbstractContextManager[Any]] | None = None,
    name: str | None = None,
    topics: Iterable[str] | None = None,
    handler: Callable[[Any, Received], None] | None = None,
    give_up: Callable[[Any, Received], None] | None = None,
    stop: threading.Event | None = None,
    exit_when_stuck: bool = False,
    **options: Unpack[Options],
) -> None:
    """Like `work`, for a command whose process does nothing else.

    With `exit_when_stuck` it stops gracefully and raises WorkerError once a handler has too many abandoned calls.
    """
    if transaction is None:
        transaction = _django_settings.transaction_for(database_url)
    config = configure(handlers, name, topics, handler, give_up, database_url, transaction, options)
    _ThreadWorker(config, transaction, exit_when_stuck=exit_when_stuck).run(stop)


class _ThreadWorker(Worker):
    def __init__(self, config: Config, transaction: Callable[[], Any] | None, *, exit_when_stuck: bool = False) -> None:
        super().__init__(config, transaction, is_async=False, exit_when_stuck=exit_when_stuck)
        self.threads = Threads(f"{self.relay.name}-handler")
        self.thread_of: dict[Attempt, threading.Thread] = {}

    def run(self, stop: threading.Event | None) -> None:
        with self.registered(), _signals.trap([] if stop else [signal.SIGTERM, signal.SIGINT]) as trap:
            self.relay.start()
            threading.Thread(target=self.keep_time, name="postrider-deadlines", daemon=True).start()
            try:
                while self.relay.is_alive() and not (stop.is_set() if stop else trap.caught):
                    time.sleep(POLL_SECONDS)
                    if self.own_connections:
                        self.own_connections.close_unused()
            finally:
                self.shut_down()
        self.raise_error()

    def keep_time(self) -> None:
        while self.relay.is_alive():
            self.relay.join(1)
            self.tick()

    def shut_down(self) -> None:
        self.relay.stop()
        try:
            self.relay.join()
        finally:
            self.relay.kill()  # in case of a second interrupt
            self.threads.close()
        deadline = time.monotonic() + ROLLBACK_SECONDS
        while (awaited := self.awaited_threads()) and time.monotonic() < deadline:
            awaited.pop().join(POLL_SECONDS)
        if self.own_connections:
            self.own_connections.close()
        if running := len(self.threads.running()):
            log.warning(STILL_RUNNING, self.config.name, running)
            if self.exit_when_stuck:
                _limit_interpreter_exit(code=1 if self.relay.error else 0)

    def awaited_threads(self) -> set[threading.Thread]:
        abandoned = {thread for attempt, thread in self.thread_of.copy().items() if attempt.state is State.ABANDONED}
        return self.threads.running() - abandoned

    def schedule(self, function: Callable[[], object]) -> None:
        function()

    def in_context(self, job: Job) -> Job:
        return partial(self.copy_context().run, job)

    def start(self, route: Route, attempt: Attempt) -> None:
        self.threads.submit(self.in_context(partial(self.serve, route, attempt)))

    def serve(self, route: Route, attempt: Attempt) -> Callable[[], None] | None:
        self.thread_of[attempt] = threading.current_thread()
        with _django_state.thread_caches():
            (Surrounded(attempt) if self.config.middleware else attempt).run()
            attempt.end_sessions()
            _django_state.release_connections()  # any earlier, it would silently roll back middleware's atomic()
        del self.thread_of[attempt]
        if attempt.state is State.ABANDONED:
            route.abandoned.discard(attempt)
            return None  # its thread-local connections must not be used again
        return partial(self.finish, route, attempt)

    def interrupt(self, attempt: Attempt) -> None:
        if isinstance(attempt, SideEffect):
            attempt.interrupt()

    def abandon(self, route: Route, attempt: Attempt) -> None:
        # This job ends its thread, so it must not take an idle one, which may keep a connection.
        self.threads.start(self.in_context(partial(self.take_over, route, attempt)))

    def take_over(self, route: Route, attempt: Attempt) -> None:
        stack = self.stack_of(attempt)
        if attempt.seize(route.abandoned):
            attempt.return_connection()
            self.finish_abandoned(route, attempt, stack)
            attempt.end_session(self.ticking(Deadline()))

    def stack_of(self, attempt: Attempt) -> traceback.StackSummary:
        thread = self.thread_of.get(attempt)
        frame = sys._current_frames().get(thread.ident or 0) if thread else None
        return traceback.extract_stack(frame) if frame else traceback.StackSummary()

    def discard_idle(self, pool: Any) -> None:
        with suppress(Exception):  # the pool is closed
            _pools.discard_idle(pool)


def _limit_interpreter_exit(code: int) -> None:
    """Daemon threads do not delay the exit. But it waits for executors, such as that of a hung async_to_sync."""
    exiting = threading.Event()

    def watch() -> None:
        exiting.wait()
        time.sleep(_EXIT_SECONDS)
        for stream in sys.stdout, sys.stderr:
            with suppress(Exception):
                stream.flush()
        os._exit(code)

    threading.Thread(target=watch, name="postrider-exit", daemon=True).start()
    # These functions run in reverse order, and concurrent.futures joins its threads in one. atexit comes too late.
    threading._register_atexit(exiting.set)  # type: ignore[attr-defined]
