"""Translates an entry of Django's DATABASES into a URL for the relay."""

import os
from typing import Any
from urllib.parse import quote, unquote, urlencode, urlsplit

from ._drivers import check_database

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
    if connection.vendor == "sqlite":
        return _sqlite_url(connection)
    basics = {name: settings[key] for key, name in _LIBPQ_NAMES.items() if settings.get(key)}
    options = {k: v for k, v in settings["OPTIONS"].items() if k not in _CLIENT_OPTIONS and v is not None}
    if connection.vendor == "mysql":
        return _mysql_url(basics | options, driver=connection.Database.__name__)
    if role := settings["OPTIONS"].get("assume_role"):
        options["role"] = role
    return _url("postgres", options | basics)


def _sqlite_url(connection: Any) -> str:
    path = os.fspath(connection.settings_dict["NAME"])
    if connection.is_in_memory_db() or not path:
        raise ValueError(
            "this SQLite database is in memory, so no other process can open it: in a test, call "
            'postrider.testing.drain, or give it a file with "TEST": {"NAME": "test.sqlite3"} in DATABASES'
        )
    if path.startswith("file:"):  # https://www.sqlite.org/uri.html
        path = unquote(urlsplit(path).path)
    return f"sqlite:{os.path.abspath(path)}"


def _mysql_url(options: dict[str, Any], driver: str) -> str:
    if "read_default_file" in options:
        raise _untranslatable("read_default_file")
    if "database" in options:
        options["dbname"] = options.pop("database")
    if options.setdefault("host", "localhost").startswith("/"):
        options |= {"socket": options["host"], "host": "localhost"}
    return _url("mysql", _with_mysql_tls(options, driver))


def _with_mysql_tls(options: dict[str, Any], driver: str) -> dict[str, Any]:
    """Spell out what the driver verifies. Given only a CA, the relay would also check the host name.

    mysqlclient does so only with ssl_mode=VERIFY_IDENTITY, and takes ssl=True for REQUIRED (its _mysql.c).
    PyMySQL does so with ssl={"ca": …}, unless check_hostname is false (its _create_ssl_ctx). With ssl_ca,
    it and Connector/Python need ssl_verify_identity. A CA is always checked.
    """
    options = dict(options)
    ssl = options.pop("ssl", None)
    if ssl is True:
        options.setdefault("ssl_mode", "REQUIRED")
    elif isinstance(ssl, dict) and ssl:
        if ssl.keys() - {"ca", "cert", "key", "check_hostname"}:
            raise _untranslatable("ssl")
        files = {name: path for name, path in ssl.items() if name != "check_hostname" and path is not None}
        options |= {f"ssl-{name}": path for name, path in files.items()}
        checks_host = ssl.get("check_hostname", driver == "pymysql")
        with_ca = "VERIFY_IDENTITY" if checks_host else "VERIFY_CA"
        options.setdefault("ssl_mode", with_ca if "ca" in files else "REQUIRED")
    elif ssl not in (None, {}):
        options["ssl"] = ssl
    if "ssl_ca" in options and not options.get("ssl_disabled"):
        options.setdefault("ssl_mode", "VERIFY_IDENTITY" if options.get("ssl_verify_identity") else "VERIFY_CA")
    return options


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
