"""The tables' size limits. They are checked first, because a refusal by PostgreSQL aborts the transaction."""

from collections.abc import Mapping
from typing import Any

from ._message import name_item

_MAX_TEXT_BYTES = {"topic": 255, "key": 1024, "type": 255, "content_type": 255}
_MAX_PAYLOAD_BYTES = 16 << 20
_MAX_LARGE_PAYLOAD_BYTES = 64 << 20
_MAX_HEADER_BYTES = 1 << 20  # of all names and values


def check(row: Mapping[str, Any], headers: Mapping[str, str], payload: bytes) -> None:
    """Raise ValueError for a message that no database takes."""
    topic = row["topic"]
    check_texts(row)
    header_bytes = sum(len((name + value).encode()) for name, value in headers.items())
    _check_size(topic, "the field headers", header_bytes, _MAX_HEADER_BYTES)
    advice = ": store it elsewhere and send a reference"
    _check_size(topic, "the payload", len(payload), _MAX_LARGE_PAYLOAD_BYTES, advice)


def check_texts(row: Mapping[str, Any]) -> None:
    """Check a message, or a timer's name. On MySQL, an INSERT that fails halfway would block other producers."""
    for field, limit in _MAX_TEXT_BYTES.items():
        _check_size(row["topic"], field, len(row.get(field, "").encode()), limit)


def refusal_if_large(rows: list[dict[str, Any]]) -> ValueError | None:
    """Return the error for the first message that a database takes only if it allows large payloads."""
    advice = f": `postrider migrate up --large-payloads` allows {_MAX_LARGE_PAYLOAD_BYTES}"
    for index, row in enumerate(rows):
        try:
            _check_size(row["topic"], "the payload", _payload_bytes(row), _MAX_PAYLOAD_BYTES, advice)
        except ValueError as error:
            if len(rows) > 1:
                name_item(error, index)
            return error
    return None


def _payload_bytes(row: Mapping[str, Any]) -> int:
    base64: str = row["payload"]
    return len(base64) // 4 * 3 - base64[-2:].count("=")


def _check_size(topic: str, what: str, size: int, limit: int, advice: str = "") -> None:
    if size > limit:
        raise ValueError(f"topic {topic!r:.100}: {what} has {size} bytes, at most {limit} are allowed{advice}")
