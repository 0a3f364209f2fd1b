"""Finds Postrider's tables in a database of Django."""

from typing import Any

from . import _django_settings, _sqlite

# Each number of shards that an outbox has had is in the name of a domain. Unlike its tables, every role can see that.
_POSTGRESQL = """SELECT nspname, max(split_part(typname, '_', 3)::int)
    FROM pg_catalog.pg_type JOIN pg_catalog.pg_namespace AS n ON n.oid = typnamespace
    WHERE typname ~ '^(key_of|split_into)_[0-9]+_shards$' GROUP BY 1 ORDER BY 1"""
_MYSQL = """SELECT count(*) FROM information_schema.tables
    WHERE table_schema = DATABASE() AND table_name REGEXP '^postrider_log_[0-9]+$'"""
_SQLITE = "SELECT count(*) FROM sqlite_master WHERE type = 'table' AND name GLOB 'postrider_log_[0-9]*'"


def is_supported(connection: Any) -> bool:
    if connection.vendor == "sqlite":
        return bool(connection.Database.sqlite_version_info >= _sqlite.MIN_VERSION)
    return connection.vendor in ("postgresql", "mysql")


def own_schema(connection: Any) -> str:
    return _django_settings.schema(connection) or _django_settings.DEFAULT_SCHEMA


def outboxes(connection: Any) -> dict[str, int]:
    """Return the number of shards of each outbox, by schema."""
    with connection.cursor() as cursor:
        if connection.vendor == "postgresql":
            cursor.execute(_POSTGRESQL)
            return dict(cursor.fetchall())
        cursor.execute(_SQLITE if connection.vendor == "sqlite" else _MYSQL)
        (shards,) = cursor.fetchone()
        return {_django_settings.DEFAULT_SCHEMA: shards} if shards else {}


def is_deserted(connection: Any, schema: str, shards: int) -> bool:
    """Whether an outbox in PostgreSQL has messages, but no relay. It is False if the role may not read it."""
    from django.db import ProgrammingError, transaction

    quoted = '"' + schema.replace('"', '""') + '"'
    tables = ["parked", *(f"log_{shard}" for shard in range(shards))]
    has_messages = " OR ".join(f"EXISTS (SELECT FROM {quoted}.{table})" for table in tables)
    has_relay = f"EXISTS (SELECT FROM {quoted}.member WHERE expires > now())"
    try:
        with transaction.atomic(using=connection.alias), connection.cursor() as cursor:
            cursor.execute(f"SELECT ({has_messages}) AND NOT {has_relay}")
            return bool(cursor.fetchone()[0])
    except ProgrammingError:
        return False


def shards_for_new_tables(connection: Any, schema: str) -> int | None:
    """Existing tables keep their number, so that the setting cannot block an upgrade. A check reports a difference."""
    shards = _django_settings.shards(connection)
    if shards is None or schema != own_schema(connection) or schema in outboxes(connection):
        return None
    return shards
