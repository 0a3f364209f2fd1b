"""Extends the flush after a TransactionTestCase, which empties only the tables of models."""

import re
import sys
from typing import Any

from django.db import connections, transaction

from .._django_tables import is_supported, own_schema

_DATA_TABLES = r"log_\d+|outbox|parked|receipt|inbox|cursor|gap|mark|timer|cron"


def flush_after_test(using: str, plan: object = None, **_: object) -> None:
    """Receive post_migrate, which `flush` sends without a plan. Outside of a test run, delete nothing."""
    state = getattr(sys.modules.get("django.test.utils"), "_TestState", None)
    is_test_run = hasattr(state, "saved_data")  # set by setup_test_environment
    connection = connections[using]
    if not is_test_run or plan is not None or connection.in_atomic_block or not is_supported(connection):
        return
    with transaction.atomic(using=using), connection.cursor() as cursor:
        for table in _data_tables(connection, cursor):
            cursor.execute(f"DELETE FROM {table}")


def _data_tables(connection: Any, cursor: Any) -> list[str]:
    if connection.vendor != "postgresql":
        cursor.execute(
            "SHOW TABLES" if connection.vendor == "mysql" else "SELECT name FROM sqlite_master WHERE type = 'table'"
        )
        return [table for (table,) in cursor.fetchall() if re.fullmatch(f"postrider_({_DATA_TABLES})", table)]
    cursor.execute(
        "SELECT quote_ident(schemaname), tablename FROM pg_tables WHERE schemaname = %s", [own_schema(connection)]
    )
    return [f"{schema}.{table}" for schema, table in cursor.fetchall() if re.fullmatch(_DATA_TABLES, table)]
