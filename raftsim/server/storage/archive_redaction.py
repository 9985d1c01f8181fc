"""Removal of secrets from an archive's state, so that the archive can be shared."""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from itertools import chain
from typing import Final, Literal

from raftsim.machine.acl_records import pack_table as pack_access
from raftsim.machine.autopilot_config import AUTOPILOT
from raftsim.machine.base import Slices, run_to_completion
from raftsim.machine.scheduler_config import SCHEDULER
from raftsim.machine.session_table import pack_table
from raftsim.machine.variable_records import Variable, pack_state, scan_state, unpack_state
from raftsim.server.storage.archive_content import split_in_slices, split_state

REDACTED: Final = "[REDACTED]"
_MARK: Final = "4edac7ed"  # starts every new secret, so that a state without values also shows its redaction


def redacted(state: Iterable[bytes], new_secret: Callable[[], str]) -> Iterator[bytes]:
    """Return the state with every variable value set to REDACTED, and a new secret for every token and lock.

    `new_secret` must return random UUIDs, because a cluster that restores the state accepts these tokens.
    Sessions are removed, because they hold client responses. Raises ValueError if the state isn't in raftsim's format.
    """

    def marked_secret() -> str:
        return _MARK + new_secret()[len(_MARK) :]

    outer, rest = split_state(state)
    index, variables = run_to_completion(unpack_state(rest))
    tokens = {accessor: replace(token, secret=marked_secret()) for accessor, token in outer.access.tokens.items()}
    return chain(
        pack_access(replace(outer.access, tokens=tokens)),
        AUTOPILOT.head(outer.autopilot),
        SCHEDULER.head(outer.scheduler),
        pack_table([]),
        pack_state(index, len(variables), (_redacted(variable, marked_secret) for variable in variables)),
    )


def kind_of_values(state: Iterable[bytes]) -> Slices[Literal["none", "redacted", "real"]]:
    """Return "real" if any variable has a real value, and otherwise whether anything is redacted. Raises ValueError.

    The state is the evidence, because an archive's metadata doesn't show a redaction.
    """
    outer, rest = yield from split_in_slices(state)
    seen = {"redacted" for token in outer.access.tokens.values() if token.secret.startswith(_MARK)}

    def note(variable: Variable) -> None:
        seen.update("redacted" if value == REDACTED else "real" for value in variable.items.values())
        if variable.lock and variable.lock.id.startswith(_MARK):
            seen.add("redacted")

    for _ in scan_state(rest, note):
        if "real" in seen:
            break
        yield
    return "real" if "real" in seen else "redacted" if seen else "none"


def _redacted(variable: Variable, new_secret: Callable[[], str]) -> Variable:
    lock = variable.lock and replace(variable.lock, id=new_secret())
    return replace(variable, items=dict.fromkeys(variable.items, REDACTED), lock=lock)
