"""Turns the dotted paths and queues of postrider_work into the arguments of one call of `work`."""

from collections.abc import Mapping, Sequence
from importlib import import_module
from inspect import iscoroutinefunction
from types import ModuleType
from typing import Any

from django.utils.module_loading import import_string

from .._handler import Handler
from .._options import HANDLER_KEYS, Given
from . import _discovery, _worker_setting
from ._discovery import Entry

_EXPECTED = (
    'expected a module, a function whose outermost decorator is one such as @orders.handle("billing"), '
    'a dict such as {"name": "billing", "topics": ["orders"], "handler": bill}, or a list of such functions and dicts'
)
_NOTHING_FOUND = (
    "found no handlers and no tasks: put handlers into the module `handlers` of an installed app, "
    'pass their dotted paths, or add "postrider.django.TaskBackend" to TASKS'
)


def select(paths: Sequence[str], queues: Sequence[str], database: str) -> list[Entry]:
    """Return the handlers of the paths and queues, or without any, all that the project has."""
    if paths or queues:
        entries = [entry for path in paths for entry in _with_same_names(*_import(path))]
        entries += _discovery.of_queues(database, queues) if queues else []
    else:
        entries = [*_discovery.of_apps(), *_discovery.of_queues(database)]
        if not entries:
            raise ValueError(_NOTHING_FOUND)
        _discovery.refuse_others(entries)
    return _discovery.unique(entries)


def _import(path: str) -> tuple[ModuleType, list[Entry]]:
    """Return the handlers at a path, and the module that has them."""
    module_name, _, name = path.rpartition(".")
    module = import_module(module_name or name)
    if not module_name:
        found: Any = module
    elif hasattr(module, "__path__") and not hasattr(module, name):
        found = import_module(path)
    else:
        found = import_string(path)
    if isinstance(found, ModuleType):
        if entries := list(_discovery.of_module(found)):
            return found, entries
        raise ValueError(f"the module {path} has no handlers")
    if isinstance(found, list | tuple) and found:
        entries = [(f"{path}[{index}]", given) for index, given in enumerate(found)]
    else:
        entries = [(path, found)]
    for where, given in entries:
        if not isinstance(given, Handler | Mapping):
            raise TypeError(_EXPECTED if where == path else f"{where}: {_EXPECTED}")
    return module, entries


def _with_same_names(module: ModuleType, entries: list[Entry]) -> list[Entry]:
    """Add the other functions of each route. Without them, their messages would wait, or be ignored."""
    names = {given.name for _, given in entries if isinstance(given, Handler)}
    if not names:
        return entries
    others = [*_discovery.of_module(module), *_discovery.of_apps()]
    return entries + [(path, given) for path, given in others if isinstance(given, Handler) and given.name in names]


def arguments(entries: Sequence[Entry]) -> tuple[list[Given], dict[str, Any]]:
    """Return the handlers, and the options of the whole call."""
    _check_same_tables([(path, {} if isinstance(given, Handler) else given) for path, given in entries])
    handlers: list[Given] = []
    options: dict[str, Any] = {}
    origins: dict[str, str] = {}
    for path, given in entries:
        if iscoroutinefunction(given.__wrapped__ if isinstance(given, Handler) else given.get("handler")):
            raise TypeError(
                f"{path} is async, but Django needs a sync handler: use `def`, and call async_to_sync in it"
            )
        if isinstance(given, Handler):
            handlers.append(given)
            continue
        handlers.append({key: value for key, value in given.items() if key in HANDLER_KEYS})
        for key, value in given.items():
            if key in HANDLER_KEYS:
                continue
            if key in options and options[key] != value:
                raise _disagreement(origins[key], path, key)
            options[key], origins[key] = value, path
    return handlers, _worker_setting.with_defaults(options)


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
