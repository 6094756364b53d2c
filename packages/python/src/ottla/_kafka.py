"""The calls of one test."""

import asyncio
import inspect
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any

from ._control import Control, milliseconds
from ._errors import WaitTimeoutError
from ._records import Record, encode, record_of, setting, value_as

# Both modules import this one.
lazy from ._async_kafka import AsyncKafka
lazy from ._cluster import Cluster

__tracebackhide__ = True

type Headers = Mapping[str, str | bytes | None] | Iterable[tuple[str, str | bytes | None]]

POLL_SECONDS = 0.01
_BLOCKED_LOOP = "This call blocked the event loop. If the application runs on that loop, use `await kafka.aio.…`."


class Kafka:
    """The Kafka of one test: the fixture `kafka`, or the result of `Cluster.scope()`.

    Records from before the test do not count. A call that waits takes `timeout` in seconds. When that time is over, it
    raises an AssertionError with the state of topics and groups.
    """

    def __init__(self, cluster: Cluster, control: Control, scope_id: str, timeout: float) -> None:
        self.cluster = cluster
        """The brokers, for faults such as `kafka.cluster.kill(1)`."""
        self.bootstrap_servers = cluster.bootstrap_servers
        """The addresses for any Kafka client: "host:port,host:port"."""
        self.schema_registry = cluster.schema_registry
        """The URL of the schema registry, if the cluster has one."""
        self._control = control
        self._id = scope_id
        self._timeout = timeout

    def __repr__(self) -> str:
        return f"<Kafka {self.bootstrap_servers}>"

    @property
    def client_config(self) -> dict[str, str]:
        """The settings for confluent-kafka: addresses, TLS and the login of the first user."""
        return self.cluster.client_config

    @property
    def client_kwargs(self) -> dict[str, Any]:
        """The same as arguments for kafka-python and aiokafka."""
        return self.cluster.client_kwargs

    @property
    def aio(self) -> AsyncKafka:
        """The same calls as coroutines, which let the event loop run while they wait."""
        return AsyncKafka(self)

    def create_topic(
        self,
        name: str | None = None,
        *,
        partitions: int | None = None,
        replicas: int | None = None,
        config: Mapping[str, object] | None = None,
    ) -> str:
        """Create a topic and return its name. Without `name` it gets one that no other topic has."""
        settings = {key: setting(value) for key, value in (config or {}).items()}
        return str(self._post("topics", name=name, partitions=partitions, replicas=replicas, config=settings)["name"])

    def send(
        self,
        topic: str,
        value: object,
        *,
        key: object = None,
        headers: Headers = (),
        partition: int | None = None,
        timestamp: int | None = None,
    ) -> Record:
        """Write a record: bytes as they are, a str as UTF-8, None as a tombstone, and anything else as JSON.

        It returns when all in-sync replicas have the record. `timestamp` is in milliseconds since 1970.
        """
        pairs = headers.items() if isinstance(headers, Mapping) else headers
        content = {
            "value": encode(value),
            "key": encode(key),
            "headers": [{"name": name, "value": encode(data)} for name, data in pairs],
        }
        return record_of(content | self._post("send", topic=topic, partition=partition, timestamp=timestamp, **content))

    def next(
        self, topic: str, where: Callable[[Any], object] | None = None, *, cls: Any = None, timeout: float | None = None
    ) -> Any:
        """Wait for the next record, and return its value: a JSON object or array parsed, else a str, else bytes.

        Each record is returned once. With `where` it is the first whose value fits; the others stay for later calls.
        With `cls`, such as a dataclass or a model of pydantic, values are instances of it.
        """
        fits = (lambda record: where(value_as(record, cls))) if callable(where) else where
        return value_as(self.next_record(topic, fits, timeout=timeout), cls)

    def next_record(
        self, topic: str, where: Callable[[Record], object] | None = None, *, timeout: float | None = None
    ) -> Record:
        """As `next`, but return the whole record, with its key, value and headers as bytes."""
        if where is None:
            return record_of(self._wait("next", timeout, topic=topic))
        if not callable(where):
            raise TypeError(f"where must be a function, not {where!r}. A time limit is given as timeout=.")
        cursor = None
        while True:
            answer = self._wait("peek", timeout, topic=topic, cursor=cursor)
            record, cursor = record_of(answer["record"]), answer["cursor"]
            position = {"topic": topic, "partition": record.partition, "offset": record.offset}
            if _not_awaitable(where(record)) and self._post("take", **position)["taken"]:
                return record

    def records(self, topic: str) -> list[Record]:
        """Return all records that came to a topic since the test began, without waiting."""
        return [record_of(record) for record in self._post("records", topic=topic)["records"]]

    def settled(self, group: str, *, timeout: float | None = None) -> None:
        """Wait until a consumer group is stable and fetches from all its partitions, so that it misses no record."""
        self._wait("settled", timeout, group=group)

    def until[T](self, condition: Callable[[], T | None], *, timeout: float | None = None) -> T:
        """Wait until a function returns a true value, and return that value."""
        for _ in self._polls(timeout):
            if result := _not_awaitable(condition()):
                return result
            time.sleep(POLL_SECONDS)
        raise _with_advice(self._never_held(result, timeout))

    def assert_records(self, topic: str, values: Iterable[object], *, timeout: float | None = None) -> None:
        """Wait until the topic has these values and no others."""
        self._wait("expect/records", timeout, topic=topic, values=_encode_all(values))

    def assert_each_once(
        self, topic: str, values: Iterable[object], *, by: str | None = None, timeout: float | None = None
    ) -> None:
        """Wait until each value is there exactly once, in any order. `by` compares only a field, such as "order.id"."""
        self._wait("expect/each-once", timeout, topic=topic, values=_encode_all(values), by=by)

    def assert_committed(
        self, group: str, topic: str, offset: int | Sequence[int | None], *, timeout: float | None = None
    ) -> None:
        """Wait until the group has committed this offset. A list has one for each partition."""
        self._wait("expect/committed", timeout, group=group, topic=topic, offset=offset)

    def assert_lag(self, group: str, lag: int, *, timeout: float | None = None) -> None:
        """Wait until this number of records waits for the group."""
        self._wait("expect/lag", timeout, group=group, lag=lag)

    def _post(self, path: str, /, **body: object) -> Any:
        return self._control.post(f"/scopes/{self._id}/{path}", **body)

    def _wait(self, path: str, timeout: float | None, /, **body: object) -> Any:
        try:
            return self._post(path, timeoutMs=milliseconds(self._seconds(timeout)), **body)
        except AssertionError as error:
            _with_advice(error)
            raise

    def _seconds(self, timeout: float | None) -> float:
        return self._timeout if timeout is None else timeout

    def _polls(self, timeout: float | None) -> Iterator[None]:
        """Yield at least once, and until the time is over. The count also ends a wait whose test froze the clock."""
        deadline = time.monotonic() + self._seconds(timeout)
        yield
        for _ in range(round(self._seconds(timeout) / POLL_SECONDS)):
            if time.monotonic() < deadline:
                yield

    def _never_held(self, result: object, timeout: float | None) -> AssertionError:
        state = self._post("explain")["text"]
        return WaitTimeoutError(f"The condition still returned {result!r} after {self._seconds(timeout):g} s.\n{state}")


def _encode_all(values: Iterable[object]) -> list[object]:
    if isinstance(values, str | bytes | Mapping):
        raise TypeError(f"values must be a list, not one {type(values).__name__}")
    return [encode(value) for value in values]


def _not_awaitable[T](result: T) -> T:
    """A coroutine would count as true."""
    if inspect.iscoroutine(result):
        result.close()
        raise TypeError("The function must not be async. Only `await kafka.aio.until(…)` takes such a function.")
    return result


def _with_advice(error: AssertionError) -> AssertionError:
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return error
    error.args = (f"{error}\n{_BLOCKED_LOOP}",)
    return error
