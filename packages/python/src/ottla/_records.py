"""Python's values in the form that the control API gives to keys, values and headers."""

import base64
import json
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from ._values import Fraction, plain, typed

__tracebackhide__ = True

Data = dict[str, str] | None


@dataclass(frozen=True)
class Record:
    """A record with the bytes that the broker has. None stands for a missing key, value or header value."""

    topic: str
    partition: int
    offset: int
    timestamp: int
    """Milliseconds since 1970."""
    key: bytes | None
    value: bytes | None
    headers: list[tuple[str, bytes | None]]
    decoded: Any = field(repr=False, compare=False)
    """The value as `Kafka.next` returns it."""


def encode(value: object) -> Data:
    if value is None:
        return None
    if isinstance(value, bytes | bytearray | memoryview):
        return {"base64": base64.b64encode(value).decode()}
    if isinstance(value := plain(value), str):
        return {"text": value}
    return {"json": json.dumps(value, ensure_ascii=False, allow_nan=False, separators=(",", ":"))}


def value_as(record: Record, cls: Any) -> Any:
    """Return the value as an instance of `cls`, or as `Kafka.next` does without one. A tombstone is None."""
    if cls is None or record.value is None:
        return record.decoded
    try:
        if cls in (str, bytes):
            return record.value if cls is bytes else record.value.decode()
        if hasattr(cls, "model_validate_json"):
            return cls.model_validate_json(record.value)
        # A single UUID, time or decimal is stored without quotes.
        with suppress(TypeError, ValueError, ArithmeticError):
            if isinstance(record.decoded, str):
                return typed(record.decoded, cls)
        return typed(json.loads(record.value, parse_float=Fraction), cls)
    except (TypeError, ValueError, ArithmeticError) as error:
        place = f"offset {record.offset} of {record.topic}-{record.partition}"
        raise AssertionError(f"The value at {place} is no {cls}: {error}. It is {record.value[:200]!r}") from None


def record_of(answer: dict[str, Any]) -> Record:
    return Record(
        topic=answer["topic"],
        partition=answer["partition"],
        offset=answer["offset"],
        timestamp=answer["timestamp"],
        key=_bytes_of(answer["key"]),
        value=_bytes_of(answer["value"]),
        headers=[(header["name"], _bytes_of(header["value"])) for header in answer["headers"]],
        decoded=_decode(answer["value"]),
    )


def _bytes_of(data: Data) -> bytes | None:
    if data is None:
        return None
    [(form, text)] = data.items()
    return base64.b64decode(text) if form == "base64" else text.encode()


def _decode(data: Data) -> Any:
    match data:
        case {"json": text}:
            return json.loads(text)
        case {"text": text}:
            return text
    return _bytes_of(data)


def setting(value: object) -> str:
    """Spell the value of a configuration key as Kafka does."""
    return str(value).lower() if isinstance(value, bool) else str(value)
