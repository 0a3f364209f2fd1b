"""Turns what brokers' clients deliver into a message. Ids are the same as in Go, so both can share an inbox."""

import json
import re
from base64 import b64decode, b64encode
from collections.abc import Mapping
from typing import Any
from uuid import UUID, uuid5

from ._message import Received

ID, HEADERS, _ENCODING = "postrider-id", "postrider-headers", "postrider-encoding"
FIELDS = {"topic": "postrider-topic", "key": "postrider-key", "type": "EventType", "content_type": "content-type"}
_OURS = {ID, HEADERS, *FIELDS.values()}

# The namespaces for the ids of other programs' messages. Inboxes have stored the results, so they must never change.
_SQS_IDS = UUID("b7a4c2d1-5d0e-5f0a-9a54-6f1a5f3d3c11")
_KAFKA_IDS = UUID("4f6f0c58-0f0e-5b6e-9d8d-6d0b4a7f2c61")


def from_sqs(message: Any, /, *, foreign: bool = False, queue: str = "") -> Received:
    """Decode a message of boto3's client or resource, or a record of a Lambda event from SQS or SNS.

    Receive with MessageAttributeNames=["All"]. An envelope of SNS is opened. A message without
    Postrider's id raises ValueError, because SQS gives each copy an id of its own. With `foreign` it is
    accepted: its id is that of SQS or SNS, its key the group, and its topic `queue`.
    """
    given = message if isinstance(message, Mapping) else message.meta.data
    given = given.get("Sns", given)
    body, values = given.get("Body", given.get("body", given.get("Message"))), _attributes(given)
    aws_id = given.get("MessageId", given.get("messageId"))
    if not isinstance(body, str):
        raise ValueError("this is not one message of SQS or SNS: it has no body")
    if ID not in values and (envelope := _envelope(body)):
        body, values, aws_id = envelope["Message"], _attributes(envelope), envelope["MessageId"]
    if ID not in values:
        _refuse_event(body)
    fields: dict[str, Any] = {field: values.get(name, "") for field, name in FIELDS.items()}
    fields["topic"] = fields["topic"] or queue
    if ID in values:
        id = UUID(values[ID])
    elif foreign and aws_id:
        id = parse_id(aws_id) or uuid5(_SQS_IDS, aws_id)
        system = given.get("Attributes") or given.get("attributes") or {}
        fields["key"] = fields["key"] or system.get("MessageGroupId", "")
    else:
        raise ValueError(f'the message has no attribute {ID}: receive with MessageAttributeNames=["All"]')
    match values.pop(_ENCODING, ""):
        case "" | "raw":
            payload = body.encode()
        case "base64":
            payload = b64decode(body, validate=True)
        case "empty":
            payload = b""
        case unknown:
            raise ValueError(f"attribute {_ENCODING}: {unknown!r} is not known")
    return Received(id=id, payload=payload, headers=_headers(values, _OURS), **fields)


def _json_or_none(body: str) -> Any:
    try:
        return json.loads(body)
    except ValueError, RecursionError:
        return None


def _envelope(body: str) -> Mapping[str, Any] | None:
    match found := _json_or_none(body):
        case {"Type": "Notification", "TopicArn": str(), "MessageId": str(), "Message": str()}:
            return dict(found)
        case {"Type": str(kind), "TopicArn": str()} if kind.endswith("Confirmation"):
            raise ValueError(f"this is the {kind} of SNS, not a message")
    return None


def _refuse_event(body: str) -> None:
    match _json_or_none(body):
        case {"detail": {"metadata": {"postrider_id": str()}}}:
            raise ValueError("this is an event of EventBridge, which from_sqs does not open")


def _attributes(message: Mapping[str, Any]) -> dict[str, str]:
    values = {}
    for name, attribute in (message.get("MessageAttributes") or message.get("messageAttributes") or {}).items():
        a = {k.lower(): v for k, v in attribute.items()}  # boto3, Lambda and SNS differ in names and case
        if a.get("datatype", a.get("type", "")).startswith("Binary"):
            value = a.get("binaryvalue", a.get("value"))
            values[name] = _text(b64decode(value, validate=True) if isinstance(value, str) else value)
        else:
            values[name] = a.get("stringvalue", a.get("value")) or ""
    return values


def from_kafka(record: Any, /, *, id_header: str = "") -> Received:
    """Decode a record of confluent-kafka, kafka-python or aiokafka, or of a Lambda event. Use no deserializers.

    The id of another program's record is made from the header `id_header`, or else from topic, partition and offset.
    """
    names = ("topic", "partition", "offset", "key", "value", "headers")
    if isinstance(record, Mapping):  # Lambda's JSON
        topic, partition, offset, key, value, headers = (record.get(name) for name in names)
        key, value = b64decode(key or "", validate=True), b64decode(value or "", validate=True)
        headers = [(name, bytes(n % 256 for n in v or ())) for header in headers or () for name, v in header.items()]
    elif callable(record.value):  # confluent-kafka
        if record.error():
            raise ValueError(f"this is an error, not a record: {record.error()}")
        topic, partition, offset, key, value, headers = (getattr(record, name)() for name in names)
    else:
        topic, partition, offset, key, value, headers = (getattr(record, name) for name in names)
    if not isinstance(key, bytes | None) or not isinstance(value, bytes | None):
        raise TypeError("the record's key and value must be bytes: remove the consumer's deserializers")
    values = {name: _text(v) for name, v in headers or ()}
    if not id_header and str(topic).startswith("outbox.event.") and parse_id(values.get("id", "")):
        id_header = "id"  # Debezium's
    if ID in values:
        id = UUID(values[ID])
    elif id_header and (text := values.get(id_header)):
        id = parse_id(text) or uuid5(_KAFKA_IDS, f"{topic}:{text}")
    else:
        id = uuid5(_KAFKA_IDS, f"{topic}/{partition}/{offset}")
    return from_values(id, value or b"", values, topic=str(topic), key=_text(key))


def from_values(id: UUID, payload: bytes, values: dict[str, str], **defaults: str) -> Received:
    """Decode the headers of Kafka or HTTP."""
    fields: dict[str, Any] = {}
    for field, name in FIELDS.items():
        encoded = values.get(name + "-base64")
        value = values.get(name) if encoded is None else b64decode(encoded, validate=True).decode()
        fields[field] = value or defaults.get(field, "")
    ours = _OURS | {name + "-base64" for name in _OURS}
    return Received(id=id, payload=payload, headers=_headers(values, ours), **fields)


def parse_id(text: str) -> UUID | None:
    """Return the UUID in another program's id. It takes the same spellings as Go; UUID() alone takes more."""
    dashed = r"([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})"
    if len(text) == 38 and text[0] + text[-1] in ("{}", "()", "[]", "<>", '""', "''"):
        text = text[1:-1]
    found = re.fullmatch(rf"(?:urn:uuid:)?{dashed}|([0-9a-f]{{32}})", text, re.IGNORECASE | re.ASCII)
    return UUID(found[1] or found[2]) if found else None


def _headers(values: dict[str, str], ours: set[str]) -> dict[str, str]:
    headers = json.loads(values[HEADERS]) if HEADERS in values else {k: v for k, v in values.items() if k not in ours}
    if not isinstance(headers, dict) or not all(isinstance(value, str) for value in headers.values()):
        raise ValueError(f"{HEADERS} is not a JSON object of strings")
    if {"ExtendedPayloadSize", "SQSLargePayloadSize"} & {*headers, *values}:
        raise ValueError("the payload is in S3, and this package does not fetch it")
    return headers


def _text(value: bytes | None) -> str:
    try:
        return (value or b"").decode()
    except UnicodeDecodeError:
        return b64encode(value or b"").decode()
