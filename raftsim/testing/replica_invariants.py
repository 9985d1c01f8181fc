"""A stateful test's invariants on the state of each server's custom state machine."""

from __future__ import annotations

import inspect
from collections.abc import Callable
from functools import lru_cache, partial
from typing import Any, Final, TypeVar

from raftsim.testing.tested_cluster import TestedCluster

F = TypeVar("F", bound=Callable[[Any, Any], object])

_MARKER: Final = "_raftsim_on_every_replica"


def on_every_replica(method: F) -> F:
    """Mark a method of a `ClusterStateMachine` that asserts something about the state machine.

    It receives a server's instance of your class whenever that server has applied a command. The server may be behind
    the others. The method must not change the instance or use the cluster.
    """
    if inspect.iscoroutinefunction(method) or inspect.isgeneratorfunction(method):
        raise TypeError(f"{method.__name__} would never run, because it's a coroutine or a generator")
    setattr(method, _MARKER, True)
    return method


def is_replica_invariant(value: object) -> bool:
    return hasattr(value, _MARKER)


def watch_replicas(test: Any, cluster: TestedCluster) -> None:
    """Make the cluster check the test's `on_every_replica` methods."""
    reference = cluster._context.target.reference
    for name in _invariant_names(test.__class__):
        if reference is None:
            raise TypeError(f"{name} checks a custom state machine, so set the test's machine attribute")
        cluster._recorder.evidence.rule_runs[name] = 0
        reference.invariants[name] = partial(_check, test, name, cluster)


def _check(test: object, name: str, cluster: TestedCluster, replica: object) -> None:
    cluster._recorder.evidence.rule_runs[name] += 1
    if getattr(test, name)(replica) is False:
        raise AssertionError(f"{name} returned False")


@lru_cache(maxsize=16)
def _invariant_names(test: type) -> list[str]:
    return [name for name, _ in inspect.getmembers_static(test, is_replica_invariant)]
