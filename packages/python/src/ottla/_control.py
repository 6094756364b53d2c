"""Calls of the control API. A connection for each call suits threads and forks.

They are HTTP/1.0 on the interpreter's own socket type, because tests replace `http.client` and `socket.socket` by
cassettes, mocks and guards.
"""

import _socket
import json
import selectors
from collections.abc import Callable
from contextlib import closing, suppress
from contextvars import ContextVar
from typing import Any
from urllib.parse import urlsplit

from ._errors import error_of

__tracebackhide__ = True

# The server ends each call within its `timeoutMs`, or within a minute. This margin is for a server that stands still.
_MARGIN_SECONDS = 90


class Cancellation:
    """Lets another thread hang up a call. The server then ends the wait, and keeps the record for the next call."""

    def __init__(self) -> None:
        self._socket: _socket.socket | None = None
        self._is_cancelled = False

    def watch(self, connected: _socket.socket) -> None:
        self._socket = connected
        if self._is_cancelled:
            self.cancel()

    def cancel(self) -> None:
        self._is_cancelled = True
        if self._socket is not None:
            with suppress(OSError):
                self._socket.shutdown(_socket.SHUT_RDWR)


cancellation: ContextVar[Cancellation | None] = ContextVar("cancellation", default=None)


class Control:
    def __init__(self, url: str, read_log: Callable[[], str]) -> None:
        self._address = urlsplit(url).netloc
        self._read_log = read_log

    def post(self, path: str, /, **body: object) -> Any:
        return self.call("POST", path, body)

    def call(self, method: str, path: str, body: dict[str, Any] | None = None) -> Any:
        data = b"" if body is None else json.dumps(body, ensure_ascii=False).encode()
        limit = ((body or {}).get("timeoutMs") or 0) / 1000 + _MARGIN_SECONDS
        head = f"{method} {path} HTTP/1.0\r\nHost: {self._address}\r\nContent-Type: application/json\r\n"
        try:
            response = self._exchange(f"{head}Content-Length: {len(data)}\r\n\r\n".encode() + data, limit)
            status, answer = int(response[9:12]), json.loads(response.partition(b"\r\n\r\n")[2])
        except (OSError, ValueError) as error:
            message = f"Ottla does not respond at {self._address} ({error}). Has it exited?\n{self._read_log()}"
            raise RuntimeError(message.strip()) from None
        if status >= 400:
            raise error_of(answer)
        return answer

    def _exchange(self, request: bytes, limit: float) -> bytes:
        host, _, port = self._address.rpartition(":")
        family = _socket.AF_INET6 if ":" in host else _socket.AF_INET
        with closing(_socket.socket(family)) as connection, selectors.DefaultSelector() as selector:
            connection.settimeout(limit)
            connection.connect((host.strip("[]"), int(port)))
            if watcher := cancellation.get():
                watcher.watch(connection)
            # The server refuses a body that is too large before it has read all. Its response says so.
            with suppress(ConnectionError):
                connection.sendall(request)
            # Under gevent, the selector lets the application's greenlets run during a wait.
            selector.register(connection, selectors.EVENT_READ)
            if not selector.select(limit):
                raise TimeoutError("timed out")
            chunks = []
            with suppress(ConnectionError):
                while chunk := connection.recv(1 << 16):
                    chunks.append(chunk)
        if not chunks:
            raise ConnectionError("the connection ended without a response")
        return b"".join(chunks)


def milliseconds(seconds: float | None) -> int | None:
    return None if seconds is None else round(seconds * 1000)
