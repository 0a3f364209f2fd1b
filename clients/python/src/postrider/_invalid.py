"""Says where a typed payload is wrong. No text contains a value of the payload."""

import math
from collections.abc import Callable
from datetime import datetime
from decimal import Decimal
from typing import Any

ANY_KEY = "[*]"  # stands for a key of a dict, which may be data

_MAX_STEPS = 12
_MAX_NAME_LENGTH = 40


class Invalid(Exception):
    def __init__(self, problem: str, *path: str) -> None:
        self.problem = problem
        self.path = list(path)  # steps such as ".lines" and "[0]"

    def __str__(self) -> str:
        if not self.path:
            return f"the payload {self.problem}"
        path = "".join(self.path[:_MAX_STEPS]).removeprefix(".")
        if len(self.path) > _MAX_STEPS:
            path += "..."
        return f"field {path} {self.problem}"


class Missing(Invalid):
    def __init__(self, *path: str) -> None:
        super().__init__("is missing", *path)


class TooDeep(Invalid):
    def __init__(self) -> None:
        super().__init__("contains itself, or is nested too deeply")


def expected(what: str, value: object) -> Invalid:
    found = "None" if value is None else type(value).__name__
    return Invalid(f"must be {what}, not {found}")


def at(step: str, convert: Callable[[Any], Any], value: object) -> Any:
    """Convert a part of a value. An error gets the step to that part."""
    try:
        return convert(value)
    except RecursionError:
        raise TooDeep from None
    except Invalid as error:
        error.path.insert(0, step)
        raise


def step_of_key(key: object) -> str:
    """Name a key of an object without declared fields, if it looks like the name of a field."""
    if isinstance(key, str) and key.isidentifier() and len(key) <= _MAX_NAME_LENGTH:
        return f".{key}"
    return ANY_KEY


def check_portable(value: object) -> None:
    """Refuse a value that JSON or another language cannot represent."""
    if isinstance(value, str) and not value.isascii():
        try:
            value.encode()
        except UnicodeEncodeError:
            raise Invalid("contains a lone surrogate, which UTF-8 lacks") from None
    elif isinstance(value, float) and not math.isfinite(value):
        raise Invalid("must be a finite number")
    elif isinstance(value, Decimal) and not value.is_finite():
        raise Invalid("must be a finite number")
    elif isinstance(value, datetime) and value.utcoffset() is None:
        raise Invalid("has no time zone: use datetime.now(UTC), for example")


def check_exact_int(number: float) -> None:
    if abs(number) >= 2**53:  # from here on, several integers share a float
        raise Invalid("has a point or an exponent, and too many digits to be read as an int: declare it as Decimal")
