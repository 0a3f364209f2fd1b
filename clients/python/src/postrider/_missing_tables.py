"""Recognizes the errors of a database that lacks a migration or a privilege."""

import re
from collections.abc import Iterator
from contextlib import contextmanager

from . import _mysql, _sqlite

PROBLEM = "Postrider's tables are missing or outdated"

# The schema, a function or a table does not exist.
_MISSING_STATES = ("3F000", "42883", "42P01")
_DENIED_STATE = "42501"

# MySQL checks privileges before it looks for the table, so this error can also mean that the table is missing.
_TIMERS_DENIED = (
    "timers need Postrider's current tables and a writer's privileges on them: "
    "run `postrider migrate up`, and then the script of `postrider migrate print --roles`"
)
_INBOX_DENIED = (
    "the handlers' login may not write to the inbox: "
    "run the script of `postrider migrate print --roles`, and grant it the consumer's role"
)


def is_missing_object(error: BaseException) -> bool:
    if _mysql.code(error) == _mysql.NO_SUCH_TABLE or _sqlite.is_missing_table(error):
        return True
    return any(state in _MISSING_STATES for state in _states(error))


def _is_denied(error: BaseException) -> bool:
    return _DENIED_STATE in _states(error) or _mysql.code(error) in _mysql.DENIED


def inbox_advice(error: BaseException, schema: str) -> str | None:
    """Say how to repair an inbox that a worker cannot use. The application's `transaction` has errors of its own."""
    text = str(getattr(error, "orig", error))
    if "inbox" not in text and schema not in text:
        return None
    if is_missing_object(error):
        return f"{PROBLEM}: run `postrider migrate up`"
    return _INBOX_DENIED if _is_denied(error) else None


def _states(error: BaseException) -> list[object]:
    """SQLAlchemy and Django have the driver's error as the cause."""
    return [getattr(e, "sqlstate", None) or getattr(e, "pgcode", None) for e in (error, error.__cause__)]


@contextmanager
def explained(schema: str) -> Iterator[None]:
    """Add the next step to such an error as a note. Django's driver has its own advice."""
    try:
        yield
    except Exception as error:
        text = str(getattr(error, "orig", error))  # a Session's flush can miss a table of the application
        if is_missing_object(error) and schema in text and PROBLEM not in text:
            error.add_note(f"{PROBLEM}: call postrider.migrate(connection), or run `postrider migrate up`")
        if _is_denied(error) and re.search(r"\b(postrider_timer|schedule_bytes|cancel)\b", text):
            error.add_note(_TIMERS_DENIED)
        raise
