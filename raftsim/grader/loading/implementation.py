"""Load an implementation from a Python file or a command line, and detect which facts it exposes."""

import os
import shlex
import sys
import traceback
from collections.abc import Callable, Mapping
from contextlib import redirect_stdout
from dataclasses import dataclass, field, replace
from importlib.util import module_from_spec, spec_from_file_location
from io import StringIO
from pathlib import Path
from random import Random
from types import ModuleType
from typing import Any, Final

from raftsim.base import system
from raftsim.base.redaction import without_secrets
from raftsim.grader.loading.call_limit import CALL_S, PACKAGE, CallLimit, CallTooLong
from raftsim.grader.loading.contract import SNAPSHOT, Node, Raft
from raftsim.grader.loading.feature_declaration import BadDeclaration, Declaration, declaration_of
from raftsim.grader.loading.program import Programs
from raftsim.grader.loading.program_process import ProgramFailed
from raftsim.grader.loading.state_facts import (
    COMMIT,
    LOG,
    ROLE,
    TERM,
    VOTE,
    FactReader,
    Numbering,
    present,
    resolve_role_constants,
)

CLASS: Final = "Raft"
METHODS: Final = ("receive", "timeout", "request")
GUIDE: Final = "Run 'raftsim guide write-your-own-raft' to learn how to test an existing Raft implementation."


class BadImplementation(Exception):
    """Raised when an implementation can't be tested. The message explains why."""


@dataclass(frozen=True)
class Implementation:
    """A loaded implementation and what raftsim has learned about it.

    - `make(node, saved)` starts a server.
    - `facts` are the facts that `reader` finds on the object after its first start, and the declared features.
    - `dummy_entries` is 1 if the log starts with a placeholder at index 0, and 0 otherwise.
    - `first_index` is the log's first index before any snapshot is taken.
    - `hides_first_index` is true if the object has no attribute for the first index.
    - `file` is the path of the source file, or "" if there isn't one.
    - `limit_s` is the time limit for each call in seconds, or 0 if the limit is enforced elsewhere.
    - `is_lab` is true for an MIT lab solution.
    - `missing_fields` describes the fields from Figure 2 that a lab solution's RPCs don't have.
    - `saves_state` is true if any server saved its state during a fault-free run.
    - `command` is the command line of a program that was given to `-exec`.
    - `library_source` is the directory of the library's code, if the implementation is an adapter for `-library`.
    """

    make: Callable[[Node, Any], Raft]
    reader: FactReader
    facts: frozenset[str]
    dummy_entries: int
    numbering: Numbering
    first_index: int
    hides_first_index: bool
    file: str
    limit_s: int
    is_lab: bool = False
    command: tuple[str, ...] = ()
    library_source: str = ""
    missing_fields: tuple[str, ...] = ()
    saves_state: bool = False
    declaration: Declaration = field(default_factory=Declaration)

    @property
    def directories(self) -> list[str]:
        """The directories that contain the user's code. A program's sources are near its scripts, or in the cwd."""
        if self.library_source:
            return [self.library_source]
        if self.file:
            return [os.path.dirname(self.file)]
        return [os.curdir, *(os.path.dirname(word) for word in self.command if os.path.isfile(word))]

    def has_code_in(self, path: str) -> bool:
        """Return whether `path` is part of the user's code, meaning that it's in the same directory as the source."""
        return bool(self.file) and os.path.dirname(path) == os.path.dirname(self.file)


def load(source: str) -> Implementation:
    """Load the class specified by `source`, such as `my_raft.py` or `my_raft.py:Other`. Raises BadImplementation."""
    path, name = source, CLASS
    if not Path(path).is_file() and ":" in source:
        path, _, name = source.rpartition(":")
    if not Path(path).is_file():
        raise BadImplementation(f"{path}: no such file")
    file = str(Path(path).resolve())  # the path as it appears in tracebacks
    module = _import_module(file)
    raft_class = getattr(module, name, None)
    if not isinstance(raft_class, type):
        classes = [
            key for key, value in vars(module).items() if isinstance(value, type) and not _missing_methods(value)
        ]
        hint = f"Found {', '.join(classes)} instead. Try 'raftsim test {path}:{classes[0]}'." if classes else GUIDE
        raise BadImplementation(f"{path}: class {name} not found. {hint}")
    if missing := _missing_methods(raft_class):
        raise BadImplementation(f"{path}: class {name} has no {' or '.join(missing)} method. {GUIDE}")
    return implementation(raft_class, vars(module), file)


def load_program(command: str) -> Implementation:
    """Load the program that a command line such as `node raft.js` starts. Raises BadImplementation."""
    if system.IS_WINDOWS:  # Windows can't poll multiple pipes
        raise BadImplementation(f"{command}: {system.NEEDS_UNIX}")
    try:
        words = tuple(shlex.split(command))
    except ValueError as error:
        raise BadImplementation(f"{command}: {error}") from None
    user = implementation(Programs(words).start, limit_s=0)  # `Process` enforces its own time limits
    return replace(user, command=words)


def implementation(
    make: Callable[[Node, Any], Raft],
    constants: Mapping[str, Any] | None = None,
    file: str = "",
    limit_s: int = CALL_S,
) -> Implementation:
    """Start one server to find out which facts it exposes. Raises BadImplementation if it fails to start."""
    node = Node("n1", ("n2", "n3"), Random(0))
    try:
        if isinstance(make, type):  # a program can only declare its features once it has started
            node.settings = declaration_of(make).draw_settings(0)
            node.voters = [node.id, *node.peers]
        with redirect_stdout(StringIO()), CallLimit(limit_s) as limit:
            limit.begin()
            raft = make(node, None)
            limit.end()
        declaration = declaration_of(raft)
    except BadDeclaration as error:
        raise BadImplementation(f"invalid features: {error}") from None
    except (Exception, CallTooLong) as error:  # noqa: BLE001 - the user's code may raise anything
        raise BadImplementation(user_traceback(error, file)) from None
    reader = FactReader(constants or {})
    initial = reader.read(raft)
    values = {TERM: initial.term, ROLE: initial.role, COMMIT: initial.commit, LOG: initial.log}
    facts = {fact for fact, value in values.items() if value is not None} | (present(raft) & {VOTE})
    if callable(getattr(raft, SNAPSHOT, None)):
        facts.add(SNAPSHOT)
    dummy_entries = int(initial.log is not None and len(initial.log) == 1)
    return Implementation(
        make,
        reader,
        frozenset(facts | declaration.features),
        dummy_entries=dummy_entries,
        numbering=Numbering(1, 1) if initial.commit == -1 else Numbering(),
        first_index=1 - dummy_entries if initial.first_index is None else initial.first_index,
        hides_first_index=initial.first_index is None,
        file=file,
        limit_s=limit_s,
        declaration=declaration,
    )


def user_traceback(error: BaseException, file: str) -> str:
    """Format an exception's traceback, trimmed to the user's code.

    For an external program, return the reason for the failure followed by the program's stderr output.
    """
    if isinstance(error, ProgramFailed):
        return _encodable(without_secrets(f"{error}\n{error.printed}".rstrip()))
    frames = traceback.extract_tb(error.__traceback__)
    first = next((position for position, frame in enumerate(frames) if frame.filename == file), len(frames))
    while len(frames) > first + 1 and frames[-1].filename.startswith(PACKAGE):
        frames.pop()
    lines = traceback.format_list(frames[first:])
    if lines:
        lines.insert(0, "Traceback (most recent call last):\n")
    *leading_lines, last = traceback.format_exception_only(error)
    message = without_secrets("".join([*leading_lines, last.removeprefix(f"{type(error).__module__}.")]))
    return _encodable("".join([*lines, message]).rstrip())


def describe_error(error: BaseException, call: str) -> str:
    """Describe an error from a call into the implementation, in one line."""
    if isinstance(error, CallTooLong):
        return f"in {call}(): {error}"
    try:
        message = _encodable(without_secrets(str(error)))
    except Exception:  # noqa: BLE001 - the user's exception class can have a faulty __str__
        message = "(no message)"
    return message if isinstance(error, ProgramFailed) else f"{type(error).__name__}: {message}"


def _encodable(text: str) -> str:
    """Escape any lone surrogates, which can't be encoded as UTF-8."""
    return text.encode(errors="backslashreplace").decode()


def _missing_methods(raft_class: type) -> list[str]:
    return [method for method in METHODS if not callable(getattr(raft_class, method, None))]


def _import_module(path: str) -> ModuleType:
    """Import the module at `path`. Its directory is added to `sys.path`, just as if Python had run the file."""
    file = Path(path)
    spec = spec_from_file_location(f"{file.stem}_under_test", path)
    if spec is None or spec.loader is None:
        raise BadImplementation(
            f"{file.name}: not a Python file. Use -exec to test a program written in another language."
        )
    directory = str(file.parent)
    if directory not in sys.path:
        sys.path.insert(0, directory)
    module = module_from_spec(spec)
    sys.modules[spec.name] = module
    try:
        with CallLimit() as limit:
            limit.begin()
            spec.loader.exec_module(module)
            resolve_role_constants(module)
            limit.end()
    except (Exception, SystemExit, CallTooLong) as error:  # noqa: BLE001 - as above
        raise BadImplementation(user_traceback(error, path)) from None
    return module
