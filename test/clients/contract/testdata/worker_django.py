"""The worker for Django: `postrider_work`, with Django's pool on PostgreSQL."""

import os
import sys
import tempfile
import threading
from functools import partial
from types import SimpleNamespace
from typing import Any
from urllib.parse import unquote, urlsplit

import common
import django
from common import DESCRIPTION, MYSQL
from django.conf import settings
from django.core.management import call_command
from django.db import connection, transaction
from django.utils import timezone, translation

import postrider


def database() -> dict[str, Any]:
    url = urlsplit(common.URL)
    if url.scheme == "sqlite":
        return {"ENGINE": "django.db.backends.sqlite3", "NAME": url.path, "OPTIONS": {"transaction_mode": "IMMEDIATE"}}
    pool = {} if DESCRIPTION["framework"] else {"pool": {"min_size": 0, "max_size": DESCRIPTION["pool"]}}
    return {
        "ENGINE": "django.db.backends." + ("mysql" if MYSQL else "postgresql"),
        "NAME": url.path[1:],
        "USER": url.username,
        "PASSWORD": unquote(url.password or ""),
        "HOST": url.hostname,
        "PORT": url.port,
        "CONN_HEALTH_CHECKS": DESCRIPTION["pings"],
        "OPTIONS": {} if MYSQL else {"sslmode": "disable", **pool},
    }


def execute(*statement: object) -> None:
    with connection.cursor() as cursor:
        cursor.execute(*statement)


def query() -> None:
    """Do what a request does."""
    try:
        execute("SELECT 1")
    finally:
        connection.close()


def borrow() -> Any:
    connection.pool.open()  # Django does so at its first connection
    return connection.pool.connection()


def report_context(message: postrider.Received) -> None:
    """Django keeps its language and time zone outside the context of sync code."""
    active = (translation.get_language(), timezone.get_current_timezone_name())
    seen = common.value.get() if active == ("en-us", "UTC") else "/".join(active)
    if DESCRIPTION["framework"]:
        with connection.cursor() as cursor:
            cursor.execute("SELECT current_setting('shop.tenant', true)")
            seen = cursor.fetchone()[0] or seen
            cursor.execute("SET shop.tenant = 'leaked by SET'")
    common.report_context(message, seen)
    translation.activate("de")
    timezone.activate("Europe/Berlin")


def handle(name: str, _tx: object, messages: list[postrider.Received]) -> None:
    for message in messages:
        take_steps(name, message)


def take_steps(name: str, message: postrider.Received) -> None:
    with common.steps(name, message) as steps:
        for do, arg in steps:
            match do:
                case "insert":
                    execute(common.INSERT, (name, message.key, common.payload_of(message).n))
                case "execute":
                    execute(arg)
                case "stream":
                    connection.cursor().executemany("SELECT %s", common.rows_after(arg))
                case "commit":
                    transaction.commit()
                case "pool":
                    with connection.pool.connection() as second:
                        second.execute("SELECT 1")
                case "context":
                    report_context(message)
                case _:
                    common.take_step(do, arg, message)


def task_backends() -> dict[str, Any]:
    """Options belong to a backend, so each handler gets one, with its name as the alias."""
    return {
        h["name"]: {"BACKEND": "postrider.django.TaskBackend", "OPTIONS": common.settings_of(h)}
        for h in DESCRIPTION["handlers"]
        if h["kind"] == "task"
    }


def take_steps_in_task(context: Any, key: str, payload: dict[str, Any]) -> None:
    result = context.task_result
    message: Any = SimpleNamespace(
        id=result.id,
        key=key,
        data=common.decode(payload),
        attempt=context.attempt,
        enqueued_at=result.enqueued_at,
        topic="",
        type="",
        headers={},
        last_attempt=False,
    )
    common.report_receipts({"name": result.backend, "event": ""}, [message])
    take_steps(result.backend, message)


def declare_task(backend: str) -> None:
    """A task cannot be in __main__, so it gets the module that ../tasks_test.go names."""
    from django_tasks import task

    declared = task(backend=backend, takes_context=True)(take_steps_in_task)
    sys.modules["shop"] = SimpleNamespace(take_steps_in_task=declared)


def configure_typed_handlers() -> None:
    """They have no dict for options. Those come from the settings, and the binary from the PATH."""
    options = common.options()
    folder = tempfile.mkdtemp(dir=DESCRIPTION["gates"])
    os.symlink(options.pop("binary"), os.path.join(folder, "postrider"))
    os.environ["PATH"] = folder + os.pathsep + os.environ["PATH"]
    settings.POSTRIDER = {"WORKER": {name: value for name, value in options.items() if value}}


def work(workers: dict[str, Any], stop: threading.Event | None = None) -> None:
    """Run the command, which imports each handler by its dotted path."""
    for name, worker in workers.items():
        globals()[name] = worker | {"stop": stop} if stop else worker
    flags = ["--wait"] if DESCRIPTION["wait"] else []
    if settings.TASKS:
        flags += ["--queue", "default"]
    call_command("postrider_work", *(f"__main__.{name}" for name in workers), *flags)


with common.application():
    if MYSQL:
        import pymysql

        pymysql.install_as_MySQLdb()
    settings.configure(
        INSTALLED_APPS=["postrider.django"], DATABASES={"default": database()}, TASKS=task_backends(), TIME_ZONE="UTC"
    )
    django.setup()
    if settings.TASKS:
        declare_task(next(iter(settings.TASKS)))
    common.obey_commands(borrow, query)
    handlers = list(enumerate(common.handlers(handle)))
    if DESCRIPTION["separate"]:
        common.run_separately([partial(work, {f"WORKER_{i}": h | common.options(i)}) for i, h in handlers])
    elif DESCRIPTION["handlers"][0]["kind"]:
        configure_typed_handlers()
        work({f"WORKER_{i}": h for i, h in handlers})
    else:
        work({f"WORKER_{i}": h | common.options() for i, h in handlers})
