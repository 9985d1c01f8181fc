"""The contract between raftsim and a Raft implementation: the `Raft` class and the `Node` that it calls.

The names in the contract are public. Existing implementations must keep working.
"""

from __future__ import annotations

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

SNAPSHOT: Final = "snapshot"  # a method that a class may have


class Raft(Protocol):
    """An implementation. raftsim makes a new object at each start of a server: `Raft(node, saved)`.

    `saved` is the state of the last `node.save`, or None at the first start. The implementation uses no clock, no
    randomness and no thread of its own. It needs no state machine.

    If it has a method `snapshot(index, state)`, raftsim calls that with the state after the entry at `index`, which is
    applied. The implementation may drop its log up to there, and pass the state to `node.restore` on servers that need
    it, also on its own after a restart.
    """

    def receive(self, sender: str, message: Any) -> object:
        """Handle a message of a peer."""

    def timeout(self) -> object:
        """The timer that was set last has run out."""

    def request(self, command: Any) -> object:
        """Handle a client's command. Returns False if this server is not the leader."""


class Output(NamedTuple):
    """A call of `node`. `value`: the bytes of a copy of the message or the state, or the command, or the seconds.

    `facts`: the message as raftsim shows it, or the facts in the state. `place`: the line of the user's code, if known.
    """

    kind: str
    target: Any  # a peer, or an index
    value: Any
    facts: Any = None
    place: str = ""


class Node:
    """The server, as its implementation sees it: `id`, `peers`, `now` in seconds, `random`, and calls for all output.

    Messages, states and commands are anything that JSON can express, and tuples. They are copied at the call.
    """

    def __init__(self, id: str, peers: tuple[str, ...], random: Random, shift: int = 0) -> None:
        self.id = id
        self.peers = [*peers]
        self.now = 0.0
        self.random = random
        self.stall_s = 0.0  # for programs: see `Cluster`
        self.place = ""  # for programs: the line behind the next call
        self._peers = frozenset(peers)
        self._shift = shift  # 1 if the implementation applies from index 0 on
        self._outputs: list[Output] = []
        self._note: Callable[[str, Any, Any], Any] = lambda _, __, ___: None
        self._place: Callable[[], str] = str

    def send(self, peer: str, message: Any) -> None:
        """Send a message to a peer. It may be lost, delayed, overtaken by others, or delivered twice."""
        if peer not in self._peers:
            raise ValueError(
                f"node.send: there is no peer {peer!r}; the peers of {self.id} are {', '.join(self.peers)}"
            )
        value = packed(message, "node.send: the message")
        self._outputs.append(Output(SEND, peer, value, self._note(SEND, peer, message), self._place()))

    def save(self, state: Any) -> None:
        """Write the state to the disk. It replaces the last one, and is durable when this call returns."""
        value = packed(state, "node.save: the state")
        self._outputs.append(Output(SAVE, None, value, self._note(SAVE, None, state), self._place()))

    def apply(self, index: int, command: Any) -> None:
        """Apply the committed command at `index`. After each start the first index is 1, then each next one follows."""
        if type(index) is not int:
            raise TypeError(f"node.apply: the index must be an integer, not {index!r}")
        self._outputs.append(Output(APPLY, index + self._shift, command, None, self._place()))

    def restore(self, index: int, state: Any) -> None:
        """Replace the state machine by the state of a snapshot. The next index to apply is the one after `index`."""
        if type(index) is not int or index + self._shift < 1:
            raise ValueError(f"node.restore: the index must be an integer from 1 on, not {index!r}")
        value = packed(state, "node.restore: the state")
        self._outputs.append(Output(RESTORE, index + self._shift, value, None, self._place()))

    def set_timer(self, seconds: float) -> None:
        """Call `timeout()` after so many seconds. There is one timer: this call replaces the last one."""
        if not isinstance(seconds, int | float) or not 0 <= seconds < inf:
            raise ValueError(f"node.set_timer: the seconds must be a number from 0 on, not {seconds!r}")
        self._outputs.append(Output(SET_TIMER, None, float(seconds)))

    def take_outputs(self) -> list[Output]:
        """For raftsim: the calls since the last one."""
        outputs, self._outputs = self._outputs, []
        return outputs

    def observe(self, note: Callable[[str, Any, Any], Any], place: Callable[[], str]) -> None:
        """For raftsim: call `note` with each message and state, and `place` for the line of each call."""
        self._note = note
        self._place = lambda: self.place or place()


def packed(value: Any, what: str) -> bytes:
    """A copy of the value as bytes. Raises TypeError for a value that JSON cannot express."""
    try:
        return marshal.dumps(value)
    except ValueError:
        return marshal.dumps(_plain(value, what))


def unpacked(data: bytes) -> Any:
    """A new copy of the value."""
    return marshal.loads(data)


def _plain(value: Any, what: str) -> Any:
    """The value with JSON's own types in place of subclasses such as enums and named tuples."""
    if value is None or isinstance(value, bool):
        return value
    for kind in (str, int, float):
        if isinstance(value, kind):
            return kind(value) if kind is not str else str.__str__(value)
    if isinstance(value, Mapping):
        return {_plain(key, what): _plain(item, what) for key, item in value.items()}
    if isinstance(value, list | tuple):
        items = [_plain(item, what) for item in value]
        return items if isinstance(value, list) else tuple(items)
    raise TypeError(f"{what} has a {type(value).__name__}, which JSON cannot express: {value!r:.80}")
