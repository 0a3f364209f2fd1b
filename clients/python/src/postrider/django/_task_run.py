"""Finds the task that a message names, and runs one attempt of it."""

import inspect
import re
import sys
import traceback
from annotationlib import Format
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from functools import lru_cache, partial
from typing import Any

from asgiref.sync import async_to_sync, iscoroutinefunction
from django.conf import settings
from django.utils import timezone
from django.utils.module_loading import import_string

from .. import _drivers, _handler, _outcome
from .._message import Received, new_id
from .._relay import log
from .._side_effect import until_timeout
from ._task_api import TaskError, signals, tasks

# In a rolling deploy, an old worker can get a task, or arguments, that only the new code has.
_DEPLOY_DURATION = timedelta(hours=1)
_DEPLOY_DELAY = timedelta(seconds=10)
# How Python and inspect say that arguments do not fit.
_ABOUT_ARGUMENTS = re.compile(r"(keyword|keyword-only|positional|required|values for) argument")

_WORKER_ID = new_id().hex
_EARLIER_WORKER_ID = "unknown"


@dataclass
class TaskCall:
    """The payload of a task's message."""

    task: str
    queue: str
    args: list[Any]
    kwargs: dict[str, Any]


class UnknownTask(LookupError):
    """A dotted path does not name a Task in this process."""


def find_task(path: str) -> Any:
    """Return the Task at a dotted path, and never another callable."""
    names = path.split(".")
    # Importing a script runs it, and so does importing some modules of the standard library.
    if "__main__" in names or names[0] in sys.stdlib_module_names or not all(names):
        raise UnknownTask(f"{path!r} is not in a module that can have tasks")
    try:
        found = import_string(path)
    except ImportError as error:
        raise UnknownTask(f"cannot import the task {path!r}: {error}") from error
    if not _drivers.is_task(found):
        raise UnknownTask(f"{path!r} is not a task")
    return found


def run(backend: Any, message: Received[TaskCall]) -> None:
    task = _task_of(backend, message)
    result = _running_result(task, message)
    signals.task_started.send_robust(type(backend), task_result=result)
    try:
        with _waiting_if_arguments_differ(result, message):
            _handler.call(_call, result)
    except BaseException as error:
        kind = type(error)
        text = "".join(traceback.format_exception(error))
        result.errors.append(TaskError(exception_class_path=f"{kind.__module__}.{kind.__qualname__}", traceback=text))
        is_final = _is_final(error, message)
        _finish(backend, result, tasks.TaskResultStatus.FAILED if is_final else tasks.TaskResultStatus.READY)
        raise
    _finish(backend, result, tasks.TaskResultStatus.SUCCESSFUL)


def _task_of(backend: Any, message: Received[TaskCall]) -> Any:
    try:
        task = find_task(message.data.task)
    except UnknownTask as error:
        _snooze_during_deploy(message, str(error))
        raise
    queue = message.data.queue
    if backend.queues and queue not in backend.queues:  # it was enqueued while QUEUES allowed all names
        queue = tasks.DEFAULT_TASK_QUEUE_NAME
    return replace(task, backend=backend.alias, queue_name=queue, priority=0)


@contextmanager
def _waiting_if_arguments_differ(result: Any, message: Received[TaskCall]) -> Iterator[None]:
    try:
        yield
    except TypeError as error:
        if were_refused(result, error):
            _snooze_during_deploy(message, f"the arguments do not fit the task {message.data.task!r}: {error}")
        raise


def were_refused(result: Any, error: TypeError) -> bool:
    """Whether the task's function has not started, because the arguments do not fit it or its outermost decorator.

    This cannot be known before the call, because a decorator may supply or remove arguments.
    """
    function = result.task.func
    code = getattr(inspect.unwrap(function), "__code__", None)
    if any(frame.f_code is code for frame, _ in traceback.walk_tb(error.__traceback__)):
        return False
    context = [None] if result.task.takes_context else []
    try:
        for inner in True, False:
            signature = inspect.signature(function, follow_wrapped=inner, annotation_format=Format.FORWARDREF)
            signature.bind(*context, *result.args, **result.kwargs)
    except TypeError:
        # A decorator that supplies an argument never fits, and may raise another TypeError after the function has run.
        return bool(_ABOUT_ARGUMENTS.search(str(error)))
    return False


def _snooze_during_deploy(message: Received[TaskCall], problem: str) -> None:
    """Snooze the message if it is so young that a worker with the right code may still come."""
    if message.enqueued_at and datetime.now(UTC) - message.enqueued_at <= _DEPLOY_DURATION:
        _warn_once(problem)
        raise _outcome.AwaitsFunction(_DEPLOY_DELAY, problem)


@lru_cache
def _warn_once(problem: str) -> None:
    log.warning("%s; such messages wait up to an hour for a newer worker to replace this one", problem)


def _running_result(task: Any, message: Received[TaskCall]) -> Any:
    now, enqueued_at = timezone.now(), message.enqueued_at
    if enqueued_at and not settings.USE_TZ:
        enqueued_at = timezone.make_naive(enqueued_at)
    return tasks.TaskResult(
        task=task,
        id=str(message.id),
        status=tasks.TaskResultStatus.RUNNING,
        enqueued_at=enqueued_at,
        started_at=now,
        last_attempted_at=now,
        finished_at=None,
        args=message.data.args,
        kwargs=message.data.kwargs,
        backend=task.backend,
        errors=[],
        worker_ids=[_EARLIER_WORKER_ID] * (message.attempt - 1) + [_WORKER_ID],  # Django counts them as the attempts
    )


def _call(result: Any) -> object:
    context = [tasks.TaskContext(task_result=result)] if result.task.takes_context else []
    if iscoroutinefunction(result.task.func):
        value = async_to_sync(until_timeout)(partial(result.task.acall, *context, *result.args, **result.kwargs))
    else:
        value = result.task.call(*context, *result.args, **result.kwargs)
    object.__setattr__(result, "_return_value", value)  # a TaskResult is frozen
    return value


def _is_final(error: BaseException, message: Received[TaskCall]) -> bool:
    outcome = _outcome.of_function(_outcome.unwrap(error))["outcome"]
    return bool(outcome == "permanent" or (outcome == "error" and message.last_attempt))


def _finish(backend: Any, result: Any, status: object) -> None:
    """A receiver's exception is only logged, because it must not repeat a task that has succeeded."""
    object.__setattr__(result, "status", status)
    if result.is_finished:
        object.__setattr__(result, "finished_at", timezone.now())
    signals.task_finished.send_robust(type(backend), task_result=result)
