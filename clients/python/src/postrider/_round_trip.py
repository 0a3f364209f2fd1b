"""Compares the data of a message with what a handler would get.

An alias, an excluded field, a validator or a constructor can change data without any error.
"""

import dataclasses
import sys
from collections.abc import Mapping
from contextlib import suppress
from datetime import datetime
from functools import partial
from typing import Any

from ._invalid import ANY_KEY, Invalid, at, step_of_key
from ._pydantic import is_model
from ._shapes import Anything

ADVICE = "a field needs one alias for both directions, must not be excluded, and must not change when it is read"

_ABSENT = object()
_JSON_TYPES = (str, int, float, bool, list, dict)


def check_same(written: Any, read: Any) -> None:
    """Raise Invalid for the first part that differs."""
    if written is read:
        return
    if _is_record(written) and _is_record(read):
        _check_records(written, read)
    elif isinstance(written, Mapping) and isinstance(read, Mapping) and written.keys() == read.keys():
        for key, item in written.items():
            at(ANY_KEY, partial(check_same, item), read[key])
    elif isinstance(written, list | tuple) and isinstance(read, list | tuple) and len(written) == len(read):
        for index, item in enumerate(written):
            at(f"[{index}]", partial(check_same, item), read[index])
    elif not (_is_equal(written, read) or _is_json_of(written, read) or _is_json_of(read, written)):
        raise Invalid(f"would not be read back as it is: {ADVICE}")


def _is_record(value: object) -> bool:
    return is_model(type(value)) or dataclasses.is_dataclass(type(value))


def _fields(record: Any) -> dict[str, object]:
    if is_model(type(record)):
        return dict(record)  # includes extra fields
    return {field.name: getattr(record, field.name, _ABSENT) for field in dataclasses.fields(record)}


def _check_records(written: object, read: object) -> None:
    name = type(read).__name__
    if not isinstance(written, type(read)) and not isinstance(read, type(written)):
        raise Invalid(f"would be read back as {name}: tell the members of a union apart with a Literal field")
    read_fields = _fields(read)
    for field, value in _fields(written).items():
        if field not in read_fields:
            raise Invalid(f"would not be read back, because {name} does not declare it", step_of_key(field))
        at(step_of_key(field), partial(check_same, value), read_fields[field])


def _is_equal(written: Any, read: Any) -> bool:
    if isinstance(written, datetime) and isinstance(read, datetime) and written.tzinfo and read.tzinfo:
        return not written - read  # == is always false in the hour that a time zone repeats
    can_compare = any("__eq__" in vars(kind) for kind in type(written).__mro__[:-1])
    if type(written) is type(read) and not can_compare:
        return getattr(written, "__dict__", None) == getattr(read, "__dict__", None)
    try:
        return bool(written == read)
    except TypeError, ValueError:  # an array compares each element
        return bool(repr(written) == repr(read))


def _is_json_of(value: object, document: object) -> bool:
    """A field of type Any is read as plain JSON. The reverse happens to a default that pydantic has not validated."""
    if type(document) not in _JSON_TYPES or isinstance(value, Mapping):
        return False
    with suppress(Invalid):
        if Anything().encode(value) == document:
            return True
    if pydantic := sys.modules.get("pydantic_core"):
        with suppress(TypeError, ValueError):
            return bool(pydantic.to_jsonable_python(value, by_alias=True, round_trip=True) == document)
    return False
