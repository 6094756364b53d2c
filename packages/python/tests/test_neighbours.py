"""The plugin beside a project's own mocks, fixtures and marks, and under `ottla run`. It needs only pytest."""

import sys

import pytest

import ottla


def test_calls_pass_by_mocks_of_http_and_sockets(kafka, topic, monkeypatch):
    with monkeypatch.context() as patch:
        for name in ("http.client.HTTPConnection.send", "socket.socket", "socket.create_connection"):
            patch.setattr(name, None)
        kafka.send(topic, "apples")
        assert kafka.next(topic) == "apples"


def test_a_projects_own_fixture_kafka_leaves_the_others_working(run_pytest):
    run_pytest("""
        import pytest

        @pytest.fixture
        def kafka():
            return "mine"

        def test_all(kafka, topic, ottla_kafka):
            assert kafka == "mine"
            assert [each["name"] for each in ottla_kafka.cluster.topics()] == [topic]
    """).assert_outcomes(passed=1)


@pytest.mark.parametrize(
    ("mark", "fixture", "own_marks", "warnings"),
    [("kafka(nodes=1)", "", "", 1), ("kafka", "", "", 1), ("kafka", "", "kafka: slow", 0), ("kafka", "topic", "", 0)],
)
def test_a_mark_that_starts_nothing_gets_a_warning(run_pytest, mark, fixture, own_marks, warnings):
    source = f"""
        import pytest
        pytestmark = pytest.mark.{mark}
        def test_one({fixture}): pass
        def test_other(): pass
    """
    run_pytest(source, "-o", f"markers={own_marks}").assert_outcomes(passed=2, warnings=warnings)


def test_errors_name_the_arguments_of_python(kafka):
    with pytest.raises(RuntimeError, match="nodes is '12'"):
        ottla.Cluster(nodes=12)
    with pytest.raises(ValueError, match="transactional_id"):
        kafka.cluster.coordinator_of()


def test_a_shared_cluster_has_faults_and_keeps_what_the_fixtures_did_not_create(pytester, monkeypatch):
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    pytester.makepyfile("""
        import os
        BROKERS = os.environ["KAFKA_BOOTSTRAP_SERVERS"]

        def test_first(kafka, topic):
            assert kafka.bootstrap_servers == BROKERS
            kafka.send("theirs", "apples")
            kafka.cluster.kill(1)

        def test_second(kafka):
            assert [each["name"] for each in kafka.cluster.topics()] == ["theirs"]
            assert kafka.send("theirs", "pears").offset == 1
    """)
    python = [sys.executable, "-m"]
    pytester.run(*python, "ottla", "run", "--share", "--", *python, "pytest", "-ppytest_ottla").assert_outcomes(
        passed=2
    )
