"""The codec's quick way writes the same bytes as its full way, and accepts nothing that the full way refuses."""

import os
import random
import unittest
import warnings
from collections import OrderedDict
from collections.abc import Iterable
from dataclasses import dataclass, field, make_dataclass
from datetime import UTC, date, datetime, timedelta, timezone
from decimal import Decimal
from enum import Enum, IntEnum, StrEnum
from typing import Annotated, Any, Literal, NotRequired, TypedDict
from uuid import UUID
from zoneinfo import ZoneInfo

import pydantic

from postrider._codec import Codec

SEED = int(os.environ.get("SEED") or random.randrange(1 << 32))
TYPE_COUNT, VALUES_PER_TYPE = 300, 12
NOON = datetime(2026, 1, 5, 12, 0, 0, 123456, UTC)


class Size(Enum):
    SMALL = "s"


class Speed(StrEnum):
    SLOW = "s"


class Level(IntEnum):
    ONE = 1


class Unequal(str):
    __hash__ = str.__hash__

    def __eq__(self, other):
        return False


class RoundedTime(datetime):
    def isoformat(self):
        return super().isoformat(timespec="seconds")


GOOD = {
    str: ["", "a", 'ä😀\0"\\\n\x7f\u2028'],
    int: [0, -7, 2**70],
    float: [0.1, -0.0, 3.0, 1e-7, 5, 2**53, 1e300],
    bool: [True, False],
    datetime: [
        NOON,
        NOON.astimezone(timezone(timedelta(minutes=53, seconds=28))),
        datetime(2026, 10, 25, 2, 30, fold=1, tzinfo=ZoneInfo("Europe/Berlin")),
    ],
    date: [date(1, 1, 1), NOON.date()],
    UUID: [UUID(int=5)],
    Decimal: [Decimal("9.90"), Decimal("-1E+400")],
    Size: [Size.SMALL],
    Literal["s", 1, True, None]: ["s", 1, True, None],
    Literal[Size.SMALL, Speed.SLOW]: [Size.SMALL, Speed.SLOW],
}
ODD = [
    *(value for values in GOOD.values() for value in values),
    *(float("nan"), float("inf"), Decimal("NaN"), 2**53 + 1, 10**5000, "\ud800", b"a", {1}, object(), Level.ONE),
    *(Unequal("a"), RoundedTime(2026, 1, 5, 12, 0, 0, 1, UTC), datetime(2026, 1, 5), pydantic.SecretStr("a")),
    *([], (1,), {}, {1: 2}, {"\ud800": 1}, {Unequal("a"): 1}, {"a": 1, "z": 2}, OrderedDict(a=1)),
]


def doubled(value):
    return value * 2 if type(value) in (int, str) else value


def double_a(self):
    self.a = doubled(self.a)


def init_doubling(self, **fields):
    vars(self).update(fields, a=doubled(fields["a"]))


class Doubling:
    def __get__(self, instance, kind):
        return self if instance is None else vars(instance)["a"]

    def __set__(self, instance, value):
        vars(instance)["a"] = doubled(value)


class DoublingClass(type):
    def __call__(cls, **fields):
        return super().__call__(**fields | {"a": doubled(fields["a"])})


def new_of_subclass(kind, **fields):
    return object.__new__(type("Other", (kind,), {"__init__": init_doubling}) if kind.__name__ == "Record" else kind)


# Options of make_dataclass. All but the first three change the field a.
DATACLASSES = [
    {},
    {"frozen": True, "kw_only": True},
    {"slots": True},
    {"namespace": {"__post_init__": double_a}},
    {"namespace": {"__init__": init_doubling}},
    {"namespace": {"__new__": new_of_subclass}},
    {"namespace": {"__setattr__": lambda self, name, value: object.__setattr__(self, name, doubled(value))}},
    {"namespace": {"__getattribute__": lambda self, name: doubled(object.__getattribute__(self, name))}},
    {"bases": (type("Base", (), {"a": Doubling()}),), "kw_only": True},
    {"bases": (DoublingClass("Base", (), {}),)},
]
# What annotates the field a of a pydantic model.
MODEL_FIELDS = [
    pydantic.Field(),
    pydantic.Field(),
    pydantic.Field(alias="A"),
    pydantic.Field(None, serialization_alias="A"),
    pydantic.Field(None, exclude=True),
    pydantic.AfterValidator(doubled),
    pydantic.PlainSerializer(doubled),
]


class Generator:
    """Its methods return an annotation, and a function that makes a value for it. A few values are wrong."""

    def __init__(self, seed):
        self.random = random.Random(seed)

    def any_type(self, depth):
        kinds = [self.scalar, self.scalar, self.optional, self.items, self.mapping, self.union, self.untyped]
        kind = self.random.choice([*kinds, self.typed_dict, self.dataclass, self.model]) if depth else self.scalar
        annotation, make = kind(depth - 1)
        return annotation, lambda: self.random.choice(ODD) if self.random.random() < 0.06 else make()

    def scalar(self, depth):
        annotation = self.random.choice(list(GOOD))
        return annotation, lambda: self.random.choice(GOOD[annotation])

    def optional(self, depth):
        annotation, make = self.any_type(depth)
        return annotation | None, lambda: self.random.choice([None, make()])

    def union(self, depth):
        (first, make_first), (second, make_second) = self.any_type(depth), self.any_type(depth)
        return first | second, lambda: self.random.choice([make_first, make_second])()

    def untyped(self, depth):
        return Any, self.any_type(depth)[1]

    def items(self, depth):
        annotation, make = self.any_type(depth)
        container = self.random.choice([list[annotation], tuple[annotation, ...]])
        return container, lambda: self.random.choice([list, tuple])(make() for _ in range(self.random.randrange(3)))

    def mapping(self, depth):
        annotation, make = self.any_type(depth)
        return dict[str, annotation], lambda: {key: make() for key in self.random.sample(GOOD[str], 2)}

    def typed_dict(self, depth):
        (a, make_a), (b, make_b) = self.any_type(depth), self.any_type(depth)
        makers = {"a": make_a, "b": make_b, "c": make_b}
        names = ["a", "ab", "ba", "ab", "b", "ac"]
        kind = TypedDict("Record", {"a": a, "b": NotRequired[b]})  # noqa: UP013
        return kind, lambda: {name: makers[name]() for name in self.random.choice(names)}

    def dataclass(self, depth):
        (a, make_a), (b, make_b) = self.any_type(depth), self.any_type(depth)
        options = self.random.choice(self.random.choice([DATACLASSES[:3], DATACLASSES]))
        kind = make_dataclass("Record", [("a", a), ("b", b)], **options)
        child = make_dataclass("Child", [("c", int, field(default=1))], bases=(kind,), frozen="frozen" in options)
        return kind, lambda: self.random.choices([kind, child], [9, 1])[0](a=make_a(), b=make_b())

    def model(self, depth):
        (a, make_a), (b, make_b) = self.any_type(depth), self.any_type(depth)
        base = type("Base", (pydantic.BaseModel,), {"__eq__": lambda self, other: True})
        kind = pydantic.create_model("Model", __base__=base, a=Annotated[a, self.random.choice(MODEL_FIELDS)], b=b)
        child = pydantic.create_model("Child", __base__=kind, c=(int, 1))
        return kind, lambda: self.random.choices([kind, child], [9, 1])[0].model_construct(a=make_a(), b=make_b())


def outcome(encode, value):
    try:
        return encode(value)
    except Exception as error:
        return type(error), str(error)


def is_plain(codec, value):
    return isinstance(outcome(codec.encode_plain, value), bytes)


@dataclass
class Node:
    next: Node | None = None


class BothWays(unittest.TestCase):
    def test_random_types_and_values(self):
        self.enterContext(warnings.catch_warnings(action="ignore"))  # pydantic's, about the wrong values
        generator, plain_count, refused_count = Generator(SEED), 0, 0
        for _ in range(TYPE_COUNT):
            annotation, make = generator.any_type(3)
            codec = Codec(annotation)
            for _ in range(VALUES_PER_TYPE):
                value = make()
                want = outcome(codec.encode_and_read_back, value)
                self.assertEqual(outcome(codec.encode, value), want, f"SEED={SEED}, {annotation}")
                plain_count += is_plain(codec, value)
                refused_count += not isinstance(want, bytes)
        self.assertGreater(min(plain_count, refused_count), TYPE_COUNT, f"SEED={SEED}")

    def test_each_odd_value_in_each_type(self):
        self.enterContext(warnings.catch_warnings(action="ignore"))
        config = pydantic.ConfigDict(ser_json_inf_nan="strings")
        for annotation in *GOOD, Any:
            record = make_dataclass("Record", [("a", annotation)])
            model = pydantic.create_model("Model", __config__=config, a=annotation)
            for codec, make in (Codec(record), record), (Codec(model), model.model_construct):
                for index, value in enumerate(ODD):
                    want = outcome(codec.encode_and_read_back, make(a=value))
                    self.assertEqual(outcome(codec.encode, make(a=value)), want, f"{annotation}, ODD[{index}]")

    def test_only_a_class_that_stores_its_fields_takes_the_quick_way(self):
        for index, options in enumerate(DATACLASSES):
            kind = make_dataclass("Record", [("a", int)], **options)
            with self.subTest(options):
                self.assertEqual(is_plain(Codec(kind), kind(a=1)), index < 3)

    def test_usual_data_takes_the_quick_way(self):
        usual = {annotation: values[-1] for annotation, values in GOOD.items()}
        usual |= {float: 0.1, datetime: NOON, Literal[Size.SMALL, Speed.SLOW]: Size.SMALL, Any: {"a": [NOON, 1.5]}}
        for annotation, value in usual.items():
            fields = {"a": list[annotation] | None}
            kinds = [make_dataclass("Record", fields.items()), TypedDict("Record", fields)]
            if annotation in (str, int, float, bool, datetime, date, UUID, Decimal, Size):
                kinds.append(pydantic.create_model("Model", **fields))
            for kind in kinds:
                with self.subTest(annotation, kind=kind):
                    self.assertTrue(is_plain(Codec(kind), kind(a=[value])))

    def test_what_pydantic_uses_up_or_changes(self):
        naive = datetime(2026, 1, 5)
        first, twin = (pydantic.create_model(name, a=int) for name in ("First", "Twin"))
        to_int = Annotated[float, pydantic.AfterValidator(int)]
        as_naive = Annotated[int, pydantic.BeforeValidator(lambda _: 1), pydantic.PlainSerializer(lambda _: naive)]
        for annotation, make in [
            (Iterable[int], lambda: iter([1, 2])),
            (Any, lambda: (n for n in [1, 2])),
            (to_int, lambda: 10**17),
            (as_naive, lambda: 1),
            (first | twin, lambda: twin(a=1)),
        ]:
            kind = pydantic.create_model("Model", a=annotation)
            with self.subTest(annotation):
                want = outcome(Codec(kind).encode_and_read_back, kind.model_construct(a=make()))
                self.assertEqual(outcome(Codec(kind).encode, kind.model_construct(a=make())), want)

    def test_depth(self):
        for annotation, wrap in (Any, lambda value: [value]), (Any, lambda value: {"a": value}), (Node, Node):
            codec, value = Codec(annotation), None
            for depth in range(1, 500):
                value = wrap(value)
                if depth % 40 == 0:
                    self.assertEqual(*(type(outcome(way, value)) for way in (codec.encode, codec.encode_and_read_back)))
