"""Finds out whether the application's pool verifies the database server. The relay compares that with its URL."""

import inspect
import ssl
import sys
from collections.abc import Mapping
from typing import Any, Literal
from urllib.parse import parse_qsl, urlsplit

from ._drivers import is_instance
from ._pools import django_connection_behind, is_psycopg_pool, source_of

type DriverTLS = Literal["hidden", "verifies"] | None

_VERIFYING_MODES = ("verify-ca", "verify-full", "verify_ca", "verify_identity")


def of(transaction: Any) -> DriverTLS:
    """Return the protocol's `driver_tls`. The settings cannot be passed on, because an SSLContext hides some."""
    arguments = _driver_arguments(transaction)
    if arguments is None:
        return "hidden"
    return "verifies" if _verifies(arguments) else None


def _driver_arguments(transaction: Any) -> Mapping[str, Any] | None:
    """Return None if a function of the application hides them."""
    if connection := django_connection_behind(transaction):
        return dict(connection.settings_dict["OPTIONS"])
    pool = source_of(transaction)
    if is_instance(pool, "sqlalchemy.pool", "Pool") and inspect.isfunction(pool._creator):
        arguments = inspect.getclosurevars(pool._creator).nonlocals.get("cparams")  # of create_engine
        return None if arguments is None else dict(arguments)
    if is_psycopg_pool(pool) and isinstance(pool.conninfo, str) and not callable(pool.kwargs):
        return {**sys.modules["psycopg.conninfo"].conninfo_to_dict(pool.conninfo), **(pool.kwargs or {})}
    if is_instance(pool, "asyncpg", "Pool"):
        dsn = next(iter(pool._connect_args), None) or ""
        return {**dict(parse_qsl(urlsplit(dsn).query)), **pool._connect_kwargs}
    return None


def _verifies(arguments: Mapping[str, Any]) -> bool:
    option = arguments.get("ssl")
    if isinstance(option, ssl.SSLContext):
        return option.verify_mode != ssl.CERT_NONE
    if isinstance(option, Mapping):  # MySQL's drivers
        return bool(option.get("ca"))
    mode = arguments.get("sslmode") or arguments.get("ssl_mode") or option
    root = arguments.get("sslrootcert")
    has_ca = bool(arguments.get("ssl_ca") or (mode == "require" and root) or root == "system")
    return has_ca or mode is True or str(mode).lower() in _VERIFYING_MODES
