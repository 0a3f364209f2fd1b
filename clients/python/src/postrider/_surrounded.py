"""Runs a worker's attempt inside the middleware.

An attempt raises nothing, and only keeps its result. This turns that into an exception for the middleware, and back.
"""

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager

from . import _middleware, _outcome
from ._attempt import TIMED_OUT, Attempt
from ._errors import PermanentError
from ._handler import Kind


class Surrounded:
    def __init__(self, attempt: Attempt) -> None:
        self.attempt = attempt
        self.shown: BaseException | None = None  # what the middleware got
        self.has_run = False

    def run(self) -> None:
        with self.keeping_error(), self.middleware():
            self.attempt.run()

    async def run_async(self) -> None:
        with self.keeping_error(), self.middleware():
            await self.attempt.run_async()

    @contextmanager
    def middleware(self) -> Iterator[None]:
        attempt = self.attempt
        middleware = _middleware.around(attempt.relay.config.middleware, attempt.handler.name, attempt.messages)
        with attempt.handler_context(), middleware:
            yield
            self.has_run = True
            self.shown = _exception_of(attempt)
            if isinstance(self.shown, Exception):
                attempt.error = self.shown  # the log gets the same object, so that an error tracker reports it once
            if self.shown is not None:
                raise self.shown

    @contextmanager
    def keeping_error(self) -> Iterator[None]:
        attempt = self.attempt
        try:
            yield
        except (Exception, asyncio.CancelledError, SystemExit) as error:
            if error is self.shown or (self.has_run and not _is_replaceable(attempt)):
                return
            attempt.error = _outcome.unwrap(error)
            if attempt.handler.kind is Kind.WITHOUT_TX:
                attempt.result = _outcome.of_function(attempt.error)
            else:
                attempt.result = _outcome.after_handler(attempt.error, lost_connection=attempt.lost_connection)


def _exception_of(attempt: Attempt) -> BaseException | None:
    """Return an Exception for a failure or a snooze. CancelledError is none, so error trackers let it pass."""
    result, error = attempt.result, attempt.error
    if result is _outcome.OK:
        return None
    if result is _outcome.CANCELLED and not attempt.is_waiting() and attempt.has_timed_out():
        return _caused(TimeoutError(TIMED_OUT), error)
    if result is _outcome.CANCELLED or result["outcome"] in ("unstarted", "held"):
        return asyncio.CancelledError(result["error"])
    if error is None:  # the transaction has committed without the handler's other writes
        return PermanentError(result["error"])
    return error if isinstance(error, Exception) else _caused(RuntimeError(result["error"]), error)


def _caused(error: Exception, cause: BaseException | None) -> Exception:
    error.__cause__ = cause
    return error


def _is_replaceable(attempt: Attempt) -> bool:
    """Whether the result is a success, or only what the handler's error means, rather than a failure that we know."""
    if attempt.result is _outcome.OK:
        return True
    is_known = attempt.result is _outcome.CANCELLED or "incomplete" in attempt.result
    return not is_known and not attempt.is_waiting()
