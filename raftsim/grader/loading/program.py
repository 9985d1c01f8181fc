"""Adapt a program written in any language to the Python `Raft` contract.

Each call and each response is one line of JSON. Every server has its own process, which stays alive between runs and is
reset by the `start` call. `docs/reference/raft-contract.md` describes all the calls and responses.

    {"call":"receive","now":1.25,"sender":"n2","message":{"type":"RequestVote","term":3}}
    {"do":[["save",{"term":3}],["send","n2",{"type":"RequestVoteReply"}]],"state":{"term":3,"role":"follower"}}
"""

import json
import os
import sys
from collections.abc import Callable, Mapping, Sequence
from multiprocessing.util import Finalize
from typing import Any, Final

from raftsim.grader.loading.program_process import Process, ProgramFailed

# The number of arguments that each action takes.
ACTIONS: Final = {
    "send": 2,
    "save": 1,
    "save_log": 2,
    "save_with_log": 3,
    "apply": 2,
    "restore": 2,
    "set_timer": 1,
    "answer_read": 1,
    "state": 1,
}
# Maps each key in a response's `state` to the attribute that exposes it.
_STATE_ATTRIBUTES: Final = {"term": "currentTerm", "role": "role", "vote": "votedFor", "commit": "commitIndex"}
_PARTS: Final = None  # the key for incrementally saved state, which can't collide with a key in a JSON object


class Programs:
    """Manages one process per server and reuses it across runs. `start` has the same signature as a `Raft` class.

    A forked process, such as a worker, starts its own set of processes.
    """

    def __init__(self, command: Sequence[str], make: Callable[[Sequence[str]], Process] = Process) -> None:
        self._command = command
        self._make = make
        self._processes: dict[str, Process] = {}
        self._owner = 0

    def start(self, node: Any, saved: Any) -> ProgramRaft:
        if self._owner != os.getpid():
            self._owner = os.getpid()
            for inherited in self._processes.values():
                inherited.close_pipes()
            self._processes = {}
            Finalize(None, self.close, exitpriority=0)  # runs when this process exits, even in a worker
        process = self._processes.get(node.id)
        if process is not None and not process.is_reusable:
            process.kill()
        if process is None or process.ended:
            process = self._processes[node.id] = self._make(self._command)
        return ProgramRaft(process, node, saved)

    def close(self) -> None:
        for process in self._processes.values():
            process.close()


class Log:
    """A log that's reported incrementally. `first_index` is the index of `entries[0]`."""

    def __init__(self, first_index: int = 1, entries: list[Any] | None = None) -> None:
        self.first_index = first_index
        self.entries = entries or []

    def replace(self, start: Any, entries: Any) -> None:
        """Replace all entries from index `start` onward."""
        entries = [] if entries is None else entries  # Go encodes a nil slice as null
        if type(start) is not int or start < 1 or not isinstance(entries, list):
            raise ProgramFailed(
                f"a log update must have a positive integer index and a list of entries, got index {start!r:.80}"
            )
        keep_count = start - self.first_index
        if 0 <= keep_count <= len(self.entries):
            self.entries[keep_count:] = entries
        elif entries or keep_count < 0:  # a snapshot covers the entries in between
            self.first_index = start
            self.entries = entries

    def begin_after(self, index: int) -> None:
        """Discard the entries up to and including `index`, which a snapshot covers."""
        if self.first_index <= index:
            del self.entries[: index + 1 - self.first_index]
            self.first_index = index + 1

    def padded(self) -> list[Any]:
        """Return the log starting from index 1, with None for each entry before `first_index`."""
        return [None] * (self.first_index - 1) + self.entries


class ProgramRaft:
    """One incarnation of a server that runs as an external program.

    The state that the program reports is exposed as attributes, just as in a Python implementation.
    """

    def __init__(self, process: Process, node: Any, saved: Any) -> None:
        self._process = process
        self._node = node
        self._saved = saved
        self._saved_log: Log | None = None  # only set if the program uses `save_log`
        self._log = Log()
        self.places: dict[str, str] = {}  # source locations that last changed each fact
        if isinstance(saved, dict) and _PARTS in saved:
            self._saved, parts = saved[_PARTS]
            self._saved_log = Log(*parts)
        response = self._call(
            "start",
            id=node.id,
            peers=list(node.peers),
            seed=str(node.random.getrandbits(32)),
            saved=self._saved,
            saved_log=self._saved_log.padded() if self._saved_log else [],
            **({} if node.voters is None else {"voters": node.voters}),
            **({"settings": node.settings} if node.settings else {}),
        )
        self.raftsim_features = response.get("features") or {}
        if response.get("snapshots"):
            self.snapshot = lambda index, state: self._call("snapshot", index=index, state=state)

    def receive(self, sender: str, message: Any) -> None:
        connection = {"connection": self._node.connection} if self._node.connection else {}
        self._call("receive", sender=sender, message=message, **connection)

    def timeout(self) -> None:
        self._call("timeout")

    def request(self, command: Any) -> bool:
        return bool(self._call("request", command=command)["accepted"])

    def read(self, id: int) -> bool:
        return bool(self._call("read", id=id)["accepted"])

    def change_membership(self, changes: Any) -> None:
        self._call("change_membership", changes=changes)

    def transfer_leadership(self, target: str) -> None:
        self._call("transfer_leadership", target=target)

    def disconnected(self, peer: str) -> None:
        self._call("disconnected", peer=peer)

    def stacks(self) -> str:
        return str(self._call("stacks").get("stacks") or "")

    def _call(self, name: str, **arguments: Any) -> Mapping[str, Any]:
        """Send a call to the program and process its response.

        Raises ProgramFailed, with the call's name in the message.
        """
        if self._node.stall_s:
            arguments["stall"] = self._node.stall_s
        if self._node.write_s:
            arguments["slow_write"] = self._node.write_s
        if self._node.fail_writes:
            arguments["fail_writes"] = True
        if self._node.pause_apply:
            arguments["pause_apply"] = True
        try:
            response, printed = self._process.request({"call": name, "now": self._node.now, **arguments})
            if printed:
                sys.stdout.write(printed)  # treat it like output from Python code
            self._update_state(response.get("state") or {})
            actions = response.get("do", 0)
            if not isinstance(actions, list | None):
                raise ProgramFailed('the response must include "do", a list of actions')
            for action in actions or []:
                self._perform(action)
            if name in ("request", "read") and type(response.get("accepted")) is not bool:
                raise ProgramFailed('the response must include "accepted", either true or false')
        except (ProgramFailed, TypeError, ValueError) as error:
            raise ProgramFailed(f'during the "{name}" call: {error}', getattr(error, "printed", "")) from None
        return response

    def _perform(self, action: Any) -> None:
        arguments: list[Any]
        name, *arguments = action if isinstance(action, list) and action else [""]
        count = ACTIONS.get(str(name), -2)
        has_place = len(arguments) == count + 1 and isinstance(arguments[-1], str)
        self._node.place = arguments.pop() if has_place else ""
        if len(arguments) != count:
            raise ProgramFailed(f'"do" contains an invalid action: {json.dumps(action)}')
        if name == "save":
            self._saved = arguments[0]
            self._save()
        elif name == "save_log":
            self._save_log(*arguments)
        elif name == "save_with_log":
            self._saved, start, entries = arguments
            self._save_log(start, entries)
        elif name == "state":
            self._node.checkpoint()  # the earlier actions belong to the previous state
            self._update_state(arguments[0])
            self._node.checkpoint()
        else:
            getattr(self._node, name)(*arguments)
            if name == "restore":
                self._log.begin_after(arguments[0])
                if self._saved_log is not None:
                    self._saved_log.begin_after(arguments[0])

    def _save_log(self, start: Any, entries: Any) -> None:
        self._saved_log = self._saved_log or Log()
        self._saved_log.replace(start, entries)
        self._save()

    def _save(self) -> None:
        log = self._saved_log
        if log is None:
            self._node.save(self._saved)
            return
        # Keep the term and the vote readable.
        visible_state = self._saved if isinstance(self._saved, dict) else {"data": self._saved}
        parts = self._saved, (log.first_index, log.entries)
        self._node.save({**visible_state, "log": log.entries, "first_index": log.first_index, _PARTS: parts})

    def _update_state(self, state: Any) -> None:
        """Update the attributes that the checkers read."""
        if not isinstance(state, dict):
            raise ProgramFailed('"state" must be an object')
        for name, attribute in _STATE_ATTRIBUTES.items():
            if name in state:
                setattr(self, attribute, state[name])
                self.places[name] = str(state.get(f"{name}_at", ""))
        change = state.get("log")
        if change is not None:
            if not isinstance(change, dict):
                raise ProgramFailed('"log" in "state" must be an object with the keys "from" and "entries"')
            self._log.replace(change.get("from"), change.get("entries"))
            if change["from"] > self._log.first_index + len(self._log.entries):  # no entries after the snapshot
                self._log.begin_after(change["from"] - 1)
            self.log = self._log.entries
            self.places["log"] = str(state.get("log_at", ""))

    @property
    def first_index(self) -> int:
        return self._log.first_index
