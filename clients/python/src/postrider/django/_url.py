"""Translates an entry of DATABASES into a URL for the relay."""

import os
from typing import Any
from urllib.parse import quote, urlencode

from .._drivers import check_database

# Options of Django, of the driver, or for tuning libpq. The relay gets all others, so none about security is lost.
_CLIENT_OPTIONS = {
    *("pool", "isolation_level", "server_side_binding", "assume_role", "cursor_factory", "connection_factory"),
    *("context", "prepare_threshold", "client_encoding", "fallback_application_name", "tcp_user_timeout"),
    *("keepalives", "keepalives_idle", "keepalives_interval", "keepalives_count"),
    *("charset", "collation", "init_command", "sql_mode", "use_unicode", "conv", "client_flag", "autocommit"),
    *("read_timeout", "write_timeout", "compress", "local_infile", "multi_statements"),
}
_LIBPQ_NAMES = {"NAME": "dbname", "USER": "user", "PASSWORD": "password", "HOST": "host", "PORT": "port"}


def database_url(using: str = "default") -> str:
    """Return the URL of a database in Django's settings, for `postrider.work`. It includes the password."""
    from django.db import connections

    connection = connections[using]
    check_database(connection.vendor)
    settings = connection.settings_dict
    basics = {name: settings[key] for key, name in _LIBPQ_NAMES.items() if settings.get(key)}
    options = {k: v for k, v in settings["OPTIONS"].items() if k not in _CLIENT_OPTIONS and v is not None}
    if connection.vendor == "mysql":
        return _mysql_url(basics | options)
    if role := settings["OPTIONS"].get("assume_role"):
        options["role"] = role
    return _url("postgres", options | basics)


def _mysql_url(options: dict[str, Any]) -> str:
    if "read_default_file" in options:
        raise _untranslatable("read_default_file")
    if "database" in options:
        options["dbname"] = options.pop("database")
    if options.setdefault("host", "localhost").startswith("/"):
        options |= {"socket": options["host"], "host": "localhost"}
    if isinstance(options.get("ssl"), dict) and (ssl := options.pop("ssl")):
        if ssl.keys() - {"ca", "cert", "key"}:
            raise _untranslatable("ssl")
        options |= {f"ssl-{name}": path for name, path in ssl.items()}
        options.setdefault("ssl_mode", "VERIFY_IDENTITY" if "ca" in ssl else "REQUIRED")
    return _url("mysql", options)


def _url(scheme: str, options: dict[str, Any]) -> str:
    for name, value in options.items():
        if not isinstance(value, str | int | os.PathLike):
            raise _untranslatable(name)
    texts = {name: str(value).lower() if isinstance(value, bool) else str(value) for name, value in options.items()}
    user, password, database = (quote(texts.pop(name, ""), safe="") for name in ("user", "password", "dbname"))
    authority = f"{user}:{password}@" if password else user and f"{user}@"
    if texts.get("host") and not {"/", ","} & set(texts["host"]):  # sockets and lists of hosts stay parameters
        host, port = texts.pop("host"), texts.pop("port", "")
        authority += (f"[{host}]" if ":" in host else host) + (port and f":{port}")
    return f"{scheme}://{authority}/{database}?{urlencode(texts, quote_via=quote)}".removesuffix("?")


def _untranslatable(option: str) -> ValueError:
    return ValueError(f"OPTIONS[{option!r}] in DATABASES has no equivalent in a URL: give the worker a database_url")
