from django.apps import AppConfig
from django.db import connections, router
from django.db.backends.signals import connection_created
from django.db.models.signals import post_migrate, pre_migrate

from .._deadlocks import watch_django
from ._flush import flush_after_test


class PostriderConfig(AppConfig):
    name = "postrider.django"
    label = "postrider"

    def ready(self) -> None:
        connection_created.connect(watch_django)
        pre_migrate.connect(self.migrate_if_disabled, sender=self)
        post_migrate.connect(flush_after_test, sender=self)

    def migrate_if_disabled(self, using: str, **_: object) -> None:
        """Without migrations, as in pytest's --no-migrations, Django creates only the tables of models."""
        from django.db.migrations.loader import MigrationLoader

        from ._migration import migrate_if_supported

        if MigrationLoader.migrations_module(self.label)[0] is None and router.allow_migrate(using, self.label):
            migrate_if_supported(connections[using])
