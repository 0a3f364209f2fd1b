"""Spells the management commands that errors and the binary suggest in a Django project."""

import os
import shlex
import sys
from collections.abc import Mapping
from typing import Any

from . import _missing_tables


def command(name: str, using: str, options: Mapping[str, Any] | None = None) -> str:
    """Return a management command for the same settings and database. `options` are those of the running command."""
    words = [*_program(), name]
    for option in ("settings", "pythonpath"):
        if options and options.get(option):
            words += [f"--{option}", options[option]]
    if using != "default":
        words += ["--database", using]
    return shlex.join(words)


def _program() -> list[str]:
    script = sys.argv[0] if sys.argv else ""
    if os.path.basename(script) == "manage.py":
        return ["python", script]
    if os.path.basename(script) == "django-admin" or script.endswith(os.path.join("django", "__main__.py")):
        return ["python", "-m", "django"]
    return ["python", "manage.py"]


def environment(using: str, options: Mapping[str, Any]) -> dict[str, str]:
    """Return the variables that make the binary suggest management commands."""
    return {
        "POSTRIDER_CALLER_PROGRAM": command("postrider", using, options),
        "POSTRIDER_CALLER_MIGRATE": command("migrate", using, options),
        "POSTRIDER_CALLER_WORK": command("postrider_work", using, options),
    }


def explain_missing_tables(error: Exception, using: str) -> None:
    """Add the next step to the text of a database error. Its type and code stay, for those who catch it."""
    from django.apps import apps

    if not _missing_tables.is_missing_object(error):
        return
    step = f"run `{command('migrate', using)}`"
    if not apps.is_installed("postrider.django"):
        step = f'add "postrider.django" to INSTALLED_APPS, and {step}'
    if error.args:
        error.args = (*error.args[:-1], f"{error.args[-1]}\n{_missing_tables.PROBLEM}: {step}")
