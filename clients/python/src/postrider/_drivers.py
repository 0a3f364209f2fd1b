"""What differs between drivers: whether a transaction is open, how a statement runs, how a block begins.

This module has the base class. The modules _driver_*.py have its subclasses, and choose among them.

The checks change no row, and keep no state in the server's session.

A connection without autocommit that has not begun a transaction has none. The driver would begin
one for us. But after a commit, that would be a transaction apart from the caller's data, which
perhaps nobody commits.
"""

import sys
from collections.abc import Awaitable, Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext
from typing import Any, Protocol

from ._schema import Migration
from ._sql import Statement

MYSQL = ("mysql", "mariadb")
INTRANS, INERROR = 2, 3  # libpq's PGTransactionStatusType
NO_COMMIT = "a handler must not commit, because its changes must commit together with the inbox record"
ROLLED_BACK = "the server has rolled this transaction back, as after a deadlock: roll back, and repeat all of it"


class NoTransactionError(RuntimeError):
    """The call needs an open transaction, and got none. It has written nothing."""


class Tx(Protocol):
    """A connection of psycopg, Django or SQLAlchemy, or a Session. Pools and engines cannot commit.

    Like AsyncTx, it has no query methods. Use it for a parameter that you only pass on to this package.
    """

    def commit(self) -> None: ...


class _AsyncCommits(Protocol):
    def commit(self) -> Awaitable[None]: ...


class _AsyncpgConnection(Protocol):
    def is_in_transaction(self) -> bool: ...


AsyncTx = _AsyncCommits | _AsyncpgConnection


class Driver:
    """In an async driver, `is_open`, `run`, `command` and `migrate` are awaited, and `block` is for `async with`."""

    advice: str  # how to begin a transaction
    is_async = False
    autobegin = False  # whether is_open may let SQLAlchemy begin the transaction
    is_for_change = False  # whether is_open is asked before an enqueue, schedule or cancel

    def __init__(self, tx: Any) -> None:
        self.tx = tx

    def is_open(self) -> Any:
        raise NotImplementedError

    def run(self, statement: Statement) -> Any:
        raise NotImplementedError

    def command(self, sql: str) -> Any:
        """Run SQL that has no placeholders and no result."""
        return self.tx.execute(sql)

    def migrate(self, migration: Migration) -> Any:
        raise NotImplementedError

    def block(self) -> Any:
        """Return a context manager for a transaction, or for a savepoint if one is open."""
        return self.tx.transaction()

    def forbid_commit(self) -> AbstractContextManager[None]:
        """Return a context manager in which commit() raises, unless the driver's `block` already ensures that."""
        return nullcontext()

    def is_known_intact(self) -> bool:
        """Whether the driver can tell, without a round trip, that the transaction has neither failed nor ended."""
        return False

    def needs_commit(self) -> bool:
        """Whether no `with` block is known to commit the open transaction."""
        return False

    def on_commit(self, function: Callable[[], None]) -> None:
        """Call the function after the commit, if the application's code can run there too."""

    def raw_connection(self) -> Any:
        """Return the connection that has the socket, or None if there is none yet."""
        return self.tx

    def is_mysql(self) -> bool:
        return False

    def is_sqlite(self) -> bool:
        return False

    def outer_connection(self) -> Any:
        """Return the connection whose transaction goes on, if tx has joined it and has ended its own part."""
        return None

    def refusal(self, what: str = "this") -> NoTransactionError:
        return NoTransactionError(f"no transaction is open: call {what} inside {self.advice}")


@contextmanager
def override(target: object, name: str, replacement: Callable[..., object]) -> Iterator[None]:
    """Replace a method of one object."""
    attributes = vars(target)
    previous = attributes.get(name)
    attributes[name] = replacement
    try:
        yield
    finally:
        del attributes[name]
        if previous:
            attributes[name] = previous


@contextmanager
def without_commit(*targets: object) -> Iterator[None]:
    """Make commit() raise. The targets are a connection, or a Session and its connection."""

    def refuse() -> None:
        raise RuntimeError(f"{NO_COMMIT}: {_instead_of_commit(targets[0], targets[-1])}")

    with ExitStack() as stack:
        for target in targets:
            stack.enter_context(override(target, "commit", refuse))
        yield


def _instead_of_commit(tx: object, connection: Any) -> str:
    if not is_instance(connection, "sqlalchemy", "Connection"):
        return "remove commit()"
    prefix, session, bind = "", "Session", "tx.connection()"
    if connection.dialect.is_async:
        prefix, session, bind = "async ", "AsyncSession", "await tx.connection()"
    if tx is connection:
        bind = "tx"
    return (
        "remove commit(), or use a Session's flush(). Code that has to commit can use a session whose commit only "
        f'releases a savepoint: `{prefix}with {session}({bind}, join_transaction_mode="create_savepoint") as session:`'
    )


def check_database(kind: str) -> None:
    if kind in ("oracle", "mssql", "microsoft"):
        raise TypeError(f"this connection is to {kind}: the package needs PostgreSQL, MySQL, MariaDB or SQLite")


def is_instance(value: object, module: str, name: str) -> bool:
    """Like isinstance, but imports nothing. A module that nobody has imported has no instances."""
    kind = getattr(sys.modules.get(module), name, ())
    # asyncpg's metaclass ignores __class__, which is how a proxy such as ddtrace's tells its type.
    return isinstance(value, kind) or issubclass(value.__class__, kind)


def is_task(value: object) -> bool:
    """Whether it is a Task of Django, or of the backport django-tasks."""
    return is_instance(value, "django.tasks.base", "Task") or is_instance(value, "django_tasks.base", "Task")
