"""A message, and how its fields become bytes and text."""

import json
import os
import sys
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import KW_ONLY, dataclass, field
from datetime import datetime
from functools import wraps
from typing import Any, Generic, Literal, TypeVar, cast
from uuid import UUID

from . import _json

T = TypeVar("T", covariant=True, default=Any)

Key = str | int | UUID | None
TimerKey = str | int | UUID


@dataclass(frozen=True)
class Message:
    """A message to enqueue.

    A payload of bytes is sent as it is, a str as UTF-8, and anything else as JSON. The default
    content type follows from that. Times need a time zone. Without an id, each enqueue makes a new one.

    In JSON, UUID, Decimal and Django's lazy text become strings, dates and times ISO 8601, enums their values, and
    dataclasses and pydantic models (by alias) objects. For other types, pass `encoder` to `enqueue`. NaN and dict keys
    other than strings are refused.
    """

    topic: str
    payload: object
    _: KW_ONLY
    key: Key = None
    type: str = ""
    headers: Mapping[str, str] = field(default_factory=dict)
    content_type: str = ""
    not_before: datetime | None = None
    expires: datetime | None = None
    id: UUID | str | None = None


@dataclass(frozen=True)
class Failure:
    """Why a message is given up. `error` is the text that would have been stored with it."""

    state: Literal["failed", "expired"]
    error: str


@dataclass(frozen=True, kw_only=True)
class Received(Message, Generic[T]):
    """A message from a worker, a broker, a webhook or `enqueued`. A field that the message does not have is empty.

    `data` is the decoded payload, in the handlers of a Topic. Only a worker knows `attempt`, which counts from 1,
    `last_attempt` and `enqueued_at`. Only a give-up function gets a `failure`.
    """

    payload: bytes
    key: str = ""
    id: UUID = field()
    data: T = field(default=cast(Any, None), compare=False, repr=False)
    attempt: int = field(default=0, compare=False)
    last_attempt: bool = field(default=False, compare=False)
    enqueued_at: datetime | None = field(default=None, compare=False)
    failure: Failure | None = field(default=None, compare=False)

    def json(self) -> Any:
        """Parse the payload as JSON."""
        return json.loads(self.payload)


def _accepting_received(init: Callable[..., None]) -> Callable[..., None]:
    """Make Message(**asdict(received)) work. It passes all the fields that only Received has; fewer are a mistake."""
    only_received = Received.__dataclass_fields__.keys() - Message.__dataclass_fields__.keys()

    @wraps(init)
    def __init__(self: Message, *args: object, **fields: object) -> None:
        if only_received <= fields.keys():
            fields = {name: value for name, value in fields.items() if name not in only_received}
        init(self, *args, **fields)

    return __init__


Message.__init__ = _accepting_received(Message.__init__)  # type: ignore[method-assign]


def encode_payload(payload: object, encoder: _json.Encoder) -> tuple[bytes, str]:
    """Return the bytes and the default content type."""
    if isinstance(payload, bytes | bytearray | memoryview):
        return bytes(payload), "application/octet-stream"
    if isinstance(payload, str):
        return payload.encode(), "text/plain; charset=utf-8"
    return _json.dumps(payload, encoder).encode(), "application/json"


def encode_key(key: Key) -> str:
    if key is None:
        return ""
    if isinstance(key, UUID):
        return str(key)
    if isinstance(key, int) and not isinstance(key, bool):
        return str(int(key))  # str() of an enum may be its name
    if isinstance(key, str):
        return check_text("key", key)
    raise TypeError(f"a key is a str, an int, a UUID or None, not {type(key).__name__}")


def check_text(what: str, text: object) -> str:
    if not isinstance(text, str):
        raise TypeError(f"{what} must be a str, not {type(text).__name__}")
    if b"\0" in _encode_text(what, text):
        raise ValueError(f"{what} contains a NUL character, which databases refuse in text")
    return text


def _encode_text(what: str, text: str) -> bytes:
    try:
        return text.encode()
    except UnicodeEncodeError:
        raise ValueError(f"{what} contains a lone surrogate, which UTF-8 lacks") from None


def encode_headers(headers: Mapping[str, str]) -> str | None:
    for name, value in headers.items():
        if not isinstance(name, str) or not isinstance(value, str):
            raise TypeError(f"header {name!r}: name and value must be str")
        if not name:
            raise ValueError("a header has an empty name")
        _encode_text("a header", name + value)
    return json.dumps(dict(headers), separators=(",", ":")) if headers else None


def encode_time(what: str, at: datetime | None) -> str | None:
    if at is None:
        return None
    if not isinstance(at, datetime):
        raise TypeError(f"{what} must be a datetime, not {type(at).__name__}")
    if at.utcoffset() is None:
        raise ValueError(f"{what} has no time zone: use datetime.now(UTC), for example")
    return at.isoformat()


def new_id() -> UUID:
    """Return a UUID of version 7. These sort by time, which keeps the index of an inbox compact."""
    bits = time.time_ns() // 1_000_000 << 80 | int.from_bytes(os.urandom(10))
    return UUID(int=bits & ~(0xF << 76 | 0x3 << 62) | 0x7 << 76 | 0x2 << 62)


def message_id(given: UUID | str | None) -> UUID:
    if given is None:
        return new_id()
    try:
        return UUID(str(given))
    except ValueError:
        raise ValueError("id is not a UUID") from None


def name_item(error: Exception, index: int) -> None:
    """Add the index of a list's item to its error. Another class, as from an encoder, may give `args` a meaning."""
    if type(error) in (TypeError, ValueError):
        error.args = (f"item {index}: {error}",)
    else:
        error.add_note(f"in item {index}")


def trace_headers() -> dict[str, str]:
    """Return W3C Trace Context and Baggage, if the application uses OpenTelemetry."""
    if "opentelemetry.context" not in sys.modules:  # a failed import would search the path each time
        return {}
    try:
        from opentelemetry.baggage.propagation import W3CBaggagePropagator
        from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator
    except ImportError:
        return {}
    headers: dict[str, str] = {}
    TraceContextTextMapPropagator().inject(headers)
    W3CBaggagePropagator().inject(headers)
    return headers


@contextmanager
def continue_trace(headers: Mapping[str, str]) -> Iterator[None]:
    """Make the producer's span and baggage current instead of the caller's, if the application uses OpenTelemetry."""
    if "opentelemetry.context" not in sys.modules:
        yield
        return
    from opentelemetry import context
    from opentelemetry.baggage.propagation import W3CBaggagePropagator
    from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator

    trace = TraceContextTextMapPropagator().extract(headers, context.Context())
    token = context.attach(W3CBaggagePropagator().extract(headers, trace))
    try:
        yield
    finally:
        context.detach(token)
