"""One event type of a topic, and how its payloads are written and read."""

from dataclasses import dataclass, replace
from typing import Any

from ._codec import Codec
from ._invalid import Invalid
from ._message import Received


@dataclass(frozen=True)
class Event:
    topic: str
    type: str
    schema: str | None
    codec: Codec
    has_any_type: bool = False  # only for a queue of tasks, where the type names the task

    def __str__(self) -> str:
        return describe(self.topic, self.type)

    def encode(self, data: object) -> bytes:
        try:
            return self.codec.encode(data)
        except Invalid as error:
            raise ValueError(f"{self}: {error}") from None

    def decode(self, message: Received) -> Any:
        if not isinstance(message, Received):
            raise TypeError(
                f"{self}: expected a postrider.Received, as from_kafka returns, not {type(message).__name__}"
            )
        is_of_other_topic = message.topic not in ("", self.topic)
        if is_of_other_topic or (message.type != self.type and not self.has_any_type):
            raise ValueError(
                f"{self}: cannot decode a message of {describe(message.topic, message.type)}: "
                "choose the topic or event by message.topic and message.type"
            )
        try:
            return self.codec.decode(message.payload, message.content_type)
        except Invalid as error:
            raise ValueError(f"{self}: cannot decode the message: {error}") from None

    def with_data(self, message: Received) -> Received:
        return replace(message, data=self.decode(message))


def describe(topic: str, type: str) -> str:
    return f"topic {topic!r}, type {type!r}" if type else f"topic {topic!r}"
