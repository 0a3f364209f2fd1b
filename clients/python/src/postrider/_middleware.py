"""Runs the application's middleware around a call, in a worker and in `drain`."""

import inspect
import logging
from annotationlib import Format
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import dataclass

from ._message import Received

log = logging.getLogger("postrider")

_FORM = "a function that takes the call and returns a context manager, such as one with @contextlib.contextmanager"


@dataclass(frozen=True)
class Call:
    """What middleware gets. Only a batch has several messages. They are not decoded yet, so their `data` is None."""

    handler: str
    messages: tuple[Received, ...]


type Middleware = Callable[[Call], AbstractContextManager[object]]


def checked(given: object) -> tuple[Middleware, ...]:
    """Return the option `middleware`. Refuse at the start what would fail every message."""
    if not isinstance(given, list | tuple):
        raise TypeError(f"middleware must be a list, in which each is {_FORM}")
    for index, middleware in enumerate(given):
        try:
            inspect.signature(middleware, annotation_format=Format.FORWARDREF).bind("call")
        except TypeError:
            raise TypeError(f"middleware[{index}] must be {_FORM}") from None
        inner = inspect.unwrap(middleware)
        if inspect.iscoroutinefunction(inner) or inspect.isasyncgenfunction(inner):
            raise TypeError(f"middleware[{index}] is async: even for async handlers, it must be {_FORM}")
        if inspect.isgeneratorfunction(middleware):
            raise TypeError(f"middleware[{index}] is a generator: decorate it with @contextlib.contextmanager")
    return tuple(given)


@contextmanager
def around(middleware: Sequence[Middleware], handler: str, messages: Sequence[Received]) -> Iterator[None]:
    """Surround a call, with the first middleware outermost.

    Middleware can prevent the call, or replace its error, by raising. It cannot change whether the call has succeeded.
    """
    call = Call(handler, tuple(messages))
    with ExitStack() as stack:
        for one in middleware:
            stack.enter_context(_keeping_outcome(one, call))
        yield


@contextmanager
def _keeping_outcome(middleware: Middleware, call: Call) -> Iterator[None]:
    """Each middleware has its own, so that an inner one cannot hide the truth from an outer one."""
    failure: BaseException | None = None
    has_succeeded = False
    try:
        with middleware(call):
            try:
                yield
            except BaseException as error:
                failure = error
                raise
            has_succeeded = True
    except Exception:
        if not has_succeeded:
            raise
        log.exception("worker %s: middleware failed after a successful call, which is not repeated", call.handler)
    if failure is not None:  # the middleware has swallowed it
        raise failure
