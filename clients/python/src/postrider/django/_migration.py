"""Each new version in schema.json needs a subclass of Upgrade, so that Django sees an unapplied migration."""

from typing import Any

from django.db import migrations

from .._django_tables import is_supported
from .._sync import migrate


def migrate_if_supported(connection: Any) -> None:
    """Skip other databases, so that code and tests that do not enqueue still run there."""
    if is_supported(connection):
        migrate(connection)


def _upgrade(apps: object, schema_editor: Any) -> None:
    """Create or upgrade Postrider's tables."""
    migrate_if_supported(schema_editor.connection)


class Upgrade(migrations.Migration):
    """Brings the tables to this package's version. Reversing it keeps them, because they may hold unsent messages."""

    versions: dict[str, int]  # those of schema.json when the migration was added
    atomic = False  # MySQL's DDL commits, and PostgreSQL's message tables are locked one at a time
    operations = [migrations.RunPython(_upgrade, migrations.RunPython.noop)]
