"""A class with the shape of Testcontainers' `KafkaContainer`. Ottla serves it, and Docker is never asked."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any, NoReturn

from ._cluster import Cluster
from ._process import Process
from ._records import setting

if TYPE_CHECKING:
    from typing_extensions import Self

__all__ = ["KafkaContainer"]
__tracebackhide__ = True

_ARGUMENTS_FOR_DOCKER = ("command", "entrypoint", "mounts", "network", "network_mode", "transferables", "volumes")


def _needs_container(feature: str) -> NotImplementedError:
    return NotImplementedError(
        f"{feature} needs a real container, and Ottla runs without one here. "
        "Use Testcontainers' own class with Ottla's image for this test."
    )


def _refused(name: str) -> Callable[..., NoReturn]:
    def refuse(*_: object, **__: object) -> NoReturn:
        raise _needs_container(name)

    return refuse


class _ContainerCluster(Cluster):
    def __init__(self, arguments: list[str], variables: Mapping[str, str]) -> None:
        self._attach(Process(arguments, {"OTTLA_TEST_CONTAINER": json.dumps(variables)}))


class KafkaContainer:
    """Takes the place of `testcontainers.kafka.KafkaContainer`. It is no subclass: that constructor calls Docker.

    `image`, and the methods that only concern Docker, have no effect. Those that need a real container raise
    NotImplementedError. `with_nodes` and `cluster` are Ottla's own.
    """

    def __init__(
        self,
        image: str = "",
        port: int = 9093,
        wait_strategy_check_string: str = "",
        listener_name: str = "PLAINTEXT",
        security_protocol: str = "PLAINTEXT",
        **kwargs: Any,
    ) -> None:
        self.image = image
        self.port = int(kwargs.get("port_to_expose", port))
        self.listener_name = listener_name
        self.security_protocol = security_protocol
        self.kraft_enabled = False
        self.env: dict[str, object] = {
            **(kwargs.get("env") or {}),
            "KAFKA_LISTENERS": f"{listener_name}://:{self.port}",
            "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": f"{listener_name}:{security_protocol}",
        }
        self._host_port: int | str = 0
        self._nodes = 1
        self._cluster: Cluster | None = None
        self.with_kwargs(**kwargs)

    def __enter__(self) -> Self:
        return self.start()

    def __exit__(self, *_: object) -> None:
        self.stop()

    @property
    def cluster(self) -> Cluster:
        """The brokers, for faults such as `container.cluster.kill(1)`."""
        if self._cluster is None:
            raise RuntimeError("The container is not running. Call start() first.")
        return self._cluster

    @property
    def status(self) -> str:
        """Either "running" or "not_started"."""
        return "not_started" if self._cluster is None else "running"

    def with_nodes(self, count: int) -> Self:
        """Set the number of brokers, from 1 to 9."""
        self._nodes = count
        return self

    def with_env(self, key: str, value: object) -> Self:
        """Set a `KAFKA_…` variable, as for Ottla's image."""
        self.env[key] = value
        return self

    def with_envs(self, **variables: object) -> Self:
        """Set several variables."""
        self.env |= variables
        return self

    def with_kraft(self) -> Self:
        """Set `kraft_enabled`. The brokers are the same without it."""
        self.kraft_enabled = True
        return self

    def with_cluster_id(self, cluster_id: str) -> Self:
        """Set the id of the cluster."""
        return self.with_env("CLUSTER_ID", cluster_id)

    def with_bind_ports(self, container: int | str, host: int | str | None = None) -> Self:
        """Give the first broker a fixed port, if `container` is the port for clients."""
        if self._is_client_port(container):
            self._host_port = host or 0
        return self

    def with_kwargs(self, **kwargs: object) -> Self:
        """Refuse those of Docker's arguments that need a real container. The others have no effect."""
        for name in _ARGUMENTS_FOR_DOCKER:
            if kwargs.get(name):
                raise _needs_container(f"The argument {name}")
        return self

    def start(self, timeout: float = 30) -> Self:
        """Start the brokers. With OTTLA_TEST_KAFKA, use that Kafka instead."""
        if self._cluster is None:
            arguments = [f"--container={self.port}", f"--nodes={self._nodes}", f"--port={self._host_port}"]
            self._cluster = _ContainerCluster(arguments, {name: setting(value) for name, value in self.env.items()})
        return self

    def stop(self, force: bool = True, delete_volume: bool = True) -> None:
        """End the brokers. Their data is gone."""
        if self._cluster is not None:
            self._cluster.close()
            self._cluster = None

    def get_bootstrap_server(self) -> str:
        """Return the address of the first broker. `cluster.bootstrap_servers` has all."""
        return self.cluster.bootstrap_servers.split(",")[0]

    def get_container_host_ip(self) -> str:
        """Return the host of the first broker."""
        return self.get_bootstrap_server().rpartition(":")[0]

    def get_exposed_port(self, port: int | str) -> int:
        """Return the port of the first broker. Only the port for clients is mapped."""
        if not self._is_client_port(port):
            raise _needs_container(f"Only the port {self.port} is mapped. get_exposed_port({port})")
        return int(self.get_bootstrap_server().rpartition(":")[2])

    def _is_client_port(self, port: int | str) -> bool:
        return str(port).removesuffix("/tcp") == str(self.port)

    def _without_effect(self, *_: object, **__: object) -> Self:
        return self

    with_name = with_exposed_ports = with_network_aliases = with_tmpfs_mount = _without_effect
    maybe_emulate_amd64 = waiting_for = reload = _without_effect

    with_network = _refused("with_network")
    with_command = _refused("with_command")
    with_env_file = _refused("with_env_file")
    with_volume_mapping = _refused("with_volume_mapping")
    with_copy_into_container = _refused("with_copy_into_container")
    copy_into_container = _refused("copy_into_container")
    copy_from_container = _refused("copy_from_container")
    exec = _refused("exec")
    wait = _refused("wait")
    get_logs = _refused("get_logs")
    get_container_id = _refused("get_container_id")
    get_container_info = _refused("get_container_info")
    get_docker_client = _refused("get_docker_client")
    get_wrapped_container = _refused("get_wrapped_container")
