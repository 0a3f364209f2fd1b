"""Extends the flush after a TransactionTestCase, which empties only the tables of models."""

import re
import sys

from django.db import connections, transaction

_DATA_TABLES = re.compile(r"postrider[._](log_\d+|outbox|parked|receipt|inbox|cursor|gap|mark)")
_LIST_TABLES = {
    "postgresql": "SELECT 'postrider.' || tablename FROM pg_tables WHERE schemaname = 'postrider'",
    "mysql": "SHOW TABLES",
}


def flush_after_test(using: str, plan: object = None, **_: object) -> None:
    """Receive post_migrate, which `flush` sends without a plan. Outside of a test run, delete nothing."""
    state = getattr(sys.modules.get("django.test.utils"), "_TestState", None)
    is_test_run = hasattr(state, "saved_data")  # set by setup_test_environment
    connection = connections[using]
    if not is_test_run or plan is not None or connection.in_atomic_block or connection.vendor not in _LIST_TABLES:
        return
    with transaction.atomic(using=using), connection.cursor() as cursor:
        cursor.execute(_LIST_TABLES[connection.vendor])
        for (table,) in cursor.fetchall():
            if _DATA_TABLES.fullmatch(table):
                cursor.execute(f"DELETE FROM {table}")
