"""A function that a topic's decorator has declared as a handler, its options, and how any handler is called."""

import inspect
from annotationlib import Format
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import timedelta
from enum import Enum
from functools import partial, update_wrapper
from typing import Any, Generic, Literal, ParamSpec, TypeVar

from . import _seconds
from ._cron import CRON_KEYS, CronOptions, Schedule, schedule_of
from ._event import Event
from ._message import Received, check_text

P = ParamSpec("P", default=...)
R = TypeVar("R", covariant=True, default=Any)

DEFAULT_BATCH_SIZE = 100

_MAX_BATCH_SIZE = 1000
_DURATIONS = ("timeout", "retry_initial", "retry_max", "inbox_retention")
_COUNTS = ("max_attempts", "concurrency", "batch_size")
_CHOICES = {"order": ("key", "none"), "on_failure": ("release", "hold"), "start": ("beginning", "now")}
_MINIMUMS = {"retry_factor": 1, "rate": 0, "total_rate": 0}


class HandlerOptions(CronOptions, total=False):
    """A duration is a timedelta or a number of seconds."""

    ignore: list[str] | tuple[str, ...]  # types of this topic that need no function; "*" is all others
    max_attempts: int  # including the first; 10, or 25 if a failure would block a key and no retry option is set
    retry_initial: timedelta | float  # the delay after the first attempt; 1 second
    retry_factor: float  # multiplies each further delay; 2
    retry_max: timedelta | float  # the longest delay; 5 minutes
    concurrency: int  # calls at once in this process; 8
    timeout: timedelta | float | None  # cancels a call, which spends an attempt; 10 minutes, and None is no limit
    rate: float  # messages per second in this process
    total_rate: float  # messages per second in all processes
    order: Literal["key", "none"]
    on_failure: Literal["release", "hold"]
    start: Literal["beginning", "now"]  # of a new handler; the beginning, but one that looks renamed waits
    tenant_header: str
    inbox_retention: timedelta | float  # at least an hour; forever
    route: Mapping[str, object]  # further keys of a route in the configuration file


class BatchOptions(HandlerOptions, total=False):
    batch_size: int  # the most messages of one call, up to 1000; 100


class Kind(Enum):
    """The values are the names of the decorators."""

    HANDLE = "handle"
    WITHOUT_TX = "handle_without_tx"
    BATCH = "handle_batch"

    @property
    def parameters(self) -> tuple[str, ...]:
        return {Kind.HANDLE: ("tx", "message"), Kind.WITHOUT_TX: ("message",), Kind.BATCH: ("tx", "messages")}[self]


@dataclass(frozen=True)
class Declaration:
    name: str
    kind: Kind
    event: Event
    options: Mapping[str, Any]  # durations are timedeltas
    function: Callable[..., Any]
    # Unlike the options, these may differ among the handlers of one name.
    ignore: tuple[str, ...]
    give_up: Callable[..., Any] | None
    schedule: Schedule | None


class Handler(Generic[P, R]):
    """What the decorators of a Topic return. Pass it to `work`, or call it like its function."""

    __wrapped__: Callable[P, R]

    def __init__(self, declaration: Declaration) -> None:
        self._declaration = declaration
        update_wrapper(self, declaration.function, updated=())

    @property
    def name(self) -> str:
        """The name of its route and its inbox."""
        return self._declaration.name

    def __call__(self, *args: P.args, **keywords: P.kwargs) -> R:
        return self.__wrapped__(*args, **keywords)

    def __repr__(self) -> str:
        return f"<postrider.Handler {self.name!r} of {self._declaration.event}>"


def decorator(
    kind: Kind, event: Event, name: str, give_up: Callable[..., Any] | None, options: Mapping[str, Any]
) -> Callable[[Any], Any]:
    if callable(name):
        raise TypeError(f'a handler needs a name, which its progress is stored under: write {kind.value}("billing")')
    if not check_text("a handler's name", name):
        raise ValueError(f'{event}: the name of a handler is empty: pass one such as "billing"')
    checked = _checked_options(kind, name, options)
    schedule = schedule_of(name, {key: checked.pop(key, None) for key in CRON_KEYS})
    ignore = checked.pop("ignore", ())
    if not isinstance(ignore, list | tuple) or not all(isinstance(type, str) for type in ignore):
        raise TypeError(f'handler {name}: ignore must be a list of event types, such as ["order.refunded"] or ["*"]')

    def declare(function: Callable[..., Any]) -> Handler:
        if isinstance(function, Handler):  # the inner one would have no name in its module, and would never run
            raise TypeError(f"handler {name}: the function is already a handler: define another one that calls it")
        try:
            check_parameters(function, kind)
            if give_up is not None:
                check_give_up(give_up, kind, is_async=is_async_function(function))
        except TypeError as error:
            raise TypeError(f"handler {name}: {error}") from None
        return Handler(Declaration(name, kind, event, checked, function, tuple(ignore), give_up, schedule))

    return declare


def check_parameters(function: Callable[..., object], kind: Kind, role: str = "handler") -> None:
    try:
        # An annotation may name what is imported only under TYPE_CHECKING.
        inspect.signature(function, follow_wrapped=False, annotation_format=Format.FORWARDREF).bind(*kind.parameters)
    except TypeError:
        count = "one argument" if kind is Kind.WITHOUT_TX else "two arguments"
        raise TypeError(f"{role} must be a function with {count}: {role}({', '.join(kind.parameters)})") from None


def check_give_up(function: Callable[..., object], kind: Kind, *, is_async: bool | None) -> None:
    """`is_async` is that of its handler."""
    check_parameters(function, Kind.HANDLE if kind is Kind.BATCH else kind, "give_up")
    if {is_async, is_async_function(function)} == {True, False}:
        raise TypeError(f"give_up must be defined like its handler, with `{'async def' if is_async else 'def'}`")


def is_async_function(function: Callable[..., object]) -> bool | None:
    """Return None if only a call can tell, as for a lambda, which may return a coroutine."""
    if inspect.iscoroutinefunction(function):
        return True
    if isinstance(function, partial):
        return is_async_function(function.func)
    inner = inspect.unwrap(function)
    is_named = inspect.isroutine(inner) and getattr(inner, "__name__", "<lambda>") != "<lambda>"
    return False if is_named and not inspect.iscoroutinefunction(inner) else None


def _checked_options(kind: Kind, name: str, options: Mapping[str, Any]) -> dict[str, Any]:
    """The relay validates the remaining values when the worker starts."""
    known = BatchOptions.__annotations__ if kind is Kind.BATCH else HandlerOptions.__annotations__
    checked = dict(options)
    for option, value in options.items():
        if option not in known:
            raise TypeError(f"handler {name}: unknown option {option!r}: the options are {', '.join(known)}")
        if option in _COUNTS and (type(value) is not int or value < 1):
            raise ValueError(f"handler {name}: {option} must be a positive int")
        if option in _DURATIONS and (option, value) != ("timeout", None):
            checked[option] = _seconds.positive(f"handler {name}: {option}", value)
        if option == "inbox_retention":
            _seconds.check_inbox_retention(f"handler {name}: {option}", checked[option])
        if option in _CHOICES and value not in _CHOICES[option]:
            raise ValueError(f"handler {name}: {option} must be {' or '.join(map(repr, _CHOICES[option]))}")
        if option in _MINIMUMS and not (isinstance(value, int | float) and value >= _MINIMUMS[option]):
            raise ValueError(f"handler {name}: {option} must be a number of at least {_MINIMUMS[option]}")
    if checked.get("batch_size", DEFAULT_BATCH_SIZE) > _MAX_BATCH_SIZE:
        raise ValueError(f"handler {name}: batch_size must be at most {_MAX_BATCH_SIZE}")
    return checked


def for_consumer(handler: Callable[..., Any]) -> Callable[..., Any]:
    """Return the function for `once`. That of a Handler gets the message with its data. Its options do not apply."""
    if not isinstance(handler, Handler):
        return handler
    declaration = handler._declaration
    if declaration.kind is not Kind.HANDLE:
        raise TypeError(f"handler {declaration.name}: once takes a handler of handle(), not {declaration.kind.value}()")

    def decode_and_handle(tx: object, message: Received) -> Any:
        return declaration.function(tx, declaration.event.with_data(message))

    return decode_and_handle


def call(handler: Callable[..., object], *args: object) -> None:
    """Call a sync handler."""
    _check_finished(handler(*args), "this function needs a handler that is not async")


async def call_async(handler: Callable[..., object], *args: object) -> None:
    result = handler(*args)
    if not inspect.isawaitable(result):
        raise TypeError("the handler is not async: define it with `async def`")
    _check_finished(await result, "await it in the handler")


def _check_finished(result: object, advice: str) -> None:
    """Refuse what a handler returned if that means that its work has not run."""
    if inspect.iscoroutine(result):
        result.close()
    if inspect.isawaitable(result) or inspect.isgenerator(result) or inspect.isasyncgen(result):
        raise TypeError(f"the handler returned {type(result).__name__}, so its work is not done: {advice}")
