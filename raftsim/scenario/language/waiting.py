"""Methods that let time pass are written once, as coroutines. They block, except on a cluster that's `Awaited`."""

from collections.abc import Callable, Coroutine
from functools import wraps
from inspect import markcoroutinefunction
from typing import Any, Concatenate, Protocol, cast, overload

from raftsim.scenario.steps.coroutines import run_until_complete


class Blocking:
    """Base class for a cluster with `waiting` methods."""

    def _block[T](self, steps: Coroutine[Any, Any, T]) -> T:
        """Run a coroutine for a synchronous method, and return its result."""
        return run_until_complete(steps)


class Awaited:
    """Turns the `waiting` methods of a subclass back into coroutine functions."""

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        for name in dir(cls):
            if coroutine := getattr(getattr(cls, name, None), "coroutine", None):
                setattr(cls, name, awaited(coroutine))

    def _expect_await(self, call: Coroutine[Any, Any, Any], /) -> None:
        """Observe a call, which does nothing until it's awaited."""


class Waiting[**P, R](Protocol):
    """What type checkers see of a `waiting` method, which is a plain function."""

    @overload
    def __get__(self, cluster: Awaited, owner: type | None = None, /) -> Callable[P, Coroutine[Any, Any, R]]: ...
    @overload
    def __get__(self, cluster: object, owner: type | None = None, /) -> Callable[P, R]: ...


def waiting[**P, R](coroutine: Callable[Concatenate[Any, P], Coroutine[Any, Any, R]]) -> Waiting[P, R]:
    """Define a method that lets time pass."""
    method = blocking(coroutine)
    method.__dict__["coroutine"] = coroutine
    return cast("Waiting[P, R]", method)


def awaited[Method: Callable[..., Coroutine[Any, Any, Any]]](coroutine: Method) -> Method:
    """Define a coroutine method of an `Awaited` cluster."""

    @markcoroutinefunction
    @wraps(coroutine)
    def method(cluster: Awaited, /, *args: Any, **kwargs: Any) -> Coroutine[Any, Any, Any]:
        call = coroutine(cluster, *args, **kwargs)
        cluster._expect_await(call)
        return call

    return cast("Method", method)


def blocking[R](coroutine: Callable[..., Coroutine[Any, Any, R]]) -> Callable[..., R]:
    """Define a method that's synchronous on every cluster."""

    @wraps(coroutine)
    def method(cluster: Blocking, /, *args: Any, **kwargs: Any) -> R:
        return cluster._block(coroutine(cluster, *args, **kwargs))

    return method
