from django.apps import AppConfig
from django.core import checks
from django.db import connections, router
from django.db.backends.signals import connection_created
from django.db.models.signals import post_migrate, pre_migrate

from .. import _django_settings
from .._deadlocks import watch_django
from .._django_tables import is_supported, outboxes, own_schema
from ._checks import check_settings, check_tables
from ._flush import flush_after_test


class PostriderConfig(AppConfig):
    name = "postrider.django"
    label = "postrider"

    def ready(self) -> None:
        connection_created.connect(watch_django)
        checks.register(check_settings)
        checks.register(check_tables, checks.Tags.database)
        pre_migrate.connect(self.migrate_if_disabled, sender=self)
        pre_migrate.connect(self.migrate_if_moved, sender=self)
        post_migrate.connect(flush_after_test, sender=self)

    def migrate_if_disabled(self, using: str, **_: object) -> None:
        """Without migrations, as in pytest's --no-migrations, Django creates only the tables of models."""
        from django.db.migrations.loader import MigrationLoader

        from ._migration import migrate_if_supported

        if MigrationLoader.migrations_module(self.label)[0] is None and router.allow_migrate(using, self.label):
            migrate_if_supported(connections[using])

    def migrate_if_moved(self, using: str, **_: object) -> None:
        """Create missing tables although Django takes the migrations for applied.

        That happens after a change of SCHEMA, and where an older package or library has skipped SQLite.
        """
        from django.db.migrations.recorder import MigrationRecorder

        from .._sync import migrate

        connection = connections[using]
        if connection.vendor != "sqlite" and _django_settings.schema(connection) is None:
            return
        if not is_supported(connection) or not router.allow_migrate(using, self.label):
            return
        if own_schema(connection) in outboxes(connection):
            return
        if any(app == self.label for app, _ in MigrationRecorder(connection).applied_migrations()):
            migrate(connection)
