"""Gives a call its own Flask application context.

A copy of the caller's context variables still refers to the caller's application context. Flask-SQLAlchemy has one
session for each of those, so concurrent calls would commit and roll back each other's writes. See
https://flask-sqlalchemy.readthedocs.io/en/stable/contexts/
"""

import asyncio
import inspect
import sys
from typing import Any

from ._relay import log

# Flask-SQLAlchemy-Lite keeps its sessions in `g`, under these names (its module _extension.py).
_SESSIONS = ("_sqlalchemy_sessions", "_sqlalchemy_async_sessions")


class FlaskContext:
    """It does nothing if the caller has no application context."""

    def __init__(self) -> None:
        self.context: Any = None
        self.inherited: dict[str, object] = {}

    def push(self) -> None:
        flask: Any = sys.modules.get("flask")
        if not hasattr(flask, "has_app_context") or not flask.has_app_context():
            return
        context = flask.current_app.app_context()
        if not _can_push_and_pop(context):
            return
        callers = vars(flask.g).copy()
        self.inherited = {name: value for name, value in callers.items() if name not in _SESSIONS}
        vars(context.g).update(self.inherited)
        context.push()
        self.context = context

    def is_current(self) -> bool:
        """Whether it is pushed, and the application has not pushed another."""
        return self.context is not None and sys.modules["flask"].g._get_current_object() is self.context.g

    def pop(self, error: BaseException | None) -> None:
        """Run the application's teardown functions, unless they have run. This only logs their errors."""
        context, self.context = self.context, None
        if context is None:
            return
        own = vars(context.g)
        for name, value in self.inherited.items():
            if name in own and own[name] is value:
                del own[name]  # or a teardown function would close the caller's g.db
        db_session = _db_session(context.app)
        try:
            context.pop(error)
        except Exception:  # the handler's work is done, so it must not be repeated
            log.exception("a teardown function of the Flask application failed after a handler")
            if db_session is not None:
                db_session.close()  # Flask skips the remaining functions, such as that of Flask-SQLAlchemy


def _can_push_and_pop(context: Any) -> bool:
    if inspect.iscoroutinefunction(context.push):  # quart-flask-patch has replaced Flask
        return False
    # Flask runs an async teardown function with asgiref's async_to_sync, which refuses a thread with an event loop.
    has_async_teardown = any(inspect.iscoroutinefunction(f) for f in context.app.teardown_appcontext_funcs)
    return not has_async_teardown or asyncio._get_running_loop() is None


def _db_session(app: Any) -> Any:
    """Return Flask-SQLAlchemy's session of the current context, if it has one."""
    db = app.extensions.get("sqlalchemy")
    registry = getattr(getattr(db, "session", None), "registry", None)
    return registry() if registry is not None and registry.has() else None
