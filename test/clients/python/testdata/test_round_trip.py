"""What a Topic writes is read back as the same data, or is refused."""

import unittest
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from decimal import Decimal
from typing import Any
from zoneinfo import ZoneInfo

import drivers
from pydantic import (
    AliasGenerator,
    BaseModel,
    Field,
    HttpUrl,
    SecretStr,
    computed_field,
    create_model,
    field_serializer,
)
from pydantic.alias_generators import to_camel
from test_database import rolled_back
from test_topics import ID, NOON, SECRET, Cat, holding, received

import postrider
from postrider import Topic


def model(annotation, *default, **options):
    return create_model("Model", cents=(annotation, Field(*default, **options)))


class Camel(BaseModel, alias_generator=AliasGenerator(serialization_alias=to_camel)):
    coupon_code: str | None = None


class Login(BaseModel):
    token: SecretStr


class OpenLogin(Login):
    @field_serializer("token", when_used="json")
    def reveal(self, token):
        return token.get_secret_value()


class Total(BaseModel, extra="forbid"):
    cents: int = 0

    @computed_field
    def euros(self) -> float:
        return self.cents / 100


class Discount(BaseModel, extra="forbid"):
    percent: int = 0


class Open(BaseModel, extra="allow"):
    pass


@dataclass
class Scaled:
    cents: int

    def __post_init__(self):
        self.cents *= 100


@dataclass
class Counted:
    count: int = field(init=False, default=0)


@dataclass
class Kitten(Cat):
    weeks: int


class RoundTrip(unittest.TestCase):
    def setUp(self):
        driver = drivers.Psycopg("admin")
        self.addCleanup(driver.disconnect)
        self.tx = self.enterContext(rolled_back(driver))

    def test_what_would_change_is_refused(self):
        renamed = model(int, 0, serialization_alias="amount")
        either = model(model(int) | (later := model(int)))
        for kind, data, name in [
            (None, renamed(cents=5), "cents"),
            (None, model(int, serialization_alias="amount")(cents=5), "cents"),
            (None, model(int, 0, validation_alias="amount")(amount=5), "cents"),
            (None, model(int, validation_alias="amount")(amount=5), "amount"),
            (None, Camel(coupon_code=SECRET), "coupon_code"),
            (None, model(str, "", exclude=True)(cents=SECRET), "cents"),
            (None, model(Any, "", exclude=True)(cents=ID), "cents"),
            (None, holding(list[renamed])([renamed(), renamed(cents=5)]), "value[1].cents"),
            (None, either(cents=later(cents=1)), "cents"),
            (None, Scaled(1), "cents"),
            (None, holding(float)(2**53 + 1), "value"),
            (Cat, Kitten(SECRET, 3), "weeks"),
            (dict, {"login": Login(token=SECRET)}, "login.token"),
        ]:
            with self.subTest(data):
                with self.assertRaises(ValueError) as caught:
                    Topic("t", kind or type(data)).enqueue(self.tx, 1, data)
                self.assertRegex(str(caught.exception).partition(f"field {name} ")[2], "read back|secret")
                self.assertNotIn(SECRET, str(caught.exception))
        self.assertEqual(postrider.enqueued(self.tx), [])

    def test_what_keeps_its_data_is_accepted(self):
        counted = Counted()
        counted.count = 3
        ambiguous = datetime(2026, 10, 25, 2, 30, fold=1, tzinfo=ZoneInfo("Europe/Berlin"))
        for data in counted, Total(cents=5), OpenLogin(token=SECRET), Open(a=1), model(set[int])(cents={1, 2}):
            with self.subTest(data):
                topic = Topic("t", type(data))
                topic.enqueue(self.tx, 1, data)
                self.assertEqual(topic.decode(postrider.enqueued(self.tx)[-1]), data)
        for data in [  # these are not equal in Python
            holding(datetime)(ambiguous),
            holding(list[int])((1, 2)),
            holding(Any)([Cat("a"), Total(), NOON, Decimal("1.10")]),
            model(Any)(cents=[Cat("a"), Total(), NOON, timedelta(1), {1}]),
            model(HttpUrl, "https://example.com/")(),
        ]:
            with self.subTest(data):
                Topic("t", type(data)).enqueue(self.tx, 1, data)

    def test_an_unknown_field_costs_no_member_of_a_union_its_own(self):
        topic = Topic("t", model(Discount | Total))
        data = topic.decode(received(topic, {"cents": {"cents": 5, "added": 1}}))
        self.assertEqual(data.cents, Total(cents=5))
