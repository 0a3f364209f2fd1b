import os
import subprocess
from argparse import REMAINDER, ArgumentParser

from django.core.management.base import BaseCommand, CommandError
from django.db import connections

from postrider import WorkerError, _binary
from postrider.django import database_url

_OTHER_URLS = ("POSTRIDER_DATABASE", "POSTRIDER_DB_FILE", "POSTRIDER_DATABASE_FILE")


class Command(BaseCommand):
    help = "Runs a postrider command, such as status, list or retry, on a database in DATABASES."

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.allow_abbrev = False
        parser.add_argument("--database", default="default", choices=tuple(connections), help="alias in DATABASES")
        parser.add_argument("args", nargs=REMAINDER, help="the command and its flags")

    def handle(self, *args: str, database: str, **_: object) -> None:
        env = {name: value for name, value in os.environ.items() if name not in _OTHER_URLS}
        try:
            env["POSTRIDER_DB"] = database_url(database)  # a flag would show the password in `ps`
            command = [_binary.find(None), *args]
            if self._called_from_command_line and os.name == "posix":
                os.execve(command[0], command, env)  # so that signals reach the binary
            code = subprocess.call(command, env=env)
        except (OSError, TypeError, ValueError, WorkerError) as error:
            raise CommandError(str(error)) from error
        if code:
            raise CommandError(f"postrider exited with code {code}", returncode=code)
