"""Which part of a structured CloudEvent a typed topic decodes. docs/brokers/cloudevents.md has the rule."""

from base64 import b64decode
from collections.abc import Callable
from typing import Any

from . import _pydantic, _shapes
from ._invalid import Invalid

_EITHER = (
    "is a CloudEvent, and the topic's type could describe it or its data: declare a class with the fields of the data, "
    "unless one is named data, or one with the fields `specversion: str` and `data`, which gets the whole event; "
    "data in base64 needs a field data_base64"
)
_UNREAD_BASE64 = (
    "is a CloudEvent with its data in base64, which the topic's type would not read: add a field data_base64 and "
    "decode it, with data optional, or for JSON data set json_data: true on the route"
)


def is_cloud_event(content_type: str) -> bool:
    return content_type.lstrip().lower().startswith("application/cloudevents+json")


def part_for(shape: _shapes.Shape, event: Any, parse: Callable[[bytes], Any]) -> Any:
    """Return the event's data, or the event if the shape describes that."""
    if not isinstance(event, dict):
        raise Invalid("is not a CloudEvent, although its content type says so")
    names = _declared_names(shape)
    if "specversion" in names:
        return event
    if _fits_without_fields(shape, event):
        raise Invalid(_EITHER)
    if names & {"data", "data_base64"}:  # both the event and its data can have such a field
        if "data_base64" not in names and isinstance(event.get("data_base64"), str):
            raise Invalid(_UNREAD_BASE64)
        inner = event["data"] if isinstance(event.get("data"), dict) else {}
        if "data" in inner or names & inner.keys() - event.keys():
            raise Invalid(_EITHER)
        return event
    if "data" in event:
        return event["data"]
    try:
        return parse(b64decode(event["data_base64"], validate=True))
    except KeyError, TypeError, ValueError:
        raise Invalid("is a CloudEvent without data: if its route has dataref, remove that") from None


def _fits_without_fields(shape: _shapes.Shape, event: Any) -> bool:
    """A type such as dict does not tell which part its handler expects."""
    match shape:
        case _shapes.Nullable():
            return _fits_without_fields(shape.shape, event)
        case _shapes.OneOf():
            return any(_fits_without_fields(member, event) for member in shape.members)
        case _shapes.Record():
            return False
        case _pydantic.Model() if _declared_names(shape) or not shape.kind.__pydantic_root_model__:
            return False
    try:
        shape.decode(event)
    except Invalid:
        return False
    return True


def _declared_names(shape: _shapes.Shape) -> set[str]:
    match shape:
        case _shapes.Record():
            return set(shape.fields)
        case _shapes.Nullable():
            return _declared_names(shape.shape)
        case _shapes.OneOf():
            return {name for member in shape.members for name in _declared_names(member)}
        case _pydantic.Model():
            return _pydantic.outer_names(shape.kind)
    return set()
