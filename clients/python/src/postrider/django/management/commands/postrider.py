import os
import subprocess
from argparse import REMAINDER, ArgumentParser

from django.core.exceptions import ImproperlyConfigured
from django.core.management.base import BaseCommand, CommandError
from django.db import connections

from postrider import WorkerError, _binary, _django_advice, _django_settings
from postrider.django import database_url

_OTHER_URLS = ("POSTRIDER_DATABASE", "POSTRIDER_DB_FILE", "POSTRIDER_DATABASE_FILE")
# With these flags, a migration is not for the project's outbox, or has its own number of shards.
_OWN_SHARDS = {"--shards", "--inbox-only", "--schema", "--db", "--database"}


class Command(BaseCommand):
    help = "Runs a postrider command, such as status, list or retry, on a database in DATABASES."

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.allow_abbrev = False
        parser.add_argument("--database", default="default", choices=tuple(connections), help="alias in DATABASES")
        parser.add_argument("args", nargs=REMAINDER, help="the command and its flags")

    def handle(self, *args: str, database: str, **options: object) -> None:
        env = {name: value for name, value in os.environ.items() if name not in _OTHER_URLS}
        env |= _django_advice.environment(database, options)
        try:
            env["POSTRIDER_DB"] = database_url(database)  # a flag would show the password in `ps`
            if schema := _django_settings.schema(connections[database]):
                env["POSTRIDER_SCHEMA"] = schema
            command = [_binary.find(None), *_with_shards(args, database)]
            if self._called_from_command_line and os.name == "posix":
                os.execve(command[0], command, env)  # so that signals reach the binary
            code = subprocess.call(command, env=env)
        except (ImproperlyConfigured, OSError, TypeError, ValueError, WorkerError) as error:
            raise CommandError(str(error)) from error
        if code:
            raise CommandError(f"postrider exited with code {code}", returncode=code)


def _with_shards(args: tuple[str, ...], database: str) -> tuple[str, ...]:
    """Give SHARDS to the commands that create tables."""
    shards = _django_settings.shards(connections[database])
    flags = {arg.partition("=")[0] for arg in args}
    if shards and args[:2] in (("migrate", "up"), ("migrate", "print")) and flags.isdisjoint(_OWN_SHARDS):
        return (*args, f"--shards={shards}")
    return args
