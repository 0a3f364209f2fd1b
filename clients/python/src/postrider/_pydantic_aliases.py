"""Finds the place in a JSON value that pydantic has read each field from."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

_Path = Sequence[str | int]


class Aliases:
    """The aliases in a core schema. Unlike the classes, it also has those of dataclasses and TypedDicts."""

    def __init__(self, schema: Any) -> None:
        self.choices: dict[type, dict[str, list[_Path]]] = {}
        for owner, name, alias in _declared(schema, dict):
            self.choices.setdefault(owner, {}).setdefault(name, []).extend(_paths(alias))

    def members(self, value: dict[str, Any], kind: type, fields: Mapping[str, Any]) -> Mapping[str, Any]:
        """Return the fields of an instance of `kind`, arranged like the JSON value that it was read from."""
        choices = self.choices_of(kind)
        if issubclass(kind, dict):  # nothing says which TypedDict it is, if any: only a renamed key can have an alias
            choices = {name: choices[name] for name in fields.keys() - value.keys() if name in choices}
        if not choices:
            return fields
        named: list[tuple[_Path, Any]] = []
        aliased: list[tuple[_Path, Any]] = []
        for name, field in fields.items():
            path = next(filter(None, (_find(value, choice) for choice in choices.get(name, ()))), None)
            if path is None:
                named.append(([name], field))
            else:
                aliased.append((path, field))
        return {**fields, **_arrange(value, named + aliased)}

    def choices_of(self, kind: type) -> dict[str, list[_Path]]:
        if kind not in self.choices:  # a validator may return a model that the schema does not name
            own = Aliases(getattr(kind, "__pydantic_core_schema__", None))
            self.choices[kind] = own.choices.get(kind, {})
        return self.choices[kind]


def _declared(node: Any, owner: type, key: Any = None) -> Iterator[tuple[type, str, Any]]:
    """Yield the class, the name and the alias of each field that has one. The class of a TypedDict is dict."""
    if isinstance(node, list | tuple):
        for item in node:
            yield from _declared(item, owner)
    elif isinstance(node, dict):
        kind = node.get("type")
        if kind in ("model", "dataclass", "typed-dict"):
            owner = dict if kind == "typed-dict" else node.get("cls", owner)
        alias = node.get("validation_alias")
        if kind in ("model-field", "dataclass-field", "typed-dict-field") and alias is not None:
            yield owner, node.get("name", key), alias
        for name, item in node.items():
            is_default_value = kind == "default" and name == "default"
            if not is_default_value:
                yield from _declared(item, owner, name)


def _paths(alias: Any) -> list[_Path]:
    """An alias is a key, a path, or a list of paths to choose from."""
    if isinstance(alias, str):
        return [[alias]]
    return list(alias) if isinstance(alias[0], list) else [alias]


def _find(value: Any, path: _Path) -> _Path | None:
    """Return the path without negative indexes, or None if the JSON value has nothing or null there."""
    steps: list[str | int] = []
    for step in path:
        if isinstance(value, dict) and step in value:
            steps.append(step)
        elif isinstance(value, list) and isinstance(step, int) and -len(value) <= step < len(value):
            steps.append(step % len(value))
        else:
            return None
        value = value[step]
    return None if value is None else steps


def _arrange(value: Any, fields: list[tuple[_Path, Any]]) -> Any:
    """Return containers like those of the JSON value, with each field at its path.

    A field that reads a whole container hides those that read its parts: a string for their sake would reach it too.
    """
    whole = [field for path, field in fields if not path]
    if whole:
        return whole[-1]
    below: dict[Any, list[tuple[_Path, Any]]] = defaultdict(list)
    for path, field in fields:
        below[path[0]].append((path[1:], field))
    if isinstance(value, list):
        return [_arrange(item, below[index]) if index in below else None for index, item in enumerate(value)]
    return {key: _arrange(value.get(key), parts) for key, parts in below.items()}
