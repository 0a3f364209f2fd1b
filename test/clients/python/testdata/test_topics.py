"""What a Topic writes, reads and refuses."""

import json
import traceback
import unittest
from collections.abc import Mapping, Sequence
from dataclasses import InitVar, dataclass, field, make_dataclass, replace
from datetime import UTC, date, datetime, timedelta, timezone
from decimal import Decimal
from enum import Enum
from typing import Annotated, Any, Literal, Never, NewType, NotRequired, TypedDict, TypeVar
from uuid import UUID, uuid4

import drivers
import pydantic
from test_database import rolled_back

import postrider
from postrider import Received, Topic
from postrider.testing import drain

SECRET = "hunter2"
ID = UUID("019b0000-0000-7000-8000-000000000001")
NOON = datetime(2026, 1, 5, 12, 0, 0, 123456, UTC)


class Size(Enum):
    SMALL = "s"


class Line(TypedDict):
    price: Decimal
    note: "NotRequired[str]"  # noqa: UP037


@dataclass(frozen=True)
class Order:
    id: UUID
    at: datetime
    lines: list[Line]
    stock: dict[str, int]
    weight: float
    coupon: str | None
    day: date = date(2026, 1, 5)
    size: Size = Size.SMALL
    channel: Literal["web", 1] = "web"
    parent: "Order | None" = None  # noqa: UP037
    extra: dict[str, Any] = field(default_factory=dict)


class Part(pydantic.BaseModel, extra="forbid"):
    tags: list[str] = []


class Parcel(pydantic.BaseModel, extra="forbid", strict=True):
    grams: int = pydantic.Field(alias="Grams", gt=0)
    at: datetime = NOON
    value: float | None = None
    stock: dict[str, int] = {}
    parts: list[Part] = []
    token: pydantic.SecretStr | None = None


@dataclass
class Cat:
    name: str


@dataclass
class Dog:
    name: str
    tricks: int


ORDER = Order(ID, NOON, [{"price": Decimal("9.90")}], {"a": 1}, 3.0, None)
WIRE = {
    **{"id": str(ID), "at": "2026-01-05T12:00:00.123456+00:00", "lines": [{"price": "9.90"}], "stock": {"a": 1}},
    **{"weight": 3.0, "coupon": None, "day": "2026-01-05", "size": "s", "channel": "web", "parent": None, "extra": {}},
}

orders = Topic("orders", Order)
parcels = orders.event("parcel.sent", Parcel)
anything = Topic("anything", dict)


def received(topic, document):
    payload = document if isinstance(document, bytes) else json.dumps(document).encode()
    return Received(topic=topic.name, type=topic.type, payload=payload, id=uuid4())


def holding(annotation):
    return make_dataclass("Holder", [("value", annotation)])


class Prices(TypedDict, extra_items="Decimal"):
    currency: str


class ShopPrices(Prices):
    shop: int


class WithoutDatabase(unittest.TestCase):
    def test_a_typed_dict_keeps_its_extra_items(self):
        class Closed(TypedDict, extra_items=Never):
            currency: str

        for kind, shop in (Prices, Decimal(1)), (ShopPrices, 1):
            topic = Topic("prices", kind)
            data = topic.decode(received(topic, {"currency": "EUR", "shop": 1, "tea": "2.50"}))
            self.assertEqual(repr(data), repr({"currency": "EUR", "shop": shop, "tea": Decimal("2.50")}))
            self.assertEqual(topic.decode(received(topic, topic._event.encode(data))), data)
            with self.assertRaisesRegex(ValueError, r"field \[\*\] is not a decimal number"):
                topic.decode(received(topic, {"currency": "EUR", "shop": 1, SECRET: "x"}))
        closed = Topic("prices", Closed)
        self.assertEqual(closed.decode(received(closed, {"currency": "EUR", "tea": 1})), {"currency": "EUR"})

    def test_a_topic_decodes_the_data_of_a_structured_cloud_event_unless_its_type_is_for_the_event(self):
        def decode(kind, **members):
            topic = Topic("orders", kind)
            event = {"specversion": "1.0", "id": "event", "source": "/shop", "type": "orders", **members}
            content_type = "Application/CloudEvents+JSON; charset=utf-8"
            return topic.decode(replace(received(topic, event), content_type=content_type))

        class Id(TypedDict):
            id: str

        class Event(Id):
            data: Id

        class Note(TypedDict):
            user: str
            data: NotRequired[Id]

        class Versioned(TypedDict):
            specversion: str
            data: Id

        class Model(pydantic.BaseModel):
            id: str

        class Encoded(pydantic.BaseModel):
            data: Model | None = None
            data_base64: str

        class Aliased(pydantic.BaseModel):
            id: str
            order: str = pydantic.Field(validation_alias=pydantic.AliasPath("data", "id"))

        plain, nested = {"id": "7"}, {"id": "7", "user": "ann", "data": {"id": "8"}}
        for kind, data, want in [
            (Id, plain, plain),
            (dict[str, str], plain, plain),
            (Cat, {"name": "Tom"}, Cat("Tom")),
            (Model, plain, Model(id="7")),
            (list[Decimal], [0.1], [Decimal("0.1")]),
            (Event, plain, {"id": "event", "data": plain}),
            (Event | Cat | None, plain, {"id": "event", "data": plain}),
            (Versioned, nested, {"specversion": "1.0", "data": plain}),
        ]:
            with self.subTest(kind):
                self.assertEqual(decode(kind, data=data), want)
        self.assertEqual(dict(decode(Aliased, data=plain)), {"id": "event", "order": "7"})
        self.assertEqual(decode(pydantic.RootModel[Aliased], data=plain).root.id, "event")
        self.assertEqual(decode(Id, data_base64="eyJpZCI6IjcifQ=="), plain)
        self.assertRaisesRegex(ValueError, "specversion: str", decode, Event, data=nested)
        self.assertRaisesRegex(ValueError, "specversion: str", decode, Note, data=nested)
        self.assertRaisesRegex(ValueError, "add a field data_base64", decode, Note, data_base64="eyJpZCI6IjcifQ==")
        self.assertEqual(decode(Event, data=plain, data_base64=None), {"id": "event", "data": plain})
        self.assertEqual(decode(Encoded, data_base64="e30=").data_base64, "e30=")
        self.assertRaisesRegex(ValueError, "specversion: str", decode, Note, data={"user": "ann"})
        for kind in dict, Any, dict | None, Cat | dict, pydantic.RootModel[dict]:
            with self.subTest(kind):
                self.assertRaisesRegex(ValueError, "specversion: str", decode, kind, data={"name": "Tom"})
        self.assertRaisesRegex(ValueError, "without data", decode, Id, dataref="s3://shop/7")

    def test_a_handler_must_take_or_ignore_each_type_that_its_worker_handles(self):
        split = orders.handle_without_tx("billing")(print), parcels.handle_without_tx("shipping")(print)
        refusal = r"""(?s)handler 'billing' .*ignore=\["parcel.sent"\].*handler 'shipping' .*ignore=\[""\]"""
        with self.assertRaisesRegex(ValueError, refusal):
            drain(None, *split)
        with self.assertRaisesRegex(ValueError, refusal):
            postrider.work(*split, database_url="postgres://unused", binary="./missing")


class Topics(unittest.TestCase):
    def setUp(self):
        self.driver = drivers.Psycopg("admin")
        self.addCleanup(self.driver.disconnect)
        self.tx = self.enterContext(rolled_back(self.driver))

    def write(self, topic, data, **fields):
        topic.enqueue(self.tx, 7, data, **fields)
        return postrider.enqueued(self.tx)[-1]

    def assert_refused(self, topic, text, function, *args):
        with self.subTest(text):
            try:
                function(*args)
            except ValueError as error:
                self.assertIn(f"topic {topic.name!r}", str(error))
                self.assertIn(text, str(error))
                self.assertNotIn(SECRET, "".join(traceback.format_exception(error, limit=0)))
            else:
                self.fail("it was accepted")

    def test_a_message_is_plain_json(self):
        message = self.write(orders, ORDER, headers={"tenant": "a"}, id=ID)
        self.assertEqual(message.json(), WIRE)
        fields = message.topic, message.key, message.type, message.content_type, message.headers, message.id
        self.assertEqual(fields, ("orders", "7", "", "application/json", {"tenant": "a"}, ID))
        message = self.write(parcels, Parcel(Grams=5))
        self.assertEqual((message.type, message.json()["Grams"]), ("parcel.sent", 5))

    def test_what_is_written_is_read_back(self):
        odd_zone = timezone(timedelta(minutes=53, seconds=28))
        for annotation, value in [
            (Order, replace(ORDER, parent=ORDER, channel=1, coupon="ä\0😀", extra={"a": [1, None, {"b": True}]})),
            (Parcel, Parcel(Grams=1, parts=[Part(tags=["a"])])),
            (datetime, NOON.astimezone(odd_zone)),
            (tuple[int, ...], (1, 2)),
            (Sequence[Mapping[str, bool]], [{"a": True}]),
            (Annotated[NewType("Id", int), "note"], 2**63 - 1),
            (Dog | Cat, Cat("a")),
            (Dog | Cat, Dog("a", 1)),
            (int | str | None, "1"),
        ]:
            with self.subTest(annotation):
                holder = holding(annotation)
                topic = Topic("t", holder)
                self.assertEqual(topic.decode(self.write(topic, holder(value))), holder(value))
        for topic in anything, Topic("t", dict[str, Any]):
            self.assertEqual(topic.decode(self.write(topic, {"id": ID, "a": [1.5]})), {"id": str(ID), "a": [1.5]})

    def test_what_go_and_javascript_write_is_read(self):
        wire = {"id": str(ID), "at": "2026-01-05T12:00:00.123456789Z", "lines": None, "stock": None, "weight": 3}
        order = orders.decode(received(orders, {**wire, "added": 1}))
        self.assertEqual(order, replace(ORDER, lines=[], stock={}))
        self.assertIsInstance(order.weight, float)
        parcel = {"Grams": 1, "at": wire["at"], "stock": None, "parts": [{"tags": None, "added": 1}], "added": 1}
        self.assertEqual(parcels.decode(received(parcels, parcel)), Parcel(Grams=1, parts=[Part()]))

    def test_bad_data_names_its_field_and_writes_nothing(self):
        cycle = {}
        cycle["again"] = cycle
        pets = holding(Cat | Dog)
        for topic, data, text in [
            (orders, WIRE, "the payload must be an instance of Order, not dict"),
            (orders, replace(ORDER, id=SECRET), "field id must be a UUID, not str"),
            (orders, replace(ORDER, at=datetime(2026, 1, 5)), "field at has no time zone"),
            (orders, replace(ORDER, day=NOON), "field day must be a date"),
            (orders, replace(ORDER, lines=[{"price": 9.9}]), "field lines[0].price must be a Decimal"),
            (orders, replace(ORDER, lines=[{"price": Decimal("NaN")}]), "field lines[0].price must be a finite"),
            (orders, replace(ORDER, lines=[{}]), "field lines[0].price is missing"),
            (orders, replace(ORDER, lines=[{"prise": 1}]), "field lines[0].prise is not declared"),
            (orders, replace(ORDER, stock={SECRET: True}), "field stock[*] must be an int, not bool"),
            (orders, replace(ORDER, stock={1: 1}), "field stock must have keys of type str"),
            (orders, replace(ORDER, weight=float("nan")), "field weight must be a finite"),
            (orders, replace(ORDER, coupon=SECRET + "\ud800"), "field coupon contains a lone surrogate"),
            (orders, replace(ORDER, size="s"), "field size must be one of Size.SMALL"),
            (orders, replace(ORDER, channel=True), "field channel must be one of 'web', 1"),
            (orders, replace(ORDER, parent=replace(ORDER, weight=None)), "field parent.weight must be a float"),
            (anything, [1], "the payload must be a dict"),
            (anything, {"a": [{SECRET}]}, "field a[0] must be a JSON value, not set"),
            (anything, {"a": datetime(2026, 1, 5)}, "field a has no time zone"),
            (anything, cycle, "again... contains itself"),
            (Topic("t", pets), pets(Dog(SECRET, 1)), "field value would be read as an earlier member"),
            (parcels, Parcel.model_construct(grams=SECRET), "field Grams fails pydantic's check int_type"),
            (parcels, Parcel(Grams=1, value=float("nan")), "field value must be a finite"),
            (parcels, Parcel(Grams=1, at=datetime(2026, 1, 5)), "field at has no time zone"),
            (parcels, Parcel(Grams=1, token=pydantic.SecretStr(SECRET)), "field token is a secret"),
        ]:
            self.assert_refused(topic, text, topic.enqueue, self.tx, 1, data)
        self.assertRaisesRegex(TypeError, "unknown argument 'type'", orders.enqueue, self.tx, 1, ORDER, type="a")
        self.assertEqual(postrider.enqueued(self.tx), [])

    def test_a_bad_payload_names_its_field(self):
        @dataclass
        class Checked:
            name: str

            def __post_init__(self):
                raise ValueError(self.name)

        for topic, document, text in [
            (orders, SECRET.encode(), "the payload is not JSON"),
            (orders, b"[" * 100000, "nested too deeply"),
            (orders, {}, "field id is missing"),
            (orders, {**WIRE, "id": SECRET}, "field id is not a UUID"),
            (orders, {**WIRE, "at": "2026-01-05"}, "field at is not an RFC 3339 time"),
            (orders, {**WIRE, "size": SECRET}, "field size must be one of 's'"),
            (orders, {**WIRE, "stock": {"a": 1.5}}, "field stock[*] must be an int"),
            (orders, {**WIRE, "lines": [{"price": "NaN"}]}, "field lines[0].price is not a decimal"),
            (
                parcels,
                {"Grams": 1, "stock": {SECRET: SECRET}},
                "'parcel.sent': cannot decode the message: field stock[*]",
            ),
            (parcels, {"Grams": 1, "parts": [{"tags": [1]}]}, "field parts[0].tags[0] fails"),
            (Topic("t", Checked), {"name": SECRET}, "refused by Checked()"),
        ]:
            self.assert_refused(topic, text, topic.decode, received(topic, document))
        for other in parcels, anything:
            self.assert_refused(orders, "cannot decode a message of", orders.decode, received(other, WIRE))

    def test_an_event_can_be_declared_again_as_after_a_reload(self):
        topic = Topic("t", dict)
        topic.event("held", holding(int))
        reloaded = topic.event("held", holding(str))
        self.assertEqual(reloaded.decode(received(reloaded, {"value": "a"})).value, "a")

    def test_mistakes_are_refused_where_they_are_declared(self):
        for annotation in bytes, set[int], dict[int, str], tuple[int, str], list[complex], TypeVar("T"), timedelta:
            with self.subTest(annotation), self.assertRaisesRegex(TypeError, "topic 't': Holder.value has the unsup"):
                Topic("t", holding(annotation))
        for text, declare in {
            "cannot resolve.*Missing": lambda: Topic("t", holding("Missing")),
            "InitVar": lambda: Topic("t", holding(InitVar[int])),
            "an instance of Cat": lambda: Topic("t", Cat(SECRET)),
            "must not be empty or contain": lambda: Topic("orders.*", dict),
            "ignore must be a list of event types": lambda: orders.handle("a", ignore="parcel.sent"),
            "must be a list of event types, such as": lambda: orders.handle("a", ignore=[parcels]),
            "needs a name": lambda: orders.handle(print),
            "unknown option 'batch_size'": lambda: orders.handle("a", batch_size=1),
            "at most 1000": lambda: orders.handle_batch("a", batch_size=1001),
            "max_attempts must be a positive int": lambda: orders.handle_without_tx("a", max_attempts=0),
            "timeout must be a positive timedelta": lambda: orders.handle_without_tx("a", timeout="1s"),
            "inbox_retention is 90 seconds, which is under an hour": lambda: orders.handle("a", inbox_retention=90),
            "order must be 'key' or 'none'": lambda: orders.handle_without_tx("a", order="nope"),
            "rate must be a number": lambda: orders.handle_without_tx("a", rate="fast"),
            "one argument": lambda: orders.handle_without_tx("a")(lambda tx, message: None),
            "already a handler": lambda: orders.handle("a")(parcels.handle("a")(print)),
        }.items():
            with self.subTest(text):
                self.assertRaisesRegex((TypeError, ValueError), text, declare)

    def test_a_handler_is_still_its_function_and_serves_a_consumer(self):
        seen = []

        @orders.handle("billing")
        def bill(tx, message):
            seen.append(message.data)
            return "billed"

        self.assertIsInstance(bill, postrider.Handler)
        self.assertEqual((bill.name, bill.__name__), ("billing", "bill"))
        self.assertEqual(bill(None, replace(received(orders, {}), data="given")), "billed")
        message = received(orders, WIRE)
        self.assertEqual([postrider.once(self.tx, "billing", message, bill) for _ in range(2)], [True, False])
        self.assertEqual(seen, ["given", ORDER])

    def test_a_handler_may_have_annotations_that_only_a_type_checker_resolves(self):
        @orders.handle("billing")
        def bill(tx: Connection, message: Received[Order]):  # noqa: F821
            return "billed"

        self.assertEqual(bill(None, received(orders, WIRE)), "billed")

    def test_missing_tables_name_the_fix(self):
        topic = Topic("t", dict, schema="absent")
        for kind in drivers.ALL:
            with self.subTest(kind.__name__):
                driver = kind("admin")
                self.addCleanup(driver.disconnect)
                enqueue = topic.enqueue if driver.api is postrider else topic.aenqueue
                with self.assertRaisesRegex(Exception, "absent") as caught, rolled_back(driver) as tx:
                    drivers.wait(enqueue(tx, 1, {}))
                text = "".join(traceback.format_exception_only(caught.exception))
                self.assertEqual(text.count("tables are missing or outdated"), 1)

    def test_every_driver_enqueues(self):
        for kind in drivers.ALL:
            with self.subTest(kind.__name__):
                driver = kind("admin")
                self.addCleanup(driver.disconnect)
                with rolled_back(driver) as tx:
                    enqueue = orders.enqueue if driver.api is postrider else orders.aenqueue
                    id = drivers.wait(enqueue(tx, 1, ORDER))
                    self.assertEqual([(m.id, orders.decode(m)) for m in driver.enqueued(tx)], [(id, ORDER)])
