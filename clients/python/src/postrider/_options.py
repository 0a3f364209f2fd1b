"""The arguments of a worker. The relay validates the values of its own settings."""

import inspect
import json
import math
import os
from collections.abc import Callable, Iterable, Mapping
from datetime import timedelta
from typing import Any, TypedDict

from ._message import check_text


class Options(TypedDict, total=False):
    concurrency: int  # handlers that run at once; 8
    timeout: timedelta | None  # cancels a handler, which spends an attempt
    shutdown_timeout: timedelta | None  # how long running handlers get on a stop, pause or rebalance
    schema: str
    route: Mapping[str, object]  # a route's keys in the configuration file
    settings: Mapping[str, object]  # top-level keys of that file
    binary: str | os.PathLike[str] | None


def relay_config(name: str, topics: Iterable[str], database_url: str, options: Options) -> dict[str, Any]:
    """Return the fields of the protocol's `start`."""
    if unknown := sorted(options.keys() - Options.__optional_keys__):
        raise TypeError(f"unknown argument {unknown[0]!r}: the options are {', '.join(Options.__annotations__)}")
    route = {"concurrency": options.get("concurrency", 8), **options.get("route", {})}
    if not isinstance(route["concurrency"], int) or route["concurrency"] < 1:
        raise ValueError("concurrency must be a positive int")
    settings = dict(options.get("settings", {}))
    if options.get("schema", "postrider") != "postrider":
        settings["schema"] = check_text("schema", options["schema"])
    return {
        "name": check_text("name", name),
        "topics": topic_list(topics),
        "database_url": check_text("database_url", database_url),
        "route": json.loads(json.dumps(route, default=_duration)),
        "settings": json.loads(json.dumps(settings, default=_duration)),
        "timeout_ms": _milliseconds("timeout", options.get("timeout")),
        "drain_ms": _milliseconds("shutdown_timeout", options.get("shutdown_timeout")),
    }


def topic_list(topics: Iterable[str]) -> list[str]:
    patterns = [check_text("a topic", topic) for topic in ([topics] if isinstance(topics, str) else topics)]
    if not patterns or "" in patterns:
        raise ValueError('topics is empty or has an empty name: pass ["orders"], or ["**"] for all topics')
    return patterns


def _milliseconds(name: str, duration: timedelta | None) -> int | None:
    if duration is None:
        return None
    if not isinstance(duration, timedelta) or duration <= timedelta(0):
        raise ValueError(f"{name} must be a positive timedelta, such as timedelta(seconds=30)")
    return math.ceil(duration / timedelta(milliseconds=1))


def _duration(value: object) -> str:
    if not isinstance(value, timedelta):
        raise TypeError(f"route and settings take JSON values and timedeltas, not {type(value).__name__}")
    return f"{value // timedelta(milliseconds=1)}ms"


def check_functions(transaction: object, handler: Callable[..., object], *, is_async: bool) -> None:
    """Refuse at the start what would fail every message."""
    if not callable(transaction) or hasattr(type(transaction), "__exit__") or hasattr(type(transaction), "__aexit__"):
        raise TypeError("transaction must be a function, such as pool.connection, Session.begin or transaction.atomic")
    try:
        inspect.signature(handler, follow_wrapped=False).bind("tx", "message")
    except TypeError:
        raise TypeError("handler must be a function with two arguments: handler(tx, message)") from None
    if inspect.iscoroutinefunction(handler):
        if not is_async:
            raise TypeError("the handler is async: await postrider.aio.work instead")
    elif is_async and inspect.isroutine(inner := inspect.unwrap(handler)):
        if not inspect.iscoroutinefunction(inner) and inner.__name__ != "<lambda>":
            raise TypeError("the handler is not async: define it with `async def`, or call postrider.work")
