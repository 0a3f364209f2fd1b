"""Converts data that is certain to be read back as it is, several times faster than the shapes and a round trip do.

That holds for values of exactly the declared types, in classes that only store their fields, and for a pydantic
model that validates to an identical copy. For all other data this module raises, and the codec takes the full way,
which alone refuses data and says why. NaN and lone surrogates are left to `json` and UTF-8, which raise at no cost.
"""

import inspect
import json
import math
from collections.abc import Callable
from datetime import date, datetime
from decimal import Decimal
from enum import Enum
from operator import getitem
from types import MemberDescriptorType, NoneType
from typing import Any, NamedTuple, NoReturn
from uuid import UUID

from . import _pydantic, _shapes
from ._invalid import check_exact_int, check_portable
from ._json import LEAVES

_MAX_DEPTH = 64  # far below the depth at which a reader reaches Python's recursion limit
_FINITE = LEAVES - {float}
_TEXTS = (datetime, date, UUID, Decimal)


class NotPlain(Exception):
    pass


def _give_up(*_: object) -> NoReturn:
    raise NotPlain


class Converter(NamedTuple):
    """Values of the types in `leaves` stay as they are, which saves a call. Others go to convert(value, depth)."""

    leaves: frozenset[type] = frozenset()
    convert: Callable[[Any, int], Any] = _give_up


def converter(shape: _shapes.Shape, records: dict[type, Converter]) -> Converter:
    """`records` collects the classes, which may refer to themselves."""
    match shape:
        case _shapes.Exact():
            return Converter(frozenset({shape.kind}))
        case _shapes.Integer():
            return Converter(frozenset({int}))
        case _shapes.Float():
            return Converter(frozenset({float}), _int_as_float)
        case _shapes.Text():
            return Converter(convert=lambda value, _: shape.encode(value) if type(value) is shape.kind else _give_up())
        case _shapes.Choice():
            return _choice(shape)
        case _shapes.Anything():
            return _ANYTHING
        case _shapes.Nullable():
            leaves, convert = converter(shape.shape, records)
            return Converter(leaves | {NoneType}, convert)
        case _shapes.Items():
            return _list(converter(shape.item, records))
        case _shapes.Dictionary():
            return _dict(converter(shape.item, records))
        case _shapes.Instance() if shape.not_in_constructor or not _only_stores(shape):
            return Converter()
        case _shapes.Record():
            return records.get(shape.kind) or _record(shape, records)
        case _pydantic.Model() if not shape.has_serializers:
            return _model(shape.kind)
    return Converter()  # such as a union, which may be read as another member


def _int_as_float(value: Any, depth: int) -> float:
    return float(value) if type(value) is int and abs(value) <= 2**53 else _give_up()


def _choice(shape: _shapes.Choice) -> Converter:
    # Of several choices with one value in JSON, only the first is read back.
    safe = {(type(c), _shapes.plain(c)) for c in shape.choices if shape.decode(_shapes.plain(c)) is c}

    def convert(value: Any, depth: int) -> object:
        document = _shapes.plain(value)
        return document if (type(value), document) in safe else _give_up()

    return Converter(convert=convert)


def _list(of_item: Converter) -> Converter:
    leaves, convert_item = of_item

    def convert(value: Any, depth: int) -> list[Any]:
        if type(value) not in (list, tuple) or depth > _MAX_DEPTH:
            raise NotPlain
        return [item if type(item) in leaves else convert_item(item, depth + 1) for item in value]

    return Converter(convert=convert)


def _dict(of_item: Converter) -> Converter:
    leaves, convert_item = of_item

    def convert(value: Any, depth: int) -> dict[str, Any]:
        if type(value) is not dict or depth > _MAX_DEPTH:
            raise NotPlain
        document = value.copy()
        for key, item in value.items():
            if type(key) is not str:
                raise NotPlain
            if type(item) not in leaves:
                document[key] = convert_item(item, depth + 1)
        return document

    return Converter(convert=convert)


def _record(shape: _shapes.Record, records: dict[type, Converter]) -> Converter:
    fields: list[tuple[str, bool, frozenset[type], Callable[[Any, int], Any]]] = []
    is_instance = isinstance(shape, _shapes.Instance)
    kind: Any = shape.kind if is_instance else dict
    get: Callable[[Any, str], Any] = getattr if is_instance else getitem

    def convert(value: Any, depth: int) -> dict[str, Any]:
        if type(value) is not kind or depth > _MAX_DEPTH:
            raise NotPlain
        document = {}
        for name, is_required, leaves, convert_item in fields:
            if is_instance or is_required or name in value:
                item = get(value, name)
                document[name] = item if type(item) in leaves else convert_item(item, depth + 1)
        return document if is_instance or len(document) == len(value) else _give_up()

    records[shape.kind] = Converter(convert=convert)
    fields.extend((name, field.is_required, *converter(field.shape, records)) for name, field in shape.fields.items())
    return records[shape.kind]


def _only_stores(shape: _shapes.Instance) -> bool:
    """Whether no code of the application runs when the dataclass is constructed, or when a field is read."""
    kind: Any = shape.kind
    init = getattr(vars(kind).get("__init__"), "__code__", None)
    attributes = [inspect.getattr_static(kind, name, None) for name in shape.fields]
    return (
        init is not None
        and init.co_qualname == "__create_fn__.<locals>.__init__"  # as `dataclasses` generates it
        and not hasattr(kind, "__post_init__")
        and type(kind).__call__ is type.__call__
        and kind.__new__ is object.__new__
        and kind.__getattribute__ is object.__getattribute__
        and (kind.__setattr__ is object.__setattr__ or kind.__dataclass_params__.frozen)
        and all(type(found) is MemberDescriptorType or not inspect.isdatadescriptor(found) for found in attributes)
    )


def _model(kind: Any) -> Converter:
    def convert(value: Any, depth: int) -> Any:
        written = _snapshot(value, depth)  # first, because pydantic would use up an iterator that the full way needs
        text = value.model_dump_json(**_pydantic.DUMP_OPTIONS)
        if _snapshot(kind.model_validate_json(text), depth) != written:
            raise NotPlain
        return json.loads(text, parse_float=_small_float)

    return Converter(convert=convert)


def _snapshot(value: Any, depth: int) -> object:
    """Return the classes and values in a model, in a form whose == runs no __eq__ of a model."""
    kind = type(value)
    if depth > _MAX_DEPTH:
        raise NotPlain
    if kind is float and math.isfinite(value):
        return kind, value
    if kind is list or kind is tuple:
        return [item if type(item) in _FINITE else _snapshot(item, depth + 1) for item in value]
    if kind is dict or _pydantic.is_model(kind):
        parts = value.copy() if kind is dict else vars(value) | (value.__pydantic_extra__ or {})
        for name, item in parts.items():
            if type(item) not in _FINITE:
                parts[name] = _snapshot(item, depth + 1)
        return kind, parts
    if kind in _TEXTS or isinstance(value, Enum):
        check_portable(value)
        return kind, value
    raise NotPlain


def _small_float(text: str) -> float:
    number = float(text)
    check_exact_int(number)  # as the full way does if a validator makes an int of it
    return number


def _anything(value: Any, depth: int) -> Any:
    if type(value) is dict:
        return _DICT.convert(value, depth)
    if type(value) in _TEXTS:
        return _shapes.Anything().encode(value)
    return _LIST.convert(value, depth)


_ANYTHING = Converter(LEAVES, _anything)
_DICT, _LIST = _dict(_ANYTHING), _list(_ANYTHING)
