"""The contract between raftsim and a Raft implementation: the `Raft` class and the `Node` that it calls.

The names in the contract are public. Existing implementations must keep working.
"""

import marshal
from collections.abc import Callable, Mapping
from math import inf
from random import Random
from typing import Any, Final, NamedTuple, Protocol

SEND: Final = "send"
SAVE: Final = "save"
APPLY: Final = "apply"
SET_TIMER: Final = "set_timer"
RESTORE: Final = "restore"
ANSWER_READ: Final = "answer_read"
CHECKPOINT: Final = "checkpoint"

# The calls into an implementation.
START: Final = "start"
RECEIVE: Final = "receive"
TIMEOUT: Final = "timeout"
REQUEST: Final = "request"
SNAPSHOT: Final = "snapshot"  # optional
# Calls that depend on a declared feature.
CHANGE_MEMBERSHIP: Final = "change_membership"
TRANSFER_LEADERSHIP: Final = "transfer_leadership"
READ: Final = "read"
DISCONNECTED: Final = "disconnected"
STACKS: Final = "stacks"


class Raft(Protocol):
    """A Raft implementation. raftsim calls `Raft(node, saved)` to create a new instance each time a server starts.

    `saved` is the state most recently passed to `node.save`, or None on the first start. The implementation must not
    use its own clock, randomness, or threads. It doesn't need a state machine.

    If the class has a `snapshot(index, state)` method, raftsim calls it with the state machine's contents as of the
    applied entry at `index`. The implementation may then discard its log up to that index. It passes the state to
    `node.restore` on any server that needs it, including the same server after a restart.

    A `raftsim_features` attribute opts in to more calls. See `docs/reference/raft-contract.md`.
    """

    def receive(self, sender: str, message: Any) -> object:
        """Handle a message from a peer."""

    def timeout(self) -> object:
        """Handle the expiration of the most recently set timer."""

    def request(self, command: Any) -> object:
        """Handle a client command. Return False if this server isn't the leader."""


class Output(NamedTuple):
    """A recorded call to a `Node` method.

    `value` is the serialized message or state, the command, or the timer duration in seconds. `facts` is the message in
    raftsim's format, or the facts found in the state. `place` is the source location of the call, if known.
    """

    kind: str
    target: Any  # a peer, a log index, or a read ID
    value: Any
    facts: Any = None
    place: str = ""


class Node:
    """An implementation's interface to its server: `id`, `peers`, `now` (in seconds), `random`, and output methods.

    Messages, states, and commands can be any JSON-serializable value, including tuples. They're copied when you pass
    them in.
    """

    def __init__(self, id: str, peers: tuple[str, ...], random: Random, shift: int = 0) -> None:
        self.id = id
        self.peers = [*peers]
        self.now = 0.0
        self.random = random
        self.settings: dict[str, Any] = {}  # this run's value for each declared setting
        self.voters: list[str] | None = None  # with membership changes: the initial voters, or [] on a new server
        self.connection = 0  # with connections: the number of the one that the last message arrived on
        self.stall_s = 0.0  # during thread stalls: the longest that one thread may be held up
        self.write_s = 0.0  # during slow writes: how long a write blocks the thread that makes it
        self.fail_writes = False  # during failed writes: the storage must return errors
        self.pause_apply = False  # while applying is paused: committed entries must wait
        self.place = ""  # the source location that an external program reported for the next call
        self._peers = frozenset(peers)
        self._shift = shift  # 1 if the implementation's first applied index is 0
        self._outputs: list[Output] = []
        self._note: Callable[[str, Any, Any], Any] = lambda _, __, ___: None
        self._place: Callable[[], str] = str

    def send(self, peer: str, message: Any) -> None:
        """Send a message to a peer. The message may be lost, delayed, reordered, or duplicated."""
        if peer not in self._peers:
            raise ValueError(f"node.send: unknown peer {peer!r} (the peers of {self.id} are {', '.join(self.peers)})")
        value = packed(message, "node.send: the message")
        self._outputs.append(Output(SEND, peer, value, self._note(SEND, peer, message), self._place()))

    def save(self, state: Any) -> None:
        """Write the state to disk, replacing the previously saved state. It's durable when this call returns."""
        value = packed(state, "node.save: the state")
        self._outputs.append(Output(SAVE, None, value, self._note(SAVE, None, state), self._place()))

    def apply(self, index: int, command: Any) -> None:
        """Apply the committed command at `index`. After every start, apply entries in order, beginning with index 1."""
        if type(index) is not int:
            raise TypeError(f"node.apply: the index must be an integer, got {index!r}")
        self._outputs.append(Output(APPLY, index + self._shift, command, None, self._place()))

    def restore(self, index: int, state: Any) -> None:
        """Replace the state machine's contents with a snapshot. The next entry to apply is `index + 1`."""
        if type(index) is not int or index + self._shift < 1:
            lowest = 1 - self._shift
            raise ValueError(f"node.restore: the index must be an integer of at least {lowest}, got {index!r}")
        value = packed(state, "node.restore: the state")
        self._outputs.append(Output(RESTORE, index + self._shift, value, None, self._place()))

    def answer_read(self, id: int) -> None:
        """Answer a read from the current contents of this server's state machine."""
        if type(id) is not int:
            raise TypeError(f"node.answer_read: the ID must be the integer that was passed to read, got {id!r}")
        self._outputs.append(Output(ANSWER_READ, id, None, None, self._place()))

    def set_timer(self, seconds: float) -> None:
        """Schedule a call to `timeout()` in `seconds`. There's only one timer, so this cancels any pending timeout."""
        if not isinstance(seconds, int | float) or not 0 <= seconds < inf:
            raise ValueError(f"node.set_timer: seconds must be a finite, non-negative number, got {seconds!r}")
        self._outputs.append(Output(SET_TIMER, None, float(seconds), None, self._place()))

    def checkpoint(self) -> None:
        """Check the outputs so far against the current state, as if the call ended here and another one started."""
        self._outputs.append(Output(CHECKPOINT, None, None, self._note(CHECKPOINT, None, None), self._place()))

    def take_outputs(self) -> list[Output]:
        """Return and clear the recorded calls. For raftsim's internal use."""
        outputs, self._outputs = self._outputs, []
        return outputs

    def observe(self, note: Callable[[str, Any, Any], Any], place: Callable[[], str]) -> None:
        """Register callbacks. For raftsim's internal use.

        `note` is called with each message and state. `place` is called to get the source location of each call.
        """
        self._note = note
        self._place = lambda: self.place or place()


def packed(value: Any, description: str) -> bytes:
    """Serialize a value to bytes. Raises TypeError if it isn't JSON-serializable."""
    try:
        return marshal.dumps(value)
    except ValueError:
        return marshal.dumps(_plain(value, description))


def unpacked(data: bytes) -> Any:
    """Deserialize a fresh copy of a value."""
    return marshal.loads(data)


def _plain(value: Any, description: str) -> Any:
    """Convert subclasses such as enums and named tuples to their built-in base types, recursively."""
    if value is None or isinstance(value, bool):
        return value
    for base_type in (str, int, float):
        if isinstance(value, base_type):
            return base_type(value) if base_type is not str else str.__str__(value)
    if isinstance(value, Mapping):
        return {_plain(key, description): _plain(item, description) for key, item in value.items()}
    if isinstance(value, list | tuple):
        items = [_plain(item, description) for item in value]
        return items if isinstance(value, list) else tuple(items)
    raise TypeError(
        f"{description} contains a value of type {type(value).__name__}, which isn't JSON-serializable: {value!r:.80}"
    )
