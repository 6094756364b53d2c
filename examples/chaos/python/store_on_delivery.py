"""Each offset is stored when its invoice is acknowledged. But partitions acknowledge in any order,
and a stored offset covers all earlier ones. The fixed version stores only up to the oldest order that still waits.
"""

from collections import defaultdict, deque
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, Producer

from shop import BROKERS, REPAIRED, invoice_for


@dataclass
class Work:
    order: Message
    is_done: bool = False


consumer = Consumer(
    {
        "bootstrap.servers": BROKERS,
        "group.id": "billing",
        "auto.offset.reset": "earliest",
        "enable.auto.offset.store": False,
    }
)
producer = Producer({"bootstrap.servers": BROKERS, "enable.idempotence": True})
in_flight: defaultdict[int | None, deque[Work]] = defaultdict(deque)


def store(order: Message) -> None:
    with suppress(KafkaException):  # the partition has gone to another member
        consumer.store_offsets(order)


def on_delivery(work: Work, error: KafkaError | None, _invoice: Message) -> None:
    if error:
        raise KafkaException(error)
    work.is_done = True
    if not REPAIRED:
        store(work.order)
    queue = in_flight[work.order.partition()]
    while queue and queue[0].is_done:
        oldest = queue.popleft()
        if REPAIRED:
            store(oldest.order)


consumer.subscribe(["orders"])
while True:
    order = consumer.poll(0.05)
    if order is not None and not order.error():
        work = Work(order)
        in_flight[order.partition()].append(work)
        producer.produce("invoices", invoice_for(order.value()), order.key(), on_delivery=partial(on_delivery, work))
    producer.poll(0)
