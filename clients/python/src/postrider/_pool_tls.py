"""Refuses a worker whose pool verifies the database server, while the relay's URL says nothing about TLS."""

import inspect
import os
import re
import ssl
import sys
from collections.abc import Mapping
from typing import Any
from urllib.parse import parse_qsl, urlsplit

from ._drivers import is_instance
from ._pools import django_connection_behind, pool_behind

_VERIFYING_MODES = ("verify-ca", "verify-full", "verify_ca", "verify_identity")
# A parameter that chooses how the relay protects its connection, or a socket. A certificate alone chooses nothing.
_HAS_CHOSEN = re.compile(
    r"[?&](ssl|tls)(?![-_]?(rootcert|cert|key))|[?&]\w*socket=|([?&]host=|@)(/|%2F)", re.IGNORECASE
)


def check(transaction: Any, database_url: str) -> None:
    """The relay cannot take the settings over, because an SSLContext does not reveal all of them."""
    is_postgres = database_url.startswith("postgres")
    if _HAS_CHOSEN.search(database_url) or (is_postgres and os.environ.get("PGSSLMODE")):
        return
    if _verifies(_driver_arguments(transaction)):
        verify, skip = "ssl-mode=VERIFY_IDENTITY&ssl-ca=FILE", "ssl-mode=REQUIRED"
        if is_postgres:
            verify, skip = "sslmode=verify-full&sslrootcert=FILE", "sslmode=require"
        raise TypeError(
            "the connections of `transaction` verify the database server, but the relay would not: "
            f"add {verify} to database_url, or {skip} to accept any certificate"
        )


def _driver_arguments(transaction: Any) -> Mapping[str, Any]:
    if connection := django_connection_behind(transaction):
        return dict(connection.settings_dict["OPTIONS"])
    pool: Any = getattr(pool_behind(transaction), "identity", None)
    if is_instance(pool, "sqlalchemy.pool", "Pool") and inspect.isfunction(pool._creator):
        return dict(inspect.getclosurevars(pool._creator).nonlocals.get("cparams", {}))  # of create_engine
    if isinstance(conninfo := getattr(pool, "conninfo", None), str):  # psycopg's; both can also be functions
        arguments = pool.kwargs if isinstance(pool.kwargs, Mapping) else {}
        return {**sys.modules["psycopg.conninfo"].conninfo_to_dict(conninfo), **arguments}
    dsn = next(iter(getattr(pool, "_connect_args", ())), None) or ""  # asyncpg's
    return {**dict(parse_qsl(urlsplit(dsn).query)), **getattr(pool, "_connect_kwargs", {})}


def _verifies(arguments: Mapping[str, Any]) -> bool:
    option = arguments.get("ssl")
    if isinstance(option, ssl.SSLContext):
        return option.verify_mode != ssl.CERT_NONE
    if isinstance(option, Mapping):  # MySQL's drivers
        return bool(option.get("ca"))
    mode = arguments.get("sslmode") or arguments.get("ssl_mode") or option
    has_ca = bool(arguments.get("ssl_ca") or (mode == "require" and arguments.get("sslrootcert")))
    return has_ca or mode is True or str(mode).lower() in _VERIFYING_MODES
