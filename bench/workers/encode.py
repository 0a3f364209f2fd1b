"""Prints the median microseconds of CPU time that encoding one payload of about 100 KB takes.

The kinds are json.dumps, and a Topic of a dataclass, of a TypedDict, of dict and of a pydantic model.
"""

import json
import os
import statistics
import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Any, TypedDict

import pydantic

import postrider

LINE_COUNT = 850


@dataclass
class Line:
    sku: str
    name: str
    quantity: int
    price: float
    tags: list[str]
    note: str | None


@dataclass
class Order:
    id: int
    lines: list[Line]


class LineDict(TypedDict):
    sku: str
    name: str
    quantity: int
    price: float
    tags: list[str]
    note: str | None


class OrderDict(TypedDict):
    id: int
    lines: list[LineDict]


class LineModel(pydantic.BaseModel):
    sku: str
    name: str
    quantity: int
    price: float
    tags: list[str]
    note: str | None


class OrderModel(pydantic.BaseModel):
    id: int
    lines: list[LineModel]


def encoder(kind: type, data: object) -> Callable[[], object]:
    """No public method encodes without a database."""
    return partial(postrider.Topic("orders", kind)._event.encode, data)


def new_line(n: int) -> dict[str, Any]:
    name, tags = f"Grüner Tee, Sorte {n}", ["tea", "organic"]
    return {"sku": f"sku-{n:06}", "name": name, "quantity": n % 9, "price": n / 20, "tags": tags, "note": None}


lines = [new_line(n) for n in range(LINE_COUNT)]
plain = {"id": 4711, "lines": lines}
kinds = [
    partial(json.dumps, plain),
    encoder(Order, Order(4711, [Line(**line) for line in lines])),
    encoder(OrderDict, plain),
    encoder(dict, plain),
    encoder(OrderModel, OrderModel.model_validate(plain)),
]
times: list[list[float]] = [[] for _ in kinds]
end = time.perf_counter() + float(os.environ["SECONDS_TO_RUN"])
while not times[0] or time.perf_counter() < end:
    for encode, taken in zip(kinds, times, strict=True):
        began = time.process_time()
        encode()
        taken.append(1e6 * (time.process_time() - began))
print(json.dumps([statistics.median(taken) for taken in times]))
