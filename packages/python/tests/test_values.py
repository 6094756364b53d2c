from dataclasses import dataclass
from datetime import UTC, date, datetime, time
from decimal import Decimal
from enum import Enum
from uuid import UUID

import pydantic
import pytest

ID = UUID(int=7)
NOON = datetime(2026, 1, 2, 12, 0, 0, 5, UTC)


class State(Enum):
    OPEN = "open"


@dataclass
class Line:
    price: Decimal


@dataclass
class Order:
    id: UUID
    at: datetime | None
    state: State
    lines: list[Line]
    days: dict[UUID, tuple[date, ...]]


class Invoice(pydantic.BaseModel):
    order_id: UUID = pydantic.Field(alias="orderId")
    total: Decimal


@pytest.mark.parametrize(
    "value",
    [
        Order(ID, NOON, State.OPEN, [Line(Decimal("0.10"))], {ID: (NOON.date(),)}),
        Order(ID, None, State.OPEN, [], {}),
        Invoice(orderId=ID, total=Decimal("12345678901234567890.10")),
        *[ID, NOON, time(8), Decimal("1.50"), State.OPEN, 17, 1.5, True, "[1]", b"text"],
    ],
)
def test_a_value_comes_back_equal(kafka, topic, value):
    kafka.send(topic, value)
    kafka.assert_records(topic, [value])
    assert repr(kafka.next(topic, lambda found: found == value, cls=type(value))) == repr(value)


def test_json_of_other_programs_keeps_its_digits_and_may_have_more_fields(kafka, topic):
    assert kafka.send(topic, '{"price": 0.10000000000000000001, "other": 1}', key=ID).key == str(ID).encode()
    assert kafka.next(topic, cls=Line) == Line(Decimal("0.10000000000000000001"))


@pytest.mark.parametrize("text", ["{}", '{"price": "cheap"}', '{"price": null}', "[]", "{broken"])
def test_a_value_of_another_class_fails_the_test(kafka, topic, text):
    kafka.send(topic, text)
    with pytest.raises(AssertionError, match=r"offset 0 of .* is no .*Line"):
        kafka.next(topic, cls=Line)
