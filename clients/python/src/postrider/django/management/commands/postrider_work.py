import logging
import os
import threading
from argparse import ArgumentParser
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from functools import partial
from typing import Any

from django.core.exceptions import ImproperlyConfigured
from django.core.management.base import BaseCommand, CommandError
from django.db import Error, InterfaceError, OperationalError, ProgrammingError, connections, transaction

from postrider import WorkerError, _work
from postrider.django import _advice, _checks, _handlers, database_url

log = logging.getLogger("postrider")

_RECHECK_SECONDS = 5
_JOIN_SECONDS = 1  # a connection attempt can hang, and must not delay the exit


class Command(BaseCommand):
    help = "Runs Postrider handlers until SIGINT or SIGTERM."
    waits = False

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument(
            "worker",
            nargs="+",
            help="dotted path of a dict with name, topics, handler and any options of work(), or of a list of them",
        )
        parser.add_argument("--database", default="default", choices=tuple(connections), help="alias in DATABASES")
        parser.add_argument("--wait", action="store_true", help="wait until the database is reachable and migrated")

    def execute(self, *args: Any, **options: Any) -> Any:
        self.waits = options.get("wait", False)
        return super().execute(*args, **options)

    def check(self, *args: Any, **options: Any) -> None:
        """The checks of some fields and apps use the database, and so can the import of a URLconf."""
        try:
            super().check(*args, **options)
        except (InterfaceError, OperationalError, ProgrammingError) as error:
            if not self.waits:
                raise
            self.stderr.write(f"Skipping the system checks, because the database is not ready: {error}")

    def handle(self, *, worker: str | list[str], database: str, **flags: Any) -> None:
        paths = [worker] if isinstance(worker, str) else worker
        try:
            handlers, options = _handlers.load(paths)
            with ExitStack() as stack:
                if "database_url" not in options and _handlers.own_schema(options) is None:
                    stack.enter_context(_variables(_advice.environment(database, flags)))
                    stack.enter_context(_comparing_tables(database))
                options.setdefault("transaction", partial(transaction.atomic, using=database))
                if "database_url" not in options:
                    options["database_url"] = database_url(database)
                if self.waits:
                    options["wait_for_database"] = True
                self.stdout.write(f"Starting {', '.join(paths)}. Stop it with Ctrl-C.")
                _work.run(*handlers, **options, exit_when_stuck=True)
        except (ImportError, ImproperlyConfigured, TypeError, ValueError, WorkerError) as error:
            raise CommandError(f"{', '.join(paths)}: {error}") from error


@contextmanager
def _variables(values: Mapping[str, str]) -> Iterator[None]:
    """Set environment variables for the relay, which is started again if it dies."""
    added = values.keys() - os.environ.keys()
    os.environ.update({name: values[name] for name in added})
    try:
        yield
    finally:
        for name in added:
            os.environ.pop(name, None)


@contextmanager
def _comparing_tables(database: str) -> Iterator[None]:
    """Log the warnings about the tables once. A thread does it, because the database may be down."""
    ended = threading.Event()

    def compare() -> None:
        while True:
            try:
                for warning in _checks.compare_tables(connections[database]):
                    if not warning.is_silenced():
                        log.warning("%s %s (%s)", warning.msg, warning.hint, warning.id)
                return
            except (InterfaceError, OperationalError):  # the worker reports the outage
                pass
            except (Error, ImproperlyConfigured) as error:
                log.warning("cannot compare the setting POSTRIDER with the tables: %s", error)
                return
            finally:
                connections[database].close()
            if ended.wait(_RECHECK_SECONDS):
                return

    thread = threading.Thread(target=compare, name="postrider-checks", daemon=True)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join(_JOIN_SECONDS)
