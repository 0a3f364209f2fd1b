"""Reads POSTRIDER["WORKER"]: the options of `work` that a typed handler or a task backend cannot have."""

from collections.abc import Mapping
from datetime import timedelta
from typing import Any

from django.utils.module_loading import import_string

from .. import _django_settings

KEY = "WORKER"

_TYPES: dict[str, Any] = {"shutdown_timeout": (timedelta, int, float), "settings": Mapping, "middleware": (list, tuple)}


def problem() -> str | None:
    """Say what is wrong with the value. The text leaves values out, because they may contain secrets."""
    given = _django_settings.given().get(KEY, {})
    if not isinstance(given, Mapping):
        return f'POSTRIDER["{KEY}"] must be a dict.'
    for name, value in given.items():
        if name not in _TYPES or not isinstance(value, _TYPES[name]):
            expected = (
                "the keys are shutdown_timeout (a timedelta or seconds), settings (a dict) and middleware (a list)"
            )
            return f'POSTRIDER["{KEY}"][{name!r}] is invalid: {expected}.'
    if "schema" in given.get("settings", {}):
        return f'POSTRIDER["{KEY}"] cannot have a schema, because producers would not use it: set POSTRIDER["SCHEMA"].'
    return None


def with_defaults(options: Mapping[str, Any]) -> dict[str, Any]:
    """Add the setting to the options of the handlers' dicts, which take precedence."""
    if text := problem():
        raise ValueError(text)
    defaults = _django_settings.given().get(KEY, {})
    settings = {**defaults.get("settings", {}), **options.get("settings", {})}
    merged = {**defaults, **options, "settings": settings}
    if "middleware" in defaults and "middleware" not in options:
        merged["middleware"] = [_imported(middleware) for middleware in defaults["middleware"]]
    return merged


def _imported(middleware: object) -> object:
    """Settings name middleware by its dotted path, because they cannot import modules that use models."""
    try:
        return import_string(middleware) if isinstance(middleware, str) else middleware
    except ImportError as error:
        raise ImportError(f'POSTRIDER["{KEY}"]["middleware"]: cannot import {middleware!r}: {error}') from error
