"""A duration is a timedelta or a number of seconds."""

from contextlib import suppress
from datetime import timedelta


def as_timedelta(value: object) -> timedelta | None:
    """Return None if the value is not a duration."""
    if isinstance(value, timedelta):
        return value
    if isinstance(value, int | float) and not isinstance(value, bool):
        with suppress(OverflowError, ValueError):
            return timedelta(seconds=value)
    return None


def positive(what: str, value: object) -> timedelta:
    duration = as_timedelta(value)
    if duration is None or duration <= timedelta(0):
        raise ValueError(f"{what} must be a positive timedelta or number of seconds")
    return duration
