"""Follows the advice for kafka-python, and commits no order before its invoice is acknowledged."""

from kafka import KafkaConsumer, KafkaProducer  # type: ignore[import-untyped]

from shop import BROKERS, invoice_for

# Advice: set enable_auto_commit=False and acks='all'.
consumer = KafkaConsumer(
    "orders", bootstrap_servers=BROKERS, group_id="billing", auto_offset_reset="earliest", enable_auto_commit=False
)
producer = KafkaProducer(bootstrap_servers=BROKERS, acks="all")

while True:
    # Advice: After each poll(), call get() on the result of each send(), exit if one fails,
    orders = [order for batch in consumer.poll(timeout_ms=1000).values() for order in batch]
    results = [producer.send("invoices", invoice_for(order.value), order.key) for order in orders]
    for result in results:
        result.get()  # its exception ends the program
    # Advice: and only then commit()
    if orders:
        consumer.commit()
