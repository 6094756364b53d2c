"""An application's own classes as JSON and back: dataclasses, pydantic's models, enums, UUIDs, times and decimals."""

import dataclasses
from collections.abc import Mapping
from contextlib import suppress
from datetime import date, time
from decimal import Decimal
from enum import Enum
from types import NoneType
from typing import Any, Union, get_args, get_origin, get_type_hints
from uuid import UUID

__tracebackhide__ = True


def plain(value: Any) -> Any:
    """Return the value with only the types of JSON. A decimal becomes a string, which no reader rounds."""
    if isinstance(value, Enum):
        return plain(value.value)
    if value is None or isinstance(value, str | int | float):
        return value
    if isinstance(value, UUID | Decimal):
        return str(value)
    if isinstance(value, date | time):
        return value.isoformat()
    if isinstance(value, Mapping):
        return {plain(key): plain(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [plain(item) for item in value]
    if dataclasses.is_dataclass(type(value)):
        return {field.name: plain(getattr(value, field.name)) for field in dataclasses.fields(value)}
    if hasattr(type(value), "model_dump"):
        return value.model_dump(mode="json", by_alias=True)
    raise TypeError(f"A {type(value).__name__} is not JSON serializable. Pass the str or bytes of your serializer.")


class Fraction(float):
    """A number of JSON that keeps its digits, for a field that turns out to be a decimal."""

    def __init__(self, digits: str) -> None:
        self.digits = digits


def typed(value: Any, cls: Any) -> Any:
    """Return parsed JSON as an instance of `cls`. Raises TypeError, ValueError or ArithmeticError if it is none."""
    origin, parts = get_origin(cls), get_args(cls)
    if origin is Union:
        return _first_fit(value, parts)
    if isinstance(origin, type):
        return _collection(value, origin, parts)
    if cls is Any or not isinstance(cls, type):
        return typed(value, cls.__supertype__) if hasattr(cls, "__supertype__") else value
    if hasattr(cls, "model_validate"):
        return cls.model_validate(value)
    if dataclasses.is_dataclass(cls):
        hints, given = get_type_hints(cls), _expect(value, dict)
        names = [field.name for field in dataclasses.fields(cls) if field.init and field.name in given]
        return cls(**{name: typed(given[name], hints[name]) for name in names})
    return _scalar(value, cls)


def _first_fit(value: Any, choices: tuple[Any, ...]) -> Any:
    if type(value) in choices:
        return value
    *first, last = [choice for choice in choices if choice is not NoneType]
    for choice in first:
        with suppress(TypeError, ValueError, ArithmeticError):
            return typed(value, choice)
    return typed(value, last)


def _collection(value: Any, origin: type, parts: tuple[Any, ...]) -> Any:
    if issubclass(origin, Mapping):
        keys, items = parts or (Any, Any)
        return {int(k) if keys is int else typed(k, keys): typed(v, items) for k, v in _expect(value, dict).items()}
    if origin is tuple and parts and parts[-1] is not ...:
        return tuple(typed(item, part) for item, part in zip(_expect(value, list), parts, strict=True))
    elements = [typed(item, parts[0] if parts else Any) for item in _expect(value, list)]
    return origin(elements) if origin in (tuple, set, frozenset) else elements


def _scalar(value: Any, cls: Any) -> Any:
    if issubclass(cls, Enum):
        return cls(value)
    if issubclass(cls, date | time):
        return cls.fromisoformat(_expect(value, str))
    if cls is Decimal:
        return Decimal(getattr(value, "digits", value))
    if cls is UUID:
        return UUID(_expect(value, str))
    if cls is float:
        return float(_expect(value, int | float))
    # A TypedDict takes no isinstance.
    return _expect(value, dict if issubclass(cls, dict) else cls)


def _expect(value: Any, cls: Any) -> Any:
    if isinstance(value, cls):
        return value
    raise TypeError(f"expected {getattr(cls, '__name__', cls)}, but got {value!r}")
