"""Gives a call its own application context of Flask or Quart.

A copy of the caller's context variables still refers to the caller's application context. Flask-SQLAlchemy has one
session for each of those, so concurrent calls would commit and roll back each other's writes. See
https://flask-sqlalchemy.readthedocs.io/en/stable/contexts/
"""

import asyncio
import inspect
import sys
from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any

from ._drivers import is_instance
from ._errors import UnavailableError
from ._other_sessions import has_unflushed
from ._relay import log

# Flask-SQLAlchemy-Lite keeps its sessions in `g`, under these names (its module _extension.py).
_SESSIONS = ("_sqlalchemy_sessions", "_sqlalchemy_async_sessions")
_TEARDOWN_FAILED = "a teardown function of the application failed after a handler"
_CALLERS_CHANGES = (
    "the db.session of the code that called work() has uncommitted changes, which no handler's commit can save: "
    "commit before work(), and let handlers load the objects that they change (see docs/guide/flask.md)"
)

Teardown = Callable[[], Awaitable[None]]


class FlaskContext:
    """It does nothing if the caller has no application context."""

    def __init__(self, teardowns: list[Teardown]) -> None:
        self.teardowns = teardowns  # gets those that the call's task has to await
        self.callers = _current()
        self.callers_session: Any = None  # which all calls share
        self.context: Any = None
        self.inherited: dict[str, object] = {}

    def push(self) -> None:
        if self.callers is None:
            return
        context = self.callers.app.app_context()
        self.inherited = {name: value for name, value in vars(self.callers.g).copy().items() if name not in _SESSIONS}
        vars(context.g).update(self.inherited)
        callers_session = self.callers_session = _db_session(context.app)
        if _must_await(context):
            _make_current(context)
        else:
            context.push()
        self.context = context
        if callers_session is not None:
            from sqlalchemy import event

            own_session = context.app.extensions["sqlalchemy"].session()
            if own_session is not callers_session:  # an application can choose another scope
                event.listen(own_session, "before_commit", partial(_refuse_if_changed, callers_session))

    def is_current(self) -> bool:
        """Whether it is pushed, and the application has not pushed another."""
        return self.context is not None and _current() is self.context

    def pop(self, error: BaseException | None) -> None:
        """Run the application's teardown functions, unless they have run. This only logs their errors."""
        context, self.context = self.context, None
        if context is None:
            return
        own = vars(context.g)
        for name, value in self.inherited.items():
            if name in own and own[name] is value:
                del own[name]  # or a teardown function would close the caller's g.db
        _make_current(context)  # the handler may have pushed another, and left it
        if _must_await(context):
            if asyncio._get_running_loop():
                self.teardowns.append(partial(_tear_down, context, error, self.callers))
            else:
                asyncio.run(_tear_down(context, error, self.callers))
            _make_current(self.callers)
            return
        db_session = _db_session(context.app)
        try:
            context.pop(error)
        except Exception:  # the handler's work is done, so it must not be repeated
            log.exception(_TEARDOWN_FAILED)
            if db_session is not None:
                db_session.close()  # Flask skips the remaining functions, such as that of Flask-SQLAlchemy


async def _tear_down(context: Any, error: BaseException | None, callers: Any) -> None:
    _make_current(context)
    try:
        if _is_quart(context):
            await context.app.do_teardown_appcontext(error)
        else:
            for function in reversed(context.app.teardown_appcontext_funcs):
                if inspect.isawaitable(result := function(error)):
                    await result
    except Exception:
        log.exception(_TEARDOWN_FAILED)
    finally:
        _make_current(callers)


def _current() -> Any:
    """Return the current application context, or None."""
    for name in "flask.globals", "quart.globals":
        module: Any = sys.modules.get(name)
        if hasattr(module, "_cv_app"):  # since Flask 2.2 and Quart 0.18
            if context := module._cv_app.get(None):
                return context
        elif name == "flask.globals" and hasattr(module, "_app_ctx_stack"):
            return module._app_ctx_stack.top
    return None


def _make_current(context: Any) -> None:
    if variable := getattr(sys.modules["quart.globals" if _is_quart(context) else "flask.globals"], "_cv_app", None):
        variable.set(context)


def _is_quart(context: Any) -> bool:
    return inspect.iscoroutinefunction(context.push)


def _refuse_if_changed(callers_session: Any, _: object) -> None:
    """An object that the caller has loaded stays in its session. Messages wait until the program is corrected."""
    transaction = callers_session.get_transaction()
    has_flushed = transaction is not None and bool(transaction._new or transaction._dirty or transaction._deleted)
    if has_flushed or has_unflushed(callers_session):
        raise UnavailableError(_CALLERS_CHANGES)


def _must_await(context: Any) -> bool:
    """Whether the context's own `push` and `pop` cannot be called here."""
    # Flask runs an async teardown function with asgiref's async_to_sync, which refuses a thread with an event loop.
    has_async_teardown = any(inspect.iscoroutinefunction(f) for f in context.app.teardown_appcontext_funcs)
    return _is_quart(context) or (has_async_teardown and asyncio._get_running_loop() is not None)


def _db_session(app: Any) -> Any:
    """Return Flask-SQLAlchemy's session of the current context, if it has one."""
    db = app.extensions.get("sqlalchemy")
    registry = getattr(db.session, "registry", None) if is_instance(db, "flask_sqlalchemy", "SQLAlchemy") else None
    return registry() if registry is not None and registry.has() else None
