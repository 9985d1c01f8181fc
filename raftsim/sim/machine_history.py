"""The work that a custom state machine has done, in a form that can be replayed and described."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from raftsim.machine.base import Machine, Slices, lease_keeping, run_to_completion
from raftsim.machine.plain_class import adapter_in
from raftsim.sim.sample_requests import plain_answer, request_text
from raftsim.trace.command_text import unwrap_command


@dataclass(frozen=True, slots=True)
class Replacement:
    """A state that an operator restored, and the restore's arguments for `LeaseKeeping`."""

    chunks: list[bytes]
    keeps_leases: bool
    same_history: bool

    def apply_to(self, machine: Machine, index: int) -> Slices[None]:
        keeper = lease_keeping(machine)
        if keeper is not None:
            keeper.keep_leases(keep=self.keeps_leases, same_history=self.same_history)
        return machine.replace(index, iter(self.chunks))


History = Mapping[int, bytes | Replacement]  # by index, in order


def perform(machine: Machine, index: int, work: bytes | Replacement) -> Any:
    """Apply a command or a replacement, and return the result as a client would see it."""
    if isinstance(work, Replacement):
        run_to_completion(work.apply_to(machine, index))
        return None
    return plain_answer(machine.apply(index, work))


def unwrap_result(data: bytes, result: Any) -> Any:
    """Unwrap a result from its session envelope, if it has one."""
    return result.get("value") if unwrap_command(data) != data and isinstance(result, dict) else result


def describe_request(machine: Machine, request: bytes | tuple[Any, ...] | Replacement) -> str:
    """Format a request, along with the method that it calls if `machine` is a plain class."""
    if isinstance(request, Replacement):
        return "an operator's restore"
    adapter = adapter_in(machine)
    inner = unwrap_command(request) if isinstance(request, bytes) else request
    if adapter is not None and inner and (call := adapter.show_call(inner)):
        return call
    return f"'{request_text(request)}'" if isinstance(request, bytes) else request_text(request)
