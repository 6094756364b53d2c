"""Python's three Kafka clients, in all codecs. The wheel has no native codecs, and must not complain about that."""

import asyncio
import gc
import warnings
from contextlib import closing, contextmanager

import aiokafka
import confluent_kafka
import kafka as kafka_python
import pytest

# The value is long enough for every client to compress it.
KEY, VALUE, HEADERS = b"\x00\xfe", b"\xff\x00" * 2000, [("a", b"\x80"), ("a", b"second")]


@contextmanager
def forgiving_kafka_python():
    """kafka-python 3.0 leaves a socket to the garbage collector if it is closed while it connects, with Kafka too."""
    gc.collect()
    with warnings.catch_warnings():
        warnings.filterwarnings("ignore", "unclosed <socket", ResourceWarning)
        yield
        gc.collect()


def with_confluent_kafka(servers, topic, codec):
    producer = confluent_kafka.Producer({"bootstrap.servers": servers, "compression.type": codec or "none"})
    producer.produce(topic, VALUE, KEY, headers=HEADERS)
    assert producer.flush(30) == 0
    settings = {"bootstrap.servers": servers, "group.id": "readers", "auto.offset.reset": "earliest"}
    with closing(confluent_kafka.Consumer(settings)) as consumer:
        consumer.subscribe([topic])
        return [(message.key(), message.value(), message.headers()) for message in consumer.consume(2, 30)]


@forgiving_kafka_python()
def with_kafka_python(servers, topic, codec):
    with closing(kafka_python.KafkaProducer(bootstrap_servers=servers, compression_type=codec)) as producer:
        producer.send(topic, VALUE, KEY, HEADERS).get(30)
    settings = {"group_id": "readers", "auto_offset_reset": "earliest", "consumer_timeout_ms": 30_000}
    with closing(kafka_python.KafkaConsumer(topic, bootstrap_servers=servers, **settings)) as consumer:
        return [(message.key, message.value, message.headers) for message in (next(consumer), next(consumer))]


def with_aiokafka(servers, topic, codec):
    async def run():
        async with aiokafka.AIOKafkaProducer(bootstrap_servers=servers, compression_type=codec) as producer:
            await producer.send_and_wait(topic, VALUE, KEY, headers=HEADERS)
        settings = {"group_id": "readers", "auto_offset_reset": "earliest"}
        async with aiokafka.AIOKafkaConsumer(topic, bootstrap_servers=servers, **settings) as consumer:
            messages = [await consumer.getone(), await consumer.getone()]
        return [(message.key, message.value, list(message.headers)) for message in messages]

    return asyncio.run(asyncio.wait_for(run(), 30))


@pytest.mark.parametrize("codec", [None, "gzip", "snappy", "lz4", "zstd"])
@pytest.mark.parametrize("write_and_read", [with_confluent_kafka, with_kafka_python, with_aiokafka])
def test_bytes_pass_unchanged_in_both_directions(kafka, topic, write_and_read, codec):
    kafka.send(topic, VALUE, key=KEY, headers=HEADERS)
    assert write_and_read(kafka.bootstrap_servers, topic, codec) == [(KEY, VALUE, HEADERS)] * 2
    assert [(record.key, record.value, record.headers) for record in kafka.records(topic)] == [
        (KEY, VALUE, HEADERS)
    ] * 2


@pytest.mark.asyncio
@pytest.mark.kafka(tls=True, users={"alice": "secret"})
async def test_client_kwargs_let_kafka_python_and_aiokafka_in(kafka, topic):
    @forgiving_kafka_python()
    def write():
        with closing(kafka_python.KafkaProducer(**kafka.client_kwargs)) as producer:
            producer.send(topic, b"apples").get(30)

    write()
    async with aiokafka.AIOKafkaProducer(**kafka.client_kwargs) as other:
        await other.send_and_wait(topic, b"pears")
    await kafka.aio.assert_records(topic, ["apples", "pears"])
