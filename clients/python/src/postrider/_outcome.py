"""Turns the error of an attempt into the protocol's `result`."""

import re
import traceback
from datetime import timedelta
from typing import Any
from uuid import UUID

from ._drivers import is_instance
from ._errors import PermanentError, Snooze, UnavailableError
from ._missing_tables import inbox_advice
from ._outage import causes_of, exceeded_setting, is_lock_conflict, is_outage, is_pool_timeout

_MAX_ERROR_LENGTH = 2000
_MAX_SNOOZE = timedelta(days=3650)

# Drivers and ORMs append the statement, its parameters or the failing row in lines with these labels.
_APPENDIX = re.compile(r"(\n|\\n)(\[SQL|\[parameters|DETAIL|CONTEXT|QUERY|LINE \d+): ")
# asyncpg repeats an argument that it cannot encode.
_ARGUMENT = re.compile(r"""(query argument \$\d+(?=: )|invalid UUID(?= ['"])).*""", re.DOTALL)

Result = dict[str, Any]

OK: Result = {"outcome": "ok"}
CANCELLED: Result = {"outcome": "error", "error": "the handler was cancelled"}
UNSTARTED: Result = {"outcome": "unstarted", "error": "the handler could not start in time"}
SILENT: Result = {"outcome": "silent", "error": "no answer before the handler began"}
STILL_CALLING: Result = {"outcome": "snooze", "error": "an earlier call has not returned", "delay_ms": 1000}


class Held(Exception):
    """Another open transaction has the inbox record."""


class Unstarted(Exception):
    """The call has waited, and the relay no longer lets its handler start."""


class AwaitsFunction(Snooze):
    """Only a worker with other code can handle the message. The relay offers it to each new one at once."""


def unwrap(error: BaseException) -> BaseException:
    while isinstance(error, BaseExceptionGroup) and len(error.exceptions) == 1:  # as from a TaskGroup
        error = error.exceptions[0]
    return error


def before_handler(error: BaseException, schema: str) -> Result:
    if isinstance(error, Unstarted):
        return UNSTARTED
    if isinstance(error, Held) or is_lock_conflict(error):
        text = "another transaction holds its inbox record; if its process is frozen, resume or stop it"
        return _result("held", text)
    advice = inbox_advice(error, schema)
    return _result("unavailable", f"{advice} ({_describe(error)})" if advice else _describe(error))


def of_function(error: BaseException) -> Result:
    """Return what the error means whether or not the function had a transaction."""
    if isinstance(error, Unstarted):
        return UNSTARTED
    if isinstance(error, Snooze):
        delay = min(max(error.delay, timedelta(0)), _MAX_SNOOZE) // timedelta(milliseconds=1)
        result = {**_result("snooze", str(error)), "delay_ms": delay}
        return {**result, "no_function": True} if isinstance(error, AwaitsFunction) else result
    text = _describe(error)
    if isinstance(error, PermanentError):
        return _result("permanent", text)
    if isinstance(error, UnavailableError) or is_pool_timeout(error):
        return _result("unavailable", text)
    return _result("error", text)


def after_handler(error: BaseException, *, lost_connection: bool) -> Result:
    result = of_function(error)
    if result["outcome"] != "error":
        return result
    if setting := exceeded_setting(error):
        return exceeded(setting, result["error"])
    if lost_connection or is_outage(error):
        return _result("disconnected", result["error"])
    return result


def exceeded(setting: str, text: str) -> Result:
    advice = "make the handler faster, or raise the setting"
    return _result("error", f"the server ended the transaction because of {setting}: {advice} ({text})")


def partly_committed(what: str, text: str, recorded: list[UUID]) -> Result:
    result = _result(
        "permanent",
        f"{what}. Complete its work by hand, because the inbox has the message and a retry will skip it ({text})",
    )
    return {**result, "incomplete": [str(id) for id in recorded]}


def _result(outcome: str, text: str) -> Result:
    return {"outcome": outcome, "error": text[:_MAX_ERROR_LENGTH]}


def _describe(error: BaseException) -> str:
    """Return the innermost cause, followed by each error that wraps it in parentheses. See clients/PROTOCOL.md."""
    parts: list[str] = []
    inner = ""
    for cause in reversed(list(causes_of(error))):
        text = "".join(traceback.format_exception_only(cause)).strip().removeprefix("postrider._errors.")
        name, colon, message = text.partition(": ")
        own = message if _without_values(inner) == inner else message.replace(inner, "…")
        if isinstance(cause, PermanentError | UnavailableError) and own == message:  # the handler chose these words
            parts.clear()
        if not parts:
            parts.append(name + colon + _without_values(own))
        elif not _is_orm_wrapper(cause):
            parts.append(f"({name}{colon}{_without_values(own)})")
        inner = message
    return " ".join(parts)


def _without_values(message: str) -> str:
    return _ARGUMENT.sub(r"\1", _APPENDIX.split(message)[0])


def _is_orm_wrapper(error: BaseException) -> bool:
    """Whether it adds only the statement and its parameters to its cause."""
    is_renamed = type(error).__module__.startswith(("sqlalchemy.dialects.", "django.db.utils"))
    return is_renamed or is_instance(error, "sqlalchemy.exc", "StatementError")
