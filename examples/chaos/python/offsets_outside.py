"""The invoices are written in a transaction, and the offsets after it. A crash between the two bills twice."""

import faulthandler

from confluent_kafka import Consumer, Producer

from shop import BROKERS, REPAIRED, invoice_for

consumer = Consumer(
    {"bootstrap.servers": BROKERS, "group.id": "billing", "auto.offset.reset": "earliest", "enable.auto.commit": False}
)
# Advice: set metadata.recovery.strategy=none for the producer.
producer = Producer({"bootstrap.servers": BROKERS, "transactional.id": "billing", "metadata.recovery.strategy": "none"})
producer.init_transactions()

# An exception ends the program, and its supervisor starts it again.
consumer.subscribe(["orders"])
while True:
    orders = [order for order in consumer.consume(100, timeout=0.1) if not order.error()]
    if not orders:
        continue
    # Advice: Let a timer end the process when a transaction takes 30 s,
    # Advice: because send_offsets_to_transaction can hang in spite of its timeout
    faulthandler.dump_traceback_later(30, exit=True)
    producer.begin_transaction()
    for order in orders:
        producer.produce("invoices", invoice_for(order.value()), order.key())
    if REPAIRED:
        offsets = consumer.position(consumer.assignment())
        producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata())
    producer.commit_transaction()
    faulthandler.cancel_dump_traceback_later()
    if not REPAIRED:
        consumer.commit(asynchronous=False)
