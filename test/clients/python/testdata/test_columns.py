"""How a Topic reads the numbers and times that PostgreSQL writes."""

import unittest
from dataclasses import dataclass, make_dataclass
from datetime import datetime
from decimal import Decimal
from typing import Annotated, Any, TypedDict

import pydantic.dataclasses
import typing_extensions
from pydantic import AliasChoices, AliasPath, BaseModel, BeforeValidator, Field, RootModel, create_model
from test_topics import holding, received

from postrider import Topic

LONG = "12345678901234567.890"
NAIVE = '"2026-01-05T12:00:00.5"'


def model(annotation):
    return create_model("Model", value=(annotation, ...))


def strict_model(annotation):
    return create_model("Model", __config__={"strict": True}, value=(annotation, ...))


@dataclass
class Mixed:
    price: Decimal
    ratio: float
    extra: Any


class Priced(TypedDict):
    price: Decimal


class Aliased(BaseModel, frozen=True):
    net: Decimal = Field(alias="Net")
    gross: Decimal = Field(validation_alias=AliasChoices("Total", "Gross"))


class Columns(unittest.TestCase):
    def assert_reads(self, holders, cases):
        for holder in holders:
            for annotation, text, want in cases:
                with self.subTest(holder=holder.__name__, annotation=annotation, text=text):
                    topic = Topic("t", holder(annotation))
                    data = topic.decode(received(topic, f'{{"value":{text}}}'.encode()))
                    self.assertEqual(repr(data.value), repr(want))  # also the type and the scale

    def test_a_decimal_is_exact_and_a_float_stays_one(self):
        mixed = f'{{"price":{LONG},"ratio":0.10,"extra":{{"a":[0.10,1]}},"unknown":1e9999999999999999999}}'
        cases = [
            (Decimal, "19.90", Decimal("19.90")),
            (Decimal, "9" * 400, Decimal("9" * 400)),
            (Decimal, "9" * 400 + ".5", Decimal("9" * 400 + ".5")),
            (Decimal | None, LONG, Decimal(LONG)),
            (list[list[Decimal]], f"[[{LONG},7]]", [[Decimal(LONG), Decimal(7)]]),
            (dict[str, Decimal], f'{{"a":{LONG}}}', {"a": Decimal(LONG)}),
            (Mixed, mixed, Mixed(Decimal(LONG), 0.1, {"a": [0.1, 1]})),
            (datetime, NAIVE, datetime(2026, 1, 5, 12, 0, 0, 500000)),
        ]
        self.assert_reads([holding, model, strict_model], cases)

    def test_a_union_prefers_the_member_that_writes_the_value(self):
        cases = [
            (Decimal | float, "0.10", 0.1),
            (Decimal | int, "7", 7),
            (Decimal | int, "9007199254740993.00", 9007199254740993),
            (list[Decimal] | list[Any], "[0.10]", [0.1]),
            (datetime | str, NAIVE, NAIVE.strip('"')),
            (Decimal | str, '"NaN"', "NaN"),
            (Decimal | str, LONG, Decimal(LONG)),
            (Priced | int, f'{{"price":{LONG}}}', {"price": Decimal(LONG)}),
            (Aliased | int, f'{{"Net":{LONG},"Gross":1.10}}', Aliased(Net=LONG, Gross="1.10")),
        ]
        self.assert_reads([holding], cases)

    def test_pydantic_validates_the_exact_number(self):
        nines = "9" * 18 + ".99"
        cases = [
            (Annotated[Decimal, Field(max_digits=20, decimal_places=2)], nines, Decimal(nines)),
            (RootModel[set[Decimal]], f"[{LONG}]", RootModel[set[Decimal]]({Decimal(LONG)})),
            (Annotated[Decimal, BeforeValidator(lambda cents: cents / 100)], "150.00", Decimal("1.5")),
            (tuple[str | Decimal, Decimal], f"[19.90,{LONG}]", (Decimal("19.9"), Decimal(LONG))),
        ]
        self.assert_reads([model], cases)

    def test_an_int_is_exact_or_refused(self):
        cases = [(int, "9007199254740993", 2**53 + 1), (Any, "9007199254740993", 2**53 + 1), (int, "7.0", 7)]
        self.assert_reads([holding, model], cases)
        for topic in Topic("t", holding(int)), Topic("t", model(int)):
            for text in "9007199254740993.0", "-1.234567890123456789e18":
                message = received(topic, f'{{"value":{text}}}'.encode())
                self.assertRaisesRegex(ValueError, "field value .* declare it as Decimal", topic.decode, message)
        self.assert_reads([holding], [(Decimal | int, "9007199254740993.5", Decimal("9007199254740993.5"))])

    def test_pydantic_rounds_only_into_a_float(self):
        large = "1767225600123456789.0"
        for annotation, text, field in [
            (int | None, large, "value"),
            (RootModel[set[int]], f"[1,{large}]", "value[1]"),
            (tuple[Decimal, int], f"[1.10,{large}]", "value[1]"),
            (list[model(int)], f'[{{"value":{large}}}]', "value[0].value"),
        ]:
            with self.subTest(annotation):
                topic = Topic("t", model(annotation))
                with self.assertRaises(ValueError) as caught:
                    topic.decode(received(topic, f'{{"value":{text}}}'.encode()))
                self.assertIn(f"field {field} has a point", str(caught.exception))
        cases = [
            (float, large, float(large)),
            (int | float, large, float(large)),
            (Any, large, float(large)),
            (Decimal, large, Decimal(large)),
            (tuple[int, int, float], f"[{10**18},7.0,1e18]", (10**18, 7, 1e18)),
            (Annotated[int, BeforeValidator(lambda ns: ns // 1e9)], large, 1767225600),
        ]
        self.assert_reads([model], cases)

    def test_a_field_with_an_alias_path_keeps_its_digits(self):
        class Flat(BaseModel):
            id: int = Field(validation_alias=AliasPath("order", "id"))
            net: Decimal = Field(validation_alias=AliasChoices(AliasPath("net", "amount"), "net"))
            first: Decimal = Field(validation_alias=AliasPath("prices", 0))
            last: Decimal = Field(validation_alias=AliasChoices(AliasPath("prices", 9), AliasPath("prices", -1)))

        topic = Topic("t", Flat)
        text = f'{{"order":{{"id":7.0}},"net":{{"amount":{LONG}}},"prices":[1.10,2,{LONG}]}}'
        data = topic.decode(received(topic, text.encode()))
        self.assertEqual(["7", LONG, "1.10", LONG], [str(value) for value in vars(data).values()])
        message = received(topic, text.replace("7.0}", "9007199254740993.0}").encode())
        self.assertRaisesRegex(ValueError, "id has a point", topic.decode, message)

    def test_an_alias_path_does_not_change_a_field_that_reads_the_same_place(self):
        for annotation, part, want in [
            (list[Any], Decimal, "[19.9, 1.1]"),
            (list[Decimal], float, "[Decimal('19.90'), Decimal('1.10')]"),
            (RootModel[list[Decimal]], Decimal, "[Decimal('19.90'), Decimal('1.10')]"),
        ]:
            with self.subTest(annotation):
                first = (part, Field(validation_alias=AliasPath("value", 0)))
                topic = Topic("t", create_model("Model", value=(annotation, ...), first=first))
                data = topic.decode(received(topic, b'{"value":[19.90,1.10]}'))
                self.assertIn(want, repr(data.value))

    def test_an_aliased_field_of_a_dataclass_or_a_typed_dict_keeps_its_digits(self):
        fields = {"net": Annotated[Decimal, Field(alias="Net")]}
        line = make_dataclass("Line", fields.items())
        checked = pydantic.dataclasses.dataclass(make_dataclass("Checked", fields.items()))
        for annotation in line, checked, typing_extensions.TypedDict("Line", fields):
            with self.subTest(annotation):
                topic = Topic("t", model(annotation))
                data = topic.decode(received(topic, f'{{"value":{{"Net":{LONG}}}}}'.encode()))
                self.assertIn(repr(Decimal(LONG)), repr(data.value))

    def test_a_model_that_a_validator_returns_keeps_its_digits(self):
        class Card(Aliased, frozen=True):
            pass

        picked = Annotated[Aliased, BeforeValidator(Card.model_validate)]
        self.assert_reads([model], [(picked, f'{{"Net":{LONG},"Gross":1.10}}', Card(Net=LONG, Gross="1.10"))])

    def test_the_alias_of_a_typed_dict_does_not_apply_to_another_dict(self):
        class Line(typing_extensions.TypedDict):
            net: Annotated[Decimal, Field(alias="total")]

        text = f'[{{"total":1.10}},{{"net":{LONG},"total":2.50}}]'
        want = ({"net": Decimal("1.10")}, {"net": Decimal(LONG), "total": Decimal("2.50")})
        self.assert_reads([model], [(tuple[Line, dict[str, Decimal]], text, want)])

    def test_a_bool_is_no_decimal(self):
        topic = Topic("t", Priced)
        self.assertRaisesRegex(ValueError, "field price must be", topic.decode, received(topic, {"price": True}))
