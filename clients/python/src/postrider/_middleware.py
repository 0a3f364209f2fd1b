"""Runs the application's middleware around a call, in a worker and in `drain`."""

import inspect
from annotationlib import Format
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import dataclass

from ._message import Received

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

    What middleware raises is the call's error, also after a success: its own transaction may have failed to commit.
    It cannot make a call succeed.
    """
    call = Call(handler, tuple(messages))
    with ExitStack() as stack:
        for one in middleware:
            stack.enter_context(_keeping_failure(one, call))
        yield


@contextmanager
def _keeping_failure(middleware: Middleware, call: Call) -> Iterator[None]:
    """Each middleware has its own, so that an inner one cannot hide the truth from an outer one."""
    failure: BaseException | None = None
    with middleware(call):
        try:
            yield
        except BaseException as error:
            failure = error
            raise
    if failure is not None:  # the middleware has swallowed it
        raise failure
