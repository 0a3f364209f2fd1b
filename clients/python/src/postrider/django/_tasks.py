"""The backend for django.tasks. Each queue is a topic, with one handler that has no transaction."""

import inspect
import re
from annotationlib import Format
from collections.abc import Mapping, Sequence
from contextlib import nullcontext
from dataclasses import replace
from datetime import datetime, timedelta
from functools import cache, partial
from typing import Any

from django.apps import apps
from django.core import checks
from django.core.exceptions import ImproperlyConfigured
from django.db import DEFAULT_DB_ALIAS, connections, transaction
from django.utils import timezone

from .. import _sync
from .._driver_choice import driver_of
from .._handler import Handler
from .._invalid import TooDeep
from .._message import new_id
from .._topic import Topic
from . import _task_run
from ._task_api import BaseTaskBackend, InvalidTask, signals, tasks
from ._task_run import TaskCall, UnknownTask, find_task

_ROUTE_NAME = re.compile(r"[A-Za-z0-9_.-]{1,63}")
_DEFAULT_OPTIONS = {"inbox_retention": timedelta(days=7)}  # otherwise each task would leave a row forever
_TASK_OPTIONS = ("run_after", "queue_name", "priority", "backend")


class TaskBackend(BaseTaskBackend):
    """Stores tasks in the caller's transaction. postrider_work runs them at least once, without a transaction.

    OPTIONS takes the options of a handler, which apply to each queue, and `database`, an alias in DATABASES.
    By default, a task that raises has 10 attempts.

    A task's arguments are JSON values, without NaN, and with only strings as dict keys. `enqueue` raises TypeError if
    they do not fit the function. With `takes_context`, the result lacks the errors and worker ids of earlier attempts.

    `task_started` and `task_finished` are sent for each attempt. The status is READY if the task will run again. A
    receiver's exception is only logged.
    """

    supports_defer = True
    supports_async_task = True
    supports_get_result = False
    supports_priority = False

    def enqueue(self, task: Any, args: Sequence[object], kwargs: Mapping[str, object]) -> Any:
        """Write the task in the open transaction, or else commit it. Nothing is written if this raises."""
        self.validate_task(task)
        _check_path(task)
        _check_arguments(task, args, kwargs)
        try:
            result = tasks.TaskResult(
                task=task,
                id=str(new_id()),
                status=tasks.TaskResultStatus.READY,
                enqueued_at=timezone.now(),
                started_at=None,
                last_attempted_at=None,
                finished_at=None,
                args=args,
                kwargs=kwargs,
                backend=self.alias,
                errors=[],
                worker_ids=[],
            )
        except RecursionError:
            raise ValueError(f"cannot enqueue {task.module_path}: {TooDeep()}") from None
        call = TaskCall(task.module_path, task.queue_name, result.args, result.kwargs)
        topic = _topic(self._route(task.queue_name))
        message = topic._message(None, call, {"id": result.id, "not_before": _aware(task.run_after)})
        connection = connections[self._database]
        has_transaction = driver_of(connection, is_async=False).is_open()
        with nullcontext() if has_transaction else transaction.atomic(using=connection.alias):
            _sync.enqueue(connection, replace(message, type=task.module_path))  # operators see and filter the type
        signals.task_enqueued.send_robust(type(self), task_result=result)
        return result

    def check(self, **_: object) -> list[checks.CheckMessage]:
        """The app has the other checks, because Django calls this only if something has imported its tasks."""
        if apps.is_installed("postrider.django"):
            return []
        text = f"TASKS[{self.alias!r}] needs Postrider's tables and worker."
        return [checks.Error(text, hint='Add "postrider.django" to INSTALLED_APPS.', id="postrider.E003")]

    @property
    def _database(self) -> str:
        if not isinstance(self.options, Mapping):
            raise self._misconfigured("OPTIONS must be a dict")
        database = self.options.get("database", DEFAULT_DB_ALIAS)
        if not isinstance(database, str) or database not in connections:
            raise self._misconfigured('OPTIONS["database"] must be an alias in DATABASES')
        return database

    def _route(self, queue: str) -> str:
        """Return the name of the queue's topic, route and inbox. Stored messages and progress depend on it."""
        if not self.queues:  # any name is allowed, so a worker cannot have a route for each
            queue = tasks.DEFAULT_TASK_QUEUE_NAME
        name = f"tasks.{queue}" if self.alias == tasks.DEFAULT_TASK_BACKEND_ALIAS else f"tasks.{self.alias}.{queue}"
        if not _ROUTE_NAME.fullmatch(name):
            raise self._misconfigured(
                f"rename the queue or backend, because the route {name!r} "
                'can have only up to 63 letters, digits, "_", "." and "-"'
            )
        return name

    def _handlers(self) -> dict[str, Handler]:
        """Return the handler of each queue."""
        options: dict[str, Any] = {**_DEFAULT_OPTIONS, **self.options}
        options.pop("database", None)
        if "give_up" in options:
            raise self._misconfigured("OPTIONS: tasks cannot have give_up: receive the signal task_finished instead")
        if "cron" in options or "time_zone" in options:
            raise self._misconfigured("OPTIONS: tasks cannot have cron: give it to a handler that enqueues the task")
        if "ignore" in options:
            raise self._misconfigured(
                "OPTIONS: tasks cannot have ignore, because a queue runs all its tasks: remove it"
            )
        handlers: dict[str, Handler] = {}
        for queue in sorted(self.queues or [tasks.DEFAULT_TASK_QUEUE_NAME]):
            route = self._route(queue)
            try:
                handlers[queue] = _topic(route).handle_without_tx(route, **options)(partial(_task_run.run, self))
            except (TypeError, ValueError) as error:
                raise self._misconfigured(f"OPTIONS: {error}") from error
        return handlers

    def _misconfigured(self, problem: str) -> ImproperlyConfigured:
        return ImproperlyConfigured(f"TASKS[{self.alias!r}]: {problem}")


@cache
def _topic(name: str) -> Topic[TaskCall]:
    topic = Topic(name, TaskCall)
    topic._event = replace(topic._event, has_any_type=True)
    return topic


def _check_path(task: Any) -> None:
    """Refuse a task that no worker could find."""
    advice = "define it with @task as the outermost decorator, at the top level of a module that a worker can import"
    try:
        found = find_task(task.module_path)
    except UnknownTask as error:
        raise InvalidTask(f"{error}: {advice}") from error
    if found.func is not task.func:
        raise InvalidTask(f"{task.module_path!r} is another task: {advice}")


def _check_arguments(task: Any, args: Sequence[object], kwargs: Mapping[str, object]) -> None:
    """Refuse a call that every attempt would fail. A decorator may supply arguments, so its own signature counts."""
    signature = inspect.signature(task.func, follow_wrapped=False, annotation_format=Format.FORWARDREF)
    context = [None] if task.takes_context else []
    try:
        if isinstance(kwargs.get("run_after"), datetime | timedelta):
            raise TypeError("the argument run_after is not a JSON value")
        signature.bind(*context, *args, **kwargs)
    except TypeError as error:
        text = f"cannot enqueue {task.module_path}: {error}"
        misplaced = [name for name in _TASK_OPTIONS if name in kwargs and name not in signature.parameters]
        if misplaced:
            text += f". To set that option, write {task.name}.using({misplaced[0]}=...).enqueue(...)"
        raise TypeError(text) from None


def _aware(time: datetime | None) -> datetime | None:
    """Django allows a naive time if USE_TZ is off."""
    if time is None or timezone.is_aware(time):
        return time
    return time.replace(tzinfo=timezone.get_default_timezone())
