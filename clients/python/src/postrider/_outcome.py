"""Turns the error of an attempt into the protocol's `result`."""

import traceback
from datetime import timedelta
from typing import Any

from ._drivers import is_instance
from ._errors import PermanentError, Snooze, UnavailableError
from ._outage import exceeded_setting, is_outage, is_pool_timeout

_MAX_ERROR_LENGTH = 2000
_MAX_SNOOZE = timedelta(days=3650)

Result = dict[str, Any]

OK: Result = {"outcome": "ok"}
CANCELLED: Result = {"outcome": "error", "error": "the handler was cancelled"}


class Held(Exception):
    """Another open transaction has the inbox record."""


def unwrap(error: BaseException) -> BaseException:
    while isinstance(error, BaseExceptionGroup) and len(error.exceptions) == 1:  # as from a TaskGroup
        error = error.exceptions[0]
    return error


def result_of(error: BaseException, *, handler_started: bool) -> Result:
    if isinstance(error, Held):
        text = "another transaction holds its inbox record; if its process is frozen, resume or stop it"
        return _result("held", text)
    if isinstance(error, Snooze):
        delay = min(max(error.delay, timedelta(0)), _MAX_SNOOZE) // timedelta(milliseconds=1)
        return {**_result("snooze", str(error)), "delay_ms": delay}
    text = _describe(error)
    if not handler_started or isinstance(error, UnavailableError):
        return _result("unavailable", text)
    if isinstance(error, PermanentError):
        return _result("permanent", text)
    if is_pool_timeout(error):
        return _result("unavailable", text)
    if setting := exceeded_setting(error):
        advice = "shorten the handler, or raise the setting"
        return _result("error", f"the server ended the transaction because of {setting}: {advice} ({text})")
    return _result("disconnected" if is_outage(error) else "error", text)


def _result(outcome: str, text: str) -> Result:
    return {"outcome": outcome, "error": text[:_MAX_ERROR_LENGTH]}


def _describe(error: BaseException) -> str:
    if is_instance(error, "sqlalchemy.exc", "StatementError"):  # its text includes the statement's parameters
        error = getattr(error, "orig", None) or error
    return "".join(traceback.format_exception_only(error)).strip().removeprefix("postrider._errors.")
