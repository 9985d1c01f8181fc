"""The interfaces through which servers and the simulator use a plain class, without importing `raftsim.replicated`."""

from collections.abc import Callable
from typing import Any, NamedTuple, Protocol, runtime_checkable

from raftsim.machine.base import Machine
from raftsim.machine.sessions import Sessions


@runtime_checkable
class PlainClass(Protocol):
    """An object that needs an adapter to be a `Machine`."""

    def __machine__(self) -> Machine:
        """Return an adapter that has this object as its initial state."""


MachineFactory = Callable[[], Machine | PlainClass]


class Loss(NamedTuple):
    """How a declared exception changes on the way to its caller, and the fix.

    `is_harmless` means that only `args` without an annotation changed, which usually just make up the message.
    """

    description: str
    is_harmless: bool


@runtime_checkable
class Adapter(Protocol):
    """What a plain class's adapter offers to checkers, besides the methods of `Machine`."""

    @property
    def state(self) -> object:
        """The current instance of the user's class."""

    def show_call(self, request: bytes | tuple[Any, ...]) -> str:
        """Format a request with the location of its method. Returns "" if the request isn't a call."""

    def is_rejection(self, result: object) -> bool:
        """Return whether a result stands for a declared exception."""

    def watch_rejections(self, report: Callable[[Loss], None]) -> None:
        """From now on, describe to `report` each declared exception that wouldn't reach a caller as it was."""

    def is_same_result(self, request: bytes | tuple[Any, ...], first: object, second: object) -> bool:
        """Return whether a caller of this class gets equal values, or the same type of exception, from both results."""

    def show_result(self, result: object) -> str:
        """Format a result for a person."""

    def fits_hints(self) -> bool:
        """Return whether each value has its hint's type, and isn't shared. If not, a snapshot may be refused."""

    def fingerprint(self) -> bytes:
        """Encode the state much faster than `snapshot` does. Equal states may have different fingerprints."""

    def read_fingerprint(self, data: bytes) -> dict[str, Any]:
        """Return a fingerprint's fields as plain data, which is equal for equal states."""

    def check_fingerprint(self, data: bytes) -> None:
        """Raise an exception if the state couldn't be restored. This is faster than a restore, but finds less."""

    def read_snapshot(self, snapshot: bytes) -> dict[str, Any]:
        """Return a snapshot's fields as plain data."""


def adapted(machine: Machine | PlainClass) -> Machine:
    """Wrap a plain class in its adapter and in client sessions. Return any other state machine unchanged."""
    if isinstance(machine, Sessions):  # This is the usual case, and protocol checks are slow.
        return machine
    return Sessions(machine.__machine__()) if isinstance(machine, PlainClass) else machine


def without_sessions(machine: Machine) -> Machine:
    return machine.unwrapped() if isinstance(machine, Sessions) else machine


def adapter_in(machine: Machine) -> Adapter | None:
    """Return the adapter of a state machine that was made from a plain class, or None."""
    inner = without_sessions(machine)
    return inner if isinstance(inner, Adapter) else None
