"""Tells a database outage from the failure of one message."""

import traceback

from . import _mysql


def is_outage(error: BaseException | None) -> bool:
    """Whether the database cannot be reached or takes no writes. Django and SQLAlchemy keep the driver's error."""
    for _ in range(10):  # causes can form a ring
        if error is None:
            break
        if code := _mysql.code(error):
            return code in _mysql.OUTAGES
        if state := getattr(error, "sqlstate", None) or getattr(error, "pgcode", None):
            return str(state).startswith(("08", "57P", "53100", "53300", "25006"))
        if type(error).__module__.startswith("psycopg"):
            return any(kind.__name__ == "OperationalError" for kind in type(error).__mro__)
        if isinstance(error, OSError):
            frames = traceback.walk_tb(error.__traceback__)
            return any(frame.f_globals.get("__name__") == "asyncpg.connect_utils" for frame, _ in frames)
        error = error.__cause__
    return False
