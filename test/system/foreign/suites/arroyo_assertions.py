"""The two assertions that arroyo's tests import, and that its published source lacks."""

from contextlib import contextmanager


@contextmanager
def assert_changes(read, before, after):
    assert read() == before
    yield
    assert read() == after


def assert_does_not_change(read, value):
    return assert_changes(read, value, value)
