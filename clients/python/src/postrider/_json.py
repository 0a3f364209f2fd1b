"""Encodes a payload as JSON, and refuses what would lose information."""

import dataclasses
import json
import sys
from collections.abc import Callable
from contextlib import suppress
from datetime import date, time
from decimal import Decimal
from enum import Enum
from typing import Any
from uuid import UUID

from ._invalid import TooDeep

Encoder = Callable[[Any], object] | type[json.JSONEncoder] | None

# The types that `json` reads back as they were written.
LEAVES: frozenset[type] = frozenset({str, int, float, bool, type(None)})


def dumps(payload: object, encoder: Encoder) -> str:
    if encoder is not None and not callable(encoder):
        raise TypeError("encoder must be a function or a subclass of json.JSONEncoder")
    custom: Any = encoder().default if isinstance(encoder, type) and issubclass(encoder, json.JSONEncoder) else encoder
    values = [payload]

    def default(value: object) -> object:
        values.append(convert(value, custom))
        return values[-1]

    try:
        text = json.dumps(payload, ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=default)
        _check_names(values)  # after dumps, which refuses cycles
    except RecursionError:
        raise ValueError(str(TooDeep())) from None
    return text


def convert(value: Any, custom: Callable[[Any], object] | None) -> object:
    if custom:
        with suppress(TypeError):  # how an encoder declines a value
            if (converted := custom(value)) is not None:
                return converted
    if isinstance(value, UUID | Decimal):  # most parsers would round a Decimal that is written as a number
        return str(value)
    if isinstance(value, getattr(sys.modules.get("django.utils.functional"), "Promise", ())):  # as from gettext_lazy
        return str(value)
    if isinstance(value, date | time):
        return value.isoformat()
    if isinstance(value, Enum):
        return value.value
    if hasattr(type(value), "model_dump"):  # pydantic, which validates by alias
        return value.model_dump(mode="json", by_alias=True)
    if dataclasses.is_dataclass(type(value)):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    raise TypeError(f"the payload has a {type(value).__name__}, which JSON lacks: convert it, or pass encoder=")


def _check_names(value: Any) -> None:
    """json.dumps turns the keys 1 and "1" into the same name."""
    if isinstance(value, dict):
        for name in value:
            if not isinstance(name, str):
                raise TypeError("the payload has a dict with a key that is not a str, which JSON would change")
        value = value.values()
    elif not isinstance(value, list | tuple):
        return
    for item in value:
        if type(item) not in LEAVES:
            _check_names(item)
