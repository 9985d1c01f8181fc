"""Track where the user's code is during a recorded run, and remember each server's most recent calls."""

import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import cache
from pathlib import Path
from types import CodeType, FrameType
from typing import Any, Final

from raftsim.grader.loading.call_limit import PACKAGE
from raftsim.grader.loading.contract import APPLY, RECEIVE, SEND, Output, Raft, unpacked
from raftsim.grader.loading.implementation import Implementation
from raftsim.grader.loading.message_forms import type_name
from raftsim.grader.loading.program import ProgramRaft
from raftsim.grader.loading.state_facts import NAMES
from raftsim.grader.results.source_files import SourceFiles
from raftsim.grader.simulating.cluster import SourceLocator
from raftsim.raft.messages import AppendReply, VoteReply

MAX_FRAMES: Final = 3  # maximum number of stack frames in a source location


@dataclass(slots=True)
class Call:
    """A call into the user's code. `sender` and `message`, the message's type, are only set for `receive`.

    `place` is the location of the last line that ran, or else of the last output. It's "" if neither is known.
    """

    server: str
    method: str
    sender: str = ""
    message: str = ""
    place: str = ""


@dataclass(frozen=True, slots=True)
class SentMessage:
    """A message that a server sent during `call`."""

    call: Call
    output: Output

    @property
    def message(self) -> str:
        return type_name(unpacked(self.output.value))

    @property
    def is_agreement(self) -> bool:
        """Whether the message is known to grant a vote or acknowledge entries."""
        form = self.output.facts
        return (isinstance(form, VoteReply) and form.granted) or (isinstance(form, AppendReply) and form.ok)


class CallJournal(SourceLocator):
    """Finds source locations by inspecting the stack, or from what a program reports.

    `user` is a copy of the implementation whose class is instrumented to record where each fact changes.
    """

    def __init__(self, user: Implementation) -> None:
        self.files = SourceFiles([Path(directory) for directory in user.directories])
        # An adapter reads a library's state after each call, so the last lines that ran are only getters.
        self._is_adapter = isinstance(user.make, type) and bool(user.library_source)
        self._follows_lines = isinstance(user.make, type) and not self._is_adapter
        self.user = replace(user, make=self._instrumented(user.make)) if self._follows_lines else user
        self.last_call: dict[str, Call] = {}  # keyed by server
        self.calls: dict[tuple[str, str, str], Call] = {}  # the last call for each (server, method, sender)
        self.sent: dict[tuple[str, str], SentMessage] = {}  # the last message for each (server, peer)
        self.applied: dict[str, str] = {}  # the location of each server's last `apply`
        self._changed: dict[tuple[int, str], str] = {}
        self._call = Call("", "")
        self._return_stack: list[tuple[CodeType, int]] = []  # the stack at the last line that this call ran
        self._file_name = cache(lambda path: "" if path.startswith(PACKAGE) else self.files.name_of(path))
        self._is_one_line = cache(_is_one_line)

    @contextmanager
    def watching(self) -> Iterator[None]:
        """Track the last line that each call runs. This slows down all Python code inside the block."""
        previous_profiler = sys.getprofile()
        if self._follows_lines:
            sys.setprofile(self._note_return)
        try:
            yield
        finally:
            sys.setprofile(previous_profiler)

    def begin_call(self, server: str, method: str, arguments: Sequence[Any]) -> None:
        call = Call(server, method)
        if method == RECEIVE:
            call.sender, call.message = arguments[0], type_name(arguments[1])
        self._call = self.last_call[server] = self.calls[server, method, call.sender] = call
        self._return_stack = []

    def end_call(self, outputs: Sequence[Output]) -> None:
        call = self._call
        for output in outputs:
            if output.place and not self._is_adapter:
                call.place = output.place
            if output.kind == SEND:
                self.sent.pop((call.server, output.target), None)  # keeps the dict in order of time
                self.sent[call.server, output.target] = SentMessage(call, output)
            elif output.kind == APPLY:
                self.applied[call.server] = output.place
        call.place = self._describe(self._return_stack) or call.place

    def current_location(self) -> str:
        stack = self._user_stack(sys._getframe(1))
        is_wrapper = len(stack) > 1 and self._is_one_line(stack[0][0])
        return self._describe(stack[1:] if is_wrapper else stack)

    def last_change(self, node: Raft | None, fact: str) -> str:
        return node.places.get(fact, "") if isinstance(node, ProgramRaft) else self._changed.get((id(node), fact), "")

    def _note_return(self, frame: FrameType, event: str, _: object) -> None:
        """Remember where the user's code returned from, unless it's only unwinding from the previous return."""
        if event != "return" or not self._file_name(frame.f_code.co_filename):
            return
        stack = self._user_stack(frame)
        is_helper = len(stack) > 1 and self._is_one_line(frame.f_code)
        if not is_helper and self._return_stack[-len(stack) :] != stack:
            self._return_stack = stack

    def _user_stack(self, frame: FrameType | None) -> list[tuple[CodeType, int]]:
        """Return the frames of the current call into the user's code, innermost first."""
        stack: list[tuple[CodeType, int]] = []
        while frame is not None:
            path = frame.f_code.co_filename
            if self._file_name(path):
                stack.append((frame.f_code, frame.f_lineno))
            elif frame.f_code.co_name == "_call" and path.startswith(PACKAGE):
                break
            frame = frame.f_back
        return stack

    def _describe(self, stack: Sequence[tuple[CodeType, int]]) -> str:
        lines = []
        previous_file = ""
        for code, line in stack[:MAX_FRAMES]:
            file = self._file_name(code.co_filename)
            prefix = "line " if file == previous_file else f"{file}:"
            lines.append(f"{prefix}{line} in {code.co_name}")
            previous_file = file
        return ", called from ".join(lines)

    def _instrumented(self, raft_class: Any) -> Any:
        fact_by_attribute = {name: fact for fact, names in NAMES.items() for name in names}

        def record_change(raft: object, name: str, value: object) -> None:
            if name in fact_by_attribute:
                self._changed[id(raft), fact_by_attribute[name]] = self._describe(self._user_stack(sys._getframe(1)))
            raft_class.__setattr__(raft, name, value)

        names = {name: getattr(raft_class, name) for name in ("__module__", "__qualname__", "__doc__")}
        return type(raft_class.__name__, (raft_class,), {**names, "__setattr__": record_change})


def _is_one_line(code: CodeType) -> bool:
    """Return whether a function is too short to explain anything, like a property or a wrapper around `node.send`."""
    return len({line for _, _, line in code.co_lines() if line} - {code.co_firstlineno}) <= 1
