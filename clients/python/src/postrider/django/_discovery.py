"""Finds the handlers of installed apps, and those of the task backends."""

import inspect
import linecache
import pkgutil
import re
import sys
import traceback
from collections.abc import Iterable, Iterator, Mapping
from importlib import import_module
from pathlib import Path
from types import FunctionType, LazyImportType, ModuleType
from typing import TYPE_CHECKING, Any

from .._handler import Handler
from .._options import Given
from .._relay import log

if TYPE_CHECKING:
    from ._tasks import TaskBackend

# A handler, and where it was found.
Entry = tuple[str, Given]

_NOT_IMPORTED = ("__main__", "conftest", "tests")
_DECORATOR = re.compile(r"\s*@[\w.]+\.handle(_without_tx|_batch)?\(")


def find_handlers(using: str = "default") -> list[Handler | Mapping[str, Any]]:
    """Return what postrider_work runs on a database without further arguments, for `postrider.testing.drain`.

    These are the handlers in the modules `handlers`, `models` and `tasks` of each installed app, and one for each queue
    of the task backends. In a package `handlers`, all submodules are imported except `tests`, `test_*`, `conftest` and
    `__main__`.
    """
    return [handler for _, handler in unique([*of_apps(), *of_queues(using)])]


def of_apps() -> Iterator[Entry]:
    from django.apps import apps
    from django.utils.module_loading import module_has_submodule

    for app in apps.get_app_configs():
        if app.name.startswith("django."):
            continue
        if module_has_submodule(app.module, "handlers"):
            yield from of_module(import_module(f"{app.name}.handlers"))
        if app.models_module:
            yield from of_module(app.models_module)
        if module_has_submodule(app.module, "tasks"):
            yield from _of_tasks(f"{app.name}.tasks")


def _of_tasks(name: str) -> Iterator[Entry]:
    """Many reusable apps have such a module for a task queue that the project has not installed."""
    try:
        module = import_module(name)
    except ModuleNotFoundError as error:
        _skip_unless_needed(name, error)
    else:
        yield from of_module(module)


def _skip_unless_needed(path: str, error: Exception) -> None:
    """Raise the error of an import if it has hit a module that declares handlers, or if the app's own name is wrong."""
    files = {frame.filename for frame in traceback.extract_tb(error.__traceback__) if frame.name == "<module>"}
    declares_handlers = any(_DECORATOR.match(line) for file in files for line in linecache.getlines(file))
    package = path.partition(".")[0]
    is_misspelled = not files and isinstance(error, ImportError) and str(error.name).partition(".")[0] == package
    if declares_handlers or is_misspelled:
        raise error
    log.warning("cannot look for handlers in %s: %s", path, error)


def _is_application(name: str) -> bool:
    """Whether this part of a module's name is not that of a test or a script."""
    return name not in _NOT_IMPORTED and not name.startswith("test_")


def _import_submodules(package: ModuleType) -> None:
    folders = list(getattr(package, "__path__", []))
    names = {module.name for module in pkgutil.iter_modules(folders)}
    names.update(file.parent.name for folder in folders for file in Path(folder).glob("*/*.py"))  # without __init__.py
    for name in sorted(names):
        if name.isidentifier() and _is_application(name):
            _import_submodules(import_module(f"{package.__name__}.{name}"))


def of_module(module: ModuleType) -> Iterator[Entry]:
    """Return the handlers among its globals, and among those of the submodules that have been imported.

    In a package `handlers`, this imports them first.
    """
    if "handlers" in module.__name__.split("."):
        _import_submodules(module)
    for source in _with_submodules(module):
        for name, value in _globals_of(source):
            path = f"{source.__name__}.{name}"
            if _is_hidden_handler(value):
                raise TypeError(f"{path} would never run: make the decorator of its Topic the outermost one")
            if _is_handler(value):
                yield path, value
            elif type(value) in (list, tuple):
                yield from ((f"{path}[{index}]", item) for index, item in enumerate(value) if _is_handler(item))


def _with_submodules(module: ModuleType) -> Iterator[ModuleType]:
    """This includes those that a lazy import loads while the caller reads an earlier one."""
    yield module
    seen: set[str] = set()
    while names := sorted(name for name in sys.modules.copy().keys() - seen if name.startswith(f"{module.__name__}.")):
        seen.update(names)
        yield from filter(None, map(sys.modules.get, names))


def _globals_of(module: ModuleType) -> Iterator[tuple[str, Any]]:
    """Only resolving a lazy import shows whether it is a handler. It may also be of a library that a worker lacks."""
    for name, value in vars(module).copy().items():
        if type(value) is LazyImportType:
            try:
                value = getattr(module, name)
            except Exception as error:
                _skip_unless_needed(f"{module.__name__}.{name}", error)
                continue
        yield name, value


def refuse_others(found: Iterable[Entry]) -> None:
    """Raise ValueError if another imported module has a handler that would not run. Tests may have their own."""
    running = [given for _, given in found if isinstance(given, Handler)]
    names = {handler.name for handler in running}
    taken = set(map(_subscription, running))
    loaded = list(_loaded_handlers())
    for path, handler in loaded:
        if _subscription(handler) in taken:
            continue
        advice = "import it in the module `handlers` of an installed app"
        if handler.name in names:
            raise ValueError(f"{path} is part of the route {handler.name!r}, but would not run: {advice}")
        is_consumer = any(_is_passed_to_once(where) for where, other in loaded if other is handler)
        if not is_consumer and all(map(_is_application, path.split(".")[:-1])):
            raise ValueError(
                f"the handler {path} would not run: {advice}, as with `from {' import '.join(path.rsplit('.', 1))}`. "
                "If another worker runs it, pass this one's dotted paths and queues. "
                "If only once() does, remove its decorator, and get the data with its topic's decode()"
            )


def _is_passed_to_once(path: str) -> bool:
    """Such a handler gets its messages from a webhook or a broker."""
    module, _, name = path.rpartition(".")
    source = "".join(linecache.getlines(getattr(sys.modules[module], "__file__", None) or ""))
    return bool(re.search(rf"\bonce\((?:[^()]|\([^()]*\))*?\b{re.escape(name)}[,\s)]", source))


def _subscription(handler: Handler) -> tuple[str, str, str]:
    event = handler._declaration.event
    return handler.name, event.topic, event.type


def _loaded_handlers() -> Iterator[tuple[str, Handler]]:
    for module_name, module in sys.modules.copy().items():
        if type(module) is ModuleType:  # a lazy module would load itself
            for name, value in vars(module).copy().items():
                if issubclass(type(value), Handler):
                    yield f"{module_name}.{name}", value


def _is_handler(value: Any) -> bool:
    """This avoids isinstance, which would evaluate Django's lazy objects."""
    if issubclass(type(value), dict):
        return "topics" in value and "handler" in value
    return issubclass(type(value), Handler)


def _is_hidden_handler(value: Any) -> bool:
    return type(value) is FunctionType and _is_handler(inspect.unwrap(value, stop=_is_handler))


def of_queues(using: str, names: Iterable[str] | None = None) -> list[Entry]:
    """Return the handlers of a database's queues: all, or those with the names."""
    queues = [
        (queue, handler)
        for backend in map(task_backend, task_settings())
        if backend and backend._database == using
        for queue, handler in backend._handlers().items()
    ]
    known = {queue for queue, _ in queues}
    wanted = known if names is None else set(names)
    if unknown := sorted(wanted - known):
        choices = ", ".join(sorted(known)) or 'none: set its BACKEND to "postrider.django.TaskBackend"'
        raise ValueError(f"TASKS has no queue {unknown[0]!r} for Postrider in database {using!r}: it has {choices}")
    return [(handler.name, handler) for queue, handler in queues if queue in wanted]


def task_settings() -> dict[str, str]:
    """Return the path of each task backend. Before Django 6, a project may use the name TASKS for its own purpose."""
    from django.conf import settings

    given = getattr(settings, "TASKS", None)
    entries = given.items() if isinstance(given, Mapping) else []
    return {alias: entry["BACKEND"] for alias, entry in entries if isinstance(entry, Mapping) and "BACKEND" in entry}


def task_backend(alias: str) -> TaskBackend | None:
    """Return the backend of an alias in TASKS, if it is ours or a subclass of it."""
    from django.utils.module_loading import import_string

    backend_class = import_string(task_settings()[alias])
    module = sys.modules.get(f"{__package__}._tasks")
    if module is None or not issubclass(backend_class, module.TaskBackend):
        return None
    backend: TaskBackend = module.tasks.task_backends[alias]
    return backend


def unique(entries: Iterable[Entry]) -> list[Entry]:
    """Keep the first entry of each handler. One module can import another's."""
    first: dict[int, Entry] = {}
    for entry in entries:
        first.setdefault(id(entry[1]), entry)
    return list(first.values())
