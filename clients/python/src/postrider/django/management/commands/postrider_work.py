import logging
import os
import threading
import traceback
from argparse import ArgumentParser
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from functools import partial
from typing import Any

from django.core.exceptions import ImproperlyConfigured
from django.core.management.base import BaseCommand, CommandError
from django.db import Error, InterfaceError, OperationalError, ProgrammingError, connections, transaction

from postrider import Handler, WorkerError, _django_advice, _work
from postrider.django import _checks, _handlers, _reload, database_url

log = logging.getLogger("postrider")

_RECHECK_SECONDS = 5
_JOIN_SECONDS = 1  # a connection attempt can hang, and must not delay the exit
_IN_TRANSACTION = (
    "a worker cannot see the messages of an open transaction, such as that of a TestCase: "
    "call postrider.testing.drain(connection, *find_handlers()), or use a TransactionTestCase"
)


class Command(BaseCommand):
    help = "Runs Postrider handlers and tasks until SIGINT or SIGTERM: all of the project, or the paths and queues."
    waits = False

    def add_arguments(self, parser: ArgumentParser) -> None:
        parser.add_argument(
            "worker",
            nargs="*",
            metavar="path",
            help="dotted path of a module with handlers, of a handler or its dict, or of a list of them",
        )
        parser.add_argument("--queue", action="append", help="run the tasks of this queue; can be repeated")
        parser.add_argument("--database", default="default", choices=tuple(connections), help="alias in DATABASES")
        parser.add_argument("--wait", action="store_true", help="wait until the database is reachable and migrated")
        mode = parser.add_mutually_exclusive_group()
        mode.add_argument("--once", action="store_true", help="exit when nothing is due")
        mode.add_argument("--reload", action="store_true", help="restart when a Python file changes; for development")

    def execute(self, *args: Any, **options: Any) -> Any:
        self.waits = options.get("wait", False)
        if not options.get("reload"):
            return super().execute(*args, **options)
        if not self._called_from_command_line:
            raise CommandError("--reload repeats the command line, so it does not work with call_command")
        if _reload.is_supervised():
            _reload.stop_with_supervisor()
            return super().execute(*args, **options)
        return _reload.supervise(self.stderr.write)

    def check(self, *args: Any, **options: Any) -> None:
        """The checks of some fields and apps use the database, and so can the import of a URLconf."""
        try:
            super().check(*args, **options)
        except (InterfaceError, OperationalError, ProgrammingError) as error:
            if not self.waits:
                raise
            self.stderr.write(f"Skipping the system checks, because the database is not ready: {error}")

    def handle(self, *, worker: str | list[str], database: str, **flags: Any) -> None:
        paths, queues = _as_list(worker), _as_list(flags.get("queue"))
        if flags.get("once") and connections[database].in_atomic_block:
            raise CommandError(_IN_TRANSACTION)
        try:
            entries = _handlers.select(paths, queues, database)
            handlers, options = _handlers.arguments(entries)
            with ExitStack() as stack:
                if "database_url" not in options and _handlers.own_schema(options) is None:
                    stack.enter_context(_variables(_django_advice.environment(database, flags)))
                    stack.enter_context(_comparing_tables(database))
                options.setdefault("transaction", partial(transaction.atomic, using=database))
                if "database_url" not in options:
                    options["database_url"] = database_url(database)
                if self.waits:
                    options["wait_for_database"] = True
                if flags.get("once"):
                    options["once"] = True
                routes = (str(given.name if isinstance(given, Handler) else given.get("name")) for given in handlers)
                names = paths if paths and not queues else dict.fromkeys(routes)
                self.stdout.write(f"Starting {', '.join(names)}. Stop it with Ctrl-C.")
                _work.run(*handlers, **options, exit_when_stuck=True)
        except (ImportError, ImproperlyConfigured, TypeError, ValueError, WorkerError) as error:
            raise CommandError(_describe(error, paths)) from error


def _as_list(value: str | list[str] | None) -> list[str]:
    """call_command passes a keyword as it is."""
    return [value] if isinstance(value, str) else list(value or [])


def _describe(error: Exception, paths: list[str]) -> str:
    """If importing a module has failed, say where: Django prints no traceback for a CommandError."""
    text = f"{', '.join(paths)}: {error}" if paths else str(error)
    imports = [frame for frame in traceback.extract_tb(error.__traceback__) if frame.name == "<module>"]
    return f"{text} (in {imports[-1].filename}, line {imports[-1].lineno})" if imports else text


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
    """Log the warnings about the database once. A thread does it, because the database may be down."""
    ended = threading.Event()

    def compare() -> None:
        while True:
            try:
                connection = connections[database]
                for warning in *_checks.check_transaction_mode(connection), *_checks.compare_tables(connection):
                    if not warning.is_silenced():
                        log.warning("%s %s (%s)", warning.msg, warning.hint, warning.id)
                return
            except InterfaceError, OperationalError:  # the worker reports the outage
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
