"""The handlers for Python, with a dataclass and with a pydantic model. ../columns_test.go says what they do."""

import json
import os
from dataclasses import asdict, dataclass, make_dataclass
from datetime import datetime
from decimal import Decimal
from uuid import UUID

import pydantic

import postrider


@dataclass
class Pair:
    id: int
    amount: Decimal


FIELDS = {
    **dict.fromkeys(["name", "clock", "span", "bytes", "bounds", "periods", "address", "place", "mood"], str),
    "id": int,
    "ids": list[int | None],
    "price": Decimal,
    "prices": list[list[Decimal]],
    "odd_prices": list[Decimal | str],
    "ratio": float,
    "odd_ratios": list[float | str],
    "flag": bool,
    "token": UUID,
    "zoned": datetime,
    "naive": datetime,
    "odd_times": list[str],
    "odd_days": list[str],
    "pair": Pair,
    "document": Pair,
}


def echo(name, kind, as_dict):
    @postrider.Topic("samples", kind, type="created").handle(name, max_attempts=1, start="beginning")
    def handle(tx, message):
        tx.execute("INSERT INTO echoes VALUES (%s, %s)", [name, json.dumps(as_dict(message.data), default=str)])

    return handle


Model = pydantic.create_model("Model", **{name: (kind, ...) for name, kind in FIELDS.items()})
postrider.work(
    echo("dataclass", make_dataclass("Sample", FIELDS.items()), asdict),
    echo("pydantic", Model, Model.model_dump),
    database_url=os.environ["DATABASE_URL"],
    binary=os.environ["BINARY"],
)
