"""Reads POSTRIDER in Django's settings. Importing this does not import Django."""

import re
import sys
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import partial
from typing import Any
from urllib.parse import unquote, urlsplit

from ._django_url import database_url as url_of
from ._pools import django_connection_behind

DEFAULT_SCHEMA = "postrider"
KEYS = ("SCHEMA", "SHARDS")

_MAX_SHARDS = 64
_MAX_SCHEMA_BYTES = 63
_DOLLAR_QUOTE = re.compile(r"[$][a-z]+[$]")


def given() -> Mapping[str, Any]:
    """Return the setting. Anything but a dict is ignored, because a project may use the name for its own purpose."""
    value = setting("POSTRIDER", None)
    return value if isinstance(value, Mapping) else {}


def setting(name: str, default: object) -> object:
    """Return one of Django's settings. A process that does not use Django gets the default."""
    conf = sys.modules.get("django.conf")
    return getattr(conf.settings, name, default) if conf and conf.settings.configured else default


def problem(key: str) -> str | None:
    """Say what is wrong with the value of a key."""
    value = given().get(key)
    if value is None:
        return None
    if key == "SHARDS" and (type(value) is not int or not 1 <= value <= _MAX_SHARDS):
        return f'POSTRIDER["SHARDS"] is {value!r}, but must be an int from 1 to {_MAX_SHARDS}.'
    if key == "SCHEMA" and not _is_schema_name(value):
        return (
            f'POSTRIDER["SCHEMA"] is {value!r}, but must be a name of 1 to {_MAX_SCHEMA_BYTES} bytes, '
            "without the prefix pg_, a dollar-quote tag or surrounding whitespace."
        )
    return None


def _is_schema_name(name: object) -> bool:
    if not isinstance(name, str) or not name.isprintable() or name != name.strip():
        return False
    return (
        1 <= len(name.encode()) <= _MAX_SCHEMA_BYTES and not name.startswith("pg_") and not _DOLLAR_QUOTE.search(name)
    )


def _valid(key: str) -> Any:
    """Never fall back to the default: a message would go to tables that no worker reads."""
    if text := problem(key):
        from django.core.exceptions import ImproperlyConfigured

        raise ImproperlyConfigured(text)
    return given().get(key)


def shards(connection: Any) -> int | None:
    """Return the number of shards for new tables, if it is set. SQLite has one writer, so it needs only one."""
    number: int | None = None if connection.vendor == "sqlite" else _valid("SHARDS")
    return number


def schema(connection: Any) -> str | None:
    """Return the schema for a connection of Django, if it is set. Only PostgreSQL has schemas."""
    return _valid("SCHEMA") if connection.vendor == "postgresql" else None


def has_databases() -> bool:
    """Whether this process is a Django project with a database."""
    if "django.db" not in sys.modules or not sys.modules["django.conf"].settings.configured:
        return False
    databases = sys.modules["django.db"].connections.settings.values()
    return any(database["ENGINE"] != "django.db.backends.dummy" for database in databases)


def transaction_for(database_url: str) -> Callable[[], Any] | None:
    """Return Django's `atomic` for the database of the URL, if the project has it."""
    if not has_databases():
        return None
    from django.core.exceptions import ImproperlyConfigured
    from django.db import connections
    from django.db.transaction import atomic

    urls = {}
    for alias in connections:
        with suppress(ImproperlyConfigured, TypeError, ValueError):  # this database has no URL
            urls[alias] = url_of(alias)
    matches = [alias for alias, url in urls.items() if url == database_url]
    matches = matches or [alias for alias, url in urls.items() if _is_same_database(url, database_url)]
    return partial(atomic, using=matches[0]) if matches else None


def _is_same_database(one: str, other: str) -> bool:
    try:
        places = [(url.hostname, url.port, unquote(url.path)) for url in (urlsplit(one), urlsplit(other))]
    except AttributeError, ValueError:  # not a URL with one host
        return False
    return places[0] == places[1] and places[0][0] is not None


def schema_of_worker(transaction: object, database_url: object) -> str | None:
    """Return the setting's schema if a worker uses Django's transactions or one of its databases."""
    if "django.db" not in sys.modules:
        return None
    from django.core.exceptions import ImproperlyConfigured
    from django.db import connections

    if connection := django_connection_behind(transaction):
        return schema(connection)
    if given().get("SCHEMA") is None:
        return None
    for alias in connections:
        try:
            if url_of(alias) == database_url:
                return schema(connections[alias])
        except ImproperlyConfigured, TypeError, ValueError:  # this database has no URL
            continue
    return None
