"""Tells a database outage from the failure of one message."""

import traceback
from collections.abc import Iterator

from . import _mysql
from ._drivers import is_instance

# https://www.postgresql.org/docs/current/errcodes-appendix.html
_SETTING_BY_STATE = {"25P03": "idle_in_transaction_session_timeout", "25P04": "transaction_timeout"}
_LOCK_NOT_AVAILABLE, _DEADLOCK_DETECTED = "55P03", "40P01"

# libpq can lose the code of a session's last error, and PgBouncer has one code for all of its errors.
_SETTING_BY_TEXT = {
    "due to idle-in-transaction timeout": "idle_in_transaction_session_timeout",
    "due to transaction timeout": "transaction_timeout",
    "idle transaction timeout": "PgBouncer's idle_transaction_timeout",
}


def is_outage(error: BaseException | None) -> bool:
    """Whether the database cannot be reached or takes no writes. Django and SQLAlchemy keep the driver's error."""
    for cause in causes_of(error):
        if code := _mysql.code(cause):
            return code in _mysql.OUTAGES
        if state := getattr(cause, "sqlstate", None) or getattr(cause, "pgcode", None):
            return str(state).startswith(("08", "57P", "53100", "53300", "25006"))
        if type(cause).__module__.startswith("psycopg"):
            return any(kind.__name__ == "OperationalError" for kind in type(cause).__mro__)
        if isinstance(cause, OSError):
            frames = traceback.walk_tb(cause.__traceback__)
            return any(frame.f_globals.get("__name__") == "asyncpg.connect_utils" for frame, _ in frames)
    return False


def is_lock_conflict(error: BaseException) -> bool:
    """Whether PostgreSQL has stopped waiting for a lock."""
    states = (getattr(cause, "sqlstate", None) or getattr(cause, "pgcode", None) for cause in causes_of(error))
    return any(state in (_LOCK_NOT_AVAILABLE, _DEADLOCK_DETECTED) for state in states)


def is_pool_timeout(error: BaseException) -> bool:
    """Whether a pool had no free connection."""
    return any(
        is_instance(cause, "psycopg_pool", "PoolTimeout")
        or is_instance(cause, "psycopg_pool", "TooManyRequests")
        or is_instance(cause, "sqlalchemy.exc", "TimeoutError")
        for cause in causes_of(error)
    )


def exceeded_setting(error: BaseException) -> str | None:
    """Return the name of the time limit for which the server has ended the transaction, if any."""
    for cause in causes_of(error):
        if _mysql.code(cause) == _mysql.IDLE_TIMEOUT:
            return "wait_timeout"
        if not type(cause).__module__.startswith(("psycopg", "asyncpg")):
            continue
        state = getattr(cause, "sqlstate", None) or getattr(cause, "pgcode", None)
        if state in _SETTING_BY_STATE:
            return _SETTING_BY_STATE[state]
        if state is None or state.startswith("08"):
            for text, setting in _SETTING_BY_TEXT.items():
                if text in str(cause):
                    return setting
    return None


def causes_of(error: BaseException | None) -> Iterator[BaseException]:
    """Yield the error, and then those that it wraps."""
    for _ in range(10):  # causes can form a ring
        if error is None:
            return
        yield error
        error = error.__cause__
