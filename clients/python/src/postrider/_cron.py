"""The schedules of handlers. Only the relay reads expressions and time zones."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, TypedDict
from zoneinfo import ZoneInfo

from ._event import Event
from ._invalid import Invalid


@dataclass(frozen=True)
class Run:
    """The payload of the messages that a schedule enqueues."""

    at: datetime  # the time of the schedule, in UTC; the message may be handled later


class CronOptions(TypedDict, total=False):
    cron: str | None  # enqueues a Run on the handler's topic at each time of an expression, such as "0 3 * * *"
    time_zone: str | ZoneInfo | None  # of cron, such as "Europe/Berlin"; UTC


CRON_KEYS = tuple(CronOptions.__annotations__)

# As the relay gets it. Without a topic, it is for the only topic of its handler.
type Schedule = Mapping[str, str]


def schedule_of(name: str, options: Mapping[str, Any]) -> Schedule | None:
    cron, zone = options.get("cron"), options.get("time_zone")
    if cron is None and zone is None:
        return None
    if cron is None:
        raise TypeError(f'handler {name}: time_zone needs cron: add one such as "0 3 * * *", or remove time_zone')
    if not isinstance(cron, str):
        raise TypeError(f'handler {name}: cron must be a str, such as "0 3 * * *"')
    if not isinstance(zone, str | ZoneInfo | None):
        raise TypeError(f'handler {name}: time_zone must be a str or a ZoneInfo, such as "Europe/Berlin"')
    return {"cron": cron, "time_zone": str(zone or "")}


def check_run_payload(name: str, event: Event) -> None:
    """Raise ValueError if each run would fail."""
    sample = f'{{"at":"{datetime.now(UTC):%Y-%m-%dT%H:%M}:00Z"}}'
    try:
        event.codec.decode(sample.encode())
    except Invalid as error:
        raise ValueError(
            f"handler {name} has cron, but {event} refuses the payload of a run, {sample}: "
            f"declare the topic with postrider.Run, or give the schedule a topic of its own ({error})"
        ) from None
