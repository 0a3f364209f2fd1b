"""The shapes of typed payloads. Each checks values, and converts them to and from what `json` takes.

If a payload's type contains Decimal, `decode` gets a Decimal in place of each float.
"""

import json
import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from enum import Enum
from typing import Any, Protocol
from uuid import UUID

from . import _json, _pydantic
from ._invalid import ANY_KEY, Invalid, TooDeep, at, check_exact_int, check_portable, expected, step_of_key

_dumps_with_floats = json.JSONEncoder(default=float).encode


class Shape(Protocol):
    """Both methods raise Invalid."""

    def encode(self, value: Any) -> Any: ...

    def decode(self, value: Any) -> Any: ...


@dataclass
class Exact:
    """A str, a bool or None."""

    kind: type
    name: str

    def encode(self, value: Any) -> Any:
        check_portable(self.decode(value))
        return value

    def decode(self, value: Any) -> Any:
        if not isinstance(value, self.kind):
            raise expected(self.name, value)
        return value


class Integer:
    def encode(self, value: Any) -> Any:
        if not isinstance(value, int) or isinstance(value, bool):
            raise expected("an int", value)
        return value

    def decode(self, value: Any) -> Any:
        if type(value) is int:
            return value
        if isinstance(value, float):
            check_exact_int(value)
        if isinstance(value, float | Decimal) and float(value).is_integer() and value == round(value):
            return round(value)  # JSON has one kind of number
        return self.encode(value)


class Float:
    def encode(self, value: Any) -> Any:
        if not isinstance(value, int | float) or isinstance(value, bool):
            raise expected("a float", value)
        try:
            number = float(value)
        except OverflowError:
            raise Invalid("is too large for a float") from None
        check_portable(number)
        return number

    def decode(self, value: Any) -> Any:
        return self.encode(float(value) if isinstance(value, Decimal) else value)


@dataclass
class Text:
    """A value that is a string in JSON."""

    kind: type
    form: str
    pattern: re.Pattern[str]
    parse: Callable[[str], Any]
    format: Callable[[Any], str] = str

    def encode(self, value: Any) -> Any:
        loses_time = self.kind is date and isinstance(value, datetime)
        if not isinstance(value, self.kind) or loses_time:
            raise expected(f"a {self.kind.__name__}", value)
        check_portable(value)
        return self.format(value)

    def decode(self, value: Any) -> Any:
        if not isinstance(value, str):
            raise expected(f"a string with {self.form}", value)
        if self.pattern.fullmatch(value):
            with suppress(ValueError, ArithmeticError):
                return self.parse(value)
        raise Invalid(f"is not {self.form}")


class Numeric(Text):
    """A Decimal, which is also read from a number."""

    def decode(self, value: Any) -> Any:
        is_number = type(value) in (int, Decimal)
        return super().decode(str(value) if is_number else value)


def _format_time(value: datetime) -> str:
    offset = value.utcoffset()
    if offset and offset % timedelta(minutes=1):  # RFC 3339 has no seconds in an offset
        value = value.astimezone(UTC)
    return value.isoformat()


def _parse_time(text: str) -> datetime:
    return datetime.fromisoformat(text.upper())  # drops nanoseconds


_DATE = r"\d{4}-\d\d-\d\d"
_TIME = re.compile(_DATE + r"[Tt ]\d\d:\d\d:\d\d(\.\d+)?([Zz]|[+-]\d\d:\d\d)")
_TIME_WITH_OPTIONAL_ZONE = re.compile(_TIME.pattern + "?")
_DECIMAL = re.compile(r"[+-]?(\d+(\.\d*)?|\.\d+)([eE][+-]?\d+)?")
_UUID = re.compile(r"[0-9a-fA-F-]{32,36}")

SCALARS: dict[object, Shape] = {
    str: Exact(str, "a str"),
    bool: Exact(bool, "a bool"),
    type(None): Exact(type(None), "None"),
    int: Integer(),
    float: Float(),
    datetime: Text(datetime, "an RFC 3339 time", _TIME, _parse_time, _format_time),
    date: Text(date, "a date (YYYY-MM-DD)", re.compile(_DATE), date.fromisoformat, date.isoformat),
    UUID: Text(UUID, "a UUID", _UUID, UUID),
    Decimal: Text(Decimal, "a decimal number", _DECIMAL, Decimal),
}

# These also read what PostgreSQL writes for a numeric, and for a timestamp without a time zone.
LENIENT_SCALARS: dict[object, Shape] = {
    **SCALARS,
    datetime: Text(datetime, "an RFC 3339 time", _TIME_WITH_OPTIONAL_ZONE, _parse_time, _format_time),
    Decimal: Numeric(Decimal, "a decimal number", _DECIMAL, Decimal),
}


class Anything:
    """Any JSON value. What JSON lacks is written as `enqueue` does, and is read as plain JSON."""

    gets_decimals = False

    def encode(self, value: Any) -> Any:
        check_portable(value)
        if value is None or isinstance(value, str | int | float):
            return value
        if isinstance(value, Mapping):
            return Dictionary(self).encode(value)
        if isinstance(value, list | tuple):
            return Items(self, list).encode(value)
        if _pydantic.is_model(type(value)):
            _pydantic.Model(type(value)).encode(value)  # refuses what pydantic would replace, such as a secret
        try:
            converted = _json.convert(value, None)
        except TypeError, ValueError:
            raise expected("a JSON value", value) from None
        return self.encode(converted)

    def decode(self, value: Any) -> Any:
        if self.gets_decimals and isinstance(value, Decimal | list | dict):
            return json.loads(_dumps_with_floats(value))
        return value


@dataclass
class Choice:
    """A Literal, or an Enum."""

    choices: Sequence[Any]

    def encode(self, value: Any) -> Any:
        for choice in self.choices:
            if isinstance(value, type(choice)) and _is_same(value, choice):
                return plain(choice)
        raise self.refusal([str(choice) if isinstance(choice, Enum) else repr(choice) for choice in self.choices])

    def decode(self, value: Any) -> Any:
        for choice in self.choices:
            if _is_same(value, plain(choice)):
                return choice
        raise self.refusal([repr(plain(choice)) for choice in self.choices])

    @staticmethod
    def refusal(names: list[str]) -> Invalid:
        return Invalid(f"must be one of {', '.join(names)}")


def plain(choice: object) -> object:
    return choice.value if isinstance(choice, Enum) else choice


def _is_same(one: object, other: object) -> bool:
    return one == other and isinstance(one, bool) == isinstance(other, bool)


@dataclass
class Items:
    """A list, or a tuple of any length."""

    item: Shape
    build: Callable[[list[Any]], Any]

    def encode(self, value: Any) -> Any:
        return self.convert(self.item.encode, value)

    def decode(self, value: Any) -> Any:
        if value is None:  # as Go writes a nil slice
            value = []
        return self.build(self.convert(self.item.decode, value))

    @staticmethod
    def convert(function: Callable[[Any], Any], value: Any) -> list[Any]:
        if not isinstance(value, list | tuple):
            raise expected("a list", value)
        return [at(f"[{index}]", function, item) for index, item in enumerate(value)]


@dataclass
class Dictionary:
    item: Shape

    def encode(self, value: Any) -> Any:
        encoded = self.convert(self.item.encode, value)
        for key in encoded:
            if not isinstance(key, str):
                raise Invalid(f"must have keys of type str, not {type(key).__name__}")
            at(ANY_KEY, check_portable, key)
        return encoded

    def decode(self, value: Any) -> Any:
        if value is None:  # as Go writes a nil map
            value = {}
        return self.convert(self.item.decode, value)

    def convert(self, function: Callable[[Any], Any], value: Any) -> dict[Any, Any]:
        if not isinstance(value, Mapping):
            raise expected("a dict", value)
        if isinstance(self.item, Anything):
            return {key: at(step_of_key(key), function, item) for key, item in value.items()}
        return {key: at(ANY_KEY, function, item) for key, item in value.items()}


@dataclass
class Nullable:
    shape: Shape

    def encode(self, value: Any) -> Any:
        return None if value is None else self.shape.encode(value)

    def decode(self, value: Any) -> Any:
        return None if value is None else self.shape.decode(value)


@dataclass
class OneOf:
    """A union. A value is read as the first member that fits, and leniently only if none does.

    So `Decimal | float` reads a number as a float, as it was written.
    """

    members: list[Shape]
    lenient_members: list[Shape]

    def encode(self, value: Any) -> Any:
        writer, encoded = self.first([member.encode for member in self.members], value)
        reader, decoded = self.first([member.decode for member in self.members], encoded)
        if reader != writer and decoded != value:
            raise Invalid("would be read as an earlier member of its union: tell them apart with a Literal field")
        return encoded

    def decode(self, value: Any) -> Any:
        try:
            return self.first([member.decode for member in self.members], value)[1]
        except Invalid as error:
            if isinstance(error, TooDeep) or not self.lenient_members:
                raise
        return self.first([member.decode for member in self.lenient_members], value)[1]

    @staticmethod
    def first(functions: list[Callable[[Any], Any]], value: Any) -> tuple[int, Any]:
        problems = []
        for index, function in enumerate(functions):
            try:
                return index, function(value)
            except TooDeep:
                raise
            except Invalid as error:
                problems.append(str(error) if error.path else error.problem)
        raise Invalid(f"fits no member of its union ({'; '.join(problems)})")


@dataclass
class Field:
    shape: Shape
    is_required: bool


@dataclass
class Record:
    """A TypedDict. Its fields are added later, because they may refer to it."""

    kind: type
    fields: dict[str, Field] = field(default_factory=dict)
    extra: Dictionary | None = None  # for the items that it does not declare, if it has extra_items

    def encode(self, value: Any) -> Any:
        if not isinstance(value, Mapping):
            raise expected("a dict", value)
        for name in value:
            if name not in self.fields and not self.extra:
                raise Invalid(f"is not declared in {self.kind.__name__}", step_of_key(name))
        encoded = {}
        for name, declared in self.fields.items():
            if name in value:
                encoded[name] = at(f".{name}", declared.shape.encode, value[name])
            elif declared.is_required:
                raise Invalid("is missing", f".{name}")
        return encoded | self.extra.encode(self.undeclared(value)) if self.extra else encoded

    def decode(self, value: Any) -> Any:
        if not isinstance(value, dict):
            raise expected("an object", value)
        decoded = {}
        for name, declared in self.fields.items():
            if name in value:
                try:
                    decoded[name] = at(f".{name}", declared.shape.decode, value[name])
                except Invalid:
                    is_omitted = value[name] is None and not declared.is_required  # Go writes null for a nil pointer
                    if not is_omitted:
                        raise
            elif declared.is_required:
                if not isinstance(declared.shape, Nullable):
                    raise Invalid("is missing", f".{name}")
                decoded[name] = None  # JavaScript leaves undefined out
        return decoded | self.extra.decode(self.undeclared(value)) if self.extra else decoded

    def undeclared(self, value: Mapping[str, Any]) -> dict[str, Any]:
        return {name: item for name, item in value.items() if name not in self.fields}


@dataclass
class Instance(Record):
    """A dataclass."""

    not_in_constructor: list[str] = field(default_factory=list)

    def encode(self, value: Any) -> Any:
        if not isinstance(value, self.kind):
            raise expected(f"an instance of {self.kind.__name__}", value)
        return super().encode({name: getattr(value, name) for name in self.fields if hasattr(value, name)})

    def decode(self, value: Any) -> Any:
        arguments = super().decode(value)
        attributes = {name: arguments.pop(name) for name in self.not_in_constructor if name in arguments}
        try:
            instance = self.kind(**arguments)
        except Exception as error:  # its text may contain a value
            raise Invalid(f"is refused by {self.kind.__name__}(), which raised {type(error).__name__}") from None
        for name, attribute in attributes.items():
            object.__setattr__(instance, name, attribute)  # also if it is frozen
        return instance
