"""Finds out whether a SQLAlchemy Session has written on one of its connections.

PostgreSQL can be asked. SQLite cannot, and MySQL tells only users with the PROCESS privilege, so their
statements are watched. See https://dev.mysql.com/doc/refman/8.4/en/information-schema-innodb-trx-table.html
"""

import re
from typing import Any
from weakref import WeakKeyDictionary

from ._after_import import after_import

QUOTED_OR_COMMENT = re.compile(r"""'[^']*'|"[^"]*"|`[^`]*`|--[^\n]*|/\*(?!M?!).*?\*/""", re.DOTALL)
_READ = re.compile(
    r"[\s(]*(SELECT|VALUES|TABLE|SHOW|DESC|DESCRIBE|EXPLAIN|PRAGMA|USE|SET(?!\s+STATEMENT)"
    r"|BEGIN|START|SAVEPOINT|RELEASE|ROLLBACK)\b",
    re.IGNORECASE,
)
_WITH = re.compile(r"[\s(]*WITH\b", re.IGNORECASE)
_WRITE_VERB = re.compile(r"\b(INSERT|(?<!FOR )UPDATE|DELETE|REPLACE|MERGE)\b(?!\s*\()", re.IGNORECASE)

_has_written: WeakKeyDictionary[Any, bool] = WeakKeyDictionary()  # for each watched connection


def watch_sessions() -> None:
    """Watch from the import of SQLAlchemy's ORM on. A session can write before the first call of this package."""
    after_import("sqlalchemy.orm", _listen)


def _listen() -> None:
    try:
        from sqlalchemy import event
        from sqlalchemy.orm import Session
    except Exception:  # a blocked or mocked SQLAlchemy must not affect users of other drivers
        return
    if hasattr(Session, "in_transaction"):  # the package cannot use a session of SQLAlchemy 1.3
        event.listen(Session, "after_begin", _after_begin)


def has_several_binds(session: Any) -> bool:
    from sqlalchemy.orm import Session

    binds = getattr(session, "binds", None) or getattr(session, "_Session__binds", None)  # public since 2.1
    return bool(binds) or getattr(session.get_bind, "__func__", None) is not Session.get_bind


def may_have_written(connection: Any) -> bool:
    """Whether the connection's transaction has written. True if that is unknown."""
    if connection.dialect.name == "postgresql":
        return bool(connection.exec_driver_sql("SELECT txid_current_if_assigned()").scalar())
    return has_sent_write(connection)


def has_sent_write(connection: Any) -> bool:
    """Whether a statement since `watch` is not known to be a read. True if the connection is not watched."""
    return _has_written.get(connection, True)


def _after_begin(session: Any, transaction: Any, connection: Any) -> None:
    is_savepoint = transaction.parent is not None
    if not is_savepoint and connection.dialect.name != "postgresql" and has_several_binds(session):
        watch(connection)


def watch(connection: Any) -> None:
    """Call it when a transaction begins."""
    from sqlalchemy import event

    if connection not in _has_written:
        event.listen(connection, "after_cursor_execute", _after_execute)
    _has_written[connection] = False


def _after_execute(connection: Any, cursor: object, statement: str, *_: object) -> None:
    if _has_written.get(connection) is False and not _only_reads(statement):
        _has_written[connection] = True


def _only_reads(sql: str) -> bool:
    """Whatever is not known to be a read counts as a write."""
    statements = QUOTED_OR_COMMENT.sub(" ", sql).split(";")
    return all(_is_read(statement) for statement in statements if statement.strip())


def _is_read(statement: str) -> bool:
    if _WITH.match(statement):
        return not _WRITE_VERB.search(statement)
    return bool(_READ.match(statement))
