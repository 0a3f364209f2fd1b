"""Turns the annotation of a topic into a shape, and its values into JSON and back."""

import dataclasses
import json
from collections.abc import Mapping, Sequence
from contextlib import suppress
from decimal import MAX_EMAX, MAX_PREC, MIN_EMIN, Context, Decimal
from enum import Enum, Flag
from types import NoneType, UnionType
from typing import Annotated, Any, Literal, Never, NoExtraItems, NoReturn, Union, get_args, get_origin, get_type_hints

from . import _cloud_event, _plain, _pydantic, _round_trip, _shapes
from ._invalid import Invalid, Missing, TooDeep
from ._shapes import Shape

_SUPPORTED = (
    "use str, int, float, bool, datetime, date, UUID, Decimal, a Literal, an Enum, a union, a list, "
    "a dict with str keys, Any, a dataclass, a TypedDict or a pydantic 2 model"
)
_QUALIFIERS = ("Required", "NotRequired", "ReadOnly", "Final")  # by name, because typing_extensions has its own
_EXACT = Context(prec=MAX_PREC, Emin=MIN_EMIN, Emax=MAX_EMAX, traps=[])
# It gets only converted values, which have no cycles.
_dumps = json.JSONEncoder(ensure_ascii=False, allow_nan=False, check_circular=False, separators=(",", ":")).encode


class Codec:
    """The constructor raises TypeError for an annotation that JSON cannot carry. The methods raise Invalid."""

    def __init__(self, annotation: object) -> None:
        compiler = _Compiler(strict=_Compiler())
        self.shape = compiler.shape(annotation, getattr(annotation, "__name__", "the payload"))
        self.parse_float = _EXACT.create_decimal if compiler.has_decimals else None
        compiler.anything.gets_decimals = compiler.has_decimals
        self.plain = _plain.converter(self.shape, {})

    def encode(self, value: object) -> bytes:
        with suppress(Exception):  # the full way accepts the value, or says what is wrong with it
            return self.encode_plain(value)
        return self.encode_and_read_back(value)

    def encode_plain(self, value: object) -> bytes:
        return _dumps(self.plain.convert(value, 0)).encode()

    def encode_and_read_back(self, value: object) -> bytes:
        try:
            text = _dumps(self.shape.encode(value))
        except RecursionError:
            raise TooDeep from None
        except ValueError:
            raise Invalid("has a number that JSON cannot represent") from None
        payload = text.encode()
        try:
            read = self.decode(payload)
        except Missing as error:
            raise Invalid(f"would be missing when it is read back: {_round_trip.ADVICE}", *error.path) from None
        _round_trip.check_same(value, read)
        return payload

    def decode(self, payload: bytes, content_type: str = "") -> Any:
        try:
            document = self.parse(payload)
            if _cloud_event.is_cloud_event(content_type):
                document = _cloud_event.part_for(self.shape, document, self.parse)
            return self.shape.decode(document)
        except RecursionError:
            raise TooDeep from None

    def parse(self, payload: bytes) -> Any:
        try:
            return json.loads(payload, parse_float=self.parse_float, parse_constant=_refuse_constant)
        except ValueError:
            raise Invalid("is not JSON") from None


def _refuse_constant(name: str) -> NoReturn:
    raise ValueError(name)


class _Compiler:
    """Given a strict compiler for the members of unions, it makes lenient shapes."""

    def __init__(self, strict: _Compiler | None = None) -> None:
        self.strict = strict
        self.scalars = _shapes.LENIENT_SCALARS if strict else _shapes.SCALARS
        self.anything: _shapes.Anything = strict.anything if strict else _shapes.Anything()
        self.has_decimals = False
        self.records: dict[type, Shape] = {}
        self.open_aliases: list[object] = []

    def shape(self, annotation: Any, where: str) -> Shape:
        annotation, _ = _unqualified(annotation)
        if annotation is None:
            annotation = NoneType
        if annotation is Any or annotation is object:
            return self.anything
        if hasattr(annotation, "__supertype__"):  # NewType
            return self.shape(annotation.__supertype__, where)
        if type(annotation).__name__ == "TypeAliasType":
            return self.alias(annotation, where)
        origin, arguments = get_origin(annotation) or annotation, get_args(annotation)
        if origin is Union or origin is UnionType:
            return self.union(arguments, where)
        if origin is Literal:
            return _choice(arguments, annotation, where)
        if origin is list or origin is Sequence:
            return _shapes.Items(self.shape(arguments[0] if arguments else Any, where), list)
        if origin is tuple and arguments[1:] == (...,):
            return _shapes.Items(self.shape(arguments[0], where), tuple)
        if origin is dict or origin is Mapping:
            key, item = arguments or (str, Any)
            if key is Any or self.shape(key, where) is _shapes.SCALARS[str]:
                return _shapes.Dictionary(self.shape(item, where))
        elif isinstance(annotation, type):
            return self.of_class(annotation, where)
        raise _unsupported(annotation, where)

    def alias(self, alias: Any, where: str) -> Shape:
        if alias in self.open_aliases:
            raise TypeError(f"{where} has the recursive alias {alias}: use Any, or a class that refers to itself")
        self.open_aliases.append(alias)
        shape = self.shape(alias.__value__, where)
        self.open_aliases.pop()
        return shape

    def union(self, members: Sequence[object], where: str) -> Shape:
        shapes = [self.shape(member, where) for member in members if member is not NoneType]
        if len(shapes) == 1:
            shape = shapes[0]
        elif self.strict:
            strict_shapes = [self.strict.shape(member, where) for member in members if member is not NoneType]
            shape = _shapes.OneOf(strict_shapes, lenient_members=shapes)
        else:
            shape = _shapes.OneOf(shapes, lenient_members=[])
        return _shapes.Nullable(shape) if NoneType in members else shape

    def of_class(self, kind: type, where: str) -> Shape:
        if kind is Decimal:
            self.has_decimals = True
        if known := self.scalars.get(kind) or self.records.get(kind):
            return known
        if issubclass(kind, Enum) and not issubclass(kind, Flag):
            return _choice(list(kind), kind, where)
        if _pydantic.is_model(kind):
            model = _pydantic.Model(kind)
            self.has_decimals |= model.has_decimals
            return model
        if dataclasses.is_dataclass(kind):
            return self.dataclass(kind)
        if hasattr(kind, "__required_keys__"):
            return self.typed_dict(kind)
        raise _unsupported(kind, where)

    def dataclass(self, kind: Any) -> Shape:
        record = _shapes.Instance(kind)
        self.records[kind] = record
        outer_aliases, self.open_aliases = self.open_aliases, []
        hints = _hints(kind)
        for name, hint in hints.items():
            if isinstance(hint, dataclasses.InitVar) and not hasattr(kind, name):
                raise TypeError(f"{kind.__name__}.{name} is an InitVar, which is not sent: give it a default")
        for field in dataclasses.fields(kind):
            has_default = field.default is not dataclasses.MISSING or field.default_factory is not dataclasses.MISSING
            shape = self.shape(hints[field.name], f"{kind.__name__}.{field.name}")
            record.fields[field.name] = _shapes.Field(shape, is_required=field.init and not has_default)
            if not field.init:
                record.not_in_constructor.append(field.name)
        self.open_aliases = outer_aliases
        return record

    def typed_dict(self, kind: Any) -> Shape:
        record = _shapes.Record(kind)
        self.records[kind] = record
        outer_aliases, self.open_aliases = self.open_aliases, []
        for name, hint in _hints(kind).items():
            _, qualifiers = _unqualified(hint)  # __required_keys__ does not see those in annotations that are strings
            is_required = "Required" in qualifiers or name in kind.__required_keys__
            shape = self.shape(hint, f"{kind.__name__}.{name}")
            record.fields[name] = _shapes.Field(shape, is_required and "NotRequired" not in qualifiers)
        if (extra := _extra_items(kind)) not in (Never, NoReturn):
            record.extra = _shapes.Dictionary(self.shape(extra, f"extra_items of {kind.__name__}"))
        self.open_aliases = outer_aliases
        return record


def _unqualified(annotation: Any) -> tuple[Any, list[str]]:
    """Return the annotation without Annotated and qualifiers, and the names of the qualifiers."""
    qualifiers = []
    while True:
        origin = get_origin(annotation)
        name = getattr(origin, "_name", "")
        if name in _QUALIFIERS:
            qualifiers.append(name)
        elif origin is not Annotated:
            return annotation, qualifiers
        annotation = get_args(annotation)[0]


def _extra_items(kind: Any) -> Any:
    """Return the type of a TypedDict's other items, which it may inherit, or Never."""
    declared = getattr(kind, "__extra_items__", NoExtraItems)
    if declared is not NoExtraItems:
        holder = type("Holder", (), {"__annotations__": {"extra": declared}, "__module__": kind.__module__})
        return _unqualified(_hints(kind, holder)["extra"])[0]
    bases = () if getattr(kind, "__closed__", False) else getattr(kind, "__orig_bases__", ())
    return next((extra for extra in map(_extra_items, bases) if extra is not Never), Never)


def _hints(kind: type, holder: type | None = None) -> dict[str, Any]:
    """Resolve the annotations of the class, or those of `holder` in the class's scope."""
    # A class may refer to itself and to its inner classes, also if it is defined in a function.
    classes = {name: value for name, value in vars(kind).items() if isinstance(value, type)}
    try:
        return get_type_hints(holder or kind, localns={**classes, kind.__name__: kind}, include_extras=True)
    except NameError as error:
        raise TypeError(
            f"cannot resolve the annotations of {kind.__name__}: {error}. "
            "Define or import it in that module before the topic, and not under TYPE_CHECKING"
        ) from None


def _choice(choices: Sequence[object], annotation: object, where: str) -> Shape:
    if not all(isinstance(_shapes.plain(choice), str | int | None) for choice in choices):
        raise TypeError(f"{where} is {_name(annotation)}, whose values must be of type str or int")
    return _shapes.Choice(choices)


def _unsupported(annotation: object, where: str) -> TypeError:
    return TypeError(f"{where} has the unsupported type {_name(annotation)}: {_SUPPORTED}")


def _name(annotation: object) -> str:
    if isinstance(annotation, type):
        return annotation.__name__
    if hasattr(annotation, "__module__") and type(annotation).__module__ in ("typing", "types"):
        return str(annotation)
    return f"(an instance of {type(annotation).__name__})"
