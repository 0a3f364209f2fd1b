"""Chooses the functions for the messages of a route."""

import json
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from itertools import groupby
from typing import Any

from ._cron import Schedule, check_run_payload
from ._handler import Declaration, Kind
from ._message import Received

# A function, and its last argument: a message or a list of them.
Step = tuple[Callable[..., Any], Received | list[Received]]

IGNORE_OPTION = "the option ignore=[TYPE]"

_OTHER_TYPES = "*"
_quote = partial(json.dumps, ensure_ascii=False)


class NoFunctionError(ValueError):
    """A handler neither takes nor ignores a message's type."""


class Untyped:
    """The one function of a handler that is given as a mapping, its give-up function and its schedule."""

    kind = Kind.HANDLE

    def __init__(
        self, function: Callable[..., Any], give_up: Callable[..., Any] | None, schedule: Schedule | None
    ) -> None:
        self.functions = [function]
        self.give_up_functions = [] if give_up is None else [give_up]
        self.schedules = [] if schedule is None else [schedule]

    def start_fields(self) -> dict[str, Any]:
        return {"give_up": _as_json([("*", "*")] if self.give_up_functions else [])}

    def ignores(self, message: Received) -> bool:
        return False

    def can_give_up(self, message: Received) -> bool:
        return bool(self.give_up_functions)

    def steps(self, messages: Sequence[Received]) -> list[Step]:
        return [((self.give_up_functions if message.failure else self.functions)[0], message) for message in messages]


class Typed:
    """The handlers of one name. The constructor raises ValueError if they cannot share a route."""

    def __init__(self, declarations: Sequence[Declaration]) -> None:
        self.name, self.kind = declarations[0].name, declarations[0].kind
        self.functions = [declaration.function for declaration in declarations]
        self.give_up_functions = [declaration.give_up for declaration in declarations if declaration.give_up]
        self.topics = sorted({declaration.event.topic for declaration in declarations})
        self.by_event: dict[tuple[str, str], Declaration] = {}
        self.ignored: set[tuple[str, str]] = set()
        self.for_any_type = next((other for other in declarations if other.event.has_any_type), None)
        self.options: dict[str, Any] = {}
        self.schedules: list[Schedule] = []
        for declaration in declarations:
            self.add(declaration)

    def add(self, declaration: Declaration) -> None:
        event = declaration.event
        if declaration.kind is not self.kind:
            raise self.conflict(f"are of two kinds, {self.kind.value}() and {declaration.kind.value}()")
        if self.by_event.setdefault((event.topic, event.type), declaration) is not declaration:
            raise self.conflict(f"both take {event}")
        for option, value in declaration.options.items():
            if self.options.setdefault(option, value) != value:
                raise self.conflict(f"differ in the option {option}")
        self.ignored.update((event.topic, type) for type in declaration.ignore)
        if declaration.schedule:
            check_run_payload(self.name, event)
            self.schedules.append({"topic": event.topic, "type": event.type, **declaration.schedule})

    def conflict(self, problem: str) -> ValueError:
        return ValueError(
            f"two handlers with the name {self.name!r} {problem}. "
            "Handlers of one name share a route and an inbox: change one of them, or give it its own name"
        )

    def start_fields(self) -> dict[str, Any]:
        """With these, the relay delivers only what has a function."""
        if self.for_any_type:
            return {}
        return {
            "events": {"taken": _as_json(self.by_event), "ignored": _as_json(self.ignored)},
            "give_up": _as_json(event for event, declaration in self.by_event.items() if declaration.give_up),
        }

    def declaration_of(self, message: Received) -> Declaration | None:
        return self.by_event.get(_event_of(message), self.for_any_type)

    def ignores(self, message: Received) -> bool:
        return self.is_listed(*_event_of(message)) and self.declaration_of(message) is None

    def is_listed(self, topic: str, type: str) -> bool:
        return (topic, type) in self.ignored or (topic, _OTHER_TYPES) in self.ignored

    def can_give_up(self, message: Received) -> bool:
        declaration = self.declaration_of(message)
        return declaration is not None and declaration.give_up is not None

    def steps(self, messages: Sequence[Received]) -> list[Step]:
        """Decode messages that are not ignored. Raise ValueError before any function has run.

        A message with a `failure` comes alone, and goes to the give-up function.
        """
        steps: list[Step] = []
        for event, consecutive in groupby(messages, _event_of):
            declaration = self.by_event.get(event, self.for_any_type)
            if declaration is None:
                raise _no_function(*event)
            decoded = [declaration.event.with_data(message) for message in consecutive]
            if declaration.give_up and decoded[0].failure:
                steps.append((declaration.give_up, decoded[0]))
            elif self.kind is Kind.BATCH:
                steps.append((declaration.function, decoded))
            else:
                steps.extend((declaration.function, message) for message in decoded)
        return steps


def check_types(dispatches: Iterable[Typed | Untyped]) -> None:
    """Raise ValueError if a handler would stop at a type that another takes, and that is therefore in its topic."""
    handlers = [each for each in dispatches if isinstance(each, Typed) and not each.for_any_type]
    known = {event for handler in handlers for event in handler.by_event}
    problems = []
    for handler in handlers:
        unserved = sorted(event for event in known - handler.by_event.keys() if not handler.is_listed(*event))
        for topic in handler.topics:
            if types := ", ".join(_quote(type) for its_topic, type in unserved if its_topic == topic):
                problems.append(
                    f"handler {handler.name!r} would stop at each message of topic {topic!r} with a type that only "
                    f"other handlers take ({types}): give it a function for each, "
                    f"or add {IGNORE_OPTION.replace('TYPE', types)}"
                )
    if problems:
        raise ValueError("\n".join(problems))


def _no_function(topic: str, type: str) -> NoFunctionError:
    """Return what the relay says in a worker, word for word."""
    what = f"topic {_quote(topic)}, type {_quote(type)}" if type else f"topic {_quote(topic)} without a type"
    option = IGNORE_OPTION.replace("TYPE", _quote(type))
    return NoFunctionError(f"the handler has no function for {what}: deploy one, or add {option}")


def _event_of(message: Received) -> tuple[str, str]:
    return message.topic, message.type


def _as_json(events: Iterable[tuple[str, str]]) -> list[dict[str, str]]:
    return [{"topic": topic, "type": type} for topic, type in sorted(events)]
