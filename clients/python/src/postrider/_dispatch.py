"""Chooses the functions for the messages of a route."""

from collections.abc import Callable, Sequence
from itertools import groupby
from typing import Any

from ._event import describe
from ._handler import Declaration, Kind
from ._message import Received

# A function, and its last argument: a message or a list of them.
Step = tuple[Callable[..., Any], Received | list[Received]]

_CAPTURED_TYPES = ("created", "updated", "snapshot", "deleted")


class Untyped:
    """The one function of a handler that is given as a mapping."""

    kind = Kind.HANDLE

    def __init__(self, function: Callable[..., Any]) -> None:
        self.functions = [function]

    def skips(self, message: Received) -> bool:
        return False

    def steps(self, messages: Sequence[Received]) -> list[Step]:
        return [(self.functions[0], message) for message in messages]


class Typed:
    """The handlers of one name. The constructor raises ValueError if they cannot share a route."""

    def __init__(self, declarations: Sequence[Declaration]) -> None:
        self.name, self.kind = declarations[0].name, declarations[0].kind
        self.functions = [declaration.function for declaration in declarations]
        self.by_event: dict[tuple[str, str], Declaration] = {}
        self.declared_types: dict[str, set[str]] = {}  # by topic
        self.for_any_type = next((other for other in declarations if other.event.has_any_type), None)
        self.options: dict[str, Any] = {}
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
        self.declared_types.setdefault(event.topic, set()).update(event.declared_types)

    def conflict(self, problem: str) -> ValueError:
        return ValueError(
            f"two handlers with the name {self.name!r} {problem}. "
            "Handlers of one name share a route and an inbox: change one of them, or give it its own name"
        )

    def skips(self, message: Received) -> bool:
        """Whether the topic declares the message's type, and no function takes it."""
        is_declared = message.type in self.declared_types.get(message.topic, ())
        return is_declared and _event_of(message) not in self.by_event

    def steps(self, messages: Sequence[Received]) -> list[Step]:
        """Decode messages that are not skipped. Raise ValueError before any function has run."""
        steps: list[Step] = []
        for event, consecutive in groupby(messages, _event_of):
            declaration = self.by_event.get(event, self.for_any_type)
            if declaration is None:
                raise ValueError(self.undeclared(*event))
            decoded = [declaration.event.with_data(message) for message in consecutive]
            if self.kind is Kind.BATCH:
                steps.append((declaration.function, decoded))
            else:
                steps.extend((declaration.function, message) for message in decoded)
        return steps

    def undeclared(self, topic: str, type: str) -> str:
        if topic not in self.declared_types:
            return f"no handler with the name {self.name!r} takes {describe(topic, type)}: add one, and deploy it"
        what = f"the type {type!r}" if type else "messages without a type"
        hint = f". For a captured table, declare {', '.join(_CAPTURED_TYPES)}" if type in _CAPTURED_TYPES else ""
        return (
            f"topic {topic!r} does not declare {what}: declare it with event({type!r}, ...) "
            f"to handle or skip such messages, and deploy that{hint}"
        )


def _event_of(message: Received) -> tuple[str, str]:
    return message.topic, message.type
