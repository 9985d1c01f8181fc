"""A write's result and its effect follow from the variable's previous state, and a session applies it only once."""

from dataclasses import dataclass
from typing import Any, ClassVar

from raftsim.server.requests import OK, Command, Outcome
from raftsim.sim.world import World
from raftsim.storm.promises.check_names import EXACTLY_ONCE, LEASES, NO_EFFECT, REQUESTED_CHANGES
from raftsim.storm.promises.received import (
    Promises,
    Received,
    Report,
    Variable,
    VariableCommand,
    holder_of,
    quoted_command,
    stored_variable,
    variable_command,
)
from raftsim.trace.events import APPLY, Event


@dataclass(frozen=True, slots=True)
class _Applying:
    """A command that `server` is the first to apply. `first_index` is its first entry, if a session repeats it."""

    server: str
    index: int
    data: bytes
    command: VariableCommand
    before: Variable
    first_index: int


class WriteResults(Promises):
    """Only checks the leader's state. Comparing snapshots and applied entries covers the other servers."""

    request_types: ClassVar[tuple[type, ...]] = (Command,)

    def __init__(self, world: World, report: Report) -> None:
        super().__init__(world, report)
        self._applied_index = 0  # on any server
        self._applying: _Applying | None = None
        self._first_indexes: dict[tuple[object, object], int] = {}  # by session and sequence number
        self._acknowledged_index = 0  # as clients see it
        world.listeners[APPLY].append(self._on_apply)

    def _on_apply(self, event: Event) -> None:
        index, entry = event.subject
        if index <= self._applied_index:
            return
        self._applied_index = index
        self._applying = None
        node = self._world.hosts[event.node].node
        assert node is not None
        if type(entry.data) is bytes and (command := variable_command(node, entry.data)):
            first_index = self._first_indexes.setdefault(command.session, index) if command.session else index
            before = stored_variable(node, command.key)
            self._applying = _Applying(event.node, index, entry.data, command, before, first_index)

    def on_outcome(self, received: Received, outcome: Outcome) -> None:
        applying = self._applying
        if outcome.kind != OK or outcome.forwarded or applying is None:
            return
        if (applying.server, applying.index) != (received.server, received.node.applied_index):
            return
        # A session has no value for a command if it has ended, or if it has discarded the command's result.
        result = outcome.value.get("value") if applying.command.session else outcome.value
        after = stored_variable(received.node, applying.command.key)
        if applying.first_index < applying.index:
            if after != applying.before:
                places = f"at index {applying.first_index}, and its retry at index {applying.index}"
                self._fail(EXACTLY_ONCE, applying, f"for a second time. Its session had it {places}")
        elif result is not None:
            self._check_result(applying, result, after)

    def _check_result(self, applying: _Applying, result: dict[str, Any], after: Variable) -> None:
        command, before = applying.command, applying.before
        if result["result"] != "ok" and after != before:
            self._fail(NO_EFFECT, applying, f"and changed the variable, although the result was '{result['result']}'")
        if command.kind == "expire":
            return
        items, cas, holders = _conditions(command)
        may_write = holder_of(before) in holders
        is_allowed = may_write and cas in (None, before.get("ModifyIndex", 0))
        if is_allowed != (result["result"] == "ok"):
            check = REQUESTED_CHANGES if may_write else LEASES
            state = f"modify index {before.get('ModifyIndex', 0)} and lock {holder_of(before) or 'none'}"
            self._fail(check, applying, f"with the result '{result['result']}', but the variable had {state}")
        elif is_allowed and not _has_effect(command.kind, items, result["index"], after):
            self._fail(REQUESTED_CHANGES, applying, f"at index {result['index']}, but stored {after or 'nothing'}")
        elif is_allowed and result["index"] <= self._acknowledged_index:
            earlier = f"an earlier write already had index {self._acknowledged_index}"
            self._fail(REQUESTED_CHANGES, applying, f"and gave it index {result['index']}, but {earlier}")
        elif is_allowed:
            self._acknowledged_index = result["index"]

    def _fail(self, check: str, applying: _Applying, problem: str) -> None:
        self._report(check, applying.server, f"applied {quoted_command(applying.data)} {problem}")


def _conditions(command: VariableCommand) -> tuple[dict[str, str] | None, int | None, tuple[str | None, ...]]:
    """Return the items that a command sets, its `cas` index, and the lock holders that allow it."""
    match command.kind, command.arguments:
        case "put", (items, cas, _):
            return items, cas, (None,)
        case "put locked", (items, cas, _, lock_id):
            return items, cas, (lock_id,)
        case "acquire", (items, _, lock_id, _, _):
            return items, None, (None, lock_id)
        case "release", (_, lock_id):
            return None, None, (lock_id,)
        case _:  # a deletion
            return None, command.arguments[0], (None,)


def _has_effect(kind: str, items: dict[str, str] | None, index: int, after: Variable) -> bool:
    if kind == "delete":
        return not after
    is_locked = holder_of(after) is not None
    has_items = items in (None, after.get("Items", {}))
    return after.get("ModifyIndex") == index and has_items and is_locked == (kind in ("acquire", "put locked"))
