"""One call of a handler without a transaction. The relay checks the inbox before it, and records its success."""

import asyncio
import time
from collections.abc import Iterator
from contextlib import contextmanager

from . import _django_state, _outcome
from ._attempt import Attempt, State
from ._drivers import call, call_async


class SideEffect(Attempt):
    """It is never abandoned, because nothing could undo what it does later. A late success counts."""

    def run(self) -> None:
        try:
            with _django_state.checking_health(), self.calling():
                for function, message in self.handler.dispatch.steps(self.messages):
                    call(function, message)
        except BaseException as error:
            self.fail(error)
        _django_state.release_connections(after_task=self.handler.dispatch.runs_tasks)

    async def run_async(self) -> None:
        try:
            with self.calling():
                for function, message in self.handler.dispatch.steps(self.messages):
                    await call_async(function, message)
        except (Exception, asyncio.CancelledError, SystemExit) as error:
            self.fail(error)

    @contextmanager
    def calling(self) -> Iterator[None]:
        with self.lock:
            self.check_cancelled()
            self.state = State.RUNNING
            self.started_at = time.monotonic()
        try:
            with self.handler_context():
                self.call.begin(has_timeout=self.handler.timeout_ms is not None)
                yield
        finally:
            with self.lock:
                self.state = State.ENDING

    def fail(self, error: BaseException) -> None:
        self.error = _outcome.unwrap(error)
        self.result = _outcome.CANCELLED if self.call.cancelled else _outcome.of_function(self.error)
