"""System checks. SILENCED_SYSTEM_CHECKS takes their ids, so an id keeps its meaning."""

import shlex
from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Any

from django.conf import settings
from django.core import checks
from django.core.exceptions import ImproperlyConfigured
from django.db import OperationalError, connections, router

from .. import _django_advice, _django_settings, _django_tables
from . import _discovery, _worker_setting

_SUPPORTED = "PostgreSQL, MySQL, MariaDB, or SQLite 3.37 or later"


def check_settings(**_: object) -> list[checks.CheckMessage]:
    """Report what needs no connection."""
    return [*_check_routers(), *_check_vendors(), *_check_setting(), *_check_task_backends()]


def _check_routers() -> Iterator[checks.CheckMessage]:
    if settings.DATABASE_ROUTERS:
        yield checks.Warning(
            "DATABASE_ROUTERS can send writes to another database than that of Postrider's transaction. "
            "Such a write repeats when a handler is retried, and survives the rollback of its enqueue.",
            hint="Keep the models that a handler writes in the database of postrider_work --database, and enqueue on "
            "connections[router.db_for_write(Model)]. Then add this id to SILENCED_SYSTEM_CHECKS.",
            id="postrider.W001",
        )


def _check_vendors() -> Iterator[checks.CheckMessage]:
    try:
        databases = connections.all()
    except ImproperlyConfigured:  # a driver is missing, which Django reports if its database is used
        return
    vendors = {connection.vendor for connection in databases}
    if not any(map(_django_tables.is_supported, databases)):
        yield checks.Warning(
            f"Postrider needs {_SUPPORTED}, but DATABASES has only {', '.join(sorted(set(map(_kind, databases))))}. "
            "The migration does nothing, and enqueue and postrider_work fail.",
            hint="Use one of these databases, also in development and tests.",
            id="postrider.W002",
        )
    elif vendors.isdisjoint(("postgresql", "mysql")):  # otherwise SQLite probably has no outbox
        for connection in databases:
            yield from check_transaction_mode(connection)
    elif "postgresql" not in vendors and _django_settings.given().get("SCHEMA") is not None:
        yield checks.Warning(
            'POSTRIDER["SCHEMA"] has no effect: on MySQL and MariaDB the tables are in the connection\'s database.',
            hint="Remove the key.",
            id="postrider.W003",
        )


def _kind(connection: Any) -> str:
    return f"SQLite {connection.Database.sqlite_version}" if connection.vendor == "sqlite" else connection.vendor


def check_transaction_mode(connection: Any) -> Iterator[checks.CheckMessage]:
    """See https://docs.djangoproject.com/en/5.2/ref/databases/#sqlite-transaction-behavior"""
    if connection.vendor != "sqlite" or connection.is_in_memory_db():
        return
    if str(connection.settings_dict["OPTIONS"].get("transaction_mode")).upper() not in ("IMMEDIATE", "EXCLUSIVE"):
        yield checks.Warning(
            f"While postrider_work writes to database {connection.alias!r}, each of your transactions that reads "
            'before it writes can fail at once with "database is locked".',
            hint='Add "OPTIONS": {"transaction_mode": "IMMEDIATE", "timeout": 20} '
            f"to DATABASES[{connection.alias!r}].",
            id="postrider.W007",
        )


def _check_setting() -> Iterator[checks.CheckMessage]:
    example = 'Write it like POSTRIDER = {"SHARDS": 8, "SCHEMA": "outbox"}. All keys are optional.'
    given = _django_settings.given()
    if getattr(settings, "POSTRIDER", given) is not given:
        yield checks.Warning("POSTRIDER is not a dict, and has no effect.", hint=example, id="postrider.W003")
    for key in given:
        if key == _worker_setting.KEY:
            if problem := _worker_setting.problem():
                yield checks.Error(problem, id="postrider.E001")
        elif key not in _django_settings.KEYS:
            yield checks.Warning(f"POSTRIDER[{key!r}] has no effect.", hint=example, id="postrider.W003")
        elif problem := _django_settings.problem(key):
            yield checks.Error(problem, hint=example, id="postrider.E001")


def _check_task_backends() -> Iterator[checks.CheckMessage]:
    for alias, path in _discovery.task_settings().items():
        try:
            backend = _discovery.task_backend(alias)
        except (ImportError, ImproperlyConfigured) as error:
            if path.startswith("postrider."):
                yield checks.Error(f"TASKS[{alias!r}]: {error}", id="postrider.E002")
            continue
        if backend is None:
            continue
        try:
            connection = connections[backend._database]
            backend._handlers()
        except ImproperlyConfigured as error:
            yield checks.Error(str(error), id="postrider.E002")
            continue
        if not _django_tables.is_supported(connection):
            yield checks.Warning(
                f"TASKS[{alias!r}] needs {_SUPPORTED}, but database {connection.alias!r} is "
                f"{_kind(connection)}. Enqueueing a task fails.",
                hint="Use the database of production, or Django's ImmediateBackend.",
                id="postrider.W006",
            )


def check_tables(databases: Iterable[str] | None = None, **_: object) -> list[checks.CheckMessage]:
    """Compare the setting with the tables. Django passes `databases` in migrate, test and check --database."""
    if any(_django_settings.problem(key) for key in _django_settings.KEYS):
        return []
    found: list[checks.CheckMessage] = []
    for alias in databases or ():
        if router.allow_migrate(alias, "postrider"):
            with suppress(OperationalError):  # a command that needs the database reports that it is down
                found += compare_tables(connections[alias])
    return found


def compare_tables(connection: Any) -> list[checks.CheckMessage]:
    if not _django_tables.is_supported(connection):
        return []
    found: list[checks.CheckMessage] = []
    own, wanted = _django_tables.own_schema(connection), _django_settings.shards(connection)
    for schema, shards in _django_tables.outboxes(connection).items():
        if schema == own:
            if wanted is not None and wanted != shards:
                found.append(_other_shards(connection, wanted, shards))
        # Without the setting, another outbox is news only if nobody serves it, as after the setting's removal.
        elif _django_settings.schema(connection) or _django_tables.is_deserted(connection, schema, shards):
            found.append(_other_schema(connection.alias, own, schema))
    return found


def _other_shards(connection: Any, wanted: int, shards: int) -> checks.CheckMessage:
    hint = f"Set it to {shards}."
    if connection.vendor == "postgresql" and wanted % shards == 0:
        hint += f" Or add shards: {_django_advice.command('postrider', connection.alias)} reshard --shards {wanted}"
    return checks.Warning(
        f'POSTRIDER["SHARDS"] is {wanted}, but the tables in database {connection.alias!r} have {shards} shards. '
        "The setting applies only to new tables.",
        hint=hint,
        id="postrider.W004",
    )


def _other_schema(alias: str, own: str, other: str) -> checks.CheckMessage:
    status = f"{_django_advice.command('postrider', alias)} status --schema {shlex.quote(other)}"
    return checks.Warning(
        f"This project uses schema {own!r}, but database {alias!r} has another outbox in schema {other!r}. "
        "Its messages are not moved, and wait until a worker reads that schema.",
        hint=f'Run workers with "schema": {other!r} in their dicts until `{status}` shows nothing unsent. '
        "Then add this id to SILENCED_SYSTEM_CHECKS.",
        id="postrider.W005",
    )
