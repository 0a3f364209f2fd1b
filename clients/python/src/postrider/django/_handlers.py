"""Turns the dotted paths of postrider_work into the arguments of one call of `work`."""

from collections.abc import Iterable, Iterator, Mapping
from inspect import iscoroutinefunction
from typing import Any

from django.utils.module_loading import import_string

_HANDLER_KEYS = ("name", "topics", "handler", "concurrency", "timeout", "route")
_EXPECTED = 'expected a dict, such as {"name": "billing", "topics": ["orders"], "handler": bill}, or a list of them'


def load(paths: Iterable[str]) -> tuple[list[dict[str, Any]], dict[str, Any]]:
    """Return the handlers, and the options of the whole call."""
    dicts = [entry for path in paths for entry in _dicts(path)]
    _check_same_tables(dicts)
    handlers: list[dict[str, Any]] = []
    options: dict[str, Any] = {}
    origins: dict[str, str] = {}
    for path, given in dicts:
        handlers.append({key: value for key, value in given.items() if key in _HANDLER_KEYS})
        for key, value in given.items():
            if key in _HANDLER_KEYS:
                continue
            if key in options and options[key] != value:
                raise _disagreement(origins[key], path, key)
            options[key], origins[key] = value, path
    return handlers, options


def _dicts(path: str) -> Iterator[tuple[str, Mapping[str, Any]]]:
    found = import_string(path)
    if isinstance(found, list | tuple) and found:
        entries = [(f"{path}[{index}]", given) for index, given in enumerate(found)]
    else:
        entries = [(path, found)]
    for name, given in entries:
        where = "" if name == path else f"{name}: "
        if not isinstance(given, Mapping):
            raise TypeError(where + _EXPECTED)
        if iscoroutinefunction(given.get("handler")):
            raise TypeError(
                f"{where}Django's transactions need a sync handler: use `def`, and call async_to_sync in it"
            )
        yield name, given


def own_schema(options: Mapping[str, Any]) -> object:
    """Return the schema that the options name, or None."""
    return options.get("schema") or (options.get("settings") or {}).get("schema")


def _check_same_tables(dicts: list[tuple[str, Mapping[str, Any]]]) -> None:
    """For these options, leaving one out is a choice too. A handler must not get another's database."""
    first_path, first = dicts[0]
    for path, given in dicts[1:]:
        for key in ("database_url", "transaction"):
            if given.get(key) != first.get(key):
                raise _disagreement(first_path, path, key)
        if own_schema(given) != own_schema(first):
            raise _disagreement(first_path, path, "schema")


def _disagreement(one: str, other: str, key: str) -> ValueError:
    """The text leaves the values out, because they may contain passwords."""
    return ValueError(
        f"{one} and {other} differ in {key!r}, which applies to all handlers of a command: "
        "give both the same value, or run them in separate commands"
    )
