"""Computes the state that users should see after each log entry, or in an archive."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from raftsim.machine.acl_machine import TOKENS, WithAcl
from raftsim.machine.autopilot_config import WithAutopilot
from raftsim.machine.base import Change, lease_keeping, report_changes, run_to_completion
from raftsim.machine.continuity import WithContinuity
from raftsim.machine.standard import standard_machine
from raftsim.machine.variables import TOPIC as VARIABLES
from raftsim.raft.log import COMMAND, RESTORE_STEP, Entry
from raftsim.server.operator_restore import RestoreBuffer

Document = Mapping[str, Any]  # a JSON object, as the HTTP API returns it


class Key(NamedTuple):
    namespace: str
    path: str

    def __str__(self) -> str:
        return f"{self.namespace}:{self.path}"


@dataclass(frozen=True, slots=True)
class State:
    """The variables, the index of the last change to any of them, and the secrets of the management tokens."""

    variables: Mapping[Key, Document] = field(default_factory=dict)
    changed_index: int = 1
    secrets: frozenset[str] = frozenset()

    def under(self, namespace: str, prefix: str) -> dict[Key, Document]:
        """Return the variables that a list request selects, in order."""
        keys = (key for key in self.variables if namespace in ("*", key.namespace) and key.path.startswith(prefix))
        return {key: self.variables[key] for key in sorted(keys)}


class Replay:
    """A state machine. `changed_key` and `was_replaced` describe the effect of the last entry."""

    def __init__(self) -> None:
        self.state = State()
        self.changed_key: Key | None = None
        self.was_replaced = False
        self._tokens_changed = False
        standard = standard_machine()
        configs = WithAutopilot(standard)
        with_acl = WithAcl(configs)
        with_acl.listen(self)
        report_changes(standard, self)
        self._machine = WithContinuity(with_acl, lease_keeping(standard), configs=configs)
        self._restores = RestoreBuffer(self._machine)

    @property
    def index_offset(self) -> int:
        return self._machine.offset

    def apply(self, index: int, entry: Entry) -> Any:
        """Apply an entry, and return its result if it's a command."""
        self.changed_key = None
        self.was_replaced = self._tokens_changed = False
        result = None
        if entry.kind == COMMAND and isinstance(entry.data, bytes):
            result = self._machine.apply(index, entry.data)
        elif entry.kind == RESTORE_STEP:
            self._restores.apply(index, entry)
        self._update_state(index + self.index_offset)
        return result

    def load(self, archived: Iterable[bytes]) -> State:
        """Load and return an archive's state. Raises ValueError if it's invalid."""
        run_to_completion(self._machine.restore(archived))
        self.state = self._read_state()
        return self.state

    def changed(self, change: Change) -> None:
        if change.topic == VARIABLES:
            self.changed_key = Key(change.namespace, change.key)
        elif change.topic == TOKENS:
            self._tokens_changed = True

    def replaced(self) -> None:
        self.was_replaced = True

    def _update_state(self, visible_index: int) -> None:
        if self.was_replaced:
            self.state = self._read_state()
        elif self._tokens_changed:
            self.state = replace(self.state, secrets=self._read_secrets())
        elif self.changed_key is not None:
            variables = {**self.state.variables, self.changed_key: self._read_variable(self.changed_key)}
            if not variables[self.changed_key]:
                del variables[self.changed_key]
            self.state = State(variables, visible_index, self.state.secrets)

    def _read_state(self) -> State:
        listing = self._machine.query(("list", "*", ""))
        variables = {key: self._read_variable(key) for key in map(key_of, listing["variables"])}
        return State(variables, listing["index"], self._read_secrets())

    def _read_variable(self, key: Key) -> Document:
        variable = self._machine.query(("get", *key))["variable"] or {}
        if lock := variable.get("Lock"):  # The users' durations are whole seconds, and less than a minute.
            lock.update({name: f"{lock[name] // 10**9}s" for name in ("TTL", "LockDelay")})
        return variable

    def _read_secrets(self) -> frozenset[str]:
        tokens = self._machine.query(("acl-tokens",))["tokens"]
        return frozenset(token["secret"] for token in tokens if token["type"] == "management")


def key_of(variable: Document) -> Key:
    return Key(variable["Namespace"], variable["Path"])


def without(document: Document, name: str) -> Document:
    return {key: value for key, value in document.items() if key != name}


def lock_of(variable: Document) -> str:
    """Return the ID of a variable's lock, or "" if it has none."""
    return str(variable.get("Lock", {}).get("ID", ""))


def describe(variable: Document) -> str:
    if not variable:
        return "nothing"
    lock = f", locked by {lock_of(variable)}" if lock_of(variable) else ""
    return f"{variable.get('Items', {}).get('id', 'no items')} at index {variable.get('ModifyIndex')}{lock}"
