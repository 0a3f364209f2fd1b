"""A Django app with Postrider's migrations and management commands. Add it to INSTALLED_APPS."""

from ._url import database_url

__all__ = ["database_url"]
