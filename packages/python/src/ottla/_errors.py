"""The exceptions for the kinds of errors of the control API."""

import re
from collections.abc import Callable, Mapping
from unittest import SkipTest


class WaitTimeoutError(AssertionError):
    """A wait ran out. The message has the state of topics and groups."""


class KafkaError(Exception):
    """Kafka refused a request."""

    def __init__(self, message: str, code: str = "") -> None:
        super().__init__(message)
        self.code = code
        """Kafka's name of the error, such as "TOPIC_ALREADY_EXISTS"."""


class UnsupportedError(SkipTest):
    """The call needs Ottla's own brokers, but OTTLA_TEST_KAFKA names another Kafka. Runners skip the test."""


_BY_KIND: Mapping[str, Callable[[str], Exception]] = {
    "assertion": AssertionError,
    "timeout": WaitTimeoutError,
    "input": ValueError,
    "unsupported": UnsupportedError,
}


def error_of(answer: Mapping[str, str]) -> Exception:
    kind = answer.get("kind", "")
    if kind == "kafka":
        return KafkaError(answer["error"], answer["code"])
    return _BY_KIND.get(kind, RuntimeError)(in_python_words(answer["error"]) if kind == "input" else answer["error"])


# The flags of the command line and the fields of the control API, with the arguments that they come from.
_ARGUMENTS = {
    "-n": "nodes",
    "-X": "config",
    "--port": "port",
    "--timing": "timing",
    "--user": "users",
    "clientId": "client_id",
    "delayMs": "delay (in ms)",
    "instanceId": "instance_id",
    "loseAnswer": "lose_answer",
    "memberId": "member_id",
    "offsetMs": "offset (in ms)",
    "oneWay": "one_way",
    "throttleMs": "duration (in ms)",
    "timeoutMs": "timeout (in ms)",
    "transactionalId": "transactional_id",
}


def in_python_words(message: str) -> str:
    return re.sub(r"[\w-]+", lambda word: _ARGUMENTS.get(word[0], word[0]), message)
