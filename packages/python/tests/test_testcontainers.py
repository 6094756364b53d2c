import socket

import pytest
from confluent_kafka import Producer

import ottla
from ottla.testcontainers import KafkaContainer


@pytest.fixture(autouse=True)
def docker(monkeypatch):
    """A listener in the place of Docker's socket. No test may connect to it."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        monkeypatch.setenv("DOCKER_HOST", f"tcp://127.0.0.1:{server.getsockname()[1]}")
        yield
        server.setblocking(False)
        with pytest.raises(BlockingIOError):
            server.accept()


def test_choices_can_be_read_back():
    container = KafkaContainer(port=9888, listener_name="OUTER", security_protocol="SASL_PLAINTEXT")
    assert (container.port, container.listener_name, container.security_protocol) == (9888, "OUTER", "SASL_PLAINTEXT")
    assert [container.kraft_enabled, container.with_kraft().kraft_enabled] == [False, True]


def test_variables_nodes_and_faults():
    with KafkaContainer("apache/kafka").with_kraft().with_env("KAFKA_NUM_PARTITIONS", 2).with_nodes(3) as container:
        producer = Producer(
            {"bootstrap.servers": f"{container.get_container_host_ip()}:{container.get_exposed_port(9093)}"}
        )
        with container.cluster.scope(timeout=30) as kafka:
            kafka.create_topic("orders")
            assert len(producer.list_topics(timeout=30).brokers) == 3
            container.cluster.kill(container.cluster.leader_of("orders", 1))
            producer.produce("orders", b"apples", partition=1)
            assert kafka.next("orders") == "apples"
    with pytest.raises(RuntimeError, match="not running"):
        container.get_bootstrap_server()


@pytest.mark.parametrize(
    ("call", "name"),
    [
        (lambda: KafkaContainer().with_network(object()), "with_network"),
        (lambda: KafkaContainer().exec("ls"), "exec"),
        (lambda: KafkaContainer(volumes=[("a", "b", "ro")]), "volumes"),
    ],
)
def test_a_call_that_needs_a_container_is_refused_by_name(call, name):
    with pytest.raises(NotImplementedError, match=f"{name} needs a real container.*Ottla's image"):
        call()


def test_a_real_kafka_takes_its_place(monkeypatch):
    with ottla.Cluster() as real:
        monkeypatch.setenv("OTTLA_TEST_KAFKA", real.bootstrap_servers)
        with KafkaContainer() as container:
            assert container.get_bootstrap_server() == real.bootstrap_servers


def test_the_option_replaces_only_the_kafka_container(run_pytest, pytester):
    pytester.makeconftest("from testcontainers.kafka import KafkaContainer; assert hasattr(KafkaContainer, 'cluster')")
    source = """
        import testcontainers.kafka
        from testcontainers.community.kafka import KafkaContainer, RedpandaContainer
        from testcontainers.core.container import DockerContainer

        def test_unchanged():
            assert issubclass(RedpandaContainer, DockerContainer)
            assert testcontainers.kafka.KafkaContainer is KafkaContainer
            with KafkaContainer() as kafka:
                assert kafka.get_bootstrap_server().startswith("127.0.0.1:")
    """
    run_pytest(source, "--ottla-testcontainers", "-Wignore::DeprecationWarning").assert_outcomes(passed=1)
