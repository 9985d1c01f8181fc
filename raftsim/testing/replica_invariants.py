"""A stateful test's invariants on the state of each server's custom state machine."""

import inspect
from collections.abc import Callable
from contextlib import suppress
from copy import copy, deepcopy
from functools import lru_cache, partial
from typing import Any, Final, NoReturn

from raftsim.testing.tested_cluster import TestedCluster

_MARKER: Final = "_raftsim_on_every_replica"


def on_every_replica[F: Callable[[Any, Any], object]](method: F) -> F:
    """Mark a method of a `ClusterStateMachine` that asserts something about the state machine.

    An `@on_every_replica` method receives a server's instance of your class whenever that server has applied a command.
    The server may be behind the others. The method must not change the instance or use the cluster. With
    `derive_calls`, it also receives the instance that's tested without a cluster.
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
    require_not_false(name, getattr(test, name)(replica))


def require_not_false(name: str, result: object) -> None:
    if result is False:
        raise AssertionError(f"{name} returned False")


class _UsesCluster(BaseException):
    """It's not an Exception, so that the invariant doesn't catch it."""


class _NoCluster:
    def __getattr__(self, name: str) -> NoReturn:
        raise _UsesCluster


def detached_invariants(test: Any, on_cluster_use: Callable[[str], None]) -> dict[str, Callable[[Any], None]]:
    """Return the `on_every_replica` methods of a copy of the test, so that they don't change its attributes.

    The copy has no cluster. A method that uses it ends there, and `on_cluster_use` gets the method's name.
    """
    detached = copy(test)
    copies: dict[int, Any] = {id(test): detached, id(test.cluster): _NoCluster()}
    for attribute in vars(test).keys() - test._inherited_attributes:
        with suppress(Exception):  # Something like a file can only be shared.
            setattr(detached, attribute, deepcopy(getattr(test, attribute), copies))

    def check(name: str, state: object) -> None:
        try:
            require_not_false(name, getattr(detached, name)(state))
        except _UsesCluster:
            on_cluster_use(name)

    return {name: partial(check, name) for name in _invariant_names(test.__class__)}


@lru_cache(maxsize=16)
def _invariant_names(test: type) -> list[str]:
    return [name for name, _ in inspect.getmembers_static(test, is_replica_invariant)]
