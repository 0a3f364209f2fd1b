from argparse import ArgumentParser
from collections.abc import Mapping
from functools import partial
from inspect import iscoroutinefunction
from typing import Any

from django.core.management.base import BaseCommand, CommandError
from django.db import connections, transaction
from django.utils.module_loading import import_string

from postrider import WorkerError, work
from postrider.django import database_url


class Command(BaseCommand):
    help = "Runs a Postrider handler until SIGINT or SIGTERM."

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument("worker", help="dotted path of a dict with name, topics, handler and any options of work()")
        parser.add_argument("--database", default="default", choices=tuple(connections), help="alias in DATABASES")

    def handle(self, *, worker: str, database: str, **_: object) -> None:
        try:
            given = import_string(worker)
            if not isinstance(given, Mapping):
                raise TypeError('expected a dict, such as {"name": "billing", "topics": ["orders"], "handler": bill}')
            if iscoroutinefunction(given.get("handler")):
                raise TypeError("Django's transactions need a sync handler: use `def`, and call async_to_sync in it")
            arguments: dict[str, Any] = {"transaction": partial(transaction.atomic, using=database), **given}
            if "database_url" not in arguments:
                arguments["database_url"] = database_url(database)
            self.stdout.write(f"Starting {worker}. Stop it with Ctrl-C.")
            work(**arguments)
        except (ImportError, TypeError, ValueError, WorkerError) as error:
            raise CommandError(f"{worker}: {error}") from error
