"""One call of a handler without a transaction. The relay checks the inbox before it, and records its success."""

import asyncio
import threading
import time
from collections.abc import Awaitable, Callable, Iterator
from concurrent.futures import Future
from contextlib import contextmanager, suppress
from contextvars import ContextVar

from . import _django_state, _django_statements, _outcome
from ._attempt import Attempt, State
from ._errors import PermanentError
from ._handler import call, call_async

_timeout: ContextVar[Future[None] | None] = ContextVar("postrider_timeout", default=None)


async def until_timeout(function: Callable[[], Awaitable[object]]) -> object:
    """Await the function on behalf of a handler in a thread, and cancel it at that handler's timeout."""
    loop, task, timeout = asyncio.get_running_loop(), asyncio.current_task(), _timeout.get()

    def cancel(_: object) -> None:
        with suppress(RuntimeError):  # the event loop is closed
            loop.call_soon_threadsafe(task.cancel)  # type: ignore[union-attr]

    if timeout:
        timeout.add_done_callback(cancel)
    return await function()


class SideEffect(Attempt):
    """Nothing could undo what it does. So a late success counts, even after it was abandoned."""

    timeout: Future[None] | None = None  # of a running handler in a thread; done once it has timed out
    timer: threading.Timer | None = None  # completes `timeout`

    def run(self) -> None:
        try:
            self.call.check_start()
            with _django_state.checking_health(), self.interruptible(), self.calling():
                for function, message in self.steps(self.messages):
                    call(function, message)
        except BaseException as error:
            self.fail(error)

    async def run_async(self) -> None:
        try:
            await self.call.check_start_async()
            with self.calling():
                for function, message in self.steps(self.messages):
                    await call_async(function, message)
        except (Exception, asyncio.CancelledError, SystemExit) as error:
            self.fail(error)

    @contextmanager
    def interruptible(self) -> Iterator[None]:
        if self.call.timeout_ms is None:
            yield
            return
        self.timeout = Future()
        token = _timeout.set(self.timeout)
        try:
            with _django_statements.cancelling(self.timeout, self.call.timeout_ms / 1000):
                yield
        finally:
            _timeout.reset(token)
            self.timeout = None
            if self.timer:
                self.timer.cancel()

    def interrupt(self) -> None:
        """Interrupt a cancelled thread's work, but not before its timeout: it may still finish and succeed."""
        if (timeout := self.timeout) and self.call.timeout_ms:
            left = self.started_at + self.call.timeout_ms / 1000 - time.monotonic()
            self.timer = threading.Timer(left, timeout.set_result, args=(None,))
            self.timer.daemon = True
            self.timer.start()

    @contextmanager
    def calling(self) -> Iterator[None]:
        with self.lock:
            self.check_cancelled()
            self.state = State.RUNNING
            self.started_at = time.monotonic()
        try:
            with self.handler_context(), self.ambient.app_context(), self.ambient.checking_sessions():
                self.call.begin(has_own_timeout=bool(self.handler.timeout_ms))
                yield
        finally:
            with self.lock:
                self.state = State.ENDING

    def fail_for_lost_writes(self, text: str) -> None:
        self.result = _outcome.of_function(PermanentError(text))  # a retry would repeat the side effect

    def fail(self, error: BaseException) -> None:
        self.error = _outcome.unwrap(error)
        self.result = _outcome.CANCELLED if self.call.cancelled else _outcome.of_function(self.error)
