"""The shape of a pydantic model, which validates and converts itself. This does not import pydantic."""

import json
import re
from annotationlib import Format, get_annotations
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from decimal import Decimal
from functools import cached_property, partial
from typing import Annotated, Any, Union, get_args, get_origin

from ._invalid import ANY_KEY, Invalid, Missing, TooDeep, at, check_exact_int, check_portable, expected
from ._pydantic_aliases import Aliases

DUMP_OPTIONS = {"by_alias": True, "round_trip": True, "warnings": False}  # a warning would show the value

_EMPTY: dict[str, Callable[[], object]] = {
    "list_type": list,
    "tuple_type": list,
    "set_type": list,
    "frozen_set_type": list,
    "dict_type": dict,
}
_MASKED_SECRET = '"**********"'
# How `json` writes a float of 16 digits, and a larger one. A search is fast if its pattern begins with a literal.
_LONG_FLOAT = re.compile(r"\.0(?<=\d{16}\.0)")
_LARGER_FLOAT = re.compile(r"\+(?<=\de\+)\d+\b")


def is_model(kind: type) -> bool:
    return hasattr(kind, "model_validate_json")


def outer_names(annotation: Any) -> set[str]:
    """Return the members of a JSON object that a model, or a union of models, reads."""
    if getattr(annotation, "__pydantic_root_model__", False):
        return outer_names(annotation.model_fields["root"].annotation)
    if get_origin(annotation) in (Union, Annotated):
        return {name for member in get_args(annotation) for name in outer_names(member)}
    names: set[str] = set()
    for name, declared in getattr(annotation, "model_fields", {}).items():
        alias = declared.validation_alias or name
        names.update(getattr(choice, "path", [choice])[0] for choice in getattr(alias, "choices", [alias]))
    return names


class Model:
    def __init__(self, kind: Any) -> None:
        try:
            kind.model_rebuild()
        except NameError as error:
            raise TypeError(f"cannot resolve the annotations of {kind.__name__}: {error.name} is not defined") from None
        self.kind = kind
        self.names: set[str] = set()  # of fields. Other names in the location of an error may be data
        self.collect_names(kind, set())

    @cached_property
    def has_decimals(self) -> bool:
        # Unlike the annotations, the core schema has all aliases and forward references resolved.
        schema = repr(self.kind.__pydantic_core_schema__)
        return "'type': 'decimal'" in schema or "DecimalValidator" in schema  # the latter in early pydantic 2

    @property
    def has_serializers(self) -> bool:
        return "'serialization':" in repr(self.kind.__pydantic_core_schema__)

    @cached_property
    def aliases(self) -> Aliases:
        return Aliases(self.kind.__pydantic_core_schema__)

    def collect_names(self, annotation: Any, seen: set[type]) -> None:
        parts = list(get_args(annotation))
        if isinstance(annotation, type) and annotation not in seen:
            seen.add(annotation)
            if is_model(annotation):
                for name, declared in annotation.model_fields.items():  # type: ignore[attr-defined]
                    aliases = (declared.alias, declared.validation_alias, declared.serialization_alias)
                    self.names.update(alias for alias in (name, *aliases) if isinstance(alias, str))
                    parts.append(declared.annotation)
            else:
                annotations = get_annotations(annotation, format=Format.FORWARDREF)
                self.names.update(annotations)
                parts.extend(annotations.values())
        for part in parts:
            self.collect_names(part, seen)

    def step(self, part: object) -> str:
        return f".{part}" if part in self.names else ANY_KEY

    def encode(self, value: Any) -> Any:
        if not isinstance(value, self.kind):
            raise expected(f"an instance of {self.kind.__name__}", value)
        try:
            fields = value.model_dump(**DUMP_OPTIONS)
            self.check(fields, check_portable)  # pydantic would write NaN as null
            text = value.model_dump_json(**DUMP_OPTIONS)
        except (TypeError, ValueError) as error:
            if "depth exceeded" in str(error) or "Circular reference" in str(error):  # these have no class
                raise TooDeep from None
            raise Invalid(f"cannot be serialized by pydantic, which raised {type(error).__name__}") from None
        if _MASKED_SECRET in text:
            self.check(fields, _refuse_secret)
        return json.loads(text)

    def check(self, value: object, check_leaf: Callable[[object], None]) -> None:
        def check_part(part: object) -> None:
            self.check(part, check_leaf)

        if isinstance(value, Mapping):
            for key, item in value.items():
                at(self.step(key), check_part, item)
        elif isinstance(value, list | tuple | set | frozenset):
            for index, item in enumerate(value):
                at(f"[{index}]", check_part, item)
        else:
            check_leaf(value)

    def decode(self, value: Any) -> Any:
        """pydantic makes a float of a number before it makes a Decimal. So it gets those numbers again, as strings."""
        text, is_exact = _rounded(value)
        data = self.validate(text, value)
        if _LONG_FLOAT.search(text) or _LARGER_FLOAT.search(text):
            self.check_ints(value, data)
        if is_exact or not self.has_decimals:
            return data
        with suppress(Invalid):  # a validator may insist on a number
            quoted = _quote_decimals(value, data, self.aliases)
            exact = self.validate(_rounded(quoted)[0], quoted)
            kept = _quote_decimals(value, exact, self.aliases)  # `str | Decimal` has read its string as a str
            return exact if kept == quoted else self.validate(_rounded(kept)[0], kept)
        return data

    def check_ints(self, value: Any, data: Any) -> None:
        """Refuse an int in the data that pydantic has made of a rounded number of the JSON value."""
        if getattr(data, "__pydantic_root_model__", False):
            data = data.root
        if isinstance(value, float | Decimal) and isinstance(data, int) and data == float(value):
            check_exact_int(data)
        elif isinstance(value, list) and isinstance(data, set | frozenset):
            own = {member: member for member in data}
            numbers = [float(item) if isinstance(item, float | Decimal) else None for item in value]
            self.check_ints(numbers, [own.get(number) for number in numbers])
        elif isinstance(value, list) and isinstance(data, Sequence):
            for index, (item, member) in enumerate(zip(value, data, strict=False)):
                at(f"[{index}]", partial(self.check_ints, item), member)
        elif isinstance(value, dict):
            members = self.aliases.members(value, type(data), _fields(data))
            for key, item in value.items():
                at(self.step(key), partial(self.check_ints, item), members.get(key))

    def validate(self, text: str, value: Any) -> Any:
        """`text` is the rounded JSON of `value`."""
        while True:
            try:
                return self.kind.model_validate_json(text)
            except Exception as error:  # its text contains values
                if not hasattr(error, "errors"):
                    problem = f"is refused by {self.kind.__name__}, which raised {type(error).__name__}"
                    raise Invalid(problem) from None
                problems = error.errors()
            document = json.loads(text)
            remaining = [problem for problem in problems if not _repair(document, value, problem, self.names)]
            if len(remaining) == len(problems):
                raise self.refusal(remaining[0])
            text = json.dumps(document)

    def refusal(self, problem: Mapping[str, Any]) -> Invalid:
        path = [f"[{part}]" if isinstance(part, int) else self.step(part) for part in problem["loc"]]
        if problem["type"] == "missing":
            return Missing(*path)
        if problem["type"] == "json_invalid" and "recursion limit" in problem["msg"]:
            return TooDeep()
        return Invalid(f"fails pydantic's check {problem['type']}", *path)


def _refuse_secret(value: object) -> None:
    if hasattr(value, "get_secret_value"):
        raise Invalid("is a secret, which pydantic writes as asterisks: send a str, or a reference to it")


def _rounded(value: Any) -> tuple[str, bool]:
    """Return JSON with a float for each Decimal, and whether all of them have kept their digits."""
    is_exact = True

    def to_float(number: Decimal) -> float:
        nonlocal is_exact
        rounded = float(number)
        is_exact = is_exact and repr(rounded) == str(number)
        return rounded

    return json.dumps(value, default=to_float, check_circular=False), is_exact


def _quote_decimals(value: Any, data: Any, aliases: Aliases) -> Any:
    """Return the JSON value with a string for each number that is a Decimal in the data that was read from it."""
    if getattr(data, "__pydantic_root_model__", False):
        data = data.root
    if isinstance(value, Decimal) and isinstance(data, Decimal):
        return str(value)
    if isinstance(value, list) and isinstance(data, set | frozenset) and data:
        data = [next(iter(data))] * len(value)
    if isinstance(value, list) and isinstance(data, Sequence) and len(data) == len(value):
        return [_quote_decimals(item, member, aliases) for item, member in zip(value, data, strict=True)]
    if isinstance(value, dict):
        members = aliases.members(value, type(data), _fields(data))
        return {key: _quote_decimals(item, members.get(key), aliases) for key, item in value.items()}
    return value


def _fields(data: Any) -> Mapping[str, Any]:
    """Return the parts of a dict, a model or a dataclass by their names in Python."""
    if isinstance(data, Mapping):
        return {str(key): item for key, item in data.items()}
    if is_model(type(data)):
        fields: Mapping[str, Any] = vars(data)
        return fields
    return {name: getattr(data, name, None) for name in getattr(data, "__dataclass_fields__", ())}


def _repair(document: Any, exact: Any, problem: Mapping[str, Any], names: set[str]) -> bool:
    """Remove an unknown field, or replace the null that Go writes for an empty slice or map. Return whether it did.

    A Decimal that is refused after rounding gets its digits back from `exact`, the document before rounding.
    """
    parent, last, value = None, None, document
    is_in_union = False
    for part in problem["loc"]:
        is_key = isinstance(value, dict) and part in value
        is_index = isinstance(value, list) and isinstance(part, int) and part < len(value)
        if is_key or is_index:
            parent, last, value = value, part, value[part]
            exact = exact[part]
        else:  # it names a member
            is_in_union = True
    if parent is None:
        return False
    if problem["type"] == "extra_forbidden" and last == problem["loc"][-1]:
        if is_in_union and last in names:  # another member may need it
            return False
        del parent[last]
        return True
    if problem["type"] in _EMPTY and value is None:
        parent[last] = _EMPTY[problem["type"]]()
        return True
    if problem["type"].startswith(("decimal_", "finite_")) and isinstance(value, float) and isinstance(exact, Decimal):
        parent[last] = str(exact)
        return True
    return False
