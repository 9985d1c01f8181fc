"""Adapts a program in any language to the Python `Raft` contract. Each call and each response is one line of JSON.

Each server has one process. The process stays alive between runs, and the `start` call resets it.
`docs/how-to/write-your-own-raft.md` describes all calls and responses.

    {"call":"receive","now":1.25,"sender":"n2","message":{"type":"RequestVote","term":3}}
    {"do":[["save",{"term":3}],["send","n2",{"type":"RequestVoteReply"}]],"state":{"term":3,"role":"follower"}}
"""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Callable, Mapping, Sequence
from multiprocessing.util import Finalize
from typing import Any, Final

from raftsim.grader.program_process import Process, ProgramFailed

ACTIONS: Final = {"send": 2, "save": 1, "save_log": 2, "apply": 2, "restore": 2, "set_timer": 1}  # and their arguments
_SHOWN: Final = {"term": "currentTerm", "role": "role", "vote": "votedFor", "commit": "commitIndex"}  # and attributes
_PARTS: Final = None  # the key of what was saved in parts; no object of JSON has this key


class Programs:
    """One process for each server, kept between runs. `start` has the arguments of a class `Raft`.

    A fork of this process, as workers are, has processes of its own.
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
            Finalize(None, self.close, exitpriority=0)  # at the end of this process, also if it is a worker
        process = self._processes.get(node.id)
        if process is not None and not process.starts_again:
            process.kill()
        if process is None or process.ended:
            process = self._processes[node.id] = self._make(self._command)
        return ProgramRaft(process, node, saved)

    def close(self) -> None:
        for process in self._processes.values():
            process.close()


class Log:
    """A log that is told in parts. `first_index` is the index of the first entry in `entries`."""

    def __init__(self, first_index: int = 1, entries: list[Any] | None = None) -> None:
        self.first_index = first_index
        self.entries = entries or []

    def replace(self, start: Any, entries: Any) -> None:
        """Put these entries in the place of all from the index `start` on."""
        entries = [] if entries is None else entries  # as Go writes an empty slice
        if type(start) is not int or start < 1 or not isinstance(entries, list):
            raise ProgramFailed(f"a part of the log is an index from 1 on and a list of entries, not {start!r:.80}")
        kept = start - self.first_index
        if 0 <= kept <= len(self.entries):
            self.entries[kept:] = entries
        elif entries or kept < 0:  # a snapshot has the entries between
            self.first_index = start
            self.entries = entries

    def begin_after(self, index: int) -> None:
        """A snapshot has the entries up to `index`."""
        if self.first_index <= index:
            del self.entries[: index + 1 - self.first_index]
            self.first_index = index + 1

    def padded(self) -> list[Any]:
        """The log from index 1 on, with None for the entries before the first."""
        return [None] * (self.first_index - 1) + self.entries


class ProgramRaft:
    """One life of a server. The state that the program shows becomes attributes, as in Python implementations."""

    def __init__(self, process: Process, node: Any, saved: Any) -> None:
        self._process = process
        self._node = node
        self._saved = saved
        self._saved_log: Log | None = None  # if the program saves it in parts
        self._log = Log()
        self.places: dict[str, str] = {}  # the lines that last changed the role and the commit index
        if isinstance(saved, dict) and _PARTS in saved:
            self._saved, parts = saved[_PARTS]
            self._saved_log = Log(*parts)
        answer = self._call(
            "start",
            id=node.id,
            peers=list(node.peers),
            seed=str(node.random.getrandbits(32)),
            saved=self._saved,
            saved_log=self._saved_log.padded() if self._saved_log else [],
        )
        if answer.get("snapshots"):
            self.snapshot = lambda index, state: self._call("snapshot", index=index, state=state)

    def receive(self, sender: str, message: Any) -> None:
        self._call("receive", sender=sender, message=message)

    def timeout(self) -> None:
        self._call("timeout")

    def request(self, command: Any) -> bool:
        return bool(self._call("request", command=command)["accepted"])

    def _call(self, name: str, **arguments: Any) -> Mapping[str, Any]:
        """Raises ProgramFailed with the name of the call."""
        if self._node.stall_s:
            arguments["stall"] = self._node.stall_s
        try:
            answer, printed = self._process.ask({"call": name, "now": self._node.now, **arguments})
            if printed:
                sys.stdout.write(printed)  # as if Python code had printed it
            self._show(answer.get("state") or {})
            actions = answer.get("do", 0)
            if not isinstance(actions, list | None):
                raise ProgramFailed('its answer must have "do", a list')
            for action in actions or []:
                self._act(action)
            if name == "request" and type(answer.get("accepted")) is not bool:
                raise ProgramFailed('its answer must have "accepted", true or false')
        except (ProgramFailed, TypeError, ValueError) as error:
            raise ProgramFailed(f'the call "{name}": {error}', getattr(error, "printed", "")) from None
        return answer

    def _act(self, action: Any) -> None:
        arguments: list[Any]
        name, *arguments = action if isinstance(action, list) and action else [""]
        count = ACTIONS.get(str(name), -2)
        has_place = len(arguments) == count + 1 and isinstance(arguments[-1], str)
        self._node.place = arguments.pop() if has_place else ""
        if len(arguments) != count:
            raise ProgramFailed(f'"do" has an action {json.dumps(action)}, which raftsim does not know')
        if name == "save":
            self._saved = arguments[0]
            self._save()
        elif name == "save_log":
            self._saved_log = self._saved_log or Log()
            self._saved_log.replace(*arguments)
            self._save()
        else:
            getattr(self._node, name)(*arguments)
            if name == "restore":
                self._log.begin_after(arguments[0])
                if self._saved_log is not None:
                    self._saved_log.begin_after(arguments[0])

    def _save(self) -> None:
        log = self._saved_log
        if log is None:
            self._node.save(self._saved)
            return
        shown = self._saved if isinstance(self._saved, dict) else {"data": self._saved}  # for the term and the vote
        parts = self._saved, (log.first_index, log.entries)
        self._node.save({**shown, "log": log.entries, "first_index": log.first_index, _PARTS: parts})

    def _show(self, state: Any) -> None:
        """Set the attributes that the rules read."""
        if not isinstance(state, dict):
            raise ProgramFailed('"state" is an object')
        for name, attribute in _SHOWN.items():
            if name in state:
                setattr(self, attribute, state[name])
                self.places[name] = str(state.get(f"{name}_at", ""))
        change = state.get("log")
        if change is not None:
            if not isinstance(change, dict):
                raise ProgramFailed('"log" in "state" is an object with "from" and "entries"')
            self._log.replace(change.get("from"), change.get("entries"))
            if change["from"] > self._log.first_index + len(self._log.entries):  # nothing follows its snapshot
                self._log.begin_after(change["from"] - 1)
            self.log = self._log.entries

    @property
    def first_index(self) -> int:
        return self._log.first_index
