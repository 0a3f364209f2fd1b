"""The arguments of a worker. The relay validates the values of its own settings."""

import inspect
import json
import math
import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Any, TypedDict

from . import _django_settings
from ._message import check_text


class Options(TypedDict, total=False):
    concurrency: int  # calls of each handler that run at once; 8
    timeout: timedelta | None  # cancels a handler, which spends an attempt
    shutdown_timeout: timedelta | None  # how long running handlers get on a stop, pause or rebalance
    schema: str
    route: Mapping[str, object]  # a route's keys in the configuration file
    settings: Mapping[str, object]  # top-level keys of that file
    binary: str | os.PathLike[str] | None
    wait_for_database: bool  # retry instead of raising while the database is unreachable or not migrated


_REQUIRED_KEYS = ("name", "topics", "handler")
_OPTIONAL_KEYS = ("concurrency", "timeout", "route")


@dataclass(frozen=True)
class Handler:
    name: str
    topics: list[str]
    function: Callable[..., Any]
    route: dict[str, Any]
    timeout_ms: int | None

    @property
    def concurrency(self) -> int:
        return int(self.route["concurrency"])


@dataclass(frozen=True)
class Config:
    handlers: list[Handler]
    database_url: str = field(repr=False)
    settings: dict[str, Any] = field(repr=False)
    drain_ms: int | None
    wait: bool
    binary: str | os.PathLike[str] | None

    @property
    def name(self) -> str:
        return ",".join(handler.name for handler in self.handlers)

    @property
    def schema(self) -> str:
        return self.settings.get("schema") or "postrider"

    def required_features(self) -> dict[str, str]:
        """Return the features that the binary must have, and the argument that needs each."""
        features = {}
        if len(self.handlers) > 1:
            features["handlers"] = "several handlers in one call"
        if self.wait:
            features["wait"] = "waiting for the database"
        return features

    def start_fields(self) -> dict[str, Any]:
        """Return the fields of the protocol's `start`."""
        fields: dict[str, Any] = {
            "database_url": self.database_url,
            "settings": self.settings,
            "drain_ms": self.drain_ms,
        }
        if self.wait:
            fields["wait"] = True
        handlers = [
            {"name": handler.name, "topics": handler.topics, "route": handler.route, "timeout_ms": handler.timeout_ms}
            for handler in self.handlers
        ]
        if len(handlers) == 1:  # as every binary understands it
            return {**fields, **handlers[0]}
        return {**fields, "handlers": handlers}


def configure(
    handlers: Sequence[Mapping[str, Any]],
    name: str | None,
    topics: Iterable[str] | None,
    function: Callable[..., object] | None,
    database_url: str,
    transaction: object,
    options: Options,
) -> Config:
    if unknown := sorted(options.keys() - Options.__optional_keys__):
        raise TypeError(f"unknown argument {unknown[0]!r}: the options are {', '.join(Options.__annotations__)}")
    settings = dict(options.get("settings", {}))
    if options.get("schema", "postrider") != "postrider":
        settings["schema"] = check_text("schema", options["schema"])
    elif "schema" not in options and settings.get("schema") is None:
        if schema := _django_settings.schema_of_worker(transaction, database_url):
            settings["schema"] = schema
    return Config(
        handlers=[_handler(given, options) for given in handler_list(handlers, name, topics, function)],
        database_url=check_text("database_url", database_url),
        settings=json.loads(json.dumps(settings, default=_duration)),
        drain_ms=_milliseconds("shutdown_timeout", options.get("shutdown_timeout")),
        wait=bool(options.get("wait_for_database")),
        binary=options.get("binary"),
    )


def handler_list(
    handlers: Sequence[Mapping[str, Any]],
    name: str | None,
    topics: Iterable[str] | None,
    function: Callable[..., object] | None,
) -> Sequence[Mapping[str, Any]]:
    """Return the positional handlers, or else the one that the keywords describe."""
    keywords = {"name": name, "topics": topics, "handler": function}
    if not handlers:
        handlers = [keywords]
    elif any(value is not None for value in keywords.values()):
        raise TypeError("pass handlers either as positional arguments, or as name=, topics= and handler=")
    names = set()
    for given in handlers:
        if not isinstance(given, Mapping):
            example = '{"name": "billing", "topics": ["orders"], "handler": bill}'
            raise TypeError(f"each handler is a mapping such as {example}, not {type(given).__name__}")
        if missing := [key for key in _REQUIRED_KEYS if given.get(key) is None]:
            raise TypeError(f"{missing[0]!r} is missing: each handler needs name, topics and handler")
        if check_text("name", given["name"]) in names:
            raise ValueError(f"two handlers have the same name {given['name']!r}: give every handler its own name")
        names.add(given["name"])
    return handlers


def _handler(given: Mapping[str, Any], defaults: Options) -> Handler:
    keys = _REQUIRED_KEYS + _OPTIONAL_KEYS
    if unknown := [key for key in given if key not in keys]:
        raise TypeError(f"handler {given['name']}: unknown key {unknown[0]!r}: the keys are {', '.join(keys)}")
    route = {"concurrency": defaults.get("concurrency", 8), **defaults.get("route", {})}
    if "concurrency" in given:
        route["concurrency"] = given["concurrency"]
    route.update(given.get("route", {}))
    if not isinstance(route["concurrency"], int) or route["concurrency"] < 1:
        raise ValueError("concurrency must be a positive int")
    return Handler(
        name=given["name"],
        topics=topic_list(given["topics"]),
        function=given["handler"],
        route=json.loads(json.dumps(route, default=_duration)),
        timeout_ms=_milliseconds("timeout", given.get("timeout", defaults.get("timeout"))),
    )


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


def check_functions(transaction: object, handlers: Iterable[Handler], *, is_async: bool) -> None:
    """Refuse at the start what would fail every message."""
    if not callable(transaction) or hasattr(type(transaction), "__exit__") or hasattr(type(transaction), "__aexit__"):
        raise TypeError("transaction must be a function, such as pool.connection, Session.begin or transaction.atomic")
    for handler in handlers:
        try:
            _check_function(handler.function, is_async=is_async)
        except TypeError as error:
            raise TypeError(f"{handler.name}: {error}") from None


def _check_function(handler: Callable[..., object], *, is_async: bool) -> None:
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
