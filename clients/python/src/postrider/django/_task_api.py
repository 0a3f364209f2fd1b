"""The names of django.tasks, or of its backport django-tasks."""

from importlib import import_module
from typing import Any

import django
from django.conf import settings
from django.core.exceptions import ImproperlyConfigured

_BACKPORT = "django_tasks"
_BUILT_IN = "django.tasks"


def _package() -> str:
    """A project on Django 6 that still installs the backport has its signal receivers there."""
    has_backport = any(app.partition(".")[0] == _BACKPORT for app in settings.INSTALLED_APPS)
    return _BACKPORT if has_backport or django.VERSION < (6,) else _BUILT_IN


_TOO_OLD = "postrider.django.TaskBackend needs Django 6, or the package django-tasks 0.12 or later"

try:
    tasks: Any = import_module(_package())
except ModuleNotFoundError as error:
    if error.name != _BACKPORT:
        raise
    raise ImproperlyConfigured(_TOO_OLD) from error
if not hasattr(tasks, "task_backends") or not hasattr(tasks.TaskResultStatus, "SUCCESSFUL"):
    raise ImproperlyConfigured(_TOO_OLD)

signals: Any = import_module(".signals", tasks.__name__)
_exceptions: Any = import_module(".exceptions", tasks.__name__)

BaseTaskBackend: Any = import_module(".backends.base", tasks.__name__).BaseTaskBackend
TaskError: Any = import_module(".base", tasks.__name__).TaskError
InvalidTask: Any = _exceptions.InvalidTaskError if tasks.__name__ == _BACKPORT else _exceptions.InvalidTask
