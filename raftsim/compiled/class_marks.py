"""Adds `mypyc_attr` decorators to classes in the sources that mypyc compiles."""

import re
from typing import Final

# Modules whose objects are pickled: state exploration copies servers, and reports contain operations. Paths are
# relative to the package.
_PICKLED: Final = {
    "check/client_history/operation.py",
    "raft/log.py",
    "raft/pending_writes.py",
    "raft/progress.py",
    "raft/snapshot_transfer.py",
    "raft/state.py",
    "raft/window.py",
}
# Modules that define entries, messages, requests, and records. These objects are never part of a reference cycle, so
# the garbage collector doesn't need to track them, which makes them faster to create.
_DATA: Final = {
    "check/client_history/operation.py",
    "check/expected_state.py",
    "check/reference_log.py",
    "machine/variable_records.py",
    "raft/log.py",
    "raft/messages.py",
    "raft/output.py",
    "raft/pending_writes.py",
    "server/requests.py",
    "trace/digest.py",
    "trace/events.py",
}
# Frozen dataclasses are values, such as settings and results, which any module may pickle.
_FROZEN: Final = re.compile(r"^@dataclass\(frozen=True.*\n(?=class \w+:)", re.MULTILINE)
_CLASS: Final = re.compile(r"^class (?!Outcome:)\w+:", re.MULTILINE)
_EXTENDED: Final = re.compile(r"^class Outcome:", re.MULTILINE)  # see scenario/model/explicit_outcome.py
# A native dataclass with a generic base fails on import, so these requests stay ordinary Python classes.
_TYPED_REQUEST: Final = re.compile(r"^class (\w+\()?Returns\b", re.MULTILINE)


def with_class_marks(path: str, source: str) -> str:
    """Return `source` with the decorators that its classes need. `path` is the module's path within the package."""
    marked = _FROZEN.sub(r"\g<0>@mypyc_attr(serializable=True)\n", source)
    marks = []
    if path in _PICKLED:
        marks.append("serializable=True")
    if path in _DATA:
        marks += ["acyclic=True", "free_list_len=1"]
    if marks:
        marked = _CLASS.sub(rf"@mypyc_attr({', '.join(marks)})\n\g<0>", marked)
        marked = _TYPED_REQUEST.sub(r"@mypyc_attr(native_class=False)\n\g<0>", marked)
        marked = _EXTENDED.sub(r"@mypyc_attr(allow_interpreted_subclasses=True)\n\g<0>", marked)
    return source if marked == source else f"from mypy_extensions import mypyc_attr\n{marked}"
