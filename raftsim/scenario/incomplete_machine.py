"""Report the methods that a custom state machine is missing."""

from raftsim.agent.import_state_machine import missing_methods
from raftsim.machine.plain_class import MachineFactory


def require_methods(machine: object) -> None:
    """Raise TypeError unless the state machine has all the required methods."""
    if missing := missing_methods(machine):
        raise TypeError(
            f"the state machine {type(machine).__name__} is missing {', '.join(missing)}. For an example, run:\n"
            "    raftsim guide write-a-state-machine"
        ) from None


def check_for_missing_method(new_machine: MachineFactory, error: Exception) -> None:
    """Raise TypeError if a call to a missing method caused `error`.

    A simulated cluster can't check this at startup, because a short run works without methods such as `replace`.
    """
    message = str(error)  # The simulator reports only the text of a server's exception.
    if "has no attribute" in message:
        machine = new_machine()
        if any(f"has no attribute {method!r}" in message for method in missing_methods(machine)):
            require_methods(machine)
