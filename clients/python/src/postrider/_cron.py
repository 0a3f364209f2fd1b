"""The schedules of handlers. Only the relay reads expressions and time zones."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, TypedDict
from zoneinfo import ZoneInfo

from . import _django_settings
from ._event import Event
from ._invalid import Invalid


@dataclass(frozen=True)
class Run:
    """The payload of the messages that a schedule enqueues."""

    at: datetime  # the time of the schedule, in UTC; the message may be handled later


class CronOptions(TypedDict, total=False):
    cron: str | None  # enqueues a Run on the handler's topic at each time of an expression, such as "0 3 * * *"
    time_zone: str | ZoneInfo | None  # of cron, such as "Europe/Berlin"; UTC, but required if Django has another


CRON_KEYS = tuple(CronOptions.__annotations__)

_UTC_NAMES = ("UTC", "UCT", "UNIVERSAL", "ZULU", "GMT", "GMT0", "GMT+0", "GMT-0", "GREENWICH")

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


def check_time_zone(name: str, schedule: Schedule) -> None:
    """Raise ValueError if a schedule without a zone could mean Django's as well as UTC.

    Call it when a worker starts. A decorator may run before the settings are loaded, and also in a web server.
    """
    local = _django_settings.setting("TIME_ZONE", "UTC")
    if schedule["time_zone"] or str(local).upper().removeprefix("ETC/") in _UTC_NAMES:
        return
    default = " (its default)" if local == "America/Chicago" else ""
    own = f'time_zone="{local}"' if local else 'a place such as time_zone="Europe/Berlin"'
    raise ValueError(
        f'handler {name}: cron="{schedule["cron"]}" needs time_zone, because Django\'s TIME_ZONE is {local}{default}: '
        f'add {own} for local time, or time_zone="UTC", which keeps the times of a schedule that already runs'
    )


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
