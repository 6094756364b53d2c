"""Follows the advice for aiokafka, and commits no order before its invoice is acknowledged."""

import asyncio

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer  # type: ignore[import-untyped]

from shop import BROKERS, invoice_for


async def main() -> None:
    # Advice: set enable_auto_commit=False and acks='all'.
    consumer = AIOKafkaConsumer(
        "orders", bootstrap_servers=BROKERS, group_id="billing", auto_offset_reset="earliest", enable_auto_commit=False
    )
    producer = AIOKafkaProducer(bootstrap_servers=BROKERS, acks="all")
    async with producer, consumer:
        while True:
            orders = [order for batch in (await consumer.getmany(timeout_ms=1000)).values() for order in batch]
            # Advice: For each batch, await each send_and_wait(), exit if one fails,
            for order in orders:
                await producer.send_and_wait("invoices", invoice_for(order.value), order.key)
            # Advice: and only then commit()
            if orders:
                await consumer.commit()


asyncio.run(main())  # an exception ends the program
