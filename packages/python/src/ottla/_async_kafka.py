"""The calls of one test as coroutines, for asyncio and Trio."""

import asyncio
import functools
import importlib
import inspect
from collections.abc import Awaitable, Callable, Coroutine
from concurrent.futures import ThreadPoolExecutor
from contextvars import copy_context
from typing import Any, Concatenate, overload

from ._control import Cancellation, cancellation
from ._kafka import POLL_SECONDS, Kafka

__tracebackhide__ = True


def _awaitable[**P, T](
    method: Callable[Concatenate[Kafka, P], T],
) -> Callable[Concatenate[AsyncKafka, P], Coroutine[Any, Any, T]]:
    @functools.wraps(method)
    async def call(self: AsyncKafka, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return await _in_thread(functools.partial(method, self._kafka, *args, **kwargs))

    return call


class AsyncKafka:
    """`kafka.aio`: the calls of `Kafka` as coroutines. The application runs on while they wait."""

    def __init__(self, kafka: Kafka) -> None:
        self._kafka = kafka

    create_topic = _awaitable(Kafka.create_topic)
    send = _awaitable(Kafka.send)
    next = _awaitable(Kafka.next)
    next_record = _awaitable(Kafka.next_record)
    records = _awaitable(Kafka.records)
    settled = _awaitable(Kafka.settled)
    assert_records = _awaitable(Kafka.assert_records)
    assert_each_once = _awaitable(Kafka.assert_each_once)
    assert_committed = _awaitable(Kafka.assert_committed)
    assert_lag = _awaitable(Kafka.assert_lag)

    @overload
    async def until[T](self, condition: Callable[[], Awaitable[T | None]], *, timeout: float | None = None) -> T: ...
    @overload
    async def until[T](self, condition: Callable[[], T | None], *, timeout: float | None = None) -> T: ...
    async def until(self, condition: Callable[[], Any], *, timeout: float | None = None) -> Any:
        """Wait until a function, which may be async, returns a true value, and return that value."""
        for _ in self._kafka._polls(timeout):
            result = condition()
            if inspect.isawaitable(result):
                result = await result
            if result:
                return result
            await _library().sleep(POLL_SECONDS)
        raise self._kafka._never_held(result, timeout)


async def _in_thread[T](call: Callable[[], T]) -> T:
    """Each call has a thread of its own: in the loop's pool, many waits would hold up the application's DNS lookups."""
    context, hang_up, executor = copy_context(), Cancellation(), ThreadPoolExecutor(1, "ottla")
    context.run(cancellation.set, hang_up)
    future = executor.submit(context.run, call)
    executor.shutdown(wait=False)
    try:
        if (library := _library()) is asyncio:
            return await asyncio.wrap_future(future)
        await library.to_thread.run_sync(future.exception, abandon_on_cancel=True)
        return future.result()
    except AssertionError as error:
        raise error.with_traceback(None) from None
    finally:
        hang_up.cancel()


def _library() -> Any:
    """Return the module of the running event loop."""
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return importlib.import_module("trio")
    return asyncio
