"""Reads orders, and writes an invoice for each. It loses orders when it is killed at the wrong moment.

    pip install confluent-kafka
    ottla chaos run --in orders --out invoices -- python billing.py

With the argument --repaired it follows the advice of that run, and passes.
"""

import json
import os
import signal
import sys
import threading
from contextlib import suppress

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer

repaired: bool = "--repaired" in sys.argv
brokers: str = os.environ["KAFKA_BROKERS"]
consumer = Consumer(
    {
        "bootstrap.servers": brokers,
        "group.id": "billing",
        "auto.offset.reset": "earliest",
        # The bug: by default, an order is committed because it was read.
        # Advice: set enable.auto.offset.store=false.
        "enable.auto.offset.store": not repaired,
    }
)
producer = Producer({"bootstrap.servers": brokers, "enable.idempotence": True})


def on_delivery(error: KafkaError | None, _invoice: Message) -> None:
    # Advice: exit if a delivery has failed,
    if error is not None:
        sys.exit(f"an invoice was not stored: {error}")


stopping = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: stopping.set())
consumer.subscribe(["orders"])
while not stopping.is_set():
    orders = [order for order in consumer.consume(50, 0.1) if order.error() is None]
    for order in orders:
        invoice = {"order": json.loads(order.value() or "")["id"]}
        producer.produce("invoices", json.dumps(invoice), order.key(), on_delivery=on_delivery)
    producer.poll(0)
    if repaired:
        # Advice: After each batch, flush() until no write is left,
        producer.flush()
        # Advice: and only then store the offsets
        for order in orders:
            with suppress(KafkaException):  # the partition has gone to another member
                consumer.store_offsets(order)
producer.flush()
consumer.close()
