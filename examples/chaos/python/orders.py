"""A consumer without a bug, for the programs whose bug lies in their work."""

import json
from collections.abc import Iterator
from contextlib import suppress

from confluent_kafka import Consumer, KafkaException

from shop import BROKERS


def order_ids() -> Iterator[int]:
    """Commits a batch when the caller has finished its last order."""
    consumer = Consumer(
        {
            "bootstrap.servers": BROKERS,
            "group.id": "stock",
            "auto.offset.reset": "earliest",
            "enable.auto.commit": False,
        }
    )
    consumer.subscribe(["orders"])
    while True:
        values = [order.value() or b"" for order in consumer.consume(50, 0.1) if order.error() is None]
        yield from (json.loads(value)["id"] for value in values)
        if values:
            with suppress(KafkaException):  # the batch comes again, or the next commit covers it
                consumer.commit(asynchronous=False)
