"""Puts Ottla's `KafkaContainer` in the place of Testcontainers' own, for `pytest --ottla-testcontainers`."""

import importlib
import sys
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Any

import pytest

_MODULES = ("testcontainers.kafka", "testcontainers.community.kafka")
_OTHER_NAMES = ("RedpandaContainer", "kafka_config")


def replace_kafka_container(patch: pytest.MonkeyPatch) -> None:
    """The real modules are loaded only for their other names, because some releases call Docker at import."""
    from ottla.testcontainers import KafkaContainer

    for name in _MODULES:
        module = _StandIn(name)
        module.__dict__["KafkaContainer"] = KafkaContainer
        _install(patch, module)


class _StandIn(ModuleType):
    def __getattr__(self, name: str) -> Any:
        # Tools that search all modules must not load the real one.
        if name not in _OTHER_NAMES:
            raise AttributeError(name)
        if "_real" not in self.__dict__:
            parent, _, child = self.__name__.rpartition(".")
            del sys.modules[self.__name__]
            try:
                self._real = importlib.import_module(self.__name__)
            except ImportError as error:
                raise AttributeError(name) from error
            finally:
                sys.modules[self.__name__] = self
                setattr(sys.modules[parent], child, self)
        return getattr(self._real, name)


def _install(patch: pytest.MonkeyPatch, module: ModuleType) -> ModuleType:
    """Add the module, and those of its parents that are not installed."""
    parent_name, _, child = module.__name__.rpartition(".")
    if parent_name:
        try:
            parent = importlib.import_module(parent_name)
        except ModuleNotFoundError:
            parent = _install(patch, ModuleType(parent_name))
        patch.setattr(parent, child, module, raising=False)
    module.__spec__ = ModuleSpec(module.__name__, None)
    patch.setitem(sys.modules, module.__name__, module)
    return module
