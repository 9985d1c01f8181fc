"""The base class and decorators that declare a replicated class."""

import inspect
from collections.abc import Callable
from functools import partial
from typing import Any, ClassVar, overload

from raftsim.machine.base import Machine
from raftsim.replicated.inherited import track_generic_methods
from raftsim.replicated.markers import ATTRIBUTE, Marker

Raises = type[Exception] | tuple[type[Exception], ...]


class Replicated:
    """The base class for a dataclass whose fields are replicated state.

    Give every field a default, and mark the methods that clients may call with `@command` or `@query`. raftsim derives
    validation, encoding, and snapshots from the type hints. An instance is still an ordinary object in unit tests.
    """

    __slots__ = ()

    state_version: ClassVar[int] = 1
    """The version of the fields. Raise it when older snapshots need `upgrade_state`."""

    def __init_subclass__(cls, **options: Any) -> None:
        super().__init_subclass__(**options)
        track_generic_methods(cls)

    @classmethod
    def upgrade_state(cls, version: int, fields: dict[str, Any]) -> dict[str, Any]:  # noqa: ARG003
        """Override this to convert the fields of a snapshot with an older `version`, which are plain data."""
        return fields

    def __machine__(self) -> Machine:
        from raftsim.replicated.adapter import ClassAdapter  # noqa: PLC0415 - imports msgspec

        return ClassAdapter(self)


@overload
def command[F: Callable[..., Any]](method: F, /) -> F: ...
@overload
def command[F: Callable[..., Any]](*, raises: Raises = ()) -> Callable[[F], F]: ...
def command[F: Callable[..., Any]](method: F | None = None, /, *, raises: Raises = ()) -> F | Callable[[F], F]:
    """Mark a method that changes the state. Every server runs it, so it must be deterministic.

    To reject a call, raise one of the exceptions in `raises` before you change anything. The caller gets the same
    exception. Any other exception stops the server.
    """
    marker = Marker(is_command=True, raises=_declared(raises))
    return partial(_mark, marker) if method is None else _mark(marker, method)


@overload
def query[F: Callable[..., Any]](method: F, /) -> F: ...
@overload
def query[F: Callable[..., Any]](*, raises: Raises = ()) -> Callable[[F], F]: ...
def query[F: Callable[..., Any]](method: F | None = None, /, *, raises: Raises = ()) -> F | Callable[[F], F]:
    """Mark a method that only reads the state.

    The caller gets the exceptions in `raises`. For any other exception, the server logs it and refuses the request.
    """
    marker = Marker(is_command=False, raises=_declared(raises))
    return partial(_mark, marker) if method is None else _mark(marker, method)


def _declared(raises: object) -> tuple[type[Exception], ...]:
    kinds = raises if isinstance(raises, tuple) else (raises,)
    for kind in kinds:
        if not (isinstance(kind, type) and issubclass(kind, Exception)):
            raise TypeError(f"raises: expected an exception class or a tuple of them, got {kind!r}")
        if issubclass(MemoryError, kind):
            raise TypeError(f"raises: {kind.__name__} includes failures of a single server. Declare a narrower class")
    return kinds


def _mark[F: Callable[..., Any]](marker: Marker, method: F) -> F:
    suspends = (inspect.iscoroutinefunction, inspect.isgeneratorfunction, inspect.isasyncgenfunction)
    is_function = inspect.isfunction(method)
    if not is_function or any(test(method) for test in suspends):
        raise TypeError(f"a command or query must be a regular method without async or yield, got {method!r}")
    setattr(method, ATTRIBUTE, marker)
    return method
