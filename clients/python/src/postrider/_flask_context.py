"""Gives a call its own Flask application context.

A copy of the caller's context variables still refers to the caller's application context. Flask-SQLAlchemy has one
session for each of those, so concurrent calls would commit and roll back each other's writes. See
https://flask-sqlalchemy.readthedocs.io/en/stable/contexts/
"""

import asyncio
import inspect
import sys
from functools import partial
from typing import Any

from ._drivers import is_instance
from ._errors import UnavailableError
from ._other_sessions import has_unflushed
from ._relay import log

# Flask-SQLAlchemy-Lite keeps its sessions in `g`, under these names (its module _extension.py).
_SESSIONS = ("_sqlalchemy_sessions", "_sqlalchemy_async_sessions")
_CALLERS_CHANGES = (
    "the db.session of the code that called work() has uncommitted changes, which no handler's commit can save: "
    "commit before work(), and let handlers load the objects that they change (see docs/guide/flask.md)"
)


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
        callers_session = _db_session(context.app)
        context.push()
        self.context = context
        if callers_session is not None:
            from sqlalchemy import event

            own_session = context.app.extensions["sqlalchemy"].session()
            if own_session is not callers_session:  # an application can choose another scope
                event.listen(own_session, "before_commit", partial(_refuse_if_changed, callers_session))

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
        if current := getattr(sys.modules["flask.globals"], "_cv_app", None):  # since Flask 2.2
            current.set(context)  # the handler may have pushed another, and left it
        db_session = _db_session(context.app)
        try:
            context.pop(error)
        except Exception:  # the handler's work is done, so it must not be repeated
            log.exception("a teardown function of the Flask application failed after a handler")
            if db_session is not None:
                db_session.close()  # Flask skips the remaining functions, such as that of Flask-SQLAlchemy


def _refuse_if_changed(callers_session: Any, _: object) -> None:
    """An object that the caller has loaded stays in its session. Messages wait until the program is corrected."""
    transaction = callers_session.get_transaction()
    has_flushed = transaction is not None and bool(transaction._new or transaction._dirty or transaction._deleted)
    if has_flushed or has_unflushed(callers_session):
        raise UnavailableError(_CALLERS_CHANGES)


def _can_push_and_pop(context: Any) -> bool:
    if inspect.iscoroutinefunction(context.push):  # quart-flask-patch has replaced Flask
        return False
    # Flask runs an async teardown function with asgiref's async_to_sync, which refuses a thread with an event loop.
    has_async_teardown = any(inspect.iscoroutinefunction(f) for f in context.app.teardown_appcontext_funcs)
    return not has_async_teardown or asyncio._get_running_loop() is None


def _db_session(app: Any) -> Any:
    """Return Flask-SQLAlchemy's session of the current context, if it has one."""
    db = app.extensions.get("sqlalchemy")
    registry = getattr(db.session, "registry", None) if is_instance(db, "flask_sqlalchemy", "SQLAlchemy") else None
    return registry() if registry is not None and registry.has() else None
