"""A duration is a timedelta or a number of seconds."""

import re
from contextlib import suppress
from datetime import timedelta

_UNITS = {"ns": 1e-9, "us": 1e-6, "µs": 1e-6, "ms": 1e-3, "s": 1, "m": 60, "h": 3600, "d": 86400}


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


def check_inbox_retention(what: str, duration: timedelta) -> None:
    if duration < timedelta(hours=1):
        raise ValueError(
            f"{what} is {duration.total_seconds():g} seconds, which is under an hour, so duplicates would be handled "
            "again: use a time such as timedelta(days=30)"
        )


def parse(duration: str) -> float:
    """Parse a duration of the configuration file, such as "1m30s"."""
    parts = re.findall(rf"([\d.]+)({'|'.join(_UNITS)})", duration)
    return sum(float(number) * _UNITS[unit] for number, unit in parts)
