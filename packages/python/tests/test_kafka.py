"""The calls of a test, as far as the table of cases does not cover them."""

import asyncio
import time
from dataclasses import make_dataclass

import anyio
import pytest

import ottla


def test_a_record_has_the_bytes_that_were_sent(kafka, topic):
    sent = kafka.send(topic, b'{ "id": 1.0 }', key="é", headers={"empty": b"", "none": None}, timestamp=7)
    record = kafka.next_record(topic, lambda record: record.key == "é".encode())
    assert record == sent == ottla.Record(topic, 0, 0, 7, "é".encode(), b'{ "id": 1.0 }', record.headers, None)
    assert record.headers == [("empty", b""), ("none", None)]
    assert record.decoded == {"id": 1}


def test_a_tombstone_is_not_an_empty_value(kafka, topic):
    kafka.send(topic, None, key=b"")
    kafka.send(topic, b"")
    assert [(record.key, record.value) for record in kafka.records(topic)] == [(b"", None), (None, b"")]


def test_a_dataclass_is_json(kafka, topic):
    order = make_dataclass("Order", ["id"])
    kafka.send(topic, {"orders": [order(1)]})
    kafka.send(topic, order(2))
    assert kafka.next(topic) == {"orders": [{"id": 1}]}
    kafka.assert_records(topic, [{"orders": [{"id": 1}]}, order(2)])


def test_a_value_that_is_too_large_is_named(kafka, topic):
    with pytest.raises(RuntimeError, match="larger than"):
        kafka.send(topic, bytes(20_000_000))


def test_until_returns_the_first_true_value(kafka):
    assert kafka.until(iter([None, 0, [], "done"]).__next__) == "done"


def test_until_says_what_it_saw_also_on_a_frozen_clock(kafka, topic, monkeypatch):
    monkeypatch.setattr(time, "monotonic", lambda: 0.0)
    with pytest.raises(ottla.WaitTimeoutError, match=rf"(?s)returned \[\] after 0.05 s.*{topic}"):
        kafka.until(list, timeout=0.05)


async def never():
    return False


@pytest.mark.parametrize(
    ("mistake", "message"),
    [
        (lambda kafka: kafka.until(never), "must not be async"),
        (lambda kafka: kafka.next("orders", 10), "must be a function"),
        (lambda kafka: kafka.assert_records("orders", {"id": 1}), "must be a list"),
        (lambda kafka: kafka.send("orders", {1, 2}), "not JSON serializable"),
        (lambda kafka: kafka.cluster.kill("orders"), "must be the id of a node"),
    ],
)
def test_a_wrong_type_is_named(kafka, mistake, message):
    with pytest.raises(TypeError, match=message):
        mistake(kafka)


def test_an_error_of_kafka_has_its_code(kafka, topic):
    with pytest.raises(ottla.KafkaError) as caught:
        kafka.create_topic(topic)
    assert caught.value.code == "TOPIC_ALREADY_EXISTS"


def test_every_call_has_an_async_form():
    def public(cls):
        return {name for name in vars(cls) if not name.startswith("_")}

    assert public(ottla.AsyncKafka) == public(ottla.Kafka) - {"aio", "client_config", "client_kwargs"}


@pytest.mark.asyncio
async def test_many_waits_leave_the_loop_and_its_threads_to_the_application(kafka, topic):
    waits = asyncio.gather(*(kafka.aio.next(topic, timeout=30) for _ in range(40)))
    await asyncio.sleep(0)
    for number in range(40):
        await asyncio.to_thread(kafka.send, topic, [number])
    assert sorted(await waits) == [[number] for number in range(40)]


@pytest.mark.asyncio
async def test_a_wait_that_blocks_the_loop_says_so_when_it_fails(kafka, topic):
    with pytest.raises(ottla.WaitTimeoutError, match="blocked the event loop"):
        kafka.next(topic, timeout=0.01)
    with pytest.raises(ottla.WaitTimeoutError) as caught:
        await kafka.aio.next(topic, timeout=0.01)
    assert "event loop" not in str(caught.value).replace(topic, "")


@pytest.mark.anyio
@pytest.mark.parametrize("anyio_backend", ["asyncio", "trio"])
class TestWithAnyio:
    async def test_other_tasks_run_during_a_wait(self, kafka, topic):
        received = []

        async def receive():
            received.append(await kafka.aio.next(topic))

        async def has_received():
            return received

        async with anyio.create_task_group() as tasks:
            tasks.start_soon(receive)
            tasks.start_soon(kafka.aio.send, topic, "hello")
            assert await kafka.aio.until(has_received) == ["hello"]

    async def test_a_cancelled_wait_takes_no_record(self, kafka, topic):
        with anyio.move_on_after(0.1):
            await kafka.aio.next(topic, timeout=30)
        await kafka.aio.send(topic, "hello")
        assert await kafka.aio.next(topic) == "hello"
