"""Defines how a product's facts describe maintenance: the operations, and the instructions that carry them out."""

from dataclasses import dataclass
from typing import Final, Literal

ON_SERVER: Final = "on {name}: "  # starts an instruction that must be carried out on that server

# A plan's verb, together with the state of the server that it applies to. Products differ in both.
Operation = Literal[
    "stop",
    "crash",
    "power_off",
    "wipe",
    "start",  # a member that has its data
    "start empty",  # a member that has lost its data
    "start removed",  # a former member that still has its data
    "start new",  # a member that has never run
    "unseal",
    "add",
    "add voter",
    "promote",  # a server that joined during the plan
    "promote existing",  # a server that was a non-voter before the plan
    "demote",
    "transfer",
    "leave",
    "remove",  # a member that is down
    "remove running",
    "readdress",  # a member that is down
    "readdress removed",  # a former member that still has its data
]

Action = Literal[
    "command",
    "stop",
    "kill",
    "power_off",
    "start",
    "wipe",
    "provision",
    "readdress",
    "unseal",
    "wait",
    "verify",
    "manual",
]


@dataclass(frozen=True, slots=True)
class Instruction:
    """One thing that an operator does. `text` and `command` can refer to the server as `{name}` and `{id}`."""

    action: Action
    text: str
    command: str = ""
    short_command: str = ""  # the command without the shell code that finds its target, if it has any
    on_server: bool = False  # it's carried out on the server itself, rather than on any member
    seconds: float = 0.0  # the length of a wait
    leaves: bool = False  # a stop during which the server leaves the cluster
    only_for_leader: bool = False  # it's skipped for a follower

    @property
    def summary(self) -> str:
        """The instruction as a short phrase, with its command in backticks."""
        phrase = f"`{self.short_command or self.command}`" if self.command else self.text
        return ON_SERVER + phrase if self.on_server else phrase


@dataclass(frozen=True, slots=True)
class Procedure:
    """The instructions for an operation. There are none if autopilot performs it.

    `note` helps an operator if an instruction fails. `requires` is a setting that the procedure depends on and that a
    model doesn't record.
    """

    instructions: tuple[Instruction, ...] = ()
    note: str = ""
    requires: str = ""


def on_server(action: Action, text: str, command: str = "") -> Instruction:
    return Instruction(action, text, command, on_server=True)


def process_procedures(process: str, *after_start: Instruction) -> dict[Operation, Procedure]:
    """Return the procedures that only stop or start `process`, such as "the agent"."""
    return {
        "stop": Procedure((on_server("stop", f"stop {process}"),)),
        "crash": Procedure((on_server("kill", f"kill {process} with SIGKILL"),)),
        "power_off": Procedure((on_server("power_off", "cut the host's power"),)),
        "wipe": Procedure((on_server("wipe", "delete the contents of the data directory"),)),
        "start": Procedure((on_server("start", f"start {process}"), *after_start)),
    }
