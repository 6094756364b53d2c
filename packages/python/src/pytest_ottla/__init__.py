"""Ottla's plugin for pytest. pytest loads it in every run, so it imports `ottla` only when a test asks for Kafka."""

from __future__ import annotations

import _socket
import re
import warnings
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Any

import pytest

if TYPE_CHECKING:
    from ottla import Cluster, Kafka

__tracebackhide__ = True

_WIDER_FIXTURES = ("class_kafka", "module_kafka", "session_kafka")
_MOST_IDLE_CLUSTERS = 4
_MOST_HELD_PORTS = 100
_MARK = (
    "kafka(nodes=1, topics=(), port=None, config=None, users=None, tls=False, schema_registry=False, timing=None, "
    "timeout=4): the cluster of the fixture `kafka`, and the time limit of its waits in seconds"
)


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--ottla-testcontainers",
        action="store_true",
        help="serve Testcontainers' KafkaContainer by Ottla, without Docker; other containers stay real",
    )


def pytest_load_initial_conftests(early_config: pytest.Config) -> None:
    """Runs before any conftest.py can import Testcontainers."""
    if early_config.known_args_namespace.ottla_testcontainers:
        from ._testcontainers import replace_kafka_container

        patch = pytest.MonkeyPatch()
        early_config.add_cleanup(patch.undo)
        replace_kafka_container(patch)


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", _MARK)


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Warn of a mark under which no test has a fixture. Projects also have a mark `kafka` of their own."""
    is_shared = any(line != _MARK and re.match(r"kafka\b", line) for line in config.getini("markers"))
    is_used: dict[Any, bool] = {}
    for item in items:
        for node, mark in item.iter_markers_with_node("kafka"):
            if any(f"{name}=" in _MARK for name in mark.kwargs) or not (is_shared or mark.args or mark.kwargs):
                is_used[node] = is_used.get(node) or "_ottla_clusters" in getattr(item, "fixturenames", ())
    for node in [node for node, used in is_used.items() if not used]:
        text = "The mark `kafka` starts nothing by itself. Add the fixture `kafka` or `ottla_kafka` to the test."
        warning = warnings.WarningMessage(pytest.PytestWarning(text), pytest.PytestWarning, str(node.path), 0)
        # Reported and not raised, so that a run with -Werror still passes.
        report = {"warning_message": warning, "when": "collect", "nodeid": node.nodeid, "location": None}
        config.hook.pytest_warning_recorded.call_historic(kwargs=report)


@pytest.fixture
def kafka(ottla_kafka: Kafka) -> Kafka:
    """A running Kafka. After the test its faults are undone, and its topics and groups are removed."""
    return ottla_kafka


@pytest.fixture
def ottla_kafka(request: pytest.FixtureRequest, _ottla_clusters: _Clusters) -> Iterator[Kafka]:
    """The fixture `kafka`, for a project that has its own of that name."""
    wider = [name for name in _WIDER_FIXTURES if name in request.fixturenames]
    if len(wider) > 1:
        pytest.fail(f"{' and '.join(wider)} are different clusters. A test can use only one of them.", pytrace=False)
    with _ottla_clusters.scope(request, request.getfixturevalue(wider[0]).cluster if wider else None) as scope:
        yield scope


@pytest.fixture
def topic(request: pytest.FixtureRequest, kafka: object, _ottla_clusters: _Clusters) -> str:
    """The name of a new, empty topic."""
    from ottla import Kafka

    ours: Kafka = kafka if isinstance(kafka, Kafka) else request.getfixturevalue("ottla_kafka")
    return ours.create_topic()


@pytest.fixture(scope="class")
def class_kafka(request: pytest.FixtureRequest, _ottla_clusters: _Clusters) -> Iterator[Kafka]:
    """A Kafka for fixtures of a class. In the tests that use them, `kafka` is the same cluster."""
    with _ottla_clusters.scope(request) as scope:
        yield scope


@pytest.fixture(scope="module")
def module_kafka(request: pytest.FixtureRequest, _ottla_clusters: _Clusters) -> Iterator[Kafka]:
    """A Kafka for fixtures of a module. In the tests that use them, `kafka` is the same cluster."""
    with _ottla_clusters.scope(request) as scope:
        yield scope


@pytest.fixture(scope="session")
def session_kafka(request: pytest.FixtureRequest, _ottla_clusters: _Clusters) -> Iterator[Kafka]:
    """A Kafka for fixtures of the session. In the tests that use them, `kafka` is the same cluster."""
    with _ottla_clusters.scope(request) as scope:
        yield scope


@pytest.fixture(scope="session")
def ottla_options() -> Mapping[str, Any]:
    """The defaults of the mark `kafka`, and the options of `session_kafka`. Override it in conftest.py."""
    return {}


@pytest.fixture(scope="session")
def _ottla_clusters(ottla_options: Mapping[str, Any]) -> Iterator[_Clusters]:
    clusters = _Clusters(ottla_options)
    yield clusters
    clusters.close()


class _Clusters:
    """The clusters of this process. Each serves one fixture at a time, and then the next with the same options."""

    def __init__(self, defaults: Mapping[str, Any]) -> None:
        self._defaults = {"nodes": 1, **defaults}
        self._options: dict[Cluster, dict[str, Any]] = {}
        self._idle: list[Cluster] = []
        self._held_ports: list[_socket.socket] = []  # a test may have replaced `socket.socket`

    @contextmanager
    def scope(self, request: pytest.FixtureRequest, wider: Cluster | None = None) -> Iterator[Kafka]:
        """Open a scope on the cluster of a wider fixture, or else on a cluster that nobody uses."""
        options = self._defaults | _marked_options(request)
        of_scope = {name: options.pop(name) for name in ("timeout", "topics") if name in options}
        if wider is not None and options != self._options[wider]:
            pytest.fail(
                f"The test asks for a cluster with {options}, but uses a wider fixture with {self._options[wider]}. "
                "Put the mark on the class or the module; session_kafka takes its options from ottla_options.",
                pytrace=False,
            )
        cluster = wider or self._take(options)
        with pytest.MonkeyPatch.context() as patch, cluster.scope(request.node.name, **of_scope) as scope:
            for name, value in cluster.variables.items():
                patch.setenv(name, value)
            yield scope
        # This line is not reached if the clean-up failed, so the next test gets a new cluster.
        if wider is None:
            self._give_back(cluster)

    def close(self) -> None:
        for cluster in self._options:
            cluster.close()
        for held in self._held_ports:
            held.close()

    def _give_back(self, cluster: Cluster) -> None:
        if not cluster.has_strays or self._options[cluster].get("port"):
            self._idle.append(cluster)
            return
        cluster.close()
        # If a later cluster got one of these ports, the clients that were left open would connect to it.
        for address in cluster.bootstrap_servers.split(","):
            host, _, port = address.rpartition(":")
            with suppress(OSError):
                self._held_ports.append(held := _socket.socket())
                held.setsockopt(_socket.SOL_SOCKET, _socket.SO_REUSEADDR, 1)
                held.bind((host, int(port)))
                held.listen()
        while len(self._held_ports) > _MOST_HELD_PORTS:
            self._held_ports.pop(0).close()

    def _take(self, options: dict[str, Any]) -> Cluster:
        from ottla import Cluster

        for cluster in self._idle:
            if self._options[cluster] == options:
                self._idle.remove(cluster)
                return cluster
        # An idle cluster may hold a port that the new one needs.
        while len(self._idle) > (0 if options.get("port") else _MOST_IDLE_CLUSTERS):
            self._idle.pop(0).close()
        cluster = Cluster(**options)
        self._options[cluster] = options
        return cluster


def _marked_options(request: pytest.FixtureRequest) -> dict[str, Any]:
    """The marks of a test override those of its class, and these the marks of its module."""
    marks = list(request.node.iter_markers("kafka"))
    if any(mark.args for mark in marks):
        pytest.fail("The mark takes only keywords, as in @pytest.mark.kafka(nodes=3).", pytrace=False)
    return {name: value for mark in reversed(marks) for name, value in mark.kwargs.items()}
