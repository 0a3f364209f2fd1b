"""Reads clients/vectors.json."""

import json
import os
from base64 import b64decode
from datetime import datetime
from pathlib import Path
from uuid import UUID

from postrider import Message, Received

VECTORS = json.loads(Path(os.environ["VECTORS"]).read_bytes())


def to_bytes(value):
    if value is None:
        return None
    return value.encode() if isinstance(value, str) else b64decode(value["base64"])


def fields(given):
    names = {"contentType": "content_type", "notBefore": "not_before"}
    found = {names.get(name, name): value for name, value in given.items()}
    return found | {name: datetime.fromisoformat(found[name]) for name in ("not_before", "expires") if name in found}


def message(given):
    payload, key = given["payload"], given.get("key")
    payload = to_bytes(payload) if "base64" in payload else payload.get("text", payload.get("json"))
    if isinstance(key, dict):
        key = UUID(key["uuid"]) if "uuid" in key else int(key["integer"])
    return Message(**fields(given) | {"payload": payload, "key": key})


def received(want, id=None):
    return Received(**fields(want) | {"payload": to_bytes(want["payload"]), "id": UUID(want.get("id", str(id)))})
